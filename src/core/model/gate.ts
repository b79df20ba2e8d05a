/**
 * The check that stands before each signature. A signed commit can't be taken back, and one that
 * readers refuse would block all later commits of its log. So a new commit is first read in the way
 * that other devices will read it. `encodeRequest` does the same for strong commits.
 */
import { WnError } from '../errors.js';
import { COMMIT_MESSAGE_BYTES_MAX } from '../limits.js';
import { checkCommit, isMessageTooLong, makeCommit, type Commit, type OpGroup } from './commit.js';

export interface ReadableCommit {
  /** Unsigned. */
  readonly commit: Commit;
  /** The groups as readers decode them. */
  readonly groups: readonly (OpGroup | null)[];
}

/** Like `makeCommit`, but throws `invalid` if readers would refuse the commit. */
export function makeReadableCommit(...parts: Parameters<typeof makeCommit>): ReadableCommit {
  const commit = makeCommit(...parts);
  try {
    return { commit, groups: checkCommit(commit) };
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    throw new WnError('invalid', `other devices couldn’t read this commit: ${error.message}`, {
      safe: 'nothing was committed',
      hint: 'use shorter names or values, or change less at once',
      cause: error,
    });
  }
}

/** Call it before any work for the commit. Throws `too_large`. */
export function checkCommitMessage(message: string | null | undefined): void {
  if (message == null || !isMessageTooLong(message)) return;
  throw new WnError(
    'too_large',
    `the message has ${Buffer.byteLength(message)} bytes, over the limit of ${COMMIT_MESSAGE_BYTES_MAX}; nothing was committed`,
    { hint: 'shorten the message, or put its text into a file and commit that file' },
  );
}
