/** Commits the changes on disk, for `wn commit` and the library. */
import { restampFutureCommits } from '../../tree/commit/clockAhead.js';
import { pathsClashingInCommit } from '../../tree/conflicts/textClashes.js';
import { isAtOrBelow } from '../../tree/paths/names.js';
import { keptBackIn } from '../../tree/private/keptBack.js';
import { readPrivateRecord } from '../../tree/private/record.js';
import type { FoundSecret } from '../../tree/scan/secretCheck.js';
import { explainIgnored } from '../../tree/scan/whyIgnored.js';
import { statOf } from '../../tree/write/onDisk.js';
import { commitUnlessBranchSwitched, confirmBranchSwitch } from '../remotes/gitBranch.js';
import { untoldNotices } from '../findings/presentNotices.js';
import {
  commitResult,
  skippedPathsMessage,
  type CommitCommandResult,
} from '../results/committed.js';
import { mergeNotices } from '../results/notices.js';
import { committerOf, type CommitLevelFlags } from '../strong/commitLevel.js';
import { hasOpenSave } from '../strong/openSaves.js';
import { refreshConflictsFile } from '../trouble/conflictsFile.js';
import { recordLateMessage, undescribedFiles } from './lateMessage.js';
import { isGiven, withToldHolds } from '../workspace/toldHolds.js';
import { askAboutSaves } from './askAboutSaves.js';
import type { Context } from '../workspace/context.js';
import { withPendingHints } from '../strong/openCommits.js';
import type { Repository } from '../workspace/repository.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';
import { withDisputeHints } from '../../tree/conflicts/disputeHints.js';
import { listDisputes } from '../../tree/conflicts/disputes.js';
import { askAboutSecretsOnDisk } from '../workspace/secretQuestions.js';
import { type HeldPath, heldPath } from '../../tree/paths/holds.js';

export interface CommitFilesRequest extends CommitLevelFlags {
  /** As the user wrote them. Empty for all changes. */
  readonly paths: readonly string[];
  readonly message?: string | undefined;
  readonly force?: boolean;
  /** The paths that the user has typed with `--force`, without what a pattern matches. Their secrets go in. */
  readonly forced?: readonly string[];
  readonly allowsMassChange?: boolean;
  readonly trustsClock?: boolean;
}

/** Throws `fenced` under a claim that has ended, and `mass_change`. */
export async function commitFiles(
  context: Context,
  repository: Repository,
  request: CommitFilesRequest,
): Promise<Outcome<CommitCommandResult>> {
  const { message = null, force = false, allowsMassChange = false, trustsClock = false } = request;
  repository.existing(request.paths.filter((path) => !isSavedAndGone(repository, path)));
  const under = repository.under(request.paths);
  const remade = trustsClock ? await restampFutureCommits(repository.own, true) : 0;
  const changedPath = under?.length === 1 ? under[0] : undefined;
  const committer = committerOf(context, repository, { ...request, changedPath });
  // The scan and the reading of a file may each find a reason.
  const secrets = new Map<string, FoundSecret>();
  let unsynced: readonly string[] = [];
  const forced = (request.forced ?? []).map((path) => repository.path(path));

  if (!force && !allowsMassChange) await confirmBranchSwitch(context, repository, under);
  const options = {
    allowedSecrets: await askAboutSecretsOnDisk(context, repository.own, under, forced),
    ...(force ? {} : await askAboutSaves(context, repository, under, request.strong)),
    message,
    ...(under && { under }),
    force,
    named: true,
    unattended: !context.interactive && !allowsMassChange,
    onSecret: (secret: FoundSecret) => void secrets.set(secret.path, secret),
    onUnsynced: (paths: readonly string[]) => void (unsynced = paths),
  };
  const saved = message && !request.strong ? undescribedFiles(repository, under) : [];
  const committed = await commitUnlessBranchSwitched(repository, options, committer);
  const { commit } = committed;
  if (message && commit === null)
    await recordLateMessage(context, repository, message, saved, committed);
  const clashing =
    commit === null
      ? []
      : pathsClashingInCommit(repository.replica, { log: commit.log, seq: commit.header.seq });
  await refreshConflictsFile(repository);
  const ignored = under ? await ignoredAmong(repository, under, unsynced) : [];
  // The user hears again of a path that is kept back, after naming it.
  const named = under?.filter((path) => path !== '') ?? [];
  const keptBack = keptBackIn(readPrivateRecord(repository.replica.ports.storage), named);
  const untold = await untoldNotices(repository, ({ only }) => only !== 'exchange');
  const disputes = committed.refused.length === 0 ? [] : await listDisputes(repository.own);
  const { keptOut, ...held } = await withToldHolds(
    repository.replica,
    committed.refused,
    true,
    under,
  );
  const refused = await withPendingHints(repository, withDisputeHints(held.refused, disputes));
  const result = commitResult(
    { ...committed, refused, ...(remade > 0 && { remade }) },
    mergeNotices({ clashing, secrets: [...secrets.values()], ignored }, untold, {
      keptBack,
      keptOut,
    }),
  );
  const leftOut = new Set(refused.map(({ path }) => path));
  const unmet = ignored.filter(({ path }) => named.includes(path) && !isAtOrBelow(path, leftOut));
  // The user has asked for this very file, so it is no success that a rule keeps it out.
  for (const { path, why } of keptOut.filter((each) => isGiven(each, under)))
    unmet.push(heldPath('ignored', path, why));
  return partlyIf(result, skippedPathsMessage([...refused, ...unmet], result.unwritten ?? []));
}

/** A strong commit can still decide such a file, and an ordinary one can close its saves. */
function isSavedAndGone(repository: Repository, argument: string): boolean {
  const [{ replica }, path] = [repository, repository.path(argument)];
  return path !== '' && replica.view.entry(path) === null && hasOpenSave(replica, path);
}

/** The named paths that a rule ignores, and the `unsynced` files in the named folders. */
async function ignoredAmong(
  { replica, work }: Repository,
  named: readonly string[],
  unsynced: readonly string[],
): Promise<readonly HeldPath[]> {
  const uncommitted = named.filter(
    (path) => path !== '' && replica.view.entry(path) === null && statOf(work.dir, path) !== null,
  );
  const left = [...uncommitted, ...(named.includes('') ? [] : unsynced)];
  return left.length === 0 ? [] : explainIgnored(work.dir, await work.treeState(), left);
}
