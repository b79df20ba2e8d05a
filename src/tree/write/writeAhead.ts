/**
 * Writes a file with fields that this copy knows of before their commits and entries have arrived.
 * The tree state records the file as a version of its worknode. So no commit takes it for a change,
 * and once the worknode arrives, `materialise` replaces the file or merges edits of it as usual.
 */
import type { NodeId } from '../../core/model/ids.js';
import { repositoryFinder } from '../../core/innerRepository.js';
import { encodeText } from '../../core/text/textForm.js';
import { followedTagName } from '../../repo/config/api.js';
import type { FieldOrUnset } from '../fields/field.js';
import { parentPath } from '../paths/names.js';
import { packBase, statSignatureOf, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { currentBase, fileHash, renderDocumentAtPath } from '../text/renderFile.js';
import { compareWithDisk } from './onDisk.js';
import type { WritePlanInput } from './plan.js';

export interface FileAhead {
  readonly node: NodeId;
  readonly path: string;
  /** These replace the fields that the copy has, if it has the worknode. */
  readonly fields: ReadonlyMap<string, FieldOrUnset>;
}

/** Call this within `WorkCopy.transact`. Returns false if another file or an edit is in the way. */
export async function writeAhead(
  { replica, dir }: Pick<WritePlanInput, 'replica' | 'dir'>,
  state: TreeState,
  { node, path, fields }: FileAhead,
): Promise<boolean> {
  const [known, over] = [state.entries.get(path), dir.stat(path)];
  const isFree =
    known === undefined
      ? over === null && state.pathOf(node) === null && state.entries.has(parentPath(path))
      : known.node === node && known.base !== null && compareWithDisk(dir, known).is === 'same';
  if (!isFree || repositoryFinder(dir)(path) || followedTagName(replica.config) !== null)
    return false;
  const current = currentBase(replica, node);
  const base = { ...current, fields: new Map([...current.fields, ...fields]) };
  const { text } = renderDocumentAtPath(replica.view.text(node), path, base.fields);
  const bytes = encodeText(text, base.form);
  const hash = fileHash(bytes);
  const entry: TreeEntry = {
    path,
    node,
    type: 'file',
    stamp: null,
    hash,
    base: packBase(base),
    invalid: false,
  };
  await replica.flush(null, [state.intentRecord([{ entry, hash }], [])]);
  const stamp = statSignatureOf(dir.write(path, bytes), replica.ports.clock.wallMs());
  await state.store(replica, [{ ...entry, stamp }]);
  return true;
}
