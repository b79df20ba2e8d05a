/** Retries a job. After a later build, the retry's outputs stay in its record. */
import type { ConsensusClient } from '../../app/group/client.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { queueAgain } from '../client/control.js';
import type { JobRef } from '../client/findByName.js';
import type { LoadedJob } from '../client/load.js';

/** Throws like `queueAgain`. */
export function retryJob(
  group: ConsensusClient,
  ref: JobRef,
  timeoutMs = STRONG_TIMEOUT_MS,
): Promise<LoadedJob> {
  return queueAgain(group, ref, timeoutMs, () => undefined);
}
