/**
 * A worker runs due jobs, up to `slots` at a time. At the first interruption it takes no more jobs
 * and finishes the running ones. At the second it gives them back for other workers.
 *
 * If an anchor leads the group, that anchor offers the jobs (`offeredJobs.ts`). Otherwise the worker
 * follows the log and chooses them itself (`jobQueue.ts`). Either way it claims each job.
 */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import { onAbort } from '../../core/listeners.js';
import { GROUP_POLL_INTERVAL_MS } from '../../core/limits.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { mapConcurrent } from '../../core/pool.js';
import { isRetryable } from '../../core/retry.js';
import { JOB_DRAIN_MS_MAX } from '../model/limits.js';
import { changesForStart, type Job, type JobState } from '../model/job.js';
import type { Engine } from '../engine/engine.js';
import { removeFoldersOfKilledWorkers } from '../../node/workDir/jobFolder.js';
import type { StatusResponse } from '../../node/net/statusServer.js';
import type { HostPort } from '../../node/net/tcp.js';
import { createWorkerMetrics, type WorkerMetrics } from '../../node/net/workerMetrics.js';
import { chooseEngine } from '../engineServer/chooseEngine.js';
import { countByCheck } from '../../app/findings/finding.js';
import { liveFindings } from '../../app/findings/listFindings.js';
import type { Context } from '../../app/workspace/context.js';
import { GuardedCommand } from '../../app/workspace/guardedCommand.js';
import type { Repository } from '../../app/workspace/repository.js';
import { releaseClaim, type LeaseOptions } from '../../app/claims/claims.js';
import { Attempt, type JobEnvAndOutput, type ClaimedJob, type JobRunner } from './attempt.js';
import { startClearingJobs } from './clearing.js';
import { CommandRun } from './commandRun.js';
import { changeWithoutClaim, claimJob, expectStillFailed } from '../client/transitions.js';
import { WorkerClaimRegistry, jobResultOfReleasedClaim, type WorkerClaim } from './workerClaims.js';
import { JobQueue, type JobSelection } from './jobQueue.js';
import type { JobToStart } from './checkOffer.js';
import { LaggingCopy } from './laggingCopy.js';
import { LeaderLink } from './leaderLink.js';
import { LeaderRequests } from './leaderRequests.js';
import { LeaseRenewer } from './leaseRenewer.js';
import { CommandLeftovers } from './leftovers.js';
import { secretValuesOf } from './logins.js';
import { OfferedJobs, REFUSED_MS, NOT_DUE_MS } from './offeredJobs.js';
import { markSkippedJobs } from '../client/skippedJobs.js';
import { jobPath, readJobField, type LoadedJob } from '../client/load.js';
import { stepHistoryStartWrite } from '../client/recorder.js';
import { ScriptRun } from './scriptRun.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import {
  pollGroupDecisions,
  sharedConsensusClient,
  updateFilesAfterDecision,
} from '../../app/live/liveGroup.js';
import { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { ProblemDeduplicator } from '../../app/live/problemFilter.js';
import { BackgroundRemoteSync } from '../../app/live/remoteSync.js';
import { NO_SANDBOX, type Sandbox } from './sandbox.js';
import { StateFiles } from './stateFiles.js';
import type { WorkerContext } from './workerContext.js';
import { createRun } from '../triggers/createRun.js';

export interface WorkerOptions extends LeaseOptions, JobSelection {
  readonly name: string;
  /** `embedded`, or addresses of engines with commas. */
  readonly engine?: string;
  /** End after one job. */
  readonly once: boolean;
  /** End after this long without a job. */
  readonly idleExitMs?: number | undefined;
}

/** An event that the worker reports. */
export interface WorkerEvent {
  readonly job: string;
  readonly path: string;
  readonly attempt: number;
  /**
   * `refused`: its submitter lacks the `execute` right. `lost`: the claim ended before the result
   * was written.
   */
  readonly state: JobState | 'refused' | 'lost';
  readonly exit?: number | null;
  readonly reason?: string;
}

/** After so many jobs, the worker frees memory as soon as it is idle. */
const JOBS_PER_CLEANUP = 500;

/**
 * Interval at which a worker without open jobs polls the consensus group. It is long, since each
 * poll opens a connection. New jobs aren't delayed, because they arrive by sync.
 */
const IDLE_REFRESH_MS = 5_000;
/** Pause after due jobs couldn't be taken, such as after losing them to other workers. */
const TAKE_AGAIN_MS = 50;
/** A worker that has lost its leader reports that after this time, which an election may take. */
const LEADER_WAIT_MS = 3_000;
/** Longest sleep without a change. Jobs are due by the wall clock, which may jump. */
const SLEEP_MS_MAX = 1_000;

export class Worker {
  private readonly live: LiveWorkspace;
  private readonly forJobs: WorkerContext;
  private readonly attempts = new Map<string, { attempt: Attempt; end: Promise<void> }>();
  private readonly queue: JobQueue;
  private readonly link: LeaderLink;
  private readonly copy: LaggingCopy;
  private readonly offered: OfferedJobs;
  private readonly remotes: BackgroundRemoteSync;
  /** The value of `link.isActive` for which the remotes and the copy's mark are set up. */
  private wasLinked = false;
  /** Without `--engine`, the first script starts an engine of this worker's own. */
  private engine: Engine | null = null;
  /** Rings when a job ends, the repository changes, or the worker is interrupted. */
  private readonly wakeUp: WakeableSleep;
  /** True if the replica still caches what it has read of many jobs. */
  private shouldFreeMemory = false;
  private readonly problems = new ProblemDeduplicator();
  /** Why no job can be taken now. Null while the worker is ready. */
  private notReady: string | null = null;
  private polling: BackgroundTask | null = null;
  private lastRefreshMs = -Infinity;
  private claims: WorkerClaimRegistry | null = null;
  private jobsEnded = 0;
  /** The monotonic time at which the last job ended, or the worker first found none. */
  private idleSinceMs = Infinity;
  private metrics: WorkerMetrics | null = null;
  private closeStatus: () => Promise<void> = () => Promise.resolve();
  /** The error that ends the worker. Failures of jobs don't. */
  private fatalError: Error | null = null;

  constructor(
    private readonly context: Context,
    repository: Repository,
    private readonly options: WorkerOptions,
    private readonly report: (event: WorkerEvent) => Promise<void>,
    private readonly warn: (text: UserText) => Promise<void>,
    sandbox: Sandbox = NO_SANDBOX,
  ) {
    const leftovers = new CommandLeftovers(context, repository);
    const live = new LiveWorkspace(context, repository);
    this.live = live;
    const group = sharedConsensusClient(live);
    const link = new LeaderLink(live, options.queue, () => this.noteNews());
    const copy = new LaggingCopy(live, group, link, options.timeoutMs);
    [this.link, this.copy] = [link, copy];
    group.direct = new LeaderRequests(
      link,
      copy,
      () => [...this.attempts.values()].filter(({ attempt }) => attempt.hasEnded).length,
    );
    this.offered = new OfferedJobs(live, group, copy, options.queue, (name) =>
      this.attempts.has(name),
    );
    this.remotes = new BackgroundRemoteSync(live, warn, {
      isPaused: (remote) => link.replaces(remote),
    });
    this.forJobs = {
      ...{ context, repository, live, group, leftovers },
      stateFiles: new StateFiles(live),
      secretValues: secretValuesOf(context),
      readFile: sandbox.readFile,
      startCommand: (words, env, onOutput, folder) => {
        const cwd = folder ?? repository.location.root;
        const inFolder = { ...context, cwd, env: sandbox.inheritedEnv(context.env) };
        const onEnd = folder === undefined ? leftovers.times.begin() : undefined;
        const wrapped = sandbox.wrap(words, folder);
        return new GuardedCommand(inFolder, wrapped, sandbox.wrapEnv(env), { onOutput, onEnd });
      },
      catchUp: (maxAgeMs) => copy.catchUp(maxAgeMs),
      leases: new LeaseRenewer(group, options.leaseMs),
    };
    this.wakeUp = new WakeableSleep(context.clock);
    this.queue = new JobQueue(this.forJobs, options);
  }

  /**
   * Serves /healthz, /readyz and /metrics over HTTP, until the worker ends. The worker is ready
   * while it can reach the group, and until a signal tells it to take no more jobs.
   */
  async serveStatus(place: HostPort): Promise<HostPort> {
    const metrics = await createWorkerMetrics({
      running: () => this.attempts.size,
      slots: () => this.options.slots,
      due: () => this.link.connection?.status.due ?? this.queue.dueCount,
      waiting: () => this.link.connection?.status.waiting ?? this.queue.jobs.waitingCount,
      unwritten: () => this.forJobs.leftovers.unwritten,
      problems: async () => countByCheck(await liveFindings(this.live), 'problem'),
    });
    this.metrics = metrics;
    const text = (status: number, body: string): StatusResponse => ({
      ...{ status, type: 'text/plain; charset=utf-8', body: `${body}\n` },
    });
    const server = await this.context.network.serveStatus(place, {
      '/healthz': () => text(200, 'ok'),
      '/readyz': () => {
        const why = this.context.interruption.signal.aborted ? 'draining' : this.notReady;
        return why === null ? text(200, 'ready') : text(503, why);
      },
      '/metrics': async () => ({ status: 200, ...(await metrics.text()) }),
    });
    this.closeStatus = () => server.close();
    return server.place;
  }

  /** Returns the number of jobs that it ran. */
  async run(): Promise<number> {
    const { interruption } = this.context;
    // Throws for a wrong address, before this worker takes a job.
    if (this.options.engine !== undefined)
      this.engine = chooseEngine(this.context, this.options.engine);
    const { signal } = interruption;
    const removeCleanUp = interruption.onInterrupt(() => this.giveBack(), JOB_DRAIN_MS_MAX);
    const stopWaking = onAbort(signal, () => {
      this.wakeUp.ring();
      if (this.attempts.size > 0)
        void this.warn(
          'finishing the running jobs; a second signal stops them and gives them back',
        );
    });
    const { live, options, remotes } = this;
    const claims = await WorkerClaimRegistry.open(live.repository.replica);
    this.claims = claims;
    await removeFoldersOfKilledWorkers(live.repository.location.data);
    await this.releaseOrphanedClaims();
    const unsubscribe = live.subscribe(() => {
      this.queue.markStale();
      this.wakeUp.ring();
    });
    if (options.once) await remotes.exchangeOnce('sync');
    else {
      this.copy.start();
      await this.link.start();
      // A first sync that takes long must not count as time without a job.
      if (options.idleExitMs !== undefined && !this.link.isActive)
        await remotes.exchangeOnce('sync');
      remotes.start();
    }
    const intervalMs = (): number =>
      this.link.isActive ? IDLE_REFRESH_MS : GROUP_POLL_INTERVAL_MS;
    this.polling = pollGroupDecisions(live, () => this.refreshGroup(), intervalMs);
    await this.polling.drain();
    const isMyTurn = (): boolean =>
      !this.link.isActive || this.link.connection?.status.isFirst === true;
    const clearing = startClearingJobs(this.forJobs, options.timeoutMs, this.warn, isMyTurn);
    if (options.once) await clearing.drain();
    for (let takesMore = true; takesMore || this.attempts.size > 0;) {
      const tookOne: boolean | void = await this.step(takesMore).catch((error: unknown) =>
        this.pauseOrFail(error),
      );
      // A job that is cancelled or quarantined without running doesn't count for `--once`.
      const wantsMore: boolean =
        !options.once || (tookOne === true && this.attempts.size + this.jobsEnded === 0);
      this.idleSinceMs = Math.min(this.idleSinceMs, this.context.clock.monotonicMs());
      const isStopped = signal.aborted || live.signal.aborted || this.fatalError !== null;
      takesMore = wantsMore && !isStopped && this.idleLeftMs > 0;
    }
    stopWaking();
    await live.close().catch((error: unknown) => (this.fatalError ??= error as Error));
    unsubscribe();
    await this.engine?.close();
    await this.closeStatus();
    claims.close();
    removeCleanUp();
    await remotes.exchangeOnce('push');
    if (this.fatalError !== null) throw this.fatalError;
    return this.jobsEnded;
  }

  /** The time until `--idle-exit` ends the worker. */
  private get idleLeftMs(): number {
    const { idleExitMs = Infinity } = this.options;
    if (this.attempts.size > 0) return Infinity;
    return this.idleSinceMs + idleExitMs - this.context.clock.monotonicMs();
  }

  /**
   * Releases the claims of workers that died on this copy, so that their jobs continue at once.
   * Reports the results that they had stored and not reported.
   */
  private async releaseOrphanedClaims(): Promise<void> {
    const { group, live, repository } = this.forJobs;
    const takeOne = async (claim: WorkerClaim): Promise<void> => {
      const { token, entry } = claim;
      const released = await releaseClaim(group, token, this.options.timeoutMs).catch(rethrowIfBug);
      if (!(released instanceof WnError)) return;
      if (isRetryable(released)) return this.claims?.putBack(claim);
      if (released.code !== 'fenced') return;
      const stored = await live.read(() => jobResultOfReleasedClaim(repository.replica, entry));
      if (stored !== null) await this.reportJob(stored.found, stored.result);
    };
    // Releases them in parallel, since each release may take the whole time-out.
    await Promise.all(((await this.claims?.orphaned()) ?? []).map(takeOne));
  }

  /** True if it took a job. */
  private async step(takesMore: boolean): Promise<boolean> {
    const isLinked = this.link.isActive;
    if (isLinked !== this.wasLinked) {
      await markSkippedJobs(this.live.repository.replica.ports.storage, isLinked);
      this.remotes.notePauses();
      this.polling?.schedule(GROUP_POLL_INTERVAL_MS);
      this.wasLinked = isLinked;
    }
    if (!isLinked) await this.readChanges();
    const tookOne = isLinked
      ? await this.takeOffers(takesMore)
      : takesMore && (await this.fillSlots());
    this.notReady = null;
    this.problems.clear('take');
    if (!tookOne) await this.sleep(takesMore);
    return tookOne;
  }

  /** Pauses after a temporary error, such as an unreachable group. Other errors end the worker. */
  private async pauseOrFail(error: unknown): Promise<void> {
    if (this.options.once || !(error instanceof WnError) || !isRetryable(error)) {
      this.fatalError ??= error as Error;
      return;
    }
    const { message } = error;
    this.notReady = message;
    if (this.problems.isNew('take', message))
      await this.warn(`no job can be taken now: ${message}`);
    await this.wakeUp.sleep(GROUP_POLL_INTERVAL_MS);
  }

  /** Acts at once on what the leader sends, because the loop may be waiting for a sync. */
  private noteNews(): void {
    this.copy.noteNews();
    this.stopCancelled();
    this.wakeUp.ring();
  }

  private stopCancelled(): void {
    const cancelled = this.link.connection?.cancelled;
    if (cancelled === undefined || cancelled.size === 0) return;
    for (const { attempt } of this.attempts.values()) {
      if (cancelled.delete(attempt.claim.entry)) attempt.stop('cancelled');
    }
  }

  /** True if it took a job. */
  private async takeOffers(takesMore: boolean): Promise<boolean> {
    const { link, offered, options } = this;
    if (!takesMore) {
      link.connection?.rest(REFUSED_MS);
      return false;
    }
    const connection = await link.connected(LEADER_WAIT_MS);
    if (connection === null) return false;
    const jobs = await offered.take(connection, options.slots - this.attempts.size);
    for (const { name, attempt, reason } of connection.refusals.splice(0))
      await this.reportRefusal(
        name,
        attempt,
        await offered.explainRefusal(connection, name, reason),
      );
    await mapConcurrent(Infinity, jobs, async (found) => {
      const isTaken = await this.startJob(found);
      // A trigger stays open, so only this ends its reservation.
      if (found.job.trigger !== null)
        connection.send({ say: 'pass', name: found.job.name, forMs: isTaken ? 0 : NOT_DUE_MS });
    });
    return jobs.length > 0;
  }

  /** Reads what has changed, and stops the jobs that were cancelled. */
  private async readChanges(): Promise<void> {
    const { replica } = this.live.repository;
    const changed = await this.queue.update();
    if (changed === null) return;
    this.shouldFreeMemory ||= changed === 'all';
    await this.live.read(() => {
      for (const { attempt } of this.attempts.values()) {
        const { node } = attempt.found;
        if (changed !== 'all' && !changed.has(node)) continue;
        if (readJobField(replica, node, 'state') === 'cancelling') attempt.stop('cancelled');
      }
    });
  }

  /** Fetches the group's decisions, which also ends expired claims. */
  private async refreshGroup(): Promise<void> {
    const { clock } = this.context;
    const isIdle = this.link.isActive || this.queue.jobs.isEmpty;
    if (isIdle && clock.monotonicMs() - this.lastRefreshMs < IDLE_REFRESH_MS) return;
    try {
      await this.releaseOrphanedClaims();
      if (!this.link.isActive) await this.forJobs.group.poll(this.options.timeoutMs);
    } finally {
      this.lastRefreshMs = clock.monotonicMs();
    }
  }

  /** True if it took a job. */
  private async fillSlots(): Promise<boolean> {
    const free = this.options.slots - this.attempts.size;
    const due = free > 0 ? await this.queue.due() : null;
    if (due === null) return false;
    // Several claims in one request cost little more than one. If other workers win a whole batch,
    // the next batch is tried.
    for (const some of this.queue.batches(due, free)) {
      const started = await mapConcurrent(Infinity, some, (found) => this.startChosenJob(found));
      if (started.includes(true)) return true;
    }
    for (const [{ name, attempt }, reason] of this.queue.refusedChanges())
      await this.reportRefusal(name, attempt, reason);
    return false;
  }

  private async startChosenJob(found: LoadedJob): Promise<boolean> {
    const { queue } = this;
    if (!(await queue.mayStart(found))) return false;
    const isTaken = await this.startJob(found).finally(() => updateFilesAfterDecision(this.live));
    if (!isTaken) await queue.noteLostRace(found);
    else if (this.attempts.has(found.job.name)) queue.noteStart(found);
    else {
      // The notification of this decision may come too late for `--once`, which must take a new run.
      queue.markStale();
      await queue.readAgain(found);
    }
    return isTaken;
  }

  /** False if another worker took the job or it has changed. */
  private async startJob(found: JobToStart): Promise<boolean> {
    const { clock } = this.context;
    const { group, leases } = this.forJobs;
    const { node, offered } = found;
    if (found.job.trigger !== null)
      return createRun(this.live, group, found.job.name, this.options.timeoutMs);
    const [sinceMs, sinceWallMs] = [clock.monotonicMs(), clock.wallMs()];
    const changes = changesForStart(found.job, this.options.name, sinceWallMs);
    try {
      if (changes['state'] !== 'running') {
        const conditions = expectStillFailed(found.job);
        await changeWithoutClaim(group, [found], () => changes, this.options.timeoutMs, conditions);
        await this.reportJob(found, changes);
        return true;
      }
      const isScript = found.job.script !== null;
      const isFresh = changes['attempt'] !== undefined;
      const record = isScript && isFresh ? [stepHistoryStartWrite(node, sinceWallMs)] : [];
      if (offered !== undefined) group.unfetched.nodes.set(node, offered);
      const claim = await claimJob(group, found, changes, this.options, record, offered?.expects);
      const attempt = found.job.attempt + (isFresh ? 1 : 0);
      const lost = Number(changes['lost'] ?? found.job.lost);
      const job: Job = { ...found.job, attempt, lost, claimed: true };
      const begun = { ...found, job };
      await this.reportJob(begun, changes);
      const claimed = { found: begun, claim, changes, isFresh, sinceMs, sinceWallMs };
      const running = new Attempt(this.forJobs, claimed, this.options, (environment) =>
        isScript
          ? this.scriptRun(claimed, environment)
          : new CommandRun(this.forJobs, begun, environment),
      );
      leases.add(claim.claim.token, node, found.path);
      const end = this.runAttempt(running);
      this.attempts.set(job.name, { attempt: running, end });
      this.stopCancelled();
      return true;
    } catch (error) {
      group.unfetched.nodes.delete(node);
      // `fenced`: the claim was made, but had expired before its answer came.
      if (!['conflict', 'fenced'].includes(rethrowIfBug(error).code)) throw error;
      return false;
    }
  }

  private scriptRun(claimed: ClaimedJob, environment: JobEnvAndOutput): JobRunner {
    const engine = (this.engine ??= chooseEngine(this.context, this.options.engine));
    const { timeoutMs } = this.options;
    const onStepEnd = (call: string, ms: number): void => this.metrics?.stepEnded(call, ms);
    return new ScriptRun(this.forJobs, claimed, { engine, timeoutMs, onStepEnd, ...environment });
  }

  private async runAttempt(attempt: Attempt): Promise<void> {
    const { found, claim } = attempt;
    const { clock } = this.context;
    const sinceMs = clock.monotonicMs();
    let state: unknown = 'lost';
    try {
      const [changes] = await Promise.all([attempt.run(), this.claims?.add(claim)]);
      state = changes['state'];
      // Until the claim is removed here, another worker would report the result if this one died.
      // The report follows at once, so that a crash in between is unlikely to lose it.
      await this.claims?.remove(claim);
      await this.reportJob(found, changes);
    } catch (error) {
      if (error instanceof WnError && error.code === 'fenced') {
        await this.claims?.remove(claim);
        await this.reportJob(found, { state: 'lost', reason: error.message });
      } else this.fatalError ??= error as Error;
    } finally {
      this.metrics?.jobEnded(String(state), clock.monotonicMs() - sinceMs);
      this.jobsEnded += 1;
      this.idleSinceMs = clock.monotonicMs();
      this.shouldFreeMemory ||= this.jobsEnded % JOBS_PER_CLEANUP === 0;
      this.attempts.delete(found.job.name);
      const { group, leases } = this.forJobs;
      leases.remove(claim.token);
      group.unfetched.claims.delete(claim.token);
      group.unfetched.nodes.delete(found.node);
      this.queue.noteEnd(found);
      if (!this.link.isActive) updateFilesAfterDecision(this.live);
      this.wakeUp.ring();
    }
  }

  private async reportJob(
    { job, path }: LoadedJob,
    changes: Readonly<Record<string, unknown>>,
  ): Promise<void> {
    const { state, exit, reason } = changes;
    await this.report({
      job: job.name,
      path,
      attempt: job.attempt,
      state: state as WorkerEvent['state'],
      ...(typeof exit === 'number' && { exit }),
      ...(typeof reason === 'string' && { reason }),
    });
  }

  /** Reports a job again only if the reason has changed. */
  private async reportRefusal(job: string, attempt: number, reason: string): Promise<void> {
    const path = jobPath(job);
    if (this.problems.isChange(path, reason))
      await this.report({ job, path, attempt, state: 'refused', reason });
  }

  /** Sleeps until something changes or a job becomes due. */
  private async sleep(takesMore: boolean): Promise<void> {
    const { live, attempts, options } = this;
    if (attempts.size === 0) {
      await live.files.drain();
      if (this.shouldFreeMemory) await this.freeMemory();
      if (!takesMore || options.once) return;
    }
    const hasRoom = takesMore && attempts.size < options.slots;
    const dueMs = hasRoom && !this.link.isActive ? this.queue.quietMs || TAKE_AGAIN_MS : Infinity;
    // A full worker with a leader has nothing to look for until a job ends or the leader sends news.
    const maxMs = takesMore && !hasRoom && this.link.isActive ? Infinity : SLEEP_MS_MAX;
    const triggersMs = this.link.isActive ? Infinity : this.queue.triggersQuietMs;
    await this.wakeUp.sleep(Math.min(dueMs, maxMs, triggersMs, Math.max(0, this.idleLeftMs)));
  }

  /**
   * Drops the replica's caches while the worker is idle. They are much larger than the job list.
   */
  private async freeMemory(): Promise<void> {
    await this.live.read(() => this.live.repository.replica.forgetRead());
    this.shouldFreeMemory = false;
  }

  private async giveBack(): Promise<void> {
    const claimed = [...this.attempts.values()];
    for (const { attempt } of claimed) attempt.stop('drained');
    await Promise.all(claimed.map(({ end }) => end));
  }
}

export function noJobDueError({ queue, job }: JobSelection): WnError {
  if (job !== undefined) {
    return new WnError('condition_not_met', `the job ${job} isn’t due`, {
      hint: say`it may have ended, or run elsewhere; see: ${wn('job show', [job])}`,
    });
  }
  return new WnError('condition_not_met', `no job is due in the queue ${queue}`, {
    hint: say`see what other jobs wait for: ${wn('job list')}; without --once, the worker waits for a job`,
  });
}
