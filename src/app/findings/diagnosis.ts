/**
 * The one cause that keeps a copy from syncing. The screens of `wn status`, `wn sync` and
 * `wn doctor`, and the board, show it first, and leave out the findings that only follow from it.
 */
import { wn } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';
import { relativeTimeText } from '../../core/text/localTime.js';
import type { Replica } from '../../repo/replica.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { standingOfRecord } from '../remotes/failover.js';
import type { RemoteStatus } from '../remotes/remotes.js';
import { countWithNoun } from '../results/counted.js';
import { namesInProse } from '../results/inWords.js';
import type { Repository } from '../workspace/repository.js';
import { accessEndOf } from './accessEnd.js';
import type { FindingKind } from './finding.js';
import { unsentText } from '../remotes/unsentWork.js';
import { coveredRemotes, workingRemote } from '../remotes/exchangeVerdict.js';

export interface Diagnosis {
  /**
   * `access`: this device has left or was removed, or its right has expired. `offline`: no remote in
   * the network is in reach. `away`: some remotes are out of reach, and so the network works.
   */
  readonly cause: 'access' | 'offline' | 'away';
  /** True if `offline`, unless a machine has refused the connection, which takes a network. */
  readonly mayLackNetwork?: boolean;
  /** Whole sentences. */
  readonly message: string;
  /** The remotes whose failures it explains. */
  readonly remotes: readonly string[];
  /** Null if the cause may end by itself. */
  readonly repair: { readonly purpose: string; readonly command: UserText } | null;
}

/** A failure of this age may be over, so the message says when it happened. */
const RECENT_MS = 60_000;

export interface Contacts {
  readonly remotes: readonly RemoteStatus[];
  /** A connected device shows that the network works. */
  readonly devices: readonly { readonly connected: boolean }[];
}

/** Null if nothing is wrong, or if each finding is its own cause. */
export function diagnose(repository: Repository, { remotes, devices }: Contacts): Diagnosis | null {
  const hasLink = devices.some(({ connected }) => connected);
  return accessDiagnosis(repository, remotes) ?? reachDiagnosis(repository, remotes, hasLink);
}

const FOLLOWS_FROM_ACCESS: ReadonlySet<FindingKind | undefined> = new Set([
  'uncommitted',
  'commit_failed',
  'no_way',
  'up_stopped',
  'schedule_stopped',
] as const);
/** A device without access can't do anything about these. */
const CHECKS_OF_MEMBERS = new Set(['remotes', 'quorum', 'rights', 'control', 'schedule']);
const NEEDS_NETWORK: ReadonlySet<FindingKind | undefined> = new Set([
  'no_way',
  'no_majority',
  'cannot_vote',
] as const);
const OF_CONNECTION: ReadonlySet<FindingKind | undefined> = new Set([
  'sync_failed',
  'unsynced',
  'cannot_vote',
] as const);

/** A finding of the list, or one that only a probe of `wn doctor` shows, which has no kind. */
interface AnyFinding {
  readonly check: string;
  readonly kind?: FindingKind;
  readonly subject?: string;
}

export function explains(diagnosis: Diagnosis | null, finding: AnyFinding): boolean {
  if (diagnosis === null) return false;
  const { check, kind, subject = '' } = finding;
  if (diagnosis.cause === 'access')
    return CHECKS_OF_MEMBERS.has(check) || FOLLOWS_FROM_ACCESS.has(kind);
  if (diagnosis.cause === 'offline' && NEEDS_NETWORK.has(kind)) return true;
  const isOfProbe = kind === undefined && check === 'remotes';
  return (isOfProbe || OF_CONNECTION.has(kind)) && diagnosis.remotes.includes(subject);
}

/** Null while this device has access. */
export function accessDiagnosis(
  repository: Repository,
  remotes: readonly RemoteStatus[],
): Diagnosis | null {
  const { replica } = repository;
  const end = accessEndOf(replica);
  const refusing = end === null ? refusingRemotes(repository, remotes) : [];
  if (end === null && refusing.length === 0) return null;
  const workspace = `"${replica.config.name}"`;
  const when = end?.at == null ? '' : ` ${whenText(replica, end.at)}`;
  // A host doesn't say why it refuses a device, since it says nothing to strangers.
  const refusal = `${remotesText(refusing)} ${refusing.length === 1 ? 'refuses' : 'refuse'} it`;
  const what = {
    left: `This device left ${workspace}${when}.`,
    expired: `Your access to ${workspace} ended${when}.`,
    revoked: `This device was removed from ${workspace}.`,
    refused: `This device was probably removed from ${workspace}: ${refusal}.`,
  }[end?.how ?? 'refused'];
  const unsent = unsentCommits(remotes);
  const stuck = unsent === 0 ? '' : ` ${unsentText(remotes)} can’t be sent.`;
  // The remotes no longer confirm the commit with which a device has left.
  const effect = end?.how === 'left' ? 'no longer sync.' : `stay, but no longer sync.${stuck}`;
  return {
    cause: 'access',
    message: `${what} Your files ${effect}`,
    remotes: remotes.map(({ name }) => name),
    repair: wayBack(replica, end?.how),
  };
}

function wayBack({ authority }: Replica, how: string | undefined): Diagnosis['repair'] {
  if (how === 'expired') return { purpose: 'To ask for a new right', command: wn('request') };
  const [pass, command] = authority.roster.isStarted
    ? ['an admin for an invitation', wn('join', ['INVITATION'])]
    : ['a member for a ticket', wn('join', ['TICKET'])];
  return { purpose: how === 'left' ? 'To come back' : `To come back, ask ${pass}`, command };
}

/**
 * Empty if the fault may be the remotes' own: another copy still admits this device, or none of
 * them ever did, as with a new anchor. A storage proves nothing, since it takes anybody's commits.
 */
function refusingRemotes(
  { location }: Repository,
  remotes: readonly RemoteStatus[],
): readonly RemoteStatus[] {
  const refusing = remotes.filter(({ refusedAt }) => refusedAt !== undefined);
  if (!refusing.some(wasReached)) return [];
  const admits = (remote: RemoteStatus): boolean =>
    isWorking(remote) && endpointOrNull(remote, location.root)?.storage === null;
  return remotes.some(admits) ? [] : refusing;
}

function reachDiagnosis(
  { replica, location }: Repository,
  remotes: readonly RemoteStatus[],
  hasLink: boolean,
): Diagnosis | null {
  const silent = remotes.filter(({ failure }) => failure?.outOfReach !== undefined);
  // An address that has never worked may have a typing error, so its own error says more.
  const [last] = silent
    .filter(wasReached)
    .flatMap(({ failure }) => failure ?? [])
    .sort((a, b) => b.at.localeCompare(a.at));
  if (last === undefined) return null;
  const isInNetwork = (remote: RemoteStatus): boolean => {
    const endpoint = endpointOrNull(remote, location.root);
    return endpoint?.folder === null && endpoint.storage?.kind !== 'folder';
  };
  const hasAnswered = (remote: RemoteStatus): boolean =>
    remote.failure === undefined ? wasReached(remote) : !silent.includes(remote);
  const isOffline = !hasLink && !remotes.some((each) => hasAnswered(each) && isInNetwork(each));
  const away = isOffline ? silent : silent.filter((each) => wasReached(each) || each.learned);
  const isRecent = replica.ports.clock.wallMs() - Date.parse(last.at) < RECENT_MS;
  // The system also says "no network" if only one network is missing, such as a VPN.
  const words = !isOffline && last.outOfReach === 'no network' ? 'no route' : last.outOfReach;
  const why = `${isRecent ? '' : ` ${whenText(replica, last.at)}`} (${words})`;
  const [names, unsent] = [remotesText(away), unsentText(away)];
  const explained = { remotes: away.map(({ name }) => name), repair: null };
  if (isOffline)
    return {
      cause: 'offline',
      mayLackNetwork: silent.every(({ failure }) => failure?.outOfReach !== 'connection refused'),
      message: `Offline${why}: ${unsent} to send to ${names}.`,
      ...explained,
    };
  const working = remotes.filter(isWorking).map(({ name }) => workingRemote(name));
  const covered = coveredRemotes([...working, ...away.map(standingOfRecord)], replica.config);
  const covering = away.map(({ name }) => covered.get(name));
  const effect = covering.includes(undefined)
    ? `: ${unsent} to send there`
    : `, so wn syncs with ${covering[0]} instead`;
  const message = `${isRecent ? 'Can’t' : 'Couldn’t'} reach ${names}${why}${effect}.`;
  return { cause: 'away', message, ...explained };
}

/** True if the last sync with the remote has succeeded. */
export function isWorking(remote: RemoteStatus): boolean {
  return wasReached(remote) && (remote.failure ?? remote.refusedAt) === undefined;
}

function wasReached({ lastOkAt }: RemoteStatus): boolean {
  return lastOkAt !== null;
}

/** The commits that even the remote with the most of them lacks. */
export function unsentCommits(remotes: readonly RemoteStatus[]): number {
  return remotes.length === 0 ? 0 : Math.min(...remotes.map(({ ahead }) => ahead));
}

function remotesText(remotes: readonly RemoteStatus[]): string {
  const names = remotes.map(({ name }) => name);
  return names.length > 2 ? countWithNoun(names.length, 'remote') : namesInProse(names);
}

function whenText({ ports }: Replica, isoTime: string): string {
  return relativeTimeText(Date.parse(isoTime), ports.clock.wallMs()).replace(/^(?=\d{4}-)/, 'on ');
}
