/**
 * The program's one error type. A `WnError` reports a problem outside of our code: bad input, a
 * full disk, a lying peer. It says what happened, what is safe and what to do next. A failed
 * `assert` reports a bug of ours.
 *
 * The exit codes are part of the command line's contract; see docs/reference/cli.md.
 */
import {
  boundTo,
  joinTexts,
  Phrase,
  printText,
  printTextsIn,
  say,
  type Invocation,
  type UserText,
} from './phrase.js';

export const EXIT = {
  done: 0,
  failed: 1,
  usage: 2,
  partly: 3,
  conditionNotMet: 4,
  noRepository: 10,
  busy: 11,
  denied: 12,
  noQuorum: 13,
  conflict: 14,
  unreachable: 15,
  damage: 16,
  interrupted: 130,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Stable machine-readable codes (`error.code` of `--json`), each with its exit code. */
export const EXIT_BY_ERROR_CODE = {
  failed: EXIT.failed,
  internal: EXIT.failed,
  usage: EXIT.usage,
  partly: EXIT.partly,
  mass_change: EXIT.partly,
  secret: EXIT.partly,
  stale_save: EXIT.partly,
  condition_not_met: EXIT.conditionNotMet,
  no_repository: EXIT.noRepository,
  busy: EXIT.busy,
  denied: EXIT.denied,
  no_quorum: EXIT.noQuorum,
  unknown_outcome: EXIT.noQuorum,
  conflict: EXIT.conflict,
  fenced: EXIT.conflict,
  unreachable: EXIT.unreachable,
  damage: EXIT.damage,
  interrupted: EXIT.interrupted,
  // Particular failures that share exit 1.
  not_found: EXIT.failed,
  exists: EXIT.failed,
  invalid: EXIT.failed,
  invalid_ticket: EXIT.failed,
  expired: EXIT.failed,
  unknown_format: EXIT.failed,
  unreadable: EXIT.failed,
  disk_full: EXIT.failed,
  read_only: EXIT.failed,
  too_large: EXIT.failed,
  check_failed: EXIT.failed,
  unsafe_mode: EXIT.failed,
  clock: EXIT.failed,
} as const satisfies Record<string, ExitCode>;

export type ErrorCode = keyof typeof EXIT_BY_ERROR_CODE;

export interface WnErrorOptions {
  /** What to do next, as one sentence or a command. */
  readonly hint?: UserText | undefined;
  /** What the failure has left safe, such as `nothing was changed`. The printed hint begins with it. */
  readonly safe?: string | undefined;
  /** More facts for `--json` (`error.owner`, …). */
  readonly details?: Readonly<Record<string, unknown>>;
  /** A result that accompanies the failure (exit 3, exit 16 of `fsck`). */
  readonly result?: unknown;
  /** The reason in a few words, if the error concerns a single file of the user's. */
  readonly ofPath?: UserText;
  readonly cause?: unknown;
}

/** A failure's words, with the commands in them as values. */
export interface FailureWording {
  readonly message: UserText;
  readonly hint?: UserText | undefined;
}

/** `message` and `hint` are printed as at the workspace's top. To pass them on, use `wording`. */
export class WnError extends Error {
  readonly hint: string | undefined;
  readonly details: Readonly<Record<string, unknown>>;
  readonly result: unknown;
  readonly ofPath: UserText | undefined;
  readonly #wording: FailureWording;

  constructor(
    readonly code: ErrorCode,
    message: UserText,
    options: WnErrorOptions = {},
  ) {
    super(printText(message), options.cause === undefined ? undefined : { cause: options.cause });
    const hint =
      options.safe === undefined ? options.hint : safeAndNext(options.safe, options.hint);
    this.name = 'WnError';
    this.#wording = { message, hint };
    this.hint = hint === undefined ? undefined : printText(hint);
    this.details = options.details ?? {};
    this.result = options.result;
    this.ofPath = options.ofPath;
  }

  get wording(): FailureWording {
    return this.#wording;
  }

  /** The same failure, with its commands printed for this user. */
  printedFor(invocation: Invocation): WnError {
    const { code, details, result, ofPath, cause } = this;
    const { message, ...printed } = printTextsIn({ ...this.#wording, details, result }, invocation);
    const isSame = message === this.message && printed.hint === this.hint;
    if (isSame && printed.details === details && printed.result === result) return this;
    const { wording } = this;
    return new WnError(code, boundTo(wording.message, invocation), {
      ...printed,
      hint: wording.hint && boundTo(wording.hint, invocation),
      cause,
      ...(ofPath !== undefined && { ofPath }),
    });
  }

  get exit(): ExitCode {
    return EXIT_BY_ERROR_CODE[this.code];
  }
}

export function hasCode<Code extends ErrorCode>(
  error: unknown,
  ...codes: readonly Code[]
): error is WnError & { readonly code: Code } {
  return error instanceof WnError && codes.includes(error.code as Code);
}

/** Whether `error` is a `WnError` with one of these values in `details.reason`. */
export function hasReason(error: unknown, ...reasons: readonly unknown[]): boolean {
  return error instanceof WnError && reasons.includes(error.details['reason']);
}

/** The message of anything that was thrown. */
export function errorText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A failure in one line, for places that have no line of their own for the hint. */
export function messageAndHint(failure: FailureWording): UserText {
  const { message, hint } = wordingOf(failure);
  return hint === undefined ? message : say`${message}; ${hint}`;
}

function wordingOf<Failure>(failure: Failure): Failure | FailureWording {
  return failure instanceof WnError ? failure.wording : failure;
}

/** The same failure with other advice. */
export function withHint(error: WnError, hint: UserText): WnError {
  const { code, wording, details } = error;
  return new WnError(code, wording.message, { hint, details, cause: error });
}

class HintWithSafePart extends Phrase {
  constructor(
    readonly safe: UserText,
    readonly next: UserText | undefined,
  ) {
    super();
  }

  print(invocation: Invocation): string {
    return printText(joinTexts([this.safe, this.next ?? []].flat(), '; '), invocation);
  }
}

/** A hint as the options `safe` and `hint` of an error give it, for code that builds it apart from the error. */
export function safeAndNext(safe: UserText, next?: UserText): Phrase {
  return new HintWithSafePart(safe, next);
}

/** Joins the parts that exist. If the first says what is safe, so does the whole. */
export function joinHints(...hints: readonly (UserText | null | undefined)[]): UserText {
  // Several remotes may each add the same advice.
  const byText = new Map(hints.flatMap((hint) => (hint ? [[printText(hint), hint] as const] : [])));
  const [first, ...rest] = byText.values();
  if (!(first instanceof HintWithSafePart)) return joinTexts([first ?? [], rest].flat(), '; ');
  return safeAndNext(first.safe, joinHints(first.next, ...rest) || undefined);
}

/** Reads a hint of which a peer or a stored file has only the text. */
export function receivedHint(text: string | undefined): UserText | undefined {
  const [start, safe] =
    /^(nothing (?:was|is) \w+|wn keeps what has arrived)(?:; |$)/.exec(text ?? '') ?? [];
  return safe === undefined ? text : safeAndNext(safe, text?.slice(start?.length) || undefined);
}

/**
 * A hint without what the failed command has left safe, for a caller to whom that part doesn't apply.
 * Undefined if the hint names no next step.
 */
export function nextStepOf(failure: Pick<FailureWording, 'hint'>): UserText | undefined {
  const hint = failure instanceof WnError ? failure.wording.hint : storedHint(failure.hint);
  return hint instanceof HintWithSafePart ? hint.next : hint;
}

function storedHint(hint: UserText | undefined): UserText | undefined {
  return hint instanceof Phrase ? hint : receivedHint(hint);
}

/** For a failure after a step that stays. `done` says what is safe now. */
export function afterPartialChange(error: WnError, done: UserText): WnError {
  return withHint(error, messageAndHint({ message: done, hint: nextStepOf(error) }));
}

/** Returns the reason if the error concerns a single path. Throws any other error again. */
export function pathFaultOrThrow(error: unknown): UserText {
  if (error instanceof WnError && error.ofPath !== undefined) return error.ofPath;
  throw error;
}

/** True for damage that a rebuild of the index doesn't repair. */
export function isDamagedDataError(error: unknown): error is WnError {
  return error instanceof WnError && error.code === 'damage' && !isDamagedIndexError(error);
}

/** Null if `read` meets damaged data. */
export function unlessDamaged<T>(read: () => T): T | null {
  return nullIfThrows(isDamagedDataError, read);
}

/** The result of `run`. Null if it throws an error that `isExpected`. */
export function nullIfThrows<T>(isExpected: (error: unknown) => boolean, run: () => T): T | null {
  try {
    return run();
  } catch (error) {
    if (isExpected(error)) return null;
    throw error;
  }
}

/** What is wrong, and what to do about it. The parts stay apart, so that no code cuts a sentence. */
export interface Advice {
  readonly message: UserText;
  readonly repair?: UserText;
  /** Present if the cause ends when another program is done with a file. */
  readonly isInUse?: true;
}

export type AdviceWithRepair = Advice & { readonly repair: UserText };

class AdviceText extends Phrase {
  constructor(readonly advice: Advice) {
    super();
  }

  print(invocation: Invocation): string {
    const { message, repair } = this.advice;
    return printText(joinHints(message, repair), invocation);
  }
}

export function adviceText(advice: Advice): UserText {
  const isPlain = advice.repair === undefined && !advice.isInUse;
  return isPlain ? advice.message : new AdviceText(advice);
}

/** The parts of an `adviceText`. Any other text is all message. */
export function adviceOf(text: UserText): Advice {
  return text instanceof AdviceText ? text.advice : { message: text };
}

/**
 * Returns a `WnError`, so that the caller can continue after an expected failure. Rethrows any
 * other error, since that is a bug.
 */
export function rethrowIfBug(error: unknown): WnError {
  if (error instanceof WnError) return error;
  throw error;
}

/** For a promise's `catch`: gives null for a `WnError` with one of `codes`, and throws all others. */
export function nullOn(...codes: readonly ErrorCode[]): (error: unknown) => null {
  return (error) => {
    if (codes.includes(rethrowIfBug(error).code)) return null;
    throw error;
  };
}

/** The result of `run`. Null if it throws a `WnError`; with `code`, only one that has this code. */
export function orNull<T>(run: () => T, code?: ErrorCode): T | null {
  return nullIfThrows((error) => error instanceof WnError && (!code || error.code === code), run);
}

/**
 * The result of `run`, or `fallback` if it throws anything. It would hide a bug, so it is only for
 * calls of the system and of libraries that throw to say no.
 */
export function tryOr<T, F>(fallback: F, run: () => T): T | F {
  try {
    return run();
  } catch {
    return fallback;
  }
}

/** True if the disk couldn't read a file's bytes, as opposed to a missing right or resource. */
export function isBadSector(error: unknown): boolean {
  return error instanceof WnError && (error.cause as { code?: string } | undefined)?.code === 'EIO';
}

/** The process or the system has no file descriptor left. That passes, and has harmed no file. */
export function isOutOfDescriptors(error: unknown): boolean {
  const fault = error instanceof WnError ? error.cause : error;
  const code = (fault as { code?: string } | null | undefined)?.code;
  return code === 'EMFILE' || code === 'ENFILE';
}

/** The result of `read`. Null if the disk couldn't read the bytes. */
export function unlessBadSector<T>(read: () => T): T | null {
  return nullIfThrows(isBadSector, read);
}

export function isDamagedIndexError(error: unknown): boolean {
  return hasCode(error, 'damage') && hasReason(error, 'index');
}

/**
 * Throws if our own code has a bug. Never use it to check input. `message` names the broken
 * invariant. Pass a function if it includes values, so that the text is only built on failure.
 */
export function assert(condition: unknown, message: string | (() => string)): asserts condition {
  if (!condition) throw new Error(`bug: ${typeof message === 'string' ? message : message()}`);
}
