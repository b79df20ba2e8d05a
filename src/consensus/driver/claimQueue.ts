/**
 * The queue of `wn claim --wait`. It only tells a waiter when to ask for the claim. The strong log
 * still decides who gets it, so a lost queue costs fairness, never safety.
 *
 * A waiter gets a rank with its first call, and shows it in each later one. So the waiters rebuild
 * the queue in its old order at a new leader.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Clock } from '../../core/ports.js';
import type { Ledger } from '../ledger/ledger.js';
import { effectsOf } from '../strong/outcome.js';
import type { ClaimWaiter, QueuePlace, WaitForEntryOptions } from './decider.js';

/** A waiter stays in the queue this long after its call was last seen open. */
const HUNG_UP_MS = 4_000;
const RENEW_MS = 1_000;
/** After an answer, a waiter has this long to claim, or to call again. */
const ANSWERED_MS = 10_000;
/** Further waiters get no place, and wait without an order. */
export const QUEUED_WAITERS_MAX = 1_000;

export interface QueuedWaiter {
  readonly node: NodeId;
  readonly id: string;
  readonly rank: number;
  /** The monotonic time at which the waiter counts as gone. */
  readonly untilMs: number;
  /** The ledger's last entry when the waiter got its turn. Null before its turn. */
  readonly turnAfter: number | null;
}

/** Where a queue is kept: in the leader's memory, or in a file of the only voter. */
export interface QueueStore {
  readonly clock: Clock;
  /** False while the waiters of an earlier leader may still be on their way. */
  readonly isComplete: boolean;
  /** Null once this voter no longer keeps the queue. */
  ledger(): Promise<Ledger | null>;
  read(): readonly QueuedWaiter[];
  update(change: (queue: readonly QueuedWaiter[]) => readonly QueuedWaiter[]): Promise<void>;
  waitForEntry(after: number, options: WaitForEntryOptions): Promise<void>;
}

/** Serves one call of `Decider.waitInQueue`. */
export async function serveWaiter(
  store: QueueStore,
  waiter: ClaimWaiter,
  options: WaitForEntryOptions,
): Promise<QueuePlace | null> {
  const { clock } = store;
  const { node, id } = waiter;
  const answerMs = clock.monotonicMs() + (waiter.rank === null ? 0 : options.timeoutMs);
  const givesUpMs = clock.monotonicMs() + waiter.leftMs;
  let { rank } = waiter;
  const stay = async (ledger: Ledger, untilMs: number, isTurn = false): Promise<void> => {
    await store.update((queue) => {
      const others = queue.filter((one) => one.id !== id && isWaiting(one, ledger, clock));
      if (others.length >= QUEUED_WAITERS_MAX) return others;
      rank ??= queue.find((one) => one.id === id)?.rank ?? rankBehind(others, clock);
      return [
        ...others,
        { node, id, rank, untilMs, turnAfter: isTurn ? ledger.head().index : null },
      ];
    });
  };
  for (let renewMs = 0; ;) {
    const ledger = await store.ledger();
    if (ledger === null || options.signal.aborted)
      return rank === null ? null : { rank, isTurn: false };
    const nowMs = clock.monotonicMs();
    if (nowMs >= renewMs) {
      await stay(ledger, nowMs + HUNG_UP_MS);
      renewMs = nowMs + RENEW_MS;
    }
    const queue = store.read();
    const own = queue.find((one) => one.id === id);
    if (own === undefined) return null;
    const isTurn =
      store.isComplete &&
      !ledger.state.nodes.get(node)?.claim &&
      !queue.some((one) => isAhead(one, own) && isWaiting(one, ledger, clock));
    if (isTurn || nowMs >= answerMs) {
      await stay(ledger, Math.min(nowMs + ANSWERED_MS, isTurn ? Infinity : givesUpMs), isTurn);
      return { rank: own.rank, isTurn };
    }
    const timeoutMs = Math.min(answerMs, renewMs) - nowMs;
    await store.waitForEntry(ledger.head().index, { ...options, timeoutMs });
  }
}

/** The time, so that a new leader's ranks follow those of waiters who haven't called it yet. */
function rankBehind(queue: readonly QueuedWaiter[], clock: Clock): number {
  const rank = Math.max(Math.floor(clock.wallMs()), ...queue.map((one) => one.rank + 1));
  return Math.min(rank, Number.MAX_SAFE_INTEGER);
}

function isAhead(one: QueuedWaiter, own: QueuedWaiter): boolean {
  return one.node === own.node && (one.rank === own.rank ? one.id < own.id : one.rank < own.rank);
}

/** A turn ends with the next claim. If that claim was somebody else's, the waiter calls again. */
function isWaiting(
  { node, untilMs, turnAfter }: QueuedWaiter,
  ledger: Ledger,
  clock: Clock,
): boolean {
  const leftMs = untilMs - clock.monotonicMs();
  // A stored time that is too far ahead is from before a restart of the machine.
  if (leftMs <= 0 || leftMs > 2 * ANSWERED_MS) return false;
  if (turnAfter === null) return true;
  for (const { outcome } of ledger.effects(turnAfter))
    if (effectsOf(outcome).some((one) => one.effect === 'claimed' && one.node === node))
      return false;
  return true;
}
