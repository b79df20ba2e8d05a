/** Tells whether the uncommitted save of one file looks like an editor's old buffer. */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { WorkDir } from '../../core/ports.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import type { Replica } from '../../repo/replica.js';
import { isUntouched, type TreeEntry } from '../snapshot/entry.js';
import { baseOfEntry, possibleOpenings } from './editedBase.js';
import { textOnDisk } from './fileBytes.js';
import type { ReplacedVersionsByNode } from './staleSave.js';
import {
  isOldBuffer,
  keepsNoArrival,
  lackedChanges,
  nearestCandidate,
  type LackedChanges,
} from './staleSaveEvidence.js';

export interface OldBufferSave extends LackedChanges {
  readonly node: NodeId;
  readonly path: string;
  /** The version that the editor seems to have shown. */
  readonly opened: Uint8Array;
}

/**
 * With `isStrong`, a save that has only typed over the received changes doesn't count: the user may
 * just have decided a lost race in that way.
 */
export function findOldBuffer(
  { replica, dir }: { readonly replica: Replica; readonly dir: WorkDir },
  entry: TreeEntry,
  replaced: ReplacedVersionsByNode,
  isStrong: boolean,
): OldBufferSave | null {
  const { path, node } = entry;
  const earlier = replaced.get(node);
  if (earlier === undefined) return null;
  const saved = savedTextOf(dir, entry);
  if (saved === null) return null;
  const current = baseOfEntry(replica, entry)!;
  const openings = possibleOpenings(replica, earlier, entry, current, saved);
  const isRevert = openings.some(({ whole }) => whole.opened === whole.saved);
  const guess = nearestCandidate(openings);
  const nearest =
    guess !== undefined && isOldBuffer(guess)
      ? guess
      : openings.find((each) => isStrong && !isRevert && keepsNoArrival(each));
  if (nearest === undefined) return null;
  const { opened, current: received, saved: later } = nearest.whole;
  if (isStrong && mergeFile(path, { base: opened, earlier: received, later }).text === later)
    return null;
  return { node, path, opened: encodeText(opened, nearest.base.form), ...lackedChanges(nearest) };
}

/** The text on disk. Null if nobody has touched the file, or if it isn't text. */
export function savedTextOf(dir: WorkDir, entry: TreeEntry): string | null {
  const stat = orNull(() => dir.stat(entry.path));
  if (entry.base === null || stat?.kind !== 'file' || isUntouched(entry, stat)) return null;
  return orNull(() => textOnDisk(dir, entry.path))?.text ?? null;
}
