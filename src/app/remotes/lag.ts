/** Describes how far this copy is ahead of or behind its remotes, without contacting them. */
import { timeAgoText, countWithNoun } from '../results/counted.js';
import { shortTime } from '../results/authorship.js';
import type { Config } from '../../repo/config/configFiles.js';
import type { RemoteStatus } from './remotes.js';
import { newAnchorHintSuffix } from './advice.js';
import { coveringRemote } from './failover.js';

/**
 * The hint for a device that lacks a key to a storage. It names two causes, because a revoked
 * device can't read its revocation there: to that device, the key just seems not to have arrived.
 */
export const MISSING_KEY_HINT =
  'run wn sync on another device, then here; if that doesn’t help, this device may have been revoked; ' +
  'ask for a new right: wn request';

/** The time since the last successful exchange. Infinite for a remote that was never reached. */
export function msSinceLastExchange({ lastOkAt }: RemoteStatus, nowMs: number): number {
  return lastOkAt === null ? Infinity : nowMs - Date.parse(lastOkAt);
}

/**
 * The reason why `status --check` fails for a remote, or null. With `maxLagMs`, the check fails if
 * the last successful exchange is older than that. Without it, the check fails if either side lacks
 * a commit, or if the last exchange failed.
 */
export function remoteCheckFailure(
  remote: RemoteStatus,
  nowMs: number,
  maxLagMs: number | undefined,
): string | null {
  const { name, ahead, behind, lastOkAt, refusedAt, lockedAt } = remote;
  if (refusedAt !== undefined) return `${name} refuses this device`;
  if (lockedAt !== undefined && !isMissingKeyTolerated(lockedAt, nowMs, maxLagMs ?? 0)) {
    return `this device can’t read part of ${name}`;
  }
  if (lastOkAt === null) return `${name} was never reached`;
  const sinceMs = msSinceLastExchange(remote, nowMs);
  if (maxLagMs === undefined && remote.failure) return `the last sync with ${name} failed`;
  if (maxLagMs === undefined) return ahead + behind > 0 ? distance(remote) : null;
  return sinceMs > maxLagMs ? `${name} was last synced ${timeAgoText(sinceMs)}` : null;
}

/** The same for all remotes. One learned remote that passes makes up for those that lag. */
export function remoteCheckFailures(
  config: Config,
  remotes: readonly RemoteStatus[],
  nowMs: number,
  maxLagMs: number | undefined,
): readonly string[] {
  const failureOf = (remote: RemoteStatus): string | null =>
    remoteCheckFailure(remote, nowMs, maxLagMs);
  const working = remotes.filter((remote) => failureOf(remote) === null).map(({ name }) => name);
  const isCovered = ({ name, lastOkAt, behind }: RemoteStatus): boolean =>
    behind === 0 &&
    coveringRemote(config, { name, wasEverReached: lastOkAt !== null }, working) !== undefined;
  return remotes
    .filter((remote) => !isCovered(remote))
    .flatMap((remote) => failureOf(remote) ?? []);
}

/** Whether a key has been missing for less than `forMs`. */
export function isMissingKeyTolerated(lockedAt: string, nowMs: number, forMs: number): boolean {
  return Math.max(0, nowMs - Date.parse(lockedAt)) < forMs;
}

/** The missing commits and the time of the last exchange, for people. */
export function remoteStatusText(remote: RemoteStatus, nowMs: number, time = shortTime): string {
  const { name, ahead, behind, lastOkAt, refusedAt, lockedAt } = remote;
  if (lockedAt !== undefined) {
    return `${name}: this device can’t read part of it since ${time(lockedAt)}, ${countWithNoun(ahead, 'commit')} to send; ${MISSING_KEY_HINT}`;
  }
  if (refusedAt !== undefined) {
    return `${name}: refuses this device since ${time(refusedAt)}, ${countWithNoun(ahead, 'commit')} to send; ask for a new right: wn request${newAnchorHintSuffix(remote)}`;
  }
  if (lastOkAt === null) return `${name}: never reached, ${countWithNoun(ahead, 'commit')} to send`;
  const since = timeAgoText(msSinceLastExchange(remote, nowMs));
  return ahead + behind === 0
    ? `${name}: synced ${since}`
    : `${distance(remote)}; last synced ${since}`;
}

/** Null if the last exchange succeeded, or if `remoteStatusText` already says why it didn't. */
export function syncFailureText(
  { name, failure, refusedAt }: RemoteStatus,
  nowMs: number,
): string | null {
  if (failure === undefined || refusedAt !== undefined) return null;
  const when = timeAgoText(nowMs - Date.parse(failure.at));
  return `${name}: the last sync failed ${when}: ${failure.message}; for the repair: wn doctor`;
}

function distance({ name, ahead, behind }: RemoteStatus): string {
  return `${name}: ${ahead} to send, ${behind} to receive`;
}
