/**
 * One folder behind a published link, and the list beside it. The list says what wn wrote there and
 * what the hooks built, so every other difference is damage or somebody's edit.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { tryOr } from '../../core/errors.js';
import { hashOfPieces } from '../../core/model/crypto.js';
import { replaceFileAtomically } from './durable.js';
import { ignoringSystemErrors } from './faults.js';
import { readInPieces, readText, withOpenFile } from './readFile.js';

export const LIST_ENDING = '.json';
export const OPEN_FOLDER_MODE = 0o755;
/** The folder's own path in its list. */
const TOP = '';
/** The stamp of a path at which nothing is. */
const GONE = 'gone';

export interface ListedPath {
  /** See `versionOf`. Absent for a file that isn't in the published state. */
  readonly version?: string;
  /** The stamp of what wn wrote; see `stampAt`. */
  readonly stamp?: string;
  /** The stamp of what a hook has left at this path. */
  readonly builtStamp?: string;
  /** The stamp of an edit that has been copied aside. */
  readonly savedStamp?: string;
}

export type FolderList = ReadonlyMap<string, ListedPath>;

export type FolderStamps = ReadonlyMap<string, string>;

/** Equal for equal types, rights and contents. `rights` is 666 or 777, or their part for the owner. */
export function versionOf(type: string, rights: number, hash: string): string {
  return `${type} ${rights.toString(8)} ${hash}`;
}

/** No umask applies, so that a service can read its files whoever has run the sync. */
export function modeOfVersion(version: string): number {
  return parseInt(version.split(' ')[1] ?? '', 8) & OPEN_FOLDER_MODE;
}

export class PublishedFolder {
  constructor(readonly path: string) {}

  /** Null if the list is lost. */
  readList(): FolderList | null {
    const text = readText(this.path + LIST_ENDING) ?? '';
    return tryOr(null, () => {
      const list = new Map(JSON.parse(text) as [string, ListedPath][]);
      return list.has(TOP) ? list : withWantedModes(list);
    });
  }

  async writeList(list: FolderList): Promise<void> {
    await replaceFileAtomically(this.path + LIST_ENDING, utf8(JSON.stringify([...list])));
  }

  /**
   * False if the folder may be damaged. Reads no file. Each new hard link changes a file's ctime,
   * so the ctime counts only after `sinceMs`, when wn last worked on the folders.
   */
  isUntouched(sinceMs: number): boolean {
    const list = this.readList();
    if (list === null) return false;
    return this.tracked(list).every(
      ([path, listed, stat]) => this.isAsListed(path, listed, stat) && !isTouched(stat, sinceMs),
    );
  }

  /** The paths of the state that are missing, or have another content, type or mode. */
  findDamage(sinceMs: number): readonly string[] {
    return this.examine(sinceMs).damaged;
  }

  /** Like `findDamage`, and stores what reading the files has shown. */
  async noteDamage(sinceMs: number): Promise<readonly string[]> {
    const { damaged, corrected } = this.examine(sinceMs);
    await this.amendList(corrected);
    return damaged;
  }

  /** The files that neither wn nor a hook has put here. */
  addedFiles(): readonly string[] {
    const list = this.readList();
    if (list === null) return [];
    return [...walk(this.path)].flatMap(([path, stat]) =>
      stat.isFile() && !list.has(path) ? path : [],
    );
  }

  /** The files that somebody has edited or added, unless `noteSaved` has them. */
  editedFiles(): ReadonlyMap<string, fs.Stats> {
    const list = this.readList();
    const edited = [...walk(this.path)].filter(([path, stat]) => {
      const listed = list?.get(path);
      if (!stat.isFile() || listed === undefined) return stat.isFile();
      // Earlier versions have listed what the check built without a stamp.
      if (Object.keys(listed).length === 0) return false;
      const known = [listed.stamp, listed.builtStamp, listed.savedStamp];
      const isKnown = known.some((stamp) => stamp?.startsWith(contentStampOf(stat)));
      return !isKnown && !this.hasContent(path, listed);
    });
    return new Map(edited);
  }

  /** Records that these results of `editedFiles` have a copy elsewhere. */
  async noteSaved(edits: ReadonlyMap<string, fs.Stats>): Promise<void> {
    await this.amendList(
      [...edits].map(([path, stat]) => [path, { savedStamp: fileStampOf(stat) }]),
    );
  }

  stamps(): FolderStamps {
    const all = [[TOP, statAt(this.path)] as const, ...walk(this.path)];
    return new Map(all.map(([path, stat]) => [path, stampAt(join(this.path, path), stat)]));
  }

  /** Records all that has changed since `before` as the work of a hook. */
  async noteBuilt(before: FolderStamps): Promise<void> {
    const now = this.stamps();
    const changes = [...new Set([...before.keys(), ...now.keys()])]
      .filter((path) => before.get(path) !== now.get(path))
      .map((path) => [path, { builtStamp: now.get(path) ?? GONE }] as const);
    await this.amendList(changes);
  }

  private async amendList(changes: readonly (readonly [string, ListedPath])[]): Promise<void> {
    const old = changes.length > 0 ? this.readList() : null;
    if (old === null) return;
    const list = new Map(old);
    for (const [path, change] of changes) list.set(path, { ...list.get(path), ...change });
    await this.writeList(list);
  }

  /** Reads a file if its times have changed, since `touch` or a restore leaves the content as it is. */
  private examine(sinceMs: number): {
    readonly damaged: readonly string[];
    readonly corrected: readonly (readonly [string, ListedPath])[];
  } {
    const damaged: string[] = [];
    const corrected: [string, ListedPath][] = [];
    for (const [path, listed, stat] of this.tracked(this.readList() ?? new Map())) {
      const [size, , mode] = listed.stamp?.split(' ') ?? [];
      const isUnsure = isTouched(stat, sinceMs) || !this.isAsListed(path, listed, stat);
      let entry = listed;
      if (
        isUnsure &&
        stat?.isFile() &&
        listed.builtStamp === undefined &&
        `${stat.size}` === size
      ) {
        const stamp = this.hasContent(path, listed) ? contentStampOf(stat) + mode : 'edited';
        entry = { stamp };
        if (stamp !== listed.stamp) corrected.push([path, entry]);
      }
      if (!this.isAsListed(path, entry, stat)) damaged.push(path === TOP ? '.' : path);
    }
    return { damaged: damaged.sort(), corrected };
  }

  /** Leaves out what hooks have added, such as logs, which services go on to change. */
  private tracked(list: FolderList): readonly [string, ListedPath, fs.Stats | undefined][] {
    return [...list]
      .filter(([path, { version }]) => path === TOP || version !== undefined)
      .map(([path, listed]) => [path, listed, statAt(join(this.path, path))]);
  }

  private isAsListed(path: string, listed: ListedPath, stat: fs.Stats | undefined): boolean {
    const wanted = listed.builtStamp ?? listed.stamp;
    if (wanted === undefined) return stat?.isSymbolicLink() === true;
    return wanted === stampAt(join(this.path, path), stat);
  }

  private hasContent(path: string, { version }: ListedPath): boolean {
    if (version?.startsWith('file ') !== true) return false;
    const matches = (fd: number): boolean => {
      const hash = hashOfPieces('wn/file/1', readInPieces(fd, fs.fstatSync(fd).size));
      return version.endsWith(` ${hash}`);
    };
    return ignoringSystemErrors(() => withOpenFile(join(this.path, path), 'r', matches)) === true;
  }
}

/** Earlier versions have listed the modes that the umask left, and no stamps of folders and links. */
function withWantedModes(list: FolderList): FolderList {
  const entries = [...list].map(([path, listed]): [string, ListedPath] => {
    const { version, stamp } = listed;
    if (version === undefined || version.startsWith('symlink')) return [path, listed];
    const mode = modeOfVersion(version);
    const wanted = stamp?.replace(/\d+$/, `${fs.constants.S_IFREG | mode}`) ?? folderStampOf(mode);
    return [path, { ...listed, stamp: wanted }];
  });
  return new Map([[TOP, { stamp: folderStampOf(OPEN_FOLDER_MODE) }], ...entries]);
}

function isTouched(stat: fs.Stats | undefined, sinceMs: number): boolean {
  return stat?.isFile() === true && stat.ctimeMs > sinceMs;
}

function statAt(path: string): fs.Stats | undefined {
  return ignoringSystemErrors(() => fs.lstatSync(path, { throwIfNoEntry: false }));
}

/** Changes with a file's size, mtime or mode, a folder's mode, and a link's target. */
export function stampAt(path: string, stat = statAt(path)): string {
  if (stat === undefined) return GONE;
  if (stat.isSymbolicLink()) return `link ${ignoringSystemErrors(() => fs.readlinkSync(path))}`;
  return stat.isDirectory() ? folderStampOf(stat.mode) : fileStampOf(stat);
}

function folderStampOf(mode: number): string {
  return `folder ${mode & 0o777}`;
}

function fileStampOf(stat: fs.Stats): string {
  return contentStampOf(stat) + stat.mode;
}

function contentStampOf({ size, mtimeMs }: fs.Stats): string {
  return `${size} ${mtimeMs} `;
}

function* walk(root: string, folder = ''): Iterable<readonly [path: string, stat: fs.Stats]> {
  for (const name of ignoringSystemErrors(() => fs.readdirSync(join(root, folder))) ?? []) {
    const path = folder === '' ? name : `${folder}/${name}`;
    const stat = statAt(join(root, path));
    if (stat !== undefined) yield [path, stat];
    if (stat?.isDirectory() === true) yield* walk(root, path);
  }
}
