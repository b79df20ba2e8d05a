/**
 * The disposable index: one `TreeFile` that all processes share. Readers take no lock, and nothing
 * is synced. When a writer has compacted the file, the other processes go on with the new one.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert, orNull, WnError } from '../../core/errors.js';
import { damagedIndexError } from '../../core/hints/damagedIndex.js';
import { INDEX_KEY_BYTES_MAX } from '../../core/limits.js';
import type { KeyValue } from '../../core/ports.js';
import { errnoOf, ignoringSystemErrors, READ_ONLY_HINT, withFileErrors } from '../disk/faults.js';
import { inodeAt } from '../disk/lock.js';
import { refuseNetworkDrive } from '../disk/networkDrives.js';
import { freeDiskBytes } from '../disk/room.js';
import { loadNativeCalls } from '../disk/nativeCalls.js';
import { copyOf, type SortedChanges } from './appendOnlyTree.js';
import { IndexFolder, isAsNewAs, withIndexFolder } from './indexFolder.js';
import { TreeFile, writeTreeFile } from './treeFile.js';
import type { TreeHeader } from './treeHeader.js';

/** Folding this many commits after a reboot takes about as long as starting a command twice. */
export const COMMITS_PER_INDEX_COPY = 500;
/** A write compacts the file once its outdated bytes exceed the others by this many. */
const SPARE_BYTES = 1024 * 1024;
/** A process that has time compacts earlier: once the outdated bytes exceed both of these. */
const BLOAT_BYTES = 512 * 1024;
const BLOAT_SHARE = 1 / 4;
/**
 * A file up to this size is checked whole when it is opened, which takes about a millisecond. Its
 * damage is then found before a command has begun its work.
 */
const VERIFIED_AT_OPEN_BYTES_MAX = 2 * 1024 * 1024;
const NO_WRITE_ACCESS: ReadonlySet<unknown> = new Set(['EROFS', 'EACCES', 'EPERM']);

type Range = Parameters<KeyValue['range']>[0];
type Change = readonly [key: Uint8Array, value: Uint8Array | null];

/**
 * Opens the map in folder `dir`, and makes the folder if needed. On a read-only disk, or without
 * `mayWrite`, an existing map is opened for reading, and `write` throws `read_only`. Throws `damage` for a file that is
 * damaged, cut, older than its last write or of another format: wipe it and open again.
 */
export async function openKeyValue(dir: string, mayWrite = true): Promise<KeyValue> {
  const folder = new IndexFolder(dir);
  try {
    const exists = fs.existsSync(folder.file);
    const readOnly = !mayWrite || (exists && isReadOnly(folder.file));
    if (!exists && mayWrite) withFileErrors('index', () => folder.create());
    // On a network drive, machines would cache different pages, and build on each other's.
    refuseNetworkDrive(dir);
    if (!readOnly) await loadNativeCalls();
    const open = (): OpenTree | null => withFileErrors('index', () => openTree(folder, readOnly));
    let found = exists ? open() : null;
    if (found === null && !readOnly) {
      // Another process may just be replacing the file.
      await withFileErrors('index', () => folder.lock).waitUntilFree();
      found = folder.lock.withLock(() => (createIfMissing(folder), open()));
    }
    if (found === null) throw damagedIndexError();
    return new SharedMap(folder, readOnly, found);
  } catch (error) {
    folder.close();
    throw error;
  }
}

/** A map for this process alone, which is deleted when it is closed. */
export async function openPrivateKeyValue(): Promise<KeyValue> {
  const dir = fs.mkdtempSync(join(tmpdir(), 'wn-index-'));
  const map = await openKeyValue(join(dir, 'index'));
  const close = map.close.bind(map);
  map.close = () => close().finally(() => fs.rmSync(dir, { recursive: true, force: true }));
  return map;
}

/** Removes the map from `dir`, and anything in the place of that folder. */
export async function wipeKeyValue(dir: string): Promise<void> {
  await loadNativeCalls();
  withFileErrors('index', () => withIndexFolder(dir, (folder) => folder.removeTree()));
}

function isReadOnly(file: string): boolean {
  try {
    fs.accessSync(file, fs.constants.W_OK);
    return false;
  } catch (error) {
    return NO_WRITE_ACCESS.has(errnoOf(error));
  }
}

function createIfMissing(folder: IndexFolder): void {
  if (fs.existsSync(folder.file)) return;
  withFileErrors('index', () => {
    folder.removeTree();
    const count = { id: randomUUID(), writes: 0 };
    writeTreeFile(folder.replacement, count);
    folder.replaceTree();
    // Under Wine, the old tree's count outlasts its removal while another process has that file open.
    folder.noteWrite(count);
  });
}

interface OpenTree {
  readonly file: TreeFile;
  readonly header: TreeHeader;
}

/** Null if the file is missing, or isn't the one that was written last. Throws `damage`. */
function openTree(folder: IndexFolder, readOnly: boolean): OpenTree | null {
  let file: TreeFile | undefined;
  try {
    const counted = folder.readWriteCount();
    file = new TreeFile(folder.file, readOnly);
    const header = file.readHeader();
    if (header.end <= VERIFIED_AT_OPEN_BYTES_MAX) file.verify(header);
    else if (file.size < header.end) throw file.noteDamage();
    if (isAsNewAs(header, counted)) return { file, header };
  } catch (error) {
    if (errnoOf(error) !== 'ENOENT') throw (file?.close(), error);
  }
  file?.close();
  return null;
}

class SharedMap implements KeyValue {
  #file: TreeFile;
  readonly #id: string;
  /** The header that reads use. Without `renew`, it is dropped at the next turn of the event loop. */
  #snapshot: TreeHeader | null = null;
  #renewal: NodeJS.Timeout | undefined;
  #isClosed = false;
  compactions = 0;

  constructor(
    private readonly folder: IndexFolder,
    private readonly readOnly: boolean,
    { file, header }: OpenTree,
  ) {
    this.#file = file;
    this.#id = header.id;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    const { root } = this.#header();
    return this.#file.tree.get(root, key);
  }

  /** Searches from the root for each leaf, and after each write, so that it holds on to no file. */
  *range({
    from,
    to,
    reverse = false,
    limit = Infinity,
  }: Range): Generator<[Uint8Array, Uint8Array]> {
    const step = reverse ? -1 : 1;
    for (let left = limit, last: Uint8Array | undefined; left > 0;) {
      const header = this.#header();
      const { tree } = this.#file;
      const found = reverse
        ? tree.last(header.root, last ?? to)
        : tree.first(header.root, last ?? from, last !== undefined);
      if (found === null) return;
      const { leaf } = found;
      for (let { entry } = found; entry >= 0 && entry < leaf.count; entry += step) {
        if (reverse ? leaf.compare(entry, from) < 0 : leaf.compare(entry, to) >= 0) return;
        last = leaf.key(entry);
        yield [copyOf(last), tree.value(leaf, entry)];
        if (--left === 0 || this.#snapshot !== header) break;
      }
    }
  }

  write(changes: Iterable<Change>): void {
    if (this.readOnly) {
      throw new WnError('read_only', 'can’t write the index: the file system is read-only', {
        hint: READ_ONLY_HINT,
      });
    }
    const sorted = sortChanges(changes);
    if (sorted.keys.length === 0) return;
    withFileErrors('index', () =>
      this.folder.lock.withLock(() => {
        this.#snapshot = null;
        const isCurrent = this.#followCompaction();
        const before = this.#file.readHeader();
        if (isCurrent && !isAsNewAs(before, this.folder.readWriteCount()))
          throw this.#file.noteDamage();
        const header = this.#file.write(before, sorted);
        if (!isCurrent) return;
        this.folder.noteWrite(header);
        if (header.end > 2 * header.liveBytes + SPARE_BYTES) this.#compact(header);
        else this.#keep(header);
      }),
    );
  }

  renew(): void {
    this.#snapshot = null;
  }

  get isBloated(): boolean {
    const { end, liveBytes } = this.#header();
    return end - liveBytes > Math.max(BLOAT_BYTES, BLOAT_SHARE * liveBytes);
  }

  isDamaged(): boolean {
    return this.#file.isDamaged;
  }

  noteDamage(): void {
    this.#file.noteDamage();
  }

  isWiped(): boolean {
    if (this.#isClosed) return inodeAt(this.folder.file) !== this.#file.inode;
    const follow = (): boolean => withFileErrors('index', () => this.#followCompaction());
    if (follow()) return false;
    // On Windows, a compaction leaves the place empty for a moment.
    return this.readOnly || ignoringSystemErrors(() => this.folder.lock.withLock(follow)) !== true;
  }

  verify(): void {
    this.renew();
    const header = this.#header();
    this.#file.verify(header);
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#renewal);
    this.#snapshot = null;
    this.#file.close();
    this.folder.close();
  }

  #header(): TreeHeader {
    if (this.#snapshot !== null && !this.#file.isDamaged) return this.#snapshot;
    // Another file may have the descriptor's number by now.
    assert(!this.#isClosed, 'the index was used after it was closed');
    // A reader keeps its file if it can't reach the folder, as on a drive that was unplugged.
    ignoringSystemErrors(() => this.#followCompaction());
    return this.#keep(this.#file.readHeader());
  }

  #keep(header: TreeHeader): TreeHeader {
    (this.#renewal ??= setTimeout(() => this.renew()).unref()).refresh();
    return (this.#snapshot = header);
  }

  /** Switches to the file that a compaction has made. False if the map was wiped instead. */
  #followCompaction(): boolean {
    assert(!this.#isClosed, 'the index was used after it was closed');
    const inode = inodeAt(this.folder.file);
    if (inode === this.#file.inode) return true;
    if (inode === undefined || this.#file.isDamaged) return false;
    const counted = this.folder.readWriteCount();
    const next = new TreeFile(this.folder.file, this.readOnly);
    const header = orNull(() => next.readHeader());
    const isContinued = header?.id === this.#id && isAsNewAs(header, counted);
    (isContinued ? this.#file : next).close();
    if (!isContinued) return false;
    this.#file = next;
    this.#snapshot = null;
    return true;
  }

  /** The write has succeeded, so this fails nothing. The large file then stays in use. */
  #compact(header: TreeHeader): void {
    const { folder } = this;
    orNull(() =>
      withFileErrors('index', () => {
        // With less space, each write would fill the disk in vain.
        if (freeDiskBytes(folder.path) < header.liveBytes + SPARE_BYTES) return;
        this.#file.copyTo(folder.replacement, header);
        folder.replaceTree();
        this.compactions += 1;
        this.#followCompaction();
      }),
    );
  }
}

/** Of several changes to one key, the last counts. */
function sortChanges(changes: Iterable<Change>): SortedChanges {
  // Not the pairs: after thousands have stayed alive, V8 makes all later ones in its old generation.
  const [keys, values] = [[] as Uint8Array[], [] as (Uint8Array | null)[]];
  for (const change of changes) values[keys.push(change[0]) - 1] = change[1];
  keys.forEach(checkKey);
  const compare = (a: number, b: number): number => compareKeys(keys[a]!, keys[b]!);
  if (keys.every((_, at) => at === 0 || compare(at - 1, at) < 0)) return { keys, values };
  const order = [...keys.keys()]
    .sort(compare)
    .filter((one, at, all) => at === all.length - 1 || compare(one, all[at + 1]!) !== 0);
  return { keys: order.map((at) => keys[at]!), values: order.map((at) => values[at] ?? null) };
}

/** For short keys, this is faster than a call of `Buffer.compare`. */
function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const common = Math.min(a.length, b.length);
  for (let at = 0; at < common; at++) if (a[at] !== b[at]) return a[at]! - b[at]!;
  return a.length - b.length;
}

function checkKey(key: Uint8Array): void {
  const bytes = key.byteLength;
  if (bytes === 0 || bytes > INDEX_KEY_BYTES_MAX) assert(false, `an index key of ${bytes} bytes`);
}
