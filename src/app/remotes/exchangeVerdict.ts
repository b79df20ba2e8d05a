/**
 * Judges whether an exchange has done what its caller needs. A working connection isn't enough: the
 * remote may have refused commits, held them back, or had no room. Every excuse for a remote is here.
 */
import { WnError, joinHints } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { isRetryable } from '../../core/retry.js';
import type { Config } from '../../repo/config/api.js';
import { isWnUrl } from './connect/address.js';
import type { Gap } from './gaps.js';

/** Results list refused commits apart from their gaps, so `Gap` lacks these two kinds. */
export type RemoteGap =
  | Gap
  | { readonly kind: 'refusedHere' | 'refusedThere'; readonly message: UserText };

export type RemoteResultState =
  | { readonly is: 'done' | 'mailed' }
  | { readonly is: 'incomplete'; readonly gaps: readonly RemoteGap[] }
  /** Another remote can make up for one that is away, but never for a refusal. */
  | { readonly is: 'refused' | 'away'; readonly error: WnError };

/** The state of one remote, with the facts that its excuses depend on. */
export interface RemoteStanding {
  readonly name: string;
  readonly state: RemoteResultState;
  readonly wasEverReached: boolean;
  /** The time since the last successful exchange with a remote that has failed now. */
  readonly sinceLastSyncMs?: number;
  /** True if the remote is known to have all decisions that this copy has. */
  readonly hasAllDecisions?: boolean;
}

/** `bestEffort` needs only an answer. It is for callers that promise nothing, or check the effect. */
export type ExchangeNeed = 'everything' | 'commitsAccepted' | 'fetched' | 'bestEffort';

const GAP_COUNTS: Record<ExchangeNeed, (gap: RemoteGap) => boolean> = {
  everything: () => true,
  commitsAccepted: ({ kind }) => kind === 'refusedThere' || kind === 'clock' || kind === 'decision',
  fetched: ({ kind }) => kind === 'refusedHere' || kind === 'files' || kind === 'key',
  bestEffort: () => false,
};

export interface ExchangeTolerance {
  /** Set unless the user has named the remotes. One learned remote then makes up for the others. */
  readonly withFailover?: boolean;
  /** No remote makes up for a failed one, unless most anchors have answered. */
  readonly needsMostAnchors?: boolean;
  /** Set if the caller goes on to bring the remotes the decisions that they lack. */
  readonly sendsDecisionsNext?: boolean;
  /** A remote may be out of reach if its last successful exchange is more recent than this. */
  readonly tolerateMs?: number;
}

export interface Shortfall {
  readonly name: string;
  /** If the remote has answered, the message lists its gaps, and names the remote. */
  readonly error: WnError;
  readonly hasAnswered: boolean;
}

export interface FailedExchange {
  readonly name: string;
  readonly error: WnError;
  /** The remote that has answered instead. */
  readonly coveredBy?: string;
  /** The time since the last successful exchange, if that excuses the failure. */
  readonly toleratedMs?: number;
}

export interface ExchangeVerdict {
  /** The remotes that have done what was needed. Only these may be reported as having the work. */
  readonly reached: readonly string[];
  /** The remotes that haven't, and have no excuse. */
  readonly shortfalls: readonly Shortfall[];
  /** What the user should know about excused remotes. */
  readonly warnings: readonly UserText[];
  /** The gaps behind the shortfalls. */
  readonly gaps: readonly RemoteGap[];
  /** The remotes whose connection has worked, whatever they have accepted. */
  readonly answered: readonly string[];
  /** The other remotes, with or without an excuse. */
  readonly failures: readonly FailedExchange[];
  /** The error of the only remote, if it has failed, and so have all that wn has added to it. */
  readonly totalFailure: WnError | null;
}

export type KnownRemotes = Pick<Config, 'remotes' | 'knownAnchors'>;

export function judgeExchange(
  states: readonly RemoteStanding[],
  known: KnownRemotes,
  need: ExchangeNeed,
  tolerance: ExchangeTolerance,
): ExchangeVerdict {
  const answering = states.filter(({ state }) => !('error' in state));
  const answered = answering.map(({ name }) => name);
  const failures = judgeFailures(states, answered, known, tolerance);
  const failed = withoutExcused(failures, answered, known);
  const { open, warnings } = judgeGaps(answering, known, need, tolerance);
  const shortfalls = [
    ...failed.map(({ name, error }) => ({ name, error, hasAnswered: false })),
    ...open.map(({ name, gaps }) => {
      const error = new WnError('partly', joinHints(...gaps.map(({ message }) => message)));
      return { name, error, hasAnswered: true };
    }),
  ];
  const added = known.remotes.slice(1).filter(({ learned, addedHere }) => learned && !addedHere);
  const isTotal = failed.length === states.length && states.length === added.length + 1;
  return {
    reached: answering
      .filter(({ state }) => !gapsIn(state).some(GAP_COUNTS[need]))
      .map(({ name }) => name),
    shortfalls,
    warnings,
    gaps: open.flatMap(({ gaps }) => gaps),
    answered,
    failures,
    totalFailure: isTotal ? failed[0]!.error : null,
  };
}

/** For the views that judge stored records or probes. Maps failed remotes to those that make up for them. */
export function coveredRemotes(
  states: readonly RemoteStanding[],
  known: KnownRemotes,
): ReadonlyMap<string, string> {
  const { failures } = judgeExchange(states, known, 'everything', { withFailover: true });
  return new Map(failures.flatMap(({ name, coveredBy }) => (coveredBy ? [[name, coveredBy]] : [])));
}

export function workingRemote(name: string): RemoteStanding {
  return { name, state: { is: 'done' }, wasEverReached: true };
}

export function gapsIn(state: RemoteResultState): readonly RemoteGap[] {
  return state.is === 'incomplete' ? state.gaps : [];
}

/** False for refused commits. */
export function isListedGap(gap: RemoteGap): gap is Gap {
  return gap.kind !== 'refusedHere' && gap.kind !== 'refusedThere';
}

/** True if the remote has stored the commits from here, even if it still holds them back. */
export function hasStoredCommits({ state }: RemoteStanding): boolean {
  return !('error' in state) && gapsIn(state).every(({ kind }) => kind !== 'refusedThere');
}

function judgeFailures(
  states: readonly RemoteStanding[],
  answered: readonly string[],
  known: KnownRemotes,
  { withFailover = false, needsMostAnchors = false, tolerateMs = 0 }: ExchangeTolerance,
): readonly FailedExchange[] {
  const anchors = needsMostAnchors ? states.filter(({ name }) => anchorUrl(known, name)) : [];
  const answers = anchors.filter(({ name }) => answered.includes(name)).length;
  const mayCover = withFailover && (anchors.length === 0 || 2 * answers > anchors.length);
  return states.flatMap((remote): FailedExchange | [] => {
    const { name, state, sinceLastSyncMs = Infinity } = remote;
    if (!('error' in state)) return [];
    const { error } = state;
    const coveredBy = mayCover && state.is === 'away' && coveringRemote(known, remote, answered);
    if (coveredBy) return { name, error, coveredBy };
    // After the clock was set back, the last exchange seems to be in the future.
    const isTolerated = Math.abs(sinceLastSyncMs) < tolerateMs && isRetryable(error);
    return { name, error, ...(isTolerated && { toleratedMs: sinceLastSyncMs }) };
  });
}

/** A recent exchange with one learned remote excuses the others, too. */
function withoutExcused(
  failures: readonly FailedExchange[],
  answered: readonly string[],
  known: KnownRemotes,
): readonly FailedExchange[] {
  const isRecent = failures.some(
    ({ name, toleratedMs }) =>
      toleratedMs !== undefined && (answered.length === 0 || isLearned(known, name)),
  );
  return failures
    .filter(({ toleratedMs, coveredBy }) => (toleratedMs ?? coveredBy) === undefined)
    .filter(
      ({ name, error }) => !(isRecent && isLearned(known, name) && error.code === 'unreachable'),
    );
}

interface RemoteWithGaps extends RemoteStanding {
  gaps: readonly RemoteGap[];
}

/** Returns the remotes with gaps that count and have no excuse. */
function judgeGaps(
  answering: readonly RemoteStanding[],
  known: KnownRemotes,
  need: ExchangeNeed,
  { withFailover = false, sendsDecisionsNext = false }: ExchangeTolerance,
): { readonly open: readonly RemoteWithGaps[]; readonly warnings: readonly UserText[] } {
  const all: RemoteWithGaps[] = answering.map((one) => ({
    ...one,
    gaps: gapsIn(one.state).filter(GAP_COUNTS[need]),
  }));
  const warnings: UserText[] = [];
  const isWhole = ({ gaps }: RemoteWithGaps): boolean => gaps.length === 0;
  if (all.every(isWhole)) return { open: [], warnings };
  const excuse = (remote: RemoteWithGaps, kind: Gap['kind'], warning?: UserText): void => {
    remote.gaps = remote.gaps.filter((gap) => gap.kind !== kind);
    if (warning !== undefined) warnings.push(warning);
  };

  // A remote may lack a decision, if one that has the decision took the commits.
  if (sendsDecisionsNext || all.some((one) => one.hasAllDecisions === true && isWhole(one)))
    for (const remote of all) excuse(remote, 'decision');

  // If at least as many anchors take the commits as hold them back, most clocks agree with this one.
  const anchors = all.filter(({ name }) => isWnUrl(anchorUrl(known, name) ?? ''));
  const slow = anchors.filter(({ gaps }) => gaps.some(({ kind }) => kind === 'clock'));
  if (withFailover && anchors.filter(isWhole).length >= slow.length)
    for (const remote of slow) excuse(remote, 'clock', slowClockWarning(remote.name));

  // A remote may be full, if one that makes up for it has the files.
  const whole = all
    .filter((one) => isWhole(one) && one.state.is !== 'mailed')
    .map(({ name }) => name);
  for (const remote of all) {
    const gap = remote.gaps.find(({ kind }) => kind === 'room');
    if (withFailover && gap && coveringRemote(known, remote, whole))
      excuse(remote, 'room', gap.message);
  }
  return { open: all.filter((one) => !isWhole(one)), warnings };
}

function slowClockWarning(name: string): UserText {
  return say`${name} holds back commits that other anchors have taken; to check its clock: ${wn('doctor')}`;
}

/**
 * The remote among `working` that makes up for the failure of the remote `name`, if there is one.
 * Any remote does so for an anchor that this copy has never reached, as behind a firewall, and in a
 * copy whose user has chosen none of the learned remotes.
 */
function coveringRemote(
  known: KnownRemotes,
  { name, wasEverReached }: RemoteStanding,
  working: readonly string[],
): string | undefined {
  if (!isLearned(known, name)) return undefined;
  const { remotes, knownAnchors = [] } = known;
  const equal = remotes.find(
    (other) =>
      working.includes(other.name) && (other.learned === true || knownAnchors.includes(other.url)),
  );
  const isChosen = remotes.some(
    (remote) => remote.learned === true && (remote.addedHere === true || remote.name === 'origin'),
  );
  return equal?.name ?? (wasEverReached && isChosen ? undefined : working[0]);
}

function isLearned({ remotes }: KnownRemotes, name: string): boolean {
  return remotes.some((remote) => remote.name === name && remote.learned === true);
}

/** Undefined unless the remote is one of the known anchors. */
function anchorUrl({ remotes, knownAnchors = [] }: KnownRemotes, name: string): string | undefined {
  return remotes.find((remote) => remote.name === name && knownAnchors.includes(remote.url))?.url;
}
