/**
 * Chooses how a command commits: by this device alone, through the group, or under a claim. Every
 * user's commit comes through here, so a claim that has ended blocks all of its commits. Callers run
 * within `withHandIn`, which sends the commits that they made under a claim.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError } from '../../core/errors.js';
import type { CommitOutcome, CommitOptions, WorkCopy } from '../../tree/commit/workCopy.js';
import type { ChangeCommitter } from '../../tree/commit/edit.js';
import { ConsensusClient } from '../group/client.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { StrongCommitter } from './strongCommit.js';
import { FencedCommitter } from './fencing.js';
import { tokenFromFlagOrEnv } from '../claims/token.js';
import { prepareHandIn } from '../claims/handIn.js';

export interface CommitLevelFlags {
  readonly strong?: boolean;
  readonly token: number | undefined;
  readonly timeout?: number;
  readonly expect?: readonly string[] | undefined;
  /** The file of the expectations that name none. */
  readonly changedPath?: string | undefined;
  /** True if the commit is the user's answer to conflicts. */
  readonly isAnswer?: boolean;
}

/** Commits either the edits that a command makes (`change`) or the changes on disk (`commit`). */
export interface Committer extends ChangeCommitter<CommitOutcome> {
  commit(options: CommitOptions): Promise<CommitOutcome>;
}

/** Under a claim, also makes the command send its commits before it ends. Throws `usage`. */
export function committerOf(
  context: Context,
  repository: Repository,
  flags: CommitLevelFlags,
): Committer {
  const { strong = false, timeout: timeoutMs = STRONG_TIMEOUT_MS, expect = [] } = flags;
  const token = takeToken(context, repository, flags.token);
  if (!strong && expect.length > 0) throw expectWithoutStrongError();
  if (!strong && token === undefined) return repository.own;
  const group = new ConsensusClient(context, repository);
  if (token !== undefined) context.shared.handIn ??= prepareHandIn(group, token, timeoutMs);
  const { changedPath, isAnswer } = flags;
  if (strong || token === undefined)
    return new StrongCommitter(group, { expect, token, timeoutMs, changedPath, isAnswer });
  return new FencedCommitter(group, token, timeoutMs);
}

export function expectWithoutStrongError(): WnError {
  return new WnError('usage', '--expect works only with --strong', {
    hint: 'add --strong, so that the group compares and writes in one step',
  });
}

/**
 * The working copy, for commands such as undo that only make ordinary commits. If the user named a
 * claim, the group confirms it first. A live workspace passes its `sharedGroup`. Throws `usage` or
 * `fenced`.
 */
export async function workCopyAfterClaimCheck(
  context: Context,
  repository: Repository,
  { token: flag, timeout = STRONG_TIMEOUT_MS }: Pick<CommitLevelFlags, 'token' | 'timeout'>,
  sharedGroup?: ConsensusClient,
): Promise<WorkCopy> {
  const token = takeToken(context, repository, flag);
  if (token === undefined) return repository.own;
  const group = sharedGroup ?? new ConsensusClient(context, repository);
  context.shared.handIn ??= prepareHandIn(group, token, timeout);
  await new FencedCommitter(group, token, timeout).confirm();
  return repository.own;
}

/** Finds the command's token, and makes the command's commits name that claim. */
function takeToken(
  context: Context,
  repository: Repository,
  flag: number | undefined,
): number | undefined {
  const token = tokenFromFlagOrEnv(context, repository, flag);
  const { author } = repository.replica;
  if (token !== undefined && !author.tokens.includes(token))
    author.tokens = [...author.tokens, token];
  return token;
}
