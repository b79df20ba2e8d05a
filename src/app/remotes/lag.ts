/** Describes how far this copy is ahead of or behind its remotes, without contacting them. */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { timeAgoText, countWithNoun } from '../results/counted.js';
import { shortTime } from '../results/authorship.js';
import type { RemoteStatus } from './remotes.js';
import { unsentFilesText } from './openUploads.js';
import { newAnchorHintSuffix } from './advice.js';

/**
 * The hint for a device that lacks a key to a storage. It names two causes, because a revoked
 * device can't read its revocation there: to that device, the key just seems not to have arrived.
 */
export const MISSING_KEY_HINT = say`run ${elsewhere(wn('sync'))} on another device, then here; if that doesn’t help, this device may have been revoked; ask for a new right: ${wn('request')}`;

/** The time since the last successful exchange. Infinite for a remote that was never reached. */
export function msSinceLastExchange({ lastOkAt }: RemoteStatus, nowMs: number): number {
  return lastOkAt === null ? Infinity : nowMs - Date.parse(lastOkAt);
}

/** Whether a key has been missing for less than `forMs`. */
export function isMissingKeyTolerated(lockedAt: string, nowMs: number, forMs: number): boolean {
  return Math.max(0, nowMs - Date.parse(lockedAt)) < forMs;
}

/** The missing commits and the time of the last exchange, for people. */
export function remoteStatusText(remote: RemoteStatus, nowMs: number, time = shortTime): UserText {
  const { name, ahead, behind, lastOkAt, refusedAt, lockedAt } = remote;
  if (lockedAt !== undefined) {
    return say`${name}: this device can’t read part of it since ${time(lockedAt)}, ${countWithNoun(ahead, 'commit')} to send; ${MISSING_KEY_HINT}`;
  }
  if (refusedAt !== undefined) {
    return say`${name}: refuses this device since ${time(refusedAt)}, ${countWithNoun(ahead, 'commit')} to send; ask for a new right: ${wn('request')}${newAnchorHintSuffix(remote)}`;
  }
  if (lastOkAt === null) return `${name}: never reached, ${countWithNoun(ahead, 'commit')} to send`;
  const since = timeAgoText(msSinceLastExchange(remote, nowMs));
  if (remote.sending !== undefined)
    return `${distanceText(remote)}; it still lacks ${unsentFilesText(remote.sending)}`;
  return ahead + behind === 0
    ? `${name}: synced ${since}`
    : `${distanceText(remote)}; last synced ${since}`;
}

export function distanceText({ name, ahead, behind }: RemoteStatus): string {
  return `${name}: ${ahead} to send, ${behind} to receive`;
}

/** For `wn doctor`, whose reader takes the numbers for new. Only a sync finds all that a remote has got since. */
export function leastDistanceText({ name, ahead, behind }: RemoteStatus): string {
  return `${name}: ${ahead} to send${behind > 0 ? `, at least ${behind} to receive` : ''}`;
}
