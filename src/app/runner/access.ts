/** What a CI job can ask of a workspace without a copy. `open.ts` chooses who answers. */
import { WnError } from '../../core/errors.js';
import { wn, elsewhere } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { ClaimConflicts } from '../claims/claimConflicts.js';
import type { ClaimResult, LeaseOptions } from '../claims/claims.js';
import type { Warn } from '../claims/findCurrent.js';
import type { ServerWait, WaitResult } from '../delivery/verdict.js';
import type { MovedTag } from '../history/moveTag.js';
import type { TagOrder } from '../history/tagOrder.js';
import type { TagListing } from '../history/tagStates.js';
import type { CommitCommandResult } from '../results/committed.js';
import type { WorknodeResult } from '../results/worknode.js';
import type { Outcome } from '../workspace/outcome.js';

export interface RunnerRead {
  readonly path: string;
  /** A revision, such as a tag. Null for the present files. */
  readonly at: string | null;
  /** Asks the group first, so that the answer has all that was decided or handed in before. */
  readonly strong: boolean;
  readonly timeoutMs: number;
}

export interface RunnerTagRead extends Pick<RunnerRead, 'strong' | 'timeoutMs'> {
  /** The tag whose details are wanted. Null lists all tags. */
  readonly name: string | null;
}

export interface RunnerChange {
  readonly path: string;
  /** `K=V` and the other forms of `wn set`. */
  readonly assignments: readonly string[];
  readonly message: string | null;
  readonly strong: boolean;
  /** The values of `--expect`. */
  readonly expect: readonly string[];
  /** The token of a claim that must be in force. */
  readonly token: number | undefined;
  readonly timeoutMs: number;
  /** True if the user has let a secret in. */
  readonly takesSecrets?: boolean;
}

export interface RunnerNewFile extends RunnerChange {
  /** The title of a task. `wn` then chooses the path. */
  readonly title: string | null;
  readonly folder: boolean;
  readonly type: string | null;
  readonly body: string;
}

export type RunnerCommitResult = CommitCommandResult & { readonly path?: string };

export interface RunnerClaimOptions extends LeaseOptions {
  readonly waitMs: number;
  readonly warn: Warn;
}

export interface RunnerClaim {
  readonly claimed: ClaimResult;
  /** The monotonic time from which the lease counts. */
  readonly sinceMs: number;
  /** Empty if the route can't know them, as with a summary. */
  readonly conflicts: ClaimConflicts;
}

/** Paths begin at the workspace's top. A majority has a change once its call resolves. */
export interface RunnerAccess {
  show(read: RunnerRead): Promise<WorknodeResult>;
  /** Passes a file's bytes to `write`, piece by piece. */
  readFile(read: RunnerRead, write: (piece: Uint8Array) => Promise<void>): Promise<void>;
  setFields(change: RunnerChange): Promise<Outcome<CommitCommandResult>>;
  /** The result has the path if the file is a task. */
  create(file: RunnerNewFile): Promise<Outcome<RunnerCommitResult>>;
  listTags(read: RunnerTagRead): Promise<TagListing>;
  /** Resolves the order's revisions after it has fetched all moves that a majority has. */
  moveTag(order: TagOrder): Promise<MovedTag>;
  waitForServers(wait: ServerWait): Promise<WaitResult>;
  claim(path: string, options: RunnerClaimOptions): Promise<RunnerClaim>;
  renew(token: number, options: LeaseOptions): Promise<ClaimResult>;
  release(
    token: number,
    timeoutMs: number,
  ): Promise<{ readonly path: string; readonly token: number }>;
  /** Leaves nothing on disk. */
  close(): Promise<void>;
}

/** The error for a command or flag that can't work with `--ticket`. */
export function needsCopyError(what: string): WnError {
  return new WnError('usage', `${what} needs a copy of the workspace, and --ticket makes none`, {
    safe: 'nothing was changed',
    hint: say`make a copy: ${elsewhere(wn('join', ['TICKET', 'DIR'], { as: 'ci' }))}; then run the command there, without --ticket`,
  });
}
