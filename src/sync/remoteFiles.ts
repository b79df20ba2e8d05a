/**
 * Cache files in which a copy keeps the state of each remote. Losing them does no harm, so they are
 * written without fsync.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../core/encoding/checkedJson.js';
import type { Path, Storage } from '../core/ports.js';
import type { AdvertisedLogHead } from '../repo/history/api.js';

export const REMOTE_STATE_EXTENSIONS = [
  /** The remote's state at the last exchange. */
  'json',
  'checkpoint',
  /** Present while it may lack old versions that this copy has left out. */
  'seeding',
  /** What this copy had when it last left a starting point there. */
  'start',
  /** Why the last exchange failed. */
  'failed',
  /** What it has no room for, and the files that take the space. */
  'room',
  /** Since when the remote has refused this device, and the logins that it has refused. */
  'refused',
  'logins',
  /** What is in its mailbox at a relay. */
  'mailbox',
  /** For a storage: its known segments, the adapter's cache, and this copy's newest segments. */
  'storage',
  'stored',
  'segments',
  /** The mount point and id of a storage's disk, unless that disk also holds the workspace. */
  'disk',
  /** The former record, which has only that mount point. */
  'mounted',
  /** The time since which a storage has segments whose key this device lacks. */
  'locked',
  /** The damage that the last exchange couldn't heal: for a storage, the number of its files. */
  'damaged',
  /** Exists while the copy there says that it hasn't erased all that was purged. */
  'erasing',
  /** The time until which it wants no requests. */
  'pause',
  /** The next segment number of exchanges that overtake another. */
  'overtaking',
] as const;

export function remoteStatePath(
  remote: string,
  file: (typeof REMOTE_STATE_EXTENSIONS)[number],
): Path {
  return `remotes/${remote}.${file}`;
}

/** The folder for a remote's unfinished downloads. */
export function remoteDownloadsPath(remote: string): Path {
  return `remotes/${remote}.downloads`;
}

/** Reads a JSON file. Returns null if it is missing or damaged. */
export async function readJsonCache<T>(storage: Storage, path: Path): Promise<T | null> {
  return decodeCheckedJson(await storage.read(path)) as T | null;
}

export function writeJsonCache(storage: Storage, path: Path, what: object): Promise<void> {
  return storage.replace(path, encodeCheckedJson(what), false);
}

/** A remote's state at the last exchange. */
export interface SavedRemoteState {
  readonly lastOkAt: string;
  readonly have: readonly AdvertisedLogHead[];
  /** True if `have` is that of a followed anchor, which may not have passed the newest commits on. */
  readonly isAssumed?: boolean;
  /** What a dry run has seen there since. `strong` has the indexes of strong commits that were new. */
  readonly seen?: {
    readonly have: readonly AdvertisedLogHead[];
    readonly strong: readonly number[];
  };
}

export function loadRemoteState(storage: Storage, name: string): Promise<SavedRemoteState | null> {
  return readJsonCache(storage, remoteStatePath(name, 'json'));
}
