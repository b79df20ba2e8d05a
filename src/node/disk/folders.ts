/**
 * Manages the folders below a storage's root: resolves paths and refuses symlinks on the way,
 * creates missing folders, fsyncs their entries, and lists their files.
 */
import * as fs from 'node:fs';
import { WnError } from '../../core/errors.js';
import type { Path } from '../../core/ports.js';
import { awaitedLater, beginFolderFsync, makeFolder } from './durable.js';
import { unlessMissing, withFileErrors } from './faults.js';
import { checkRelativePath, foldersAbove, parentOf } from './paths.js';

export class StorageFolders {
  readonly #root: string;
  /**
   * Folders checked not to be symlinks. No other user can write the root, so one check is enough.
   */
  readonly #known = new Set<Path>();
  /** For each folder, the fsync of its parent that makes it durable, running or finished. */
  readonly #named = new Map<Path, Promise<void>>();

  constructor(root: string) {
    this.#root = root;
  }

  absolute(path: Path): string {
    return path === '' ? this.#root : `${this.#root}/${path}`;
  }

  /** The absolute path of a file. Throws if a folder on the way to it is a symlink. */
  locate(path: Path): string {
    checkRelativePath(path);
    for (const folder of foldersAbove(path)) {
      if (!this.#known.has(folder) && !this.#isFolder(folder)) break;
    }
    return this.absolute(path);
  }

  stat(path: Path): fs.Stats | undefined {
    // The option covers only a missing file, and not a file in the place of a folder above it.
    const read = (): fs.Stats | undefined =>
      fs.lstatSync(this.absolute(path), { throwIfNoEntry: false });
    return withFileErrors(path, () => unlessMissing(read)) ?? undefined;
  }

  /** Makes the missing folders above `path`. Throws the system's errors. */
  make(path: Path): void {
    for (const folder of foldersAbove(path)) {
      if (this.#known.has(folder)) continue;
      makeFolder(this.absolute(folder));
      this.#isFolder(folder); // what was there may be a symlink
    }
  }

  /**
   * Makes the folders above `path` durable by fsyncing their parents, once for each folder.
   * Existing folders need it too: the process that created one may have been killed before its
   * fsync. Throws like `beginFolderFsync`.
   */
  syncNames(path: Path): Promise<unknown> {
    const names = [...foldersAbove(path)].map((folder) =>
      this.#named.getOrInsertComputed(folder, () =>
        awaitedLater(beginFolderFsync(this.absolute(parentOf(folder)))),
      ),
    );
    return awaitedLater(Promise.all(names));
  }

  /** Every regular file below a folder; symlinks are neither followed nor shown. */
  filesBelow(prefix: Path): Path[] {
    if (prefix !== '') {
      this.locate(prefix);
      if (!this.#isFolder(prefix)) return [];
    }
    const found: Path[] = [];
    const unread = [prefix];
    for (let folder = unread.pop(); folder !== undefined; folder = unread.pop()) {
      for (const entry of this.#entries(folder)) {
        const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
        if (entry.isDirectory()) unread.push(path);
        else if (entry.isFile()) found.push(path);
      }
    }
    return found;
  }

  #isFolder(path: Path): boolean {
    const stat = this.stat(path);
    if (stat?.isSymbolicLink() === true) {
      throw new WnError('unsafe_mode', `'${path}' is a symlink, which isn’t followed`, {
        hint: 'replace the symlink with the folder itself',
      });
    }
    if (stat?.isDirectory() !== true) return false;
    this.#known.add(path);
    return true;
  }

  #entries(folder: Path): readonly fs.Dirent[] {
    const read = (): fs.Dirent[] => fs.readdirSync(this.absolute(folder), { withFileTypes: true });
    return withFileErrors(folder, () => unlessMissing(read)) ?? [];
  }
}
