/**
 * The undo of a decision writes all values of a field's conflict again (`history/inverseField.ts`).
 * So does a save with the versions of a hidden text (`commit/saveOverWhole.ts`). They are listed with
 * their first authors, or `mine` could take somebody else's value.
 */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { pathKey, type FieldLoser, type ShownField } from '../../crdt/registry.js';
import { sameValue } from '../../crdt/value.js';
import { liveOpsExceptText } from '../../repo/fold/api.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isInRun } from '../history/autosaveRuns.js';
import { commitsUndoneBy, isUndo } from '../history/undoMessage.js';
import { hasHadWholeText } from '../text/rewrites.js';
import { editsBeside, firstStampFinder } from '../text/versionAuthors.js';
import { isFileWithoutStrongState } from '../text/contentSides.js';
import { VersionAncestry } from '../commit/versionAncestry.js';

export function withFirstAuthors(replica: Replica, node: NodeId, field: ShownField): ShownField {
  const isBody = field.path[0] === ATTRIBUTE.body && hasHadWholeText(replica, node);
  const ofVersion = isBody && field.losers.length > 0 ? firstStampFinder(replica, node) : null;
  const firstStampOf = ({ at, value }: Pick<FieldLoser, 'at' | 'value'>): FieldLoser['at'] => {
    const commit = commitOfStamp(replica.history, at);
    const undone = commit === null ? [] : commitsUndoneBy(replica, commit);
    if (undone.length === 0) return ofVersion?.(at) ?? at;
    const first = [...liveOpsExceptText(replica, node)].findLast(({ op, ref, at: time }) => {
      if (op.op !== 'field' || op.type !== register.number || time >= at) return false;
      if (pathKey(op.path) !== pathKey(field.path)) return false;
      if (isUndo(replica, ref) || undone.some((range) => isInRun(range, ref))) return false;
      const write = orNull(() => register.decode(op.arg, ref.log));
      return write !== null && sameValue(write.value, value);
    });
    const written = first?.at ?? at;
    return ofVersion?.(written) ?? written;
  };
  const losers = field.losers.map((loser): FieldLoser => {
    const at = firstStampOf(loser);
    return { ...loser, at, ...(isBody && { alsoAt: editsBeside(replica, node, at) }) };
  });
  // An undo that only brought back the shown value is that author's own choice.
  const isReopened = losers.some(({ at }, index) => at !== field.losers[index]!.at);
  const listed = { ...field, losers, ...(isReopened && { at: firstStampOf(field) }) };
  const hasVersions = isBody && losers.length > 0 && isFileWithoutStrongState(replica, node);
  return hasVersions ? withStarts(replica, node, listed) : listed;
}

function withStarts(replica: Replica, node: NodeId, field: ShownField): ShownField {
  const ancestry = new VersionAncestry(replica, node, [field, ...field.losers]);
  const withStart = <Side extends FieldLoser>(side: Side): Side => {
    const start = ancestry.startOf(side);
    return start === null ? side : { ...side, startedAt: start.at };
  };
  return { ...withStart(field), losers: field.losers.map(withStart) };
}
