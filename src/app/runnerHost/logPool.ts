/**
 * Lets jobs without a copy continue each other's logs. With a log for each job, every sync and every
 * request to the group would grow with their number.
 *
 * Two commits at one position would fork a log. So only the process that has begun a log hands it out,
 * to one job at a time, and again only after that job's commits are stored. The log of a job that
 * fails just ends.
 */
import { toHex } from '../../core/bytes.js';
import type { DeviceId, Epoch } from '../../core/model/ids.js';
import type { Frontier } from '../../repo/history/frontier.js';
import type { Replica } from '../../repo/replica.js';

export interface RunnerLog {
  readonly device: DeviceId;
  readonly epoch: Epoch;
  /** The position of its next commit. */
  readonly seq: number;
  /** The commits of other logs that it has named as deps. */
  readonly named: Frontier;
}

const FREE_LOGS_MAX = 256;
const freeLogs = new WeakMap<Replica, RunnerLog[]>();

export function takeLog(replica: Replica, device: DeviceId): RunnerLog {
  const free = freeLogs.get(replica) ?? [];
  const at = free.findLastIndex((log) => log.device === device);
  if (at !== -1) return free.splice(at, 1)[0]!;
  return { device, epoch: toHex(replica.ports.rng.bytes(8)), seq: 0, named: new Map() };
}

export function returnLog(replica: Replica, log: RunnerLog): void {
  freeLogs.set(replica, [...(freeLogs.get(replica) ?? []), log].slice(-FREE_LOGS_MAX));
}
