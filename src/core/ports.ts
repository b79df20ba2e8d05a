/**
 * The ports: interfaces to everything outside of pure code. `src/node` implements them on Node.js.
 * `test/sim` implements them in memory with virtual time and faults. The conformance tests in
 * `test/conform` run against both.
 */
import type { GitCheckout, GitSettings } from './gitPorts.js';
import type { Advice } from './errors.js';
import type { ClosedMode, Ownership, Restriction } from './modePorts.js';
import type { MountPoints } from './mounts.js';
import type { UserText } from './phrase.js';

/** The variables of a process. */
export type Environment = Readonly<Record<string, string | undefined>>;

export interface Clock {
  /** Milliseconds since 1970 by the machine's wall clock, which may jump. */
  wallMs(): number;
  /** Milliseconds since a point that all processes since the last boot share. Never goes back. */
  monotonicMs(): number;
  /** Calls `run` once after `delayMs`. The returned function cancels it. */
  after(delayMs: number, run: () => void): () => void;
}

export interface Rng {
  /** `n` unpredictable bytes. */
  bytes(n: number): Uint8Array;
}

/**
 * A path relative to the port's root, with `/` between parts. It has well-formed Unicode, no empty
 * part, no `.` or `..`, and no NUL. Every method throws `invalid` for any other path.
 */
export type Path = string;

/** Bytes to append to a file. */
export interface FileAppend {
  readonly path: Path;
  readonly bytes: Uint8Array;
  /** Set if an earlier append in the file's folder has resolved. The folders above need no sync then. */
  readonly isFolderDurable?: boolean;
  /** Set if a power cut may undo this append, wholly or partly. Nobody waits for the disk then. */
  readonly mayBeLost?: boolean;
}

/**
 * The repository's own files (`.wn/…`). The effects of a crash are part of the contract.
 *
 * - Every method throws `disk_full`, `read_only` or `unreadable` for problems of the file system. A
 *   write that failed with one of these has changed nothing.
 * - A failed fsync is final: it throws `failed`, and so does every later write.
 * - Returned bytes belong to the caller.
 */
export interface Storage {
  /** Reads the bytes `[from, to)`, or up to the file's end. Returns null if there is no file. */
  read(path: Path, from?: number, to?: number): Promise<Uint8Array | null>;
  /** Like `read` of a whole file, into memory that threads can share. */
  readShared?(path: Path): Promise<Uint8Array | null>;
  /** zlib's CRC-32. For a whole file, it is several times as fast as `crc32c` in JavaScript. */
  crc32(bytes: Uint8Array, ofBytesBefore?: number): number;
  /** Like `read`, but synchronous, for the fold. It may return a view of `buffer` if the bytes fit. */
  readSync(path: Path, from?: number, to?: number, buffer?: Uint8Array): Uint8Array | null;
  /** Announces a `readSync`, so that the disk can work meanwhile. Never fails. */
  prefetch?(path: Path, from: number, to: number): void;
  /** Length in bytes; null if there is no file. */
  size(path: Path): Promise<number | null>;
  /** When a file was last written, by the file system's clock. Null if there is no file. */
  modifiedMs?(path: Path): number | null;
  /** True for a file with a hard link elsewhere. */
  hasOtherName?(path: Path): boolean;
  /** Changes when a file is written or replaced, unless within one tick of the disk's clock. */
  stampOf?(path: Path): string;
  /** Closes the files kept open for appending. A later append opens its file again. */
  close?(): void;
  /** Lists every file below `prefix` (a folder, or '' for all), sorted by code unit. */
  list(prefix: Path): Promise<readonly Path[]>;
  /**
   * Durable once resolved, including the folder entry of a new file. A crash may leave a torn tail.
   */
  append(path: Path, bytes: Uint8Array): Promise<void>;
  /** Several appends that become durable together. Resolves once all of them are. */
  appendAll(writes: readonly FileAppend[]): Promise<void>;
  /** Cuts a file to `length` bytes; durable once resolved. */
  truncate(path: Path, length: number): Promise<void>;
  /**
   * Replaces a file atomically and durably, and syncs its folder. Content in pieces isn't copied.
   * Without `lasting` it doesn't wait for the disk, so a power cut may undo it wholly or partly.
   */
  replace(path: Path, bytes: Uint8Array | readonly Uint8Array[], lasting?: boolean): Promise<void>;
  /**
   * Creates a file durably; after a crash it is whole or absent. Returns false if the file exists.
   */
  create(path: Path, bytes: Uint8Array): Promise<boolean>;
  /** Opens a spool on the storage's disk. */
  openSpool?(): Spool;
  /**
   * The half-written files that `list` leaves out, such as those of a kill. They may be removed at any
   * time: a `replace` or `create` that is still writing one begins again.
   */
  temporaryFiles?(): Promise<readonly Path[]>;
  /** Durable once resolved. Does nothing if there is no such file. */
  remove(path: Path): Promise<void>;
  /** Removes a folder with all that is in it. No `Storage` may have written there. */
  removeFolder?(path: Path): Promise<void>;
  /**
   * Tries once to take an exclusive lock, which the operating system releases when the process
   * ends. Returns null if another holder is alive, even in this process. The empty lock file stays.
   * Throws `busy` where locks aren't reliable (a network file system), and `unsafe_mode` for
   * another user's repository.
   */
  lock(path: Path): Promise<(() => void) | null>;
}

/** Keeps bytes out of memory for a while. Nothing of them stays after `close`, or after a kill. */
export interface Spool {
  /** Returns the offset of the bytes. The caller may reuse their buffer. */
  add(bytes: Uint8Array): number;
  /** With `room`, the result is a view of that buffer. */
  read(offset: number, length: number, room?: ArrayBuffer): Uint8Array;
  close(): void;
}

/** A cache in one file. Callers must work correctly if it is lost. */
export interface CacheFile {
  /** Null if there is none. */
  load(): Promise<Uint8Array | null>;
  save(bytes: Uint8Array): Promise<void>;
}

/** Raw deflate (RFC 1951) for sealed segments, and Brotli (RFC 7932) for chunks and frames. */
export interface Deflate {
  /** `fast` takes less than half of the time, for a result that is about a sixth larger. */
  deflateRaw(bytes: Uint8Array, effort?: 'fast'): Promise<Uint8Array>;
  /**
   * Inflates exactly one complete deflate stream. Returns null for anything else, for bytes after
   * the stream, and for a result over `sizeMax`, which it never allocates.
   */
  inflateRaw(bytes: Uint8Array, sizeMax: number): Uint8Array | null;
  /** For up to 256 KiB, which takes a few milliseconds. `fast` takes a third of the time. */
  brotli(bytes: Uint8Array, effort?: 'fast'): Uint8Array;
  /** Null for a malformed stream, and for a result over `sizeMax`. */
  unbrotli(bytes: Uint8Array, sizeMax: number, likelyBytes: number): Uint8Array | null;
}

/**
 * An ordered map from bytes to bytes. It can be rebuilt, so it isn't synced to disk. Each write is
 * atomic. Keys have 1 to `INDEX_KEY_BYTES_MAX` bytes. Returned bytes belong to the caller.
 */
export interface KeyValue {
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Pairs with `from <= key < to` in byte order, descending with `reverse`. Lazy: a write between
   * two steps is allowed and may or may not be visible.
   */
  range(options: {
    readonly from: Uint8Array;
    readonly to: Uint8Array;
    readonly reverse?: boolean;
    readonly limit?: number;
  }): Iterable<readonly [key: Uint8Array, value: Uint8Array]>;
  /** Applies all changes in order, or none. A null value removes the key. */
  write(changes: Iterable<readonly [key: Uint8Array, value: Uint8Array | null]>): void;
  /** Reads may return a slightly older state. After this call they include all writes up to now. */
  renew(): void;
  /** True if the map was wiped since it was opened. Other processes then use another one. */
  isWiped?(): boolean;
  /** True once a checksum was wrong. All reads and writes throw `damage` from then on. */
  isDamaged?(): boolean;
  /** Makes the map count as damaged, in all processes. */
  noteDamage?(): void;
  /** How often the writes of this process have moved the map to a new file, to drop outdated bytes. */
  readonly compactions?: number;
  /** True if the map has so many outdated bytes that a compaction pays. */
  readonly isBloated?: boolean;
  /** Reads the whole map. Throws `damage`. */
  verify?(): void;
  close(): Promise<void>;
}

/** Copies the whole index to a file of the repository's `Storage`, and back. */
export interface IndexFiles {
  /** A new copy pays once the old one lacks this many small commits. */
  readonly commitsPerCopy: number;
  /**
   * Also compacts the index, and compresses the values of the keys that `holdsText` accepts. Returns a
   * receipt once the file is durable. Null if the disk has no room or fails. Throws `damage`.
   */
  save(
    path: Path,
    holdsText: (key: Uint8Array, isLong: boolean) => boolean,
  ): Promise<Uint8Array | null>;
  /** Replaces the index, which must be closed. Returns false unless the file matches the receipt. */
  restore(path: Path, receipt: Uint8Array): Promise<boolean>;
}

export interface FileRemoval {
  readonly path: Path;
  readonly over: FileStat;
}

export type FileKind = 'file' | 'folder' | 'symlink' | 'other';

/** The result of `lstat`. Times are milliseconds with fractions, as precise as a double. */
export interface FileStat {
  readonly kind: FileKind;
  readonly size: number;
  readonly mtimeMs: number;
  readonly ctimeMs: number;
  readonly birthtimeMs: number;
  readonly ino: number;
  readonly executable: boolean;
  /**
   * False if everybody may read. True if only the owner has rights, or if others can't read and no
   * umask explains that. Undefined otherwise, or if the mode means nothing, as for a link or on FAT.
   */
  readonly isPrivate?: boolean | undefined;
  /** Set if others can't read, but the owner isn't alone in having rights, as with 640 or 750. */
  readonly closed?: ClosedMode | undefined;
  /** Set for a file with several hard links. */
  readonly hasOtherNames?: true | undefined;
  /** Set if a new file at this path would get another owner, group or mode. */
  readonly ownership?: Ownership | undefined;
}

/**
 * The recorded state of many files. File `n` is packed in `bytes` from `offsets[n]` on
 * (`model/packedFile.ts`). Both use SharedArrayBuffers, so that threads can read them without
 * copies.
 */
export interface PackedFileStats {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
}

export interface LookAheadOptions {
  /** Also counts a file as touched if `mayChangeUnnoticed` is true of it. */
  readonly reportsUnwatched?: boolean;
  /** For a check that may take its time. It starts no thread, and needn't be stopped. */
  readonly isInBackground?: boolean;
}

/** Checks many files in threads while the caller continues. */
export interface ParallelStatCheck {
  /**
   * The first number in `[from, end)` that needs a `stat`, or `end`. A folder always needs one.
   * The files before it haven't changed since they were packed, as of some moment since `lookAhead` began.
   */
  nextTouched(from: number, end: number): number;
  /** Ends the threads. Don't call `nextTouched` afterwards. */
  stop(): void;
}

export interface DirEntry {
  readonly name: string;
  readonly kind: FileKind;
  /** Only for a name that isn't UTF-8, which no path can reach. */
  readonly stat?: FileStat;
}

export interface WriteAllResult {
  /**
   * The state of each file right after writing, in order. A string is the reason why only that file
   * couldn't be written, such as missing permissions. Null means that the file was left alone,
   * because of `failure` or because another program changed it meanwhile.
   */
  readonly made: readonly (FileStat | UserText | null)[];
  /** The first failure, or null. */
  readonly failure: Error | null;
}

export interface WriteOptions {
  readonly executable?: boolean;
  /** True if only the file's owner may read it, whatever the old file allowed. */
  readonly isPrivate?: boolean;
  /** The old path of a moved file, whose permissions, owner and tags the new file gets. */
  readonly movedFrom?: Path | undefined;
  /** If set, the path gets its former owner and mode back from a file that has neither of its own. */
  readonly isRestored?: boolean;
  readonly saveAs?: Path;
  /**
   * The modification time; now if left out. Editors notice a change by time and size. So the file
   * gets a slightly later time if it would otherwise look like the one that it replaces.
   */
  readonly modifiedMs?: number | undefined;
  /** True if the replaced file has the same bytes, so that nobody needs to notice. */
  readonly isSameContent?: boolean;
}

export interface FolderOptions extends Pick<WriteOptions, 'isPrivate' | 'movedFrom'> {
  /** If set, the folder may become durable only with the next `writeAll` or `rename`. */
  readonly syncsLater?: boolean;
}

export interface FileWrite extends WriteOptions {
  readonly path: Path;
  /**
   * Called when the file is written, and again if writing has to be repeated after the disk was
   * full.
   */
  readonly content: () => Iterable<Uint8Array>;
  /** The file that is replaced, as last seen by the caller; null if there was none. */
  readonly over: FileStat | null;
  /**
   * For a large file: awaited after each piece, with the bytes written so far. If it throws, the file
   * stays as it was.
   */
  readonly afterPiece?: ((bytes: number) => Promise<void>) | undefined;
}

/** A hidden folder whose files become durable together, and only then show in the working directory. */
export interface StagingFolder {
  /** Takes only new files and folders. They aren't durable on return, and a crash may tear them. */
  readonly dir: WorkDir;
  /** False if the files may not be durable. */
  sync(): Promise<boolean>;
  /**
   * Moves each top file and folder to the working directory, durably, and removes the staging folder.
   * Returns the names that were taken there, whose staged files are dropped.
   */
  publish(): readonly string[];
}

/** An ignore file outside of the working directory that applies to it. */
export interface OuterIgnoreFile {
  /** The ignore file's folder, for messages. */
  readonly folder: string;
  /**
   * Path from the folder where the patterns start to the working directory; '' if they are the
   * same.
   */
  readonly place: Path;
  readonly text: string;
  /** The absolute path. Absent for a rule of wn's own. */
  readonly file?: string;
}

/**
 * The working directory, which holds the user's files.
 *
 * - Methods are synchronous, because the number of calls bounds a scan of 100,000 files.
 * - Paths are relative to the root with `/` between parts; '' is the root itself.
 * - Only `readBehindLink` follows symlinks. A path through one throws `unreadable`.
 * - `list`, `stat`, `read` and `readLink` may use folder information from earlier in the same turn
 *   of the event loop. Changes always check again.
 * - Changes are durable on return. After `disk_full`, `read_only` or `unreadable` everything is as
 *   before.
 */
export interface WorkDir {
  /** How this file system treats names. Detected once. */
  readonly traits: { readonly caseInsensitive: boolean; readonly normalises: boolean };
  /** The umask under which this process creates files here. */
  umask?(): number;
  /** The owner, group, mode and access lists of a file or folder, also if they are usual. */
  ownershipOf?(path: Path): Ownership | undefined;
  /** Costs more than the `stat` that it is given. Null also if this copy commits no private bit. */
  restrictionOf?(path: Path, stat: FileStat): Restriction | null;
  /** The ignore files outside the working directory that apply to it, lowest precedence first. */
  outerRules(): readonly OuterIgnoreFile[];
  /** Whether ignore rules match names in any letter case. */
  rulesIgnoreCase(): boolean;
  readonly checkout?: GitCheckout;
  readonly gitSettings?: GitSettings | undefined;
  readonly mounts?: MountPoints;
  /**
   * Entries of a folder in no particular order, without our own temporary files. Null if it isn't a
   * folder. A name that isn't UTF-8 appears escaped (`caf\xe9`) with the kind `other`.
   */
  list(path: Path): readonly DirEntry[] | null;
  stat(path: Path): FileStat | null;
  /** Up to `bytesMax` bytes from `start` on. Null if there is no regular file. Throws `too_large`. */
  read(path: Path, bytesMax?: number, start?: number): Uint8Array | null;
  /**
   * Yields the content of a file that may be large in pieces, each valid until the next. The first
   * step throws `not_found` if there is no such regular file, or `too_large`.
   */
  readPieces(path: Path): Iterable<Uint8Array>;
  readLink(path: Path): string | null;
  /**
   * The content of the regular file to which a link leads. Null if it can't be read, or with
   * `staysInside` if that file isn't in the working directory.
   */
  readBehindLink?(path: Path, staysInside: boolean): Uint8Array | null;
  /** The setting `links.outside`. */
  readonly keepsOutsideLinks?: (() => boolean) | undefined;
  /** The path that an absolute target of a link names. Null if that is outside. */
  pathOfAbsolute?(target: string): Path | null;
  /**
   * Why a database or an office document must not be written now, even if it is missing; null if it
   * may. Writes, renames and a `remove` with `over` check this themselves, and fail for that path.
   */
  whyInUse(path: Path): Advice | null;
  /** The files that a program has open for writing. A call may take milliseconds, so ask for many. */
  openForWriting(paths: readonly Path[]): ReadonlySet<Path>;
  /** True on a system where `openForWriting` finds no file. */
  readonly hidesWriters?: boolean;
  /** Why a copy of this database would lack rows, or have half a transaction. Null for other files. */
  whyInconsistent(path: Path): Advice | null;
  /**
   * Starts checking many files, in threads if there are enough. Returns null if that wouldn't save time. It doesn't
   * check the folders on the way: use a result only after `stat` or `list` confirmed the file's
   * folder.
   */
  lookAhead(files: PackedFileStats, options?: LookAheadOptions): ParallelStatCheck | null;
  /** Announces a `lookAhead` of about this many files, so that its threads can start meanwhile. */
  prepareLookAhead?(files: number): void;
  /**
   * Writes a whole file atomically: temporary file in the same folder, fsync, rename. Creates
   * missing folders. The new file keeps the old one's permissions, owner, group and extended
   * attributes, and its executable bit unless `executable` is given.
   *
   * With `saveAs`, a path in the repository's storage, the old file is first
   * hard-linked there.
   *
   * Throws `exists` if `saveAs` is taken, if `path` is a folder, or if a file has the name of a
   * folder on the way. Throws `busy` if another program writes there meanwhile. Errors from
   * `content` are passed on, and nothing has changed then.
   */
  write(path: Path, content: Uint8Array | Iterable<Uint8Array>, options?: WriteOptions): FileStat;
  /**
   * Writes many files like `write`, but waits for the disk in parallel. Written files are durable
   * once resolved, even if others failed.
   */
  writeAll(files: readonly FileWrite[]): Promise<WriteAllResult>;
  /** Null if this disk can't make many files durable at once, or an earlier staging folder is left. */
  openStaging?(): StagingFolder | null;
  /** Removes the staging folder with its files, if there is one. */
  removeStaging?(): void;
  /** Removes temporary files that a killed process left in a folder. */
  clearLeftovers(folder: Path): void;
  /** Changes a file's executable bit. Throws `not_found` if there is no file. */
  setExecutable(path: Path, executable: boolean): FileStat;
  /**
   * Takes all rights to a file or folder from group and others, or gives them those of a new one.
   * Throws `not_found` if there is neither.
   */
  setPrivate(path: Path, isPrivate: boolean): FileStat;
  /** Creates a symlink and missing folders. Throws `exists` if the name is taken. */
  symlink(path: Path, target: string): FileStat;
  /**
   * Creates a folder and its missing parents. Throws `exists` if something else has one of the
   * names. The options don't apply to the parents.
   */
  makeFolder(path: Path, options?: FolderOptions): void;
  /**
   * Renames a file, symlink or folder without replacing anything. Creates missing folders. Throws
   * `not_found` without `from`, and `exists` if `to` is taken (other than by another spelling of
   * `from`). With `syncsLater`, the next `writeAll` makes the rename durable.
   */
  rename(from: Path, to: Path, options?: { readonly syncsLater?: boolean }): FileStat;
  /**
   * Removes a file or symlink if it exists; `saveAs` works as in `write`. Throws `invalid` for a
   * folder, and `busy` if the file is no longer as in `over`.
   */
  remove(path: Path, options?: { saveAs?: Path; over?: FileStat }): void;
  /**
   * Like `remove`, with one wait for the disk for each folder. Returns for each file whether it is
   * gone (false if it is no longer as in `over`), or why that file alone can't be removed.
   */
  removeAll(files: readonly FileRemoval[]): readonly (boolean | UserText)[];
  /**
   * Removes an empty folder. Returns true if it is gone, false if it isn't empty. Throws `invalid`
   * for a file.
   */
  removeFolder(path: Path): boolean;
}

/** A connection to an authenticated peer that carries whole frames. */
export interface SecureChannel {
  /** The peer's device (public key in hex), proven by the transport. Null for a local path. */
  readonly peer: string | null;
  /**
   * Received frames in order. Ends when either side closes. Throws `unreachable` if the connection
   * broke.
   */
  frames(): AsyncIterable<Uint8Array>;
  /**
   * Resolves once there is room for the next frame (back pressure). Throws `unreachable` once
   * either side has closed or the connection broke.
   */
  send(frame: Uint8Array): Promise<void>;
  /** Changes whenever bytes arrive. On a slow connection, a whole frame can take many seconds. */
  activity?(): number;
  /** Tells the listener that the peer has shown a right, so the limits for strangers no longer apply. */
  noteAdmitted?(): void;
  /** Stops sending. Frames already sent still arrive. May be called again. */
  close(): Promise<void>;
}

/** A file to be stored. */
export type NamedBytes = readonly [name: string, bytes: Uint8Array];

export interface StoredFile {
  readonly name: string;
  readonly size: number;
  /** A version tag, like an HTTP ETag: it changes whenever the content changes. */
  readonly tag: string;
}

/** The tags that `list` will show for written files, by name, as far as the service reports them. */
export type StoredTags = ReadonlyMap<string, string>;

/**
 * Files in a folder, a bucket or a Git repository of somebody else's, which knows nothing of `wn`.
 *
 * - A name is `a/b/c` with lower-case letters, digits, `-`, `_` and `.` in each part, at most 80
 *   characters a part. So every service and file system accepts it.
 * - Usually one device writes the files of a folder `a/b`, but its clones use the same names. Any
 *   device may delete them. No call needs a lock.
 * - `list` and `get` may show an older state, and may miss files that others wrote.
 * - Every method throws `unreachable` for problems that may pass (no network, a rate limit) and
 *   `denied` for missing or refused credentials. Try again then, since each call is idempotent.
 *   Adapters wait and retry themselves only where the service says how long (`Retry-After`).
 */
export interface FileStorage {
  /**
   * Lists the files below the folder `prefix` (`a` or `a/b`; all files for ''), sorted by name.
   * Makes one request where the service allows. Names of another form, such as a README, may be
   * included.
   */
  list(prefix: string): Promise<readonly StoredFile[]>;
  /** The whole content; null if there is no such file. Throws `too_large`. */
  get(name: string): Promise<Uint8Array | null>;
  /** Names the files that the caller gets next, for an adapter that can fetch them in one request. */
  willGet?(names: readonly string[]): void;
  /**
   * Creates or replaces files in this order, in one request where the service allows. If it fails,
   * some files may be there. Each is there whole or not at all.
   *
   * With `new`, throws `exists` instead of replacing a file, with its `name` in the details. That file
   * may be this call's own, if an answer was lost. A service that can't check this replaces the file.
   */
  put(files: readonly NamedBytes[], only?: 'new'): Promise<StoredTags>;
  /**
   * Deletes files, and the folders `a/b` that become empty. Missing files are no error. Unless `when`
   * is given, the deletion may wait for the next `put` to the same folder.
   */
  delete(names: readonly string[], when?: 'now'): Promise<void>;
  /** True if deleting `now` spares the folders that others have changed since the last `list`. */
  readonly deletesOnlyAsListed?: boolean;
  /** Missing for a storage that can never decide, such as a folder that another program syncs. */
  readonly conditional?: ConditionalWrites;
  /** Changes whenever bytes arrive, if the adapter can tell. */
  activity?(): number;
  /**
   * Ends connections. Other methods aren't called afterwards. Unless the exchange `isComplete`, an
   * adapter may keep its downloads for the next one.
   */
  close(isComplete?: boolean): Promise<void>;
}

/**
 * What a storage needs in order to decide. All devices may use these calls on one folder at once. A
 * service may break the promises here, so `wn anchors add` tests it.
 */
export interface ConditionalWrites {
  /**
   * True if `list` and `get` show one state of a folder, and `create` fails after any change to that
   * state. Otherwise `create` fails only for an existing name.
   */
  readonly isAtomic: boolean;
  /**
   * Creates the first file unless it exists, and then the others, which are in the same folder.
   * Returns the folder's files afterwards, or null if nothing was created. After null or an error,
   * the first file may be this call's all the same, if an answer was lost. `list` the folder first.
   */
  create(files: readonly NamedBytes[]): Promise<readonly StoredFile[] | null>;
  /** The service's clock, rounded down to at most a second. Null if it tells no time. */
  timeMs(): Promise<number | null>;
}
