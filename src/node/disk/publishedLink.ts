/**
 * A symlink that leads to one complete folder after the other. The folders are in `LINK.states`, and
 * each has a list of its files beside it. After a kill or a power cut, the link leads to the old
 * folder or to the new one, and both are whole:
 *
 * 1. `DraftFolder` gets the files at their final path, because a check may build with absolute paths.
 *    While `NAME.new` exists beside it, the folder is unfinished, and the next run deletes both.
 * 2. `seal` makes all of it durable, and removes `NAME.new`.
 * 3. `switchTo` renames a new link over the old one.
 */
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { mapConcurrent } from '../../core/pool.js';
import { WnError } from '../../core/errors.js';
import { SYSTEM } from '../system/current.js';
import {
  ensureFolder,
  FOLDER_MODE,
  fsyncData,
  fsyncFolder,
  fsyncFolderSync,
  TEMP_PREFIX,
  writeFully,
} from './durable.js';
import { ignoringSystemErrors } from './faults.js';
import {
  LIST_ENDING,
  modeOfVersion,
  OPEN_FOLDER_MODE,
  PublishedFolder,
  stampAt,
  type ListedPath,
} from './publishedFolder.js';
import { withOpenFile } from './readFile.js';

const HASH_CHARS = 10;
/** A running number, and the beginning of the state's hash. Other names are the user's, and stay. */
const FOLDER_NAME = new RegExp(`^\\d{6,}-[0-9a-z]{${HASH_CHARS}}$`);
/** Has no files. Its number is below all others, which tells `wn-nginx` that the server has gone back. */
const EMPTY_FOLDER = `000000-${'0'.repeat(HASH_CHARS)}`;
const UNFINISHED_ENDING = '.new';
const FSYNCS_AT_ONCE = 16;

export class PublishedLink {
  readonly folders: string;

  /** `path` is absolute. */
  constructor(readonly path: string) {
    this.folders = `${path}.states`;
  }

  /** The name of the folder that the link leads to. Null if it leads to none of ours. */
  current(): string | null {
    const target = this.target();
    const name = basename(target);
    const isOurs = FOLDER_NAME.test(name) && target === join(basename(this.folders), name);
    return isOurs && fs.existsSync(this.pathOf(name)) ? name : null;
  }

  /** The beginning of the hash that `draft` got for the link's folder. */
  currentHash(): string | undefined {
    return this.current()?.slice(-HASH_CHARS);
  }

  /** True if the link has never led to another folder. */
  isAtFirstFolder(): boolean {
    return parseInt(this.current() ?? '') === 1;
  }

  /** The link, or the empty folder if `withdraw` has removed the link and only that folder is left. */
  hookFolder(): string {
    const isWithdrawn = this.current() === null && this.names().at(-1) === EMPTY_FOLDER;
    return isWithdrawn ? this.pathOf(EMPTY_FOLDER) : this.path;
  }

  pathOf(name: string): string {
    return join(this.folders, name);
  }

  /** Throws `exists` if a file or a folder has the link's name. */
  checkPlace(): void {
    const there = ignoringSystemErrors(() => fs.lstatSync(this.path));
    if (there === undefined || there.isSymbolicLink()) return;
    throw new WnError('exists', `${this.path} exists, and is no symlink`, {
      safe: 'nothing was changed',
      hint: 'move it away, or name another path',
    });
  }

  /** The complete folders, oldest first. */
  names(): readonly string[] {
    const all = new Set(this.entries());
    return [...all]
      .filter((name) => FOLDER_NAME.test(name) && !all.has(name + UNFINISHED_ENDING))
      .sort((a, b) => parseInt(a) - parseInt(b));
  }

  folder(name: string): PublishedFolder {
    return new PublishedFolder(this.pathOf(name));
  }

  /** Call this before `draft`. Only one process may have a draft at a time. */
  async makeRoom(): Promise<void> {
    this.checkPlace();
    // An existing folder keeps its mode, so that the user can keep others out there.
    for (const made of ensureFolder(this.folders, OPEN_FOLDER_MODE)) {
      undoUmask(made, OPEN_FOLDER_MODE);
      await fsyncFolder(dirname(made));
    }
    this.removeLeftovers();
  }

  /** `isChecked`: a user's command will run in the folder before it is sealed. */
  draft(hash: string, isChecked = false): DraftFolder {
    // If the link's folder was deleted, a draft with its name would be published unchecked.
    const taken = [...this.entries(), basename(this.target())];
    const numbers = taken.flatMap((name) => (FOLDER_NAME.test(name) ? parseInt(name) : []));
    const number = Math.max(0, ...numbers) + 1;
    const name = `${String(number).padStart(6, '0')}-${hash.slice(0, HASH_CHARS)}`;
    return new DraftFolder(name, this.pathOf(name), isChecked);
  }

  async switchTo(name: string): Promise<void> {
    this.checkPlace();
    const temp = this.pathOf(`${TEMP_PREFIX}link`);
    fs.symlinkSync(join(basename(this.folders), name), temp, 'dir');
    fs.renameSync(temp, this.path);
    await fsyncFolder(dirname(this.path));
  }

  /** Removes the link, and makes an empty folder for the hook. Returns the folders with files. */
  async withdraw(): Promise<readonly string[]> {
    this.checkPlace();
    fs.mkdirSync(this.pathOf(EMPTY_FOLDER), { recursive: true });
    await fsyncFolder(this.folders);
    if (this.current() !== null) fs.unlinkSync(this.path);
    await fsyncFolder(dirname(this.path));
    return this.names().filter((name) => name !== EMPTY_FOLDER);
  }

  /** Those of these folders in which a process has a file open, or its current folder. */
  inUse(names: readonly string[]): readonly string[] {
    if (names.length === 0) return [];
    const real = fs.realpathSync.native(this.folders);
    const used = SYSTEM.files.usedPathsBelow(real);
    return names.filter((name) => used.some((path) => `${path}/`.startsWith(`${real}/${name}/`)));
  }

  /** Renames a complete folder first, so that a kill can't leave half of it. False if that fails. */
  remove(name: string): boolean {
    const path = this.pathOf(name);
    const marker = path + UNFINISHED_ENDING;
    if (!fs.existsSync(marker)) ignoringSystemErrors(() => fs.renameSync(path, marker));
    if (!fs.existsSync(marker)) return !fs.existsSync(path);
    if (removeIfPossible(path))
      for (const each of [marker, path + LIST_ENDING]) removeIfPossible(each);
    return true;
  }

  private target(): string {
    return ignoringSystemErrors(() => fs.readlinkSync(this.path)) ?? '';
  }

  private entries(): readonly string[] {
    return ignoringSystemErrors(() => fs.readdirSync(this.folders)) ?? [];
  }

  private removeLeftovers(): void {
    const all = new Set(fs.readdirSync(this.folders));
    for (const name of all) {
      const stem = name.replace(/\.(new|json)$/, '');
      const isOurs = FOLDER_NAME.test(stem);
      // The check of a process that was killed may still be writing there.
      if (isOurs && name.endsWith(UNFINISHED_ENDING)) this.remove(stem);
      else if ((isOurs && !all.has(stem)) || name.startsWith(TEMP_PREFIX))
        removeIfPossible(this.pathOf(name));
    }
  }
}

export class DraftFolder {
  private readonly list = new Map<string, ListedPath>();
  private readonly folders = [''];
  private readonly written: string[] = [];
  /** The files that `seal` replaces with hard links. */
  private readonly copies = new Map<string, { readonly source: string; readonly stamp: string }>();

  constructor(
    readonly name: string,
    readonly path: string,
    private readonly isChecked: boolean,
  ) {
    fs.writeFileSync(path + UNFINISHED_ENDING, '');
    fsyncFolderSync(dirname(path));
    makeFolderWithMode(path, OPEN_FOLDER_MODE);
  }

  addFolder(path: string, version: string): void {
    makeFolderWithMode(join(this.path, path), modeOfVersion(version));
    this.folders.push(path);
    this.list.set(path, { version });
  }

  addLink(path: string, version: string, target: string): void {
    fs.symlinkSync(target, join(this.path, path));
    this.list.set(path, { version });
  }

  addFile(path: string, version: string, pieces: Iterable<Uint8Array>): void {
    const [file, mode] = [join(this.path, path), modeOfVersion(version)];
    const fd = fs.openSync(file, 'wx', mode);
    try {
      for (const piece of pieces) writeFully(fd, piece);
    } finally {
      fs.closeSync(fd);
    }
    this.list.set(path, { version, stamp: stampAt(file, undoUmask(file, mode)) });
    this.written.push(path);
  }

  /**
   * Adds a hard link to the file in another folder. False if it was edited, or the disk has no links.
   * A check gets a copy, because a write through a hard link would change the published file, too.
   */
  shareFile(path: string, folder: string, { version, stamp }: ListedPath): boolean {
    const source = join(folder, path);
    if (version === undefined || stamp !== stampAt(source)) return false;
    const file = join(this.path, path);
    if (this.isChecked) {
      const { atimeMs, mtimeMs } = fs.statSync(source);
      fs.copyFileSync(source, file, fs.constants.COPYFILE_FICLONE);
      // What the check builds may record this time, as Python's bytecode does.
      fs.utimesSync(file, atimeMs / 1_000, mtimeMs / 1_000);
      this.copies.set(path, { source, stamp });
    } else if (ignoringSystemErrors(() => (fs.linkSync(source, file), true)) !== true) return false;
    this.list.set(path, { version, stamp: this.isChecked ? stampAt(file) : stamp });
    return true;
  }

  /** A file that has been changed or removed since it was added. */
  changedFile(): string | undefined {
    return [...this.list].find(([path, { stamp }]) => {
      const stat = ignoringSystemErrors(() => fs.lstatSync(join(this.path, path)));
      const now = stampAt(join(this.path, path), stat);
      return stat === undefined || (stamp !== undefined && stamp !== now);
    })?.[0];
  }

  async seal(): Promise<void> {
    this.shareCopies();
    await mapConcurrent(FSYNCS_AT_ONCE, this.written, async (path) => {
      const fd = fs.openSync(join(this.path, path), SYSTEM.files.hasModes ? 'r' : 'r+');
      await fsyncData(fd).finally(() => fs.closeSync(fd));
    });
    await mapConcurrent(FSYNCS_AT_ONCE, this.folders, (path) => fsyncFolder(join(this.path, path)));
    const folder = new PublishedFolder(this.path);
    for (const [path, stamp] of folder.stamps()) {
      const listed = this.list.get(path);
      this.list.set(path, listed === undefined ? { builtStamp: stamp } : { stamp, ...listed });
    }
    await folder.writeList(this.list);
    fs.unlinkSync(this.path + UNFINISHED_ENDING);
    await fsyncFolder(dirname(this.path));
  }

  /** A copy stays if somebody has edited its source meanwhile, or the disk has no links. */
  private shareCopies(): void {
    const temp = join(dirname(this.path), `${TEMP_PREFIX}file`);
    for (const [path, { source, stamp }] of this.copies) {
      const share = (): true => {
        fs.rmSync(temp, { force: true });
        fs.linkSync(source, temp);
        fs.renameSync(temp, join(this.path, path));
        return true;
      };
      if (stamp === stampAt(source) && ignoringSystemErrors(share) === true)
        this.list.set(path, { ...this.list.get(path), stamp });
      else this.written.push(path);
    }
    fs.rmSync(temp, { force: true });
  }
}

function makeFolderWithMode(path: string, mode: number): void {
  fs.mkdirSync(path, { mode });
  undoUmask(path, mode);
}

/** Keeps an inherited setgid bit. A disk without modes may refuse the change. */
function undoUmask(path: string, mode: number): fs.Stats {
  const stat = fs.lstatSync(path);
  if ((stat.mode & 0o777) === mode) return stat;
  ignoringSystemErrors(() => fs.chmodSync(path, (stat.mode & 0o7000) | mode));
  return fs.lstatSync(path);
}

/** A build may leave folders that even their owner can't write, as Go's cache of modules does. */
function removeIfPossible(path: string): boolean {
  const remove = (): true => (fs.rmSync(path, { recursive: true, force: true }), true);
  if (ignoringSystemErrors(remove)) return true;
  openFoldersToOwner(path);
  return ignoringSystemErrors(remove) === true;
}

function openFoldersToOwner(path: string): void {
  ignoringSystemErrors(() => {
    if (!fs.lstatSync(path).isDirectory()) return;
    fs.chmodSync(path, FOLDER_MODE);
    for (const name of fs.readdirSync(path)) openFoldersToOwner(join(path, name));
  });
}

/** Copies a file durably, with its mode, and makes the missing folders. */
export async function copyFileDurably(from: string, to: string): Promise<void> {
  const made = ensureFolder(dirname(to));
  fs.copyFileSync(from, to);
  withOpenFile(to, SYSTEM.files.hasModes ? 'r' : 'r+', fs.fsyncSync);
  for (const path of [to, ...made]) await fsyncFolder(dirname(path));
}
