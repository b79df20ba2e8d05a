/** Says who has made a commit on a trigger's paths, and how long the trigger waits for more. */
import { openLedger } from '../../app/workspace/ledger.js';
import { decodeEntryData } from '../../consensus/strong/entry.js';
import { parseSignedRequest } from '../../consensus/strong/request.js';
import { claimMarksOf } from '../../core/model/claimMark.js';
import type { NodeId } from '../../core/model/ids.js';
import { hasSaltMark } from '../../core/model/saltMarks.js';
import {
  AUTOSAVE_MESSAGE,
  commitsOfChange,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isAutosave } from '../../tree/history/autosaveRuns.js';
import { areOnlyJobFiles } from '../../tree/history/jobRecords.js';
import { TRIGGER_QUIET_MS, TRIGGER_WAIT_MS_MAX } from '../model/limits.js';
import type { WatchedCommit } from './changes.js';
import { orNull } from '../../core/errors.js';
import { LOCK_FILE } from '../../tree/follow/moveRecord.js';
import { RELEASE_MARKS } from '../../tree/commit/exactFiles.js';

/** True for outputs, releases, and what a command has committed under the claim on its job. Any writer can forge this. */
export async function isMadeByJob(replica: Replica, { ref }: WatchedCommit): Promise<boolean> {
  const { history, fold } = replica;
  const isJob = (node: NodeId | undefined): boolean =>
    node !== undefined && areOnlyJobFiles(replica, [node]);
  if (typeof ref === 'number') {
    if (onlyCreatesLockFile(replica, ref)) return true;
    const { data } = (await openLedger(replica)).latestProof(ref).entry;
    // A purge may have replaced the request.
    const { expects = [] } =
      orNull(() => parseSignedRequest(decodeEntryData(data).signed).request) ?? {};
    return expects.some((each) => each.expect === 'token' && isJob(each.node));
  }
  return commitsOfChange(history, ref).some((part) => {
    const commit = history.commit(part);
    const groups = fold.groups.of(commit);
    return (
      hasSaltMark(groups, 'outputs', ...RELEASE_MARKS) ||
      claimMarksOf(commit, groups).some(
        ({ kind, key }) => kind === 'change' && isJob(fold.claims.claim(key)?.node),
      )
    );
  });
}

/** The first release makes that file, before it has a claim. */
function onlyCreatesLockFile({ view, strong }: Replica, index: number): boolean {
  const lock = view.entry(LOCK_FILE)?.node;
  if (lock === undefined || view.record(lock).strong?.created?.index !== index) return false;
  return strong.history.commit(index).writes.every(({ node }) => node === lock);
}

/** The time at which the burst of these commits counts as over. They are sorted by time. */
export function endOfBurstMs(
  replica: Replica,
  commits: readonly WatchedCommit[],
  now: Frontier,
): number {
  const [first] = commits;
  if (first === undefined) return 0;
  let endMs = 0;
  // A message often follows its changes: after autosaves, and after a strong commit.
  const searchedFrom = new Map<string, number>();
  for (const { ref, timeMs } of commits) {
    const isStrong = typeof ref === 'number';
    const quietMs =
      !isStrong && isAutosave(replica, ref) ? TRIGGER_QUIET_MS.autosave : TRIGGER_QUIET_MS.other;
    endMs = Math.max(endMs, timeMs + quietMs);
    if (isStrong && replica.strong.history.messageCommit(ref) !== null) return 0;
    if (!isStrong) searchedFrom.getOrInsert(ref.log, ref.seq);
  }
  for (const [log, from] of searchedFrom)
    for (let seq = now.get(log)!; seq >= from; seq--)
      if (hasTypedMessage(replica, { log, seq })) return 0;
  return Math.min(endMs, first.timeMs + TRIGGER_WAIT_MS_MAX);
}

function hasTypedMessage({ history, fold }: Replica, ref: CommitRef): boolean {
  return fold.groups
    .messagesAt(history, ref)
    .some((message) => !!message && message !== AUTOSAVE_MESSAGE);
}
