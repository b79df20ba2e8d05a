/**
 * The consensus group of a live workspace. This file is separate from `LiveWorkspace`, so that
 * commands that only sync don't load the consensus code.
 */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import { GROUP_POLL_INTERVAL_MS } from '../../core/limits.js';
import { sleep } from '../../core/retry.js';
import type { Remote } from '../../repo/config/api.js';
import { includesAll, type Frontier } from '../../repo/history/api.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { BatchingConsensusClient } from '../group/workerClient.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { FollowSession } from './followSessions.js';
import type { LiveWorkspace } from './liveWorkspace.js';
import { mayReferToChunks } from '../group/requests/basisHere.js';

/**
 * Shortest interval at which decisions are written to files. A busy worker makes hundreds a second.
 */
const FILES_INTERVAL_MS = 2_000;
/**
 * The shortest delay before files are updated after a decision. It lets the requester act on the
 * decision before the update takes the lock.
 */
const FILES_DELAY_MS = 20;
/** A session that confirms nothing for so long may have lost its connection. */
const CONFIRMATION_MS = 1_000;

/** Returns a client that all users of `live` can share. */
export function sharedConsensusClient(live: LiveWorkspace): BatchingConsensusClient {
  return new BatchingConsensusClient(live.context, live.repository, {
    write: (work) => live.commit(work),
    shared: live.shared,
    // At once, because a job that this decision starts may read those files.
    onFetched: () => {
      live.files.schedule();
      return live.files.drain();
    },
    sendByOpenSession: (remote, commits) => sendByFollowSession(live, remote, commits),
  });
}

/** Resolves true once `remote` has confirmed the commits in a follow session. */
async function sendByFollowSession(
  live: LiveWorkspace,
  remote: Remote,
  commits: Frontier,
): Promise<boolean> {
  const { replica, location } = live.repository;
  const device =
    endpointOrNull(remote, location.root)?.device ??
    lastDeviceAtRemote(replica.ports.storage, remote.name);
  const sessions = (): readonly FollowSession[] =>
    device === null ? [] : live.sessions.of(device);
  // A follow session confirms commits but not their chunks, so such commits need a push.
  if (sessions().length === 0 || (await live.read(() => mayReferToChunks(replica, commits))))
    return false;
  const isConfirmed = (): boolean =>
    sessions().some(({ holds }) => includesAll(frontierOfLogHeads(holds()), commits));
  if (isConfirmed()) return true;
  const over = new AbortController();
  const stopListening = live.sessions.listen(() => {
    if (isConfirmed() || sessions().length === 0) over.abort();
  });
  live.shared.announceAtOnce();
  await sleep(live.context.clock, CONFIRMATION_MS, over.signal);
  stopListening();
  return isConfirmed();
}

/**
 * Calls `refresh` now and at intervals, until the workspace closes. `refresh` fetches the group's
 * decisions. Its failures are ignored, because decisions also arrive from remotes.
 */
export function pollGroupDecisions(
  live: LiveWorkspace,
  refresh: () => Promise<void>,
  intervalMs = (): number => GROUP_POLL_INTERVAL_MS,
): BackgroundTask {
  const { replica } = live.repository;
  return live.start(async () => {
    const before = replica.strong.index;
    await refresh().catch(rethrowIfBug);
    if (replica.strong.index !== before) {
      live.shared.announce();
      updateFilesAfterDecision(live);
    }
    return intervalMs();
  });
}

/** Call this after the group has decided something, so that the files on disk follow. */
export function updateFilesAfterDecision({ files }: LiveWorkspace): void {
  files.schedule(Math.max(FILES_DELAY_MS, FILES_INTERVAL_MS - files.ageMs));
}
