/**
 * Runs one attempt of a job: does its work while the worker's claim holds, stores its output as it
 * comes, and writes the result. The worker can write the result only while it still holds the claim.
 */
import { JOB_OUTPUT_MS } from '../model/limits.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { STRONG_STOP_MS } from '../../consensus/limits.js';
import type { Changes, Job, Stop } from '../model/job.js';
import { Output } from '../model/output.js';
import { rethrowIfBug } from '../../app/workspace/failure.js';
import { claimResult, type LeaseOptions } from '../../app/claims/claims.js';
import type { ClaimHere } from '../../app/group/requests/claimsHere.js';
import { LeaseKeeper } from '../../app/claims/keeper.js';
import { letGo } from '../client/transitions.js';
import { keepOutput, outputOf } from '../client/logs.js';
import type { FoundJob } from '../client/load.js';
import type { WorkerContext } from './workerContext.js';

/** A job that this worker has claimed. */
export interface Taken {
  /** The job as it is after the claim. */
  readonly found: FoundJob;
  readonly claim: ClaimHere;
  /** False if another worker has begun the attempt. */
  readonly isFresh: boolean;
  /**
   * Times from just before the claim was requested, by the monotonic clock and the wall clock. The
   * lease counts from there.
   */
  readonly sinceMs: number;
  readonly sinceWallMs: number;
}

/** What a job does: `commandRun.ts` or `scriptRun.ts`. */
export interface Work {
  run(): Promise<void>;
  /** Makes `run` end within this time. */
  stop(withinMs: number): void;
  /** What to write at the end. `printed` is the length of the output. */
  changes(stop: Stop | null, printed: number): Promise<Ending>;
}

interface Ending {
  readonly changes: Changes;
  /** More writes for the same request. */
  readonly more: readonly StrongWrite[];
}

export interface Surroundings {
  /** Environment variables that tell a command about its job. */
  readonly env: Readonly<Record<string, string>>;
  readonly print: (bytes: Uint8Array) => void;
}

export class Attempt {
  private why: Stop | null = null;
  private readonly work: Work;
  private readonly output = new Output();
  private kept = '';
  private keptIn: NodeId | null = null;
  private cancelLook: () => void = () => undefined;
  private isOver = false;

  constructor(
    private readonly worker: WorkerContext,
    private readonly taken: Taken,
    private readonly terms: LeaseOptions,
    workIn: (surroundings: Surroundings) => Work,
  ) {
    // A script that goes on prints behind what it has printed before.
    const { replica } = worker.repository;
    this.kept = outputOf(replica, this.job.name, this.job.attempt);
    this.output.add(Buffer.from(this.kept));
    const env = { ...this.job.env, ...this.told() };
    this.work = workIn({ env, print: (bytes) => this.output.add(bytes) });
  }

  get job(): Job {
    return this.taken.found.job;
  }

  /** Returns the result that it wrote. Throws `fenced` if the claim was lost. */
  async run(): Promise<Changes> {
    const { context, group, repository } = this.worker;
    const { found, claim, sinceMs, sinceWallMs } = this.taken;
    const claimed = claimResult(repository.replica, claim, sinceWallMs);
    const { token, entry } = claim.claim;
    let written: Changes | null = null;
    const giveUp = async (): Promise<void> => {
      const { changes, more } = await this.work.changes(this.why, this.kept.length);
      await letGo(group, found, token, changes, this.terms.timeoutMs, more);
      written = changes;
    };
    const held = { ...this.terms, claimed, entry, sinceMs, giveUp };
    const keeper = new LeaseKeeper(context, group, held, (inMs) => this.stop('lost', inMs));
    try {
      if (keeper.isLate) this.why = 'drained';
      else await this.toEnd();
    } catch (error) {
      keeper.abandon();
      throw error;
    }
    await keeper.end();
    if (written === null) throw tooLate(found.path);
    return written;
  }

  /** Ends the work. The first call's reason is the one that counts. */
  stop(why: Stop, withinMs = STRONG_STOP_MS): void {
    this.why ??= why;
    this.work.stop(withinMs);
  }

  private async toEnd(): Promise<void> {
    this.lookIn(JOB_OUTPUT_MS);
    try {
      await this.work.run();
    } finally {
      this.isOver = true;
      this.cancelLook();
      this.output.end();
      await this.keep();
    }
  }

  private told(): Readonly<Record<string, string>> {
    const { found, claim } = this.taken;
    return {
      WN_TOKEN: String(claim.claim.token),
      WN_TASK: found.path,
      WN_JOB: this.job.name,
      WN_ATTEMPT: String(this.job.attempt),
    };
  }

  /**
   * Stores output regularly. Once the output exceeds its limit, each time rewrites the text's end,
   * so the pauses double.
   */
  private lookIn(delayMs: number): void {
    if (this.isOver) return;
    this.cancelLook = this.worker.context.clock.after(delayMs, () => {
      void this.keep().then(() => this.lookIn(this.output.isFull ? 2 * delayMs : delayMs));
    });
  }

  /** Stores new output. A failure ends nothing, since the next call stores that output, too. */
  private async keep(): Promise<void> {
    const text = this.output.text();
    if (text === this.kept) return;
    const { worker, taken } = this;
    const kept = await worker.live
      .commit(() => keepOutput(worker.repository.own, taken.found, this.keptIn, text))
      .catch(rethrowIfBug);
    if (kept instanceof WnError) return;
    this.keptIn = kept;
    this.kept = text;
  }
}

function tooLate(path: string): WnError {
  return new WnError('fenced', `the claim on ${path} was over before its result was written`);
}
