/**
 * The user's files on a real disk. Node has no openat(2), so a path is checked part by part, and
 * again right before a rename. A program that may write in the folder can still race that last
 * step.
 */
import * as fs from 'node:fs';
import { dirname, isAbsolute } from 'node:path';
import { WnError, type Advice } from '../../core/errors.js';
import { refuseInnerRepository } from '../../core/innerRepository.js';
import { isFileUnchanged } from '../../core/fileStat.js';
import { WORKDIR_FILE_BYTES_MAX, WORKDIR_READ_BYTES_MAX } from '../../core/limits.js';
import type { GitCheckout, GitSettings } from '../../core/gitPorts.js';
import type { Ownership, Restriction } from '../../core/modePorts.js';
import type {
  DirEntry,
  FileRemoval,
  FileStat,
  FileWrite,
  FolderOptions,
  LookAheadOptions,
  ParallelStatCheck,
  OuterIgnoreFile,
  PackedFileStats,
  Path,
  StagingFolder,
  WorkDir,
  WriteOptions,
  WriteAllResult,
} from '../../core/ports.js';
import type { UserText } from '../../core/phrase.js';
import { FOLDER_MODE, fsyncFolderSync, TEMP_PREFIX } from '../disk/durable.js';
import { withUmask } from '../disk/umask.js';
import { retryWhileHeldSync } from '../disk/heldFiles.js';
import { readFolderEntries, toFileStat, withoutUnreliableTimes } from '../disk/entries.js';
import { errnoOf, isMissingFileError } from '../disk/faults.js';
import { loadNativeCalls } from '../disk/nativeCalls.js';
import { pathInside } from '../disk/nativePaths.js';
import { giveBackFolder, giveBackLink, readOwnership } from './ownership.js';
import { saveAside } from './saveAside.js';
import { lookAhead, prepareStatThreads } from './lookAhead.js';
import { checkLastPathPart, checkRelativePath, foldersAbove, parentOf } from '../disk/paths.js';
import { readBytes, readInPieces, readRegularFile } from '../disk/readFile.js';
import { keepsPermissions, probeTraits, type Traits } from '../disk/probes.js';
import { removeFilesTogether, type BegunRemoval } from './removeFiles.js';
import { giveName, isOneName, makeLink, namesStream } from './createName.js';
import { modeReader, readRestriction, type ModeOptions } from './fileModes.js';
import { prepareToReplace, whyInconsistent, whyInUse } from './filesInUse.js';
import { gitCheckoutAt } from './gitMoves.js';
import { copyFolderAttributes } from './localAttributes.js';
import { writeLargeContent } from './largeFile.js';
import { openStagingFolder, removeStagingFolder } from './stagingFolder.js';
import { DiskMountPoints } from './mountPoints.js';
import { finishSwap, removeUnlessSaved, swapInto, undoSwapIfSaved } from './lateSaves.js';
import {
  syncFoldersOf,
  writeFilesInBatches,
  type PlacedFile,
  type StagedWrite,
  expectFolder,
} from './writeFiles.js';
import {
  badFileNameError,
  behindSymlinkError,
  changedMeanwhileError,
  pathTakenError,
  fileGoneError,
  fileTooLargeError,
  toWorkFileError,
} from './workFaults.js';
import * as workfile from './workFile.js';
import { SYSTEM } from '../system/current.js';

export interface WorkDirOptions extends ModeOptions {
  /** The repository's storage; paths of `saveAs` are relative to it. */
  readonly savedRoot?: string;
  /** Ignore rules from outside of the folder; none if left out. */
  readonly outerRules?: () => readonly OuterIgnoreFile[];
  readonly gitSettings?: GitSettings;
  readonly keepsOutsideLinks?: () => boolean;
  /** Whether ignore rules match any letter case, given whether the disk does. Default: as the disk. */
  readonly rulesIgnoreCase?: (onDisk: boolean) => boolean;
}

/** The working directory `root`. Opening touches nothing. */
export function openWorkDir(root: string, options: WorkDirOptions = {}): WorkDir {
  return new DiskWorkDir(root, options);
}

class DiskWorkDir implements WorkDir {
  readonly #root: string;
  readonly #options: WorkDirOptions;
  readonly #savedRoot: string | null;
  readonly outerRules: () => readonly OuterIgnoreFile[];
  readonly rulesIgnoreCase: () => boolean;
  readonly checkout: GitCheckout;
  readonly gitSettings: GitSettings | undefined;
  readonly keepsOutsideLinks: (() => boolean) | undefined;
  readonly mounts: DiskMountPoints;
  readonly #checked = new Set<Path>();
  /** New folders whose names aren't durable yet. */
  readonly #unsynced: Path[] = [];
  /** The old and new paths of renames that aren't durable yet. */
  readonly #renamed: Path[] = [];
  #traits: Traits | null = null;
  #hasModes: boolean | null = null;
  readonly #withMeaningOfMode: ReturnType<typeof modeReader>;

  constructor(root: string, options: WorkDirOptions) {
    const { savedRoot, outerRules, rulesIgnoreCase = (onDisk) => onDisk } = options;
    this.#root = root;
    this.#options = options;
    this.checkout = gitCheckoutAt(root);
    this.gitSettings = options.gitSettings;
    this.keepsOutsideLinks = options.keepsOutsideLinks;
    this.#withMeaningOfMode = modeReader(root, options, this.#keepsModes);
    this.mounts = new DiskMountPoints(root);
    this.#savedRoot = savedRoot ?? null;
    this.outerRules = outerRules ?? (() => []);
    this.rulesIgnoreCase = () => rulesIgnoreCase(this.traits.caseInsensitive);
  }

  get traits(): Traits {
    return (this.#traits ??= probeTraits(this.#probed()));
  }

  /**
   * Returns the folder in which to create probe files: the repository if it is on the same file
   * system, since no file watcher looks there, else the working directory.
   */
  #probed(): string {
    const saved = this.#savedRoot === null ? undefined : workfile.lstatIfExists(this.#savedRoot);
    const here = workfile.lstatIfExists(this.#root);
    const sameDisk = saved !== undefined && saved.dev === here?.dev;
    return sameDisk ? (this.#savedRoot ?? this.#root) : this.#root;
  }

  #toFileStat(path: Path, stat: fs.Stats): FileStat {
    const found = withoutUnreliableTimes(toFileStat(stat));
    if (found.kind === 'folder') this.mounts.noteFolder(path, stat);
    return this.#withMeaningOfMode(found, path, stat);
  }

  readonly #keepsModes = (): boolean => (this.#hasModes ??= keepsPermissions(this.#probed()));

  list(path: Path): readonly DirEntry[] | null {
    if (this.stat(path)?.kind !== 'folder') return null;
    this.#remember(path);
    try {
      return readFolderEntries(this.#absolute(path));
    } catch (error) {
      if (isMissingFileError(error)) return null;
      throw toWorkFileError(error, path);
    }
  }

  stat(path: Path): FileStat | null {
    return this.#inspect(path, (absolute) => {
      const stat = workfile.lstatIfExists(absolute);
      return stat === undefined ? null : this.#toFileStat(path, stat);
    });
  }

  readonly umask = (): number => this.#options.umask ?? process.umask();

  ownershipOf(path: Path): Ownership | undefined {
    return (this.#keepsModes() && this.#inspect(path, readOwnership)) || undefined;
  }

  restrictionOf(path: Path, stat: FileStat): Restriction | null {
    return this.#inspect(path, (absolute) => readRestriction(absolute, stat, this.#options));
  }

  read(path: Path, bytesMax = Infinity, start = 0): Uint8Array | null {
    return this.#inspect(path, (absolute) =>
      workfile.withRegularFile(absolute, (fd, size) => {
        const length = Math.max(0, Math.min(size - start, bytesMax));
        if (length <= WORKDIR_READ_BYTES_MAX) return readBytes(fd, start, length);
        throw fileTooLargeError(path, size, WORKDIR_READ_BYTES_MAX);
      }),
    );
  }

  *readPieces(path: Path): Generator<Uint8Array> {
    const opened = this.#inspect(path, workfile.openRegularFile);
    if (opened === null) throw fileGoneError(path);
    const { fd, size } = opened;
    try {
      if (size > WORKDIR_FILE_BYTES_MAX)
        throw fileTooLargeError(path, size, WORKDIR_FILE_BYTES_MAX);
      yield* readInPieces(fd, size);
    } catch (error) {
      throw toWorkFileError(error, path);
    } finally {
      fs.closeSync(fd);
    }
  }

  readLink(path: Path): string | null {
    return this.#inspect(path, (absolute) => {
      const target = workfile.readLinkBytes(absolute);
      if (target === null) return null;
      const text = target.toString('utf8');
      // Windows stores the slashes of a target as backslashes.
      if (SYSTEM.files.hasDriveLetters) return text.replaceAll('\\', '/');
      if (Buffer.from(text, 'utf8').equals(target)) return text;
      throw new WnError('unreadable', `the target of the symlink '${path}' isn’t UTF-8`);
    });
  }

  readBehindLink(path: Path, staysInside: boolean): Uint8Array | null {
    return this.#inspect(path, (absolute) =>
      staysInside && !workfile.leadsInto(this.#root, absolute)
        ? null
        : readRegularFile(absolute, WORKDIR_READ_BYTES_MAX),
    );
  }

  pathOfAbsolute(target: string): Path | null {
    return isAbsolute(target) ? pathInside(this.#root, target) : null;
  }

  whyInUse(path: Path): Advice | null {
    return this.#inspect(path, whyInUse);
  }

  readonly hidesWriters = !SYSTEM.files.findsWriters;

  openForWriting(paths: readonly Path[]): ReadonlySet<Path> {
    if (paths.length === 0) return new Set();
    const absolute = paths.map((path) => this.#absolute(path));
    const open = new Set(SYSTEM.files.openForWriting(this.#root, absolute));
    return new Set(paths.filter((path) => open.has(this.#absolute(path))));
  }

  whyInconsistent(path: Path): Advice | null {
    return this.#inspect(path, whyInconsistent);
  }

  lookAhead(files: PackedFileStats, options?: LookAheadOptions): ParallelStatCheck | null {
    return lookAhead(this.#root, files, options);
  }

  prepareLookAhead(files: number): void {
    prepareStatThreads(files);
  }

  write(
    path: Path,
    content: Uint8Array | Iterable<Uint8Array>,
    options: WriteOptions = {},
  ): FileStat {
    const pieces = content instanceof Uint8Array ? [content] : content;
    const begun = this.#begin(
      { path, content: () => pieces, over: this.stat(path), ...options },
      0,
    );
    const placed = begun && this.#finish(begun, workfile.fsyncAndCloseSync(begun.temp));
    if (placed === null) throw changedMeanwhileError(path);
    this.#syncNames([path]);
    if (placed.settle?.() === false) throw changedMeanwhileError(path);
    return placed.stat;
  }

  async writeAll(files: readonly FileWrite[]): Promise<WriteAllResult> {
    await loadNativeCalls();
    this.#syncNames(this.#unsynced.splice(0));
    this.#syncNames(this.#renamed.splice(0));
    return writeFilesInBatches(
      {
        begin: (file, slot) =>
          file.afterPiece === undefined ? this.#begin(file, slot) : this.#beginLarge(file, slot),
        beginBeside: (file, slot, before) => this.#beginBeside(file, slot, before),
        finish: (begun, failure) => this.#finish(begun, failure),
        finishBeside: (begun) => this.#finishBeside(begun),
        syncNames: (paths) => this.#syncNames(paths),
      },
      files,
    );
  }

  openStaging(): StagingFolder | null {
    return openStagingFolder(this.#root, (folder) => new DiskWorkDir(folder, this.#options));
  }

  removeStaging(): void {
    removeStagingFolder(this.#root);
  }

  clearLeftovers(folder: Path): void {
    if (this.stat(folder)?.kind !== 'folder') return;
    this.#inspect(folder, workfile.removeLeftoverTempFiles);
  }

  setExecutable(path: Path, executable: boolean): FileStat {
    this.#change(path, (target) => {
      if (workfile.setExecutable(target, executable)) return;
      throw new WnError('not_found', `there is no file '${path}'`);
    });
    return this.#made(path);
  }

  setPrivate(path: Path, isPrivate: boolean): FileStat {
    // FAT refuses a mode that it can't store.
    const isPossible = this.#savedRoot === null || this.#keepsModes();
    if (isPossible && !this.#change(path, (target) => workfile.setPrivate(target, isPrivate)))
      throw new WnError('not_found', `there is no file or folder '${path}'`);
    return this.#made(path);
  }

  symlink(path: Path, target: string): FileStat {
    this.#change(path, (absolute) => {
      this.#makeFolders(path);
      makeLink(target, absolute, path);
      const former = this.#options.formerOwnership?.('symlink', path);
      if (former !== undefined) giveBackLink(absolute, former);
      fsyncFolderSync(dirname(absolute));
    });
    return this.#made(path);
  }

  makeFolder(path: Path, options: FolderOptions = {}): void {
    const { movedFrom, isPrivate = false, syncsLater } = options;
    this.#change(path, (folder) => {
      this.#makeFolders(path);
      this.#makeFolders(`${path}/.`, isPrivate ? FOLDER_MODE : undefined, syncsLater);
      if (movedFrom !== undefined) copyFolderAttributes(this.#absolute(movedFrom), folder);
    });
    if (!isPrivate || this.#options.formerOwnership?.('folder', path)?.isPrivateByList) return;
    if (this.stat(path)?.isPrivate === false) this.setPrivate(path, true);
  }

  rename(from: Path, to: Path, { syncsLater = false } = {}): FileStat {
    // A power cut would lose a file that has left its old folder for one that isn't durable.
    this.#syncNames(this.#unsynced.splice(0));
    this.#change(from, (source) => {
      const moving = workfile.lstatIfExists(source);
      if (moving === undefined) throw new WnError('not_found', `there is no '${from}'`);
      if (moving.isFile()) prepareToReplace(source, from);
      const target = this.#locate(to);
      this.#makeFolders(to);
      const respelled =
        workfile.lstatIfExists(target) !== undefined &&
        isOneName(this.#root, this.traits, from, to);
      if (respelled) workfile.renameToEquivalentName(source, target);
      else {
        retryWhileHeldSync(() => {
          if (workfile.lstatIfExists(target) !== undefined) throw pathTakenError(to);
          if (moving.isFile()) prepareToReplace(target, to);
          giveName(to, [source, dirname(target)], () => fs.renameSync(source, target));
        });
      }
    });
    if (syncsLater) this.#renamed.push(to, from);
    else this.#syncNames([to, from]);
    return this.#made(to);
  }

  remove(path: Path, { saveAs, over }: { saveAs?: Path; over?: FileStat } = {}): void {
    const begun = this.#beginRemoval(path, over, 0, saveAs);
    if (begun === true) return;
    if (begun !== false) this.#syncNames([path]);
    if (begun === false || !begun()) throw changedMeanwhileError(path);
  }

  removeAll(files: readonly FileRemoval[]): readonly (boolean | UserText)[] {
    return removeFilesTogether(
      {
        begin: ({ path, over }, slot) => this.#beginRemoval(path, over, slot),
        syncNames: (paths) => this.#syncNames(paths),
      },
      files,
    );
  }

  #beginRemoval(path: Path, over: FileStat | undefined, slot: number, saveAs?: Path): BegunRemoval {
    const begun = this.#change(path, (target) => {
      const old = workfile.lstatIfExists(target);
      if (old === undefined) return true;
      if (over !== undefined && !isFileUnchanged(over, this.#toFileStat(path, old))) return false;
      if (old.isDirectory()) throw new WnError('invalid', `'${path}' is a folder, not a file`);
      if (old.isFile() && over !== undefined) prepareToReplace(target, path);
      if (old.isFile()) saveAside(this.#savedRoot, target, saveAs);
      return removeUnlessSaved(target, old, slot);
    });
    return typeof begun === 'boolean' ? begun : () => this.#change(path, begun);
  }

  removeFolder(path: Path): boolean {
    return this.#change(path, (folder) => {
      const stat = workfile.lstatIfExists(folder);
      if (stat === undefined) return true;
      if (!stat.isDirectory()) throw new WnError('invalid', `'${path}' is not a folder`);
      const names = fs.readdirSync(folder);
      if (names.some((name) => !name.startsWith(TEMP_PREFIX))) return false;
      workfile.removeLeftoverTempFiles(folder);
      fs.rmdirSync(folder);
      fsyncFolderSync(dirname(folder));
      return true;
    });
  }

  #absolute(path: Path): string {
    return path === '' ? this.#root : `${this.#root}/${path}`;
  }

  /** Writes the new content to a temporary file. Null if the target no longer matches `over`. */
  #begin(file: FileWrite, slot: number): StagedWrite | null {
    const { path, content, over, saveAs, modifiedMs, isSameContent = false } = file;
    return this.#change(path, (target) => {
      const there = workfile.lstatIfExists(target);
      if (!isFileUnchanged(over, there === undefined ? null : this.#toFileStat(path, there)))
        return null;
      if (there?.isDirectory() === true) throw pathTakenError(path);
      this.#makeFolders(path);
      const old = there?.isFile() === true ? there : null;
      const folder = workfile.lstatIfExists(dirname(target));
      const last = this.#options.formerOwnership?.('file', path);
      const getsLast = file.isRestored && last && over?.ownership === undefined;
      const former = getsLast ? null : this.#absolute(file.movedFrom ?? path);
      const temp = workfile.writeTemp(target, slot, content(), former, file, last);
      if (modifiedMs !== undefined)
        workfile.setModifiedTime(temp, modifiedMs, isSameContent ? null : old);
      return { path, over, old, folder, temp, saveAs };
    });
  }

  #beginBeside(file: FileWrite, slot: number, { folder }: StagedWrite): StagedWrite {
    const { path, content, modifiedMs } = file;
    if (namesStream(path)) throw badFileNameError(path);
    checkLastPathPart(path, parentOf(path));
    this.mounts.guard?.check(path, true);
    try {
      const last = this.#options.formerOwnership?.('file', path);
      const temp = withUmask(this.#options.umask, () =>
        workfile.writeTemp(this.#absolute(path), slot, content(), null, file, last),
      );
      if (modifiedMs !== undefined) workfile.setModifiedTime(temp, modifiedMs, null);
      return { path, over: null, old: null, folder, temp, saveAs: undefined };
    } catch (error) {
      throw toWorkFileError(error, path);
    }
  }

  /** Leaves anything unusual to `#finish`, which tries again and names the error. */
  #finishBeside(begun: StagedWrite): PlacedFile | null {
    const { path, temp } = begun;
    const target = this.#absolute(path);
    try {
      if (workfile.lstatIfExists(target) ?? whyInUse(target)) throw pathTakenError(path);
      fs.renameSync(temp.path, target);
    } catch {
      return this.#finish(begun, null);
    }
    const stat = workfile.lstatIfExists(target);
    return stat === undefined ? null : { stat: this.#toFileStat(path, stat) };
  }

  /** Like `#begin`, but lets other work run between the pieces. */
  async #beginLarge({ modifiedMs, ...file }: FileWrite, slot: number): Promise<StagedWrite | null> {
    const begun = this.#begin({ ...file, content: () => [] }, slot);
    if (begun === null) return null;
    const { temp, old } = begun;
    try {
      await writeLargeContent(temp, file, this.#absolute(file.movedFrom ?? file.path));
      if (modifiedMs !== undefined)
        workfile.setModifiedTime(temp, modifiedMs, file.isSameContent === true ? null : old);
      return begun;
    } catch (error) {
      workfile.discardTemp(temp);
      throw toWorkFileError(error, file.path);
    }
  }

  /** Puts the fsynced temporary file in the target's place. Null if the target changed meanwhile. */
  #finish(
    { path, over, old, folder, temp, saveAs }: StagedWrite,
    failure: Error | null,
  ): PlacedFile | null {
    let made: PlacedFile | null = null;
    try {
      made = this.#change(path, (target) => {
        if (failure !== null) throw failure;
        prepareToReplace(target, path);
        const saved = old === null ? null : saveAside(this.#savedRoot, target, saveAs);
        // Checks before each attempt, since the program that holds the file may be saving it.
        return retryWhileHeldSync((retries) => {
          if (old !== null || retries > 0) this.#locate(path);
          expectFolder(this.#root, path, folder);
          if (!isFileUnchanged(over, this.stat(path))) {
            if (saved !== null) fs.unlinkSync(saved);
            return null;
          }
          const swapped = old && swapInto(target, temp.path, old);
          if (swapped === null) giveName(path, [temp.path], () => fs.renameSync(temp.path, target));
          else if (undoSwapIfSaved(swapped)) return null;
          const stat = this.stat(path);
          if (stat === null || swapped === null) return stat && { stat };
          return { stat, settle: () => this.#change(path, () => finishSwap(swapped)) };
        });
      });
      return made;
    } finally {
      if (made === null) fs.rmSync(temp.path, { force: true });
    }
  }

  #syncNames(paths: readonly Path[]): void {
    syncFoldersOf(this.#root, paths);
  }

  /** Reads at `path`; null if a folder on the way is missing. */
  #inspect<T>(path: Path, run: (absolute: string) => T | null): T | null {
    try {
      this.mounts.guard?.check(path, false);
      const isReachable = path === '' || (!namesStream(path) && this.#reachable(path));
      const found = isReachable ? run(this.#absolute(path)) : null;
      if (found === null) this.mounts.guard?.check(path, true);
      return found;
    } catch (error) {
      throw toWorkFileError(error, path);
    }
  }

  /** Runs a change at `path`, after checking its folders again. */
  #change<T>(path: Path, run: (absolute: string) => T): T {
    try {
      return withUmask(this.#options.umask, () => run(this.#locate(path)));
    } catch (error) {
      if (errnoOf(error) === 'EEXIST') throw pathTakenError(path);
      throw toWorkFileError(error, path);
    } finally {
      this.#checked.clear();
    }
  }

  #locate(path: Path): string {
    if (namesStream(path)) throw badFileNameError(path);
    this.#checked.clear();
    this.#reachable(path);
    this.mounts.guard?.check(path, true);
    refuseInnerRepository(this, path);
    return this.#absolute(path);
  }

  /** False if a folder above `path` is missing; throws if one is a symlink. */
  #reachable(path: Path): boolean {
    const parent = parentOf(path);
    if (this.#checked.has(parent)) {
      checkLastPathPart(path, parent);
      return true;
    }
    checkRelativePath(path);
    for (const folder of foldersAbove(path)) {
      if (this.#checked.has(folder)) continue;
      const stat = workfile.lstatIfExists(this.#absolute(folder));
      if (stat?.isSymbolicLink() === true) throw behindSymlinkError(path, folder);
      if (stat?.isDirectory() !== true) return false;
      this.mounts.noteFolder(folder, stat);
      this.#remember(folder);
    }
    return true;
  }

  /**
   * Caches that a folder is no symlink, so that it isn't checked again for each of its files. The
   * cache is cleared once the current synchronous code ends, and at each write.
   */
  #remember(folder: Path): void {
    if (this.#checked.size === 0) void Promise.resolve().then(() => this.#checked.clear());
    this.#checked.add(folder);
  }

  /** Call it right after `#locate`, which has checked the folders that exist. */
  #makeFolders(path: Path, mode?: number, syncsLater = false): void {
    for (const folder of foldersAbove(path)) {
      if (this.#checked.has(folder)) continue;
      const absolute = this.#absolute(folder);
      const stat = workfile.lstatIfExists(absolute);
      if (stat?.isSymbolicLink() === true) throw behindSymlinkError(path, folder);
      if (stat?.isDirectory() === true) continue;
      if (stat !== undefined) throw pathTakenError(folder);
      const former = this.#options.formerOwnership?.('folder', folder);
      giveName(folder, [dirname(absolute)], () =>
        fs.mkdirSync(absolute, former ? FOLDER_MODE : mode),
      );
      if (former !== undefined) giveBackFolder(absolute, former, mode === FOLDER_MODE);
      if (syncsLater) this.#unsynced.push(folder);
      else fsyncFolderSync(dirname(absolute));
    }
  }

  #made(path: Path): FileStat {
    const stat = this.stat(path);
    if (stat !== null) return stat;
    throw new WnError('busy', `'${path}' was removed by another program as it was written`, {
      hint: 'run the command again',
    });
  }
}
