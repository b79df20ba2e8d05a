/**
 * Repeats a session while it repairs a fork, so that one command brings both branches to both sides.
 * Also repeats it after either side has found or healed damage, which changes what it can send.
 */
import { forkedRanges, waitingMovedLogs } from '../../repo/history/api.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SyncMode } from '../../sync/session/frames.js';
import type { Endpoint } from './endpoint.js';
import type { ExchangeContext } from './exchangeContext.js';
import { waitingMoveWarnings } from '../results/waits.js';
import { checkForDamage } from '../workspace/healing.js';

/** Enough to find the fork, fetch the other branch, and collect the signatures of both sides. */
const ROUNDS_MAX = 6;

const REPAIRED_TEXT =
  'this device was restored from a backup or cloned, or has built on one that was; wn has kept both lines of work';
const PEER_HEALED_TEXT = 'this sync has healed damage there; if that happens again, check its disk';
const PEER_DAMAGED_TEXT =
  'it has damaged data that this sync couldn’t heal, and may lack commits or files; for details, run there: wn fsck';

export async function exchangeAndRepairForks(
  exchange: ExchangeContext,
  endpoint: Endpoint,
  mode: SyncMode,
): Promise<SyncReport> {
  const { shared, warnings } = exchange;
  const { forks, history, knownDamage } = shared.replica;
  const { signedCommits } = forks;
  const total = { sent: 0, received: 0, bytes: 0, ms: 0 };
  // A new copy has no vector that a move could outdate.
  const roundsMax = shared.replica.genesis === null && !knownDamage.isHistoryCut ? 1 : ROUNDS_MAX;
  const stage = (): string => `${forks.stage} ${forks.signedCommits} ${knownDamage.stage}`;
  const check = (): Promise<boolean> => checkForDamage(shared, { dir: exchange.here.work.dir });
  await check();
  let wasPeerDamaged = false;
  for (let round = 1; ; round++) {
    const before = await shared.read(stage);
    // A push can't succeed before this copy has seen the other branch.
    const report = await endpoint.exchange(
      exchange,
      mode === 'push' && forks.hasForked ? 'sync' : mode,
    );
    for (const name of ['sent', 'received', 'bytes', 'ms'] as const) total[name] += report[name];
    const { hasSuspects } = knownDamage;
    await check();
    const { peerDamage } = report;
    const hasMetDamage = hasSuspects || peerDamage === 'found' || peerDamage === 'healed';
    const hasChanged = (hasMetDamage && round <= 2) || before !== (await shared.read(stage));
    wasPeerDamaged ||= peerDamage !== undefined;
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
    if (peerDamage === 'known' || peerDamage === 'found')
      warnings.push(`${endpoint.remote.name}: ${PEER_DAMAGED_TEXT}`);
    else if (wasPeerDamaged && report.ok)
      warnings.push(`${endpoint.remote.name}: ${PEER_HEALED_TEXT}`);
    if (isOpen) warnings.push(...(await shared.read(() => waitingMoveWarnings(shared.replica))));
    else if (forks.signedCommits > signedCommits) warnings.push(REPAIRED_TEXT);
    return { ...report, ...total };
  }
}

function showsFork({ forks, forksProven, rejectedByPeer }: SyncReport): boolean {
  return forks.length + forksProven + forkedRanges(rejectedByPeer).length > 0;
}
