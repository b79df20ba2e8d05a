/**
 * The disposable index: one file that all processes share. Nothing is synced. After a power cut
 * without a clean close, the caller removes the files (`wipeKeyValue`) and restores or rebuilds them.
 *
 * The file is usually LMDB's. But on macOS, LMDB needs System V semaphores, which the sandboxes of
 * coding agents forbid. A process in such a sandbox converts the file to a `TreeMap`. All other
 * processes then go on with that file, so there are never two indexes that could disagree.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert, orNull, WnError } from '../../core/errors.js';
import { INDEX_KEY_BYTES_MAX } from '../../core/limits.js';
import type { KeyValue } from '../../core/ports.js';
import { ensureFolder, FILE_MODE } from '../disk/durable.js';
import {
  errnoOf,
  ignoringSystemErrors,
  READ_ONLY_HINT,
  toFileError,
  withFileErrors,
} from '../disk/faults.js';
import { refuseNetworkDrive, BlockingFileLock, inodeAt, withLockedFile } from '../disk/lock.js';
import { LmdbMap, loadLmdb } from './lmdbMap.js';
import { isLmdbFile } from './lmdbPages.js';
import { replacementOf, type MapFile, type MapPair } from './mapFile.js';
import { convertToTree, TreeMap } from './treeMap.js';
import { loadedNativeCalls, loadNativeCalls } from '../disk/nativeCalls.js';
import { SYSTEM } from '../system/current.js';

/** Folding this many commits after a reboot takes about as long as starting a command twice. */
export const COMMITS_PER_INDEX_COPY = 500;
export const MAP_FILE_NAME = 'index.mdb';
/** Number of pairs that a range copies at once. Between two batches, anything may be written. */
const RANGE_BATCH = 256;
/** Many callers want only the first pair, so batches begin small. */
const RANGE_BATCH_FIRST = 4;
/** How systems refuse semaphores. The file itself was opened before, so it isn't the cause. */
const NO_SEMAPHORES: ReadonlySet<unknown> = new Set(['EPERM', 'EACCES', 'ENOSYS']);

type Range = Parameters<KeyValue['range']>[0];

/**
 * Opens the map in folder `dir`, and makes the folder if needed. On a read-only disk, an existing
 * map is opened for reading, and `write` throws `read_only`. Throws `damage` for a file that isn't
 * a map: wipe it and open again.
 *
 * Damage further inside may kill the process, as LMDB trusts its pages. So wipe the map before
 * opening it whenever the last writer may have lost power. Several users in one process share one
 * map, and LMDB's lock. Don't open the map while its last user is closing it.
 */
export async function openKeyValue(dir: string): Promise<KeyValue> {
  const file = `${dir}/${MAP_FILE_NAME}`;
  const readOnly = prepare(dir, file);
  // On a network drive, machines would cache different pages, and build on each other's.
  refuseNetworkDrive(dir);
  // Before the lock is taken, so that other processes don't wait for it.
  loadLmdb();
  if (!readOnly) {
    await loadNativeCalls();
    const lock = withFileErrors('index', () => new BlockingFileLock(file));
    await lock.waitUntilFree().finally(() => lock.close());
  }
  return new SharedMap(file, readOnly);
}

/** A map for this process alone, which is deleted when it is closed. */
export async function openPrivateKeyValue(): Promise<KeyValue> {
  const dir = fs.mkdtempSync(join(tmpdir(), 'wn-index-'));
  const map = await openKeyValue(dir);
  const close = map.close.bind(map);
  map.close = () => close().finally(() => fs.rmSync(dir, { recursive: true, force: true }));
  return map;
}

/**
 * Removes the map's files from `dir`, and anything in the place of that folder. No process may have
 * them open for writing.
 */
export function wipeKeyValue(dir: string): void {
  withFileErrors('index', () => {
    if (fs.lstatSync(dir, { throwIfNoEntry: false })?.isDirectory() === false) fs.rmSync(dir);
    const file = `${dir}/${MAP_FILE_NAME}`;
    const remove = (): boolean => {
      for (const each of [file, `${file}-lock`, replacementOf(file)]) removeMapFile(each);
      return true;
    };
    // Without the lock, a process that is converting or compacting the file would bring it back.
    const canLock = SYSTEM.files.replacesOpenFiles && loadedNativeCalls() !== undefined;
    const isRemoved = canLock && ignoringSystemErrors(() => withLockedFile(file, remove));
    if (isRemoved !== true) remove();
  });
}

function removeMapFile(file: string): void {
  try {
    fs.rmSync(file, { force: true });
  } catch (cause) {
    const isInUse = ['EBUSY', 'EPERM'].includes(errnoOf(cause) ?? '');
    if (SYSTEM.files.replacesOpenFiles || !isInUse) throw cause;
    throw new WnError('busy', 'can’t rebuild the index while another process has it open', {
      hint: 'nothing is lost; stop the workers and servers of this copy, then run the command again',
      cause,
    });
  }
}

/** Makes the folder and the file; true if the disk can only be read. */
function prepare(dir: string, file: string): boolean {
  try {
    if (!fs.existsSync(dir)) ensureFolder(dir);
    fs.closeSync(fs.openSync(file, 'a', FILE_MODE));
    return false;
  } catch (error) {
    const isRefused = ['EROFS', 'EACCES', 'EPERM'].includes(errnoOf(error) ?? '');
    if (isRefused && fs.existsSync(file)) return true;
    throw toFileError(error, 'index');
  }
}

interface OpenMap {
  readonly map: MapFile;
  /** Null if the map can only be read. */
  readonly lock: BlockingFileLock | null;
}

/** Starts again if the file is replaced meanwhile, by this process or another. */
function openMap(file: string, readOnly: boolean): OpenMap {
  for (;;) {
    const lock = readOnly ? null : new BlockingFileLock(file);
    let open: OpenMap | null = null;
    try {
      open = whileLocked(lock, () => {
        const map = lock?.isReplaced === true ? null : openOrConvert(file, readOnly);
        return map && { map, lock };
      });
      if (open !== null) return open;
    } finally {
      if (open === null) lock?.close();
    }
  }
}

/** Null after a conversion. */
function openOrConvert(file: string, readOnly: boolean): MapFile | null {
  if (!isLmdbFile(file)) return new TreeMap(file, readOnly);
  try {
    return new LmdbMap(file, readOnly);
  } catch (error) {
    if (!NO_SEMAPHORES.has(errnoOf(error))) throw error;
  }
  if (readOnly) throw readOnlyError();
  convertToTree(file);
  return null;
}

function closeMap({ map, lock }: OpenMap): void {
  whileLocked(lock, () => map.close());
  lock?.close();
}

function whileLocked<T>(lock: BlockingFileLock | null, work: () => T): T {
  return lock === null ? work() : lock.withLock(work);
}

class SharedMap implements KeyValue {
  #open: OpenMap;
  #isClosed = false;

  constructor(
    private readonly file: string,
    private readonly readOnly: boolean,
  ) {
    this.#open = withFileErrors('index', () => openMap(file, readOnly));
  }

  isWiped(): boolean {
    return this.#fileState() === 'wiped';
  }

  mappedBytes(): number {
    const stat = withFileErrors('index', () => fs.statSync(this.file, { throwIfNoEntry: false }));
    return Math.min(stat?.size ?? 0, this.#open.map.mappedBytes);
  }

  /** Closes the file and opens it again, because lmdb-js has no call for `madvise`. */
  unmap(): void {
    const { map, lock } = this.#open;
    if (!(map instanceof LmdbMap)) return;
    this.#whileLocked(() => {
      if (this.#fileState() !== 'current') return;
      map.close();
      this.#open = { map: new LmdbMap(this.file, this.readOnly), lock };
    });
  }

  get(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    return this.#open.map.get(key);
  }

  *range({ from, to, reverse = false, limit = Infinity }: Range): Generator<MapPair> {
    let [low, high] = [from, to];
    let after: Uint8Array | undefined;
    for (
      let left = limit, size = RANGE_BATCH_FIRST;
      left > 0;
      size = Math.min(8 * size, RANGE_BATCH)
    ) {
      if (Buffer.compare(low, high) >= 0) return;
      const skipsLow = !reverse && after !== undefined;
      const request = { low, high, skipsLow, reverse, limit: Math.min(left, size) };
      const batch = this.#open.map.batch(request);
      left -= size;
      yield* batch;
      after = batch.at(-1)?.[0];
      if (after === undefined || batch.length < size) return;
      if (reverse) high = after;
      else low = after;
    }
  }

  write(changes: Iterable<readonly [key: Uint8Array, value: Uint8Array | null]>): void {
    if (this.readOnly) throw readOnlyError();
    // Not the pairs: after thousands have stayed alive, V8 makes all later ones in its old generation.
    const [keys, values] = [[] as Uint8Array[], [] as (Uint8Array | null)[]];
    for (const [key, value] of changes) values[keys.push(key) - 1] = value;
    keys.forEach(checkKey);
    const tryWrite = (): boolean => {
      const state = this.#fileState();
      if (state === 'continued') return false;
      this.#open.map.write(keys, values);
      if (state === 'current') this.#open.map.compactIfDue?.();
      return true;
    };
    while (!this.#whileLocked(tryWrite)) this.#switchFile();
  }

  renew(): void {
    // A reader keeps its file if it can't reach the folder, as on a drive that was unplugged.
    if (orNull(() => this.#fileState()) === 'continued') this.#switchFile();
    this.#open.map.renew();
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    closeMap(this.#open);
  }

  /** `continued` if a conversion or a compaction has moved the pairs to a new file. */
  #fileState(): 'current' | 'continued' | 'wiped' {
    const { map } = this.#open;
    if (withFileErrors('index', () => inodeAt(this.file)) === map.inode) return 'current';
    return !this.#isClosed && map.isContinued() ? 'continued' : 'wiped';
  }

  #switchFile(): void {
    const [old, next] = [
      this.#open,
      withFileErrors('index', () => openMap(this.file, this.readOnly)),
    ];
    // The index may have been wiped while this process waited for the lock.
    if (!old.map.isContinued()) return closeMap(next);
    this.#open = next;
    closeMap(old);
  }

  #whileLocked<T>(work: () => T): T {
    return withFileErrors('index', () => whileLocked(this.#open.lock, work));
  }
}

function checkKey(key: Uint8Array): void {
  const bytes = key.byteLength;
  assert(bytes > 0 && bytes <= INDEX_KEY_BYTES_MAX, `an index key of ${bytes} bytes`);
}

function readOnlyError(): WnError {
  return new WnError('read_only', 'can’t write the index: the file system is read-only', {
    hint: READ_ONLY_HINT,
  });
}
