/**
 * Asks reachable members until one answers or the time is over. A request whose outcome is unknown
 * goes to the next member, too: retries are idempotent. If all members fail, tries them again at
 * lengthening intervals, since a restarting member is soon back. `contacts.ts` selects the members.
 */
import { WnError } from '../../core/errors.js';
import { REDIAL } from '../../consensus/limits.js';
import type { Clock, Rng } from '../../core/ports.js';
import { backOffMs, isDeviceRefused, isRetryable, sleep } from '../../core/retry.js';
import type { DeciderConnection } from '../../consensus/driver/decider.js';
import { IF_FORKED, isRefusedRecords } from '../../consensus/ledger/step.js';
import type { PooledConnection } from './pooledConnection.js';
import { dialAll, type Dialer, type DialResult } from './connectMembers.js';

export interface AskOptions<T> {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly timeoutMs: number;
  /**
   * The members that are known now, in groups. A group's turn comes once all before it have failed.
   */
  readonly ends: () => Promise<readonly (readonly Dialer[])[]>;
  /** Names of remotes that only keep files, for the message if there is nobody to ask. */
  readonly storages?: readonly string[];
  readonly ask: (end: DeciderConnection, leftMs: number) => Promise<T>;
  /** Its line is tried first, and it gets the one that has answered. */
  readonly pool?: PooledConnection | undefined;
}

/**
 * Throws `no_quorum`, `unknown_outcome`, `denied` or `clock`, and errors that no other member could
 * avoid.
 */
export async function askAnyone<T>(questioning: AskOptions<T>): Promise<T> {
  const { clock, rng, timeoutMs, ends, storages = [] } = questioning;
  const untilMs = clock.monotonicMs() + timeoutMs;
  const failures = new Failures();
  const end = questioning.pool?.take() ?? null;
  const quick = end && (await answerOf(questioning, { end, isLast: false }, untilMs, failures));
  if (quick !== null) return quick.answer;
  for (let rounds = 1; ; rounds++) {
    const known = await ends();
    failures.isAnyoneKnown ||= known.some(({ length }) => length > 0);
    for await (const one of dialAll(clock, known, untilMs - clock.monotonicMs())) {
      const answer = await answerOf(questioning, one, untilMs, failures);
      if (answer !== null) return answer.answer;
    }
    const leftMs = untilMs - clock.monotonicMs();
    if (!failures.mayPass || leftMs < REDIAL.firstMs) throw failures.toTell(storages);
    await sleep(clock, Math.min(backOffMs(REDIAL, rounds, rng), leftMs / 2));
  }
}

/** Null if the next member should be asked. */
async function answerOf<T>(
  { clock, ask, pool }: AskOptions<T>,
  one: DialResult,
  untilMs: number,
  failures: Failures,
): Promise<{ readonly answer: T } | null> {
  let keeper: PooledConnection | undefined;
  try {
    if ('error' in one) throw one.error;
    const leftMs = untilMs - clock.monotonicMs();
    const answer = await ask(one.end, one.isLast ? leftMs : leftMs / 2);
    keeper = pool;
    return { answer };
  } catch (error) {
    if (!(error instanceof WnError) || !isWorthAskingAnother(error)) throw error;
    failures.add(error, 'end' in one);
    return null;
  } finally {
    if ('end' in one) await (keeper?.giveBack(one.end) ?? one.end.close());
  }
}

function isWorthAskingAnother(error: WnError): boolean {
  return isRetryable(error) || isDeviceRefused(error) || error.code === 'invalid';
}

class Failures {
  mayPass = false;
  isAnyoneKnown = false;
  private answer: WnError | null = null;
  private fault: WnError | null = null;

  /** `wasAsked` is true if a member answered with this error, false if it couldn't be reached. */
  add(error: WnError, wasAsked: boolean): void {
    this.mayPass ||= isRetryable(error);
    // Users see these errors as they are, unless another member gives a better answer.
    const isConclusive = error.code === 'unknown_outcome' || isDeviceRefused(error);
    if (!wasAsked || !isConclusive) this.fault = error;
    else if (this.answer?.code !== 'unknown_outcome') this.answer = error;
  }

  toTell(storages: readonly string[]): WnError {
    if (this.answer !== null) return this.answer;
    if (this.fault?.code === 'denied' && !this.mayPass) return shutOut(this.fault);
    return this.isAnyoneKnown ? unasked(this.fault) : nobody(storages);
  }
}

/** No retry can help here. */
function nobody(storages: readonly string[]): WnError {
  const [storage] = storages;
  if (storage !== undefined) {
    return new WnError('no_quorum', `no machine can decide this: ${storage} only keeps files`, {
      hint:
        'nothing was changed; make an ordinary commit, or add a remote that leads to the consensus ' +
        `group: wn remote add desk me@desk:notes; ${GONE}`,
    });
  }
  return new WnError('no_quorum', 'no remote leads to the consensus group', {
    hint: `nothing was changed; add a remote that does: wn remote add; ${GONE}`,
  });
}

/**
 * Every remote answered, and none admitted this device. Waiting won't help, because the device
 * lacks a right.
 */
function shutOut(cause: WnError): WnError {
  const { message, hint = 'ask a member for a right: wn request', details } = cause;
  return new WnError('denied', message, { hint: `nothing was changed; ${hint}`, details, cause });
}

/** Without a cause, nobody answered in time. */
function unasked(cause: WnError | null): WnError {
  const why = cause?.message ?? 'no voter answered in time';
  const last = cause !== null && isRefusedRecords(cause) ? IF_FORKED : GONE;
  return new WnError('no_quorum', `the consensus group can’t be reached: ${why}`, {
    hint: `nothing was changed; try again later, and make ordinary commits meanwhile; ${last}`,
    ...(cause !== null && { cause }),
  });
}

const GONE = 'if most voters are lost for good: wn anchors recover';
