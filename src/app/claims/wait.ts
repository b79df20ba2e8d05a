/**
 * `wn claim --wait`: waits in the group's queue, and claims at its turn. A storage and an earlier
 * version of wn keep no queue, and a query has none. The waiter then tries again after each decision,
 * and is a little quicker for each turn that it has lost.
 */
import type { ClaimWaiter, QueuePlace } from '../../consensus/driver/decider.js';
import { toHex } from '../../core/bytes.js';
import { hasCode, rethrowIfBug, hasReason } from '../../core/errors.js';
import { isRetryable, requestedPauseMs, sleep } from '../../core/retry.js';
import { nodeAt } from '../../tree/commit/workCopy.js';
import type { ConsensusClient } from '../group/client.js';
import { claimOn } from '../group/requests/claimsHere.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import {
  claimNext,
  claimPath,
  renewClaim,
  type ClaimOptions,
  type ClaimResult,
  claimNode,
} from './claims.js';
import { isLastingRefusal } from '../remotes/decidingStorage.js';
import { isTaskDone } from '../results/findFiles.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import type { NodeId } from '../../core/model/ids.js';

/**
 * The longest sleep. A waiter doesn't hear of new tasks, which are ordinary commits, nor of anything
 * while its voter is cut off from the others.
 */
const ASK_AGAIN_MS = 10_000;
/** A new waiter pauses this long after it wakes. Each turn that it loses shortens the pause. */
const FIRST_PAUSE_MS = 200;
const PAUSE_STEP_MS = 15;
/** The pause after the group couldn't be reached. */
const RETRY_MS = 1_000;
/** The pause after a turn that somebody outside the queue has taken. */
const OVERTAKEN_MS = 100;
/** A claim is renewed at once if questions have taken more than this share of its lease. */
const TYPING_SHARE_MAX = 0.25;

/**
 * Claims a file, or the next match of a query, and waits up to `waitMs` for it. `sinceMs` is the
 * monotonic time from which the lease counts.
 */
export function claimTask(
  group: ConsensusClient,
  task:
    | { readonly path: string }
    | { readonly node: NodeId }
    | { readonly query: readonly string[] },
  options: ClaimOptions & { readonly waitMs: number },
): Promise<{ readonly claimed: ClaimResult; readonly sinceMs: number }> {
  const warned = new Set<string>();
  const warn = async (text: UserText): Promise<void> => {
    if (warned.size < warned.add(printText(text)).size) await options.warn?.(text);
  };
  const { context } = group;
  const { replica } = group.repository;
  const node = 'query' in task ? null : 'node' in task ? task.node : nodeAt(replica, task.path);
  const watch: ClaimWatch = {
    holder: node === null ? null : () => claimOn(replica, node)?.entry,
    get isPolled() {
      return replica.strong.storage !== null;
    },
    waitInQueue: async (waiter, waitMs, signal) =>
      node === null
        ? null
        : group.waitInQueue({ node, ...waiter }, waitMs, signal).catch(nullIfNoQueue),
    waitForEntry: (waitMs, signal) => group.waitForEntry(waitMs, signal),
    refresh: () => group.refresh(options.timeoutMs),
  };
  return claimWhenFree(context, watch, options.waitMs, async (resendMs) => {
    let sinceMs = context.clock.monotonicMs();
    const askedBeforeMs = context.terminal?.questionMs ?? 0;
    const terms = { ...options, resendMs, warn };
    let claimed = await ('path' in task
      ? claimPath(group, task.path, terms)
      : 'node' in task
        ? claimNode(group, task.node, terms)
        : claimNext(group, task.query, terms));
    // The lease counts from before the request, so the user's typing at a login may have used it up.
    if ((context.terminal?.questionMs ?? 0) - askedBeforeMs > options.leaseMs * TYPING_SHARE_MAX) {
      sinceMs = context.clock.monotonicMs();
      claimed = { ...claimed, ...(await renewClaim(group, claimed.token, options)) };
    }
    // Claiming fetched the group's latest decisions, which may show that the task is already done.
    if ('path' in task && isTaskDone(group.repository, claimed.path)) {
      const argument = workspacePath(claimed.path);
      await warn(say`${claimed.path} is done already; to give it up: ${wn('release', [argument])}`);
    }
    return { claimed, sinceMs };
  });
}

/** How a waiter hears of the group's decisions. */
export interface ClaimWatch {
  /** The entry that made the claim in the way. Null for a query, which may match after any decision. */
  readonly holder: (() => number | undefined) | null;
  /** True if a storage decides. */
  readonly isPolled: boolean;
  /** See `Decider.waitInQueue`. */
  waitInQueue(
    waiter: Omit<ClaimWaiter, 'node'>,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<QueuePlace | null>;
  waitForEntry(waitMs: number, signal: AbortSignal): Promise<void>;
  /** Brings `holder` up to date. */
  refresh(): Promise<void>;
}

/**
 * Calls `claim` until it no longer fails because the task is taken or the group is away. `claim`
 * gets the time that is left. Throws its last error when the time is over, or `interrupted`.
 */
export async function claimWhenFree<T>(
  { clock, rng, interruption: { signal } }: Context,
  watch: ClaimWatch,
  waitMs: number,
  claim: (leftMs: number) => Promise<T>,
): Promise<T> {
  const { holder } = watch;
  const untilMs = clock.monotonicMs() + waitMs;
  const leftMs = (): number => Math.max(0, untilMs - clock.monotonicMs());
  const pause = (ms: number): Promise<void> => sleep(clock, Math.min(leftMs(), ms), signal);
  const waiter = { id: waitMs > 0 ? toHex(rng.bytes(8)) : '', rank: null as number | null };
  /** Returns false if there is no queue. */
  const waitInQueue = async (): Promise<boolean> => {
    for (let hasMissed = false; leftMs() > 0 && !signal.aborted;) {
      if (holder === null || watch.isPolled) return false;
      const callMs = Math.min(leftMs(), ASK_AGAIN_MS);
      const place = await watch.waitInQueue({ ...waiter, leftMs: leftMs() }, callMs, signal);
      if (place === null && (hasMissed || signal.aborted || leftMs() === 0)) return false;
      hasMissed = place === null;
      waiter.rank = place?.rank ?? waiter.rank;
      if (place?.isTurn === true) break;
      // A voter that fails looks like one without a queue. A refresh waits for a working leader.
      if (hasMissed) await watch.refresh().catch(rethrowIfGroupAway);
    }
    return true;
  };
  let turnsLost = 0;
  const sleepUntilNews = async (): Promise<void> => {
    const before = holder?.();
    // A storage's decider chooses the pause by itself.
    const mostMs = watch.isPolled ? Infinity : ASK_AGAIN_MS;
    await watch.waitForEntry(Math.min(leftMs(), mostMs), signal);
    await pause(Math.max(0, FIRST_PAUSE_MS - PAUSE_STEP_MS * turnsLost));
    // The claim for a query begins with a refresh of its own, and storages count requests.
    if (holder !== null && !signal.aborted) await watch.refresh();
    if (holder === null || holder() !== before) turnsLost += 1;
  };
  const waitForTurn = async (): Promise<void> => {
    if (holder === null) return sleepUntilNews();
    while (holder() !== undefined && leftMs() > 0 && !signal.aborted) {
      await sleepUntilNews();
      if (waiter.rank !== null && (await waitInQueue())) return;
    }
  };
  const waitAfterFailure = (error: unknown): Promise<void> => {
    const requestedMs = requestedPauseMs(error);
    if (!isRetryable(error) || isLastingRefusal(error) || requestedMs > leftMs()) throw error;
    return pause(Math.max(RETRY_MS, requestedMs));
  };
  for (;;) {
    let isQueued = false;
    try {
      isQueued = await waitInQueue();
      if (signal.aborted) throw interruptedError();
      return await claim(leftMs());
    } catch (error) {
      if (leftMs() === 0 || !(isTaken(error) || isGroupAway(error))) throw error;
      if (!isTaken(error)) await waitAfterFailure(error);
      else await (isQueued ? pause(OVERTAKEN_MS) : waitForTurn().catch(waitAfterFailure));
    }
    if (signal.aborted) throw interruptedError();
  }
}

/** The claim itself reports a failure that lasts. */
export function nullIfNoQueue(error: unknown): null {
  rethrowIfBug(error);
  return null;
}

function rethrowIfGroupAway(error: unknown): void {
  if (isGroupAway(rethrowIfBug(error))) throw error;
}

function isTaken(error: unknown): boolean {
  return hasCode(error, 'condition_not_met') || hasReason(error, 'claimed');
}

/** Leaves out `unknown_outcome`: that claim may have been granted, so a second one must not follow. */
function isGroupAway(error: unknown): boolean {
  return hasCode(error, 'no_quorum', 'busy');
}
