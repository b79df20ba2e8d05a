/** The jobs that the leader offers to a worker: asks for them, and checks each before it starts. */
import type { BatchingConsensusClient } from '../../app/group/workerClient.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { findJob, runnableJob, NOT_UNDERSTOOD } from '../client/load.js';
import { outputCharsAtStart } from '../dispatch/makeOffer.js';
import { isFinished, shouldResumeLastAttempt, type Job } from '../model/job.js';
import { waitReason, isForQueue } from '../model/scheduling.js';
import { OfferChecker, type JobToStart } from './checkOffer.js';
import { whyNotRunnableHere } from './jobQueue.js';
import type { LaggingCopy } from './laggingCopy.js';
import type { LeaderConnection, ReceivedOffer } from './leaderConnection.js';
import { needsOtherJobFiles } from './steps.js';

/** The times for which a worker gives back a job that it may not run, or that isn't due here. */
export const REFUSED_MS = 60_000;
export const NOT_DUE_MS = 250;

export class OfferedJobs {
  private readonly checker: OfferChecker;

  constructor(
    private readonly live: LiveWorkspace,
    private readonly group: BatchingConsensusClient,
    private readonly copy: LaggingCopy,
    private readonly queue: string,
    private readonly isRunning: (name: string) => boolean,
  ) {
    this.checker = new OfferChecker(live.repository.replica);
  }

  /** Asks for as many offers as there are free slots, and returns the jobs that can start now. */
  async take(connection: LeaderConnection, free: number): Promise<readonly JobToStart[]> {
    await this.copy.prepareForJobs(connection);
    connection.askFor(free);
    if (connection.offers.length === 0 || free <= 0) return [];
    const offers = connection.offers.splice(0, free);
    // The leader announces the files that a job needs before it offers the job.
    await this.copy.prepareForJobs(connection);
    const ledger = await this.group.ledger();
    let found = await this.live.read(() =>
      offers.map((offer) => this.readWithoutSync(ledger, offer)),
    );
    if (found.includes(null)) {
      await this.copy.catchUp();
      const { replica } = this.live.repository;
      found = await this.live.read(() =>
        offers.map(({ name }, at) => found[at] ?? findJob(replica, name)),
      );
    }
    return this.live.read(() =>
      offers.flatMap(({ name }, at) => {
        const job = found[at] ?? null;
        const forMs = job === null ? NOT_DUE_MS : this.pauseMsFor(connection, job);
        if (job !== null && forMs === 0) return [job];
        connection.send({ say: 'pass', name, forMs });
        return [];
      }),
    );
  }

  /** An anchor that doesn't understand a job never offers it, whatever its workers can do. */
  async explainRefusal(
    { leader }: LeaderConnection,
    name: string,
    reason: string,
  ): Promise<string> {
    if (reason !== NOT_UNDERSTOOD) return reason;
    await this.copy.catchUp();
    const own = await this.live.read(() => findJob(this.live.repository.replica, name));
    return own?.refusal === null
      ? `the anchor ${leader.remote.name} runs an older wn, which doesn’t know this kind of job; update wn there`
      : reason;
  }

  /** Null if the job needs a copy that is up to date. */
  private readWithoutSync(ledger: Ledger, offer: ReceivedOffer): JobToStart | null {
    const { replica } = this.live.repository;
    if (!offer.isSelfContained) return null;
    const own = findJob(replica, offer.name);
    const isHere =
      own?.node === offer.node && own.decidedAt === offer.decidedAt && own.refusal === null;
    const found: JobToStart | null =
      isHere && !shouldResumeLastAttempt(own.job) ? own : this.checker.read(ledger, offer);
    if (found === null || this.readsJobFiles(found.job)) return null;
    if (outputCharsAtStart(replica, found.job) !== offer.outputChars) return null;
    if (!shouldResumeLastAttempt(found.job)) return found;
    // A step that the script has given up on may be a job that only a current copy has.
    const begun = found.offered?.record?.begun.values();
    return begun !== undefined && [...begun].every(({ dueMs }) => dueMs !== undefined)
      ? found
      : null;
  }

  private readsJobFiles({ script, env }: Job): boolean {
    return script === null && needsOtherJobFiles([env, this.live.context.env]);
  }

  /** 0 if the job can start. The worker doesn't take the leader's word that it is due. */
  private pauseMsFor(connection: LeaderConnection, found: JobToStart): number {
    const { replica } = this.live.repository;
    const { name, attempt, wake, trigger } = found.job;
    if (isFinished(found.job) || !isForQueue(found.job, this.queue) || this.isRunning(name))
      return NOT_DUE_MS;
    const reason = whyNotRunnableHere(replica, found, found.offered?.parent);
    if (reason !== null) {
      connection.refusals.push({ say: 'refusal', name, attempt, reason });
      return REFUSED_MS;
    }

    // The worker judges a trigger when it creates the run.
    if (trigger !== null) return 0;
    // Only the leader has run the queries. If none finds a file, the script just waits again.
    const job = (wake?.files.length ?? 0) > 0 ? { ...found.job, woken: true } : found.job;
    const nowMs = this.live.context.clock.wallMs();
    const wait = waitReason(job, (other) => runnableJob(findJob(replica, other)), nowMs);
    if (wait === null) return 0;
    return wait.for === 'time' ? Math.min(Math.ceil(wait.untilMs - nowMs), REFUSED_MS) : NOT_DUE_MS;
  }
}
