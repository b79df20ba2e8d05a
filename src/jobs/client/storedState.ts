/** Ties a command to a state of the files, which the job stores as a tag would (docs/design/job-folders.md). */
import { commitOfRevision, type Revision } from '../../app/results/revision.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { describeMoment, STORED_MOMENT_CODEC, type StoredMoment } from '../../repo/tags/api.js';
import { splitPath } from '../../tree/paths/names.js';
import { JOBS_FOLDER, type JobStateSpec } from '../model/job.js';

const ID_CHARS = 10;

/** `typed` is the revision as the user gave it. All commits made here must be flushed. Throws `usage`. */
export function stateSpecOf(
  replica: Replica,
  typed: string,
  revision: Revision,
  output: readonly string[],
): JobStateSpec {
  if (output.some((path) => splitPath(path)[0]?.toLowerCase() === JOBS_FOLDER)) {
    throw new WnError('usage', `a job may not write in ${JOBS_FOLDER}/`, {
      safe: 'nothing was submitted',
      hint: 'choose another path for its output',
    });
  }
  const moment = revision.tag?.state ?? describeMoment(replica, revision);
  const bytes = encodeCanonical(STORED_MOMENT_CODEC.encode(moment));
  const state = Buffer.from(bytes).toString('base64url');
  return { revision: lastingName(replica, revision) ?? typed, state, output };
}

/** `HEAD` will soon mean something else. */
function lastingName({ history }: Replica, revision: Revision): string | null {
  const { tag } = revision;
  if (tag !== undefined) return showId(tag.state.id).slice(0, ID_CHARS);
  const commit = commitOfRevision(revision);
  return (
    commit && showId('at' in commit ? commit.request : history.commit(commit).id).slice(0, ID_CHARS)
  );
}

/** Throws `invalid`. */
export function decodeStoredState({ state }: JobStateSpec): StoredMoment {
  return STORED_MOMENT_CODEC.decode(decodeCanonical(Buffer.from(state, 'base64url')));
}

/** Throws `usage`. `names` are those of the two options where the user has given them. */
export function checkStateOptions(
  given: { readonly hasState: boolean; readonly hasOutput: boolean; readonly isScript: boolean },
  [at, output]: readonly [string, string],
): void {
  const safe = 'nothing was submitted';
  if (given.isScript && (given.hasState || given.hasOutput)) {
    const message = `${given.hasState ? at : output} is for commands, because a script or module may resume on another worker`;
    const hint = "in a script, write: job.submit(['make'], { at: 'HEAD' })";
    throw new WnError('usage', message, { safe, hint });
  }
  if (given.hasOutput && !given.hasState)
    throw new WnError('usage', `${output} needs ${at}`, {
      safe,
      hint: 'name the revision to build, such as HEAD',
    });
}
