/**
 * Asks reachable members until one answers or the time is over. A request whose outcome is unknown
 * goes to the next member, too: retries are idempotent. If all members fail, tries them again at
 * lengthening intervals, since a restarting member is soon back. `contacts.ts` selects the members.
 */
import { WnError } from '../../core/errors.js';
import { REDIAL_BACK_OFF } from '../../consensus/limits.js';
import type { Clock, Rng } from '../../core/ports.js';
import { backOffMs, isDeviceRefused, isRetryable, sleep } from '../../core/retry.js';
import { FORKED_LEDGER_HINT, isRefusedRecordsError } from '../../consensus/ledger/stagedAppend.js';
import type { PooledConnection } from './pooledConnection.js';
import {
  dialStaggered,
  type Contact,
  type DialerTiers,
  type DialResult,
} from './connectMembers.js';

export interface AskMembersOptions<T> {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly timeoutMs: number;
  /** Called again for each round, because a sync may bring new members meanwhile. */
  readonly contacts: () => Promise<DialerTiers>;
  /** Names of remotes that only keep files, for the message if there is nobody to ask. */
  readonly storages?: readonly string[];
  readonly ask: (connection: Contact, leftMs: number) => Promise<T>;
  /**
   * The pool's open connection is tried first. The connection that answers goes back to the pool.
   */
  readonly pool?: PooledConnection | undefined;
  /** Called for each contact that fails, if another may be tried. */
  readonly onFailure?: (error: WnError) => void;
}

/**
 * Throws `no_quorum`, `unknown_outcome`, `denied` or `clock`, and at once any error for which
 * asking another member wouldn't help.
 */
export async function askUntilAnswered<T>(options: AskMembersOptions<T>): Promise<T> {
  const { clock, rng, timeoutMs, contacts, storages = [] } = options;
  const untilMs = clock.monotonicMs() + timeoutMs;
  const failures = new Failures();
  const connection = options.pool?.take() ?? null;
  const pooled =
    connection && (await askOne(options, { connection, isLast: false }, untilMs, failures));
  if (pooled !== null) return pooled.answer;
  for (let rounds = 1; ; rounds++) {
    const known = await contacts();
    failures.isAnyoneKnown ||= known.some(({ length }) => length > 0);
    for await (const result of dialStaggered(clock, known, untilMs - clock.monotonicMs())) {
      const answer = await askOne(options, result, untilMs, failures);
      if (answer !== null) return answer.answer;
    }
    const leftMs = untilMs - clock.monotonicMs();
    if (!failures.isWorthRetrying || leftMs < REDIAL_BACK_OFF.firstMs)
      throw failures.toError(storages);
    await sleep(clock, Math.min(backOffMs(REDIAL_BACK_OFF, rounds, rng), leftMs / 2));
  }
}

/** Null if the next member should be asked. */
async function askOne<T>(
  { clock, ask, pool, onFailure }: AskMembersOptions<T>,
  result: DialResult,
  untilMs: number,
  failures: Failures,
): Promise<{ readonly answer: T } | null> {
  let returnTo: PooledConnection | undefined;
  try {
    if ('error' in result) throw result.error;
    const leftMs = untilMs - clock.monotonicMs();
    const answer = await ask(result.connection, result.isLast ? leftMs : leftMs / 2);
    returnTo = pool;
    return { answer };
  } catch (error) {
    if (!(error instanceof WnError) || !isWorthAskingAnother(error)) throw error;
    failures.add(error, 'connection' in result);
    onFailure?.(error);
    return null;
  } finally {
    if ('connection' in result)
      await (returnTo?.giveBack(result.connection) ?? result.connection.close());
  }
}

function isWorthAskingAnother(error: WnError): boolean {
  return isRetryable(error) || isDeviceRefused(error) || error.code === 'invalid';
}

class Failures {
  isWorthRetrying = false;
  isAnyoneKnown = false;
  private answer: WnError | null = null;
  private fault: WnError | null = null;

  /** `wasAsked` is true if a member answered with this error, false if it couldn't be reached. */
  add(error: WnError, wasAsked: boolean): void {
    this.isWorthRetrying ||= isRetryable(error);
    // Users see these errors as they are, unless another member gives a better answer.
    const isConclusive = error.code === 'unknown_outcome' || isDeviceRefused(error);
    if (!wasAsked || !isConclusive) this.fault = error;
    else if (this.answer?.code !== 'unknown_outcome') this.answer = error;
  }

  toError(storages: readonly string[]): WnError {
    if (this.answer !== null) return this.answer;
    if (this.fault?.code === 'denied' && !this.isWorthRetrying) return notAdmitted(this.fault);
    return this.isAnyoneKnown ? unreachableGroup(this.fault) : noContacts(storages);
  }
}

/** The error for a copy that knows no member or remote to ask. No retry can help. */
function noContacts(storages: readonly string[]): WnError {
  const [storage] = storages;
  if (storage !== undefined) {
    return new WnError('no_quorum', `no machine can decide this: ${storage} only keeps files`, {
      hint:
        'nothing was changed; to let a Git repository, a bucket or an SFTP folder decide, run this ' +
        `where the workspace was made: wn anchors add ${storage}; or add a remote that leads to the ` +
        'consensus group: wn remote add desk me@desk:notes',
    });
  }
  return new WnError('no_quorum', 'no remote leads to the consensus group', {
    hint: 'nothing was changed; add a remote that does: wn remote add; to see who decides: wn anchors status',
  });
}

/**
 * Every remote answered, and none admitted this device. Waiting won't help, because the device
 * lacks a right.
 */
function notAdmitted(cause: WnError): WnError {
  const { message, hint = 'ask a member for a right: wn request', details } = cause;
  return new WnError('denied', message, { hint: `nothing was changed; ${hint}`, details, cause });
}

/** The error for a group that can't be reached. `cause` is null if nobody answered in time. */
function unreachableGroup(cause: WnError | null): WnError {
  // A gateway's error already has this prefix. Strips it, so that it doesn't appear twice.
  const why = cause?.message.replace(UNREACHABLE, '') ?? 'no voter answered in time';
  const last = cause !== null && isRefusedRecordsError(cause) ? FORKED_LEDGER_HINT : IF_SILENT;
  return new WnError('no_quorum', UNREACHABLE + why, {
    hint: `nothing was changed; try again later, and make ordinary commits meanwhile; ${last}`,
    ...(cause !== null && { cause }),
  });
}

const UNREACHABLE = 'the consensus group can’t be reached: ';
/** Offers no recovery, which may drop decisions: silence doesn't show that a voter is lost. */
const IF_SILENT =
  'on a slow link, wait longer: --timeout 60s; to see who answers: wn anchors status';
