/**
 * Serves a job from a copy in a temporary folder, where no anchor answers for it: with a storage, an
 * SSH host, or an anchor of an earlier version. The copy writes no files, and is removed afterwards.
 */
import { withHint, WnError } from '../../core/errors.js';
import { DEVICE_LOGS_MAX } from '../../core/limits.js';
import type { Commit } from '../../core/model/commit.js';
import { forEachPiece } from '../../core/progress.js';
import { loadOrCreateDeviceKey } from '../../node/home.js';
import { commitDeviceIntroduction } from '../../repo/introduction.js';
import { ALL_CONTENTS, WITHOUT } from '../../repo/omittedFolders.js';
import type { Replica } from '../../repo/replica.js';
import { createWorknode } from '../../tree/commit/edit.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import { newTaskFile } from '../../tree/tasks/newTask.js';
import { renewClaim, type LeaseOptions } from '../claims/claims.js';
import { pushAndReleaseClaim } from '../claims/handIn.js';
import { claimTask } from '../claims/wait.js';
import { joinWorkspace } from '../copies/adopt.js';
import { ConsensusClient } from '../group/client.js';
import {
  decidingRemoteOf,
  secondAddressCommand,
  storageAddressOf,
} from '../remotes/decidingStorage.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import type { Gap } from '../remotes/gaps.js';
import { anchorAddresses, currentRemotes } from '../remotes/learnedRemotes.js';
import { fetchBlobsOrThrow } from '../remotes/oldVersions.js';
import { commitCommandResult } from '../results/committed.js';
import { refusedCommitsText } from '../results/refusedCommits.js';
import { assignFields } from '../strong/assignFields.js';
import { committerOf, type CommitLevelFlags } from '../strong/commitLevel.js';
import { withHandIn } from '../strong/withHandIn.js';
import { notice, type Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import { openRepositoryAt, type Repository } from '../workspace/repository.js';
import type {
  RunnerAccess,
  RunnerChange,
  RunnerClaimOptions,
  RunnerNewFile,
  RunnerRead,
} from './access.js';
import type { Runner } from './identity.js';
import { makeJobFolder } from './jobFolder.js';
import { fileForRunner, nodeForRunner, showForRunner } from '../runnerHost/reading.js';

type Answer<Call extends keyof RunnerAccess> = ReturnType<RunnerAccess[Call]>;

export class TemporaryCopy implements RunnerAccess {
  private readonly group: ConsensusClient;

  private constructor(
    private readonly context: Context,
    readonly repository: Repository,
    private readonly runner: Runner,
    private readonly removeFolder: () => void,
  ) {
    this.group = new ConsensusClient(context, repository);
  }

  /** Throws as `wn join` does, and also if the copy isn't whole. */
  static async open(caller: Context, runner: Runner): Promise<TemporaryCopy> {
    const { home, root, remove } = await makeJobFolder();
    const forget = caller.interruption.onInterrupt(remove);
    const removeFolder = (): void => (forget(), remove());
    try {
      // A new home takes its key from `rng`.
      const rng = { bytes: (count: number) => runner.seed.slice(0, count) };
      await loadOrCreateDeviceKey(home, { name: runner.name, rng });
      const env = { ...caller.env, WN_HOME: home, WN_DIR: undefined, WN_TOKEN: undefined };
      const context = { ...caller, env, inBatch: false, shared: { session: undefined } };
      const gaps = await joinAsRunner(context, runner, root);
      const inCopy = { ...context, cwd: root };
      const repository = await openRepositoryAt(inCopy, findRepository(root, {}));
      if (gaps.length === 0) return new TemporaryCopy(inCopy, repository, runner, removeFolder);
      const error = incompleteCopyError(repository, runner, gaps);
      await repository.close();
      throw error;
    } catch (error) {
      removeFolder();
      throw error;
    }
  }

  async show(read: RunnerRead): Answer<'show'> {
    await this.catchUp(read);
    // This copy skips large files on purpose, and fetches one to print it.
    const { missing: _, ...shown } = showForRunner(this.repository.replica, read.path);
    return shown;
  }

  async readFile(read: RunnerRead, write: (piece: Uint8Array) => Promise<void>): Promise<void> {
    const { context, repository } = this;
    const { replica } = repository;
    const { path } = read;
    await this.catchUp(read);
    const blob = replica.view.blobOf(nodeForRunner(replica, path));
    if (blob !== null && !replica.view.holdsBlob(blob))
      await fetchBlobsOrThrow(context, repository, [blob]);
    await forEachPiece(replica.progress, 'writing', fileForRunner(replica, path), write);
  }

  async setFields(change: RunnerChange): Answer<'setFields'> {
    const request = { ...change, assignments: change.assignments.map(parseAssignment) };
    const commit = (): Promise<CommitOutcome> =>
      assignFields(this.context, this.repository, request, levelFlagsOf(change));
    return commitCommandResult(await this.commitAndSend(change, commit));
  }

  /** `onStored` gets the ordinary commit, once a remote has it. */
  async create(file: RunnerNewFile, onStored?: (commit: Commit) => void): Answer<'create'> {
    const { context, repository } = this;
    const { replica, work } = repository;
    const { title, body } = file;
    const task =
      title === null
        ? null
        : newTaskFile(replica, work, { title, body, priority: undefined, blockedBy: [] });
    const request = { ...file, ...(task && { path: task.path, body: task.body }) };
    const commit = async (): Promise<CommitOutcome> =>
      createWorknode(work, request, committerOf(context, repository, levelFlagsOf(file)));
    const outcome = await this.commitAndSend(file, commit);
    if (outcome.commit !== null) onStored?.(outcome.commit);
    const result = commitCommandResult(outcome);
    return task === null || result instanceof ResultWithExitCode
      ? result
      : { ...result, path: task.path };
  }

  async claim(path: string, options: RunnerClaimOptions): Answer<'claim'> {
    nodeForRunner(this.repository.replica, path);
    await this.introduce();
    return claimTask(this.group, { path }, options);
  }

  renew(token: number, options: LeaseOptions): Answer<'renew'> {
    return renewClaim(this.group, token, options);
  }

  async release(token: number, timeoutMs: number): Answer<'release'> {
    const { path } = await pushAndReleaseClaim(this.group, token, timeoutMs);
    return { path, token };
  }

  close(): Promise<void> {
    return this.repository.close().finally(this.removeFolder);
  }

  /** If the workspace has moved to anchors, the ticket's place may never get another change. */
  private async catchUp({ strong, timeoutMs }: RunnerRead): Promise<void> {
    const { context, repository, runner } = this;
    if (strong) return void (await this.group.refresh(timeoutMs));
    const anchors = await anchorAddresses(repository.replica);
    if (anchors.length === 0 || anchors.some((url) => runner.ticket.addresses.includes(url)))
      return;
    const remotes = (await currentRemotes(repository.replica)).filter(({ url }) =>
      anchors.includes(url),
    );
    const options = { withFailover: true };
    const { ends } = await exchangeWithRemotes(context, repository, remotes, 'pull', options);
    if (ends.every(({ error }) => error !== null))
      await notice(
        context,
        'no anchor answered, so this may be out of date; with --strong, wn fails instead',
      );
  }

  /** Gives the device its name in `wn log`. The next request to the group sends that commit. */
  private async introduce(): Promise<void> {
    const { replica, signer } = this.repository;
    await commitDeviceIntroduction(replica, signer);
  }

  private async commitAndSend(
    { strong, message }: RunnerChange,
    commit: () => Promise<CommitOutcome>,
  ): Promise<CommitOutcome> {
    checkRoomForLog(this.repository.replica);
    if (strong) await this.introduce();
    const outcome = await withHandIn(this.context, commit);
    if (outcome.commit === null && message === null) return outcome;
    const failure = await this.push();
    // The group has the change itself. Only its message is lost with this copy.
    if (failure === null || outcome.commit === null) return outcome;
    throw failure;
  }

  /** Null if a remote has this copy's commits. */
  private async push(): Promise<WnError | null> {
    const { context, repository } = this;
    const remotes = await currentRemotes(repository.replica);
    const options = { withFailover: true };
    const pushed = await exchangeWithRemotes(context, repository, remotes, 'push', options);
    const { ends, refusedCommits } = pushed;
    if (ends.some(({ error, rejectedByPeer }) => error === null && rejectedByPeer.length === 0))
      return null;
    const cause = ends.find(({ error }) => error !== null)?.error;
    const why = cause?.message ?? refusedCommitsText(refusedCommits) ?? 'no remote has taken it';
    return new WnError(cause?.code ?? 'denied', `the change wasn’t stored: ${why}`, {
      hint: 'a job without a copy keeps nothing; run the command again',
      cause,
    });
  }
}

/** Leaves room for jobs that run at the same time. */
const JOB_LOGS_MAX = DEVICE_LOGS_MAX - 256;

/** Each temporary copy writes a new log. Other copies would refuse one too many, after this job has ended. */
function checkRoomForLog({ history, device }: Replica): void {
  if (history.allLogs().filter(({ dev }) => dev === device).length < JOB_LOGS_MAX) return;
  throw new WnError('too_large', `${JOB_LOGS_MAX} jobs have committed under this ticket and name`, {
    hint: 'nothing was changed; give the jobs a new name, such as: --as ci-2',
  });
}

function levelFlagsOf({ strong, token, timeoutMs, expect }: RunnerChange): CommitLevelFlags {
  return { strong, token, timeout: timeoutMs, expect };
}

async function joinAsRunner(
  context: Context,
  runner: Runner,
  dir: string,
): Promise<readonly Gap[]> {
  const settings = { 'receive.materialise': false, [WITHOUT]: ALL_CONTENTS };
  const options = { dir, serveCommand: undefined, runnerName: runner.name, settings };
  const { gaps = [] } = await joinWorkspace(context, runner.ticketText, options).catch(
    (error: unknown) => {
      if (!(error instanceof WnError) || error.hint?.includes(dir) !== true) throw error;
      const hint = 'nothing was changed; run the command again';
      throw withHint(error, hint);
    },
  );
  return gaps;
}

function incompleteCopyError(
  repository: Repository,
  { ticket }: Runner,
  gaps: readonly Gap[],
): WnError {
  const message = gaps.map(({ message }) => message).join('; ');
  const hint = 'nothing was changed';
  // A storage gets new keys when a ticket is revoked.
  if (gaps.some(({ kind }) => kind === 'right' || kind === 'key'))
    return new WnError('denied', message, { hint });
  // A copy takes no decisions at an address that nobody has declared, and commits wait for them.
  const deciding = decidingRemoteOf(repository)?.url;
  const url = ticket.addresses.find((each) => storageAddressOf(each) !== null);
  if (deciding === undefined || url === undefined || ticket.addresses.includes(deciding))
    return new WnError('unreachable', message, { hint });
  return new WnError(
    'unreachable',
    `the decisions are at ${deciding}, and this job couldn’t get them: ${message}`,
    {
      hint: `${hint}; if the ticket’s address is the same storage and no mirror, an administrator can declare that: ${secondAddressCommand(deciding, url)}`,
    },
  );
}
