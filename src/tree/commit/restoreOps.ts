/** A restore goes back to earlier contents. It decides no conflict, so the rivals' versions stay listed. */
import { stampLog } from '../../core/model/hlc.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import { sameValue } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import { makeFieldOp } from '../fields/fieldOps.js';
import { writeWithLatestDate } from '../fields/latestDate.js';
import { markedWith } from '../text/textOps.js';
import { type RecordState } from './record.js';

/** Adds the ops that change a file's text, content or fields. In a restore, they leave conflicts open. */
export function addEditOps({ replica, draft, options }: RecordState, ops: readonly Op[]): void {
  const isRestore =
    options.restored !== undefined && options.restored.isDecision !== true && !draft.whole;
  for (const op of isRestore ? markedWith({ isRestore }, ops) : ops)
    draft.add(isRestore ? sparingRivals(replica, op) : op);
}

function sparingRivals(replica: Replica, op: Op): Op {
  if (op.op !== 'field' || op.type !== register.number) return op;
  const { node, path } = op;
  if (typeof path[0] === 'number' && path[0] !== ATTRIBUTE.body) return op;
  const state = fieldState(replica.view.record(node).fields, path, register);
  const { entries } = state;
  if (register.losers(state).length === 0) return op;
  if (writeWithLatestDate(replica, node, path, entries) !== null) return op;
  const own = replica.author.writingLog();
  const { replaces, value } = register.decode(op.arg, own);
  const rivals = entries.filter(
    (each) => stampLog(each.at) !== own && !sameValue(each.value, value),
  );
  const rest = replaces.filter((at) => !rivals.some((rival) => rival.at === at));
  return makeFieldOp(replica, node, path, register, { replaces: rest, value });
}
