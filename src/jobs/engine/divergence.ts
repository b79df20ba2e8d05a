/** Detects that a replayed script asks for other steps than those that were recorded. */
import { maskedValue } from '../../core/text/secretPatterns.js';
import type { Step, ExecutionState } from './engine.js';

/** The number of characters of a step's arguments that the message about a divergence shows. */
const SCRIPT_STEP_CHARS_SHOWN = 200;

/** True if both are the same JSON, whatever the order of keys. */
function isSameJson(a: unknown, b: unknown): boolean {
  if ((a ?? null) === (b ?? null)) return true;
  if (!isObject(a) || !isObject(b) || Array.isArray(a) !== Array.isArray(b)) return false;
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => Object.hasOwn(b, name) && isSameJson(a[name], b[name]))
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

/** Null if the script asked for the recorded step. */
export function findDivergence(
  { step, call, args }: Step,
  asked: Step | undefined,
): (ExecutionState & { readonly state: 'diverged' }) | null {
  // The record has the tokens in the arguments masked.
  const isSame = (given: unknown): boolean =>
    isSameJson(given, args) || isSameJson(maskedValue(given), args);
  if (asked?.call === call && isSame(asked.args)) return null;
  const recorded = showStep(call, args);
  const shown = asked === undefined ? 'nothing' : showStep(asked.call, asked.args);
  return { state: 'diverged', step, recorded, asked: shown };
}

/** A step as its script would write it: `run(["make"])`. */
function showStep(call: string, args: readonly unknown[]): string {
  const text = args.map((arg) => JSON.stringify(arg)).join(', ');
  const isLong = text.length > SCRIPT_STEP_CHARS_SHOWN;
  return `${call}(${isLong ? `${text.slice(0, SCRIPT_STEP_CHARS_SHOWN)}…` : text})`;
}
