/** The servers that have left a move of their tag unanswered for an hour (docs/design/reports.md). */
import { rethrowIfBug } from '../../core/errors.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { Replica } from '../../repo/replica.js';
import { movesOfTag, storedMoves } from '../../repo/tags/api.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { isFailure, type ServerReport } from '../../sync/reports/format.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { deviceLabel } from '../results/authorship.js';
import { announcements } from './followers.js';
import { commitOfMove, serversOfTag } from './rollout.js';

const ANSWER_WITHIN_MS = 3_600_000;
/** When this copy last fetched all reports. Absent unless they showed a silent server. */
const FETCHED_AT = 'remotes/servers-fetched';

export interface SilentServer {
  readonly name: string;
  readonly tag: string;
}

/** For a copy that had all reports at `atMs`. A server without any may be behind a storage. */
export async function silentServers(replica: Replica, atMs: number): Promise<SilentServer[]> {
  const overdue = await overdueServers(replica, atMs);
  return overdue.flatMap(({ hasReported, ...server }) => (hasReported ? server : []));
}

/** As of the last `checkSilentServers`, without those that are known to have answered since. */
export async function knownSilentServers(replica: Replica): Promise<readonly SilentServer[]> {
  const fetched: { atMs: number } | null = await readJsonCache(replica.ports.storage, FETCHED_AT);
  return fetched === null ? [] : silentServers(replica, fetched.atMs);
}

/** A sync brings only failures. So this calls `fetchAll` if an answer is overdue here. */
export async function checkSilentServers(
  replica: Replica,
  fetchAll: () => Promise<boolean>,
): Promise<void> {
  const { storage, clock } = replica.ports;
  const atMs = clock.wallMs();
  const isOverdue = (await overdueServers(replica, atMs)).length > 0;
  if (isOverdue && !(await fetchAll())) return;
  if (isOverdue && (await silentServers(replica, atMs)).length > 0)
    await writeJsonCache(storage, FETCHED_AT, { atMs }).catch(rethrowIfBug);
  else if (storage.readSync(FETCHED_AT) !== null)
    await storage.remove(FETCHED_AT).catch(rethrowIfBug);
}

async function overdueServers(
  replica: Replica,
  atMs: number,
): Promise<readonly (SilentServer & { readonly hasReported: boolean })[]> {
  // Each sync comes here, and the search for servers reads a commit of each log.
  if (storedMoves(replica).next().done === true) return [];
  const tags = new Set([...announcements(replica).values()].flatMap(({ tag }) => tag ?? []));
  if (tags.size === 0) return [];
  const reports = await reportStoreOf(replica).all();
  return [...tags].flatMap((tag) => {
    const isOverdue = overdueTest(replica, tag, atMs - ANSWER_WITHIN_MS);
    return serversOfTag(replica, reports, tag)
      .filter(({ held }) => isOverdue(held?.report))
      .map(({ device, held }) => ({
        name: deviceLabel(replica, device),
        tag,
        hasReported: held !== undefined,
      }));
  });
}

/** Each server owes an answer to the last move before `dueMs`, or to a later one. */
function overdueTest(
  replica: Replica,
  tag: string,
  dueMs: number,
): (report?: ServerReport) => boolean {
  const recent = new Set<string | undefined>();
  const isOverdue = (report?: ServerReport): boolean => {
    if (report === undefined) return true;
    // A failure has its own finding, and a new report may name a move that has yet to arrive here.
    if (isFailure(report.outcome) || report.serial > dueMs) return false;
    return report.outcome === 'pending' || !recent.has(report.move?.commit);
  };
  for (const move of movesOfTag(replica, tag)) {
    if (move.state === null) break;
    recent.add(commitOfMove(replica, move));
    if (hlcMs(move.hlc) <= dueMs) return isOverdue;
  }
  return () => false;
}
