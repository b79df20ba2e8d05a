/** Finds the job that a user means by a name. */
import { basename } from 'node:path';
import { WnError } from '../../core/errors.js';
import { stampLog } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { parentPath } from '../../tree/paths/names.js';
import type { Replica } from '../../repo/replica.js';
import { isFinished, JOBS_FOLDER } from '../model/job.js';
import { findClearedKey, clearedJobOf } from './clearedKeys.js';
import { findJob, JOB_EXTENSION, jobAt, submitterOf, type LoadedJob } from './load.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { lastRunNumber, runsDownFrom } from '../../tree/history/triggerRuns.js';

/** A name, or a job that was read before. Such a job is followed even if another one takes its name. */
export type JobRef = string | LoadedJob;

/**
 * Copies that haven't synced can submit one name, and then all but one of those jobs show with a suffix.
 * In each of these copies, the typed name means its own job.
 */
export function ownJobOrName(replica: Replica, typed: string): JobRef {
  const { view, author, device } = replica;
  const isOwn = (node: NodeId): boolean => {
    const { created, strong } = view.record(node);
    // The copies of CI runners share a device, but each has its own log.
    if (strong?.created == null) return created !== null && stampLog(created.at) === author.log;
    return submitterOf(replica, node) === device;
  };
  const own = view.namedIn(JOBS_FOLDER, (nameInPath(typed) ?? typed) + JOB_EXTENSION).find(isOwn);
  return (own === undefined ? null : shownJob(replica, own)) ?? typed;
}

function nameInPath(path: string): string | null {
  const isPath = path.startsWith(`${JOBS_FOLDER}/`) && path.endsWith(JOB_EXTENSION);
  return isPath ? basename(path, JOB_EXTENSION) : null;
}

/** The job under its present name. Null if it has left the folder. */
export function shownJob(replica: Replica, node: NodeId): LoadedJob | null {
  const entry = replica.view.entryOf(node);
  if (entry === null || parentPath(entry.path) !== JOBS_FOLDER) return null;
  // Two jobs with equal files show as one entry.
  return jobAt(replica, { ...entry, node });
}

/**
 * Finds a job by its name, by the path of its file, or by its name without the random suffix.
 * Throws `not_found`, or `conflict` if several jobs that haven't ended fit.
 */
export function findJobOrThrow(replica: Replica, ref: JobRef): LoadedJob {
  const found = typeof ref === 'string' ? findNamed(replica, ref) : shownJob(replica, ref.node);
  if (found !== null) return found;
  const name = typeof ref === 'string' ? ref : ref.job.name;
  const cleared = findClearedKey(replica, nameInPath(name) ?? name);
  if (cleared !== null) {
    const { job } = clearedJobOf(replica, nameInPath(name) ?? name) ?? {};
    const printed = job?.runNumber != null && `${JOBS_FOLDER}/${job.name}.${job.attempt}.txt`;
    throw new WnError('not_found', `${name} has ended (${cleared.state}), and was cleared away`, {
      safe: 'nothing was changed',
      hint: printed
        ? say`the history has what it printed: ${wn('log', { patch: true }, [workspacePath(printed)])}`
        : 'its key stays used, so submit it with another key to run it again',
    });
  }
  const message = typeof ref === 'string' ? `no job is called ${name}` : `${name} was deleted`;
  throw new WnError('not_found', message, {
    safe: 'nothing was changed',
    hint: say`see all jobs: ${wn('job list')}`,
  });
}

/** For a command that needs a job's end or its output, which a trigger doesn't have. Throws `usage` for one. */
export function findRunnableOrThrow(replica: Replica, typed: string): LoadedJob {
  const found = findJobOrThrow(replica, ownJobOrName(replica, typed));
  const { name, trigger } = found.job;
  if (trigger === null) return found;
  const [last] = runsDownFrom(replica, name, lastRunNumber(replica, found.node));
  throw new WnError('usage', `${name} is a trigger, so only its runs have a result`, {
    safe: 'nothing was changed',
    hint: last
      ? `name one of them, such as the last: ${last.name}`
      : say`it has no run here yet; to see why: ${wn('job show', [name])}`,
  });
}

function findNamed(replica: Replica, name: string): LoadedJob | null {
  const inPath = nameInPath(name);
  if (inPath !== null) return findJob(replica, inPath);
  return findJob(replica, name) ?? findJobByProgram(replica, name);
}

/** The end of the file's name of a job that `randomJobName` has named. */
const RANDOM_SUFFIX = /-[0-9a-hjkmnp-tv-z]{8}\.md$/;

/** Of the jobs that are named after this program, the one that hasn't ended, or else the newest. */
function findJobByProgram(replica: Replica, program: string): LoadedJob | null {
  const all = (replica.view.children(JOBS_FOLDER) ?? [])
    .filter(
      ({ name }) => RANDOM_SUFFIX.exec(name)?.index === program.length && name.startsWith(program),
    )
    .flatMap((entry) => jobAt(replica, entry) ?? [])
    .filter(({ job }) => programWord(job.command) === program)
    .sort((a, b) => b.job.submittedMs - a.job.submittedMs);
  const [open, other] = all.filter(({ job }) => !isFinished(job));
  if (open === undefined || other === undefined) return open ?? all[0] ?? null;
  throw new WnError('conflict', `${program} could mean ${open.job.name} or ${other.job.name}`, {
    safe: 'nothing was changed',
    hint: say`give the whole name, as in: ${wn('job list')}`,
  });
}

const PROGRAM_WORD_CHARS_MAX = 40;

/** The beginning of the name of a job that was submitted without a name. */
export function programWord([program = '']: readonly string[]): string {
  const word = basename(program)
    .replace(/\.(?:m?js|wasm)$/, '')
    .replace(/[^A-Za-z0-9_-]/g, '')
    .slice(0, PROGRAM_WORD_CHARS_MAX);
  return word === '' ? 'job' : word;
}
