/** Finds out whether a remote copy has carried out the purges, for `wn purge --status`. */
import { sleep } from '../../core/retry.js';
import type { Storage } from '../../core/ports.js';
import type { ErasureState } from '../../repo/purge/api.js';
import type { SyncReport } from '../../sync/driver.js';
import { readJsonCache, remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import { sumSentCommits } from '../../sync/session/sentCommits.js';
import type { ExchangeContext } from './exchangeContext.js';

/** A peer erases after the session that brings it the order. A small copy is done within these. */
const PAUSES_MS = [0, 200, 800, 2_000];

/** What the remote said in the last session. */
export async function loadPeerErasure(storage: Storage, remote: string): Promise<ErasureState> {
  const saved = await readJsonCache<{ state: ErasureState }>(
    storage,
    remoteStatePath(remote, 'erasing'),
  );
  return saved?.state ?? 'erased';
}

/**
 * Runs the session again while the peer is erasing, and stores its last answer. Doesn't wait for a
 * peer that was erasing at the last exchange already, so that a stuck one slows no sync.
 */
export async function withPeerErasure(
  { context, shared }: ExchangeContext,
  remote: string,
  session: () => Promise<SyncReport>,
): Promise<SyncReport> {
  const { purges, ports } = shared.replica;
  let report = await session();
  if (purges.isEmpty || report.peer === null) return report;
  const { signal } = context.interruption;
  const before = await loadPeerErasure(ports.storage, remote);
  let { peerErasure } = report;
  for (const pauseMs of before === 'erasing' ? [] : PAUSES_MS) {
    if (peerErasure !== 'erasing' || !report.ok || signal.aborted) break;
    await sleep(context.clock, pauseMs, signal);
    const next = await session();
    // An anchor may end a session while it erases. The first session's work is done all the same.
    if (!next.ok) continue;
    ({ peerErasure } = next);
    const sum = (name: 'received' | 'blobsSent' | 'blobsReceived' | 'bytes' | 'ms') =>
      report[name] + next[name];
    const [received, bytes, ms] = [sum('received'), sum('bytes'), sum('ms')];
    const blobs = { blobsSent: sum('blobsSent'), blobsReceived: sum('blobsReceived') };
    report = { ...next, ...sumSentCommits(report, next), received, bytes, ms, ...blobs };
  }
  const file = remoteStatePath(remote, 'erasing');
  if (peerErasure !== undefined) await writeJsonCache(ports.storage, file, { state: peerErasure });
  else if (report.ok && before !== 'erased') await ports.storage.remove(file);
  return report;
}
