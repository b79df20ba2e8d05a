/**
 * Remembers the owner, group, mode and access lists that each path last had on this device, so that it
 * gets them again when it comes back. It has only the paths that a new file wouldn't get right.
 */
import { equalBytes, utf8 } from '../../core/bytes.js';
import { memoize } from '../../core/collections.js';
import { parseJson } from '../../core/encoding/json.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import { hashHex } from '../../core/model/crypto.js';
import type { AccessLists, Ownership } from '../../core/modePorts.js';
import type { FileStat, Storage, WorkDir } from '../../core/ports.js';
import { joinPath, parentPath } from '../paths/names.js';
import type { RecordedPrivacy } from './privacy.js';

const OWNERS = 'tree/owners.json';

/** A stored row may lack `More`. */
type Owned = readonly [uid: number, gid: number, mode: number, inode?: number, more?: More];

interface More {
  readonly lists?: AccessLists | undefined;
  /** Set while the path keeps a closed mode that such a version has stored. */
  readonly isOld?: true | undefined;
  readonly isPrivateByList?: true | undefined;
}

/** The keys are hashes of a kind and a path, so that a purge leaves no name here. */
type Stored = Record<string, Owned>;

const OTHERS_READ = 0o004;
const GROUP_AND_OTHERS = 0o077;

function isClosedSinceEarlierVersion(owned: Owned | undefined): boolean {
  if (owned === undefined) return false;
  const [, , mode, , more] = owned;
  const isClosed = (mode & OTHERS_READ) === 0 && (mode & GROUP_AND_OTHERS) !== 0;
  return isClosed && (more === undefined || more.isOld === true);
}

function keyOf(kind: FileStat['kind'], path: string): string {
  return hashHex('wn/owned-path/1', utf8(`${kind} ${path}`)).slice(0, 16);
}

/** Returns the function for `ModeOptions.formerOwnership`. It reads the record once in a turn of the event loop. */
export function formerOwnershipIn(
  storage: Storage,
): (kind: FileStat['kind'], path: string) => Ownership | undefined {
  let [bytes, stored, isEmpty]: [Uint8Array, Stored, boolean] = [new Uint8Array(), {}, true];
  let isFresh = false;
  return (kind, path) => {
    if (!isFresh) {
      const now = storage.readSync(OWNERS) ?? new Uint8Array();
      if (!equalBytes(now, bytes)) {
        [bytes, stored] = [now, (parseJson(now) ?? {}) as Stored];
        isEmpty = Object.keys(stored).length === 0;
      }
      isFresh = true;
      void Promise.resolve().then(() => (isFresh = false));
    }
    const found = isEmpty ? undefined : stored[keyOf(kind, path)];
    if (found === undefined) return undefined;
    const [uid, gid, mode, , more] = found;
    const isFromEarlierVersion = isClosedSinceEarlierVersion(found);
    return {
      uid,
      gid,
      mode,
      lists: more?.lists,
      isPrivateByList: more?.isPrivateByList,
      isFromEarlierVersion,
    };
  };
}

interface Item {
  readonly path: string;
  readonly stat?: FileStat;
  readonly privacy?: RecordedPrivacy | undefined;
}

type Items = Iterable<Item>;

interface Places {
  readonly replica: { readonly ports: { readonly storage: Storage } };
  readonly dir: WorkDir;
  readonly state: {
    readonly entries: {
      values(): Items;
      has(path: string): boolean;
      peek(path: string): Item | undefined;
    };
  };
}

/** A `chown` or `chmod` changes a path's stamp, so the scan of a commit finds it. */
export function noteScannedOwners(
  places: Places,
  found: Readonly<Record<'added' | 'modified' | 'restamped' | 'listed', Items>>,
): Promise<void> {
  return noteOwners(places, [
    ...found.added,
    ...found.modified,
    ...found.restamped,
    ...found.listed,
  ]);
}

/** Notes what is at these paths now, and the folders above them. A failure to write is no error. */
export async function noteOwners({ replica, dir, state }: Places, items: Items): Promise<void> {
  const { storage } = replica.ports;
  let stored: Stored | undefined;
  let hasAny = false;
  const isFirst = !hasOwnersRecord(storage);
  let isChanged = isFirst;
  const folders = new Set(['']);
  const hasDefaultList = memoize(
    Infinity,
    (folder: string) => orNull(() => dir.ownershipOf?.(folder))?.lists?.default !== undefined,
  );
  const note = (
    path: string,
    stat = orNull(() => dir.stat(path)),
    privacy?: RecordedPrivacy,
  ): void => {
    if (stored === undefined) {
      stored = (parseJson(storage.readSync(OWNERS)) ?? {}) as Stored;
      hasAny = Object.keys(stored).length > 0;
    }
    const folder = parentPath(path);
    if (!folders.has(folder)) {
      folders.add(folder);
      note(folder);
    }
    if (stat === null) return;
    const isPrivate = (): boolean =>
      (privacy ?? state.entries.peek(path)?.privacy)?.isPrivate === true;
    const unusual = unusualOwnership(dir, { path, stat }, isPrivate, hasDefaultList(folder));
    if (unusual === undefined && !hasAny) return;
    const key = keyOf(stat.kind, path);
    const now = nextRecord(stored[key], stat, unusual);
    const getsDefaultList = now?.[4]?.lists?.default && !stored[key]?.[4]?.lists?.default;
    isChanged ||= JSON.stringify(now) !== JSON.stringify(stored[key]);
    if (now === undefined) delete stored[key];
    else stored[key] = now;
    // What is in the folder already keeps its stamp, but would get that list if it came back.
    for (const { name } of (getsDefaultList && orNull(() => dir.list(path))) || [])
      if (state.entries.has(joinPath(path, name))) note(joinPath(path, name));
  };
  // An earlier version has kept no record.
  for (const { path } of isFirst ? state.entries.values() : []) note(path);
  for (const { path, stat, privacy } of items)
    if (path !== '' || hasDefaultList('')) note(path, stat, privacy);
  if (isChanged)
    await storage.replace(OWNERS, utf8(JSON.stringify(stored ?? {}))).catch(rethrowIfBug);
}

/** Undefined if the path would come back with all that it has now. */
function unusualOwnership(
  dir: WorkDir,
  { path, stat }: { readonly path: string; readonly stat: FileStat },
  isPrivate: () => boolean,
  inheritsList: boolean,
): Ownership | undefined {
  const found = orNull(() => dir.ownershipOf?.(path)) ?? stat.ownership;
  // A private path would come back as 600, also if a umask or a list has left it more open.
  if (found?.lists === undefined)
    return stat.ownership || inheritsList || (stat.closed && isPrivate()) ? found : undefined;
  const isByList = isPrivate() && orNull(() => dir.restrictionOf?.(path, stat)) === 'access list';
  return isByList ? { ...found, isPrivateByList: true } : found;
}

function nextRecord(
  before: Owned | undefined,
  { kind, ino, closed }: FileStat,
  unusual: Ownership | undefined,
): Owned | undefined {
  if (unusual !== undefined) {
    const isOld = (closed !== undefined && isClosedSinceEarlierVersion(before)) || undefined;
    const { uid, gid, mode, lists, isPrivateByList } = unusual;
    return [uid, gid, mode, ino, { lists, isOld, isPrivateByList }];
  }
  if (before === undefined || kind !== 'file' || (before[3] ?? ino) === ino) return undefined;
  // Nobody has chosen the mode of a new file that a script has moved over the old one.
  const [uid, gid, mode, inode = ino, more] = before;
  return [uid, gid, mode, inode, { lists: more?.lists }];
}

/** False if only a version that kept no such record has committed here. */
export function hasOwnersRecord(storage: Storage): boolean {
  return storage.readSync(OWNERS, 0, 0) !== null;
}
