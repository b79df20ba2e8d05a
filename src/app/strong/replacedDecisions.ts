/**
 * Finds the decisions that an assignment replaces. The group only checks that the copy has the earlier
 * decision, and a sync in the background may have brought it without the user's knowledge.
 */
import { showTime, stampTime } from '../../core/model/hlc.js';
import { pathKey } from '../../crdt/registry.js';
import type { WorkCopyWithoutCommit } from '../../tree/commit/edit.js';
import { equalFieldsOrUnset } from '../../tree/fields/field.js';
import { applyAssignments } from '../../tree/fields/assignments.js';
import { assignedFields, fieldHolder, type SetFieldsRequest } from '../../tree/commit/setFields.js';
import { deviceAndMember } from '../results/authorship.js';
import { fieldValueForJson } from '../results/operations.js';
import type { ReplacedDecision } from '../results/replacedDecision.js';

/** Call it with the plan, after `setFields` has accepted the request. Counting and adding replace nothing. */
export function decisionsReplacedBy(
  work: WorkCopyWithoutCommit,
  request: SetFieldsRequest,
): readonly ReplacedDecision[] {
  const { replica } = work;
  const assigned = request.assignments.filter(({ operator }) => operator === '=');
  if (assigned.length === 0) return [];
  const { node, path } = fieldHolder(work, request.path);
  const before = assignedFields(work, node, request);
  const { set } = applyAssignments(request.assignments, before, work.schema(), path, null);
  return [...before].flatMap(([field, old]) => {
    const decided = replica.view.record(node).strong?.fields.get(pathKey([field]));
    if (decided?.released !== null || old === 'unset') return [];
    if (!assigned.some(({ key }) => key === field) || equalFieldsOrUnset(old, set.get(field)))
      return [];
    const [value, time] = [fieldValueForJson(old.value), showTime(stampTime(decided.at))];
    return { field, value, ...deviceAndMember(replica, decided.author), time };
  });
}
