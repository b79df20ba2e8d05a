/** Ties a command to a state of the files, which the job stores as a tag would (docs/design/job-folders.md). */
import { commitOfRevision, type Revision } from '../../app/results/revision.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { Replica } from '../../repo/replica.js';
import { describeMoment, STORED_MOMENT_CODEC, type StoredMoment } from '../../repo/tags/api.js';
import { splitPath } from '../../tree/paths/names.js';
import { JOBS_FOLDER, type JobStateSpec } from '../model/job.js';
import { SHORT_ID_CHARS } from '../../tree/history/undoMessage.js';
import { idOfCommit } from '../../app/results/revisionId.js';
import { secretsInText } from '../../core/text/secretPatterns.js';

/** `typed` is the revision as the user gave it. All commits made here must be flushed. Throws `usage`. */
export function stateSpecOf(
  { replica }: Repository,
  typed: string,
  revision: Revision,
  output: readonly string[],
): JobStateSpec {
  for (const path of output) checkOutputPath(path);
  const state = encodeStoredState(revision.tag?.state ?? describeMoment(replica, revision));
  return { revision: lastingName(replica, revision) ?? typed, state, output };
}

/** Refuses now what would make the worker throw a finished build away. */
function checkOutputPath(path: string): void {
  if (splitPath(path)[0]?.toLowerCase() !== JOBS_FOLDER) return;
  throw new WnError('usage', `a job may not write in ${JOBS_FOLDER}/`, {
    safe: 'nothing was submitted',
    hint: 'choose another path for its output',
  });
}

/**
 * The random characters may look like a token, and would then be masked or refused. Spaces prevent that,
 * and a reader of Base64 skips them.
 */
export function encodeStoredState(moment: StoredMoment): string {
  const text = Buffer.from(encodeCanonical(STORED_MOMENT_CODEC.encode(moment))).toString(
    'base64url',
  );
  return secretsInText(text).length === 0 ? text : text.replace(/.{12}(?=.)/g, '$& ');
}

/** The id of the commit that has submitted a job. As a revision, it names the files that its author had. */
export function submissionRevision({ view, history, strong }: Replica, node: NodeId): string {
  const record = view.record(node);
  const decided = record.strong?.created;
  if (decided != null) return showId(strong.history.commit(decided.index).request);
  const ref = record.created && commitOfStamp(history, record.created.at);
  if (ref === null) throw new WnError('not_found', 'the commit of this job hasn’t arrived here');
  return showId(history.commit(ref).id);
}

/** `HEAD` will soon mean something else. */
function lastingName(replica: Replica, revision: Revision): string | null {
  const { tag } = revision;
  if (tag !== undefined) return showId(tag.state.id).slice(0, SHORT_ID_CHARS);
  const commit = commitOfRevision(revision);
  return commit && idOfCommit(replica, commit).slice(0, SHORT_ID_CHARS);
}

/** Throws `invalid`. */
export function decodeStoredState({ state }: Pick<JobStateSpec, 'state'>): StoredMoment {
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
    const hint = "in a script, write: job.submit(['make'], { at: await job.state() })";
    throw new WnError('usage', message, { safe, hint });
  }
  if (given.hasOutput && !given.hasState)
    throw new WnError('usage', `${output} needs ${at}`, {
      safe,
      hint: 'name the revision to build, such as HEAD',
    });
}
