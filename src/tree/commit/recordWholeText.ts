/** Records an edit of a text that is stored as one value, because the group has decided it at some time. */
import type { NodeId } from '../../core/model/ids.js';
import type { TextOpId } from '../../crdt/text/op.js';
import { mergeAsCommit } from '../race/textPlaces.js';
import { choicesByEdit } from '../race/wholeTextPlaces.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { baseOfEntry, type EditedVersion } from '../text/editedBase.js';
import { lastTextOnDisk } from '../text/renderFile.js';
import { wholeTextOps } from '../text/wholeTextWrites.js';
import type { RecordState } from './record.js';

export function writeWholeText(
  recording: RecordState,
  node: NodeId,
  from: TreeEntry | null,
  opened: EditedVersion,
  saved: string,
): void {
  const { replica, draft, options } = recording;
  const putBack = opened.isLate ? withArrivals(recording, from!, opened.text, saved) : null;
  if (putBack !== null) recording.late.push(from!.path);
  const { text, heads } = putBack ?? { text: saved, heads: opened.base.heads };
  const decidesAll = options.restored?.isDecision === true;
  for (const op of wholeTextOps(replica, node, text, heads, decidesAll)) draft.add(op);
  const choices = options.restored ? null : choicesByEdit(replica, node, opened.text, saved);
  if (choices !== null && !draft.whole) recording.choices.set(node, choices);
}

/**
 * Merges a save from an old buffer with the version that it has overwritten, because whole texts don't
 * merge by themselves. Null if both changed one place. The save then becomes a conflict.
 */
function withArrivals(
  { replica, schema }: RecordState,
  from: TreeEntry,
  opened: string,
  saved: string,
): { readonly text: string; readonly heads: readonly TextOpId[] } | null {
  const overwritten = baseOfEntry(replica, from)!;
  const earlier = lastTextOnDisk(replica, from, overwritten);
  if (earlier === null) return null;
  const merged = mergeAsCommit(from.path, schema, { base: opened, earlier, later: saved });
  return merged.clashes.length > 0 ? null : { text: merged.text, heads: overwritten.heads };
}
