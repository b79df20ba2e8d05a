/** Creates a job's next slot, exactly once, despite races and lost answers. */
import { timeLimitClock } from '../../../core/terminal.js';
import { WnError, rethrowIfBug, safeAndNext } from '../../../core/errors.js';
import { CLOCK_AHEAD_MAX_MS } from '../../../core/limits.js';
import {
  backOffMs,
  isRetryable,
  randomBelow,
  requestedPauseMs,
  sleep,
} from '../../../core/retry.js';
import type { Segment } from '../../../sync/storage/segment.js';
import {
  FAILURE_BACK_OFF,
  hadNoEffect,
  RACE_TIMEOUTS_MAX,
  tooBusy,
  unknownOutcome,
  WALL_TIME_STEP_MAX_MS,
} from '../../group/storage/storageDecider.js';
import { isLastingRefusal } from '../../remotes/decidingStorage.js';
import type { Context } from '../../workspace/context.js';
import { interruptedError } from '../../workspace/failure.js';
import type { FollowedSummary } from './followSummary.js';
import type { SealedSlot, SummarisedStorage } from './summarisedStorage.js';
import { SummaryMiss } from './summary.js';

const NAME = 'the storage';
/** A Git host also refuses a push while another one holds the branch's lock, but not for long. */
const REFUSALS_MAX = 3;
const TRIES_MAX = 4;

export interface SlotTime {
  readonly timeMs: number;
  readonly isStorageTime: boolean;
}

/** A slot, and what the command returns if the storage takes it. */
export interface PlannedSlot<Result> {
  readonly segment: Segment;
  readonly result: Result;
}

/**
 * Calls `plan` again after each lost race. Throws `SummaryMiss` only if nothing was stored, and
 * `unknown_outcome` if something may have been.
 */
export async function appendSlot<Result>(
  context: Context,
  storage: SummarisedStorage,
  timeoutMs: number,
  plan: (summary: FollowedSummary, time: SlotTime) => PlannedSlot<Result>,
): Promise<Result> {
  const { rng, interruption } = context;
  const clock = timeLimitClock(context);
  const startMs = clock.monotonicMs();
  for (let races = 0; ; races++) {
    const triedMs = clock.monotonicMs();
    const [slot, result] = await whileStorageFails(context, storage, timeoutMs, async () => {
      const summary = await storage.read();
      const planned = plan(summary, await timeFor(context, storage, summary));
      return [await storage.seal(summary, planned.segment), planned.result] as const;
    });
    if (interruption.signal.aborted) throw interruptedError();
    if (await create(context, storage, timeoutMs, slot)) return result;
    const nowMs = clock.monotonicMs();
    if (nowMs - startMs >= RACE_TIMEOUTS_MAX * timeoutMs) throw tooBusy(NAME);
    const spreadMs = Math.min(timeoutMs / 2, (nowMs - triedMs) * races);
    await sleep(clock, randomBelow(rng, Math.ceil(spreadMs) + 1));
  }
}

/** A copy knows what to do about a clock that seems wrong, and about rights that have ended. */
async function timeFor(
  { clock }: Context,
  storage: SummarisedStorage,
  { base, state }: FollowedSummary,
): Promise<SlotTime> {
  const [theirsMs, oursMs] = [await storage.timeMs(), clock.wallMs()];
  const timeMs = theirsMs ?? oursMs;
  const isPlausible =
    Math.abs(timeMs - oursMs) <= CLOCK_AHEAD_MAX_MS / 2 &&
    timeMs >= state.timeMs - CLOCK_AHEAD_MAX_MS &&
    (theirsMs !== null || timeMs - state.timeMs <= WALL_TIME_STEP_MAX_MS);
  if (!isPlausible) throw new SummaryMiss('the clocks differ');
  if (Math.max(timeMs, oursMs) >= base.untilMs) throw new SummaryMiss('a member’s right has ended');
  return { timeMs, isStorageTime: theirsMs !== null };
}

/** False if another device has the slot. A write that arrives late competes for the same name. */
async function create(
  context: Context,
  storage: SummarisedStorage,
  timeoutMs: number,
  slot: SealedSlot,
): Promise<boolean> {
  let [isSent, mayArrive, refusals] = [false, false, 0];
  const attempt = async (): Promise<boolean> => {
    for (;;) {
      const winner = isSent ? await storage.whoWon(slot) : 'nobody';
      if (winner !== 'nobody') return winner === 'this job';
      if (refusals >= REFUSALS_MAX) throw new SummaryMiss('the storage refuses the slot');
      isSent = true;
      const created = await storage.create(slot).catch(rethrowIfBug);
      if (created === true) return true;
      const isRefused = created instanceof WnError && hadNoEffect(created);
      mayArrive ||= !isRefused;
      if (created === false || isRefused) refusals += 1;
      if (created instanceof WnError) throw created;
    }
  };
  return whileStorageFails(context, storage, timeoutMs, attempt).catch((error: unknown) => {
    const cause =
      error instanceof SummaryMiss
        ? new WnError('unreachable', error.message)
        : rethrowIfBug(error);
    if (cause.code === 'interrupted') throw cause;
    throw mayArrive ? unknownOutcome(NAME, cause) : new SummaryMiss(cause.message);
  });
}

/** Repeats `work` for up to `timeoutMs`. Throws `no_quorum` or `SummaryMiss`. */
async function whileStorageFails<T>(
  { clock, rng, interruption: { signal } }: Context,
  storage: SummarisedStorage,
  timeoutMs: number,
  work: () => Promise<T>,
): Promise<T> {
  let untilMs: number | undefined;
  for (let failures = 1; ; failures++) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof WnError) || error.code === 'interrupted') throw error;
      const { reason } = error.details;
      const isFinal = !isRetryable(error) || (isLastingRefusal(error) && reason !== 'push_refused');
      // Until a summary says that this storage decides, another address may be the better one.
      const mayBeOther =
        storage.stored === null && (failures >= TRIES_MAX || reason === 'no_answer');
      if (isFinal || mayBeOther) throw new SummaryMiss(error.message);
      await storage.disconnect();
      const pauseMs = Math.max(backOffMs(FAILURE_BACK_OFF, failures, rng), requestedPauseMs(error));
      untilMs ??= clock.monotonicMs() + timeoutMs;
      if (clock.monotonicMs() + pauseMs > untilMs) {
        if (storage.stored === null) throw new SummaryMiss(error.message);
        const message = `${NAME} decides, but can’t be reached: ${error.message}`;
        const hint = error.wording.hint ?? safeAndNext('nothing was changed', 'try again later');
        throw new WnError('no_quorum', message, { hint, details: error.details, cause: error });
      }
      await sleep(clock, pauseMs, signal);
      if (signal.aborted) throw interruptedError();
    }
  }
}
