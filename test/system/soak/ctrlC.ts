/**
 * Ctrl-C at a random moment of each long-running command. The command must end soon with 130 and the
 * error `interrupted`, and leave neither a claim nor damage behind.
 */
import assert from 'node:assert/strict';
import type { ChildProcess, ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Seeded } from '../../sim/random.js';
import { Device, discard, scratch } from '../../support/device.js';
import { finished, startWn, type Finished } from '../../support/program.js';
import { copyFolder } from '../../conform/tempdir.js';

const LISTEN = '--listen 127.0.0.1:0';
/** Enough for the steps that only long work takes. */
const FILES = 600;
/** The signal comes within this time, which covers a server's start and some idle time. */
const SPAN_MS = 400;
const END_MS_MAX = 10_000;

interface Trial {
  readonly line: string;
  /** `desk` decides claims, and `lap` is its clone. `big` has many files. */
  readonly on: 'desk' | 'lap' | 'big' | 'uncommitted';
  readonly signal?: NodeJS.Signals;
}

const TRIALS: Readonly<Record<string, Trial>> = {
  up: { on: 'lap', line: `up --foreground ${LISTEN}` },
  serve: { on: 'desk', line: `serve ${LISTEN}` },
  anchor: { on: 'desk', line: `anchor --root ../new ${LISTEN} --http 127.0.0.1:0` },
  relay: { on: 'desk', line: `relay --root ../new ${LISTEN}` },
  board: { on: 'desk', line: 'board --no-open' },
  watch: { on: 'desk', line: 'watch ready' },
  worker: { on: 'desk', line: 'worker' },
  engine: { on: 'desk', line: `engine ${LISTEN}` },
  mcp: { on: 'desk', line: 'mcp' },
  batch: { on: 'desk', line: 'batch' },
  follow: { on: 'lap', line: 'sync served --follow --commit' },
  claim: { on: 'lap', line: 'claim free.md -- sleep 60' },
  quit: { on: 'lap', line: 'claim free.md -- sleep 60', signal: 'SIGQUIT' },
  wait: { on: 'lap', line: 'claim taken.md --wait 1m' },
  commit: { on: 'uncommitted', line: 'commit -m all' },
  clone: { on: 'big', line: 'clone . ../new' },
  fsck: { on: 'big', line: 'fsck --full' },
  reindex: { on: 'big', line: 'reindex' },
  search: { on: 'big', line: 'log -S absent' },
};

/** Each run interrupts each command once. `ONLY=up,clone` chooses some of them. */
export function runCtrlC() {
  let site: Site | undefined;
  const run = async (seed: number): Promise<string> => {
    site ??= await new Site().setUp();
    const failures: string[] = [];
    const randoms = new Seeded(seed);
    for (const [name, trial] of Object.entries(TRIALS)) {
      const random = randoms.fork();
      if (process.env['ONLY']?.split(',').includes(name) === false) continue;
      await site
        .interrupt(trial, random)
        .catch((error: Error) => failures.push(`${name}: ${error.message}`));
    }
    assert.ok(failures.length === 0, failures.join('\n'));
    return `${site.endMs.length} commands interrupted, the slowest ended after ${Math.round(Math.max(...site.endMs))} ms`;
  };
  return Object.assign(run, { end: () => site?.checkAndRemove() });
}

class Site {
  /** For each interrupted command, the time from the signal to its end. */
  readonly endMs: number[] = [];
  readonly #top = scratch();
  readonly #durationsMs = new Map<Trial, number>();
  #server: ChildProcessWithoutNullStreams | undefined;

  #device(folder: Trial['on']): Device {
    return new Device(join(this.#top, folder), 'ann');
  }

  async setUp(): Promise<this> {
    const [desk, big] = [this.#device('desk'), this.#device('big')];
    for (const path of ['free.md', 'taken.md']) desk.write(path, '---\nstatus: todo\n---\n');
    for (let file = 0; file < FILES; file++) big.write(`notes/${file}.md`, `Note ${file}.\n`);
    for (const device of [desk, big]) {
      await device.json(['init']);
      await device.json(['commit']);
    }
    await desk.json(['clone', '.', '../lap', '--as', 'lap', '--act', 'write,strong']);
    await desk.json(['claim', 'taken.md', '--for', '24h']);
    this.#server = startWn(['--json', 'serve', ...LISTEN.split(' ')], {
      cwd: desk.root,
      env: { WN_HOME: desk.home },
    });
    this.#server.stderr.resume();
    const [ready] = await once(this.#server.stdout, 'data');
    await this.#device('lap').json(['remote', 'add', 'served', JSON.parse(String(ready)).address]);
    return this;
  }

  /** Repeats a command that finished before the signal could stop it. */
  async interrupt(trial: Trial, random: Seeded): Promise<void> {
    for (let attempt = 0; attempt < 20; attempt++) if (await this.#attempt(trial, random)) return;
    assert.fail('it always finished in spite of the signal');
  }

  async #attempt(trial: Trial, random: Seeded): Promise<boolean> {
    const { on, line, signal = 'SIGINT' } = trial;
    const device = this.#device(on);
    discard(join(this.#top, 'new'));
    if (on === 'uncommitted') {
      discard(device.root);
      copyFolder(join(this.#device('big').root, 'notes'), device.root);
      await device.json(['init']);
    }
    const options = { cwd: device.root, env: { WN_HOME: device.home }, isAlone: true };
    const child = startWn(['--json', ...line.split(' ')], options);
    const ending = finished(child);
    // Node.js itself catches SIGINT from its start. `wn` listens for SIGHUP right after SIGINT.
    await untilCaught(child, signal === 'SIGINT' ? 'SIGHUP' : signal);
    const startMs = performance.now();
    await Promise.race([ending, sleep(random.float() * (this.#durationsMs.get(trial) ?? SPAN_MS))]);
    const signalMs = performance.now();
    // A terminal sends the signal to the whole process group.
    if (isRunning(child)) process.kill(-child.pid!, signal);
    const limit = setTimeout(() => child.kill('SIGKILL'), END_MS_MAX);
    const ended = await ending.finally(() => clearTimeout(limit));
    if ((on === 'big' || on === 'uncommitted') && hasFinished(ended)) {
      this.#durationsMs.set(trial, performance.now() - startMs);
      return false;
    }
    this.endMs.push(performance.now() - signalMs);
    const story = `${signal} after ${Math.round(signalMs - startMs)} ms: ${JSON.stringify(ended)}`;
    assert.ok(ended.status === 130 && ended.stdout.includes('"code":"interrupted"'), story);
    if (line.startsWith('claim free.md')) {
      const { status } = await this.#device('desk').run(['claim', 'free.md', '--', 'true']);
      if (status !== 0) await device.run(['release', 'free.md']);
      assert.ok(status === 0, `the claim stayed; ${story}`);
    }
    return true;
  }

  async checkAndRemove(): Promise<void> {
    this.#server?.kill('SIGKILL');
    for (const name of ['desk', 'lap', 'big'] as const)
      await this.#device(name).json(['fsck', '--full']);
    discard(this.#top);
  }
}

/** A signal after the result can still decide the exit code. */
function hasFinished({ status, signal, stdout }: Finished): boolean {
  return stdout.startsWith('{"ok":true') && (status === 0 || status === 130 || signal === 'SIGINT');
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

/** Before that, the program has done nothing, and the signal ends it as any other program. */
async function untilCaught(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  const bit = 1n << BigInt(constants.signals[signal] - 1);
  while (isRunning(child)) {
    const [, mask] = /^SigCgt:\s(\w+)/m.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))!;
    if ((BigInt(`0x${mask}`) & bit) !== 0n) return;
    await sleep(3);
  }
}
