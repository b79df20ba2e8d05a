/**
 * The repository's own files on a real disk. Small reads and writes go straight to the page cache,
 * since a trip through the thread pool costs ten times as much. Only syncs are awaited. `trustedRoot.ts`
 * checks whether the folder may be trusted.
 */
import * as fs from 'node:fs';
import { crc32 } from 'node:zlib';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { tryOr, WnError } from '../../core/errors.js';
import type { Path, Spool, Storage, FileAppend } from '../../core/ports.js';
import * as durable from './durable.js';
import { toFileError, unlessMissing, withFileErrors } from './faults.js';
import { StorageFolders } from './folders.js';
import { retryWhileHeldSync } from './heldFiles.js';
import { tryLock } from './lock.js';
import { OpenFileCache, type OpenFile } from './openFiles.js';
import { parentOf } from './paths.js';
import { Prefetcher } from './prefetcher.js';
import { readRange, withOpenFile, type Allocate } from './readFile.js';
import { FileSpool } from './spool.js';
import { checkOwner, checkPrivateFolder, isWritableAsOwner } from './trustedRoot.js';
import { SYSTEM } from '../system/current.js';

export interface NodeStorage extends Storage {
  temporaryFiles(): Promise<readonly Path[]>;
  /** Closes the files kept open for appending; nothing is lost without it. */
  close(): void;
}

/** Gets each write as it begins, and settles like it. */
export type WriteWatcher = <T>(write: Promise<T>) => Promise<T>;

/**
 * The storage in `root`, which must be a folder that `checkPrivateFolder` accepts. Opening
 * writes nothing, so that it works on a full or read-only disk.
 */
export function openDiskStorage(root: string, watch: WriteWatcher = (write) => write): NodeStorage {
  checkPrivateFolder(root);
  return new DiskStorage(root, watch);
}

/** An append that isn't fsynced yet, with the file's earlier length, so that it can be undone. */
interface Written {
  readonly file: OpenFile;
  readonly length: number;
  readonly write: FileAppend;
}

const { O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = fs.constants;

class DiskStorage implements NodeStorage {
  readonly #root: string;
  readonly #folders: StorageFolders;
  readonly #files = new OpenFileCache();
  readonly #prefetcher = new Prefetcher();
  readonly #watch: WriteWatcher;
  /** True for the superuser in another user's folder, whose new files the owner couldn't use. */
  readonly #isOthers: boolean;
  #poison: WnError | null = null;

  constructor(root: string, watch: WriteWatcher) {
    this.#watch = watch;
    this.#root = root;
    this.#isOthers = !isWritableAsOwner(root);
    this.#folders = new StorageFolders(root);
  }

  async read(path: Path, from?: number, to?: number): Promise<Uint8Array | null> {
    return this.readSync(path, from, to);
  }

  crc32(bytes: Uint8Array, ofBytesBefore = 0): number {
    return crc32(bytes, ofBytesBefore);
  }

  async readShared(path: Path): Promise<Uint8Array | null> {
    return this.#read(path, 0, Infinity, (length) => new SharedArrayBuffer(length));
  }

  readSync(path: Path, from = 0, to = Infinity, buffer?: Uint8Array): Uint8Array | null {
    const fits = buffer?.byteOffset === 0 && to - from <= buffer.byteLength;
    return this.#read(path, from, to, fits ? () => buffer.buffer : undefined);
  }

  prefetch(path: Path, from: number, to: number): void {
    tryOr(undefined, () => this.#prefetcher.start(this.#folders.locate(path), from, to));
  }

  #read(path: Path, from: number, to: number, allocate?: Allocate): Uint8Array | null {
    const file = this.#folders.locate(path);
    // Most small files that a command asks for are missing, and an exception costs ten stats.
    if ((to <= from || to === Infinity) && this.#folders.stat(path) === undefined) return null;
    const read = (fd: number): Uint8Array | null => readRange(fd, from, to, allocate);
    const flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK;
    return withFileErrors(path, () => unlessMissing(() => withOpenFile(file, flags, read)));
  }

  async size(path: Path): Promise<number | null> {
    this.#folders.locate(path);
    const stat = this.#folders.stat(path);
    return stat?.isFile() === true ? stat.size : null;
  }

  modifiedMs(path: Path): number | null {
    this.#folders.locate(path);
    return this.#folders.stat(path)?.mtimeMs ?? null;
  }

  hasOtherName(path: Path): boolean {
    this.#folders.locate(path);
    return (this.#folders.stat(path)?.nlink ?? 0) > 1;
  }

  stampOf(path: Path): string {
    this.#folders.locate(path);
    const stat = this.#folders.stat(path);
    return stat ? [stat.dev, stat.ino, stat.size, stat.mtimeMs, stat.ctimeMs].join() : '';
  }

  async list(prefix: Path): Promise<readonly Path[]> {
    return this.#folders
      .filesBelow(prefix)
      .filter((path) => !isTemp(path))
      .sort();
  }

  append(path: Path, bytes: Uint8Array): Promise<void> {
    return this.appendAll([{ path, bytes }]);
  }

  appendAll(writes: readonly FileAppend[]): Promise<void> {
    return this.#watch(this.#appendAll(writes));
  }

  async #appendAll(writes: readonly FileAppend[]): Promise<void> {
    const written = this.#writeAll(writes);
    const lasting = written.filter(({ write }) => write.mayBeLost !== true);
    const files = new Set(lasting.map(({ file }) => file));
    const synced = await Promise.allSettled([
      ...[...files].map((file) => durable.fsyncData(file.fd)),
      ...lasting.map((each) => this.#syncNames(each)),
    ]);
    for (const { file } of written) this.#files.unpin(file);
    for (const each of synced) if (each.status === 'rejected') this.#poisonedBy(each.reason);
    // The system reports a failed fsync to only one caller, so checks whether another append got
    // it.
    this.#refusePoisoned();
  }

  async truncate(path: Path, length: number): Promise<void> {
    await this.#change(path, async (file) => {
      const fd = fs.openSync(file, O_WRONLY | O_NOFOLLOW);
      try {
        if (fs.fstatSync(fd).size > length) fs.ftruncateSync(fd, length);
        await durable.fsyncData(fd);
      } finally {
        fs.closeSync(fd);
      }
    });
  }

  async replace(
    path: Path,
    bytes: Uint8Array | readonly Uint8Array[],
    lasting = true,
  ): Promise<void> {
    await this.#change(path, async (file) => {
      this.#folders.make(path);
      const named = lasting && this.#folders.syncNames(path);
      await Promise.all([durable.replaceFileAtomically(file, bytes, lasting), named]);
    });
  }

  async create(path: Path, bytes: Uint8Array): Promise<boolean> {
    return this.#change(path, async (file) => {
      this.#folders.make(path);
      const [, made] = await Promise.all([
        this.#folders.syncNames(path),
        durable.createFileIfAbsent(file, bytes),
      ]);
      return made;
    });
  }

  remove(path: Path): Promise<void> {
    return this.#delete(path, (file) => fs.unlinkSync(file));
  }

  removeFolder(path: Path): Promise<void> {
    return this.#delete(path, (folder) => fs.rmSync(folder, { recursive: true }));
  }

  async #delete(path: Path, run: (file: string) => void): Promise<void> {
    await this.#change(path, async (file) => {
      if (unlessMissing(() => retryWhileHeldSync(() => run(file))) === null) return;
      await durable.fsyncFolder(this.#folders.absolute(parentOf(path)));
    });
  }

  async lock(path: Path): Promise<(() => void) | null> {
    return this.#change(path, async (file) => {
      checkOwner(this.#root);
      this.#folders.make(path);
      return tryLock(file);
    });
  }

  openSpool(): Spool {
    return new FileSpool(this.#root);
  }

  async temporaryFiles(): Promise<readonly Path[]> {
    return this.#folders.filesBelow('').filter(isTemp);
  }

  close(): void {
    this.#files.closeAll();
  }

  /** Writes appends to the page cache, in order, and takes them back if one fails. */
  #writeAll(writes: readonly FileAppend[]): readonly Written[] {
    for (const { path } of writes) this.#folders.locate(path);
    this.#checkWritable();
    const written: Written[] = [];
    const attempt = (path: Path, step: () => void): void => {
      try {
        step();
      } catch (error) {
        this.#takeBack(written);
        throw toFileError(error, path);
      }
    };
    for (const write of writes) {
      attempt(write.path, () => {
        const file = this.#openForAppend(write.path);
        written.push({ file, length: file.size, write });
      });
    }
    // All files exist now, so one fsync of a folder serves all that are in it.
    const begun = new Map<Path, Promise<void>>();
    for (const each of written) {
      const { path, bytes, mayBeLost } = each.write;
      attempt(path, () => {
        // Begins here, so that a lack of descriptors leaves nothing written.
        if (mayBeLost !== true) void this.#syncNames(each, begun);
        durable.writeFully(each.file.fd, bytes);
      });
    }
    return written;
  }

  /**
   * Cuts off what a failed append wrote: a torn frame in the middle of a log would be taken for
   * damage. If that fails as well, nothing may be written after it.
   */
  #takeBack(written: readonly Written[]): void {
    for (const { file, length } of [...written].reverse()) {
      try {
        const cut = (fd: number): void => fs.ftruncateSync(fd, length);
        if (SYSTEM.files.truncatesAppendedFiles) cut(file.fd);
        else withOpenFile(this.#folders.absolute(file.path), O_WRONLY, cut);
      } catch (error) {
        this.#poisonedBy(error);
      }
      this.#files.unpin(file);
    }
  }

  #openForAppend(path: Path): OpenFile {
    const absolute = this.#folders.absolute(path);
    const open = this.#files.take(path, absolute);
    if (open !== null) return open;
    this.#folders.make(path);
    const flags = O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK;
    const fd = fs.openSync(absolute, flags, durable.FILE_MODE);
    const stat = fs.fstatSync(fd);
    if (stat.isFile()) return this.#files.add(path, fd, stat);
    fs.closeSync(fd);
    throw new WnError('unreadable', `'${path}' is not a regular file`);
  }

  /** Runs a change that ends with a sync, and turns every failure into an error of ours. */
  async #change<T>(path: Path, run: (file: string) => Promise<T>): Promise<T> {
    const file = this.#folders.locate(path);
    this.#checkWritable();
    try {
      const result = await this.#watch(run(file));
      this.#refusePoisoned();
      return result;
    } catch (error) {
      if (error instanceof durable.FsyncError) throw this.#poisonedBy(error);
      throw toFileError(error, path);
    }
  }

  #checkWritable(): void {
    if (this.#isOthers) checkOwner(this.#root);
    this.#refusePoisoned();
  }

  #refusePoisoned(): void {
    if (this.#poison !== null) throw this.#poison;
  }

  /** After a failed sync nobody knows what the disk holds, so this storage writes no more. */
  #poisonedBy(error: unknown): WnError {
    this.#poison ??= new WnError(
      'failed',
      'the disk failed to store a write; everything acknowledged before is safe, ' +
        'and this process writes nothing more',
      { hint: say`check the disk, then run \`${wn('fsck')}\``, cause: error },
    );
    return this.#poison;
  }

  /** Fsyncs the folders above a file, so that its path survives a power cut. */
  #syncNames({ file, write }: Written, begun = new Map<Path, Promise<void>>()): Promise<unknown> {
    const folder = this.#folders.absolute(parentOf(file.path));
    file.named ??= begun.getOrInsertComputed(folder, () =>
      durable.awaitedLater(durable.beginFolderFsync(folder)),
    );
    if (write.isFolderDurable === true) return file.named;
    return durable.awaitedLater(Promise.all([file.named, this.#folders.syncNames(file.path)]));
  }
}

function isTemp(path: Path): boolean {
  return path.startsWith(durable.TEMP_PREFIX, path.lastIndexOf('/') + 1);
}
