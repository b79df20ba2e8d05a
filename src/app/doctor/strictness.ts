/** Chooses the warnings that the doctor's result counts, and for which `--strict` fails. */
import { hlcMs } from '../../core/model/hlc.js';
import type { Replica } from '../../repo/replica.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { loadRemoteState } from '../remotes/remotes.js';
import type { Finding } from './finding.js';

/** After this time, a commit no longer just waits for the next sync. */
const UNSENT_FOR_LONG_MS = 86_400_000;

/**
 * Leaves out work that only waits for the next commit or sync. Otherwise a monitor beside a schedule
 * would raise an alarm after each edit.
 */
export async function isSeriousWarning(
  replica: Replica,
  finding: Finding & { readonly check: string },
): Promise<boolean> {
  if (finding.level !== 'warning') return false;
  const { kind, check, subject } = finding;
  // The last two are advice on a risk, which monitors that were set up without it must not take for a fault.
  if (kind === 'uncommitted' || kind === 'closed_mode' || check === 'control') return false;
  if (kind !== 'unsynced') return true;
  const oldestMs = subject === undefined ? Infinity : await oldestUnsentMs(replica, subject);
  return replica.ports.clock.wallMs() - oldestMs > UNSENT_FOR_LONG_MS;
}

/** The time of this copy's oldest own commit that the remote lacks. Infinite if it lacks none. */
async function oldestUnsentMs(
  { author, history, ports }: Replica,
  remote: string,
): Promise<number> {
  const { log } = author;
  const own = log === null ? null : history.log(log);
  if (log === null || own === null) return Infinity;
  const have = (await loadRemoteState(ports.storage, remote))?.have ?? [];
  const seq = Math.max(own.firstSeq, (frontierOfLogHeads(have).get(log) ?? -1) + 1);
  const hlc = seq > own.stored.seq ? undefined : history.record({ log, seq })?.hlc;
  return hlc === undefined ? Infinity : hlcMs(hlc);
}
