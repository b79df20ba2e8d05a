/** The ops for a deleted file or folder that is back (`findReturned.ts`). */
import { ATTRIBUTE } from '../../core/model/op.js';
import { registerOverwriteOp } from '../fields/fieldOps.js';
import { foldersAbove, isDeleted } from './findReturned.js';
import type { ScannedItem } from '../scan/scan.js';
import { statSignatureOf, type TreeEntry } from '../snapshot/entry.js';
import { filesWithInvalidFields } from '../text/invalid.js';
import type { RecordState } from './record.js';

export function recordReturned(recording: RecordState, item: ScannedItem, former: TreeEntry): void {
  const { replica, dir, schema, draft, modes, revived } = recording;
  const { node, path, type } = former;
  // A new folder may have taken the old one's path. The two then show as one.
  const folders = [...foldersAbove(replica, node)].filter((each) => isDeleted(replica, each));
  for (const each of [...folders, node]) {
    if (!revived.has(each)) draft.add({ op: 'revive', node: each });
    revived.add(each);
  }
  if (type === 'folder') recording.folders.set(path, node);
  const { executable } = item.stat;
  const was =
    former.stamp?.executable ?? replica.view.attribute(node, ATTRIBUTE.executable) === true;
  if (type === 'file' && executable !== was)
    draft.add(registerOverwriteOp(replica, node, [ATTRIBUTE.executable], executable));
  // A copy may have lost its mode on the way, which must not open a private file on all devices.
  const isPrivate = former.privacy?.isPrivate === true;
  const privacy = { ...former.privacy, isPrivate, hasOwnMode: isPrivate };
  modes.addChange({ ...former, privacy }, item);
  recording.put.push({
    ...former,
    stamp: statSignatureOf(item.stat, recording.nowMs),
    invalid: type === 'file' && filesWithInvalidFields(dir, [path], schema).length > 0,
    privacy: modes.privacyOf(node, item),
  });
}
