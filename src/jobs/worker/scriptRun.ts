/**
 * Runs a script from its last recorded step. The engine runs the code. This class carries out the
 * steps that the script asks for, and records each outcome before the script can act on it.
 */
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { asValue } from '../../core/encoding/value.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import {
  isWasmPath,
  type Engine,
  type Execution,
  type Step,
  type ExecutionState,
  type ModuleOutputFile,
  type Program,
} from '../engine/engine.js';
import {
  changesForScriptEnd,
  type Job,
  type ScriptRunOutcome,
  type StopReason,
} from '../model/job.js';
import { JOB_RESULT_CHARS_MAX, JOB_STEP_CHARS_MAX, JOB_STEPS_MAX } from '../model/limits.js';
import type {
  StepRequest,
  EndedStep,
  StepHistoryEvent,
  StepError,
  StepHistory,
} from '../model/record.js';
import { fromJson } from '../../tree/fields/field.js';
import { toWnError } from '../../app/workspace/failure.js';
import type { ClaimedJob, JobEnvAndOutput, JobRunner } from './attempt.js';
import { toStrongWrites } from '../client/transitions.js';
import type { WorkerContext } from './workerContext.js';
import { loadProgram } from '../client/program.js';
import { emptyStepHistory, StepRecorder, loadStepHistory } from '../client/recorder.js';
import { commitModuleOutputs } from './outputFiles.js';
import {
  toStepError,
  isReadingStep,
  isStepSafeToRepeat,
  findStepHandler,
  needsCurrentCopy,
  printedLine,
  type StepContext,
} from './steps.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import { OpenWaits } from './openWaits.js';
import { MaskedData, toShownText } from './stepArguments.js';
import { clearAnswer, waitOutcomeIfOver, beginWait } from './waits.js';

/** If a script only waits, and for longer than this, the worker suspends it to free its slot. */
const PARK_AFTER_MS = 1_000;
/**
 * Interval for checking waits even if no file has changed, since a query can depend on the time.
 */
const RECHECK_WAITS_MS = 1_000;

/** A step that runs this long is recorded as begun, so that `wn job show` lists it. */
const SLOW_STEP_MS = 5_000;

/** Keeps a worker from taking a job again and again that it can't run. */
const TRY_AGAIN_MS = 2_000;

export interface ScriptRunOptions extends JobEnvAndOutput {
  readonly engine: Engine;
  readonly timeoutMs: number;
  /** Called with each step that has ended. */
  readonly onStepEnd: (call: string, ms: number) => void;
}

export class ScriptRun implements JobRunner {
  private readonly stopping = new AbortController();
  private readonly running = new Map<number, Promise<void>>();
  /** The running steps that the record lacks, oldest first. */
  private readonly unrecorded = new Map<number, StepRequest>();
  private readonly waiting = new OpenWaits();
  /** Outcomes that the script hasn't seen. */
  private ended: EndedStep[] = [];
  /**
   * Events to record with the next request to the group. Losing them only repeats harmless steps.
   */
  private unwritten: StepHistoryEvent[] = [];
  /** The prints of the script's last turn that aren't in the output yet. */
  private unprinted = new Set<Step['args']>();
  /** True if the script was stopped for another worker to resume it. */
  private isHandedOver = false;
  private recorder: StepRecorder | null = null;
  private program: Program | null = null;
  /** The question that the job's file shows. */
  private question: string | null;
  private lost: number;
  private end = HANDED_OVER;
  private readonly wakeUp: WakeableSleep;

  constructor(
    private readonly worker: WorkerContext,
    private readonly claimedJob: ClaimedJob,
    private readonly options: ScriptRunOptions,
  ) {
    const { job } = claimedJob.found;
    this.question = job.wake?.question ?? null;
    this.lost = job.lost;
    this.wakeUp = new WakeableSleep(worker.context.clock);
  }

  private get job(): Job {
    return this.claimedJob.found.job;
  }

  private nowMs(): number {
    return this.worker.context.clock.wallMs();
  }

  /** Aborts the running commands and HTTP requests, without recording outcomes for them. */
  stop(withinMs: number, reason?: StopReason): void {
    this.isHandedOver ||= reason === 'drained' || reason === 'lost';
    this.stopping.abort(withinMs);
    this.wakeUp.ring();
  }

  async run(): Promise<void> {
    try {
      this.end = await this.runToEnd();
    } catch (error) {
      const { code, message } = rethrowIfBug(error);
      // Gives the job back if no engine answers or its module is missing. Another worker may have both.
      if (code === 'unreachable')
        this.end = { end: 'waits', dueMs: this.nowMs() + TRY_AGAIN_MS, wake: NOTHING };
      else if (code === 'invalid') this.end = failed(message, true);
      else throw error;
    }
  }

  async changes(stop: StopReason | null, printed: number): ReturnType<JobRunner['changes']> {
    const { job, question } = this;
    const withQuestion = { ...job, wake: { ...NOTHING, ...job.wake, question } };
    const changes = changesForScriptEnd(withQuestion, this.end, { stop, printed }, this.nowMs());
    return { changes, more: (await this.recorder?.appendExceptLast(this.unwritten)) ?? [] };
  }

  private async runToEnd(): Promise<ScriptRunOutcome> {
    const { group, repository, live } = this.worker;
    const { found, claim, isFresh, sinceWallMs } = this.claimedJob;
    const { replica } = repository;
    const { token, entry } = claim.claim;
    const record = isFresh
      ? emptyStepHistory(sinceWallMs, entry)
      : (found.offered?.record ?? (await loadStepHistory(group, found)));
    const { timeoutMs, limitTime, engine } = this.options;
    this.recorder = new StepRecorder(group, { ...found, token, timeoutMs }, record.last);
    const cancelTimeout = limitTime(this.deadlineMs(record) - this.nowMs());
    const unsubscribe = live.subscribe(() => {
      if (this.waiting.size > 0) this.wakeUp.ring();
    });
    let execution: Execution | null = null;
    try {
      if (this.stopping.signal.aborted) return HANDED_OVER;
      const program = found.offered?.program ?? loadProgram(replica, found.node, this.job);
      this.program = program;
      const seed = `${this.job.id}/${this.job.attempt}`;
      const start = { program, seed, startMs: record.beginMs, records: record.ended };
      execution = await engine.start(start, this.stopping.signal);
      return await this.turns(execution, record);
    } finally {
      cancelTimeout();
      unsubscribe();
      this.stop(CLAIM_COMMAND_STOP_GRACE_MS);
      // The next attempt must not start while a command of this one still runs.
      await Promise.all(this.running.values());
      // No record has these prints, so a worker that resumes the script prints them itself.
      if (!this.isHandedOver)
        for (const args of this.unprinted) this.options.print(printedLine(args));
      await execution?.close();
    }
  }

  /** The time at which the attempt takes too long. The time that the script waited counts, too. */
  private deadlineMs({ beginMs }: StepHistory): number {
    return beginMs + (this.job.timeoutMs ?? Infinity);
  }

  private async turns(execution: Execution, record: StepHistory): Promise<ScriptRunOutcome> {
    const draining = this.worker.context.interruption.signal;
    let turn = execution.first;
    for (;;) {
      this.unprinted = new Set(printsOf(turn));
      if (turn.state !== 'waits') return this.endOf(turn);
      if (this.stopping.signal.aborted) return HANDED_OVER;
      this.waiting.abandon(turn.abandoned ?? []);
      await this.begin(turn.steps, record);
      // Prints have no result, so the script can continue before they are recorded.
      const printed = this.ended.filter(({ call }) => call === 'log');
      if (printed.length > 0) {
        this.ended = this.ended.filter(({ call }) => call !== 'log');
        this.unwritten.push(...printed.map((ended) => ({ ended })));
        turn = await execution.next(printed);
        continue;
      }
      const end = await this.outcome(record);
      if (end !== null) return end;
      const seen = this.ended.splice(0);
      if (!draining.aborted && this.mayRecordLater(seen)) {
        this.unwritten.push(...seen.map((ended) => ({ ended })));
        turn = await execution.next(seen);
        // If the script returns now, the record shares the request for its result.
        if (turn.state !== 'done') await this.append([]);
        continue;
      }
      await this.append(seen.map((ended) => ({ ended })));
      if (draining.aborted) {
        await Promise.all(this.running.values());
        await this.append(this.ended.splice(0).map((ended) => ({ ended })));
        return HANDED_OVER;
      }
      // The signal only interrupts a program that computes, so it must not begin to compute now.
      if (this.stopping.signal.aborted) return HANDED_OVER;
      turn = await execution.next(seen);
    }
  }

  /**
   * True if the script may see these outcomes before they are recorded. A crash then only repeats
   * reading, because a script has no effect until its next step. A module may compute for an hour.
   */
  private mayRecordLater(seen: readonly EndedStep[]): boolean {
    const isModule = isWasmPath(this.job.script?.name ?? '');
    return !isModule && this.lost === 0 && seen.every(isReadingStep);
  }

  private async endOf(
    turn: Exclude<ExecutionState, { readonly state: 'waits' }>,
  ): Promise<ScriptRunOutcome> {
    // A script may end before the steps that it didn't wait for.
    while (this.running.size > 0) await this.sleep(Infinity);
    this.unwritten.push(...this.ended.splice(0).map((ended) => ({ ended })));
    switch (turn.state) {
      case 'done': {
        const text = JSON.stringify(turn.result ?? null);
        if (text.length > JOB_RESULT_CHARS_MAX) return failed('its result is too large', true);
        await this.keepFiles(turn.files ?? []);
        return succeeded(turn.result);
      }
      case 'failed': {
        const reason = toShownText(`${turn.error.name}: ${turn.error.message}`);
        return { end: 'failed', reason, final: false, exit: turn.exit };
      }
      case 'diverged': {
        const { step, recorded, asked } = turn;
        const reason = `diverged at step ${step}: recorded ${recorded}, but it asked for ${asked}`;
        return failed(reason, true);
      }
    }
  }

  /** Commits what a module has written, unless the job was stopped meanwhile. */
  private async keepFiles(files: readonly ModuleOutputFile[]): Promise<void> {
    if (this.program === null || this.stopping.signal.aborted) return;
    const paths = await commitModuleOutputs(
      this.worker,
      this.claimedJob.found,
      this.program,
      files,
    );
    for (const path of paths) this.options.print(Buffer.from(`wn: committed ${path}\n`));
  }

  // Steps

  private async begin(steps: readonly Step[], record: StepHistory): Promise<void> {
    const fromMs = this.nowMs();
    const asked = steps.map(({ step, call, args }): StepRequest => ({
      ...{ step, call, args },
      fromMs: record.begun.get(step)?.fromMs ?? fromMs,
    }));
    for (const { step, args } of asked) {
      if (step > JOB_STEPS_MAX) throw new WnError('invalid', `more than ${JOB_STEPS_MAX} steps`);
      if (JSON.stringify(args).length <= JOB_STEP_CHARS_MAX / 2) continue;
      throw new WnError('invalid', `the arguments of step ${step} are too large to be recorded`);
    }
    // A step that can't be repeated is recorded before it begins.
    const unrepeatable = asked.filter(
      (one) => !isStepSafeToRepeat(one) && !record.begun.has(one.step),
    );
    if (unrepeatable.length > 0) await this.append(unrepeatable.map((begun) => ({ begun })));
    for (const one of asked) {
      if (this.stopping.signal.aborted) return;
      const wasInterrupted = !isStepSafeToRepeat(one) && record.begun.has(one.step);
      if (wasInterrupted) this.settle(one, { error: interrupted(one) });
      else await this.beginOne(one, record);
    }
  }

  private async beginOne(asked: StepRequest, record: StepHistory): Promise<void> {
    const { call, args, step } = asked;
    const action = findStepHandler(call);
    if (action !== null) {
      const perform = async (): Promise<unknown> => {
        if (needsCurrentCopy(asked, [this.options.env, this.worker.context.env]))
          await this.worker.catchUp().catch(rethrowIfBug);
        if (call === 'run') await this.options.writeJobFile();
        // The claim may have ended during the fetch, and another worker may run this step by now.
        if (this.stopping.signal.aborted) return null;
        this.unprinted.delete(args);
        return action(this.stepContext(step), args);
      };
      const done = perform().then(
        (result) => this.settle(asked, { result: result ?? null }),
        (error: unknown) => this.settle(asked, { error: toStepError(error) }),
      );
      this.running.set(step, done);
      if (isStepSafeToRepeat(asked) && !record.begun.has(step)) this.unrecorded.set(step, asked);
      // A `log` step ends immediately, so its outcome is ready for the caller.
      if (call === 'log') await done;
      return;
    }
    try {
      const begun = record.begun.get(step);
      const waiting = await beginWait(this.worker, this.claimedJob.found, asked, begun);
      if (waiting === null) throw new WnError('invalid', `there is no job.${call}`);
      this.waiting.set(step, waiting);
      if (begun !== undefined) return;
      const dueMs = waiting.for.kind === 'time' ? { dueMs: waiting.for.dueMs } : {};
      this.unwritten.push({ begun: { ...asked, ...dueMs } });
    } catch (error) {
      this.settle(asked, { error: toStepError(error) });
    }
  }

  private stepContext(step: number): StepContext {
    const { id, attempt } = this.job;
    return {
      worker: this.worker,
      node: this.claimedJob.found.node,
      env: this.options.env,
      stepKey: `${id}-${attempt}-${step}`,
      print: this.options.print,
      signal: this.stopping.signal,
    };
  }

  private settle(asked: StepRequest, outcome: Pick<EndedStep, 'result' | 'error'>): void {
    this.running.delete(asked.step);
    this.unrecorded.delete(asked.step);
    this.waiting.delete(asked.step);
    this.wakeUp.ring();
    // Records no outcome for an aborted step, so that the next worker sees it as unfinished.
    if (this.stopping.signal.aborted) return;
    const ended: EndedStep = { ...asked, timeMs: this.nowMs(), ...outcome, ...masksOf(outcome) };
    const isTooLarge = JSON.stringify(ended).length > JOB_STEP_CHARS_MAX;
    this.options.onStepEnd(asked.call, ended.timeMs - ended.fromMs);
    this.ended.push(isTooLarge ? { ...asked, timeMs: ended.timeMs, error: TOO_LARGE } : ended);
  }

  // Waiting

  /**
   * Waits for any step to end, and returns null. If the script must be suspended or has failed
   * instead, returns how this run ends.
   */
  private async outcome(record: StepHistory): Promise<ScriptRunOutcome | null> {
    for (;;) {
      const nowMs = this.nowMs();
      await this.checkWaits();
      if (this.stopping.signal.aborted) return HANDED_OVER;
      if (this.ended.length > 0) return null;
      if (this.running.size === 0 && this.waiting.size === 0) {
        return failed('it waits for something that no step will bring', false);
      }
      const dueMs = Math.min(this.deadlineMs(record), this.waiting.dueMs);
      if (this.running.size === 0 && dueMs - nowMs > PARK_AFTER_MS) {
        const wake = this.waiting.wakeCondition();
        return { end: 'waits', dueMs: dueMs === Infinity ? null : dueMs, wake };
      }
      await this.ask();
      if (this.waiting.all().some(({ for: wait }) => wait.kind !== 'time')) {
        // `wn job show` finds the waits of a running script in its record.
        if (this.running.size > 0 && this.unwritten.some((line) => 'begun' in line))
          await this.append([]);
        await this.worker.catchUp(RECHECK_WAITS_MS).catch(rethrowIfBug);
      }
      const recheckMs = Math.min(RECHECK_WAITS_MS, Math.max(1, dueMs - nowMs));
      await this.sleep(this.waiting.size === 0 ? Infinity : recheckMs);
    }
  }

  /** Sleeps until something happens, or records the running steps once one of them is slow. */
  private async sleep(maxMs: number): Promise<void> {
    const [oldest] = this.stopping.signal.aborted ? [] : this.unrecorded.values();
    const leftMs = (oldest?.fromMs ?? Infinity) + SLOW_STEP_MS - this.nowMs();
    if (leftMs > 0) return this.wakeUp.sleep(Math.min(maxMs, leftMs));
    for (const begun of this.unrecorded.values()) this.unwritten.push({ begun });
    this.unrecorded.clear();
    // Unlike `append`, this keeps the count of lost workers: the script has made no progress.
    await this.worker.leases.renewWith(this.claimedJob.claim.claim.token, async (renewal) =>
      this.recorder?.append(this.unwritten, [renewal]),
    );
    this.unwritten = [];
  }

  private async checkWaits(): Promise<void> {
    // Only one open question gets the answer, even if another has the same text.
    const shown = this.waiting.asks().find((ask) => ask.question === this.question);
    for (const waiting of this.waiting.all()) {
      const question = waiting.request.step === shown?.step ? this.question : null;
      try {
        const outcome = await this.worker.live.read(() =>
          waitOutcomeIfOver(this.worker, this.claimedJob.found, waiting, question),
        );
        if (outcome !== null) this.settle(waiting.request, outcome);
      } catch (error) {
        this.settle(waiting.request, { error: toStepError(error) });
      }
    }
  }

  /**
   * Writes the script's open question to the job's file, so users can answer while other steps run.
   * An abandoned question stays until the script is suspended or asks another. The script may send a
   * reminder and wait again, and asking again would discard an answer that is on its way.
   */
  private async ask(): Promise<void> {
    const { question } = this.waiting;
    if (question === null || question === this.question) return;
    this.question = question;
    await this.recorder?.write(toStrongWrites(this.claimedJob.found.node, { question }));
  }

  // Recording

  private async append(lines: readonly StepHistoryEvent[]): Promise<void> {
    const answered = lines.some((line) => 'ended' in line && line.ended.call === 'ask');
    const { node } = this.claimedJob.found;
    const changes = {
      // The next question needs a new answer.
      ...(answered && { question: null }),
      // The script has made progress, so earlier lost workers no longer count towards quarantine.
      ...(this.lost > 0 && { lost: null }),
    };
    await this.recorder?.append([...this.unwritten, ...lines], toStrongWrites(node, changes));
    this.unwritten = [];
    this.lost = 0;
    if (!answered) return;
    this.question = null;
    await clearAnswer(this.worker, node);
  }
}

const NOTHING = { question: null, files: [], jobs: {} };
const HANDED_OVER: ScriptRunOutcome = { end: 'waits', dueMs: null, wake: NOTHING };

const TOO_LARGE: StepError = {
  name: 'TooLarge',
  message: 'the result is too large to be recorded; write it to a file instead',
};

function masksOf({
  result,
  error,
}: Pick<EndedStep, 'result' | 'error'>): Pick<EndedStep, 'masked'> {
  const data = error ?? result;
  const entries = typeof data === 'object' ? Object.entries(data ?? {}) : [];
  const masked = entries.flatMap(([name, value]) => (value instanceof MaskedData ? name : []));
  return masked.length === 0 ? {} : { masked };
}

function printsOf(turn: ExecutionState): readonly Step['args'][] {
  if (turn.state === 'failed') return turn.prints ?? [];
  if (turn.state !== 'waits') return [];
  return turn.steps.filter(({ call }) => call === 'log').map(({ args }) => args);
}

/** Fails for a result that no field can hold. The group would refuse it, and the job wouldn't end. */
function succeeded(returned: unknown): ScriptRunOutcome {
  try {
    const result = asValue(fromJson(returned));
    encodeCanonical(result);
    return { end: 'done', result };
  } catch (error) {
    return failed(`its result can’t be stored: ${toWnError(error).message}`, true);
  }
}

function failed(reason: string, final: boolean): ScriptRunOutcome {
  return { end: 'failed', reason: toShownText(reason), final };
}

function interrupted({ call }: StepRequest): StepError {
  return {
    name: 'Interrupted',
    message: `the worker was lost during job.${call}, so nobody knows whether it had an effect`,
  };
}
