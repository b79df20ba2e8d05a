/**
 * The undo of a decision writes all values of a field's conflict again (`history/inverseField.ts`).
 * They are listed with their first authors, or `mine` could take somebody else's value.
 */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { register } from '../../crdt/register.js';
import { pathKey, type FieldLoser, type ShownField } from '../../crdt/registry.js';
import { sameValue } from '../../crdt/value.js';
import { liveOpsExceptText } from '../../repo/fold/api.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isInRun } from '../history/autosaveRuns.js';
import { commitsUndoneBy, isUndo } from '../history/undoMessage.js';

export function withFirstAuthors(replica: Replica, node: NodeId, field: ShownField): ShownField {
  const firstStampOf = ({ at, value }: Pick<FieldLoser, 'at' | 'value'>): FieldLoser['at'] => {
    const commit = commitOfStamp(replica.history, at);
    const undone = commit === null ? [] : commitsUndoneBy(replica, commit);
    if (undone.length === 0) return at;
    const first = [...liveOpsExceptText(replica, node)].findLast(({ op, ref, at: time }) => {
      if (op.op !== 'field' || op.type !== register.number || time >= at) return false;
      if (pathKey(op.path) !== pathKey(field.path)) return false;
      if (isUndo(replica, ref) || undone.some((range) => isInRun(range, ref))) return false;
      const write = orNull(() => register.decode(op.arg, ref.log));
      return write !== null && sameValue(write.value, value);
    });
    return first?.at ?? at;
  };
  const losers = field.losers.map((loser) => ({ ...loser, at: firstStampOf(loser) }));
  // An undo that only brought back the shown value is that author's own choice.
  const isReopened = losers.some(({ at }, index) => at !== field.losers[index]!.at);
  return isReopened ? { ...field, at: firstStampOf(field), losers } : field;
}
