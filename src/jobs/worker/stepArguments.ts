/** Checks the arguments that a script gives to a step. */
import type { StepError } from '../model/record.js';

/** An error that the script sees, and can catch. */
export class StepFailure extends Error {
  constructor(readonly error: StepError) {
    super(error.message);
  }
}

export function badArgumentError(what: string): StepFailure {
  return new StepFailure({ name: 'TypeError', message: what });
}

export function expectText(value: unknown, what: string): string {
  if (typeof value === 'string') return value;
  throw badArgumentError(`expected ${what} as text, not ${toTextOrJson(value)}`);
}

export function expectObject(value: unknown, what: string): Readonly<Record<string, unknown>> {
  if (value === undefined || value === null) return {};
  if (typeof value === 'object' && !Array.isArray(value)) return value as Record<string, unknown>;
  throw badArgumentError(`expected ${what} as an object, not ${toTextOrJson(value)}`);
}

export function toTextOrJson(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
