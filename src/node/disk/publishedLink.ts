/**
 * A symlink that leads to one complete folder after the other. The folders are in `LINK.states`, and
 * each has a list of its files beside it. After a kill or a power cut, the link leads to the old
 * folder or to the new one, and both are whole:
 *
 * 1. `DraftFolder` gets the files under a name that ends in `.new`, which the next run deletes.
 * 2. `seal` makes all of it durable, and renames it.
 * 3. `switchTo` renames a new link over the old one.
 */
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { mapConcurrent } from '../../core/pool.js';
import { tryOr, WnError } from '../../core/errors.js';
import { SYSTEM } from '../system/current.js';
import {
  ensureFolder,
  fsyncData,
  fsyncFolder,
  replaceFileAtomically,
  TEMP_PREFIX,
  writeFully,
} from './durable.js';
import { ignoringSystemErrors } from './faults.js';
import { readText, withOpenFile } from './readFile.js';

const HASH_CHARS = 10;
/** A running number, and the beginning of the state's hash. Other names are the user's, and stay. */
const FOLDER_NAME = new RegExp(`^\\d{6,}-[0-9a-z]{${HASH_CHARS}}$`);
const DRAFT_ENDING = '.new';
const LIST_ENDING = '.json';
const FSYNCS_AT_ONCE = 16;

export interface ListedPath {
  /** Equal for equal types, modes and contents. Absent for what the check has left in the folder. */
  readonly version?: string;
  /** Size, time and mode of a file, which show that nobody has edited it since. */
  readonly stamp?: string;
  /** The stamp of an edit that has been copied aside. */
  readonly savedStamp?: string;
}

export type FolderList = ReadonlyMap<string, ListedPath>;

export class PublishedLink {
  readonly folders: string;

  /** `path` is absolute. */
  constructor(readonly path: string) {
    this.folders = `${path}.states`;
  }

  /** The name of the folder that the link leads to. Null if it leads to none of ours. */
  current(): string | null {
    const target = ignoringSystemErrors(() => fs.readlinkSync(this.path)) ?? '';
    const name = basename(target);
    const isOurs = FOLDER_NAME.test(name) && target === join(basename(this.folders), name);
    return isOurs && fs.existsSync(this.pathOf(name)) ? name : null;
  }

  pathOf(name: string): string {
    return join(this.folders, name);
  }

  /** Throws `exists` if a file or a folder has the link's name. */
  checkPlace(): void {
    const there = ignoringSystemErrors(() => fs.lstatSync(this.path));
    if (there === undefined || there.isSymbolicLink()) return;
    throw new WnError('exists', `${this.path} exists, and is no symlink`, {
      hint: 'nothing was changed; move it away, or name another path',
    });
  }

  /** The complete folders, oldest first. */
  names(): readonly string[] {
    const all = ignoringSystemErrors(() => fs.readdirSync(this.folders)) ?? [];
    return all.filter((name) => FOLDER_NAME.test(name)).sort((a, b) => parseInt(a) - parseInt(b));
  }

  /** Null if the list is lost. */
  listOf(name: string): FolderList | null {
    const text = readText(this.pathOf(name) + LIST_ENDING) ?? '';
    return tryOr(null, () => new Map(JSON.parse(text) as [string, ListedPath][]));
  }

  /** The files that somebody has edited in a folder or added to it, unless `noteSaved` has them. */
  editedIn(name: string): ReadonlyMap<string, fs.Stats> {
    const list = this.listOf(name);
    const edited = [...walk(this.pathOf(name))].filter(([path, stat]) => {
      const [listed, stamp] = [list?.get(path), stampOf(stat)];
      if (listed === undefined) return stat.isFile();
      const known = [listed.stamp, listed.savedStamp].filter((each) => each !== undefined);
      return stat.isFile() && known.length > 0 && !known.includes(stamp);
    });
    return new Map(edited);
  }

  /** Records that these results of `editedIn` have a copy elsewhere. */
  async noteSaved(name: string, edits: ReadonlyMap<string, fs.Stats>): Promise<void> {
    const list = new Map(this.listOf(name));
    for (const [path, stat] of edits)
      list.set(path, { ...list.get(path), savedStamp: stampOf(stat) });
    await writeList(this.pathOf(name), list);
  }

  /** Call this before `draft`. Only one process may have a draft at a time. */
  async makeRoom(): Promise<void> {
    this.checkPlace();
    for (const made of ensureFolder(this.folders, 0o777)) await fsyncFolder(dirname(made));
    this.removeLeftovers();
  }

  draft(hash: string): DraftFolder {
    const number = parseInt(this.names().at(-1) ?? '0') + 1;
    const name = `${String(number).padStart(6, '0')}-${hash.slice(0, HASH_CHARS)}`;
    return new DraftFolder(name, this.pathOf(name));
  }

  async switchTo(name: string): Promise<void> {
    this.checkPlace();
    const temp = this.pathOf(`${TEMP_PREFIX}link`);
    fs.symlinkSync(join(basename(this.folders), name), temp, 'dir');
    fs.renameSync(temp, this.path);
    await fsyncFolder(dirname(this.path));
  }

  /** Those of these folders in which a process has a file open, or its current folder. */
  inUse(names: readonly string[]): readonly string[] {
    if (names.length === 0) return [];
    const real = fs.realpathSync.native(this.folders);
    const used = SYSTEM.files.usedPathsBelow(real);
    return names.filter((name) => used.some((path) => `${path}/`.startsWith(`${real}/${name}/`)));
  }

  /** Renames the folder first, so that a kill can't leave half of it under its name. False if that fails. */
  remove(name: string): boolean {
    const path = this.pathOf(name);
    ignoringSystemErrors(() => fs.renameSync(path, path + DRAFT_ENDING));
    if (fs.existsSync(path)) return false;
    for (const ending of [DRAFT_ENDING, LIST_ENDING]) removeIfPossible(path + ending);
    return true;
  }

  private removeLeftovers(): void {
    const all = new Set(fs.readdirSync(this.folders));
    for (const name of all) {
      const stem = name.replace(/\.(new|json)$/, '');
      const isLeft = FOLDER_NAME.test(stem) && (name.endsWith(DRAFT_ENDING) || !all.has(stem));
      // The check of a process that was killed may still be writing there.
      if (isLeft || name.startsWith(TEMP_PREFIX)) removeIfPossible(this.pathOf(name));
    }
  }
}

export class DraftFolder {
  readonly path: string;
  private readonly list = new Map<string, ListedPath>();
  private readonly folders = [''];
  private readonly written: string[] = [];

  constructor(
    readonly name: string,
    private readonly finalPath: string,
  ) {
    this.path = finalPath + DRAFT_ENDING;
    fs.mkdirSync(this.path);
  }

  addFolder(path: string, version: string, mode: number): void {
    fs.mkdirSync(join(this.path, path), { mode });
    this.folders.push(path);
    this.list.set(path, { version });
  }

  addLink(path: string, version: string, target: string): void {
    fs.symlinkSync(target, join(this.path, path));
    this.list.set(path, { version });
  }

  addFile(path: string, version: string, mode: number, pieces: Iterable<Uint8Array>): void {
    const fd = fs.openSync(join(this.path, path), 'wx', mode);
    try {
      for (const piece of pieces) writeFully(fd, piece);
      this.list.set(path, { version, stamp: stampOf(fs.fstatSync(fd)) });
    } finally {
      fs.closeSync(fd);
    }
    this.written.push(path);
  }

  /** Adds a hard link to the file in another folder. False if it was edited, or the disk has no links. */
  shareFile(path: string, folder: string, listed: ListedPath): boolean {
    const source = join(folder, path);
    const isShared = ignoringSystemErrors(() => {
      if (stampOf(fs.lstatSync(source)) !== listed.stamp) return false;
      fs.linkSync(source, join(this.path, path));
      return true;
    });
    if (isShared === true) this.list.set(path, listed);
    return isShared === true;
  }

  /** A file that has been changed or removed since it was added. */
  changedFile(): string | undefined {
    return [...this.list].find(([path, { stamp }]) => {
      const stat = ignoringSystemErrors(() => fs.lstatSync(join(this.path, path)));
      return stat === undefined || (stamp !== undefined && stamp !== stampOf(stat));
    })?.[0];
  }

  async seal(): Promise<void> {
    await mapConcurrent(FSYNCS_AT_ONCE, this.written, async (path) => {
      const fd = fs.openSync(join(this.path, path), SYSTEM.files.hasModes ? 'r' : 'r+');
      await fsyncData(fd).finally(() => fs.closeSync(fd));
    });
    await mapConcurrent(FSYNCS_AT_ONCE, this.folders, (path) => fsyncFolder(join(this.path, path)));
    for (const [path] of walk(this.path)) if (!this.list.has(path)) this.list.set(path, {});
    await writeList(this.finalPath, this.list);
    fs.renameSync(this.path, this.finalPath);
    await fsyncFolder(dirname(this.finalPath));
  }

  /** Does nothing after `seal`. */
  discard(): void {
    removeIfPossible(this.path);
  }
}

async function writeList(folder: string, list: FolderList): Promise<void> {
  await replaceFileAtomically(folder + LIST_ENDING, utf8(JSON.stringify([...list])));
}

/** Without the ctime, which each new hard link changes. */
function stampOf({ size, mtimeMs, mode }: fs.Stats): string {
  return `${size} ${mtimeMs} ${mode}`;
}

function* walk(root: string, folder = ''): Iterable<readonly [path: string, stat: fs.Stats]> {
  for (const name of ignoringSystemErrors(() => fs.readdirSync(join(root, folder))) ?? []) {
    const path = folder === '' ? name : `${folder}/${name}`;
    const stat = fs.lstatSync(join(root, path), { throwIfNoEntry: false });
    if (stat !== undefined) yield [path, stat];
    if (stat?.isDirectory() === true) yield* walk(root, path);
  }
}

function removeIfPossible(path: string): void {
  ignoringSystemErrors(() => fs.rmSync(path, { recursive: true, force: true }));
}

/** Copies a file durably, with its mode, and makes the missing folders. */
export async function copyFileDurably(from: string, to: string): Promise<void> {
  const made = ensureFolder(dirname(to));
  fs.copyFileSync(from, to);
  withOpenFile(to, SYSTEM.files.hasModes ? 'r' : 'r+', fs.fsyncSync);
  for (const path of [to, ...made]) await fsyncFolder(dirname(path));
}
