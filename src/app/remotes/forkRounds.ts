/** Repeats a session while it repairs a fork, so that one command brings both branches to both sides. */
import { forkedRanges } from '../../repo/history/transfer.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SyncMode } from '../../sync/session/frames.js';
import type { Endpoint } from './endpoint.js';
import type { ExchangeContext } from './exchangeContext.js';
import { waitingMovedLogs } from '../../repo/history/movedLogs.js';
import { waitingMoveWarnings } from '../results/waitingMoves.js';

/** Enough to find the fork, fetch the other branch, and collect the signatures of both sides. */
const ROUNDS_MAX = 6;

const REPAIRED_TEXT =
  'this device was restored from a backup or cloned, or has built on one that was; wn has kept both lines of work';

export async function exchangeAndRepairForks(
  exchange: ExchangeContext,
  endpoint: Endpoint,
  mode: SyncMode,
): Promise<SyncReport> {
  const { shared, warnings } = exchange;
  const { forks, history } = shared.replica;
  const { signedCommits } = forks;
  const total = { sent: 0, received: 0, bytes: 0, ms: 0 };
  // A new copy has no vector that a move could outdate.
  const roundsMax = shared.replica.genesis === null ? 1 : ROUNDS_MAX;
  for (let round = 1; ; round++) {
    const before = await shared.read(() => `${forks.stage} ${forks.signedCommits}`);
    // A push can't succeed before this copy has seen the other branch.
    const report = await endpoint.exchange(
      exchange,
      mode === 'push' && forks.hasForked ? 'sync' : mode,
    );
    for (const name of ['sent', 'received', 'bytes', 'ms'] as const) total[name] += report[name];
    const hasChanged =
      before !== (await shared.read(() => `${forks.stage} ${forks.signedCommits}`));
    // The other side may be the one that repairs.
    const isOpen =
      showsFork(report) || (await shared.read(() => waitingMovedLogs(history).length > 0));
    const mayChange =
      report.peer !== null && isOpen && (round <= 2 || report.received + report.pending > 0);
    if (round < roundsMax && (hasChanged || mayChange)) {
      // Such a round sends the whole forked log, of which the peer takes nothing.
      if (showsFork(report)) total.sent -= report.sent;
      continue;
    }
    if (isOpen) warnings.push(...(await shared.read(() => waitingMoveWarnings(shared.replica))));
    else if (forks.signedCommits > signedCommits) warnings.push(REPAIRED_TEXT);
    return { ...report, ...total };
  }
}

function showsFork({ forks, forksProven, rejectedByPeer }: SyncReport): boolean {
  return forks.length + forksProven + forkedRanges(rejectedByPeer).length > 0;
}
