/**
 * A simulated process. Its code continues only through timers, disk syncs and network reads, and
 * all of those pass through `whenRunning`. So a test can suspend or kill it between any two events.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../../src/core/ports.js';
import type { Seeded } from '../sim/random.js';
import { SimDisks } from './disks.js';

/** Above Linux's largest process id, so that no real process is ever meant. */
const FIRST_PID = 5_000_000;
const DISK_SYNC_MS_MAX = 2;

/** A command that `wn` started, such as that of a job. */
export interface ChildRecord {
  readonly machine: string;
  readonly argv: readonly string[];
  readonly startMs: number;
  endMs: number | null;
  /** The signal that ended the command; null if it ended by itself. */
  signal: string | null;
  /** Only for `look`: the texts of the files in its folder by path, and its variables. */
  readonly files?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
}

/** A write that hangs stops the whole process, since Node.js writes on its main thread. */
export type DiskFault = 'fsync hangs' | 'write hangs' | 'fsync EIO' | 'write EIO' | 'write ENOSPC';

export const diskError = (code: string): Error =>
  Object.assign(new Error(code), { code, syscall: 'write' });

/** What the processes of one world share. */
export class Kernel {
  /** For the data folder of a cloned machine, the folder whose place mark it has. */
  readonly clones = new Map<string, string>();
  readonly children: ChildRecord[] = [];
  /** Delivers a signal to the child with this process id. */
  readonly signalHandlers = new Map<number, (signal: string | number) => void>();
  /** See `standIns/copyIdentity.ts`. */
  readonly marks: string[] = [];
  /** By machine: what differs from its usual machine id, host name and network card. */
  readonly identities = new Map<string, { id?: string | null; hostname?: string; mac?: string }>();
  /** The number of reboots, by machine. */
  readonly reboots = new Map<string, number>();
  /** By machine: after how many more reads and writes its index is damaged. */
  readonly indexUsesLeft = new Map<string, number>();
  readonly disks = new SimDisks();
  #nextPid = FIRST_PID;

  newPid(): number {
    return this.#nextPid++;
  }
}

const current = new AsyncLocalStorage<SimProcess>();

/** The process whose code is running. */
export function currentProcess(): SimProcess {
  const found = current.getStore();
  if (found === undefined) throw new Error('code of src ran outside of a simulated process');
  return found;
}

/** Following the current process slows all promises, so other tests shouldn't pay for it. */
export function stopFollowingProcesses(): void {
  current.disable();
}

export class SimProcess {
  readonly pid: number;
  readonly clock: Clock;
  state: 'running' | 'suspended' | 'ended' = 'running';
  /** How often the process has been given an event. */
  events = 0;
  /** What the operating system frees at the end of a process, by file descriptor or object. */
  readonly resources = new Map<unknown, () => unknown>();
  /** How many more files it can open. Below 0 once an attempt has failed. */
  opensLeft = Infinity;
  #diskFault: DiskFault | null = null;
  readonly #hangingSyncs: (() => void)[] = [];
  readonly #postponed: (() => void)[] = [];

  constructor(
    readonly machine: string,
    readonly kernel: Kernel,
    /** Runs on while the process is suspended. */
    readonly machineClock: Clock,
    readonly random: Seeded,
  ) {
    this.pid = kernel.newPid();
    this.clock = {
      wallMs: () => machineClock.wallMs(),
      monotonicMs: () => machineClock.monotonicMs(),
      after: (delayMs, run) => {
        let isCancelled = false;
        const cancel = machineClock.after(delayMs, () =>
          this.whenRunning(() => isCancelled || run()),
        );
        return () => {
          isCancelled = true;
          cancel();
        };
      },
    };
  }

  /** Runs `work` as code of this process. */
  enter<T>(work: () => T): T {
    return current.run(this, work);
  }

  /** Runs `event` now, after a suspension, or never if the process has ended. */
  whenRunning(event: () => unknown): void {
    if (this.state === 'suspended') this.#postponed.push(event);
    if (this.state !== 'running') return;
    this.events += 1;
    this.enter(event);
  }

  /** Settles like `promise`, but only while the process runs. */
  receive<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      const pass = (): void => this.whenRunning(() => resolve(promise));
      promise.then(pass, pass);
    });
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(delayMs, resolve));
  }

  /** Calls `done` after the time that a disk takes to sync. */
  afterDiskSync(done: (error: Error | null) => void): void {
    if (this.#diskFault === 'fsync hangs')
      return void this.#hangingSyncs.push(() => this.afterDiskSync(done));
    const error = this.#diskFault === 'fsync EIO' ? diskError('EIO') : null;
    this.clock.after(this.random.float() * DISK_SYNC_MS_MAX, () => done(error));
  }

  beforeOpen(): void {
    if ((this.opensLeft -= 1) < 0) throw diskError('EMFILE');
  }

  beforeDiskWrite(): void {
    if (this.#diskFault === 'write hangs') this.suspend();
    else if (this.#diskFault?.startsWith('write ')) throw diskError(this.#diskFault.slice(6));
  }

  /** With null, the disk works again. */
  setDiskFault(fault: DiskFault | null): void {
    if (this.#diskFault === 'write hangs') this.resume();
    this.#diskFault = fault;
    for (const sync of this.#hangingSyncs.splice(0)) sync();
  }

  suspend(): void {
    if (this.state === 'running') this.state = 'suspended';
  }

  resume(): void {
    if (this.state !== 'suspended') return;
    this.state = 'running';
    for (const event of this.#postponed.splice(0)) {
      this.machineClock.after(0, () => this.whenRunning(event));
    }
  }

  /** Ends the process wherever it is, and frees its files, locks, connections and children. */
  async end(): Promise<void> {
    this.state = 'ended';
    // The newest first: the index needs its lock file in order to close.
    for (const key of [...this.resources.keys()].reverse()) {
      const free = this.resources.get(key);
      this.resources.delete(key);
      await this.enter(() => free?.());
    }
  }
}

/** What a test has changed about the machine of the current process. */
export function currentIdentity() {
  const { kernel, machine } = currentProcess();
  return kernel.identities.get(machine) ?? {};
}
