/** Runs everyday commands of a new build, so that the code cache gets their functions. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { createServer, Socket, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { promisify } from 'node:util';

import { shellQuote } from '../src/core/text/shellQuote.js';

const { CACHE_NAME } = createRequire(import.meta.url)('../bin/load.js') as {
  readonly CACHE_NAME: string;
};

/**
 * The part of each of these commands holds all modules that the command goes on to use. Compiling
 * each module by itself would cost a tenth more time. The cache of such a part has only the
 * functions of its own command.
 */
export const COMMANDS_IN_ONE_PART = ['status', 'commit', 'sync', 'serve', 'list', 'log'];
const OTHER_EVERYDAY_LINES = [
  'set a.md status=done',
  'show a.md',
  'set a.md n++ --strong',
  'claim a.md',
  'release a.md',
];
/**
 * The builder's own variables must not steer the commands, or send them through a proxy.
 * Certificates only slow them down, and with flags for V8 the cache would fit no usual start.
 */
const IGNORED_VARIABLES = /^WN_|_PROXY$|^NODE_(EXTRA_CA_CERTS|OPTIONS)$/i;
/** With fewer files, commands skip code that real workspaces need, such as the packed snapshot. */
const TASKS = 400;
const TASK_FOLDERS = 8;
const LOOPBACK = '127.0.0.1';
const LOOPBACK_TIMEOUT_MS = 5000;
/** For the anchor's start, and for each command that talks to the anchor. */
const ANCHOR_TIMEOUT_MS = 120_000;

/** A workspace and a copy of it. Each command that runs here adds its functions to the cache. */
export class WarmUpWorkspace {
  private readonly folder = mkdtempSync(join(tmpdir(), 'wn-build-'));
  private readonly cwd = join(this.folder, 'workspace');
  private edits = 0;

  constructor(private readonly outdir: string) {}

  async create(): Promise<void> {
    mkdirSync(this.cwd);
    await this.run('init --name warm-up --no-recovery-key');
    for (let task = 0; task < TASKS; task++) {
      const folder = join(this.cwd, 'tasks', String(task % TASK_FOLDERS));
      mkdirSync(folder, { recursive: true });
      const status = task < TASK_FOLDERS ? 'todo' : 'done';
      writeFileSync(join(folder, `${task}.md`), `---\nstatus: ${status}\n---\nTask ${task}.\n`);
    }
    this.edit();
    await this.run('commit . --force');
    await this.run('clone . ../copy');
    await this.run('remote add copy ssh://copy.invalid/copy');
  }

  /** Returns the modules that each command used, in the order of their first use. */
  async runCommandsInOnePart(): Promise<ReadonlyMap<string, readonly number[]>> {
    for (const command of ['serve', 'sync']) {
      this.edit();
      await this.run('commit -m edit');
      appendFileSync(join(this.folder, 'copy/tasks/1/1.md'), 'More.\n');
      await this.execute('commit -m edit -C ../copy');
      await this.execute('sync copy');
      this.keepCacheOf(command);
    }
    for (const line of ['status', 'list status=todo', 'list ready', 'log']) await this.run(line);
    const usedBy = (command: string): number[] =>
      JSON.parse(readFileSync(join(this.folder, `${command}.json`), 'utf8')) as number[];
    return new Map(COMMANDS_IN_ONE_PART.map((command) => [command, usedBy(command)]));
  }

  async runOtherCommands(): Promise<void> {
    for (const line of OTHER_EVERYDAY_LINES) await this.run(line);
    // The copy's remote is a folder, and both sides have changes. Any flag needs oclif's parser.
    appendFileSync(join(this.folder, 'copy/tasks/0/0.md'), 'More.\n');
    for (const command of ['status', 'commit -m edit', 'sync', 'log', 'list status=todo'])
      await this.run(`${command} -C ../copy`);
  }

  /** Runs what cron and CI jobs run. Throws if the machine has no loopback, as in some sandboxes. */
  async runWithAnchor(): Promise<void> {
    await checkLoopback();
    // The commands below overwrite the build's cache, and V8 can crash on a cache that changes.
    const cache = join(this.folder, CACHE_NAME);
    copyFileSync(this.cacheFile, cache);
    mkdirSync(join(this.folder, 'anchor'));
    const line = `anchor --root ../anchor --listen ${LOOPBACK}:0 --http ${LOOPBACK}:0`;
    const anchor = spawn(process.execPath, this.argumentsFor(line, cache), {
      cwd: this.cwd,
      env: this.environment('anchor-home'),
      stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
    });
    const ended = once(anchor, 'exit');
    try {
      const address = await addressIn(anchor.stdout!);
      const run = (line: string, home?: string): Promise<void> =>
        this.run(line, home, ANCHOR_TIMEOUT_MS);
      // These commands are rare, so their functions stay out of the cache.
      for (const line of [
        'remote remove copy',
        `anchors add ${address} --timeout 60s`,
        'invite --act write,strong --out ../ticket',
      ])
        await this.execute(line, undefined, ANCHOR_TIMEOUT_MS);
      await run('set a.md n++ --strong');
      await run('sync');
      await run('set a.md n++ --strong --ticket ../ticket', 'job-home');
      appendFileSync(join(this.cwd, 'a.md'), 'More.\n');
      await run('sync -m edit');
    } finally {
      anchor.kill('SIGKILL');
      await ended;
    }
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, maxRetries: 5 });
  }

  private get cacheFile(): string {
    return join(this.outdir, CACHE_NAME);
  }

  /** Throws if the command fails. */
  private async run(line: string, home?: string, timeoutMs?: number): Promise<void> {
    await this.execute(line, home, timeoutMs);
    this.keepCacheOf(line.split(' ')[0]!);
  }

  private edit(): void {
    this.edits += 1;
    writeFileSync(
      join(this.cwd, 'a.md'),
      `---\nstatus: todo\nedits: ${this.edits}\nlabels: [a]\n---\nText ${this.edits}.\n`,
    );
    writeFileSync(join(this.cwd, `${this.edits}.md`), 'Text.\n');
  }

  private keepCacheOf(command: string): void {
    copyFileSync(join(this.folder, `${command}.cache`), this.cacheFile);
  }

  private async execute(line: string, home = 'home', timeoutMs?: number): Promise<void> {
    const running = promisify(execFile)(process.execPath, this.argumentsFor(line), {
      cwd: this.cwd,
      env: this.environment(home),
      timeout: timeoutMs,
      killSignal: 'SIGKILL',
    });
    running.child.stdin?.end();
    await running;
  }

  private argumentsFor(line: string, cacheFile = this.cacheFile): string[] {
    return [join(import.meta.dirname, 'warm-up.cjs'), this.outdir, cacheFile, this.folder, line];
  }

  private environment(home: string): NodeJS.ProcessEnv {
    const inherited = Object.entries(process.env).filter(([name]) => !IGNORED_VARIABLES.test(name));
    const server = [process.execPath, ...this.argumentsFor('serve --stdio ../copy')];
    return {
      ...Object.fromEntries(inherited),
      WN_HOME: join(this.folder, home),
      WN_SERVICE: 'none',
      WN_SSH_COMMAND: server.map(shellQuote).join(' '),
    };
  }
}

/** Throws at once if this process can't reach itself. A command would try until its timeout. */
async function checkLoopback(): Promise<void> {
  const signal = AbortSignal.timeout(LOOPBACK_TIMEOUT_MS);
  const server = createServer((socket) => socket.destroy());
  const client = new Socket();
  try {
    await once(server.listen(0, LOOPBACK), 'listening', { signal });
    const { port } = server.address() as AddressInfo;
    await once(client.connect(port, LOOPBACK), 'connect', { signal });
  } finally {
    client.destroy();
    server.close();
  }
}

async function addressIn(anchorOutput: Readable): Promise<string> {
  const signal = AbortSignal.timeout(ANCHOR_TIMEOUT_MS);
  for await (const line of createInterface({ input: anchorOutput, signal })) {
    const address = /wn:\/\/\w+@[\d.:]+/.exec(line)?.[0];
    if (address !== undefined) return address;
  }
  throw new Error('wn anchor did not start');
}
