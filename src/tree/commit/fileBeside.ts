/** Keeps one of a file's conflicting contents as a file of its own. */
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import type { Value } from '../../crdt/value.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { registerWriteOp } from '../fields/fieldOps.js';
import { isPrivateNode } from '../text/renderFile.js';
import { textOps } from '../text/textOps.js';
import { privateBitOp } from './recordPrivacy.js';

/** Adds a file beside the file `node`. */
export function addFileBeside(
  replica: Replica,
  draft: OpSink,
  node: NodeId,
  name: string,
  content: Value | undefined,
): void {
  const file = draft.create(replica.view.record(node).placed?.parent ?? replica.root, name, 'file');
  if (isPrivateNode(replica.view, node)) draft.add(privateBitOp(replica, file));
  const ops =
    typeof content === 'string'
      ? textOps(replica, file, [], diffToTextRuns('', content))
      : [
          registerWriteOp(replica, file, BODY_FIELD_PATH, content, undefined),
          registerWriteOp(replica, file, [ATTRIBUTE.format], 'whole', undefined),
        ];
  for (const op of ops) draft.add(op);
}
