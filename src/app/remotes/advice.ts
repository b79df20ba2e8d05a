/** Finds problems in an exchange that a user should know of, and puts them in one sentence. */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import type { SyncReport } from '../../sync/driver.js';
import { deviceLabel } from '../results/authorship.js';
import { isWnUrl } from './connect/address.js';
import type { Replica } from '../../repo/replica.js';
import { refusedCommitsText, refusedInExchange } from '../results/refusedCommits.js';

/** Null if nothing is wrong. */
export function sessionProblem(replica: Replica, report: SyncReport): UserText | null {
  const peer = deviceLabel(replica, report.peer ?? replica.device);
  const refused = refusedCommitsText(refusedInExchange(replica, peer, report));
  const other = report.error?.message ?? forkOrRollbackWarning(report);
  return joinTexts([other ?? [], refused ?? []].flat(), '; ') || null;
}

export const TWO_HISTORIES_TEXT = say`a device has two histories: it was restored from a backup or cloned, or it is forging commits; nothing is lost; to bring both together, run ${elsewhere(wn('sync'))} on that device, then on the others`;

/**
 * A warning if a session found a forked log, or a peer with fewer commits than before. Null
 * otherwise. Both suggest a cloned, restored or dishonest device. This copy loses no data.
 */
export function forkOrRollbackWarning({
  forks,
  forksProven,
  wentBack,
}: SyncReport): UserText | null {
  if (forks.length + forksProven > 0) return TWO_HISTORIES_TEXT;
  if (!wentBack) return null;
  return 'it has fewer commits than the last time: it was restored from a copy, or withholds some';
}

/**
 * The end of a hint for a remote that refuses this device. An anchor that doesn't host the
 * workspace sends the same refusal, so the hint covers that case too.
 */
export function newAnchorHintSuffix({ url }: { readonly url: string }): UserText {
  return isWnUrl(url) ? say`; if it is a new anchor, run: ${wn('anchors add', ['ADDRESS'])}` : '';
}

export const ALLOW_HOSTING_HINT = say`give it a ticket (${wn('invite', { act: 'read' })}): ${elsewhere(wn('anchor allow', ['TICKET'], { root: 'DIR' }))}`;
