/**
 * Finds the commits that this copy stores but doesn't apply. A sync fails for them (`gaps.ts`), and
 * the list of findings shows them (`findings/historyFindings.ts`).
 */
import type { Advice } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { deviceLabel } from '../results/authorship.js';
import { commitsWaitingForTime, futureCommitWarnings } from '../results/clocks.js';
import { countWithNoun } from '../results/counted.js';
import { entryWaitWarnings, waitingMoveWarnings } from '../results/waits.js';
import { wasDeviceRevoked } from './refusals.js';

export interface CommitWait extends Advice {
  readonly kind: 'future_commits' | 'pending' | 'needs_newer_wn';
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
  const message = `${countWithNoun(held, 'commit')} can’t be read by this version of wn`;
  const repair = say`update it (see ${wn('help', ['update'])})`;
  return [...waits, { kind: 'needs_newer_wn', message, repair, isAbandoned: false }];
}

function pendingWaits(replica: Replica, pending: number): readonly CommitWait[] {
  const { early, remade } = commitsWaitingForTime(replica);
  const logs = replica.history
    .allLogs()
    .filter(({ folded, stored, dev }) => folded < stored.seq && !wasDeviceRevoked(replica, dev));
  const ofMembers = logs.reduce((sum, { stored, folded }) => sum + stored.seq - folded, 0);
  const future = futureCommitWarnings(replica, early).map((message, index): CommitWait => {
    const author = early[index]!;
    const isAbandoned = wasDeviceRevoked(replica, author.device);
    return { kind: 'future_commits', message, author, isAbandoned };
  });
  const isAbandoned = ofMembers <= remade;
  const explained = [...entryWaitWarnings(replica), ...waitingMoveWarnings(replica)].map(
    (advice): CommitWait => ({ kind: 'pending', ...advice, isAbandoned }),
  );
  const waits = [...future, ...explained];
  if (isAbandoned || waits.some((wait) => !wait.isAbandoned)) return waits;
  const other = logs.find(({ dev }) => dev !== replica.device);
  const name = other && deviceLabel(replica, other.dev);
  const message = `${countWithNoun(pending - remade, 'commit')} waiting for earlier commits, or for their time to come`;
  const repair = say`run ${elsewhere(wn('sync'))} on the other devices, then here${
    name === undefined ? '' : say`; if ${name} is gone for good: ${wn('device revoke', [name])}`
  }`;
  return [...waits, { kind: 'pending', message, repair, isUnexplained: true, isAbandoned }];
}
