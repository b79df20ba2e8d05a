/**
 * The background process can't ask for a passphrase, so a login that works at the terminal may fail
 * there. This waits for its first attempts: a login of its own would add to the host's count of refusals.
 */
import type { Storage } from '../../core/ports.js';
import { sleep } from '../../core/retry.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import { repairOf } from '../findings/finding.js';
import { isBySsh, endpointOrNull } from '../remotes/endpoint.js';
import { loadRemoteState, loadSyncFailure } from '../remotes/remotes.js';
import type { Context } from '../workspace/context.js';

const WAIT_MS = 5_000;
const LOOK_MS = 100;

/**
 * A warning for each SSH remote that the process has failed to reach. Call this once it has opened the
 * workspace. A sync since the wall time `okSinceMs` is proof enough.
 */
export async function warningsOfFirstLogins(
  { clock, cwd, interruption: { signal } }: Context,
  storage: Storage,
  remotes: readonly Remote[],
  okSinceMs: number,
): Promise<readonly UserText[]> {
  const untilMs = clock.monotonicMs() + WAIT_MS;
  // An earlier failure may be that of a process which had no agent yet.
  const openedMs = clock.wallMs();
  const wasTried = async (name: string): Promise<boolean> => {
    const failedAt = (await loadSyncFailure(storage, name))?.at;
    if (failedAt !== undefined) return Date.parse(failedAt) >= openedMs;
    return Date.parse((await loadRemoteState(storage, name))?.lastOkAt ?? '') >= okSinceMs;
  };
  const warnings: UserText[] = [];
  for (const remote of remotes) {
    const { name } = remote;
    const endpoint = endpointOrNull(remote, cwd);
    if (endpoint === null || !isBySsh(endpoint)) continue;
    while (!(await wasTried(name)) && clock.monotonicMs() < untilMs && !signal.aborted)
      await sleep(clock, LOOK_MS, signal);
    const failure = await loadSyncFailure(storage, name);
    if (failure === null) continue;
    const repair = repairOf(failure, 'to see more: wn doctor');
    warnings.push(say`warning: it can’t sync with ${name}: ${failure.message}; ${repair}`);
  }
  return warnings;
}
