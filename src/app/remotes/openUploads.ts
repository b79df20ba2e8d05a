/**
 * Records the content that a device has asked for and not confirmed. A commit arrives long before its
 * large files, so without this record `wn status` would call that device up to date.
 */
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import { chunkHashesOfBlobs } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { writeJsonCache } from '../../sync/remoteFiles.js';
import type { UploadProgress } from '../../sync/session/openUpload.js';
import { firstFew } from '../../core/text/firstFew.js';

const FOLDER = 'remotes/uploads';
/** Enough to tell the chunks of one workspace apart, in a file that is written every second. */
const HASH_CHARS = 12;
const FILES_NAMED_MAX = 3;

interface StoredUpload {
  /** The beginnings of their hashes. If all chunks have left, it has the last one. */
  readonly unsent: readonly string[];
  readonly sentCount: number;
  readonly mayAskMore: boolean;
}

export interface UnsentFile {
  readonly path: string;
  /** How much of the file the device has, below 100. */
  readonly percent: number;
}

/** Returns the `upload` hook for the sessions of one live workspace. Its writes keep their order. */
export function uploadRecorder(
  storage: Storage,
  onError: (error: unknown) => void,
): (device: DeviceId, upload: UploadProgress | null) => void {
  let writing: Promise<unknown> = Promise.resolve();
  return (device, upload) => {
    const stored = upload && storedForm(upload);
    const path = `${FOLDER}/${device}`;
    writing = writing
      .then(() => (stored ? writeJsonCache(storage, path, stored) : storage.remove(path)))
      .catch(rethrowIfBug)
      .catch(onError);
  };
}

function storedForm({ unsent, sent, mayAskMore }: UploadProgress): StoredUpload {
  const lacking = unsent.size > 0 ? [...unsent] : [...sent].slice(-1);
  return { unsent: lacking.map(shortHash), sentCount: sent.size, mayAskMore };
}

function shortHash(hash: string): string {
  return hash.slice(0, HASH_CHARS);
}

/** Call it once the remote has all content that is here. */
export async function forgetUploadTo(storage: Storage, remote: string): Promise<void> {
  const device = lastDeviceAtRemote(storage, remote);
  if (device !== null && hasOpenUpload(storage, device))
    await storage.remove(`${FOLDER}/${device}`).catch(rethrowIfBug);
}

export function hasOpenUpload(storage: Storage, device: DeviceId | null): boolean {
  return device !== null && storage.readSync(`${FOLDER}/${device}`, 0, 1) !== null;
}

/** Null if the device has confirmed all. Empty if it lacks only earlier versions of files. */
export function unsentFilesOf(
  { ports, view, blobs }: Replica,
  device: DeviceId | null,
): readonly UnsentFile[] | null {
  const bytes = device && ports.storage.readSync(`${FOLDER}/${device}`);
  const stored = decodeCheckedJson(bytes || null) as StoredUpload | null;
  if (stored === null) return null;
  const lacking = new Set(stored.unsent);
  return [...view.walk()].flatMap(({ node, path }) => {
    const blob = view.blobOf(node);
    const chunks = blob === null ? [] : [...chunkHashesOfBlobs(blobs, [blob])];
    const open = chunks.filter((hash) => lacking.has(shortHash(hash))).length;
    if (open === 0) return [];
    const there = Math.min(chunks.length - open, stored.mayAskMore ? stored.sentCount : Infinity);
    return { path, percent: Math.floor((100 * there) / chunks.length) };
  });
}

/** Such as `film.mp4 (12% sent)`. */
export function unsentFilesText(files: readonly UnsentFile[]): string {
  if (files.length === 0) return 'earlier versions of files';
  return firstFew(
    files.map(({ path, percent }) => `${path} (${percent}% sent)`),
    FILES_NAMED_MAX,
  );
}
