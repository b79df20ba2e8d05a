/** Checks the arguments that a script gives to a step, and marks what the step gives back. */
import { parseDuration } from '../../tree/fields/dates.js';
import { JOB_MESSAGE_CHARS_MAX } from '../model/limits.js';
import type { StepError } from '../model/record.js';

/** An error that the script sees, and can catch. */
export class StepFailure extends Error {
  constructor(readonly error: StepError) {
    super(error.message);
  }
}

/** Wraps a property of a step's result or error in which the worker has masked a secret. */
export class MaskedData {
  constructor(readonly shown: unknown) {}

  toJSON(): unknown {
    return this.shown;
  }
}

export function badArgumentError(what: string): StepFailure {
  return new StepFailure({ name: 'TypeError', message: what });
}

export function expectText(value: unknown, what: string): string {
  if (typeof value === 'string') return value;
  throw badArgumentError(`expected ${what} as text, not ${toTextOrJson(value)}`);
}

/** Accepts milliseconds, or a text such as `10m`. */
export function expectDurationMs(value: unknown): number {
  if (typeof value === 'number') return value;
  if (typeof value === 'string') return parseDuration(value);
  // JSON has turned Infinity and NaN into null.
  const given = value === null ? 'Infinity, NaN or null' : toTextOrJson(value);
  throw badArgumentError(`expected a duration such as '10m', or milliseconds, not ${given}`);
}

/** Shortens a script's text for the job's file, and replaces halves of surrogate pairs. */
export function toShownText(text: string): string {
  const isLong = text.length > JOB_MESSAGE_CHARS_MAX;
  return Buffer.from(isLong ? `${text.slice(0, JOB_MESSAGE_CHARS_MAX)}…` : text).toString();
}

export function expectObject(value: unknown, what: string): Readonly<Record<string, unknown>> {
  if (value === undefined || value === null) return {};
  if (typeof value === 'object' && !Array.isArray(value)) return value as Record<string, unknown>;
  throw badArgumentError(`expected ${what} as an object, not ${toTextOrJson(value)}`);
}

export function toTextOrJson(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
