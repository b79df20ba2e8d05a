/**
 * The program's access to simulated files. With `before`, a test can act between the steps of a
 * call: edit files like another program, or make the step fail.
 */
import { pathFaultOrThrow, WnError } from '../../src/core/errors.js';
import { matchesPackedStat, packedPath } from '../../src/core/model/packedFile.js';
import type {
  DirEntry,
  FileRemoval,
  FileStat,
  FileWrite,
  FolderOptions,
  ParallelStatCheck,
  PackedFileStats,
  Path,
  StagingFolder,
  WorkDir,
  WriteOptions,
  WriteAllResult,
} from '../../src/core/ports.js';
import { isFileUnchanged } from '../../src/core/fileStat.js';
import { checkRelativePath, foldersAbove } from '../../src/node/disk/paths.js';
import {
  behindSymlinkError,
  changedMeanwhileError,
  fileGoneError,
  pathTakenError,
} from '../../src/node/workDir/workFaults.js';
import type { SimDisk } from './disk.js';
import type { Node, SimFiles, Traits } from './files.js';

/** `replace` is the moment after the old file was saved and before the new one takes its name. */
export type Step =
  | 'list'
  | 'stat'
  | 'read'
  | 'write'
  | 'replace'
  | 'remove'
  | 'rename'
  | 'folder'
  | 'sync';

const PIECE_BYTES = 100_000;

export class SimWorkDir implements WorkDir {
  /** Called before each step. The program gets any error that it throws. */
  before: (step: Step, path: Path) => void = () => undefined;
  outerRules: WorkDir['outerRules'] = () => [];
  openForWriting: WorkDir['openForWriting'] = () => new Set();
  whyInUse: WorkDir['whyInUse'] = () => null;
  whyInconsistent: WorkDir['whyInconsistent'] = () => null;
  rulesIgnoreCase: WorkDir['rulesIgnoreCase'] = () => this.traits.caseInsensitive;
  readonly #files: SimFiles;
  readonly #saved: SimDisk | null;

  /** `saved` is the disk of the repository's storage, used by `saveAs`. */
  constructor(files: SimFiles, saved: SimDisk | null = null) {
    this.#files = files;
    this.#saved = saved;
  }

  get traits(): Traits {
    return this.#files.traits;
  }

  list(path: Path): readonly DirEntry[] | null {
    const node = this.#look('list', path);
    if (node?.kind !== 'folder') return null;
    return [...node.children.values()].map(({ name, node: { kind } }) => ({ name, kind }));
  }

  stat(path: Path): FileStat | null {
    const node = this.#look('stat', path);
    return node === null ? null : toStat(node);
  }

  read(path: Path, bytesMax = Infinity, start = 0): Uint8Array | null {
    checkRelativePath(path);
    const node = this.#look('read', path);
    return node?.kind === 'file' ? node.content.bytes.slice(start, start + bytesMax) : null;
  }

  /** Overwrites each piece afterwards, so that a caller which keeps one gets a wrong result. */
  *readPieces(path: Path): Generator<Uint8Array> {
    const bytes = this.read(path);
    if (bytes === null) throw fileGoneError(path);
    for (let at = 0; at < bytes.byteLength; at += PIECE_BYTES) {
      const piece = new Uint8Array(bytes.subarray(at, at + PIECE_BYTES));
      yield piece;
      piece.fill(0);
    }
  }

  readLink(path: Path): string | null {
    checkRelativePath(path);
    const node = this.#look('read', path);
    return node?.kind === 'symlink' ? node.target : null;
  }

  /** Reports every second file, as if the others weren't examined in time. */
  lookAhead({ bytes, offsets }: PackedFileStats): ParallelStatCheck {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const untouched = new Set<number>();
    for (let number = 0; number < offsets.length; number += 2) {
      const at = offsets[number] ?? 0;
      const node = this.#files.find(packedPath(bytes, at));
      if (node === null || node.kind === 'folder') continue;
      if (matchesPackedStat(view, at, toStat(node))) untouched.add(number);
    }
    return {
      nextTouched: (from, end) => (from < end && untouched.has(from) ? from + 1 : from),
      stop: () => undefined,
    };
  }

  write(
    path: Path,
    content: Uint8Array | Iterable<Uint8Array>,
    options: WriteOptions & Partial<Pick<FileWrite, 'over'>> = {},
  ): FileStat {
    this.#change('write', path);
    this.#makeFolders(path);
    const old = this.#files.find(path);
    if (old?.kind === 'folder') throw pathTakenError(path);
    const { over } = options;
    if (over !== undefined && !isFileUnchanged(over, old && toStat(old)))
      throw changedMeanwhileError(path);
    const bytesBefore = contentOf(old);
    const bytes = Buffer.concat(
      content instanceof Uint8Array
        ? [content]
        : Array.from(content, (piece) => Buffer.from(piece)),
    );
    const node = this.#files.create('file', { bytes: new Uint8Array(bytes) });
    node.executable = options.executable ?? (old?.kind === 'file' && old.executable);
    node.isPrivate =
      options.isPrivate === true || this.#files.find(options.movedFrom ?? path)?.isPrivate === true;
    const { modifiedMs = node.mtimeMs, isSameContent = false } = options;
    const looksOld = options.modifiedMs === old?.mtimeMs && !isSameContent;
    node.mtimeMs = old !== null && looksOld ? modifiedMs + 1_000 : modifiedMs;
    const isUntouched = (): boolean => {
      const now = this.#files.find(path);
      return now === old && contentOf(now) === bytesBefore;
    };
    if (!isUntouched()) throw changedMeanwhileError(path);
    if (old?.kind === 'file') this.#save(old, options.saveAs);
    this.before('replace', path);
    this.#reachable(path);
    if (!isUntouched()) throw changedMeanwhileError(path);
    this.#files.put(path, node);
    return toStat(node);
  }

  async writeAll(files: readonly FileWrite[]): Promise<WriteAllResult> {
    let failure: Error | null = null;
    const made: (FileStat | string | null)[] = [];
    for (const { path, content, afterPiece, ...options } of files) {
      let result: FileStat | string | null = null;
      try {
        let bytes = 0;
        if (afterPiece && failure === null)
          for (const piece of content()) await afterPiece((bytes += piece.byteLength));
        if (failure === null) result = this.write(path, content(), options);
      } catch (error) {
        if (error instanceof WnError && error.ofPath !== undefined) result = error.ofPath;
        else if (!(error instanceof WnError && error.code === 'busy')) failure = error as Error;
      }
      made.push(result);
    }
    return { made, failure };
  }

  openStaging(): StagingFolder | null {
    const files = this.#files;
    if (files.staging !== null) return null;
    this.before('folder', '');
    const staged = files.makeStaging();
    const dir = new SimWorkDir(staged, this.#saved);
    dir.before = (step, path) => this.before(step, path);
    return {
      dir,
      sync: async () => {
        this.before('sync', '');
        files.unsynced = [];
        return true;
      },
      publish: () => {
        const taken = (dir.list('') ?? []).filter(({ name }) => {
          this.before('rename', name);
          if (files.find(name) !== null) return true;
          const node = staged.take(name);
          node.ctimeMs = files.now();
          files.put(name, node);
          return false;
        });
        this.removeStaging();
        return taken.map(({ name }) => name);
      },
    };
  }

  removeStaging(): void {
    if (this.#files.staging === null) return;
    this.before('remove', '');
    this.#files.staging = null;
  }

  clearLeftovers(): void {
    // A simulated write is whole or not at all.
  }

  setExecutable(path: Path, executable: boolean): FileStat {
    this.#change('write', path);
    const node = this.#files.find(path);
    if (node?.kind !== 'file') throw notFound(path);
    this.#files.chmod(path, executable);
    return toStat(node);
  }

  setPrivate(path: Path, isPrivate: boolean): FileStat {
    this.#change('write', path);
    const node = this.#files.find(path);
    if (node?.kind !== 'file' && node?.kind !== 'folder') throw notFound(path);
    node.isPrivate = isPrivate;
    this.#files.chmod(path, node.executable);
    return toStat(node);
  }

  symlink(path: Path, target: string): FileStat {
    this.#change('write', path);
    this.#makeFolders(path);
    if (this.#files.find(path) !== null) throw pathTakenError(path);
    const node = this.#files.create('symlink', { target });
    this.#files.put(path, node);
    return toStat(node);
  }

  makeFolder(path: Path, { isPrivate = false }: FolderOptions = {}): void {
    this.#change('folder', path);
    this.#makeFolders(`${path}/.`);
    const node = this.#files.find(path);
    if (node !== null && isPrivate) node.isPrivate = true;
  }

  rename(from: Path, to: Path): FileStat {
    checkRelativePath(to);
    this.#change('rename', from);
    this.#reachable(to);
    const node = this.#files.find(from);
    if (node === null) throw notFound(from);
    this.#makeFolders(to);
    const there = this.#files.find(to);
    if (there !== null && (there !== node || this.#files.fold(from) !== this.#files.fold(to))) {
      throw pathTakenError(to);
    }
    this.#files.move(from, to);
    return toStat(node);
  }

  remove(path: Path, options: { saveAs?: Path; over?: FileStat } = {}): void {
    this.#change('remove', path);
    const node = this.#files.find(path);
    if (node === null) return;
    if (options.over !== undefined && !isFileUnchanged(options.over, this.stat(path)))
      throw new WnError('busy', `'${path}' was changed by another program just now`);
    if (node.kind === 'folder') throw new WnError('invalid', `'${path}' is a folder, not a file`);
    if (node.kind === 'file') this.#save(node, options.saveAs);
    this.#files.take(path);
  }

  removeAll(files: readonly FileRemoval[]): readonly (boolean | string)[] {
    return files.map(({ path, over }) => {
      try {
        this.remove(path, { over });
        return true;
      } catch (error) {
        return isFileUnchanged(over, this.stat(path)) && pathFaultOrThrow(error);
      }
    });
  }

  removeFolder(path: Path): boolean {
    this.#change('folder', path);
    const node = this.#files.find(path);
    if (node === null) return true;
    if (node.kind !== 'folder') throw new WnError('invalid', `'${path}' is not a folder`);
    if (node.children.size > 0) return false;
    this.#files.take(path);
    return true;
  }

  #look(step: Step, path: Path): Node | null {
    if (path !== '') checkRelativePath(path);
    this.before(step, path);
    return path === '' || this.#reachable(path) ? this.#files.find(path) : null;
  }

  #change(step: Step, path: Path): void {
    checkRelativePath(path);
    this.before(step, path);
    this.#reachable(path);
  }

  /** Returns false if a folder above `path` is missing. Throws if one is a symlink. */
  #reachable(path: Path): boolean {
    for (const folder of foldersAbove(path)) {
      const node = this.#files.find(folder);
      if (node?.kind === 'symlink') throw behindSymlinkError(path, folder);
      if (node?.kind !== 'folder') return false;
    }
    return true;
  }

  #makeFolders(path: Path): void {
    for (const folder of foldersAbove(path)) {
      const node = this.#files.find(folder);
      if (node?.kind === 'symlink') throw behindSymlinkError(path, folder);
      if (node !== null && node.kind !== 'folder') throw pathTakenError(folder);
      this.#files.mkdir(folder);
    }
  }

  #save(node: Node, saveAs: Path | undefined): void {
    if (saveAs === undefined) return;
    if (this.#saved === null) throw new Error('saveAs without a storage');
    checkRelativePath(saveAs);
    if (this.#saved.exists(saveAs)) throw pathTakenError(saveAs);
    this.#saved.link(saveAs, node.content);
  }
}

/** Returns the content without copying it; writes replace the array. */
function contentOf(node: Node | null): Uint8Array | null {
  return node?.kind === 'file' ? node.content.bytes : null;
}

function toStat(node: Node): FileStat {
  return {
    kind: node.kind,
    size: node.kind === 'symlink' ? node.target.length : node.content.bytes.byteLength,
    mtimeMs: node.mtimeMs,
    ctimeMs: node.ctimeMs,
    birthtimeMs: node.birthtimeMs,
    ino: node.ino,
    executable: node.executable,
    isPrivate: node.kind === 'symlink' ? undefined : node.isPrivate,
  };
}

function notFound(path: Path): WnError {
  return new WnError('not_found', `there is no '${path}'`);
}
