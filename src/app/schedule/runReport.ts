/** Chooses what a quiet run prints. Cron mails all output, so a failure that lasts is printed once. */
import { toHex, utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { sha256 } from '../../core/model/crypto.js';
import { say } from '../../core/phrase.js';
import { finding, type CopyFinding } from '../findings/finding.js';
import { noticesIn } from '../findings/presentNotices.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import { RunRecord } from './runRecords.js';
import type { RunProblem } from './scheduledTrouble.js';
import { scheduledLocation, type ScheduledRun } from './unattended.js';
import { areVariablesLost } from './variables.js';
import { isKeptOutByRule } from '../../tree/paths/holds.js';
import type { Notices } from '../results/notices.js';

/** The causes that runs have reported, by the hash of what failed. Hashes keep file names out of it. */
type Reported = Readonly<Record<string, readonly string[]>>;

/** Stands for the exit code among the things that failed. */
const ENDING = 'ending';

export interface RunReport {
  /** False if the run has nothing to say that an earlier one hasn't said. */
  readonly isNews: boolean;
  /** New problems that didn't fail the run, such as a right that ends soon. */
  readonly findings: readonly CopyFinding[];
  /** The paths that no earlier run has left out. */
  readonly newlyHeld: ReadonlySet<string>;
}

/** Compares the run with the earlier ones. A problem that has ended is news again when it returns. */
export async function reportOfRun(
  context: Context,
  run: ScheduledRun,
  variablesFile: string | null,
): Promise<RunReport> {
  const { ending } = run;
  if ('skipped' in ending) return { isNews: false, findings: [], newlyHeld: new Set() };
  const hasFailed = ending instanceof WnError || ending instanceof ResultWithExitCode;
  // A successful run with gaps was told to tolerate them, and what a remote lacks is among them.
  const problems = (run.problems ?? []).filter(
    ({ check, holdsWork }) => hasFailed || (check !== 'remotes' && !(holdsWork && ending.gaps)),
  );
  problems.push(...lostVariablesProblems(context, variablesFile));
  const causes = new Map(problems.map((each) => [keyOf(each), each.cause]));
  if (hasFailed) causes.set(ENDING, ending.code);
  // Several files may share a finding, and each is news once.
  const held = heldPathsOf(run).map((subject) => ({ kind: 'left_out' as const, subject }));
  for (const each of held) causes.set(keyOf(each), '');
  const location = scheduledLocation(context, variablesFile);
  const fresh = await freshCauses(context, location, causes, run.problems !== null);
  const isFresh = (key: string): boolean => fresh.has(key);
  return {
    isNews: hasOneTimeNews(run) || [...causes.keys()].some(isFresh),
    findings: hasFailed ? [] : problems.filter((each) => isFresh(keyOf(each))),
    newlyHeld: new Set(held.filter((each) => isFresh(keyOf(each))).map(({ subject }) => subject)),
  };
}

function lostVariablesProblems(context: Context, file: string | null): readonly RunProblem[] {
  if (file === null || !areVariablesLost(context, file)) return [];
  const message = `${file} is gone, so scheduled runs lack the variables for their logins`;
  const repair = say`to store them again, run ${wn('schedule')} as you did before`;
  return [{ ...finding('schedule_stopped', { message, repair }), cause: '' }];
}

export function hasOneTimeNews(run: ScheduledRun): boolean {
  const mailed = noticesIn(noticesOf(run), ({ isMailed }) => isMailed);
  return run.hasNewConflicts === true || mailed.length > 0;
}

function heldPathsOf(run: ScheduledRun): readonly string[] {
  const { refused = [] } = noticesOf(run);
  return refused.flatMap((held) => (isKeptOutByRule(held) ? [] : held.path));
}

function noticesOf({ ending }: ScheduledRun): Notices {
  const result: object = 'exit' in ending ? (ending.result ?? {}) : ending;
  return result;
}

/** Returns the keys whose cause is new. Only a complete list can show that a problem has ended. */
async function freshCauses(
  { env, cwd, shared }: Context,
  location: RepositoryLocation | null,
  causes: ReadonlyMap<string, string>,
  isComplete: boolean,
): Promise<ReadonlySet<string>> {
  const record = new RunRecord<Reported>(env, location, hashOf(cwd));
  const before = (await record.read())?.value ?? {};
  const after: Record<string, readonly string[]> = isComplete ? {} : { ...before };
  const fresh = new Set<string>();
  for (const [key, cause] of causes) {
    const known = before[key] ?? [];
    if (!known.includes(cause)) fresh.add(key);
    after[key] = fresh.has(key) ? [...known, cause] : known;
  }
  if (JSON.stringify(after) === JSON.stringify(before)) return fresh;
  shared.command?.afterOutput.push(async () => {
    await (causes.size === 0 ? record.clear() : record.write(after));
  });
  return fresh;
}

function keyOf({ kind, subject }: Pick<RunProblem, 'kind' | 'subject'>): string {
  return hashOf(`${kind} ${subject}`);
}

function hashOf(text: string): string {
  return toHex(sha256(utf8(text))).slice(0, 16);
}
