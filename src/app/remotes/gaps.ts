/**
 * Finds what an exchange has left undone although no connection failed: what this copy lacks, and
 * which of its work the others don't accept. `join`, `clone`, `sync`, `push` and `pull` exit with 0
 * only without such a gap.
 */
import { DENY_MESSAGES } from '../../caps/reasons.js';
import { isTicketCap } from '../../caps/cap.js';
import type { Ticket } from '../../caps/ticket.js';
import { EXIT, adviceText, joinHints, type ExitCode, type WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { Phrase, say, printText, type UserText, type Invocation } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { UnreadFile } from '../../sync/storage/exchangeFiles.js';
import { quarantineOf } from '../../tree/history/adoptions.js';
import { capsEverGranted, whyNotInForce } from '../results/capabilities.js';
import { commitsWaitingForTime, futureCommitWarnings } from '../results/clocks.js';
import { countWithNoun } from '../results/counted.js';
import { ACCEPT_LOSS } from '../results/damage.js';
import { MISSING_KEY_HINT } from './lag.js';
import { isDeviceRefused } from './refusals.js';
import { commitWaits } from './waitingCommits.js';
import { howMemberGetsRight } from '../../repo/rights/api.js';

export type GapKind =
  /** Files of a storage are damaged, or need others that are missing. */
  | 'files'
  /** Files of a storage are encrypted with a key that this device lacks. */
  | 'key'
  /** Commits of others haven't arrived, or have arrived and don't show yet. */
  | 'commits'
  /** The content of commits or files hasn't arrived. */
  | 'content'
  /** A remote has no room for files from here. */
  | 'room'
  /** No other copy has the content of files from here, because the remotes leave their folders out. */
  | 'lone'
  /** Commits wait for their time, here or at a remote. */
  | 'clock'
  /** Commits from here wait at a remote for a decision of the group. */
  | 'decision'
  /** Commits need a newer wn. */
  | 'version'
  /**
   * A revocation has made changes of this device void. Only the sync that brings the revocation has
   * this gap, and not if another grant still gives the device the right.
   */
  | 'void'
  /** This device's right has ended, or a host has refused it. */
  | 'right';

export interface Gap {
  readonly kind: GapKind;
  /** Says what happened and what to type. */
  readonly message: UserText;
  /** Present if the gap concerns one remote. */
  readonly remote?: string;
}

export interface WithGaps {
  /** Present if the copy isn't whole, or its work wasn't accepted. */
  readonly gaps?: readonly Gap[];
}

export const GAPS_SHAPE = 'gaps?: [{kind, message, remote?}]';

export function withGaps(gaps: readonly Gap[]): WithGaps {
  return gaps.length === 0 ? {} : { gaps };
}

/** One line for people. Null without gaps. */
export function gapsText(gaps: readonly Gap[] = []): UserText | null {
  if (gaps.length === 0) return null;
  const safe = gaps.some(concernsOwnWork)
    ? 'your work is safe in this copy'
    : 'this copy isn’t whole yet; what has arrived is kept';
  return joinHints(safe, ...gaps.map(({ message }) => message));
}

/** A message that begins with its remote's name. A list by remote shows `text` alone. */
export class AboutRemote extends Phrase {
  constructor(
    private readonly remote: string,
    readonly text: UserText,
  ) {
    super();
  }

  print(invocation: Invocation): string {
    return `${this.remote}: ${printText(this.text, invocation)}`;
  }
}

/** The notes that no gap repeats. */
export function withoutGapNotes(
  notes: readonly UserText[],
  gaps: readonly Gap[] = [],
): readonly UserText[] {
  return notes.filter(
    (note) => !gaps.some(({ message }) => printText(message) === printText(note)),
  );
}

/** An ended right has the exit code of a host's refusal, whichever kind of remote brought the news. */
export function exitCodeOfGaps(gaps: readonly Gap[] = []): ExitCode {
  return gaps.some(({ kind }) => kind === 'right') ? EXIT.denied : EXIT.partly;
}

/** True if a later sync is likely to close the gap. Missing content may be on one device alone. */
export function mayCloseByItself(gap: Gap): boolean {
  return !concernsOwnWork(gap) && gap.kind !== 'version' && gap.kind !== 'content';
}

function concernsOwnWork({ kind }: Gap): boolean {
  return kind === 'right' || kind === 'void' || kind === 'room' || kind === 'lone';
}

const SYNC_ELSEWHERE = say`run ${elsewhere(wn('sync'))} on the other devices, then here`;

const NO_HISTORY = say`none of the workspace’s history has arrived; run ${elsewhere(wn('sync'))} on a device that has it, then here`;

const STORAGE_GAP_HINT = say`if another program carries its files, wait for that; otherwise ${SYNC_ELSEWHERE}`;

/** The gaps that the unread files of a storage leave. */
export function gapsOfStorage(
  { author, history }: Replica,
  remote: string,
  unread: readonly UnreadFile[],
): readonly Gap[] {
  // A device that is only joining can't know what the others have, so it must not give data up.
  const hasWritten = author.log !== null && history.log(author.log) !== null;
  const lastResort = hasWritten ? say`; if no device has the data: ${ACCEPT_LOSS}` : '';
  const gapOf = (
    why: UnreadFile['why'],
    kind: GapKind,
    text: (first: string) => UserText,
  ): Gap[] => {
    const files = unread.filter((file) => file.why === why);
    const count = countWithNoun(files.length, 'file');
    return files.slice(0, 1).map(({ name }) => {
      return { kind, remote, message: new AboutRemote(remote, say`${count} there ${text(name)}`) };
    });
  };
  return [
    ...gapOf('locked', 'key', () => say`can’t be read without a newer key; ${MISSING_KEY_HINT}`),
    ...gapOf(
      'damaged',
      'files',
      (first) =>
        say`can’t be opened: not whole yet, damaged or swapped (${first}); ${STORAGE_GAP_HINT}${lastResort}`,
    ),
    ...gapOf(
      'missing',
      'files',
      () => say`can’t be used, because files are missing; ${STORAGE_GAP_HINT}`,
    ),
  ];
}

/** An anchor that follows the leader learns of each decision a moment after the device that asked. */
export function gapOfLag(remote: string, commits: number): Gap {
  const message = say`${remote} holds back ${countWithNoun(commits, 'commit')} from here until it learns of the group’s newest decisions; that usually takes a moment; to check: ${wn('doctor')}`;
  return { kind: 'decision', remote, message };
}

/** What this copy stores but can't show. `missing` says which content is missing. */
export function gapsOfCopy(replica: Replica, missing: readonly UserText[]): readonly Gap[] {
  const isEmpty = replica.genesis === null && replica.view.waiting().pending === 0;
  return [
    ...gapsOfKind('commits', isEmpty ? [NO_HISTORY] : []),
    // Otherwise a revoked device that is gone could fail every sync.
    ...commitWaits(replica)
      .filter(({ isAbandoned }) => !isAbandoned)
      .map((wait) => ({ kind: GAP_OF_WAIT[wait.kind], message: adviceText(wait) })),
    ...gapsOfKind('content', missing),
  ];
}

const GAP_OF_WAIT = {
  future_commits: 'clock',
  pending: 'commits',
  needs_newer_wn: 'version',
} as const;

/** This device's commits that no exchange sends, because their time hasn't come. */
export function gapsOfUnsentCommits(replica: Replica): readonly Gap[] {
  const own = commitsWaitingForTime(replica).early.filter(
    ({ device }) => device === replica.device,
  );
  return gapsOfKind('clock', futureCommitWarnings(replica, own));
}

/** Call this before the new device's first commit, which carries the ticket's capability too. */
export function gapsOfInvitation({ authority }: Replica, { caps }: Ticket): readonly Gap[] {
  // The holder of a ticket can pass it on without a commit, so only the device's ticket counts.
  const issued = caps[caps.findLastIndex(({ cap }) => !isTicketCap(cap)) + 1];
  if (issued === undefined || authority.signedCap(issued.id) !== null) return [];
  return gapsOfKind('commits', [
    say`commits from before the ticket was made haven’t arrived; run ${elsewhere(wn('sync'))} on the device that made it, then here`,
  ]);
}

/**
 * A storage or mailbox takes the commits of any device, so this copy checks its own right. A device
 * that has revoked itself still has to send that news.
 */
export function gapsOfRight(replica: Replica): readonly Gap[] {
  const { authority, author, device, history, ports } = replica;
  if (authority.genesis() === null) return [];
  if (authority.actingCap(device, ports.clock.wallMs()) !== null) return [];
  const caps = [...capsEverGranted(replica, device), ...(author.joining?.caps.slice(-1) ?? [])];
  const reasons = caps.map((cap) => whyNotInForce(replica, cap));
  const isRevoked = reasons.includes(DENY_MESSAGES.revoked);
  if (reasons.includes(null) || !(isRevoked || reasons.includes(DENY_MESSAGES.expired))) return [];
  const hasLeft = caps.some(({ id }) => {
    const chain = authority.chainOf(id);
    const revocation = chain && authority.revocations.of(chain, null);
    return revocation !== null && history.log(revocation.at.log)?.dev === device;
  });
  const message = say`this device’s right ${isRevoked ? 'was revoked' : 'has expired'}, so the others accept no new work from it; ${
    howMemberGetsRight(replica) ??
    say`ask a member for a new ticket (${elsewhere(wn('invite'))}), and run here: ${wn('join', ['TICKET'])}`
  }`;
  return hasLeft ? [] : gapsOfKind('right', [message]);
}

/** For a caller that goes on after a remote's failure. Empty unless that host has refused this device. */
export function gapsOfRefusal(remote: string, error: WnError | null): readonly Gap[] {
  if (error === null || !isDeviceRefused(error)) return [];
  const message = joinHints(`${remote} refuses this device`, error.wording.hint);
  return [{ kind: 'right', remote, message }];
}

/** This copy's changes that a revocation has made void, and that no member has adopted. */
export function gapsOfVoidChanges(replica: Replica): readonly Gap[] {
  const { length } = quarantineOf(replica).waiting.filter(({ log }) => log === replica.author.log);
  const message = say`no copy accepts ${countWithNoun(length, 'change')} made here with a revoked right; a member can adopt such work; see: ${wn('quarantine list')}`;
  return gapsOfKind('void', length > 0 ? [message] : []);
}

export function gapsOfKind(kind: GapKind, messages: readonly UserText[]): readonly Gap[] {
  return messages.map((message) => ({ kind, message }));
}
