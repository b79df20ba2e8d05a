/** Watches the warm processes of a test through `warmProbe.cjs`, and ends them. Needs Linux. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../../src/core/errors.js';
import { eventually, textOf } from '../../support/anchor.js';
import { discard, scratch, type Device } from '../../support/device.js';
import type { Finished } from '../../support/program.js';

/** False for a process that has ended, even if nobody has collected its exit code yet. */
export function isRunning(pid: number): boolean {
  try {
    return /\) [^Z]/.test(fs.readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

export function isStopped(pid: number): boolean {
  return /\) T/.test(textOf(`/proc/${pid}/stat`));
}

export function untilEnded(pid: number): Promise<unknown> {
  return eventually(`process ${pid} ends`, () => !isRunning(pid));
}

/** What the descriptors of a process refer to, such as a path or `socket:[123]`. */
export function openFilesOf(pid: number): readonly string[] {
  const targets = fs.readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return fs.readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return []; // closed meanwhile
    }
  });
  return targets.sort();
}

export class WarmProbe {
  private readonly folder = scratch();
  /** Commands need these variables to be watched. They don't turn the warm process on. */
  readonly variables = {
    NODE_OPTIONS: `--require ${join(import.meta.dirname, 'warmProbe.cjs')}`,
    NODE_WARM_PROBE: this.folder,
    XDG_RUNTIME_DIR: this.folder,
  };

  /** The device with commands that start and use the process. */
  warm(device: Device): Device {
    const HOME = join(this.folder, 'home');
    fs.mkdirSync(HOME, { recursive: true });
    return device.with({ ...this.variables, HOME, WN_KEEP_WARM: '600', WN_SERVICE: 'none' });
  }

  /** The ids of the processes that commands have started. */
  get started(): readonly number[] {
    return this.lines('started').map(Number);
  }

  /** The id of the last process that a command has started. */
  get pid(): number {
    return this.started.at(-1) ?? assert.fail('no command has started the process');
  }

  /** The commands that have run warm to their end, each with its number of steps. */
  get served(): readonly { readonly pid: number; readonly steps: number }[] {
    const rows = this.lines('served').map((line) => line.split(' ').map(Number));
    return rows.map(([pid, steps]) => ({ pid: pid!, steps: steps! }));
  }

  get kills(): number {
    return this.lines('killed').length;
  }

  /** A launcher for a command. The warm process kills `victim` before that step of the command. */
  killing(victim: 'process' | 'client', step: number): readonly string[] {
    const order = `${step} ${victim === 'client' ? '$$' : ''}`;
    return ['sh', '-c', `echo ${order} > "$0" && exec "$@"`, join(this.folder, 'kill')];
  }

  /** Runs a command, and fails unless it succeeds in that way. */
  async runs(way: 'warm' | 'cold', device: Device, line: readonly string[]): Promise<Finished> {
    const before = this.served.length;
    const ended = await device.run(line);
    const said = `wn ${line.join(' ')}: ${ended.stdout}${ended.stderr}`;
    assert.equal(ended.status, 0, said);
    assert.equal(this.served.length > before ? 'warm' : 'cold', way, said);
    return ended;
  }

  /** Starts the process if there is none, and waits until it is free. Returns its id. */
  async untilWarm(device: Device): Promise<number> {
    return eventually('a command runs warm', async () => {
      const before = this.served.length;
      await device.run(['status']);
      return this.served[before]?.pid;
    });
  }

  async close(): Promise<void> {
    // The id of a process that has ended may belong to another one by now.
    const isOurs = (pid: number): boolean =>
      isRunning(pid) && textOf(`/proc/${pid}/environ`).includes(this.folder);
    const running = this.started.filter(isOurs);
    // It may be ending by itself, since its home was deleted.
    for (const pid of running) tryOr(false, () => process.kill(pid, 'SIGKILL'));
    await Promise.all(running.map(untilEnded));
    // A shared login of ssh would stay for half a minute.
    const sockets = join(this.folder, 'wn');
    for (const name of fs.existsSync(sockets) ? fs.readdirSync(sockets) : []) {
      if (name !== 'warm')
        spawnSync('ssh', ['-F', 'none', '-S', join(sockets, name), '-O', 'exit', 'none']);
    }
    discard(this.folder);
  }

  private lines(name: string): readonly string[] {
    return textOf(join(this.folder, name)).split('\n').slice(0, -1);
  }
}
