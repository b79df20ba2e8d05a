/** The diagnosis of `wn doctor`, for which the probes take the place of the last syncs. */
import { wn } from '../../core/hints/commandLine.js';
import { showWallTime } from '../../core/model/hlc.js';
import { diagnose, type Diagnosis } from '../findings/diagnosis.js';
import type { RemoteProbe } from '../remotes/probe.js';
import { isDeviceRefused } from '../remotes/refusals.js';
import { remoteStatuses, syncFailureOf, type RemoteStatus } from '../remotes/remotes.js';
import { namesInProse } from '../results/inWords.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { withUnsentWork } from '../remotes/unsentWork.js';
import { invocationOf } from '../workspace/invocation.js';

export async function diagnoseByProbes(
  context: Context,
  here: Repository,
  probes: readonly RemoteProbe[],
): Promise<Diagnosis | null> {
  const nowMs = here.replica.ports.clock.wallMs();
  const statuses = await remoteStatuses(here.replica);
  const stored = invocationOf(context).isPlain
    ? await withUnsentWork(here.replica, statuses)
    : statuses;
  const errors = new Map(probes.map(({ name, error }) => [name, error]));
  const remotes = stored.map(({ failure: _, refusedAt, ...remote }): RemoteStatus => {
    const error = errors.get(remote.name);
    if (!error) return { ...remote, lastOkAt: showWallTime(nowMs) };
    const failure = syncFailureOf(error, nowMs);
    // A remote that doesn't answer now may have refused this device before.
    const isRefusing = failure.outOfReach ? refusedAt !== undefined : isDeviceRefused(error);
    return { ...remote, failure, ...(isRefusing && { refusedAt: refusedAt ?? failure.at }) };
  });
  const linked = probes.filter(({ name }) => !stored.some((remote) => remote.name === name));
  const devices = linked.map(({ error }) => ({ connected: error === null }));
  const back = stored.filter(({ name, failure }) => failure?.outOfReach && !errors.get(name));
  return diagnose(here, { remotes, devices }) ?? backInReach(back.map(({ name }) => name));
}

function backInReach(remotes: readonly string[]): Diagnosis | null {
  if (remotes.length === 0) return null;
  return {
    cause: 'away',
    message: `The last sync didn’t reach ${namesInProse(remotes)}, but the connection works again.`,
    remotes,
    repair: { purpose: 'To sync', command: wn('sync') },
  };
}
