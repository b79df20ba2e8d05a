/**
 * The index on LMDB: memory-mapped, with transactions across processes and readers that never wait.
 * The writable map stays off, since it would kill the process on a full disk (SIGBUS).
 *
 * Opening and closing need the file's lock too. Opening overwrites the number of the last
 * transaction with the one that it has read. If another was committed meanwhile, the next writer
 * builds on the older one (OpenLDAP ITS#9496). Closing the last use destroys mutexes, even if another
 * process is just opening the map.
 */
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { getSystemErrorName } from 'node:util';
import type * as Lmdb from 'lmdb';
import { INDEX_MAP_BYTES, INDEX_WRITE_TRIES_MAX } from '../../core/limits.js';
import { FILE_MODE } from '../disk/durable.js';
import { errnoOf, isDiskFull } from '../disk/faults.js';
import { inodeAt } from '../disk/lock.js';
import { nativePackageError } from '../disk/nativeCalls.js';
import {
  damagedIndexError,
  plainBytes,
  type BatchRequest,
  type MapFile,
  type MapPair,
} from './mapFile.js';
import { treeOriginOf } from './treeHeader.js';

/**
 * After so many writes, frees the snapshots of processes that were killed. The file would grow with
 * each write otherwise, since LMDB keeps all pages that a snapshot may need.
 */
const WRITES_PER_CHECK = 256;
/** At a page fault, Linux also maps the cached pages around that page. */
const MAPPED_BYTES_PER_READ = 65_536;
/** The first size of the map where addresses are scarce, as under `ulimit -v`. LMDB enlarges it. */
const SMALL_MAP_BYTES = 1024 * 1024;

type Database = Lmdb.RootDatabase<Buffer, Uint8Array>;

export class LmdbMap implements MapFile {
  readonly inode: bigint | undefined;
  mappedBytes = 0;
  readonly #database: Database;
  #writes = 0;

  constructor(
    private readonly file: string,
    readOnly: boolean,
  ) {
    try {
      this.#database = openDatabase(file, readOnly, INDEX_MAP_BYTES);
    } catch (error) {
      if (errnoOf(error) !== 'ENOMEM') throw error;
      this.#database = openDatabase(file, readOnly, SMALL_MAP_BYTES);
    }
    this.inode = inodeAt(file);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.mappedBytes += MAPPED_BYTES_PER_READ;
    // Valid until the next call. `getBinary` would allocate memory outside the pool for each value.
    const value = this.#database.getBinaryFast(key);
    if (value === undefined) return undefined;
    // lmdb-js shares one long buffer, and changes only its `length`.
    return plainBytes(Buffer.from(new Uint8Array(value.buffer, value.byteOffset, value.length)));
  }

  batch({ low, high, skipsLow, reverse, limit }: BatchRequest): MapPair[] {
    const bounds = reverse
      ? { start: high, exclusiveStart: true, end: low, inclusiveEnd: true }
      : { start: low, exclusiveStart: skipsLow, end: high };
    const found: MapPair[] = [];
    this.mappedBytes += MAPPED_BYTES_PER_READ;
    // A batch is read at once, so it needs no snapshot, which would take half as long again.
    const options = { ...bounds, reverse, limit, snapshot: false };
    for (const { key, value } of this.#database.getRange(options)) {
      found.push([plainBytes(key), plainBytes(value)]);
    }
    return found;
  }

  write(keys: readonly Uint8Array[], values: readonly (Uint8Array | null)[]): void {
    // Skips a transaction that changes nothing. After an empty commit, LMDB would mistake another
    // process's next commit for its own.
    if (keys.every((key, at) => values[at] === null && this.get(key) === undefined)) return;
    try {
      retryAborted(() => {
        this.#database.transactionSync(() => {
          for (const [at, key] of keys.entries()) {
            const value = values[at];
            if (value === null) this.#database.removeSync(key);
            else this.#database.putSync(key, value as Buffer);
          }
        });
      });
      this.#writes += 1;
      if (this.#writes % WRITES_PER_CHECK === 0) this.#database.readerCheck();
    } catch (error) {
      throw lmdbFault(error, this.file);
    }
  }

  renew(): void {
    this.#database.resetReadTxn();
  }

  isContinued(): boolean {
    return treeOriginOf(this.file)?.lmdbInode === String(this.inode);
  }

  /** Closes within this call, since everything was written by the time `write` returned. */
  close(): void {
    void this.#database.close();
  }
}

function openDatabase(file: string, readOnly: boolean, mapSize: number): Database {
  const { open } = loadLmdb();
  const settings = {
    path: file,
    encoding: 'binary',
    keyEncoding: 'binary',
    mapSize,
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
  try {
    return open<Buffer, Uint8Array>(settings);
  } catch (error) {
    throw lmdbFault(error, file);
  }
}

let loaded: typeof Lmdb | undefined;

export function loadLmdb(): typeof Lmdb {
  try {
    // The CommonJS build loads in two thirds of the time that `import('lmdb')` takes.
    return (loaded ??= createRequire(import.meta.url)('lmdb') as typeof Lmdb);
  } catch (cause) {
    throw nativePackageError('lmdb', cause);
  }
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

const EIO = 5;

/** LMDB reports the system's errors as positive numbers, and its own as negative ones. */
function lmdbFault(error: unknown, file: string): unknown {
  if (!(error instanceof Error) || !('code' in error)) return error;
  if (typeof error.code !== 'number') return error;
  if (error.code < 0) return damagedIndexError(error);
  // A write that was cut short for want of room is reported as EIO (mdb_page_flush).
  const full = error.code === EIO && isDiskFull(dirname(file));
  const errno = full ? 'ENOSPC' : getSystemErrorName(-error.code);
  return Object.assign(new Error(error.message), { code: errno });
}
