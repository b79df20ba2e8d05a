/**
 * The moves of all tags are ops on the root. The index lists each also under an id of its tag, which no
 * worknode has. So one tag is found without reading the moves of all others.
 */
import { fromHex } from '../../core/bytes.js';
import { hashEncodedHex } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { isTagOp, type Op } from '../../core/model/op.js';

export function indexIdOfTag(root: NodeId, name: string): NodeId {
  return hashEncodedHex('wn/tag-moves/1', [fromHex(root), name]).slice(0, 32);
}

/** Null unless the op begins like a move (`tags/format.ts`). Readers check the rest. */
export function indexIdOfMove(op: Op): NodeId | null {
  if (!isTagOp(op) || !Array.isArray(op.arg)) return null;
  const [name] = op.arg as readonly unknown[];
  return typeof name === 'string' ? indexIdOfTag(op.node, name) : null;
}
