/** Carries out the steps of a scenario (`script.ts`). */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { splitWords } from '../../../src/core/text/shellWords.js';
import { has } from '../../support/needs.js';
import { assertPlainScreen, differsOnlyInWrapping } from './plainScreen.js';
import { parseScript, Placeholders, readScript, type ScriptStep } from './script.js';
import { needsShell, runUtilities } from './utilities.js';

export interface Invocation {
  readonly machine: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly argv: readonly string[];
  /** True before `>` and `|`. */
  readonly redirectsStdout: boolean;
  /** True after `&`. */
  readonly isBackground: boolean;
}

export interface Printed {
  /** What a terminal shows. */
  readonly output: string;
  readonly redirected?: string;
  readonly exit: number;
  /** The `error.code` that `--json` would show. */
  readonly code?: string | undefined;
  /** True after `@terminal`. */
  readonly isTerminal?: boolean;
}

/** Where the commands of a scenario run. */
export interface ScenarioHost {
  readonly root: string;
  readonly knowsErrorCodes: boolean;
  /** Makes a machine at its first use, and returns its folder. */
  folderOf(machine: string): string;
  wn(invocation: Invocation): Promise<Printed>;
  /** Carries out one of the steps that need the simulated world, and returns what it prints. */
  control(directive: string, words: readonly string[]): Promise<string>;
}

interface ShellOptions {
  /** The folder with `setups`, if it isn't this checkout's. */
  readonly scenarios?: string;
  /** If false, `@follow-hint` runs its command even if no hint names it. */
  readonly checksHints?: boolean;
}

interface TypedLine {
  readonly machine: string;
  readonly line: string;
  readonly output: string;
}

/** The words of a `wn` command, the file after `>`, the line after `|`, and the `&`. */
const WN_LINE = /^((?:[A-Z_]+=\S* )*wn\b.*?)(?: > (\S+)| \| (.*)|( &))?$/;

/** A terminal of 80 columns breaks a longer line anywhere. */
const FULL_ROW = /.{80}(?=.)/gu;

export function exitLine({ exit, code }: Omit<Printed, 'output'>): string {
  return `[exit ${exit}${code === undefined ? '' : ` ${code}`}]\n`;
}

export class Shell {
  readonly #placeholders: Placeholders;
  readonly #folders = new Map<string, string>();
  #last: TypedLine = { machine: '', line: '', output: '' };
  #lastFailed = this.#last;

  constructor(
    private readonly host: ScenarioHost,
    private readonly options: ShellOptions = {},
  ) {
    this.#placeholders = new Placeholders(host.root);
  }

  /** Returns the lines that belong below the step. */
  async run({ line, below }: ScriptStep): Promise<string> {
    const [first = '', ...words] = this.#placeholders.reveal(line).split(' ');
    const rest = words.join(' ');
    if (first === '@write') {
      const file = resolve(this.#cwd(words[0] ?? ''), words.slice(1).join(' '));
      fs.mkdirSync(dirname(file), { recursive: true });
      fs.writeFileSync(file, this.#placeholders.reveal(below));
      return below;
    }
    if (first === '@use') return this.#use(`setups/${rest}.txt`);
    if (first === '@follow-hint') return this.#followHint(rest);
    if (first === '@retry') {
      const { machine, line: failed } = this.#lastFailed;
      return this.#succeed(machine, `${failed} ${rest}`.trim());
    }
    if (first.startsWith('@')) {
      return this.#show({ output: await this.host.control(first.slice(1), words), exit: 0 });
    }
    const machine = first.slice(0, -1);
    const printed = await this.#type(machine, rest);
    if (WN_LINE.test(rest)) this.#last = { machine, line: rest, output: printed.output };
    if (printed.exit !== 0) this.#lastFailed = this.#last;
    const shown = this.#show(printed, rest);
    return printed.isTerminal === true && differsOnlyInWrapping(shown, below) ? below : shown;
  }

  #show(printed: Printed, line = ''): string {
    const text = this.#placeholders.hide(printed.output);
    if (printed.isTerminal === true && !/ [|>] /.test(line)) assertPlainScreen(line, text);
    const shown = printed.isTerminal === true ? text.replace(FULL_ROW, '$&\n') : text;
    const lines = shown.replace(/\n*$/, '\n').replace(/^\n$/, '');
    return printed.exit === 0 ? lines : lines + exitLine(printed);
  }

  async #use(path: string): Promise<string> {
    for (const step of parseScript(readScript(path, this.options.scenarios))) {
      const output = await this.run(step);
      assert.doesNotMatch(output, /^\[exit \d+/m, `${path}: ${step.line}\n${output}`);
    }
    this.#placeholders.forgetIds();
    return '';
  }

  #followHint(typed: string): Promise<string> {
    const [, machine, line = ''] = /^(?:([\w-]+)\$ )?(.*)/.exec(typed) ?? [];
    const command = WN_LINE.exec(line)?.[1] ?? line;
    const sources = [this.#last, this.#lastFailed];
    const source = sources.find(({ output }) => namesCommand(output, command));
    assert.ok(
      source !== undefined || this.options.checksHints === false,
      `no hint names ${command}`,
    );
    return this.#succeed(machine ?? (source ?? this.#last).machine, line);
  }

  async #succeed(machine: string, line: string): Promise<string> {
    const printed = await this.#type(machine, line);
    assert.ok(printed.exit === 0, `${line} must succeed:\n${printed.output}`);
    return this.#show(printed, line);
  }

  #cwd(machine: string): string {
    return this.#folders.get(machine) ?? this.host.folderOf(machine);
  }

  async #type(machine: string, line: string): Promise<Printed> {
    const cwd = this.#cwd(machine);
    if (line.startsWith('cd ')) {
      this.#folders.set(machine, resolve(cwd, line.slice('cd '.length)));
      return { output: '', exit: 0 };
    }
    const [, command, file, filter, ampersand] = WN_LINE.exec(line) ?? [];
    if (command === undefined) return { output: sh(line, cwd), exit: 0 };
    const words = wordsOf(command, cwd);
    const programAt = words.indexOf('wn');
    const { redirected = '', ...printed } = await this.host.wn({
      machine,
      cwd,
      env: Object.fromEntries(words.slice(0, programAt).map((word) => word.split(/=(.*)/))),
      argv: words.slice(programAt + 1),
      redirectsStdout: (file ?? filter) !== undefined,
      isBackground: ampersand !== undefined,
    });
    if (file !== undefined && file !== '/dev/null')
      fs.writeFileSync(resolve(cwd, file), redirected);
    if (filter === undefined) return printed;
    return { ...printed, output: printed.output + sh(filter, cwd, redirected) };
  }
}

/** Thrown for a line that this system can't run. The scenario is then skipped. */
export class NoShellError extends Error {}

function wordsOf(command: string, cwd: string): string[] {
  if (!/['"$\\;&|()<>]/.test(command)) return command.split(' ');
  // Only a real shell shows that a hint quotes the user's words correctly.
  if (!has('a POSIX shell') && !needsShell(command)) return splitWords(command);
  return sh(`printf '%s\\0' ${command}`, cwd).split('\0').slice(0, -1);
}

/** Git would read the real clock, and then write other commits in each run of a scenario. */
const GIT_DATES = { GIT_AUTHOR_DATE: '@1700000000 +0000', GIT_COMMITTER_DATE: '@1700000000 +0000' };

/** Returns the output of a line, which must succeed. */
function sh(line: string, cwd: string, input = ''): string {
  const output = runUtilities(line, cwd, input);
  if (output !== null) return output;
  if (!has('a POSIX shell')) throw new NoShellError(`needs a POSIX shell for: ${line}`);
  const options = { cwd, input, env: { PATH: process.env['PATH'], LC_ALL: 'C', ...GIT_DATES } };
  const { status, stdout, stderr } = spawnSync('sh', ['-ec', line], options);
  assert.ok(status === 0, `${line} must succeed:\n${String(stderr)}`);
  return String(stdout);
}

/** A word, with the spaces that it has in quotes. */
const WORD = /(?:'[^']*'|"[^"]*"|\\.|\S)+/g;
const PLACEHOLDER = /^([A-Z][A-Z=-]*|…)$/;

/**
 * True if `output` names `command`. A word in capitals there stands for any word. The command may
 * have more words at its end, but it may not leave out a flag or a placeholder.
 */
function namesCommand(output: string, command: string): boolean {
  const typed = command.match(WORD) ?? [];
  return [...output.matchAll(/\bwn (?=(.*))/g)].some(([, rest = '']) => {
    const named = ['wn'];
    for (const word of rest.match(WORD) ?? []) {
      named.push(word.replace(/[;,.:?)`]+$/, '') || word);
      if (named.at(-1) !== word) break;
    }
    const differsAt = named.findIndex(
      (word, at) => word !== typed[at] && !(PLACEHOLDER.test(word) && at < typed.length),
    );
    if (differsAt === -1) return true;
    // The sentence may go on after the command, where the typed line has only more flags.
    return (
      differsAt > 1 && /^[a-z(>]/.test(named[differsAt] ?? '') && /^-/.test(typed[differsAt] ?? '-')
    );
  });
}
