/**
 * A disk in memory that loses what a real one may lose in a power cut. Acknowledged data survives.
 * A write in progress survives fully or not at all. An append may also be torn, with zeros for
 * sectors whose data wasn't written yet. Tests can plan faults.
 */
import type { Clock, Path } from '../../src/core/ports.js';
import { toFileError } from '../../src/node/disk/faults.js';
import { foldersAbove } from '../../src/node/disk/paths.js';
import type { Seeded } from './random.js';
import { SimStorage } from './storage.js';

/** The bytes of a file, shared with its hard links (see `files.ts`). */
export interface Content {
  bytes: Uint8Array;
}

/** A file at one time; null content means that it didn't exist. */
export interface State {
  readonly path: Path;
  readonly content: Content | null;
  /** True for an append, which a power cut may leave incomplete. */
  readonly mayTear: boolean;
}

export type DiskOp = 'read' | 'write' | 'sync';

export interface SimDiskOptions {
  readonly random: Seeded;
  /** With a clock, writes take up to `latencyMs`. Without one, they take one turn. */
  readonly clock?: Clock;
  readonly latencyMs?: number;
  /** If true, a power cut may keep later sectors of an append and lose earlier ones. */
  readonly reorders?: boolean;
}

const SECTOR_BYTES = 512;

export class SimDisk {
  /** Size of the disk. A write beyond it fails with `disk_full` and changes nothing. */
  capacityBytes = Infinity;
  readOnly = false;
  /** Longest duration of a write. */
  latencyMs: number;
  /** Called while a write is visible to all processes but not safely on disk. */
  onWrite: () => void = () => undefined;
  readonly #options: SimDiskOptions;
  /** For each file, its states from the safely stored one to the visible one. Never empty. */
  readonly #files = new Map<Path, State[]>();
  readonly #locks = new Map<Path, SimStorage>();
  readonly #processes = new Set<SimStorage>();
  readonly #planned: { op: DiskOp; path: RegExp; times: number }[] = [];

  constructor(options: SimDiskOptions) {
    this.#options = options;
    this.latencyMs = options.latencyMs ?? 1;
  }

  /** Opens the disk for a process. */
  open(): SimStorage {
    const process = new SimStorage(this);
    this.#processes.add(process);
    return process;
  }

  /** Kills a process like kill -9. Others still see everything that it wrote. */
  kill(process: SimStorage): void {
    process.die();
    this.#processes.delete(process);
    for (const [path, holder] of this.#locks) if (holder === process) this.#locks.delete(path);
  }

  /** Cuts the power. All processes die, and unacknowledged writes may be lost. */
  crash(): void {
    for (const process of [...this.#processes]) this.kill(process);
    for (const [path, states] of [...this.#files].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const content = this.#survivor(states);
      if (content === null) this.#files.delete(path);
      else this.#files.set(path, [{ path, content, mayTear: false }]);
    }
  }

  /** Makes the next `times` operations of that kind on a matching path fail. */
  plan(op: DiskOp, path = /^/, times = 1): void {
    this.#planned.push({ op, path, times });
  }

  /** Cancels all planned faults. */
  unplan(): void {
    this.#planned.length = 0;
  }

  /** Throws an input/output error if the test planned one. */
  failIfPlanned(op: DiskOp, path: Path): void {
    const fault = this.#planned.find((plan) => plan.op === op && plan.path.test(path));
    if (fault === undefined) return;
    fault.times -= 1;
    if (fault.times <= 0) this.#planned.splice(this.#planned.indexOf(fault), 1);
    throw diskFault('EIO', path);
  }

  /** Flips one bit of a file on disk: bit `at`, or a random one. */
  flipBit(path: Path, at?: number): void {
    for (const { content } of this.#files.get(path) ?? []) {
      if (content === null || content.bytes.byteLength === 0) continue;
      const bit = at ?? this.#options.random.int(0, 8 * content.bytes.byteLength - 1);
      content.bytes = content.bytes.slice();
      content.bytes[bit >> 3] = (content.bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    }
  }

  /** Cuts a file on disk, as damage does. */
  cutTo(path: Path, length: number): void {
    for (const { content } of this.#files.get(path) ?? [])
      if (content !== null) content.bytes = content.bytes.slice(0, length);
  }

  /** Returns a file's current content, including writes in progress; null if it doesn't exist. */
  bytes(path: Path): Uint8Array | null {
    return this.#files.get(path)?.at(-1)?.content?.bytes ?? null;
  }

  exists(path: Path): boolean {
    return this.bytes(path) !== null || this.paths(path).length > 0;
  }

  /** Returns every file below a folder ('' for all), sorted by code unit. */
  paths(prefix: Path): readonly Path[] {
    const start = prefix === '' ? '' : `${prefix}/`;
    const found = [...this.#files.keys()].filter((path) => path.startsWith(start));
    return found.filter((path) => this.bytes(path) !== null).sort();
  }

  /** Throws the error that a write of `added` more bytes to `path` would cause. */
  checkWrite(path: Path, added: number): void {
    if (this.readOnly) throw diskFault('EROFS', path);
    this.failIfPlanned('write', path);
    for (const folder of foldersAbove(path)) {
      if (this.bytes(folder) !== null) throw diskFault('ENOTDIR', path);
    }
    if (this.paths(path).length > 0) throw diskFault('EISDIR', path);
    const used = this.paths('').reduce((sum, each) => sum + (this.bytes(each)?.byteLength ?? 0), 0);
    if (added > 0 && used + added > this.capacityBytes) throw diskFault('ENOSPC', path);
  }

  /** Adds a new state of a file, which is visible but not safely on disk yet. */
  push(path: Path, bytes: Uint8Array | null, options: { mayTear?: boolean } = {}): State {
    return this.#push(path, bytes === null ? null : { bytes }, options.mayTear === true);
  }

  /** Creates a hard link to a file of the working directory, stored at once. */
  link(path: Path, content: Content): void {
    this.checkWrite(path, 0);
    if (this.exists(path)) throw diskFault('EEXIST', path);
    this.keep(this.#push(path, content, false));
  }

  #push(path: Path, content: Content | null, mayTear: boolean): State {
    const state = { path, content, mayTear };
    const states = this.#files.get(path);
    if (states !== undefined) states.push(state);
    else this.#files.set(path, [{ path, content: null, mayTear: false }, state]);
    return state;
  }

  /** Marks `state` as safely on disk, so that older ones can't come back. */
  keep(state: State): void {
    const states = this.#files.get(state.path) ?? [];
    const index = states.indexOf(state);
    if (index > 0) states.splice(0, index);
    if (states.length === 1 && state.content === null) this.#files.delete(state.path);
  }

  lock(path: Path, process: SimStorage): (() => void) | null {
    if (this.readOnly) throw diskFault('EROFS', path);
    if (this.#locks.has(path)) return null;
    if (this.bytes(path) === null) this.push(path, new Uint8Array(0));
    this.#locks.set(path, process);
    let held = true;
    return () => {
      if (held && this.#locks.get(path) === process) this.#locks.delete(path);
      held = false;
    };
  }

  /** Waits for the duration of a write. */
  async pause(): Promise<void> {
    const { clock, random } = this.#options;
    if (clock === undefined) return;
    const delayMs = random.float() * this.latencyMs;
    this.onWrite();
    await new Promise<void>((resolve) => void clock.after(delayMs, resolve));
  }

  /** Chooses the content that a file has after a power cut: one of its states, or the next one torn. */
  #survivor(states: readonly State[]): Content | null {
    const { random } = this.#options;
    const index = random.int(0, states.length - 1);
    const old = states[index]?.content ?? null;
    const next = states[index + 1];
    if (next?.mayTear !== true || next.content === null || random.bool()) return old;
    const from = old?.bytes.byteLength ?? 0;
    if (this.#options.reorders === true && random.bool()) {
      return { bytes: someSectors(next.content.bytes, from, random) };
    }
    const bytes = next.content.bytes.slice(0, random.int(from, next.content.bytes.byteLength));
    if (random.chance(0.25)) {
      const lost = random.int(from, bytes.byteLength);
      bytes.fill(0, Math.max(from, lost - (lost % SECTOR_BYTES)));
    }
    return { bytes };
  }
}

/** Keeps random sectors of the appended data and fills the others with zeros. */
function someSectors(all: Uint8Array, from: number, random: Seeded): Uint8Array {
  const bytes = all.slice();
  for (let at = from; at < bytes.byteLength;) {
    const end = Math.min((Math.floor(at / SECTOR_BYTES) + 1) * SECTOR_BYTES, bytes.byteLength);
    if (random.bool()) bytes.fill(0, at, end);
    at = end;
  }
  return bytes;
}

export function diskFault(errno: string, path: Path): unknown {
  return toFileError(Object.assign(new Error(errno), { code: errno }), path);
}
