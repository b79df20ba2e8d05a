/** Finds problems in an exchange that a user should know of, and puts them in one sentence. */
import type { SyncReport } from '../../sync/driver.js';
import { mayBeAnchor } from './connect/address.js';

/** Null if nothing is wrong. */
export function sessionProblem(report: SyncReport): string | null {
  const { error, rejected } = report;
  const [bad] = rejected;
  return error?.message ?? (bad === undefined ? peerWarning(report) : `${bad.what}: ${bad.why}`);
}

/**
 * Signs that a peer was restored from a copy or is dishonest. This copy loses nothing by either.
 */
export function peerWarning({ forks, forksProven, wentBack }: SyncReport): string | null {
  if (forks.length + forksProven > 0) {
    return (
      'a device has two histories: its machine was cloned, or it is forging commits; to go on with ' +
      'a clone, move its .wn folder away, then: wn join TICKET FOLDER'
    );
  }
  if (!wentBack) return null;
  return 'it has fewer commits than the last time: it was restored from a copy, or withholds some';
}

/**
 * The end of a hint for a remote that refuses this device. An anchor refuses a workspace that it
 * doesn't host in the same words.
 */
export function newAnchorHint({ url }: { readonly url: string }): string {
  return mayBeAnchor(url) ? `; if it is a new anchor, ${ALLOW_HOSTING_HINT}` : '';
}

export const ALLOW_HOSTING_HINT =
  'give it a ticket (wn invite --act read): wn anchor allow TICKET --root DIR';
