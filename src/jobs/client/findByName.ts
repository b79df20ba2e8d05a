/** Finds the job that a user means by a name. */
import { basename } from 'node:path';
import { WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import { isFinished, JOBS_FOLDER } from '../model/job.js';
import { findClearedKey } from './clearedKeys.js';
import { findJob, JOB_EXTENSION, jobAt, type LoadedJob } from './load.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

/**
 * Finds a job by its name, by the path of its file, or by its name without the random suffix.
 * Throws `not_found`, or `conflict` if several jobs that haven't ended fit.
 */
export function findJobOrThrow(replica: Replica, name: string): LoadedJob {
  const isPath = name.startsWith(`${JOBS_FOLDER}/`) && name.endsWith(JOB_EXTENSION);
  const found = isPath
    ? findJob(replica, basename(name, JOB_EXTENSION))
    : (findJob(replica, name) ?? findJobByProgram(replica, name));
  if (found !== null) return found;
  const cleared = findClearedKey(replica, isPath ? basename(name, JOB_EXTENSION) : name);
  if (cleared !== null) {
    throw new WnError('not_found', `${name} has ended (${cleared.state}), and was cleared away`, {
      safe: 'nothing was changed',
      hint: 'its key stays used, so submit it with another key to run it again',
    });
  }
  throw new WnError('not_found', `no job is called ${name}`, {
    safe: 'nothing was changed',
    hint: say`see all jobs: ${wn('job list')}`,
  });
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
