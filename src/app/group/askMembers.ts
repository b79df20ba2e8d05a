/**
 * Asks reachable members until one answers or the time is over. A request whose outcome is unknown
 * goes to the next member, too: retries are idempotent. If all members fail, tries them again at
 * lengthening intervals, since a restarting member is soon back. `contacts.ts` selects the members.
 */
import { stopReasonOf } from '../../consensus/strong/draws.js';
import { WnError, rethrowIfBug, nextStepOf } from '../../core/errors.js';
import { REDIAL_BACK_OFF } from '../../consensus/limits.js';
import type { Clock, Rng } from '../../core/ports.js';
import {
  backOffMs,
  isDeadLogin,
  isDeviceRefused,
  isLastingLoginFailure,
  isOverloaded,
  isRetryable,
  sleep,
} from '../../core/retry.js';
import { FORKED_LEDGER_HINT, isRefusedRecordsError } from '../../consensus/ledger/stagedAppend.js';
import { firstConnection } from '../../core/firstConnection.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, exceptIn, type UserText } from '../../core/phrase.js';
import { isPeerTooOld } from '../../sync/session/refusal.js';
import { toWnError } from '../workspace/failure.js';
import type { Contact } from './contacts.js';

/** If the best contact hasn't greeted after this time, the others are asked too, one after another. */
const HEAD_START_MS = 700;
const NEXT_CONTACT_MS = 100;

/** What failing over needs of a connection. */
type Closable = Pick<Contact, 'greeted' | 'close'>;
type Dialer<Asked> = (signal: AbortSignal) => Promise<Asked>;

export interface AskMembersOptions<T, Asked = Contact> {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly timeoutMs: number;
  /** Called again for each round, because a sync may bring new members meanwhile. */
  readonly contacts: () => Promise<readonly (readonly Dialer<Asked>[])[]>;
  /** Names of remotes that only keep files, for the message if there is nobody to ask. */
  readonly storages?: readonly string[];
  /** `unwanted` is aborted if the call began before the contact's greeting, and that doesn't come. */
  readonly ask: (contact: Asked, leftMs: number, unwanted: AbortSignal) => Promise<T>;
  /** Called for each contact that fails, if another may be tried. */
  readonly onFailure?: (error: WnError) => void;
}

/**
 * Throws `no_quorum`, `unknown_outcome`, `denied` or `clock`, and at once any error for which
 * asking another member wouldn't help.
 */
export async function askUntilAnswered<T, Asked extends Closable = Contact>(
  options: AskMembersOptions<T, Asked>,
): Promise<T> {
  const { clock, rng, timeoutMs, contacts, storages = [] } = options;
  const deadline = new Deadline(clock, timeoutMs);
  const failures = new Failures();
  for (let rounds = 1; ; rounds++) {
    const tiers = await contacts();
    const left = new Set(tiers.flat());
    failures.isAnyoneKnown ||= left.size > 0;
    for (const tier of tiers) {
      while (tier.some((dialer) => left.has(dialer)) && deadline.leftMs > 0) {
        const answered = await askFirstToGreet(options, tier, { left, deadline, failures });
        if (answered !== null) return answered.answer;
      }
    }
    const { leftMs } = deadline;
    if (!failures.isWorthRetrying || leftMs < REDIAL_BACK_OFF.firstMs)
      throw await failures.toError(storages);
    await sleep(clock, Math.min(backOffMs(REDIAL_BACK_OFF, rounds, rng), leftMs / 2));
  }
}

/** The time for a call. The longest login doesn't count, nor the time to find that one has died. */
class Deadline {
  private readonly untilMs: number;
  private loginMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly timeoutMs: number,
  ) {
    this.untilMs = clock.monotonicMs() + timeoutMs;
  }

  get leftMs(): number {
    return this.untilMs + this.loginMs - this.clock.monotonicMs();
  }

  noteLogin(ms: number): void {
    this.loginMs = Math.min(this.timeoutMs, Math.max(this.loginMs, ms));
  }

  /** Returns a function that cancels the call of `run`. */
  whenOver(run: () => void): () => void {
    const wait = (): (() => void) =>
      this.clock.after(this.leftMs, () => (this.leftMs < 1 ? run() : (cancel = wait())));
    let cancel = wait();
    return () => cancel();
  }
}

interface Round {
  /** The contacts that haven't failed in this round. */
  readonly left: Set<Dialer<unknown>>;
  readonly deadline: Deadline;
  readonly failures: Failures;
}

interface GreetedContact<T> {
  answer(): Promise<T>;
  abandon(): Promise<void>;
}

/** Null if the next contact should be asked. */
async function askFirstToGreet<T, Asked extends Closable>(
  options: AskMembersOptions<T, Asked>,
  tier: readonly Dialer<Asked>[],
  round: Round,
): Promise<{ readonly answer: T } | null> {
  const { clock, onFailure } = options;
  const { left, deadline, failures } = round;
  const beganMs = clock.monotonicMs();
  const fail = (dialer: Dialer<Asked>, error: WnError, wasAsked: boolean): void => {
    left.delete(dialer);
    failures.add(error, wasAsked);
    if (isDeadLogin(error)) deadline.noteLogin(clock.monotonicMs() - beganMs);
    onFailure?.(error);
  };
  const attempts = tier
    .filter((dialer) => left.has(dialer))
    .map((dialer, at) => ({
      dialer,
      delayMs: at === 0 ? 0 : HEAD_START_MS + (at - 1) * NEXT_CONTACT_MS,
      dial: (signal: AbortSignal) =>
        greet(options, round, dialer, signal).catch((error: unknown) => {
          if (!signal.aborted) fail(dialer, rethrowIfBug(error), false);
          throw error;
        }),
    }));
  const late = new AbortController();
  const cancel = deadline.whenOver(() => late.abort());
  const first = await firstConnection(
    clock,
    attempts,
    (spare) => spare.abandon(),
    late.signal,
  ).finally(cancel);
  if ('failures' in first) {
    if (late.signal.aborted) left.clear();
    const lasting = first.failures.find(({ error }) => !isWorthAskingAnother(error));
    if (lasting !== undefined) throw lasting.error;
    return null;
  }
  try {
    return { answer: await first.connection.answer() };
  } catch (error) {
    if (!(error instanceof WnError) || !isWorthAskingAnother(error)) throw error;
    fail(first.attempt.dialer, error, true);
    // Another voter may lack the note on void decisions, and would accept the request.
    if (stopReasonOf(error) !== undefined) {
      left.clear();
      failures.isWorthRetrying = false;
    }
    return null;
  }
}

/** Connects, and resolves with the contact's greeting. If it can, the call leaves before that. */
async function greet<T, Asked extends Closable>(
  { clock, ask }: AskMembersOptions<T, Asked>,
  { left, deadline, failures }: Round,
  dialer: Dialer<Asked>,
  signal: AbortSignal,
): Promise<GreetedContact<T>> {
  const dialledMs = clock.monotonicMs();
  const contact = await dialer(signal);
  deadline.noteLogin(clock.monotonicMs() - dialledMs);
  const unwanted = new AbortController();
  const call = (): Promise<T> => {
    const { leftMs } = deadline;
    return ask(contact, left.size === 1 ? leftMs : leftMs / 2, unwanted.signal);
  };
  const early = contact.greeted && call();
  const failure = early?.then(() => null, toWnError);
  if (failure) failures.ofEarlyCalls.add(failure);
  const abandon = async (): Promise<void> => {
    unwanted.abort();
    await Promise.all([contact.close(), failure]);
  };
  await contact.greeted?.catch(async (error: unknown) => {
    // A contact that refuses the greeting reads nothing after it.
    if (failure && 'refusal' in rethrowIfBug(error).details) failures.ofEarlyCalls.delete(failure);
    await abandon();
    throw error;
  });
  const answer = (): Promise<T> => {
    if (failure) failures.ofEarlyCalls.delete(failure);
    return (early ?? call()).finally(() => contact.close());
  };
  return { answer, abandon };
}

function isWorthAskingAnother(error: WnError): boolean {
  return isRetryable(error) || isDeviceRefused(error) || error.code === 'invalid';
}

function needsRepair(error: WnError): boolean {
  return isLastingLoginFailure(error) || isPeerTooOld(error);
}

class Failures {
  isWorthRetrying = false;
  isAnyoneKnown = false;
  /** A request that left with the greeting may have arrived, even if no greeting came back. */
  readonly ofEarlyCalls = new Set<Promise<WnError | null>>();
  private answer: WnError | null = null;
  private fault: WnError | null = null;

  /** `wasAsked` is true if a member answered with this error, false if it couldn't be reached. */
  add(error: WnError, wasAsked: boolean): void {
    this.isWorthRetrying ||= isRetryable(error) && !needsRepair(error);
    // Users see these errors as they are, unless another member gives a better answer.
    const isConclusive = error.code === 'unknown_outcome' || isDeviceRefused(error);
    if (!wasAsked || !isConclusive) this.fault = error;
    else if (this.answer?.code !== 'unknown_outcome') this.answer = error;
  }

  async toError(storages: readonly string[]): Promise<WnError> {
    for (const error of await Promise.all(this.ofEarlyCalls))
      if (error?.code === 'unknown_outcome') return error;
    if (this.answer !== null) return this.answer;
    if (this.fault?.code === 'denied' && !this.isWorthRetrying) return notAdmitted(this.fault);
    if (this.fault !== null && !this.isWorthRetrying && needsRepair(this.fault))
      return blockedGroup(this.fault);
    return this.isAnyoneKnown ? unreachableGroup(this.fault) : noContacts(storages);
  }
}

/** The error for a copy that knows no member or remote to ask. No retry can help. */
function noContacts(storages: readonly string[]): WnError {
  const [storage] = storages;
  if (storage !== undefined) {
    return new WnError('no_quorum', `no machine can decide this: ${storage} only keeps files`, {
      safe: 'nothing was changed',
      hint: say`to let a Git repository, a bucket or an SFTP folder decide, run this where the workspace was made: ${elsewhere(wn('anchors add', [storage]))}; or add a remote that leads to the consensus group: ${wn('remote add', ['desk', 'me@desk:notes'])}`,
      details: { reason: 'no_decider' },
    });
  }
  return new WnError('no_quorum', 'no remote leads to the consensus group', {
    safe: 'nothing was changed',
    hint: say`add a remote that does: ${wn('remote add', ['NAME', 'ADDRESS'])}; to see who decides: ${wn('anchors status')}`,
  });
}

/**
 * Every remote answered, and none admitted this device. Waiting won't help, because the device
 * lacks a right.
 */
function notAdmitted(cause: WnError): WnError {
  const { message, hint = say`ask a member for a right: ${wn('request')}`, details } = cause;
  return new WnError('denied', message, {
    safe: 'nothing was changed',
    hint,
    details,
    cause,
  });
}

/** Every way to the group has a failed login, or too old a `wn`. `details` keep a waiter from trying again. */
function blockedGroup(cause: WnError): WnError {
  const options = { safe: 'nothing was changed', hint: nextStepOf(cause), details: cause.details };
  return new WnError('no_quorum', UNREACHABLE + cause.message, { ...options, cause });
}

/** The error for a group that can't be reached. `cause` is null if nobody answered in time. */
function unreachableGroup(cause: WnError | null): WnError {
  const why = cause === null ? 'no voter answered in time' : whyUnreachable(cause);
  const wait = cause !== null && isOverloaded(cause) ? IF_BUSY : IF_SILENT;
  const last = cause !== null && isRefusedRecordsError(cause) ? say`; ${FORKED_LEDGER_HINT}` : wait;
  return new WnError('no_quorum', UNREACHABLE + why, {
    safe: 'nothing was changed',
    hint: say`try again later, and make ordinary commits meanwhile${last}`,
    ...(cause !== null && { cause }),
  });
}

const UNREACHABLE = 'the consensus group can’t be reached: ';

/** A gateway is a peer, and sends only its text. That already says that the group can't be reached. */
function whyUnreachable({ message }: WnError): string {
  return message.replace(UNREACHABLE, '');
}
/** For `wn job submit`, that flag limits the job's attempts. */
const aboutTimeout = (text: string): UserText => exceptIn('job submit', `; ${text}: --timeout 60s`);
const IF_BUSY = aboutTimeout('to wait longer for a turn');
/** Offers no recovery, which may drop decisions: silence doesn't show that a voter is lost. */
export const IF_SILENT = say`${aboutTimeout('on a slow link, wait longer')}; to see who answers: ${wn('anchors status')}`;
