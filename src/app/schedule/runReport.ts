/** Chooses what a quiet run prints. Cron mails all output, so a failure that lasts is printed once. */
import { toHex, utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { sha256 } from '../../core/model/crypto.js';
import { openDiskStorage } from '../../node/disk/storage.js';
import { deviceHomeFolder } from '../../node/home.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { CopyFinding } from '../findings/finding.js';
import { noticesIn } from '../findings/presentNotices.js';
import type { Context } from '../workspace/context.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import type { RunProblem } from './scheduledTrouble.js';
import type { ScheduledRun } from './unattended.js';

/** The causes that runs have reported, by the hash of what failed. Hashes keep file names out of it. */
type Reported = Readonly<Record<string, readonly string[]>>;

/** Stands for the exit code among the things that failed. */
const ENDING = 'ending';

export interface RunReport {
  /** False if the run has nothing to say that an earlier one hasn't said. */
  readonly isNews: boolean;
  /** New problems that didn't fail the run, such as a right that ends soon. */
  readonly findings: readonly CopyFinding[];
}

/** Compares the run with the earlier ones. A problem that has ended is news again when it returns. */
export async function reportOfRun(context: Context, run: ScheduledRun): Promise<RunReport> {
  const { ending } = run;
  if ('skipped' in ending) return { isNews: false, findings: [] };
  const hasFailed = ending instanceof WnError || ending instanceof ResultWithExitCode;
  // A successful run with gaps was told to tolerate them, and what a remote lacks is among them.
  const problems = (run.problems ?? []).filter(
    ({ check, holdsWork }) => hasFailed || (check !== 'remotes' && !(holdsWork && ending.gaps)),
  );
  const causes = new Map(problems.map((each) => [keyOf(each), each.cause]));
  if (hasFailed) causes.set(ENDING, ending.code);
  const fresh = await freshCauses(context, causes, run.problems !== null).catch(rethrowIfBug);
  const isFresh = (key: string): boolean => fresh instanceof WnError || fresh.has(key);
  return {
    isNews: hasOneTimeNews(run) || [...causes.keys()].some(isFresh),
    findings: hasFailed ? [] : problems.filter((each) => isFresh(keyOf(each))),
  };
}

export function hasOneTimeNews({ ending, hasNewConflicts = false }: ScheduledRun): boolean {
  const result: object = 'exit' in ending ? (ending.result ?? {}) : ending;
  return hasNewConflicts || noticesIn(result, ({ isMailed }) => isMailed).length > 0;
}

/**
 * Returns the keys whose cause is new. The record is in the device's folder, since the failure may
 * be that the workspace is gone. Only a complete list can show that a problem has ended.
 */
async function freshCauses(
  { env, cwd, shared }: Context,
  causes: ReadonlyMap<string, string>,
  isComplete: boolean,
): Promise<ReadonlySet<string>> {
  const storage = openDiskStorage(deviceHomeFolder(env));
  const path = `reported/${hashOf(cwd)}.json`;
  const before = (await readJsonCache<Reported>(storage, path)) ?? {};
  const after: Record<string, readonly string[]> = isComplete ? {} : { ...before };
  const fresh = new Set<string>();
  for (const [key, cause] of causes) {
    const known = before[key] ?? [];
    if (!known.includes(cause)) fresh.add(key);
    after[key] = fresh.has(key) ? [...known, cause] : known;
  }
  if (JSON.stringify(after) === JSON.stringify(before)) return fresh;
  shared.command?.afterOutput.push(() =>
    causes.size === 0 ? storage.remove(path) : writeJsonCache(storage, path, after),
  );
  return fresh;
}

function keyOf({ kind, subject }: RunProblem): string {
  return hashOf(`${kind} ${subject}`);
}

function hashOf(text: string): string {
  return toHex(sha256(utf8(text))).slice(0, 16);
}
