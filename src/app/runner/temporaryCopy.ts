/**
 * Serves a job from a copy in a temporary folder, where no anchor answers for it: with a storage or
 * an SSH host. The copy writes no files, and is removed afterwards.
 */
import { withHint, WnError, safeAndNext, joinHints } from '../../core/errors.js';
import { DEVICE_LOGS_MAX } from '../../core/limits.js';
import type { Commit } from '../../core/model/commit.js';
import { forEachPiece } from '../../core/progress.js';
import { sleep } from '../../core/retry.js';
import { say, joinTexts } from '../../core/phrase.js';
import { loadOrCreateDeviceKey } from '../../node/home.js';
import type { Remote } from '../../repo/config/api.js';
import { Draft } from '../../repo/draft.js';
import { frontierNow } from '../../repo/history/api.js';
import { ALL_CONTENTS, WITHOUT } from '../../repo/omittedFolders.js';
import type { Replica } from '../../repo/replica.js';
import { createWorknode, fillForNewWorknode } from '../../tree/commit/edit.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import { conflictsOfClaim } from '../claims/claimConflicts.js';
import { renewClaim, requireClaimedNode, type LeaseOptions } from '../claims/claims.js';
import { pushAndReleaseClaim } from '../claims/handIn.js';
import { claimTask } from '../claims/wait.js';
import { joinWorkspace } from '../copies/adopt.js';
import { ConsensusClient } from '../group/client.js';
import { sendStrongRequest } from '../group/send.js';
import { NO_MAJORITY_TEXT, withVoterCommits } from '../group/voterCommits.js';
import { moveTag } from '../history/moveTag.js';
import { catchUpOnTags, type TagOrder } from '../history/tagOrder.js';
import { tagListing } from '../history/tagStates.js';
import { catchUpWithRemotes } from '../remotes/catchUp.js';
import {
  decidingRemoteOf,
  secondAddressCommand,
  storageAddressOf,
} from '../remotes/decidingStorage.js';
import { exchangeWithRemotes, type ExchangeResult } from '../remotes/exchangeAll.js';
import type { Gap } from '../remotes/gaps.js';
import { anchorAddresses, currentRemotes } from '../remotes/learnedRemotes.js';
import { fetchBlobsOrThrow } from '../remotes/oldVersions.js';
import { commitCommandResult } from '../results/committed.js';
import { refusedCommitsText } from '../results/refusedCommits.js';
import { assignFields } from '../strong/assignFields.js';
import { committerOf, type CommitLevelFlags } from '../strong/commitLevel.js';
import { withHandIn } from '../strong/withHandIn.js';
import { notice, type Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { findRepository } from '../workspace/location.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import { openRepositoryAt, type Repository } from '../workspace/repository.js';
import type {
  RunnerAccess,
  RunnerChange,
  RunnerClaimOptions,
  RunnerNewFile,
  RunnerRead,
  RunnerTagRead,
} from './access.js';
import type { Runner } from './identity.js';
import { makeJobFolder } from '../../node/workDir/jobFolder.js';
import { fileForRunner, nodeForRunner, showForRunner } from '../runnerHost/reading.js';
import {
  NameReservations,
  PATH_RESERVED_MS,
  requireOnlyFileAt,
  type TaskName,
} from '../runnerHost/reservations.js';
import { stateForRunner, tagRequestForRunner } from '../runnerHost/tags.js';
import { fileOfTask, scopeOf, tryReserving } from './newTask.js';
import { spellingInView } from '../../repo/spelling.js';
import type { ServerWait } from '../delivery/verdict.js';
import { serversNow, waitInCopy } from '../history/waitForServers.js';
import { warnOfGaps } from '../remotes/shortfalls.js';
import { hasStoredCommits, type ExchangeNeed } from '../remotes/exchangeVerdict.js';
import { shippedByMove } from '../history/unreleased.js';

type Answer<Call extends keyof RunnerAccess> = ReturnType<RunnerAccess[Call]>;

export class TemporaryCopy implements RunnerAccess {
  private readonly group: ConsensusClient;

  private constructor(
    readonly context: Context,
    readonly repository: Repository,
    private readonly runner: Runner,
    private readonly removeFolder: () => Promise<void>,
  ) {
    this.group = new ConsensusClient(context, repository);
  }

  /** Throws as `wn join` does, and also if the copy isn't whole. */
  static async open(caller: Context, runner: Runner): Promise<TemporaryCopy> {
    const { home, root, remove } = await makeJobFolder();
    const forget = caller.interruption.onInterrupt(() => remove());
    const removeFolder = (): Promise<void> => (forget(), remove());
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
      await removeFolder();
      throw error;
    }
  }

  async show(read: RunnerRead): Answer<'show'> {
    await this.catchUp(read);
    const { replica } = this.repository;
    const state = await stateForRunner(replica, read.at);
    // This copy skips large files on purpose, and fetches one to print it.
    const { missing: _, ...shown } = showForRunner(replica, state, read);
    return shown;
  }

  async readFile(read: RunnerRead, write: (piece: Uint8Array) => Promise<void>): Promise<void> {
    const { context, repository } = this;
    const { replica } = repository;
    await this.catchUp(read);
    const state = await stateForRunner(replica, read.at);
    const blob = state.view.blobOf(nodeForRunner(state, read.path, read.at));
    if (blob !== null && !replica.view.holdsBlob(blob))
      await fetchBlobsOrThrow(context, repository, [blob]);
    const file = fileForRunner(await stateForRunner(replica, read.at), read);
    await forEachPiece(replica.progress, 'writing', file, write);
  }

  async listTags(read: RunnerTagRead): Answer<'listTags'> {
    await this.catchUp(read);
    const listing = tagListing(this.repository.replica, read.name);
    if (!('missing' in listing)) return listing;
    const servers = await serversNow(this.context, this.repository, listing.name, read.timeoutMs);
    return { ...listing, missing: 0, ...servers };
  }

  async moveTag(order: TagOrder): Answer<'moveTag'> {
    const { context, repository } = this;
    checkRoomForLog(repository.replica);
    // The copy has come from one address of the ticket, which may be behind the others.
    const unchecked = await catchUpOnTags(context, repository, order);
    if (order.token !== undefined) await this.group.refresh(order.timeout);
    const request = await tagRequestForRunner(repository.replica, order);
    const shipped = shippedByMove(repository.replica, order.name, request.state);
    const moved = await withHandIn(context, () => moveTag(context, repository, request));
    const failure =
      moved.changed && moved.level === 'local' ? await this.push(order.timeout) : null;
    if (failure !== null) throw failure;
    return { ...moved, ...(shipped && { shipped }), ...(unchecked.length > 0 && { unchecked }) };
  }

  waitForServers(wait: ServerWait): Answer<'waitForServers'> {
    return waitInCopy(this.context, this.repository, wait);
  }

  async setFields(change: RunnerChange): Answer<'setFields'> {
    const path = spellingInView(this.repository.replica.view, change.path);
    const request = { ...change, path, assignments: change.assignments.map(parseAssignment) };
    const commit = (): Promise<CommitOutcome> =>
      assignFields(this.context, this.repository, request, levelFlagsOf(change));
    return commitCommandResult(await this.commitAndSend(change, commit));
  }

  /** `onStored` gets the ordinary commit, once a remote has it. */
  async create(file: RunnerNewFile, onStored?: (commit: Commit) => void): Answer<'create'> {
    const { context, repository } = this;
    const { title } = file;
    const stored = (typed: RunnerNewFile): RunnerNewFile => ({
      ...typed,
      path: spellingInView(repository.replica.view, typed.path),
    });
    const made =
      title === null
        ? await this.reservePath(stored(file))
        : stored(await this.nameTask(file, title));
    const commit = async (): Promise<CommitOutcome> =>
      createWorknode(repository.work, made, committerOf(context, repository, levelFlagsOf(file)));
    const outcome = await this.commitAndSend(file, commit);
    requireOnlyFileAt(repository.replica, made.path);
    if (outcome.commit !== null) onStored?.(outcome.commit);
    const result = commitCommandResult(outcome);
    return title === null || result instanceof ResultWithExitCode
      ? result
      : { ...result, path: made.path };
  }

  async claim(typed: string, options: RunnerClaimOptions): Answer<'claim'> {
    const { group } = this;
    const { replica } = this.repository;
    const path = spellingInView(replica.view, typed);
    nodeForRunner(replica, path);
    const { claimed, sinceMs } = await claimTask(group, { path }, options);
    const node = await requireClaimedNode(group, claimed.token, options.timeoutMs);
    return { claimed, sinceMs, conflicts: conflictsOfClaim(replica, await group.ledger(), node) };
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
  private async catchUp({ strong, timeoutMs }: RunnerRead | RunnerTagRead): Promise<void> {
    const { context, repository, runner } = this;
    if (strong) return void (await this.group.refresh(timeoutMs));
    const anchors = await anchorAddresses(repository.replica);
    if (anchors.length === 0 || anchors.some((url) => runner.ticket.addresses.includes(url)))
      return;
    const remotes = (await currentRemotes(repository.replica)).filter(({ url }) =>
      anchors.includes(url),
    );
    const { verdict } = await this.exchange(remotes, 'pull', 'fetched');
    if (verdict.answered.length === 0)
      await notice(
        context,
        'no anchor answered, so this may be out of date; with --strong, wn fails instead',
      );
    await warnOfGaps(context, verdict);
  }

  private exchange(
    remotes: readonly Remote[],
    mode: 'pull' | 'push',
    need: ExchangeNeed,
  ): Promise<ExchangeResult> {
    const options = { withFailover: true };
    return exchangeWithRemotes(this.context, this.repository, remotes, mode, need, options);
  }

  private async nameTask(file: RunnerNewFile, title: string): Promise<RunnerNewFile> {
    const { context, runner } = this;
    const { work } = this.repository;
    const choose = () => this.reservations().forTask(work, title);
    const fileOf = (name: TaskName, isReserved: boolean): RunnerNewFile =>
      fileOfTask(file, work.schema(), { ...name, isReserved }, context.rng);
    const unreserved = fileOf(choose(), false);
    await this.checkNewFile(unreserved);
    const reserved = await tryReserving(context, runner, async () => {
      await this.group.refresh(file.timeoutMs);
      const { proposal, ...name } = choose();
      await sendStrongRequest(this.group, { ...proposal, about: title }, file.timeoutMs);
      return name;
    });
    return reserved === null ? unreserved : fileOf(reserved, true);
  }

  /** Throws `exists`. If another job has reserved the path, waits to see whether its file comes. */
  private async reservePath(file: RunnerNewFile): Promise<RunnerNewFile> {
    const { context, repository, runner, group } = this;
    const { path, timeoutMs } = file;
    if (file.strong || file.folder) return file;
    const { clock, interruption } = context;
    const untilMs = clock.monotonicMs() + PATH_RESERVED_MS;
    await this.checkNewFile(file);
    await tryReserving(context, runner, async () => {
      await group.refresh(timeoutMs);
      while (this.reservations().has(path) && clock.monotonicMs() < untilMs) {
        await this.checkNewFile(file);
        await sleep(clock, RESERVED_POLL_MS, interruption.signal);
        if (interruption.signal.aborted) throw interruptedError();
        await catchUpWithRemotes(context, repository, timeoutMs);
      }
      const proposal = this.reservations().forPath(path);
      await sendStrongRequest(group, { ...proposal, about: path }, timeoutMs);
    });
    return file;
  }

  private reservations(): NameReservations {
    return new NameReservations(this.repository.replica, scopeOf(this.runner));
  }

  /** Throws what `wn new` throws, so that a command that will fail reserves nothing. */
  private async checkNewFile(file: RunnerNewFile): Promise<void> {
    const { replica, work, own } = this.repository;
    const draft = new Draft(replica.device, replica.ports.rng, null);
    await own.plan(draft, fillForNewWorknode(work, file));
  }

  private async commitAndSend(
    { message, timeoutMs }: RunnerChange,
    commit: () => Promise<CommitOutcome>,
  ): Promise<CommitOutcome> {
    checkRoomForLog(this.repository.replica);
    const outcome = await withHandIn(this.context, commit);
    if (outcome.commit === null && message === null) return outcome;
    const failure = await this.push(timeoutMs);
    // The group has the change itself. Only its message is lost with this copy.
    if (failure === null || outcome.commit === null) return outcome;
    throw failure;
  }

  /** Null if this copy's commits are where the group decides: at a majority, or in its storage. */
  private async push(timeoutMs: number): Promise<WnError | null> {
    const { context, repository } = this;
    const remotes = await currentRemotes(repository.replica);
    const pushed = await this.exchange(remotes, 'push', 'commitsAccepted');
    const { ends, verdict, refusedCommits, gaps = [] } = pushed;
    await warnOfGaps(context, { gaps: gaps.filter(({ kind }) => kind === 'room') });
    if (verdict.reached.length > 0) return this.confirmStored(verdict.reached, timeoutMs);
    // A commit that is held back may show later, so the job must not simply repeat it.
    const holding = ends.find(hasStoredCommits);
    if (holding !== undefined)
      return new WnError(
        'unknown_outcome',
        `${holding.name} has stored the change, but holds it back`,
        {
          hint: 'it may show later, so check before you repeat it; compare the clocks of both machines',
        },
      );
    const cause = verdict.failures[0]?.error;
    const why = cause?.message ?? refusedCommitsText(refusedCommits) ?? 'no remote has taken it';
    return new WnError(cause?.code ?? 'denied', say`the change wasn’t stored: ${why}`, {
      hint: 'a job without a copy keeps nothing; run the command again',
      cause,
    });
  }

  /** `takers` are the remotes that have taken the commits. */
  private async confirmStored(
    takers: readonly string[],
    timeoutMs: number,
  ): Promise<WnError | null> {
    const { context, repository, group } = this;
    const { history, device } = repository.replica;
    const deciding = decidingRemoteOf(repository);
    if (deciding !== null) {
      const message = `${deciding.name} decides, and doesn’t have the commit yet`;
      return takers.includes(deciding.name) ? null : new WnError('unknown_outcome', message);
    }
    const own = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev === device);
    const isSafe = await withVoterCommits(
      context,
      group.route.carrier.shared,
      null,
      (voters, all) => voters.confirm(all, new Map(own), timeoutMs),
    );
    return isSafe ? null : new WnError('unknown_outcome', NO_MAJORITY_TEXT);
  }
}

const RESERVED_POLL_MS = 1_000;

/** Leaves room for jobs that run at the same time. */
const JOB_LOGS_MAX = DEVICE_LOGS_MAX - 256;

/** Each temporary copy writes a new log. Other copies would refuse one too many, after this job has ended. */
export function checkRoomForLog({ history, device }: Replica): void {
  if (history.allLogs().filter(({ dev }) => dev === device).length < JOB_LOGS_MAX) return;
  throw new WnError('too_large', `${JOB_LOGS_MAX} jobs have committed under this ticket and name`, {
    safe: 'nothing was changed',
    hint: 'give the jobs a new name, such as: --as ci-2',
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
      if (!(error instanceof WnError) || error.details['isUnfinishedCopy'] !== true) throw error;
      const hint = safeAndNext('nothing was changed', 'run the command again');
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
  const message = joinTexts(
    gaps.map(({ message }) => message),
    '; ',
  );
  const hint = safeAndNext('nothing was changed');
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
    say`the decisions are at ${deciding}, and this job couldn’t get them: ${message}`,
    {
      hint: joinHints(
        hint,
        say`if the ticket’s address is the same storage and no mirror, an administrator can declare that: ${secondAddressCommand(deciding, url)}`,
      ),
    },
  );
}
