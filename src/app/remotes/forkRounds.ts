/**
 * Repeats a session while it repairs a fork, so that one command brings both branches to both sides.
 * Also repeats it after either side has found or healed damage, which changes what it can send.
 */
import { adviceText } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { BAD_SIGNATURE, forkedRanges, waitingMovedLogs } from '../../repo/history/api.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { checkOwnSignature } from '../../repo/upkeep/api.js';
import { loadRemoteState, remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { sumSentCommits, type SentCommits } from '../../sync/session/sentCommits.js';
import type { Endpoint } from './endpoint.js';
import type { ExchangeContext } from './exchangeContext.js';
import { waitingMoveWarnings } from '../results/waits.js';
import { checkForDamage } from '../workspace/healing.js';

/** Enough to find the fork, fetch the other branch, and collect the signatures of both sides. */
const ROUNDS_MAX = 6;

const REPAIRED_TEXT =
  'this device was restored from a backup or cloned, or has built on one that was; wn has kept both lines of work';
const PEER_HEALED_TEXT = 'this sync has healed damage there; if that happens again, check its disk';
const PEER_DAMAGED_TEXT = say`it has damaged data that this sync couldn’t heal, and may lack commits or files; for details, run there: ${elsewhere(wn('fsck'))}`;

export async function exchangeAndRepairForks(
  exchange: ExchangeContext,
  endpoint: Endpoint,
  mode: SyncMode,
): Promise<SyncReport> {
  const { shared, warnings } = exchange;
  const { forks, history, knownDamage } = shared.replica;
  const { signedCommits } = forks;
  const total = { received: 0, bytes: 0, ms: 0 };
  let sent: SentCommits = { sent: 0 };
  // A new copy has no vector that a move could outdate.
  const roundsMax = shared.replica.genesis === null && !knownDamage.isHistoryCut ? 1 : ROUNDS_MAX;
  const stage = (): string => `${forks.stage} ${forks.signedCommits} ${knownDamage.stage}`;
  const check = (): Promise<void> => checkForDamage(shared, { dir: exchange.here.work.dir });
  // A storage or a mailbox takes any bytes, and their readers can't answer with a refusal.
  if (mode !== 'pull' && (endpoint.storage !== null || endpoint.mailbox !== null))
    await checkUnsentSignature(shared, endpoint.remote.name);
  await check();
  let wasPeerDamaged = false;
  for (let round = 1; ; round++) {
    const before = await shared.read(stage);
    // A push can't succeed before this copy has seen the other branch.
    const report = await endpoint.exchange(
      exchange,
      mode === 'push' && forks.hasForked ? 'sync' : mode,
    );
    for (const name of ['received', 'bytes', 'ms'] as const) total[name] += report[name];
    const { hasSuspects } = knownDamage;
    await check();
    const { peerDamage } = report;
    const hasMetDamage = hasSuspects || mayHaveHealed(report, round);
    const hasChanged = (hasMetDamage && round <= 2) || before !== (await shared.read(stage));
    wasPeerDamaged ||= peerDamage !== undefined;
    // The other side may be the one that repairs.
    const isOpen =
      showsFork(report) || (await shared.read(() => waitingMovedLogs(history).length > 0));
    const mayChange =
      report.peer !== null && isOpen && (round <= 2 || report.received + report.pending > 0);
    if (round < roundsMax && (hasChanged || mayChange)) {
      // Such a round sends the whole forked log, of which the peer takes nothing.
      if (!showsFork(report)) sent = sumSentCommits(sent, report);
      continue;
    }
    const isPeerDamaged = peerDamage === 'known' || peerDamage === 'found';
    if (report.ok && report.peer !== null) await savePeerDamage(shared, endpoint, isPeerDamaged);
    if (isPeerDamaged) warnings.push(say`${endpoint.remote.name}: ${PEER_DAMAGED_TEXT}`);
    else if (wasPeerDamaged && report.ok)
      warnings.push(`${endpoint.remote.name}: ${PEER_HEALED_TEXT}`);
    if (isOpen)
      warnings.push(
        ...(await shared.read(() => waitingMoveWarnings(shared.replica).map(adviceText))),
      );
    else if (forks.signedCommits > signedCommits) warnings.push(REPAIRED_TEXT);
    return { ...report, ...total, ...sumSentCommits(sent, report) };
  }
}

/** A peer checks its own commit after a refusal, and may have signed it again. */
function mayHaveHealed({ peer, peerDamage, rejected }: SyncReport, round: number): boolean {
  if (peerDamage === 'found' || peerDamage === 'healed') return true;
  return round === 1 && peer !== null && rejected.some(({ why }) => why === BAD_SIGNATURE);
}

/** A damaged copy takes a purge's order, but may erase only later. So `wn purge --status` must know. */
async function savePeerDamage(
  { replica: { purges, ports } }: SharedReplica,
  { remote }: Endpoint,
  isDamaged: boolean,
): Promise<void> {
  if (purges.isEmpty) return;
  const file = remoteStatePath(remote.name, 'damaged');
  await (isDamaged ? writeJsonCache(ports.storage, file, {}) : ports.storage.remove(file));
}

async function checkUnsentSignature(shared: SharedReplica, remote: string): Promise<void> {
  const { replica } = shared;
  const have = (await loadRemoteState(replica.ports.storage, remote))?.have ?? [];
  await shared.read(() => {
    const { log } = replica.author;
    const sentSeq = frontierOfLogHeads(have).get(log ?? '') ?? -1;
    if (log !== null && (replica.history.log(log)?.stored.seq ?? -1) > sentSeq)
      checkOwnSignature(replica, log);
  });
}

function showsFork({ forks, forksProven, rejectedByPeer }: SyncReport): boolean {
  return forks.length + forksProven + forkedRanges(rejectedByPeer).length > 0;
}
