/**
 * A drop mark says that a commit takes back changes of another device, although the save looked like
 * an editor's old buffer. Both devices then list those lines, until a commit has the matching answer
 * mark. Like a claim mark (`claimMark.ts`), each is the salt of a control group without ops.
 *
 *   salt = 6 or 7 ‖ start of the worknode's id (7) ‖ start of the author's log id (4) ‖ seq (4, big-endian)
 */
import { fromHex, toHex } from '../bytes.js';
import type { LogId, NodeId } from './ids.js';
import { markedSalt, saltAfterMark } from './saltMarks.js';

const KINDS = ['dropped', 'answered'] as const;
const NODE_DIGITS = 14;
const LOG_DIGITS = 8;
const SEQ_DIGITS = 8;

/** In hex, as in the salt. It names the changes of one log on one worknode, from a seq on. */
export type DropKey = string;

export interface DropMark {
  readonly kind: (typeof KINDS)[number];
  readonly key: DropKey;
}

export function dropKey(node: NodeId, log: LogId, seq: number): DropKey {
  const number = seq.toString(16).padStart(SEQ_DIGITS, '0');
  return node.slice(0, NODE_DIGITS) + log.slice(0, LOG_DIGITS) + number;
}

export function partsOfDropKey(key: DropKey) {
  return {
    nodeStart: key.slice(0, NODE_DIGITS),
    logStart: key.slice(NODE_DIGITS, NODE_DIGITS + LOG_DIGITS),
    seq: Number.parseInt(key.slice(-SEQ_DIGITS), 16),
  };
}

export function isDropMark(mark: { readonly kind: string }): mark is DropMark {
  return KINDS.some((kind) => kind === mark.kind);
}

export function dropMarkSalt({ kind, key }: DropMark): Uint8Array {
  return markedSalt(kind, fromHex(key));
}

/** Null for a mark of another kind. */
export function dropMarkOf(salt: Uint8Array): DropMark | null {
  const kind = KINDS.find((each) => saltAfterMark(salt, each));
  return kind === undefined ? null : { kind, key: toHex(salt.subarray(1)) };
}
