/** Creates a trigger's next run. Of several workers that try at once, the group accepts one. */
import { effectsOrThrow } from '../../app/group/requests/refusals.js';
import { newNonce, type Proposal } from '../../app/group/requests/requests.js';
import type { BatchingConsensusClient } from '../../app/group/workerClient.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { guardWrites } from '../../app/strong/sendWrites.js';
import type { Value } from '../../core/encoding/value.js';
import { rethrowIfBug } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { JOB_SPEC_FIELD, RUN_KEY } from '../../core/model/jobFiles.js';
import { register } from '../../crdt/register.js';
import type { Replica } from '../../repo/replica.js';
import { describeMoment } from '../../repo/tags/api.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import {
  jobsEverNamed,
  LAST_RUN_FIELD,
  notifiedId,
  NOTIFY_KEY,
  runName,
  specValue,
} from '../../tree/history/triggerRuns.js';
import { entryAuthorHadExecuteRight, findJob, JOB_EXTENSION, submitterOf } from '../client/load.js';
import { encodeStoredState } from '../client/storedState.js';
import { toStrongWrites } from '../client/transitions.js';
import { timeText } from '../model/job.js';
import { nextDailyMs } from './daily.js';
import { expectSameProgress, lastUsedNumber, SEEN_FIELD } from './progress.js';
import { revisionOfRun } from './revisions.js';
import { nextRun, type DueRun } from './verdict.js';
import { isTrigger, type LoadedTrigger } from '../client/triggerFile.js';

/** The keys of a trigger's field `run` that each of its runs gets. */
const INHERITED = ['on', 'output', 'env', 'queue', 'priority', 'timeout', 'retries'];
/** More devices than this wouldn't fit into the run's file. */
const NOTIFIED_MAX = 1_000;

/** False if this copy shows no due run, or another worker was faster. */
export async function createRun(
  live: LiveWorkspace,
  group: BatchingConsensusClient,
  name: string,
  timeoutMs: number,
): Promise<boolean> {
  const { replica } = live.repository;
  const request = await live.read(async () => {
    const found = findJob(replica, name);
    const timeMs = replica.ports.clock.wallMs();
    // Without the right, this worker's run wouldn't count, and it would create one after another.
    if (
      !isTrigger(found) ||
      !entryAuthorHadExecuteRight(replica, found.node, { author: replica.device, timeMs })
    )
      return null;
    const due = await nextRun(replica, found);
    return due === null || due.atMs > timeMs ? null : requestForRun(replica, found, due, timeMs);
  });
  if (request === null) return false;
  try {
    effectsOrThrow(replica, await group.decide(request, timeoutMs), name);
    return true;
  } catch (error) {
    if (rethrowIfBug(error).code !== 'conflict') throw error;
    return false;
  }
}

function requestForRun(
  replica: Replica,
  found: LoadedTrigger,
  due: DueRun,
  nowMs: number,
): Pick<Proposal, 'actions' | 'expects' | 'nonce'> {
  const { node, job } = found;
  const { daily } = job.trigger;
  let number = lastUsedNumber(replica, found) + 1;
  while (jobsEverNamed(replica, runName(job.name, number)).length > 0) number++;
  const state = encodeStoredState(describeMoment(replica, due.moment));
  const authors = daily === null ? due.commits.map(({ author }) => author) : [];
  const notified = new Set(authors.length > 0 ? authors : [submitterOf(replica, node)!]);
  const spec = new Map<string, Value>([
    [RUN_KEY, job.command],
    ['number', number],
    ['at', revisionOfRun(replica, due)],
    ...INHERITED.flatMap((key) => {
      const value = specValue(replica, node, key);
      return value === undefined ? [] : [[key, value] as const];
    }),
    ['parent', new Map([[job.name, showId(node)]])],
    [NOTIFY_KEY, [...notified].slice(-NOTIFIED_MAX).map(notifiedId)],
    ['state', state],
  ]);
  const draft = new StrongDraft(replica, newNonce(replica));
  const folder = replica.view.record(node).created!.parent;
  const run = draft.create(folder, runName(job.name, number) + JOB_EXTENSION, 'file');
  for (const [key, value] of Object.entries({
    type: 'job',
    state: 'queued',
    [JOB_SPEC_FIELD]: spec,
  }))
    draft.put({ node: run, path: [key], type: register.number, value });
  const { actions, expects } = guardWrites(replica, draft, draft.writes);
  const progress = {
    [SEEN_FIELD]: state,
    [LAST_RUN_FIELD]: number,
    ...(daily !== null && { due: timeText(nextDailyMs(daily, nowMs)) }),
  };
  return {
    actions: [...actions, ...toStrongWrites(node, progress)],
    expects: [...expects, ...expectSameProgress(replica, found)],
    nonce: draft.nonce,
  };
}
