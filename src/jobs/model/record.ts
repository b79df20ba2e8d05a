/**
 * The record of a script's steps. Its worker appends lines to the strong log before the script sees
 * a result, so another worker can continue the script after the last recorded step.
 *
 * The record is a chain of links, each written by one entry of the strong log:
 *
 *   link  = [previous, part, whole]
 *   lines = the parts of all links in order, one JSON value a line
 *
 * `previous` is the entry of the last whole link before it, or null for the first. A link with
 * `whole` false needs the next one. If its worker died in between, no later link leads to it.
 */
import { asArray, asText, asUint, type Canonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { JOB_LINK_CHARS_MAX } from './limits.js';

/** An error that a step throws in the script. */
export interface StepError {
  readonly name: string;
  readonly message: string;
  readonly [key: string]: unknown;
}

/** A step that the script asked for. */
export interface Asked {
  readonly step: number;
  readonly call: string;
  readonly args: readonly unknown[];
  readonly fromMs: number;
}

/** A step that began. Only those are recorded that can't simply begin again. */
export interface Begun extends Asked {
  /** The end of a sleep. */
  readonly dueMs?: number;
  /** True once the question was shown. */
  readonly shown?: true;
}

export interface Ended extends Asked {
  readonly timeMs: number;
  readonly result?: unknown;
  readonly error?: StepError;
  /** The part of the job's output that the step printed. */
  readonly printed?: string;
}

export type Line =
  /** The first line: the time at which the attempt began. */
  { readonly beginMs: number } | { readonly begun: Begun } | { readonly ended: Ended };

/** The lines of one attempt, sorted out. */
export interface StepRecord {
  readonly beginMs: number;
  /** In the order in which the script saw them. */
  readonly ended: readonly Ended[];
  /** Steps without an outcome, by number. */
  readonly begun: ReadonlyMap<number, Begun>;
}

export interface Link {
  readonly previous: number | null;
  readonly part: string;
  readonly whole: boolean;
}

export function encodeLink({ previous, part, whole }: Link): Canonical {
  return [previous, part, whole];
}

/** Throws `invalid`. */
export function decodeLink(value: Canonical | undefined): Link {
  const [previous = null, part, whole] = asArray(value, 'link of a record', 3);
  return {
    previous: previous === null ? null : asUint(previous, 'previous link'),
    part: asText(part, 'lines'),
    whole: whole === true,
  };
}

/** Cuts lines into parts of links. */
export function partsOf(lines: readonly Line[]): readonly string[] {
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  const parts: string[] = [];
  for (let from = 0; from < text.length;) {
    let to = from + JOB_LINK_CHARS_MAX;
    if (isTrailing(text.charCodeAt(to))) to -= 1;
    parts.push(text.slice(from, to));
    from = to;
  }
  return parts;
}

/** True for the second half of a surrogate pair. */
function isTrailing(code: number): boolean {
  return code >= 0xdc00 && code <= 0xdfff;
}

/** Throws `invalid` for a record that no worker writes. */
export function readRecord(text: string): StepRecord {
  const lines = text.split('\n').slice(0, -1).map(parseLine);
  const [first] = lines;
  if (first === undefined || !('beginMs' in first)) throw forged('it has no beginning');
  const begun = new Map<number, Begun>();
  const ended: Ended[] = [];
  for (const line of lines.slice(1)) {
    if ('begun' in line) begun.set(line.begun.step, line.begun);
    else if ('ended' in line) {
      begun.delete(line.ended.step);
      ended.push(line.ended);
    } else throw forged('it begins twice');
  }
  return { beginMs: first.beginMs, ended, begun };
}

function parseLine(text: string): Line {
  let line: unknown;
  try {
    line = JSON.parse(text);
  } catch {
    throw forged('a line isn’t JSON');
  }
  if (typeof line === 'object' && line !== null) {
    if ('beginMs' in line && typeof line.beginMs === 'number') return line as Line;
    if ('begun' in line && isAsked(line.begun)) return line as Line;
    if ('ended' in line && isAsked(line.ended)) return line as Line;
  }
  throw forged('a line has no known form');
}

function isAsked(value: unknown): value is Asked {
  if (typeof value !== 'object' || value === null) return false;
  const { step, call, args } = value as Partial<Asked>;
  return Number.isSafeInteger(step) && typeof call === 'string' && Array.isArray(args);
}

function forged(why: string): WnError {
  return new WnError('invalid', `the record of its steps is damaged: ${why}`);
}
