/** Recorded editing sessions, converted to ops of one document without commits. */
import type { TextOpId, TextRun, TextOp } from '../../../src/crdt/text/op.js';
import type { Trace, Transaction } from '../../support/traces.js';

/** In the order of agents: if two insert at the same position, the smaller one comes first. */
export function logOf(agent: number): string {
  return agent.toString(16).padStart(32, '0');
}

/** Makes an op for each transaction. Without parents, the op is based on the previous one. */
export function opsOf(trace: Trace): TextOp[] {
  const ops: TextOp[] = [];
  const headOf = (txn: number): TextOpId => ops[txn]!;
  trace.txns.forEach((txn, i) => {
    const { parents, agent = 0 } = txn;
    ops.push({
      log: logOf(agent),
      seq: i,
      index: 0,
      base: (parents ?? (i === 0 ? [] : [i - 1]))
        .map(headOf)
        .map(({ log, seq, index }) => ({ log, seq, index })),
      runs: runsOf(txn),
      live: true,
    });
  });
  return ops;
}

/** Deletions and insertions in their original order. */
export function runsOf({ patches }: Transaction): readonly TextRun[] {
  return patches.flatMap(([pos, deleted, inserted]): TextRun[] => [
    ...(deleted > 0 ? [[pos, deleted] as const] : []),
    ...(inserted === '' ? [] : [[pos, inserted] as const]),
  ]);
}
