/**
 * A worker runs due jobs, up to `slots` at a time. At the first interruption it takes no more jobs
 * and finishes the running ones. At the second it gives them back for other workers.
 */
import { WATCH_GROUP_MS } from '../../core/limits.js';
import { JOB_DRAIN_MS_MAX, JOB_IDLE_ASK_MS, JOB_LOOK_MS, JOB_TIDY_MS } from '../model/limits.js';
import { WnError } from '../../core/errors.js';
import { isRetryable } from '../../core/retry.js';
import { taken, type Job, type State } from '../model/job.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Engine } from '../engine/types.js';
import type { StatusResponse } from '../../node/net/statusServer.js';
import type { HostPort } from '../../node/net/tcp.js';
import { workerMetrics, type WorkerMetrics } from '../../node/net/workerMetrics.js';
import { chooseEngine } from '../engineServer/chooseEngine.js';
import type { Context } from '../../app/workspace/context.js';
import { rethrowIfBug } from '../../app/workspace/failure.js';
import type { Repository } from '../../app/workspace/repository.js';
import { release, type LeaseOptions } from '../../app/claims/claims.js';
import { PooledConnection } from '../../app/group/pooledConnection.js';
import { Attempt, type Surroundings, type Taken, type Work } from './attempt.js';
import { CommandRun } from './commandRun.js';
import { change, take } from '../client/transitions.js';
import { HeldClaims, resultOfClaim, type HeldClaim } from './heldClaims.js';
import { JobQueue } from './jobQueue.js';
import { fieldOf, type FoundJob } from '../client/load.js';
import { firstLink } from '../client/recorder.js';
import { ScriptRun } from './scriptRun.js';
import { WakeUp } from '../../app/live/wakeUp.js';
import { BackgroundSync } from '../../app/live/backgroundSync.js';
import { SharedWorkspace, type Confine } from '../../app/live/sharedWorkspace.js';

export interface WorkerOptions extends LeaseOptions {
  readonly name: string;
  readonly queue: string;
  readonly slots: number;
  /** `embedded`, or addresses of engines with commas. */
  readonly engine?: string;
  /** End after one job. */
  readonly once: boolean;
}

/** An event that the worker reports. */
export interface Worked {
  readonly job: string;
  readonly path: string;
  readonly attempt: number;
  /**
   * `refused`: its submitter lacks the `execute` right. `lost`: the claim ended before the result
   * was written.
   */
  readonly state: State | 'refused' | 'lost';
  readonly exit?: number | null;
  readonly reason?: string;
}

/** After so many jobs, the worker frees memory as soon as it is idle. */
const JOBS_PER_CLEANUP = 500;

type Tell = (what: Worked) => Promise<void>;

export class Worker {
  private readonly place: SharedWorkspace;
  private readonly line: PooledConnection;
  private readonly syncing: BackgroundSync;
  private readonly attempts = new Map<
    string,
    { attempt: Attempt; node: NodeId; end: Promise<void> }
  >();
  private readonly queue: JobQueue;
  /** An own one is started with the first script. */
  private engine: Engine | null = null;
  /** True if the files on disk may lack decisions of the group. */
  private isUntidy = false;
  private tidiedMs = -Infinity;
  /** Rings when a job ends, the repository changes, or the worker is interrupted. */
  private readonly news: WakeUp;
  /** True if the replica still holds what it has read of many jobs. */
  private isFull = false;
  /** The last reported reason why no job could be taken. */
  private noted = '';
  private askedMs = -Infinity;
  private asking: Promise<void> | null = null;
  private held: HeldClaims | null = null;
  private done = 0;
  private metrics: WorkerMetrics | null = null;
  private closeStatus: () => Promise<void> = () => Promise.resolve();
  /** The error that ends the worker. Failures of jobs don't. */
  private fault: Error | null = null;

  constructor(
    private readonly context: Context,
    repository: Repository,
    private readonly options: WorkerOptions,
    private readonly tell: Tell,
    private readonly note: (text: string) => Promise<void>,
    confine?: Confine,
  ) {
    this.line = new PooledConnection(context.clock);
    this.place = new SharedWorkspace(context, repository, { confine, kept: this.line });
    this.news = new WakeUp(context.clock);
    this.queue = new JobQueue(this.place, options.queue, options.slots);
    this.syncing = new BackgroundSync(this.place, note);
    this.place.shared.listen(() => {
      this.queue.markStale();
      this.news.ring();
    });
  }

  /**
   * Serves /healthz, /readyz and /metrics over HTTP, until the worker ends. The worker is ready while
   * it can reach the group.
   */
  async serveStatus(place: HostPort): Promise<HostPort> {
    const metrics = await workerMetrics({
      running: () => this.attempts.size,
      slots: () => this.options.slots,
      due: () => this.queue.dueCount,
      waiting: () => this.queue.waitingCount,
    });
    this.metrics = metrics;
    const text = (status: number, body: string): StatusResponse => ({
      ...{ status, type: 'text/plain; charset=utf-8', body: `${body}\n` },
    });
    const server = await this.place.context.network.serveStatus(place, {
      '/healthz': () => text(200, 'ok'),
      '/readyz': () => (this.noted === '' ? text(200, 'ready') : text(503, this.noted)),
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
    const forget = interruption.onInterrupt(() => this.giveBack(), JOB_DRAIN_MS_MAX);
    const wake = (): void => {
      this.news.ring();
      if (this.attempts.size > 0)
        void this.note(
          'finishing the running jobs; a second signal stops them and gives them back',
        );
    };
    signal.addEventListener('abort', wake);
    const held = await HeldClaims.open(this.place.repository.replica);
    this.held = held;
    await this.takeOver();
    const watch = this.place.context.watchFolders(this.place.repository.location.data, () => {
      if (this.attempts.size < this.options.slots) this.news.ring();
    });
    watch.follow(new Set(['index']));
    if (this.options.once) await this.syncing.once('sync');
    else this.syncing.begin();
    await this.look();
    await this.asking;
    for (let isOpen = true; isOpen || this.attempts.size > 0;) {
      await this.step(isOpen).catch((error: unknown) => this.mind(error));
      isOpen = !this.options.once && !signal.aborted && this.fault === null;
    }
    await this.asking;
    await this.tidy();
    signal.removeEventListener('abort', wake);
    await Promise.all([this.syncing.end(), this.line.close()]);
    await this.engine?.close();
    await this.closeStatus();
    held.close();
    watch.close();
    forget();
    await this.syncing.once('push');
    if (this.fault !== null) throw this.fault;
    return this.done;
  }

  /**
   * Releases the claims of workers that died on this copy, so that their jobs go on at once. Reports
   * the results that they had stored and not reported.
   */
  private async takeOver(): Promise<void> {
    const { group, shared, repository } = this.place;
    const takeOne = async (claim: HeldClaim): Promise<void> => {
      const { token, entry } = claim;
      const released = await release(group, token, this.options.timeoutMs).catch(rethrowIfBug);
      if (!(released instanceof WnError)) return;
      if (isRetryable(released)) return this.held?.putBack(claim);
      if (released.code !== 'fenced') return;
      const stored = await shared.read(() => resultOfClaim(repository.replica, entry));
      if (stored !== null) await this.told(stored.found, stored.result);
    };
    // Together, since each may take the whole time-out.
    await Promise.all(((await this.held?.orphaned()) ?? []).map(takeOne));
  }

  private async step(takesMore: boolean): Promise<void> {
    await this.look();
    const tookOne = takesMore && (await this.fill());
    this.noted = '';
    if (!tookOne) await this.rest();
  }

  /**
   * Waits after errors that can pass, such as an unreachable group. Other errors end the worker.
   */
  private async mind(error: unknown): Promise<void> {
    if (this.options.once || !(error instanceof WnError) || !isRetryable(error)) {
      this.fault ??= error as Error;
      return;
    }
    if (error.message !== this.noted) await this.note(`no job can be taken now: ${error.message}`);
    this.noted = error.message;
    await this.news.sleep(WATCH_GROUP_MS);
  }

  /** Reads what has changed, and stops the jobs that were cancelled. */
  private async look(): Promise<void> {
    const { shared, repository } = this.place;
    const askMs = this.askedMs + (this.queue.isEmpty ? JOB_IDLE_ASK_MS : WATCH_GROUP_MS);
    if (this.context.clock.monotonicMs() >= askMs) this.asking ??= this.askGroup();
    const changed = await this.queue.update();
    if (changed === null) return;
    this.isFull ||= changed === 'all';
    await shared.read(() => {
      for (const { attempt, node } of this.attempts.values()) {
        if (changed !== 'all' && !changed.has(node)) continue;
        if (fieldOf(repository.replica, node, 'state') === 'cancelling') attempt.stop('cancelled');
      }
    });
  }

  /** Fetches the group's decisions, which also ends expired claims. */
  private async askGroup(): Promise<void> {
    const { group, repository } = this.place;
    const before = repository.replica.strong.index;
    await this.takeOver()
      .then(() => group.refresh(this.options.timeoutMs))
      .catch(rethrowIfBug);
    this.askedMs = this.context.clock.monotonicMs();
    this.asking = null;
    if (repository.replica.strong.index === before) return;
    this.isUntidy = true;
    this.queue.markStale();
  }

  /** True if it took a job. */
  private async fill(): Promise<boolean> {
    const free = this.options.slots - this.attempts.size;
    const due = free > 0 ? await this.queue.due() : null;
    if (due === null) return false;
    // Claims that are made at the same time cost little more than one. The next jobs in line get
    // their turn if another worker was faster.
    for (const some of this.queue.batches(due, free)) {
      const begun = await Promise.allSettled(some.map((found) => this.begin(found)));
      const failed = begun.find((one) => one.status === 'rejected');
      if (failed !== undefined) throw failed.reason as Error;
      if (begun.some((one) => one.status === 'fulfilled' && one.value)) return true;
    }
    for (const [found, reason] of this.queue.newlyRefused()) {
      await this.told(found, { state: 'refused', reason });
    }
    return false;
  }

  /** False if another worker took the job or it has changed. */
  private async begin(found: FoundJob): Promise<boolean> {
    if (!(await this.queue.mayStart(found))) return false;
    const { clock } = this.context;
    const { group } = this.place;
    const [sinceMs, sinceWallMs] = [clock.monotonicMs(), clock.wallMs()];
    const changes = taken(found.job, this.options.name, sinceWallMs);
    try {
      if (changes['state'] !== 'running') {
        await change(group, found, changes, this.options.timeoutMs);
        await this.told(found, changes);
        await this.queue.readAgain(found);
        return true;
      }
      const isScript = found.job.script !== null;
      const isFresh = changes['attempt'] !== undefined;
      const record = isScript && isFresh ? [firstLink(found.node, sinceWallMs)] : [];
      const claim = await take(group, found, changes, this.options, record);
      const attempt = found.job.attempt + (isFresh ? 1 : 0);
      const lost = Number(changes['lost'] ?? found.job.lost);
      const job: Job = { ...found.job, attempt, lost, claimed: true };
      const begun = { ...found, job };
      await this.told(begun, changes);
      const held = { found: begun, claim, isFresh, sinceMs, sinceWallMs };
      const running = new Attempt(this.place, held, this.options, (surroundings) =>
        isScript
          ? this.scriptRun(held, surroundings)
          : new CommandRun(this.place, job, surroundings),
      );
      const end = this.finish(begun, running, claim.claim);
      this.attempts.set(job.name, { attempt: running, node: found.node, end });
      this.queue.noteStart(found);
      return true;
    } catch (error) {
      if (rethrowIfBug(error).code !== 'conflict') throw error;
      await this.queue.noteLostRace(found);
      return false;
    } finally {
      this.isUntidy = true;
    }
  }

  private scriptRun(held: Taken, surroundings: Surroundings): Work {
    const engine = (this.engine ??= chooseEngine(this.context, this.options.engine));
    const { timeoutMs } = this.options;
    const timed = (call: string, ms: number): void => this.metrics?.stepEnded(call, ms);
    return new ScriptRun(this.place, held, { engine, timeoutMs, timed, ...surroundings });
  }

  private async finish(found: FoundJob, attempt: Attempt, claim: HeldClaim): Promise<void> {
    const { clock } = this.context;
    const sinceMs = clock.monotonicMs();
    let state: unknown = 'lost';
    try {
      const [changes] = await Promise.all([attempt.run(), this.held?.add(claim)]);
      state = changes['state'];
      // If this worker dies before the removal, another one reports the result. So the report has
      // to follow at once.
      await this.held?.remove(claim);
      await this.told(found, changes);
    } catch (error) {
      if (error instanceof WnError && error.code === 'fenced') {
        await this.held?.remove(claim);
        await this.told(found, { state: 'lost', reason: error.message });
      } else this.fault ??= error as Error;
    } finally {
      this.metrics?.jobEnded(String(state), clock.monotonicMs() - sinceMs);
      this.done += 1;
      this.isFull ||= this.done % JOBS_PER_CLEANUP === 0;
      this.attempts.delete(found.job.name);
      this.queue.noteEnd(found);
      this.isUntidy = true;
      this.news.ring();
    }
  }

  private async told(
    { job, path }: FoundJob,
    changes: Readonly<Record<string, unknown>>,
  ): Promise<void> {
    const { state, exit, reason } = changes;
    await this.tell({
      job: job.name,
      path,
      attempt: job.attempt,
      state: state as Worked['state'],
      ...(typeof exit === 'number' && { exit }),
      ...(typeof reason === 'string' && { reason }),
    });
  }

  /** Pauses until the next look, or until there is news. */
  private async rest(): Promise<void> {
    const { clock } = this.context;
    const isIdle = this.attempts.size === 0;
    if (isIdle || clock.monotonicMs() - this.tidiedMs >= JOB_TIDY_MS) await this.tidy();
    if (isIdle && this.isFull) {
      // That takes several times the memory of the list, and an idle worker may sleep for long.
      await this.place.shared.read(() => this.place.repository.replica.forgetRead());
      this.isFull = false;
    }
    await this.news.sleep(JOB_LOOK_MS);
  }

  private async tidy(): Promise<void> {
    if (!this.isUntidy) return;
    this.tidiedMs = this.context.clock.monotonicMs();
    this.isUntidy = false;
    const done = await this.place
      .write(() => this.place.repository.own.updateFiles())
      .catch(rethrowIfBug);
    if (done instanceof WnError) this.isUntidy = true;
  }

  private async giveBack(): Promise<void> {
    const held = [...this.attempts.values()];
    for (const { attempt } of held) attempt.stop('drained');
    await Promise.all(held.map(({ end }) => end));
  }
}

export function nothingDue(queue: string): WnError {
  return new WnError('condition_not_met', `no job is due in the queue ${queue}`, {
    hint: 'see what other jobs wait for: wn job list; without --once, the worker waits for a job',
  });
}
