/** Runs scenarios (`script.ts`), in the simulated world or against the built program. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { splitWords } from '../../../src/core/text/shellWords.js';
import { parseScript, Placeholders, type ScriptStep } from './script.js';

const SCENARIOS = join(import.meta.dirname, '..');

export interface Invocation {
  readonly machine: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly argv: readonly string[];
}

export interface Printed {
  readonly output: string;
  readonly exit: number;
}

/** Where the commands of a scenario run. */
export interface ScenarioHost {
  readonly root: string;
  /** Makes a machine at its first use, and returns its folder. */
  folderOf(machine: string): string;
  wn(invocation: Invocation): Promise<Printed>;
  /** Carries out one of the steps that need the simulated world, and returns what it prints. */
  control(directive: string, words: readonly string[]): Promise<string>;
}

/** The paths of the scenarios in a folder, relative to `test/scenarios`. */
export function scenariosIn(folder: string): string[] {
  return fs
    .readdirSync(join(SCENARIOS, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => path.endsWith('.txt') && !path.startsWith('setups'))
    .sort();
}

const readScript = (path: string): string => fs.readFileSync(join(SCENARIOS, path), 'utf8');

export function needsSimulation(path: string): boolean {
  return parseScript(readScript(path)).some(({ line }) => {
    if (line.startsWith('@use ')) return needsSimulation(`setups/${line.slice(5)}.txt`);
    return /^@(?!write|follow-hint)| &$|:\/\//.test(line);
  });
}

/** Compares the output with the script. With `update`, writes it there instead. */
export async function runScenario(path: string, host: ScenarioHost, update = false): Promise<void> {
  const expected = readScript(path);
  const shell = new Shell(host);
  let actual = '';
  for (const step of parseScript(expected)) {
    const output = await shell.run(step).catch((cause: Error) => {
      throw new Error(`${path}: ${cause.message}\n${actual}${step.line}`, { cause });
    });
    actual += `${step.before}${step.line}\n${output}`;
  }
  if (update) fs.writeFileSync(join(SCENARIOS, path), actual);
  else assert.equal(actual, expected);
}

class Shell {
  readonly #placeholders: Placeholders;
  readonly #folders = new Map<string, string>();
  /** The last command, for `@follow-hint`. */
  #last = { machine: '', output: '' };

  constructor(private readonly host: ScenarioHost) {
    this.#placeholders = new Placeholders(host.root);
  }

  /** Returns the lines that belong below the step. */
  async run({ line, below }: ScriptStep): Promise<string> {
    const [first = '', ...words] = splitWords(this.#placeholders.reveal(line));
    if (first === '@write') {
      const [machine = '', path = ''] = words;
      write(resolve(this.#cwd(machine), path), this.#placeholders.reveal(below));
      return below;
    }
    if (first === '@use') return this.#use(`setups/${words[0]}.txt`);
    if (first === '@follow-hint') return this.#show(await this.#followHint(words));
    if (first.startsWith('@')) {
      return this.#show({ output: await this.host.control(first.slice(1), words), exit: 0 });
    }
    return this.#show(await this.#type(first.slice(0, -1), words));
  }

  #show({ output, exit }: Printed): string {
    const lines = this.#placeholders.hide(output).replace(/\n*$/, '\n').replace(/^\n$/, '');
    return exit === 0 ? lines : `${lines}[exit ${exit}]\n`;
  }

  async #use(path: string): Promise<string> {
    for (const step of parseScript(readScript(path))) {
      const output = await this.run(step);
      assert.doesNotMatch(output, /^\[exit \d+\]$/m, `${path}: ${step.line}\n${output}`);
    }
    this.#placeholders.forgetIds();
    return '';
  }

  async #followHint(words: readonly string[]): Promise<Printed> {
    const { machine, output } = this.#last;
    const number = Number(words.find((word) => /^\d+$/.test(word)) ?? 1);
    const hint = /^hint: .*/m.exec(output)?.[0] ?? output;
    const named = hint.match(/\bwn [a-z-](?:'[^']*'|[^;,()\n])*/g)?.[number - 1];
    assert.ok(named !== undefined, `no command ${number} in: ${hint}`);
    const fill = (word: string): string =>
      words.find((given) => given.startsWith(`${word}=`))?.slice(word.length + 1) ?? word;
    const command = splitWords(named).map(fill);
    const printed = await this.#type(machine, command);
    assert.equal(printed.exit, 0, `${command.join(' ')}: ${printed.output}`);
    return { ...printed, output: `> ${command.join(' ')}\n${printed.output}` };
  }

  #cwd(machine: string): string {
    return this.#folders.get(machine) ?? this.host.folderOf(machine);
  }

  async #type(machine: string, words: readonly string[]): Promise<Printed> {
    const cwd = this.#cwd(machine);
    const programAt = words.findIndex((word) => !/^[A-Z_]+=/.test(word));
    const [program = '', ...argv] = words.slice(programAt);
    if (program === 'cd') this.#folders.set(machine, resolve(cwd, argv[0] ?? ''));
    if (program !== 'wn') return { output: runUtility(program, argv, cwd), exit: 0 };
    const env = Object.fromEntries(words.slice(0, programAt).map((word) => word.split(/=(.*)/)));
    const printed = await this.host.wn({ machine, cwd, env, argv });
    this.#last = { machine, output: printed.output };
    return printed;
  }
}

function write(file: string, text: string, flag = 'w'): void {
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.writeFileSync(file, text, { flag });
}

/** The tests need no shell, so they have these few programs of their own. */
function runUtility(program: string, argv: readonly string[], cwd: string): string {
  const paths = argv.filter((word) => !word.startsWith('-')).map((word) => resolve(cwd, word));
  const [from = cwd, to = ''] = paths;
  if (program === 'cat') return fs.readFileSync(from, 'utf8');
  if (program === 'ls')
    return fs
      .readdirSync(from)
      .filter((name) => name !== '.wn')
      .sort()
      .join('\n');
  if (program === 'mv') fs.renameSync(from, to);
  else if (program === 'cp') fs.cpSync(from, to, { recursive: true, preserveTimestamps: true });
  else if (program === 'rm') for (const path of paths) fs.rmSync(path, { recursive: true });
  else if (program === 'mkdir') for (const path of paths) fs.mkdirSync(path, { recursive: true });
  else if (program === 'echo' && /^>>?$/.test(argv.at(-2) ?? '')) {
    write(paths.at(-1) ?? '', `${argv.slice(0, -2).join(' ')}\n`, argv.at(-2) === '>' ? 'w' : 'a');
  } else if (program !== 'cd') throw new Error(`scenarios have no program ${program}`);
  return '';
}
