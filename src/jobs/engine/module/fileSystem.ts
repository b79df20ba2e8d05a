/**
 * The files of one module. The WASI shim resolves paths and keeps the folders. The classes here add
 * what it lacks: contents outside of memory, a limit on space, rights and flags of descriptors, file
 * times, and writes and listings that don't slow down as a file or folder grows.
 */
import {
  Directory,
  File,
  OpenDirectory,
  OpenFile,
  wasi,
  type Fd,
  type Inode,
} from '@bjorn3/browser_wasi_shim';
import type { Scratch } from '../fileContent.js';
import { MODULE_FILES_BYTES_MAX, MODULE_FILES_MAX, MODULE_WRITTEN_BYTES_MAX } from '../limits.js';
import { contentOfPages, PageWriter, readPages, type PagedFile } from './pages.js';

export interface WrittenFile {
  readonly path: string;
  readonly content: PagedFile;
  readonly isEdit: boolean;
}

/** The result of a read or write: an error number, and the number of bytes. */
type Transfer = readonly [errno: number, count: number];

const ALL_RIGHTS = (1n << 30n) - 1n;
const READ = BigInt(wasi.RIGHTS_FD_READ);
const WRITE = BigInt(wasi.RIGHTS_FD_WRITE);
const SEEK = BigInt(wasi.RIGHTS_FD_SEEK);
const TRUNCATE_BY_PATH = BigInt(wasi.RIGHTS_PATH_FILESTAT_SET_SIZE);

export class ModuleFileSystem {
  readonly root = new Directory(new Map());
  private readonly times = new WeakMap<Inode, { accessNs: bigint; modifyNs: bigint }>();
  private readonly startNs: bigint;
  private readonly bytesMax: number;
  /** At least the size of all files. Removing a file doesn't lower it until the next count. */
  private bytesUsed: number;
  /** Includes removed files that are still open. */
  readonly openFiles = new Set<FileDescriptor>();
  readonly readFiles = new WeakSet<File>();
  private readonly inputFiles = new Map<string, File>();
  /** The shim's own `data` of each file stays empty. */
  private readonly contents = new WeakMap<File, PagedFile>();
  private readonly writer: PageWriter;

  /** A path in `inputs` that ends in a slash is a folder. */
  constructor(
    private readonly scratch: Scratch,
    private readonly inputs: ReadonlyMap<string, PagedFile>,
    private readonly nowNs: () => bigint,
  ) {
    for (const [path, content] of inputs) this.add(path, content);
    this.writer = new PageWriter(scratch, inputs.values(), () => this.liveContents());
    this.startNs = nowNs();
    this.bytesUsed = this.countBytes();
    this.bytesMax = this.bytesUsed + MODULE_WRITTEN_BYTES_MAX;
  }

  /** The descriptor through which the module reaches its files. */
  preopen(): Fd {
    return new RootDescriptor(this, this.root, ALL_RIGHTS, ALL_RIGHTS);
  }

  /** The files that are new, or differ from the inputs. */
  written(): readonly WrittenFile[] {
    return [...filesBelow(this.root)].flatMap(([path, file]) => {
      const [content, input] = [this.contentOf(file), this.inputFiles.get(path)];
      const before = input && this.inputs.get(path);
      if (before !== undefined && this.isSame(before, content)) return [];
      return [{ path, content, isEdit: input !== undefined && this.readFiles.has(input) }];
    });
  }

  /** The written files for the worker. Throws if they exceed the limits. */
  outputFiles(): readonly WrittenFile[] {
    const written = this.written();
    const bytes = written.reduce((sum, { content }) => sum + content.size, 0);
    if (bytes <= MODULE_FILES_BYTES_MAX && written.length <= MODULE_FILES_MAX) return written;
    const limits = `${MODULE_FILES_MAX} files with ${MODULE_FILES_BYTES_MAX / 2 ** 20} MiB`;
    throw new RangeError(`the module wrote more than a job can keep: ${limits}`);
  }

  removedInputs(): readonly string[] {
    const left = new Map(filesBelow(this.root));
    return [...this.inputFiles.keys()].filter((path) => !left.has(path));
  }

  sizeOf(file: File): bigint {
    return BigInt(this.contentOf(file).size);
  }

  /** Returns the number of bytes that it has read. */
  read(file: File, at: bigint, target: Uint8Array): number {
    const content = this.contentOf(file);
    const part = target.subarray(0, Math.max(0, content.size - Number(at)));
    readPages(this.scratch, content, Number(at), part);
    this.readFiles.add(file);
    return part.byteLength;
  }

  /** The file must be long enough. */
  write(file: File, at: bigint, bytes: Uint8Array): void {
    this.writer.write(this.contentOf(file), Number(at), bytes);
  }

  /** Returns an error number. */
  resize(file: File, size: bigint): number {
    const content = this.contentOf(file);
    const [from, to] = [content.size, Number(BigInt.asUintN(64, size))];
    if (this.bytesUsed + to - from > this.bytesMax) this.bytesUsed = this.countBytes();
    if (this.bytesUsed + to - from > this.bytesMax) return wasi.ERRNO_NOSPC;
    this.bytesUsed += to - from;
    this.writer.resize(content, to);
    return this.setTimes(file, 0n, 0n, wasi.FSTFLAGS_MTIM_NOW);
  }

  stat(inode: Inode): wasi.Filestat {
    const { ino, filetype } = inode.stat();
    const size = inode instanceof File ? this.sizeOf(inode) : 0n;
    const { accessNs, modifyNs } = this.timesOf(inode);
    const stat = new AlignedFilestat(ino, filetype, size);
    return Object.assign(stat, { nlink: 1n, atim: accessNs, mtim: modifyNs, ctim: modifyNs });
  }

  /** Returns an error number. */
  setTimes(inode: Inode, accessNs: bigint, modifyNs: bigint, flags: number): number {
    const has = (bits: number): boolean => (flags & bits) === bits;
    if (has(wasi.FSTFLAGS_ATIM | wasi.FSTFLAGS_ATIM_NOW)) return wasi.ERRNO_INVAL;
    if (has(wasi.FSTFLAGS_MTIM | wasi.FSTFLAGS_MTIM_NOW)) return wasi.ERRNO_INVAL;
    const times = this.timesOf(inode);
    if (has(wasi.FSTFLAGS_ATIM)) times.accessNs = accessNs;
    if (has(wasi.FSTFLAGS_ATIM_NOW)) times.accessNs = this.nowNs();
    if (has(wasi.FSTFLAGS_MTIM)) times.modifyNs = modifyNs;
    if (has(wasi.FSTFLAGS_MTIM_NOW)) times.modifyNs = this.nowNs();
    this.times.set(inode, times);
    return wasi.ERRNO_SUCCESS;
  }

  private timesOf(inode: Inode): { accessNs: bigint; modifyNs: bigint } {
    return this.times.get(inode) ?? { accessNs: this.startNs, modifyNs: this.startNs };
  }

  private contentOf(file: File): PagedFile {
    return this.contents.getOrInsertComputed(file, () => ({ size: 0, pages: [] }));
  }

  private isSame(a: PagedFile, b: PagedFile): boolean {
    if (a.size !== b.size) return false;
    if (a.pages.every((page, at) => page === b.pages[at])) return true;
    const others = contentOfPages(this.scratch, b).pieces()[Symbol.iterator]();
    for (const piece of contentOfPages(this.scratch, a).pieces()) {
      if (Buffer.compare(piece, others.next().value as Uint8Array) !== 0) return false;
    }
    return true;
  }

  private add(path: string, { size, pages }: PagedFile): void {
    const names = path.split('/');
    const last = names.pop() ?? '';
    let folder = this.root;
    for (const name of names) {
      const known = folder.contents.get(name);
      const next = known instanceof Directory ? known : new Directory(new Map());
      folder.contents.set(name, next);
      folder = next;
    }
    if (last === '') return;
    const file = new File([]);
    this.contents.set(file, { size, pages: [...pages] });
    folder.contents.set(last, file);
    this.inputFiles.set(path, file);
  }

  private liveContents(): readonly PagedFile[] {
    const open = [...this.openFiles].map(({ file }) => file);
    const files = new Set([...new Map(filesBelow(this.root)).values(), ...open]);
    return [...files].map((file) => this.contentOf(file));
  }

  private countBytes(): number {
    return this.liveContents().reduce((sum, { size }) => sum + size, 0);
  }
}

function* filesBelow(folder: Directory, prefix = ''): Generator<readonly [string, File]> {
  for (const [name, inode] of folder.contents) {
    if (inode instanceof File) yield [prefix + name, inode];
    else if (inode instanceof Directory) yield* filesBelow(inode, `${prefix}${name}/`);
  }
}

/** The shim writes the three times at wrong offsets. */
export class AlignedFilestat extends wasi.Filestat {
  override write_bytes(view: DataView, at: number): void {
    const { dev, ino, filetype, nlink, size, atim, mtim, ctim } = this;
    [dev, ino, BigInt(filetype), nlink, size, atim, mtim, ctim].forEach((value, index) =>
      view.setBigUint64(at + 8 * index, value, true),
    );
  }
}

export function fdstatOf(type: number, flags: number, base: bigint, inherited: bigint) {
  const fdstat = new wasi.Fdstat(type, flags);
  fdstat.fs_rights_base = base;
  fdstat.fs_rights_inherited = inherited;
  return { ret: wasi.ERRNO_SUCCESS, fdstat };
}

/** The host reads and writes by `read` and `write`, because the shim would copy all bytes. */
export class FileDescriptor extends OpenFile {
  constructor(
    private readonly system: ModuleFileSystem,
    file: File,
    private rights: bigint,
    private flags: number,
  ) {
    super(file);
    system.openFiles.add(this);
  }

  override fd_close(): number {
    this.system.openFiles.delete(this);
    return wasi.ERRNO_SUCCESS;
  }

  /** Without `offset`, reads at the descriptor's position and moves it. */
  read(target: Uint8Array, offset?: bigint): Transfer {
    if ((this.rights & READ) === 0n) return [wasi.ERRNO_BADF, 0];
    if (offset !== undefined && offset < 0n) return [wasi.ERRNO_INVAL, 0];
    const count = this.system.read(this.file, offset ?? this.file_pos, target);
    if (offset === undefined) this.file_pos += BigInt(count);
    return [wasi.ERRNO_SUCCESS, count];
  }

  /** Without `offset`, writes at the descriptor's position and moves it. */
  write(bytes: Uint8Array, offset?: bigint): Transfer {
    if ((this.rights & WRITE) === 0n) return [wasi.ERRNO_BADF, 0];
    const isAppend = (this.flags & wasi.FDFLAGS_APPEND) !== 0;
    const at = offset ?? (isAppend ? this.system.sizeOf(this.file) : this.file_pos);
    const errno = this.fd_allocate(at, BigInt(bytes.byteLength));
    if (errno !== wasi.ERRNO_SUCCESS) return [errno, 0];
    this.system.write(this.file, at, bytes);
    if (offset === undefined) this.file_pos = at + BigInt(bytes.byteLength);
    return [errno, bytes.byteLength];
  }

  override fd_seek(offset: bigint, whence: number) {
    if (whence !== wasi.WHENCE_END) return super.fd_seek(offset, whence);
    return super.fd_seek(this.system.sizeOf(this.file) + offset, wasi.WHENCE_SET);
  }

  override fd_allocate(offset: bigint, length: bigint): number {
    if (offset < 0n || length < 0n) return wasi.ERRNO_INVAL;
    const size = this.system.sizeOf(this.file);
    return this.system.resize(this.file, offset + length > size ? offset + length : size);
  }

  override fd_filestat_set_size(size: bigint): number {
    return this.system.resize(this.file, size);
  }

  override fd_filestat_get() {
    return { ret: wasi.ERRNO_SUCCESS, filestat: this.system.stat(this.file) };
  }

  override fd_filestat_set_times(accessNs: bigint, modifyNs: bigint, flags: number): number {
    return this.system.setTimes(this.file, accessNs, modifyNs, flags);
  }

  override fd_fdstat_get() {
    return fdstatOf(wasi.FILETYPE_REGULAR_FILE, this.flags, this.rights, 0n);
  }

  override fd_fdstat_set_flags(flags: number): number {
    this.flags = flags;
    return wasi.ERRNO_SUCCESS;
  }

  override fd_fdstat_set_rights(rights: bigint): number {
    if ((rights & ~this.rights) !== 0n) return wasi.ERRNO_NOTCAPABLE;
    this.rights = rights;
    return wasi.ERRNO_SUCCESS;
  }
}

class FolderDescriptor extends OpenDirectory {
  /** The entries at the start of the current listing, which stay valid while files are removed. */
  private listing: readonly (readonly [string, Inode])[] | null = null;

  constructor(
    private readonly system: ModuleFileSystem,
    folder: Directory,
    private rights: bigint,
    private inherited: bigint,
  ) {
    super(folder);
  }

  override path_open(
    lookup: number,
    path: string,
    how: number,
    rights: bigint,
    inherited: bigint,
    flags: number,
  ): { ret: number; fd_obj: Fd | null } {
    if ((how & wasi.OFLAGS_TRUNC) !== 0 && (this.rights & TRUNCATE_BY_PATH) === 0n) {
      return { ret: wasi.ERRNO_PERM, fd_obj: null };
    }
    const { ret, fd_obj: opened } = super.path_open(lookup, path, how, rights, inherited, flags);
    const { system } = this;
    if (opened instanceof OpenFile) {
      if ((how & wasi.OFLAGS_TRUNC) !== 0) system.resize(opened.file, 0n);
      return { ret, fd_obj: new FileDescriptor(system, opened.file, rights & ALL_RIGHTS, flags) };
    }
    if (!(opened instanceof OpenDirectory)) return { ret, fd_obj: null };
    // Some runtimes ask for all rights at once, and expect to get those that apply to a folder.
    const isForWriting = (rights & WRITE) !== 0n && (rights & BigInt(wasi.RIGHTS_PATH_OPEN)) === 0n;
    if (isForWriting) return { ret: wasi.ERRNO_ISDIR, fd_obj: null };
    return { ret, fd_obj: new FolderDescriptor(system, opened.dir, rights, inherited) };
  }

  /** The shim opens an existing folder instead of failing. */
  override path_create_directory(path: string): number {
    const how = wasi.OFLAGS_CREAT | wasi.OFLAGS_DIRECTORY | wasi.OFLAGS_EXCL;
    return this.path_open(0, path, how, 0n, 0n, 0).ret;
  }

  /** The shim also calls this for the second half of a rename. */
  override path_link(path: string, inode: Inode, isRename: boolean): number {
    if (!isRename && this.path_lookup(path, 0).inode_obj !== null) return wasi.ERRNO_EXIST;
    const name = inode instanceof Directory ? path.replace(/(?<=[^/])\/+$/, '') : path;
    return super.path_link(name, inode, isRename);
  }

  override fd_readdir_single(cookie: bigint) {
    if (cookie === 0n) this.listing = null;
    if (cookie < 2n) return super.fd_readdir_single(cookie);
    this.listing ??= [...this.dir.contents];
    const [name, inode] = this.listing[Number(cookie - 2n)] ?? [''];
    const dirent = inode && new wasi.Dirent(cookie + 1n, inode.ino, name, inode.stat().filetype);
    return { ret: wasi.ERRNO_SUCCESS, dirent: dirent ?? null };
  }

  override fd_filestat_get() {
    return { ret: wasi.ERRNO_SUCCESS, filestat: this.system.stat(this.dir) };
  }

  override path_filestat_get(lookup: number, path: string) {
    const { ret, inode_obj: inode } = this.path_lookup(path, lookup);
    return { ret, filestat: inode && this.system.stat(inode) };
  }

  override path_filestat_set_times(
    lookup: number,
    path: string,
    accessNs: bigint,
    modifyNs: bigint,
    flags: number,
  ): number {
    const { ret, inode_obj: inode } = this.path_lookup(path, lookup);
    return inode === null ? ret : this.system.setTimes(inode, accessNs, modifyNs, flags);
  }

  /** `realpath` expects this answer for anything that isn't a link. */
  override path_readlink(path: string) {
    const { ret, inode_obj: inode } = this.path_lookup(path, 0);
    return { ret: inode === null ? ret : wasi.ERRNO_INVAL, data: null };
  }

  override fd_sync(): number {
    return wasi.ERRNO_SUCCESS;
  }

  override fd_fdstat_get() {
    const rights = this.rights & ~(SEEK | WRITE);
    return fdstatOf(wasi.FILETYPE_DIRECTORY, 0, rights, this.inherited);
  }

  override fd_fdstat_set_rights(rights: bigint, inherited: bigint): number {
    if ((rights & ~this.rights) !== 0n) return wasi.ERRNO_NOTCAPABLE;
    if ((inherited & ~this.inherited) !== 0n) return wasi.ERRNO_NOTCAPABLE;
    [this.rights, this.inherited] = [rights, inherited];
    return wasi.ERRNO_SUCCESS;
  }
}

class RootDescriptor extends FolderDescriptor {
  override fd_prestat_get() {
    return { ret: wasi.ERRNO_SUCCESS, prestat: wasi.Prestat.dir('/') };
  }
}
