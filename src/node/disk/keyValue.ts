/**
 * The disposable index on LMDB: memory-mapped, with transactions across processes and readers that
 * never wait. Nothing is synced. After a power cut without a clean close, the caller removes the
 * files (`wipeKeyValue`) and restores or rebuilds them. The writable map stays off, since it would
 * kill the process on a full disk (SIGBUS).
 */
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getSystemErrorName } from 'node:util';
import type * as Lmdb from 'lmdb';
import { assert, WnError } from '../../core/errors.js';
import { INDEX_KEY_BYTES_MAX, INDEX_MAP_BYTES, INDEX_WRITE_TRIES_MAX } from '../../core/limits.js';
import type { KeyValue } from '../../core/ports.js';
import { ensureFolder, FILE_MODE } from './durable.js';
import { isDiskFull, errnoOf, READ_ONLY_HINT, toFileError, withFileErrors } from './faults.js';
import { refuseNetworkDrive, BlockingFileLock } from './lock.js';
import { withOpenFile } from './readFile.js';
import { SYSTEM } from '../system/current.js';

/** Folding this many commits after a reboot takes about as long as starting a command twice. */
export const COMMITS_PER_INDEX_COPY = 500;
export const MAP_FILE_NAME = 'index.mdb';
const FILE_NAMES = [MAP_FILE_NAME, `${MAP_FILE_NAME}-lock`];
/**
 * After so many writes, frees the snapshots of processes that were killed. The file would grow with
 * each write otherwise, since LMDB keeps all pages that a snapshot may need.
 */
const WRITES_PER_CHECK = 256;
/** Number of pairs that a range copies at once. Between two batches, anything may be written. */
const RANGE_BATCH = 256;
/** Many callers want only the first pair, so batches begin small. */
const RANGE_BATCH_FIRST = 4;
/** At a page fault, Linux also maps the cached pages around that page. */
const MAPPED_BYTES_PER_READ = 65_536;

type Database = Lmdb.RootDatabase<Buffer, Uint8Array>;
type Range = Parameters<KeyValue['range']>[0];
type Pair = readonly [key: Uint8Array, value: Uint8Array];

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
  if (!isMap(file)) throw damaged();
  const { open } = loadLmdb();
  const settings = {
    path: file,
    encoding: 'binary',
    keyEncoding: 'binary',
    mapSize: INDEX_MAP_BYTES,
    permissionsMode: FILE_MODE,
    readOnly,
    noSync: true,
    overlappingSync: false,
    // Otherwise unused parts of pages get old bytes of the heap, which may be a purged file's.
    noMemInit: false,
    // Another process may have used a list of free pages that is kept between transactions. Pages
    // would then be given out twice. This setting is missing in lmdb-js' types.
    maxFreeSpaceToRetain: 0,
  } as const;
  const fileLock = readOnly ? null : await BlockingFileLock.of(file);
  try {
    await fileLock?.waitUntilFree();
    return new LmdbKeyValue(() => open<Buffer, Uint8Array>(settings), dir, fileLock);
  } catch (error) {
    fileLock?.close();
    throw indexFault(error, dir);
  }
}

function loadLmdb(): typeof Lmdb {
  try {
    // The CommonJS build loads in two thirds of the time that `import('lmdb')` takes.
    return createRequire(import.meta.url)('lmdb') as typeof Lmdb;
  } catch (cause) {
    if (!/\bGLIBC(XX)?_[\d.]+.? not found/.test(String(cause))) throw cause;
    throw new WnError('failed', 'this Linux is too old: the package lmdb needs glibc 2.34', {
      hint: 'nothing is lost; run wn on Debian 12, Ubuntu 22.04, RHEL 9 or newer, or in a container with one of them',
      cause,
    });
  }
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
 * Makes processes take turns at opening, writing and closing the map, since LMDB in lmdb-js
 * doesn't. Opening overwrites the number of the last transaction with the one that it has read. If
 * another was committed meanwhile, the next writer builds on the older one (OpenLDAP ITS#9496).
 * Closing the last use destroys mutexes, even if another process is just opening the map.
 */
function whileLocked<T>(fileLock: BlockingFileLock | null, work: () => T): T {
  return fileLock === null ? work() : fileLock.withLock(work);
}

/**
 * Removes the map's files from `dir`, and anything in the place of that folder. No process may have
 * them open for writing.
 */
export function wipeKeyValue(dir: string): void {
  withFileErrors('index', () => {
    if (fs.lstatSync(dir, { throwIfNoEntry: false })?.isDirectory() === false) fs.rmSync(dir);
    for (const name of FILE_NAMES) removeMapFile(`${dir}/${name}`);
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
    const errno = errnoOf(error);
    if ((errno === 'EROFS' || errno === 'EACCES') && fs.existsSync(file)) return true;
    throw toFileError(error, 'index');
  }
}

const META_MAGIC = 0xbeef_c0de;
const META_MAGIC_AT = 24;
const META_PAGE_SIZE_AT = 48;

/**
 * Checks that the file has LMDB's two meta pages, or is empty. LMDB would follow garbage in their
 * place, and crash the process at every start.
 */
function isMap(file: string): boolean {
  return withOpenFile(file, 'r', (fd) => {
    const size = fs.fstatSync(fd).size;
    if (size === 0) return true; // LMDB lays it out
    const meta = Buffer.alloc(META_PAGE_SIZE_AT + 4);
    fs.readSync(fd, meta, 0, meta.byteLength, 0);
    const pageSize = meta.readUInt32LE(META_PAGE_SIZE_AT);
    if (meta.readUInt32LE(META_MAGIC_AT) !== META_MAGIC || size < 2 * pageSize) return false;
    fs.readSync(fd, meta, 0, meta.byteLength, pageSize);
    return meta.readUInt32LE(META_MAGIC_AT) === META_MAGIC;
  });
}

class LmdbKeyValue implements KeyValue {
  readonly #open: () => Database;
  #database: Database;
  readonly #dir: string;
  /** Null if the map can only be read. */
  readonly #fileLock: BlockingFileLock | null;
  readonly #inode: bigint | undefined;
  #writes = 0;
  #readsSinceOpen = 0;

  constructor(open: () => Database, dir: string, fileLock: BlockingFileLock | null) {
    this.#open = open;
    this.#database = whileLocked(fileLock, open);
    this.#dir = dir;
    this.#fileLock = fileLock;
    this.#inode = statOfMap(dir)?.ino;
  }

  /** No new file can get the inode while this one is open. */
  isWiped(): boolean {
    return statOfMap(this.#dir)?.ino !== this.#inode;
  }

  mappedBytes(): number {
    const fileBytes = Number(statOfMap(this.#dir)?.size ?? 0);
    return Math.min(fileBytes, this.#readsSinceOpen * MAPPED_BYTES_PER_READ);
  }

  /** Closes the file and opens it again, because lmdb-js has no call for `madvise`. */
  unmap(): void {
    if (this.isWiped()) return;
    try {
      whileLocked(this.#fileLock, () => {
        // Closes within the call, like `close`.
        void this.#database.close();
        this.#database = this.#open();
      });
    } catch (error) {
      throw indexFault(error, this.#dir);
    }
    this.#readsSinceOpen = 0;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    this.#readsSinceOpen += 1;
    // Valid until the next call. `getBinary` would allocate memory outside the pool for each value.
    const value = this.#database.getBinaryFast(key);
    if (value === undefined) return undefined;
    // lmdb-js shares one long buffer, and changes only its `length`.
    return plain(Buffer.from(new Uint8Array(value.buffer, value.byteOffset, value.length)));
  }

  *range({ from, to, reverse = false, limit = Infinity }: Range): Generator<Pair> {
    let [low, high] = [from, to];
    let after: Uint8Array | undefined;
    for (
      let left = limit, size = RANGE_BATCH_FIRST;
      left > 0;
      size = Math.min(8 * size, RANGE_BATCH)
    ) {
      if (Buffer.compare(low, high) >= 0) return;
      const batch = this.#batch(low, high, reverse, after !== undefined, Math.min(left, size));
      left -= size;
      yield* batch;
      after = batch.at(-1)?.[0];
      if (after === undefined || batch.length < size) return;
      if (reverse) high = after;
      else low = after;
    }
  }

  /** Reads up to `limit` pairs of `[low, high)`. Going forwards, `open` also excludes `low`. */
  #batch(
    low: Uint8Array,
    high: Uint8Array,
    reverse: boolean,
    open: boolean,
    limit: number,
  ): Pair[] {
    const bounds = reverse
      ? { start: high, exclusiveStart: true, end: low, inclusiveEnd: true }
      : { start: low, exclusiveStart: open, end: high };
    const found: Pair[] = [];
    this.#readsSinceOpen += 1;
    // A batch is read at once, so it needs no snapshot, which would take half as long again.
    const options = { ...bounds, reverse, limit, snapshot: false };
    for (const { key, value } of this.#database.getRange(options)) {
      found.push([plain(key), plain(value)]);
    }
    return found;
  }

  write(changes: Iterable<readonly [key: Uint8Array, value: Uint8Array | null]>): void {
    const fileLock = this.#fileLock;
    if (fileLock === null) {
      throw new WnError('read_only', 'can’t write the index: the file system is read-only', {
        hint: READ_ONLY_HINT,
      });
    }
    // Not the pairs: after thousands have stayed alive, V8 makes all later ones in its old generation.
    const [keys, values] = [[] as Uint8Array[], [] as (Uint8Array | null)[]];
    for (const [key, value] of changes) values[keys.push(key) - 1] = value;
    // Skips a transaction that changes nothing. After an empty commit, LMDB would mistake another
    // process's next commit for its own.
    if (keys.every((key, at) => values[at] === null && this.get(key) === undefined)) return;
    try {
      fileLock.withLock(() => {
        retryAborted(() => {
          this.#database.transactionSync(() => {
            for (const [at, key] of keys.entries()) {
              const value = values[at];
              checkKey(key);
              if (value === null) this.#database.removeSync(key);
              else this.#database.putSync(key, value as Buffer);
            }
          });
        });
        this.#writes += 1;
        if (this.#writes % WRITES_PER_CHECK === 0) this.#database.readerCheck();
      });
    } catch (error) {
      throw indexFault(error, this.#dir);
    }
  }

  /**
   * Drops the read snapshot, so that reads see what other processes have written. LMDB would keep
   * it until the next turn of the event loop.
   */
  renew(): void {
    this.#database.resetReadTxn();
  }

  /** Closes within this call, since everything was written by the time `write` returned. */
  async close(): Promise<void> {
    await whileLocked(this.#fileLock, () => this.#database.close());
    this.#fileLock?.close();
  }
}

function statOfMap(dir: string): fs.BigIntStats | undefined {
  const options = { bigint: true, throwIfNoEntry: false } as const;
  return withFileErrors('index', () => fs.statSync(`${dir}/${MAP_FILE_NAME}`, options));
}

const MDB_BAD_TXN = -30782;

/**
 * Retries a transaction that LMDB has aborted. As shipped with lmdb-js, it sometimes gives up a
 * transaction of many pages at its commit ("reserved freelist had a data entry with zero-size").
 * Then it forgets its wrong list of free pages, so the same transaction can succeed. Any other
 * error is thrown, and so is this one if it keeps coming.
 */
export function retryAborted(transaction: () => void): void {
  for (let tries = 1; ; tries++) {
    try {
      return transaction();
    } catch (error) {
      const isAborted = error instanceof Error && 'code' in error && error.code === MDB_BAD_TXN;
      if (!isAborted || tries === INDEX_WRITE_TRIES_MAX) throw error;
    }
  }
}

function checkKey(key: Uint8Array): void {
  const bytes = key.byteLength;
  assert(bytes > 0 && bytes <= INDEX_KEY_BYTES_MAX, `an index key of ${bytes} bytes`);
}

/** Views the bytes as a plain Uint8Array, whose `slice` copies, unlike a Buffer's. */
function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

const EIO = 5;

/** LMDB reports the system's errors as positive numbers, and its own as negative ones. */
function indexFault(error: unknown, dir: string): unknown {
  if (!(error instanceof Error) || !('code' in error)) return error;
  if (typeof error.code !== 'number') return error;
  if (error.code < 0) return damaged(error);
  // A write that was cut short for want of room is reported as EIO (mdb_page_flush).
  const full = error.code === EIO && isDiskFull(dir);
  const errno = full ? 'ENOSPC' : getSystemErrorName(-error.code);
  return toFileError(Object.assign(new Error(error.message), { code: errno }), 'index');
}

function damaged(cause?: Error): WnError {
  return new WnError('damage', 'the index is damaged; it is only a cache, the history is whole', {
    hint: 'wn reindex',
    cause,
  });
}
