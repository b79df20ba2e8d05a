/**
 * Remembers the owner, group and mode that each path last had on this device, so that a file or folder
 * gets them again when it comes back. It has only the paths that a new file wouldn't get right.
 */
import { equalBytes, utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import { hashHex } from '../../core/model/crypto.js';
import type { FileStat, Ownership, Storage, WorkDir } from '../../core/ports.js';
import { parentPath } from '../paths/names.js';

const OWNERS = 'tree/owners.json';

/** The keys are hashes of a kind and a path, so that a purge leaves no name here. */
type Stored = Record<string, readonly [uid: number, gid: number, mode: number, inode?: number]>;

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
    return found && { uid: found[0], gid: found[1], mode: found[2] };
  };
}

type Items = Iterable<{ readonly path: string; readonly stat?: FileStat }>;

interface Places {
  readonly replica: { readonly ports: { readonly storage: Storage } };
  readonly dir: WorkDir;
  readonly state: { readonly entries: { values(): Items } };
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
  const isFirst = storage.readSync(OWNERS, 0, 0) === null;
  let isChanged = isFirst;
  const folders = new Set(['']);
  const note = (path: string, stat = orNull(() => dir.stat(path))): void => {
    if (stored === undefined) {
      stored = (parseJson(storage.readSync(OWNERS)) ?? {}) as Stored;
      hasAny = Object.keys(stored).length > 0;
    }
    const folder = parentPath(path);
    if (!folders.has(folder)) {
      folders.add(folder);
      note(folder);
    }
    if (stat === null || (stat.ownership === undefined && !hasAny)) return;
    const { kind, ownership, ino } = stat;
    const key = keyOf(kind, path);
    // Nobody has chosen the mode of a new file that a script has moved over the old one.
    if (ownership === undefined && kind === 'file' && (stored[key]?.[3] ?? ino) !== ino) return;
    const now = ownership && ([ownership.uid, ownership.gid, ownership.mode, ino] as const);
    isChanged ||= String(now) !== String(stored[key]);
    if (now === undefined) delete stored[key];
    else stored[key] = now;
  };
  // An earlier version has kept no record.
  for (const { path } of isFirst ? state.entries.values() : []) note(path);
  for (const { path, stat } of items) if (path !== '') note(path, stat);
  if (isChanged)
    await storage.replace(OWNERS, utf8(JSON.stringify(stored ?? {}))).catch(rethrowIfBug);
}
