/**
 * Finds the commits that this copy stores but doesn't apply. A sync fails for them (`gaps.ts`), and
 * the list of findings shows them (`findings/historyFindings.ts`).
 */
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import type { Replica } from '../../repo/replica.js';
import { deviceLabel } from '../results/authorship.js';
import { commitsWaitingForTime, futureCommitWarnings } from '../results/clocks.js';
import { countWithNoun } from '../results/counted.js';
import { entryWaitWarnings, waitingMoveWarnings } from '../results/waits.js';
import { wasDeviceRevoked } from './refusals.js';

export interface CommitWait {
  readonly kind: 'future_commits' | 'pending' | 'needs_newer_wn';
  /** Of the form `what is wrong; what to do`. */
  readonly text: string;
  /** The device that made commits with a future time, and their number. */
  readonly author?: { readonly name: string; readonly commits: number };
  /** Present if nothing is known but the number of commits. */
  readonly isUnexplained?: true;
  /** True if only revoked devices made the commits. They may wait for good, and nobody misses them. */
  readonly isAbandoned: boolean;
}

export function commitWaits(replica: Replica): readonly CommitWait[] {
  const { pending, held } = replica.view.waiting();
  const waits = pending > 0 ? pendingWaits(replica, pending) : [];
  if (held === 0) return waits;
  const text = `${countWithNoun(held, 'commit')} can’t be read by this version of wn; update it (see wn help update)`;
  return [...waits, { kind: 'needs_newer_wn', text, isAbandoned: false }];
}

function pendingWaits(replica: Replica, pending: number): readonly CommitWait[] {
  const { early, remade } = commitsWaitingForTime(replica);
  const logs = replica.history
    .allLogs()
    .filter(({ folded, stored, dev }) => folded < stored.seq && !wasDeviceRevoked(replica, dev));
  const ofMembers = logs.reduce((sum, { stored, folded }) => sum + stored.seq - folded, 0);
  const future = futureCommitWarnings(replica, early).map((text, index): CommitWait => {
    const author = early[index]!;
    const isAbandoned = wasDeviceRevoked(replica, author.device);
    return { kind: 'future_commits', text, author, isAbandoned };
  });
  const isAbandoned = ofMembers <= remade;
  const explained = [...entryWaitWarnings(replica), ...waitingMoveWarnings(replica)].map(
    (text): CommitWait => ({ kind: 'pending', text, isAbandoned }),
  );
  const waits = [...future, ...explained];
  if (isAbandoned || waits.some((wait) => !wait.isAbandoned)) return waits;
  const other = logs.find(({ dev }) => dev !== replica.device);
  const name = other && deviceLabel(replica, other.dev);
  const text =
    `${countWithNoun(pending - remade, 'commit')} waiting for earlier commits, or for their time to come; ` +
    'run wn sync on the other devices, then here' +
    (name === undefined
      ? ''
      : `; if ${name} is gone for good: wn device revoke ${shellQuoteIfNeeded(name)}`);
  return [...waits, { kind: 'pending', text, isUnexplained: true, isAbandoned }];
}
