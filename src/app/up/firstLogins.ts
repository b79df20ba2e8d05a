/**
 * The background process can't ask for a passphrase, so a login that works at the terminal may fail
 * there. This waits for its first attempts: a login of its own would add to the host's count of refusals.
 */
import type { Storage } from '../../core/ports.js';
import { sleep } from '../../core/retry.js';
import type { Remote } from '../../repo/config/api.js';
import { repairOf } from '../findings/finding.js';
import { isBySsh, endpointOrNull } from '../remotes/endpoint.js';
import { loadRemoteState, loadSyncFailure } from '../remotes/remotes.js';
import type { Context } from '../workspace/context.js';

const WAIT_MS = 5_000;
const LOOK_MS = 100;

/** A warning for each SSH remote that the process has failed to reach. `sinceMs` is a wall time. */
export async function warningsOfFirstLogins(
  { clock, cwd, interruption: { signal } }: Context,
  storage: Storage,
  remotes: readonly Remote[],
  sinceMs: number,
): Promise<readonly string[]> {
  const untilMs = clock.monotonicMs() + WAIT_MS;
  const wasTried = async (name: string): Promise<boolean> => {
    const failedAt = (await loadSyncFailure(storage, name))?.at;
    const at = failedAt ?? (await loadRemoteState(storage, name))?.lastOkAt;
    return at !== undefined && Date.parse(at) >= sinceMs;
  };
  const warnings: string[] = [];
  for (const remote of remotes) {
    const { name } = remote;
    const endpoint = endpointOrNull(remote, cwd);
    if (endpoint === null || !isBySsh(endpoint)) continue;
    while (!(await wasTried(name)) && clock.monotonicMs() < untilMs && !signal.aborted)
      await sleep(clock, LOOK_MS, signal);
    const failure = await loadSyncFailure(storage, name);
    if (failure === null) continue;
    const repair = repairOf(failure, 'to see more: wn doctor');
    warnings.push(`warning: it can’t sync with ${name}: ${failure.message}; ${repair}`);
  }
  return warnings;
}
