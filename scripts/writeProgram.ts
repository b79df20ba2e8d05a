/**
 * Writes the bundle and the code cache that `bin/load.js` reads. Runs everyday commands in a small
 * workspace, to learn which modules belong together, and which functions belong in the cache.
 */
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { shellQuote } from '../src/core/text/shellQuote.js';

export interface Module {
  /** The path of a source file, or the name of a package. */
  readonly name: string;
  readonly code: string;
}

const { CACHE_NAME, pack } = createRequire(import.meta.url)('../bin/load.js') as {
  readonly CACHE_NAME: string;
  readonly pack: (parts: readonly Buffer[]) => Buffer;
};

/**
 * The part of each of these commands holds all modules that the command goes on to use. Compiling
 * each module by itself would cost a tenth more time. The cache of such a part has only the
 * functions of its own command.
 */
const COMMANDS_IN_ONE_PART = ['status', 'commit', 'sync', 'serve', 'list'];
/** For all other commands, the part of their base class holds the modules of `wn status`. */
const BASE_CLASS = 'src/cli/command.ts';
const OTHER_EVERYDAY_LINES = [
  'set a.md status=done',
  'log',
  'show a.md',
  'set a.md n++ --strong',
  'claim a.md',
  'release a.md',
];
/** The builder's own variables must not steer the commands. Certificates only slow them down. */
const IGNORED_VARIABLES = /^(?:WN_|NODE_EXTRA_CA_CERTS$)/;
const SERVER_EXIT_MS = 60_000;

/** The first of `modules` is the entry. */
export async function writeProgram(outdir: string, modules: readonly Module[]): Promise<void> {
  const indexOf = (name: string): number => modules.findIndex((each) => each.name === name);
  const workspace = new WarmUpWorkspace(outdir);
  try {
    writeBundle(outdir, modules, new Map());
    workspace.create();
    const used = await workspace.runCommandsInOnePart();
    const groups = new Map(
      COMMANDS_IN_ONE_PART.map((command) => {
        const [all, own] = [used.get(command)!, indexOf(`src/commands/${command}.ts`)];
        return [own, all.slice(all.indexOf(own))];
      }),
    );
    const status = indexOf('src/commands/status.ts');
    const ofStatus = used.get('status')!;
    groups.set(0, ofStatus.slice(0, ofStatus.indexOf(status)));
    groups.set(indexOf(BASE_CLASS), groups.get(status)!.slice(1));
    // The cache stays valid for the other parts, which don't change.
    writeBundle(outdir, modules, groups);
    await workspace.runCommandsInOnePart();
    for (const line of OTHER_EVERYDAY_LINES) workspace.run(line);
  } finally {
    workspace.remove();
  }
}

/** `groups` gives the indexes of a part's modules. Each other part holds only its own module. */
function writeBundle(
  outdir: string,
  modules: readonly Module[],
  groups: ReadonlyMap<number, readonly number[]>,
): void {
  const definition = (index: number): string => {
    const { name, code } = modules[index]!;
    return `// ${name}\n$.set(${index},function(exports,module,require,__filename,__dirname,$load){${toAscii(code)}});\n`;
  };
  const parts = modules.map(({ name }, index) => {
    const group = groups.get(index);
    const definitions = (group ?? [index]).map(definition).join('');
    const url = group === undefined ? name : 'dist/wn.cjs';
    return Buffer.from(`(function($){\n${definitions}});\n//# sourceURL=${url}\n`);
  });
  writeFileSync(join(outdir, 'wn.cjs'), pack(parts));
}

/** esbuild escapes other characters too, but not in tagged templates and regular expressions. */
export function toAscii(code: string): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return code.replace(/[^\0-\x7f]/g, escape);
}

/** A workspace and a copy of it. Each command that runs here adds its functions to the cache. */
class WarmUpWorkspace {
  private readonly folder = mkdtempSync(join(tmpdir(), 'wn-build-'));
  private readonly cwd = join(this.folder, 'workspace');
  private edits = 0;

  constructor(private readonly outdir: string) {}

  create(): void {
    mkdirSync(this.cwd);
    this.run('init --name warm-up --no-recovery-key');
    this.edit();
    this.run('commit');
    this.run('clone . ../copy');
    this.run('remote add copy ssh://copy.invalid/copy');
  }

  /** Returns the modules that each command used, in the order of their first use. */
  async runCommandsInOnePart(): Promise<ReadonlyMap<string, readonly number[]>> {
    for (const command of ['serve', 'sync']) {
      this.edit();
      this.run('commit');
      await this.sync();
      this.keepCacheOf(command);
    }
    for (const line of ['status', 'list status=todo', 'list ready']) this.run(line);
    const usedBy = (command: string): number[] =>
      JSON.parse(readFileSync(join(this.folder, `${command}.json`), 'utf8')) as number[];
    return new Map(COMMANDS_IN_ONE_PART.map((command) => [command, usedBy(command)]));
  }

  /** Throws if the command fails. */
  run(line: string): void {
    this.execute(line);
    this.keepCacheOf(line.split(' ')[0]!);
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, maxRetries: 5 });
  }

  private edit(): void {
    this.edits += 1;
    writeFileSync(
      join(this.cwd, 'a.md'),
      `---\nstatus: todo\nedits: ${this.edits}\nlabels: [a]\n---\nText ${this.edits}.\n`,
    );
    writeFileSync(join(this.cwd, `${this.edits}.md`), 'Text.\n');
  }

  /** `wn sync` doesn't wait for the other side to exit, so this does. */
  private async sync(): Promise<void> {
    const served = join(this.folder, 'serve.json');
    rmSync(served, { force: true });
    this.execute('sync copy');
    for (const endMs = Date.now() + SERVER_EXIT_MS; !existsSync(served); await sleep(10)) {
      if (Date.now() > endMs) throw new Error('wn serve has not ended after the sync');
    }
  }

  private keepCacheOf(command: string): void {
    copyFileSync(join(this.folder, `${command}.cache`), join(this.outdir, CACHE_NAME));
  }

  private execute(line: string): void {
    const script = [join(import.meta.dirname, 'warm-up.cjs'), this.outdir, this.folder];
    const inherited = Object.entries(process.env).filter(([name]) => !IGNORED_VARIABLES.test(name));
    const server = [process.execPath, ...script, 'serve --stdio ../copy'];
    const env = {
      ...Object.fromEntries(inherited),
      WN_HOME: join(this.folder, 'home'),
      WN_SSH_COMMAND: server.map(shellQuote).join(' '),
    };
    execFileSync(process.execPath, [...script, line], { cwd: this.cwd, env, stdio: 'pipe' });
  }
}
