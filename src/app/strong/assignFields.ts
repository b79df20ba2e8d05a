/** Changes fields of a file at the level that the flags and `wn.yaml` ask for, as `wn set` does. */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { isOwned } from '../../repo/fold/api.js';
import { relativeKeys, setFields, type SetFieldsRequest } from '../../tree/commit/setFields.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { firstStrongOnlyField } from '../../tree/fields/owned.js';
import type { Schema } from '../../tree/fields/schema.js';
import { tokenFromFlagOrEnv } from '../claims/token.js';
import { raisedText } from '../anchors/settleFork.js';
import { notice, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { committerOf, type CommitLevelFlags } from './commitLevel.js';
import { catchUpWithRemotes } from '../remotes/catchUp.js';
import { ConsensusClient } from '../group/client.js';
import { hasVoidNotes } from '../workspace/voidRecord.js';
import { raiseTrustedNumbers } from './raiseNumbers.js';
import { decisionsReplacedBy } from './replacedDecisions.js';
import type { ReplacedDecision, WithReplacedDecisions } from '../results/replacedDecision.js';

export async function assignFields(
  context: Context,
  repository: Repository,
  request: SetFieldsRequest,
  flags: CommitLevelFlags,
): Promise<CommitOutcome & WithReplacedDecisions> {
  const { token, expect = [] } = flags;
  const cannotSplit = (): boolean =>
    expect.length > 0 || tokenFromFlagOrEnv(context, repository, token) === undefined;
  const strong =
    flags.strong === true ||
    needsGroupForFields(repository.work.schemaInForce(), request, cannotSplit);
  if (strong && takesOverCount(repository, request)) {
    await catchUpWithRemotes(context, repository, (flags.timeout ?? STRONG_TIMEOUT_MS) / 2);
  }
  if (strong && hasVoidNotes(repository.replica) && relativeKeys(request.assignments).size > 0) {
    const group = new ConsensusClient(context, repository);
    for (const number of await raiseTrustedNumbers(group, flags.timeout ?? STRONG_TIMEOUT_MS))
      await notice(context, raisedText(number));
  }
  const committer = committerOf(context, repository, {
    ...flags,
    strong,
    changedPath: request.path,
  });
  let replaced: readonly ReplacedDecision[] = [];
  const outcome = await setFields(repository.work, request, {
    change: (message, fill) =>
      committer.change(message, (draft) => {
        fill(draft);
        if (committer !== repository.own) replaced = decisionsReplacedBy(repository.work, request);
      }),
  });
  return outcome.strong === undefined ? outcome : { ...outcome, replaced };
}

/**
 * Fields that `wn.yaml` declares as strong need the group even without the flag. But a strong commit
 * would take over the counters and sets beside them, too. A commit under a claim needn't do that.
 */
export function needsGroupForFields(
  schema: Schema,
  { path, assignments }: SetFieldsRequest,
  cannotSplit: () => boolean,
): boolean {
  const isDeclared = (key: string): boolean => firstStrongOnlyField(schema, path, [key]) !== null;
  if (!assignments.some(({ key }) => isDeclared(key))) return false;
  return cannotSplit() || [...relativeKeys(assignments)].every(isDeclared);
}

/**
 * True if the change only counts or adds, in a field that ordinary commits have written so far. The
 * group doesn't know those commits, so it can't tell that this copy lacks some.
 */
function takesOverCount({ replica }: Repository, { path, assignments }: SetFieldsRequest): boolean {
  if (assignments.some(({ operator }) => operator === '=')) return false;
  const node = replica.view.entry(path)?.node;
  const strong = node === undefined ? null : replica.view.record(node).strong;
  return assignments.some(({ key }) => !isOwned(strong, [key]));
}
