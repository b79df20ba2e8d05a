/**
 * Remembers which remotes this copy seeds, if it leaves out old versions. Such a remote stays marked
 * until it has them all, so that neither a pull nor a broken transfer lets it pass for whole.
 */
import { EXIT } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { SyncReport } from '../../sync/driver.js';
import { readJsonCache, remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import { ResultWithExitCode, type Outcome } from '../workspace/outcome.js';

export interface SeedingState {
  /** Why the last attempt left the remote incomplete. */
  readonly problem?: string;
  /** True if every remote has answered, so that another attempt is of no use. */
  readonly isFinal?: boolean;
}

/** Null unless the remote is being seeded. */
export async function loadSeedingState(
  { config, ports }: Replica,
  name: string,
): Promise<SeedingState | null> {
  if (config.oldVersionsUpToMs === undefined) return null;
  return readJsonCache(ports.storage, remoteStatePath(name, 'seeding'));
}

/** Null ends the seeding. */
export async function saveSeedingState(
  { config, ports }: Replica,
  name: string,
  state: SeedingState | null,
): Promise<void> {
  if (config.oldVersionsUpToMs === undefined) return;
  const file = remoteStatePath(name, 'seeding');
  await (state === null ? ports.storage.remove(file) : writeJsonCache(ports.storage, file, state));
}

/** Call this after a successful session that could send. A wiped remote takes all commits again. */
export async function updateSeedingState(
  replica: Replica,
  name: string,
  report: SyncReport,
): Promise<void> {
  if (report.peerLacksChunks !== true) await saveSeedingState(replica, name, null);
  else if (report.sent >= replica.history.commitCount()) await saveSeedingState(replica, name, {});
}

/**
 * The reason to exit with 3, or null. Reports versions that no remote has only once, since otherwise
 * no later sync could succeed.
 */
export async function takeSeedingProblem(
  replica: Replica,
  names: readonly string[],
): Promise<string | null> {
  const problems: string[] = [];
  for (const name of names) {
    const state = await loadSeedingState(replica, name);
    if (state?.problem !== undefined) problems.push(state.problem);
    if (state?.isFinal === true) await saveSeedingState(replica, name, null);
  }
  return problems.length === 0 ? null : problems.join('; ');
}

/** Gives the result of a command that has added a remote the exit code 3 if that remote isn't whole. */
export async function partlyIfUnseeded<Result>(
  replica: Replica,
  name: string,
  result: Result,
): Promise<Outcome<Result>> {
  const problem = await takeSeedingProblem(replica, [name]);
  return problem === null ? result : new ResultWithExitCode(result, EXIT.partly, problem);
}
