/**
 * A plain folder as a storage. Dropbox, Syncthing, a USB drive or a network drive carries it to
 * other machines. Files may arrive there late, in any order and in parts.
 */
import {
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import * as fs from 'node:fs/promises';
import { dirname } from 'node:path';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { STORED_FILE_BYTES_MAX } from '../../core/limits.js';
import type { FileStorage, NamedBytes, StoredFile, StoredTags } from '../../core/ports.js';
import { retryInSharedFolder } from '../../core/retry.js';
import {
  ensureFolderDurably,
  fsyncFolder,
  isFsyncUnsupported,
  linkOrRename,
  removeEmptyFolders,
  TEMP_PREFIX,
} from '../disk/durable.js';
import { errnoOf, ignoringSystemErrors, isMissingFileError, toFileError } from '../disk/faults.js';
import { withUmask } from '../disk/umask.js';
import { retryWhileHeld } from '../disk/heldFiles.js';
import { withOpenFile } from '../disk/readFile.js';
import { nodeRng } from '../rng.js';
import { SYSTEM } from '../system/current.js';
import { checkStoredName, foldersOf, nameTakenError } from './names.js';

/** Others may need to read the folder, so the umask decides the permissions. */
const FOLDER_MODE = 0o777;

export class FolderStorage implements FileStorage {
  /** Takes an absolute path. The folder may be missing, as on an unplugged USB drive. */
  constructor(
    private readonly root: string,
    private readonly umask?: number,
  ) {}

  list(prefix: string): Promise<readonly StoredFile[]> {
    return this.#inFolder(async () => {
      const folder = prefix === '' ? this.root : this.#path(prefix);
      const files = await this.#below(folder, prefix);
      return files.sort((a, b) => (a.name < b.name ? -1 : 1));
    });
  }

  get(name: string): Promise<Uint8Array | null> {
    return this.#inFolder(async () => {
      const path = this.#path(name);
      const stat = await orNull(fs.stat(path));
      if (stat?.isFile() !== true) return null;
      if (stat.size > STORED_FILE_BYTES_MAX) {
        throw new WnError('too_large', `'${path}' has ${stat.size} bytes`);
      }
      return orNull(fs.readFile(path));
    });
  }

  put(files: readonly NamedBytes[], only?: 'new'): Promise<StoredTags> {
    return this.#inFolder(async () => {
      for (const [name, bytes] of files) {
        const write = (): Promise<void> => this.#write(name, bytes, only);
        // A retry must not create the root of an unplugged drive.
        await retryInSharedFolder(write, isMissingFileError, () => fs.access(this.root));
      }
      return new Map();
    });
  }

  delete(names: readonly string[]): Promise<void> {
    return this.#inFolder(async () => {
      for (const name of names)
        await retryWhileHeld(() => fs.rm(this.#path(name), { force: true }));
      for (const folder of foldersOf(names)) removeEmptyFolders([this.#path(folder)]);
    });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #path(name: string): string {
    checkStoredName(name);
    return `${this.root}/${name}`;
  }

  /**
   * Runs `work` if the root exists, else throws `unreachable`. A missing root isn't created, since
   * its drive may only be unplugged.
   */
  async #inFolder<T>(work: () => Promise<T>): Promise<T> {
    try {
      await fs.access(this.root);
      return await work();
    } catch (error) {
      if (!isMissingFileError(error)) throw toFileError(error, refusingPath(error) ?? this.root);
      throw new WnError('unreachable', `there is no folder ${this.root}`, {
        hint: 'plug in or mount its disk, or make the folder',
        cause: error,
      });
    }
  }

  async #below(folder: string, prefix: string): Promise<StoredFile[]> {
    const entries = (await orNull(fs.readdir(folder, { withFileTypes: true }))) ?? [];
    const found = await Promise.all(
      entries.map(async (entry): Promise<StoredFile[]> => {
        const path = `${folder}/${entry.name}`;
        const name = prefix === '' ? entry.name : `${prefix}/${entry.name}`;
        if (entry.isDirectory()) return this.#below(path, name);
        const stat = entry.name.startsWith(TEMP_PREFIX) ? null : await orNull(fs.stat(path));
        if (stat?.isFile() !== true) return [];
        return [{ name, size: stat.size, tag: `${stat.size}-${stat.mtimeMs}` }];
      }),
    );
    return found.flat();
  }

  /** Writes under a temporary name first. That name is random, since clones can have one process id. */
  async #write(name: string, bytes: Uint8Array, only?: 'new'): Promise<void> {
    const path = this.#path(name);
    const folder = dirname(path);
    withUmask(this.umask, () => ensureFolderDurably(folder, FOLDER_MODE));
    const root = await fs.stat(this.root);
    for (let at = folder; at.length > this.root.length; at = dirname(at)) shareLike(root, at);
    const temporary = `${folder}/${TEMP_PREFIX}${toHex(nodeRng.bytes(8))}`;
    try {
      // An asynchronous call would create the file under the process's umask.
      if (this.umask !== undefined) withUmask(this.umask, () => writeFileSync(temporary, ''));
      await writeAndSync(temporary, bytes);
      shareLike(root, temporary);
      if (only !== 'new') await retryWhileHeld(() => fs.rename(temporary, path));
      else if (!linkOrRename(temporary, path)) throw nameTakenError(name);
    } finally {
      await retryWhileHeld(() => fs.rm(temporary, { force: true }));
    }
    await fsyncFolder(folder);
  }
}

const SHARED_BITS = 0o3077;
const OTHERS_WRITE_BITS = 0o022;
const OTHERS_READ_BITS = 0o044;

/**
 * If other users may write in the root, gives them the same rights below it, which the umask would
 * take away. Only an owner can do that, so each user's push repairs that user's folders.
 */
function shareLike(root: Stats, path: string): void {
  if (!SYSTEM.files.hasModes || (root.mode & OTHERS_WRITE_BITS) === 0) return;
  const share = (fd: number): void => {
    const stat = fstatSync(fd);
    if (stat.gid !== root.gid) ignoringSystemErrors(() => fchownSync(fd, -1, root.gid));
    const mode = stat.mode | (root.mode & (stat.isDirectory() ? SHARED_BITS : OTHERS_READ_BITS));
    if (mode !== stat.mode) fchmodSync(fd, mode);
  };
  ignoringSystemErrors(() => withOpenFile(path, constants.O_RDONLY | constants.O_NOFOLLOW, share));
}

/** The file that can't be read, or the folder in which a name can't be made or removed. */
function refusingPath(error: unknown): string | undefined {
  const { path, syscall } = error as NodeJS.ErrnoException;
  if (errnoOf(error) !== 'EACCES' || path === undefined) return undefined;
  return syscall !== 'unlink' && existsSync(path) ? path : dirname(path);
}

async function writeAndSync(path: string, bytes: Uint8Array): Promise<void> {
  const file = await fs.open(path, 'w');
  try {
    await file.writeFile(bytes);
    await file.sync().catch((error: unknown) => {
      if (!isFsyncUnsupported(error)) throw error;
    });
  } finally {
    await file.close();
  }
}

async function orNull<T>(result: Promise<T>): Promise<T | null> {
  try {
    return await result;
  } catch (error) {
    if (isMissingFileError(error)) return null;
    throw error;
  }
}
