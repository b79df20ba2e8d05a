/**
 * The time and the worknodes of each small, live autosave, so that `wn log` sums up a run without
 * reading its commits. Readers fall back to the commit where a row lacks it.
 *
 *   block = (seq within the block u8, milliseconds u48, count u8, worknode…)*     under log and first seq
 */
import { bufferOf } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import type { LogNumber } from './records.js';
import { key, type Key, type Tables } from './tables.js';

export interface Autosave {
  readonly seq: number;
  readonly timeMs: number;
  /** True for the earlier commits of a large save. */
  readonly part: boolean;
  readonly nodes: readonly NodeId[];
}

const BLOCK_COMMITS = 32;
const NODES_MAX = 16;
const [HEAD_BYTES, NODE_BYTES] = [8, 16];

function blockKey(log: LogNumber, seq: number): Key {
  return key.autosaves(log, seq - (seq % BLOCK_COMMITS));
}

export function putAutosave(tables: Tables, log: LogNumber, save: Autosave): void {
  const { seq, timeMs, part, nodes } = save;
  if (part || nodes.length > NODES_MAX) return;
  const at = blockKey(log, seq);
  const before = tables.get(at) ?? [];
  const end = before.length;
  const block = Buffer.allocUnsafe(end + HEAD_BYTES + nodes.length * NODE_BYTES);
  block.set(before);
  block[end] = seq % BLOCK_COMMITS;
  block.writeUIntBE(timeMs, end + 1, 6);
  block[end + 7] = nodes.length;
  block.write(nodes.join(''), end + HEAD_BYTES, 'hex');
  tables.put(at, block);
}

/** Call this when a commit becomes void. */
export function forgetAutosave(tables: Tables, log: LogNumber, seq: number): void {
  tables.remove(blockKey(log, seq));
}

/** The autosaves in the block of `seq`, by seq. */
export function autosavesNear(tables: Tables, log: LogNumber, seq: number): Map<number, Autosave> {
  const saves = new Map<number, Autosave>();
  const block = bufferOf(tables.get(blockKey(log, seq)) ?? new Uint8Array());
  for (let at = 0; at < block.length;) {
    const own = seq - (seq % BLOCK_COMMITS) + block[at]!;
    const timeMs = block.readUIntBE(at + 1, 6);
    const end = at + HEAD_BYTES + block[at + 7]! * NODE_BYTES;
    const nodes: NodeId[] = [];
    for (at += HEAD_BYTES; at < end; at += NODE_BYTES)
      nodes.push(block.toString('hex', at, at + NODE_BYTES));
    saves.set(own, { seq: own, timeMs, part: false, nodes });
  }
  return saves;
}
