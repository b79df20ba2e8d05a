/**
 * Hands out the due jobs of one workspace to the workers that are connected to its leader. An offer
 * is only a reservation in memory. The worker's claim decides who runs the job, so a dispatcher
 * that is wrong or out of date can cost time, but can't make a job run twice.
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { BackgroundTask } from '../../core/backgroundTask.js';
import type { DeviceId } from '../../core/model/ids.js';
import { semaphore } from '../../core/pool.js';
import type { Clock } from '../../core/ports.js';
import { pathKey } from '../../crdt/registry.js';
import type { JobGauges } from '../../node/net/metrics.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import type { VotingWorkspace } from '../../app/servers/jobService.js';
import { ledgerChangesAfter } from '../../app/workspace/ledgerChanges.js';
import type { LoadedJob } from '../client/load.js';
import { isFinished } from '../model/job.js';
import { FileVersionTracker } from './fileVersion.js';
import { isSelfContained, OfferMaker } from './makeOffer.js';
import { PING_MS, type Submission, type ToWorker } from './messages.js';
import { OpenJobs } from './openJobs.js';
import { QueueCounter } from './queueGauges.js';
import { RequestRounds } from './requestRounds.js';
import { TokenForecast } from './tokenForecast.js';

/** If a worker hasn't claimed an offered job within this time, another worker gets it. */
const RESERVATION_MS = 5_000;
/**
 * An offer that can't carry its job makes the worker fetch all that it has skipped. Only a few workers
 * may do that at once, and they get more time. Otherwise each expired reservation would send one more
 * worker to fetch, until the whole fleet did nothing else.
 */
const FETCHING_WORKERS_MAX = 8;
const FETCHING_RESERVATION_MS = 60_000;
/**
 * At most so many workers are between an offer and its claim. Jobs that start together also end
 * together, so a large fleet would otherwise wait in line for the anchor after each job.
 */
const STARTING_WORKERS_MAX = 32;
/** A worker that takes longer no longer counts, so that slow ones can't hold up the others. */
const STARTING_MS_MAX = 1_000;
/** The interval for checking the leadership, the connections and the reservations. */
const CHECK_MS = 250;
/** The anchor hangs up on a worker that has missed several pings. */
const SILENCE_MS_MAX = 6 * PING_MS;
/** The shares of its time that the anchor spends at most on reading changes, sorting and queries. */
const READ_TIME_SHARE = 0.05;
const SORT_TIME_SHARE = 0.1;
const QUERY_TIME_SHARE = 0.1;
const READ_PAUSE_MS_MAX = 100;
/** While each queue has so many due jobs, sorting is slow and no worker waits for it. */
const LONG_QUEUE_JOBS = 1_000;
const LONG_QUEUE_SORT_MS = 1_000;
/** A worker that doesn't cancel a job after a failure would otherwise fetch the history four times a second. */
const UNCANCELLED_PAUSE_MS = 10_000;
const OFFERS_WANTED_MAX = 10_000;

/** A worker's connection, as the dispatcher uses it. */
export interface WorkerPort {
  readonly device: DeviceId;
  readonly queue: string;
  readonly send: (message: ToWorker) => void;
  readonly silentMs: () => number;
  readonly hangUp: () => void;
}

interface WorkerState {
  /** The offers that it has asked for and not got. */
  wanted: number;
  /** The jobs that it gave back, with the monotonic time from which it may get them again. */
  readonly passed: Map<string, number>;
  lastSubmission: Submission | null;
}

interface Queue {
  readonly workers: Set<WorkerPort>;
  /** The workers that want an offer, the longest waiting first. */
  readonly idle: Set<WorkerPort>;
  /** The due jobs without a reservation, the most urgent last. */
  due: LoadedJob[];
}

interface Reservation {
  readonly found: LoadedJob;
  readonly worker: WorkerPort;
  readonly untilMs: number;
  readonly needsFetch: boolean;
}

export class Dispatcher {
  readonly tokens: TokenForecast;
  readonly rounds: RequestRounds;
  private readonly clock: Clock;
  private readonly jobs: OpenJobs;
  private readonly files: FileVersionTracker;
  private readonly offers: OfferMaker;
  private readonly counter = new QueueCounter();
  /** In the order in which they connected. */
  private readonly workers = new Map<WorkerPort, WorkerState>();
  private readonly queues = new Map<string, Queue>();
  private readonly reservations = new Map<string, Reservation>();
  /** The workers that have an offer and no claim yet, with the monotonic time of that offer. */
  private readonly starting = new Map<WorkerPort, number>();
  /** The reason that the workers were told for each job that none of them may run. */
  private readonly refusals = new Map<string, string>();
  private readonly task: BackgroundTask;
  private readonly oneAtATime = semaphore(1);
  private stopListening: (() => void) | null = null;
  private waitingCount = 0;
  private isStale = true;
  private needsQueries = true;
  /** The wall time from which the lists of due jobs are out of date. */
  private sortedUntilMs = 0;
  /** The monotonic times before which the dispatcher doesn't read, sort or run queries again. */
  private nextReadMs = 0;
  private nextSortMs = 0;
  private nextQueryMs = 0;
  private nextCheckMs = 0;

  constructor(private readonly workspace: VotingWorkspace) {
    const { shared, voter, onError } = workspace;
    this.clock = shared.replica.ports.clock;
    this.rounds = new RequestRounds(this.clock, () => this.workers.size);
    this.jobs = new OpenJobs(shared);
    this.files = new FileVersionTracker(shared, voter.ledger);
    this.offers = new OfferMaker(shared.replica, voter.ledger);
    this.tokens = new TokenForecast((index) => ledgerChangesAfter(voter.ledger, index));
    this.task = new BackgroundTask(
      this.clock,
      () => this.work(),
      (error) => {
        // The workers connect again, which starts the task again.
        for (const worker of this.workers.keys()) worker.hangUp();
        if (voter.isLeading) onError(error);
      },
    );
  }

  async gauges(): Promise<JobGauges> {
    this.isStale = true;
    await this.readChanges();
    const { jobs, counter, clock } = this;
    const queues = await this.workspace.shared.read(() =>
      counter.count(jobs.cache, clock.wallMs()),
    );
    return { queues, lostWorkers: jobs.lostWorkers };
  }

  /** Sends the worker what it has to know before its first offer. */
  async join(worker: WorkerPort): Promise<void> {
    const { shared } = this.workspace;
    if (this.stopListening === null) {
      this.isStale = true;
      this.stopListening = shared.listenPromptly(() => {
        this.isStale = true;
        this.task.schedule(Math.max(0, this.nextReadMs - this.clock.monotonicMs()));
      });
    }
    this.workers.set(worker, { wanted: 0, passed: new Map(), lastSubmission: null });
    await this.readChanges();
    if (!this.workers.has(worker)) return;
    if (!this.queues.has(worker.queue)) {
      this.queues.set(worker.queue, { workers: new Set(), idle: new Set(), due: [] });
      this.sortedUntilMs = 0;
    }
    this.queues.get(worker.queue)?.workers.add(worker);
    worker.send({ say: 'files', version: this.files.version });
    await shared.read(() => {
      for (const found of this.jobs.cache.all()) this.tell(found, [worker]);
    });
    this.task.schedule();
  }

  leave(worker: WorkerPort): void {
    const queue = this.queues.get(worker.queue);
    this.workers.delete(worker);
    this.starting.delete(worker);
    queue?.workers.delete(worker);
    queue?.idle.delete(worker);
    if (queue?.workers.size === 0) this.queues.delete(worker.queue);
    for (const [name, reservation] of this.reservations) {
      if (reservation.worker === worker) this.release(name);
    }
    if (this.workers.size > 0) return;
    this.stopListening?.();
    this.stopListening = null;
    void this.task.cancel();
  }

  /** Call this and `pass` between two writes of the replica. */
  want(worker: WorkerPort, count: number): void {
    const [state, queue] = [this.workers.get(worker), this.queues.get(worker.queue)];
    if (state === undefined || queue === undefined || count === 0) return;
    state.wanted = Math.min(state.wanted + count, OFFERS_WANTED_MAX);
    queue.idle.add(worker);
    this.handOut(queue);
  }

  /** Call this when a worker's claim is decided, between two writes of the replica. */
  noteStarted(worker: WorkerPort): void {
    if (this.starting.delete(worker)) for (const queue of this.queues.values()) this.handOut(queue);
  }

  rest(worker: WorkerPort): void {
    const state = this.workers.get(worker);
    if (state !== undefined) state.wanted = 0;
    this.queues.get(worker.queue)?.idle.delete(worker);
  }

  pass(worker: WorkerPort, name: string, forMs: number): void {
    const reserved = this.reservations.get(name);
    if (reserved?.worker !== worker) return;
    const pauseMs = Math.max(
      forMs,
      reserved.found.job.failedBefore === null ? 0 : UNCANCELLED_PAUSE_MS,
    );
    if (pauseMs > 0) this.workers.get(worker)?.passed.set(name, this.clock.monotonicMs() + pauseMs);
    this.starting.delete(worker);
    this.release(name);
    // The submitter's right may have expired since the job was read.
    this.jobs.cache.read(name);
  }

  sendStatus(worker: WorkerPort): void {
    const [first] = this.workers.keys();
    const due = this.queues.get(worker.queue)?.due.length ?? 0;
    worker.send({ say: 'status', due, waiting: this.waitingCount, isFirst: worker === first });
  }

  private release(name: string): void {
    this.reservations.delete(name);
    this.sortedUntilMs = 0;
    this.task.schedule();
  }

  /** Returns the time until it should run again. */
  private async work(): Promise<number | undefined> {
    if (this.workers.size === 0) return undefined;
    const { clock } = this;
    if (clock.monotonicMs() >= this.nextCheckMs) this.check();
    if (!this.workspace.voter.isLeading) return CHECK_MS;
    await this.readChanges();
    await this.workspace.shared.read(() => {
      this.takeChanges();
      if (clock.wallMs() >= this.sortedUntilMs && clock.monotonicMs() >= this.nextSortMs)
        this.sort();
      for (const queue of this.queues.values()) this.handOut(queue);
    });
    const sortInMs = Math.max(
      this.sortedUntilMs - clock.wallMs(),
      this.nextSortMs - clock.monotonicMs(),
    );
    return Math.max(0, Math.min(CHECK_MS, sortInMs, this.jobs.triggers.quietMs));
  }

  private check(): void {
    const nowMs = this.clock.monotonicMs();
    this.nextCheckMs = nowMs + CHECK_MS;
    const { isLeading } = this.workspace.voter;
    for (const [worker, { passed }] of this.workers) {
      if (!isLeading || worker.silentMs() > SILENCE_MS_MAX) worker.hangUp();
      for (const [name, untilMs] of passed) if (untilMs <= nowMs) passed.delete(name);
    }
    for (const [worker, sinceMs] of this.starting)
      if (sinceMs + STARTING_MS_MAX <= nowMs) this.starting.delete(worker);
    for (const [name, { untilMs }] of this.reservations) if (untilMs <= nowMs) this.release(name);
  }

  private readChanges(): Promise<void> {
    const { clock, jobs } = this;
    return this.oneAtATime(async () => {
      if (this.isStale) await this.readReplica();
      await jobs.triggers.wake();
      const startMs = clock.monotonicMs();
      if (!(this.needsQueries || jobs.hasDueQueries) || startMs < this.nextQueryMs) return;
      this.needsQueries = false;
      await jobs.wakeFileWaiters();
      this.nextQueryMs = startMs + (clock.monotonicMs() - startMs) / QUERY_TIME_SHARE;
    });
  }

  private async readReplica(): Promise<void> {
    const { clock, jobs } = this;
    const startMs = clock.monotonicMs();
    this.isStale = false;
    this.needsQueries = true;
    await jobs.update();
    this.sortedUntilMs = jobs.cache.hasChanges ? 0 : this.sortedUntilMs;
    if (this.workers.size === 0) return void jobs.cache.takeChanged();
    // A worker must hear of all files that were changed before its job was submitted, also by entries.
    if (jobs.cache.hasNewJobs) await this.workspace.voter.applyEntries();
    if (await this.files.update()) this.sendFileVersion();
    const tookMs = clock.monotonicMs() - startMs;
    this.nextReadMs = startMs + Math.min(tookMs / READ_TIME_SHARE, READ_PAUSE_MS_MAX);
  }

  private sendFileVersion(): void {
    const { version } = this.files;
    for (const { workers } of this.queues.values()) {
      for (const worker of workers) worker.send({ say: 'files', version });
    }
  }

  private takeChanges(): void {
    const { cache } = this.jobs;
    if (!cache.hasChanges) return;
    this.sortedUntilMs = 0;
    for (const found of cache.takeChanged()) {
      const { job, refusal } = found;
      const isNewRefusal = refusal !== null && this.refusals.get(job.name) !== refusal;
      if (refusal === null) this.refusals.delete(job.name);
      else this.refusals.set(job.name, refusal);
      if (isNewRefusal || job.state === 'cancelling')
        this.tell(found, this.queues.get(job.queue)?.workers ?? []);
    }
    for (const name of this.refusals.keys())
      if (cache.known(name) === null) this.refusals.delete(name);
    for (const [name, { found }] of this.reservations) {
      const now = cache.known(name);
      const isSame = now?.node === found.node && now.decidedAt === found.decidedAt;
      if (!isSame) this.reservations.delete(name);
    }
  }

  /** Tells workers if a job of their queue is refused, or if a job that they run was cancelled. */
  private tell({ node, job, refusal }: LoadedJob, workers: Iterable<WorkerPort>): void {
    if (isFinished(job) || (refusal === null && job.state !== 'cancelling')) return;
    const claim = job.state === 'cancelling' ? claimOn(this.workspace.shared.replica, node) : null;
    for (const { device, queue, send } of workers) {
      if (claim?.owner === device) send({ say: 'cancel', entry: claim.entry });
      if (refusal !== null && queue === job.queue)
        send({ say: 'refusal', name: job.name, attempt: job.attempt, reason: refusal });
    }
  }

  private sort(): void {
    const { clock, jobs, reservations } = this;
    const [startMs, nowMs] = [clock.monotonicMs(), clock.wallMs()];
    for (const [name, queue] of this.queues) {
      queue.due = jobs
        .due(name, nowMs)
        .filter(({ job }) => !reservations.has(job.name))
        .reverse();
    }
    this.waitingCount = jobs.cache.waitingCount;
    this.sortedUntilMs = jobs.cache.nextDueMs(nowMs);
    const areLong = [...this.queues.values()].every(({ due }) => due.length >= LONG_QUEUE_JOBS);
    const pauseMs = (clock.monotonicMs() - startMs) / SORT_TIME_SHARE;
    this.nextSortMs = startMs + Math.max(pauseMs, areLong ? LONG_QUEUE_SORT_MS : 0);
  }

  /** Gives each idle worker one job at a time, so that the workers share a burst of jobs. */
  private handOut(queue: Queue): void {
    const mayOffer = (): boolean =>
      queue.idle.size > 0 && this.starting.size < STARTING_WORKERS_MAX;
    if (!mayOffer() || queue.due.length === 0) return;
    const skipped: LoadedJob[] = [];
    const fetching = new Set<WorkerPort>();
    for (const { worker, needsFetch } of this.reservations.values())
      if (needsFetch) fetching.add(worker);
    while (mayOffer()) {
      const found = queue.due.pop();
      if (found === undefined) break;
      // A job that only has to be cancelled is in the list of each queue.
      if (!this.jobs.cache.has(found) || this.reservations.has(found.job.name)) continue;
      const needsFetch = !isSelfContained(found.job);
      const isFull = needsFetch && fetching.size >= FETCHING_WORKERS_MAX;
      const idle = isFull ? [...fetching].filter((each) => queue.idle.has(each)) : queue.idle;
      const worker = this.chooseWorker(idle, found);
      if (worker === null) skipped.push(found);
      else this.offer(queue, worker, found);
      if (worker !== null && needsFetch) fetching.add(worker);
    }
    for (const found of skipped.reverse()) queue.due.push(found);
  }

  /** Prefers the worker that suspended a script, because its copy has the script's output. */
  private chooseWorker(idle: Iterable<WorkerPort>, { node, job }: LoadedJob): WorkerPort | null {
    const { authority, view } = this.workspace.shared.replica;
    const state =
      job.state === 'waiting'
        ? view.record(node).strong?.fields.get(pathKey(['state']))
        : undefined;
    const mayTake = (worker: WorkerPort): boolean => {
      if (this.workers.get(worker)?.passed.has(job.name) !== false) return false;
      const caps = [...authority.actingCaps(worker.device, this.clock.wallMs())];
      return caps.some(({ cap }) => hasRights(cap.act, RIGHT_BITS.execute));
    };
    if (state !== undefined) {
      for (const worker of idle)
        if (worker.device === state.author && mayTake(worker)) return worker;
    }
    for (const worker of idle) if (mayTake(worker)) return worker;
    return null;
  }

  private offer({ idle }: Queue, worker: WorkerPort, found: LoadedJob): void {
    const state = this.workers.get(worker)!;
    const prepared = this.offers.make(found);
    if (prepared === null) return;
    const { offer, submission } = prepared;
    if (submission !== null && submission !== state.lastSubmission) {
      state.lastSubmission = submission;
      worker.send({ say: 'submission', submission });
    }
    worker.send({ say: 'offer', offer });
    const needsFetch = !offer.isSelfContained;
    const untilMs =
      this.clock.monotonicMs() + (needsFetch ? FETCHING_RESERVATION_MS : RESERVATION_MS);
    this.reservations.set(found.job.name, { found, worker, untilMs, needsFetch });
    this.starting.set(worker, this.clock.monotonicMs());
    state.wanted -= 1;
    idle.delete(worker);
    if (state.wanted > 0) idle.add(worker);
  }
}
