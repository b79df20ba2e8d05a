/**
 * The folder of uncommitted edits that `wn` has replaced or removed. A file there is named
 * `MILLISECONDS-NODE`, or `MILLISECONDS-new-HASH` if it was never committed. An edit that a person has
 * discarded has a note beside it.
 */
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { Path, Storage } from '../../core/ports.js';
import type { PurgedNames } from '../purge/names.js';
import type { Replica } from '../replica.js';

export const SAVED_FOLDER = 'tree/saved';
export const SAVED_NOTE_SUFFIX = '.note';

export interface SavedFileNote {
  readonly path: string;
  /** For a link, the saved file has its target. */
  readonly isLink: boolean;
  readonly executable: boolean;
  readonly isPrivate: boolean;
  /** The private ones among the folders above the file, which may be gone when it comes back. */
  readonly privateFolders: readonly string[];
  /** The hash of the committed version, if the edit began from that version. */
  readonly editedHash?: string;
}

export function readSavedNote(storage: Storage, file: Path): SavedFileNote | null {
  return decodeCheckedJson(storage.readSync(file + SAVED_NOTE_SUFFIX)) as SavedFileNote | null;
}

/** Removes the note last, so that a purge finds the file after a kill, too. */
export async function removeSavedFile(storage: Storage, file: Path): Promise<void> {
  await storage.remove(file);
  await storage.remove(file + SAVED_NOTE_SUFFIX);
}

/** Discarded edits go by their age alone, since no commit has any of them. */
export async function dropOldSavedFiles(
  { ports: { storage, clock } }: Replica,
  olderThanMs: number,
  bytesMax: number,
): Promise<void> {
  const savedMs = (file: string): number => Number(/\/(\d+)-/.exec(file)?.[1] ?? Infinity);
  const files = new Set(await storage.list(SAVED_FOLDER));
  let bytes = 0;
  for (const file of [...files].sort((a, b) => savedMs(b) - savedMs(a))) {
    const isDiscarded = file.endsWith(SAVED_NOTE_SUFFIX) || files.has(file + SAVED_NOTE_SUFFIX);
    if (!isDiscarded) bytes += (await storage.size(file)) ?? 0;
    const isOld = savedMs(file) < clock.wallMs() - olderThanMs;
    if (isOld || (!isDiscarded && bytes > bytesMax)) await storage.remove(file);
  }
}

/** A file that was never committed has no id, so a purge finds it by its path and its folders. */
export async function eraseSavedAtPurgedPaths(storage: Storage, names: PurgedNames): Promise<void> {
  for (const note of await storage.list(SAVED_FOLDER)) {
    if (!note.endsWith(SAVED_NOTE_SUFFIX)) continue;
    const file = note.slice(0, -SAVED_NOTE_SUFFIX.length);
    const parts = readSavedNote(storage, file)?.path.split('/') ?? [];
    if (parts.some((_, at) => names.hasPath(parts.slice(0, at + 1).join('/'))))
      await removeSavedFile(storage, file);
  }
}
