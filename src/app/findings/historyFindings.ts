/**
 * What a copy's logs show: rights that end, commits that don't count, and requests without an
 * answer. Needs no files, so an anchor has these findings, too.
 */
import { longMessageAdvice } from '../../repo/upkeep/api.js';
import { adviceText, type Advice } from '../../core/errors.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { hlcMs, showTime, showWallTime } from '../../core/model/hlc.js';
import { elsewhere, shell, wn } from '../../core/hints/commandLine.js';
import { named, say, type UserText } from '../../core/phrase.js';
import { capAllowsFileChanges } from '../../repo/author.js';
import type { Replica } from '../../repo/replica.js';
import { contestedTags } from '../../repo/tags/api.js';
import { recentlyTakenOut } from '../../tree/history/takenOut.js';
import { countPendingRequests, localGroupSummary, type GroupSummary } from '../group/summary.js';
import { commitWaits, type CommitWait } from '../remotes/waitingCommits.js';
import { shortTime } from '../results/authorship.js';
import { commitsWaitingForTime } from '../results/clocks.js';
import { countWithNoun } from '../results/counted.js';
import { damageOfCopy, damageOfStorages } from '../results/damage.js';
import {
  countRecentQuarantine,
  quarantineAdvice,
  takenOutResult,
  takenOutTexts,
} from '../results/quarantined.js';
import { incompleteCommitIds, incompleteCommitsAdvice } from '../results/refusedCommits.js';
import { rivalsAdvice, tagResult } from '../results/tag.js';
import { FORKED_REPAIR, FORKED_TEXT, isForked } from '../workspace/ledgerForks.js';
import { lastEnd } from '../results/grantEnd.js';
import { finding, findingOfAdvice, type CopyFinding } from './finding.js';
import { readVoidStatus, voidFindings, type VoidStatus } from './voidFindings.js';
import { howMemberGetsRight } from '../../repo/rights/api.js';

/** The subject of findings about this device's own right. */
export const THIS_DEVICE = 'this device';

export const CORRECT_CLOCK = say`correct the wrong clock (on Linux: ${shell`timedatectl set-ntp true`}), then run in each copy on that machine: ${shell`${elsewhere(wn('commit'))} && ${elsewhere(wn('sync'))}`}`;
const RIGHT_WARNING_MS = 2 * 86_400_000;

export interface HistoryStatus {
  /** False if no right of this device lets it change anything. */
  readonly mayCommit: boolean;
  /** When this device's right to commit expires. Null if it never does, or the device has none. */
  readonly mayCommitUntil: string | null;
  /** False without any right. Other members then refuse this device. */
  readonly mayRead: boolean;
  readonly mayReadUntil: string | null;
  /** Commits that are stored without their content. Absent if there are none. */
  readonly incompleteCommits?: readonly string[];
  /** The number of commits that don't apply yet: dated in the future, or missing earlier commits. */
  readonly pending: number;
  /** Warnings of commits that are ahead of this clock, or of a decision that their author had seen. */
  readonly early?: readonly UserText[];
  /** Commits that need a newer wn. */
  readonly held: number;
  /** The consensus group, according to local data. Null until any history has arrived. */
  readonly group: GroupSummary | null;
  /** The number of strong requests without an answer. They may still be accepted. */
  readonly unsettled: number;
  /** What a recovery has made void. Absent unless somebody must act. */
  readonly void?: VoidStatus;
}

export async function readHistoryStatus(replica: Replica): Promise<HistoryStatus> {
  const { mayChange, held } = replica.author;
  const incompleteCommits = incompleteCommitIds(replica);
  const voided = await readVoidStatus(replica);
  return {
    mayCommit: mayChange,
    mayCommitUntil: lastEnd(held.filter(capAllowsFileChanges)),
    mayRead: held.length > 0,
    mayReadUntil: lastEnd(held),
    ...(incompleteCommits.length > 0 && { incompleteCommits }),
    ...waitingIn(replica),
    group: await localGroupSummary(replica),
    unsettled: await countPendingRequests(replica),
    ...(voided !== null && { void: voided }),
  };
}

function waitingIn(replica: Replica): Pick<HistoryStatus, 'pending' | 'held' | 'early'> {
  const { pending, held } = replica.view.waiting();
  if (pending === 0) return { pending, held };
  const early = commitWaits(replica)
    .filter(({ kind, isUnexplained }) => kind !== 'needs_newer_wn' && isUnexplained !== true)
    .map(adviceText);
  const { remade } = commitsWaitingForTime(replica);
  return { pending: pending - remade, held, ...(early.length > 0 && { early }) };
}

/** `showTimeAs` formats the times that people read. */
export function historyFindings(
  replica: Replica,
  status: HistoryStatus,
  showTimeAs: (iso: string) => string = shortTime,
): readonly CopyFinding[] {
  const { incompleteCommits, group, unsettled } = status;
  const found = [...rightFindings(replica, status, showTimeAs), ...lossFindings(replica)];
  // `wn fsck` and readers only name suspects. The next sync records which of them are lost.
  if (
    replica.knownDamage.hasSuspects &&
    !found.some(({ kind, holdsWork }) => kind === 'damaged' && holdsWork)
  ) {
    const repair = say`${wn('sync')} heals what it can; for details: ${wn('fsck')}`;
    found.push(finding('damaged', { message: 'wn has found damaged data in this copy', repair }));
  }
  const longMessage = longMessageAdvice(replica);
  if (longMessage !== null) found.push(finding('damaged', longMessage));
  if (group === null) {
    const message = 'the history of the workspace hasn’t arrived yet';
    found.push(finding('no_history', { message, repair: say`to fetch it: ${wn('sync')}` }));
  }
  for (const lacking of incompleteCommitsAdvice(incompleteCommits))
    found.push(findingOfAdvice('incomplete_commits', lacking));

  for (const subject of group?.rightless ?? []) {
    const message = say`${named(subject)} is still a voter on strong commits, though its right has ended`;
    // The only voter can't be removed, and its repair depends on what it is.
    const repair = group?.voters === 1 ? wn('anchors status') : wn('anchors remove', [subject]);
    found.push(
      finding('rightless_voter', { subject, message, repair, line: say`${message}: ${repair}` }),
    );
  }
  found.push(...voidFindings(status.void ?? null));
  found.push(...commitWaits(replica).map(waitFinding), ...clockFindings(replica, showTimeAs));
  if (unsettled > 0) {
    const message = `${countWithNoun(unsettled, 'strong request')} without an answer`;
    const repair = wn('commit', { resume: true });
    const line = say`${message}; to send it again: ${repair}; to drop it: ${wn('commit', { drop: true })}`;
    found.push(finding('unsettled', { message, repair, line }));
  }
  found.push(...quarantineFindings(replica));
  for (const tag of contestedTags(replica))
    for (const rivals of rivalsAdvice(tagResult(replica, tag)))
      found.push(findingOfAdvice('contested_tag', rivals, '', tag.name));
  return found;
}

/** The known losses of this copy and its storages. `wn fsck` lists exactly these. */
export function lossFindings(replica: Replica): readonly CopyFinding[] {
  return [
    ...damageOfCopy(replica).map(({ message, repair }) => finding('damaged', { message, repair })),
    // This copy is whole, and its syncs go on.
    ...damageOfStorages(replica).map((each) => ({ ...finding('damaged', each), holdsWork: false })),
    ...(isForked(replica) ? [forkFinding()] : []),
  ];
}

export function forkFinding(): CopyFinding {
  const wording = { subject: 'the decisions', message: FORKED_TEXT, repair: FORKED_REPAIR };
  return finding('forked_decisions', wording);
}

function quarantineFindings(replica: Replica): readonly CopyFinding[] {
  const takenOut = recentlyTakenOut(replica);
  const found = (advice: Advice): CopyFinding => findingOfAdvice('quarantined', advice);
  if (takenOut !== null) return takenOutTexts(takenOutResult(replica, takenOut)).map(found);
  const count = countRecentQuarantine(replica);
  return count === 0 ? [] : [found(quarantineAdvice(count))];
}

function rightFindings(
  replica: Replica,
  { mayCommit, mayCommitUntil, mayRead, mayReadUntil }: HistoryStatus,
  showTimeAs: (iso: string) => string,
): readonly CopyFinding[] {
  const subject = THIS_DEVICE;
  if (!mayRead) {
    return [
      finding('right_ended', {
        subject,
        message: 'the right of this device has ended',
        repair:
          howMemberGetsRight(replica) ??
          say`ask a member for a ticket (${elsewhere(wn('invite'))}), then run here: ${wn('join', ['TICKET'])}, then ${wn('sync')}`,
        line: say`this device can’t commit here any more, because its right has ended; ask for a new one: ${wn('request')}`,
      }),
    ];
  }
  const [what, until] = mayCommit ? ['commit', mayCommitUntil] : ['read', mayReadUntil];
  if (until === null || Date.parse(until) >= replica.ports.clock.wallMs() + RIGHT_WARNING_MS)
    return [];
  const message = `this device may ${what} here until ${showTimeAs(until)}`;
  const repair = say`to go on, ask for a new right in time: ${wn('request')}`;
  return [finding('right_ends', { subject, message, repair })];
}

function waitFinding({
  kind,
  author,
  isUnexplained,
  isAbandoned,
  ...advice
}: CommitWait): CopyFinding {
  const found = findingOfAdvice(kind, advice, wn('sync'));
  const byAuthor = author && {
    subject: author.name,
    message: say`${named(author.name)} made ${countWithNoun(author.commits, 'commit')} with a time that is still in the future here`,
    repair: CORRECT_CLOCK,
  };
  return {
    ...found,
    ...byAuthor,
    ...(isUnexplained && { line: found.message }),
    ...(isAbandoned && { level: 'warning' }),
  };
}

/** No commit can follow one of this copy's own that is dated in the future. */
function clockFindings(
  { author, history, ports }: Replica,
  showTimeAs: (iso: string) => string,
): readonly CopyFinding[] {
  const own = author.log === null ? null : history.log(author.log);
  const nowMs = ports.clock.wallMs();
  if (own === null || own.folded < own.stored.seq) return [];
  if (hlcMs(own.stored.lastTime) <= nowMs + CLOCK_AHEAD_MAX_MS) return [];
  const newest = showTimeAs(showTime(own.stored.lastTime));
  const message = `this copy’s newest commit is from ${newest}, but this clock says ${showTimeAs(showWallTime(nowMs))}`;
  const repair = say`correct this clock; if it is right, run: ${shell`${wn('commit', { 'trust-clock': true })} && ${wn('sync')}`}`;
  return [finding('clock_behind', { message, repair })];
}
