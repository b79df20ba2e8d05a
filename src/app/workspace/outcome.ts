/**
 * The result of a command, as an exit code and a JSON document. The command's `render` makes the
 * text for people. Prints nothing.
 */
import { toHex } from '../../core/bytes.js';
import {
  EXIT_BY_ERROR_CODE,
  EXIT,
  WnError,
  type ErrorCode,
  type ExitCode,
} from '../../core/errors.js';
import type { UserText } from '../../core/phrase.js';

/**
 * A result other than plain success: `new ResultWithExitCode(result, EXIT.partly, 'a remote
 * failed')`. The text is rendered as usual, and the message goes to stderr. Without a result, only
 * the exit code counts, since the command has already printed everything.
 */
export class ResultWithExitCode<Result> {
  constructor(
    readonly result: Result,
    readonly exit: ExitCode,
    readonly message?: UserText,
    /** Set this if the exit code comes from a command that wn ran. */
    readonly code: ErrorCode = codeOf(exit),
  ) {}
}

/** What an action returns if it can partly fail. */
export type Outcome<Result> = Result | ResultWithExitCode<Result>;

export function resultOf<Result>(outcome: Outcome<Result>): Result {
  return outcome instanceof ResultWithExitCode ? outcome.result : outcome;
}

/** Gives a result the exit code 3 if there is a message on what is left undone. */
export function partlyIf<Result>(result: Result, message: UserText | null): Outcome<Result> {
  return message === null ? result : new ResultWithExitCode(result, EXIT.partly, message);
}

/** The end of a command. `result` is undefined if the command has already printed everything. */
export interface CommandEnding<Result = unknown> {
  readonly result?: Result;
  readonly failure?: WnError;
  readonly exit: ExitCode;
  /** Present if the result has notices. Call it once the result was written. */
  readonly markTold?: () => Promise<void>;
}

const DEFAULT_MESSAGES: Partial<Record<ExitCode, string>> = {
  [EXIT.partly]: 'a part failed, the rest is done',
  [EXIT.damage]: 'damage found',
};

/** The first error code in the table with that exit code: 3 gives `partly`, 16 `damage`. */
function codeOf(exit: ExitCode): ErrorCode {
  const entry = Object.entries(EXIT_BY_ERROR_CODE).find(([, codeExit]) => codeExit === exit);
  return (entry?.[0] ?? 'failed') as ErrorCode;
}

export function endingOf<Result>(returned: Outcome<Result>): CommandEnding<Result> {
  if (!(returned instanceof ResultWithExitCode)) return { result: returned, exit: EXIT.done };
  const { result, exit, code } = returned;
  if (result === undefined) return { exit };
  if (exit === EXIT.done) return { result, exit };
  const message = returned.message ?? DEFAULT_MESSAGES[exit] ?? 'failed';
  return { result, exit, failure: new WnError(code, message) };
}

export function endingOfError(error: WnError): CommandEnding {
  const { exit, result } = error;
  return { failure: error, exit, ...(result !== undefined && { result }) };
}

/**
 * The replacer for `JSON.stringify`. Reads bytes from `this[key]`, because a Buffer's own `toJSON`
 * has already converted `value`.
 */
function replacer(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key];
  if (original instanceof Uint8Array) return toHex(original);
  if (typeof value === 'bigint') {
    return Number.isSafeInteger(Number(value)) ? Number(value) : value.toString();
  }
  if (value instanceof Set) return [...(value as Set<unknown>)].sort();
  if (value instanceof Map) return Object.fromEntries(value as Map<string, unknown>);
  return value;
}

/** True if `JSON.stringify` needs no replacer. Without one it is several times faster. */
function isPlain(value: unknown): boolean {
  if (typeof value === 'bigint') return false;
  if (typeof value !== 'object' || value === null) return true;
  if (Array.isArray(value)) return value.every(isPlain);
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) if (!isPlain((value as Record<string, unknown>)[name])) return false;
  return true;
}

/** Encodes JSON. Bytes become hex, sets sorted lists, and big integers numbers if they fit. */
export function encodeJson(value: unknown): string {
  return isPlain(value) ? JSON.stringify(value) : JSON.stringify(value, replacer);
}

/** `{"ok":true,"result":…}` or `{"ok":false,"error":{code,message,hint?,…},"result"?:…}`. */
export function jsonDocumentOf(ending: CommandEnding): Record<string, unknown> {
  const { failure, result } = ending;
  if (failure === undefined) return { ok: true, result: result ?? {} };
  const { code, message, hint, details } = failure;
  const summary = hint === undefined ? { code, message } : { code, message, hint };
  // Puts code and message first, and keeps details from replacing them.
  const error: Record<string, unknown> = { ...summary, ...details, ...summary };
  return result === undefined ? { ok: false, error } : { ok: false, error, result };
}
