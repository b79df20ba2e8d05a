/**
 * The files of the index on disk. Writing, replacing and removing them needs the lock.
 *
 *   index/index.mdb    the tree
 *   index/lock
 *   index-writes       the tree's id and its number of writes
 *
 * Earlier releases keep LMDB's file under the same name. So each program replaces the other's index,
 * and there are never two that could disagree. `index-writes` is outside of the folder, so that it
 * shows when an older copy of the file or of the whole folder was put back.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { WnError } from '../../core/errors.js';
import { ensureFolder, FILE_MODE } from '../disk/durable.js';
import { errnoOf, ignoringSystemErrors } from '../disk/faults.js';
import { retryWhileHeldSync } from '../disk/heldFiles.js';
import { BlockingFileLock } from '../disk/lock.js';
import { readText } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';
import type { TreeHeader } from './treeHeader.js';

const TREE_NAME = 'index.mdb';
const WRITES_DIGITS = 15;

type WriteCount = Pick<TreeHeader, 'id' | 'writes'>;

export class IndexFolder {
  readonly file: string;
  /** Where a file is written that will replace `file`. */
  readonly replacement: string;
  readonly #countFile: string;
  #lock: BlockingFileLock | null = null;
  #countFd: number | null = null;

  constructor(readonly path: string) {
    this.file = `${path}/${TREE_NAME}`;
    this.replacement = `${this.file}-new`;
    this.#countFile = `${path}-writes`;
  }

  /** Creates the folder, in place of anything else that has its name. */
  create(): void {
    const found = fs.lstatSync(this.path, { throwIfNoEntry: false });
    if (found?.isDirectory() === true) return;
    if (found !== undefined) fs.rmSync(this.path);
    ensureFolder(this.path);
  }

  get lock(): BlockingFileLock {
    return (this.#lock ??= new BlockingFileLock(`${this.path}/lock`));
  }

  /** Null if the file is missing or unreadable. Without the lock, call this before reading a header. */
  readWriteCount(): WriteCount | null {
    const text = readText(this.#countFile);
    const [, id, writes] = /^(\S+) (\d+)\n$/.exec(text ?? '') ?? [];
    return id === undefined ? null : { id, writes: Number(writes) };
  }

  /** Call this after the header was written. A count that is too low does no harm. */
  noteWrite({ id, writes }: WriteCount): void {
    ignoringSystemErrors(() => {
      const { O_WRONLY, O_CREAT, O_NOFOLLOW } = fs.constants;
      this.#countFd ??= fs.openSync(this.#countFile, O_WRONLY | O_CREAT | O_NOFOLLOW, FILE_MODE);
      fs.writeSync(this.#countFd, `${id} ${String(writes).padStart(WRITES_DIGITS, '0')}\n`, 0);
    });
  }

  /** Removes the tree, with what LMDB or a killed process has left beside it. */
  removeTree(): void {
    fs.rmSync(this.#countFile, { force: true });
    this.#moveOpenFileAside();
    for (const name of fs.readdirSync(this.path)) {
      const remove = (): void =>
        fs.rmSync(`${this.path}/${name}`, { force: true, recursive: true });
      if (name === TREE_NAME) remove();
      else if (name.startsWith(TREE_NAME)) ignoringSystemErrors(remove);
    }
  }

  /** Puts `replacement` in the tree's place. */
  replaceTree(): void {
    const aside = this.#moveOpenFileAside();
    retryWhileHeldSync(() => fs.renameSync(this.replacement, this.file));
    if (aside !== null) ignoringSystemErrors(() => fs.rmSync(aside));
  }

  /** Windows can rename a file that Node.js has open, but can't give its name to another file. */
  #moveOpenFileAside(): string | null {
    if (SYSTEM.files.replacesOpenFiles || !fs.existsSync(this.file)) return null;
    const aside = `${this.file}-${randomUUID()}`;
    try {
      retryWhileHeldSync(() => fs.renameSync(this.file, aside));
      return aside;
    } catch (cause) {
      if (!['EBUSY', 'EPERM'].includes(errnoOf(cause) ?? '')) throw cause;
      throw new WnError('busy', 'can’t replace the index while another program has it open', {
        safe: 'nothing is lost',
        hint: 'stop the workers and servers of this copy, then run the command again',
        cause,
      });
    }
  }

  close(): void {
    this.#lock?.close();
    if (this.#countFd !== null) fs.closeSync(this.#countFd);
    this.#lock = this.#countFd = null;
  }
}

/** Runs `work` under the lock of the index in the folder `path`. Call `loadNativeCalls` first. */
export function withIndexFolder<T>(path: string, work: (folder: IndexFolder) => T): T {
  const folder = new IndexFolder(path);
  try {
    folder.create();
    return folder.lock.withLock(() => work(folder));
  } finally {
    folder.close();
  }
}

/** False if the tree lacks writes that were counted. */
export function isAsNewAs(header: TreeHeader, counted: WriteCount | null): boolean {
  return counted === null || (counted.id === header.id && counted.writes <= header.writes);
}
