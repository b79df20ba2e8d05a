/**
 * Runs one attempt of a job: does its work while the worker's claim holds, stores its output as it
 * comes, and writes the result. The worker can write the result only while it still holds the
 * claim.
 */
import { variablesOfClaim } from '../../app/claims/token.js';
import { wasClaimEndedByThisDevice } from '../../app/group/events.js';
import type { Value } from '../../core/encoding/value.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { toFieldValue, type FieldOrUnset } from '../../tree/fields/field.js';
import { writeAhead } from '../../tree/write/writeAhead.js';
import { cancelDescendants } from '../client/cancel.js';
import { isWasmPath } from '../engine/engine.js';
import {
  cancelsDescendants,
  changesForCommandEnd,
  changesForLateCancel,
  changesForScriptEnd,
  type JobFieldUpdates,
  type Job,
  type StopReason,
} from '../model/job.js';
import { BoundedOutput } from '../model/output.js';
import { claimResult, type LeaseOptions } from '../../app/claims/claims.js';
import type { ActiveClaim } from '../../app/group/requests/claimsHere.js';
import { LeaseKeeper } from '../../app/claims/keeper.js';
import { toStrongWrites, writeResultAndRelease, writeUnderClaim } from '../client/transitions.js';
import { storeOutput, readOutput } from '../client/logs.js';
import type { JobToStart } from './checkOffer.js';
import type { WorkerContext } from './workerContext.js';

/**
 * Interval for committing output while a command runs. It grows once the output exceeds the limit.
 */
const STORE_OUTPUT_MS = 2_000;

/** A job that this worker has claimed. */
export interface ClaimedJob {
  /** The job as it is after the claim. */
  readonly found: JobToStart;
  readonly claim: ActiveClaim;
  /** The fields that the claim's request has written. */
  readonly changes: JobFieldUpdates;
  /** True for a new attempt, false if the worker resumes a script's earlier attempt. */
  readonly isFresh: boolean;
  /**
   * Times from just before the claim was requested, by the monotonic clock and the wall clock. The
   * lease counts from there.
   */
  readonly sinceMs: number;
  readonly sinceWallMs: number;
}

/** Runs the command (`commandRun.ts`) or the script (`scriptRun.ts`) of an attempt. */
export interface JobRunner {
  run(): Promise<void>;
  /** Makes `run` end within this time. */
  stop(withinMs: number, reason: StopReason): void;
  /** The fields to write when the run has ended. `printed` is the length of its output. */
  changes(stop: StopReason | null, printed: number): Promise<FinalWrites>;
}

interface FinalWrites {
  readonly changes: JobFieldUpdates;
  /** Further writes to send in the same request as the result, such as a script's last steps. */
  readonly more: readonly StrongWrite[];
}

export interface JobEnvAndOutput {
  /** Environment variables that tell a command about its job. */
  readonly env: Readonly<Record<string, string>>;
  readonly print: (bytes: Uint8Array) => void;
  /** Stops the attempt after this time, as one that took too long. Returns a function that cancels that. */
  readonly limitTime: (ms: number) => () => void;
  /** Call this before a command starts, because it may read the file at `WN_TASK`. */
  readonly writeJobFile: () => Promise<unknown>;
  /** Returns the entry. Waits while the group is away, and throws `fenced` if the claim has ended. */
  readonly writeFields: (changes: JobFieldUpdates) => Promise<number>;
}

export class Attempt {
  /** True once the command or script has ended, also before the result is written. */
  hasEnded = false;
  readonly found: JobToStart;
  readonly claim: ActiveClaim['claim'];
  private stopReason: StopReason | null = null;
  private readonly jobRun: JobRunner;
  private readonly output: BoundedOutput;
  /** Set if the attempt has failed unstarted, because it would have run on an old file. */
  private outdated: string | null = null;
  private storedText = '';
  private outputNode: NodeId | null = null;
  private cancelStore: () => void = () => undefined;

  constructor(
    private readonly worker: WorkerContext,
    private readonly claimedJob: ClaimedJob,
    private readonly options: LeaseOptions,
    createRun: (environment: JobEnvAndOutput) => JobRunner,
  ) {
    this.found = claimedJob.found;
    this.claim = claimedJob.claim.claim;
    this.output = new BoundedOutput(worker.secretValues);
    // A resumed script appends to the output of its earlier workers.
    const { replica } = worker.repository;
    this.storedText = readOutput(replica, this.job, this.job.attempt);
    this.output.add(Buffer.from(this.storedText));
    const env = { ...this.job.env, ...this.jobVariables() };
    let written: Promise<unknown> | undefined;
    const writeJobFile = (): Promise<unknown> =>
      (written ??= writeOwnJobFile(worker, claimedJob).catch(rethrowIfBug));
    this.jobRun = createRun({
      env,
      writeJobFile,
      writeFields: (changes) => {
        const held = { ...this.found, token: this.claim.token, timeoutMs: options.timeoutMs };
        return writeUnderClaim(worker.group, held, toStrongWrites(held.node, changes));
      },
      print: (bytes) => this.output.add(bytes),
      limitTime: (ms) => this.limitTime(ms),
    });
  }

  get job(): Job {
    return this.found.job;
  }

  /** Returns the result that it wrote. Throws `fenced` if the claim was lost. */
  async run(): Promise<JobFieldUpdates> {
    const { context, repository, leases } = this.worker;
    const { found, claim, sinceMs, sinceWallMs } = this.claimedJob;
    const claimed = { ...claimResult(repository.replica, claim, sinceWallMs), path: found.path };
    const { token, entry } = claim.claim;
    let written: JobFieldUpdates | null = null;
    // The keeper looks in the ledger whether the job's own command has ended the claim.
    const explain = async (error: unknown): Promise<never> => {
      if (rethrowIfBug(error).code === 'fenced') await this.worker.catchUp().catch(rethrowIfBug);
      throw error;
    };
    const giveUp = async (): Promise<void> => {
      written = await this.writeResult().catch(explain);
    };
    const renew = (timeoutMs: number): Promise<number> =>
      leases.renew(token, timeoutMs).catch(explain);
    const held = { ...this.options, claimed, sinceMs };
    const wasEndedHere = () => wasClaimEndedByThisDevice(repository.replica, entry);
    const kept = { giveUp, renew, wasEndedHere };
    const keeper = new LeaseKeeper(context, kept, held, (inMs) => this.stop('lost', inMs));
    try {
      if (keeper.isLate) this.stopReason = 'drained';
      else await this.runToEnd();
    } catch (error) {
      keeper.abandon();
      throw error;
    }
    await keeper.end();
    if (written === null) throw tooLate(found.path);
    return written;
  }

  private async writeResult(): Promise<JobFieldUpdates> {
    const { context, group } = this.worker;
    const { token } = this.claim;
    const { timeoutMs } = this.options;
    const { changes, more } = await this.finalWrites();
    const write = async (result: JobFieldUpdates): Promise<JobFieldUpdates> => {
      // First, so that a retry doesn't run beside the jobs that this attempt submitted.
      if (cancelsDescendants(result)) {
        const reason = `${this.job.name} ${result['state'] === 'cancelled' ? 'was cancelled' : 'took too long'}`;
        // This copy may lack the descendants that other workers have submitted.
        await this.worker.catchUp().catch(rethrowIfBug);
        await cancelDescendants(group, this.job, reason, timeoutMs).catch(rethrowIfBug);
      }
      await writeResultAndRelease(group, { ...this.found, token, timeoutMs }, result, more);
      return result;
    };
    return write(changes).catch((error: unknown) => {
      if (rethrowIfBug(error).code !== 'conflict') throw error;
      return write(changesForLateCancel(this.job, changes, context.clock.wallMs()));
    });
  }

  private finalWrites(): Promise<FinalWrites> {
    const { job, outdated: reason } = this;
    const ending = { stop: this.stopReason, printed: this.storedText.length };
    if (reason === null) return this.jobRun.changes(ending.stop, ending.printed);
    const nowMs = this.worker.context.clock.wallMs();
    const changes =
      job.script === null
        ? changesForCommandEnd(job, { ...ending, exit: null, fault: reason }, nowMs)
        : changesForScriptEnd(job, { end: 'failed', reason, final: false }, ending, nowMs);
    return Promise.resolve({ changes, more: [] });
  }

  /** Stops the command or script. The first reason is kept, except that a cancellation replaces a time-out. */
  stop(stopReason: StopReason, withinMs = CLAIM_COMMAND_STOP_GRACE_MS): void {
    if (this.stopReason === null || (this.stopReason === 'timeout' && stopReason === 'cancelled'))
      this.stopReason = stopReason;
    this.jobRun.stop(withinMs, this.stopReason);
  }

  /** Uses a timer, because a program that computes never gives control back. */
  private limitTime(ms: number): () => void {
    const expire = (): void => this.stop('timeout');
    if (ms <= 0) expire();
    return ms > 0 && ms < Infinity ? this.worker.context.clock.after(ms, expire) : () => undefined;
  }

  private async runToEnd(): Promise<void> {
    this.scheduleStore(STORE_OUTPUT_MS);
    const { at, script } = this.job;
    const { leftovers } = this.worker;
    try {
      if (at === null && !isWasmPath(script?.name ?? ''))
        this.outdated = await leftovers.prepareFolder(this.worker, () => this.stopReason !== null);
      if (this.outdated === null) await this.jobRun.run();
      else this.output.add(Buffer.from(`wn: the job didn’t run, because ${this.outdated}\n`));
    } finally {
      this.hasEnded = true;
      this.cancelStore();
      this.output.end();
      await this.storeNewOutput();
    }
  }

  private jobVariables(): Readonly<Record<string, string>> {
    const { runNumber, at } = this.job;
    return {
      ...variablesOfClaim(this.worker.repository.replica.ws, this.claim.token),
      WN_TASK: this.found.path,
      WN_JOB: this.job.name,
      WN_ATTEMPT: String(this.job.attempt),
      ...(runNumber !== null && { WN_RUN: String(runNumber), WN_REVISION: at!.revision }),
    };
  }

  /**
   * Stores output regularly. Once the output exceeds its limit, each commit rewrites the whole
   * tail, so the pauses double.
   */
  private scheduleStore(delayMs: number): void {
    if (this.hasEnded) return;
    this.cancelStore = this.worker.context.clock.after(delayMs, () => {
      void this.storeNewOutput().then(() =>
        this.scheduleStore(this.output.isFull ? 2 * delayMs : delayMs),
      );
    });
  }

  /**
   * Stores new output. A failure doesn't end the job, since the next call stores that output, too.
   */
  private async storeNewOutput(): Promise<void> {
    const text = this.output.text();
    const { live, repository } = this.worker;
    const { found } = this;
    // No purge would cover a new file with the output of a purged job.
    const isPurged = repository.replica.purges.scope.nodes.has(found.node);
    if (text === this.storedText || isPurged) return;
    const outputNode = await live
      .commit(() =>
        storeOutput(repository.own, found, found.offered?.parent, this.outputNode, text),
      )
      .catch(rethrowIfBug);
    if (outputNode instanceof WnError) return;
    this.outputNode = outputNode;
    this.storedText = text;
  }
}

function tooLate(path: string): WnError {
  return new WnError('fenced', `the claim on ${path} was over before its result was written`);
}

/**
 * Keeps the file at `$WN_TASK` current for a job's commands, although the worker's copy lacks the
 * job. Writes the job's file from its offer and its claim. Fetches the skipped jobs instead if the
 * path isn't free, as when an earlier job had the same name.
 */
async function writeOwnJobFile(
  { live, repository, catchUp }: WorkerContext,
  { found, claim, changes }: ClaimedJob,
): Promise<void> {
  const { own, replica } = repository;
  const values = [...(found.offered?.fields ?? []), ...Object.entries(changes)];
  const fields = new Map(values.map(([name, value]) => [name, toField(value)]));
  const isWritten = await live.write(() =>
    own.transact(
      async (state) =>
        replica.strong.index >= claim.claim.entry ||
        writeAhead(own, state, { node: found.node, path: found.path, fields }),
    ),
  );
  if (!isWritten) await catchUp();
}

function toField(value: Value): FieldOrUnset {
  return value === null ? 'unset' : { crdt: 'register', value: toFieldValue(value) };
}
