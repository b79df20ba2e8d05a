/**
 * The step history, or record, of a script. Its worker appends each result to the strong log before
 * the script can act on it, so another worker can continue the script after the last recorded step.
 *
 * The record is a chain of links (chunks), each written by one entry of the strong log:
 *
 *   link  = [previous, part, whole]
 *   lines = the parts of all links in order, one JSON value a line
 *
 * `previous` is the entry of the last whole link before it, or null for the first. A link with
 * `whole` false needs the next one. If its worker died in between, no later link leads to it.
 */
import { asArray, asText, asUint, type Canonical } from '../../core/encoding/canonical.js';
import { parseJson } from '../../core/encoding/json.js';
import { WnError } from '../../core/errors.js';
import { STEP_HISTORY_CHUNK_CHARS_MAX } from './limits.js';
import { maskedValue } from '../../core/text/secretPatterns.js';
import { safeCutPosition } from './output.js';

/** An error that a step throws in the script. */
export interface StepError {
  readonly name: string;
  readonly message: string;
  readonly [key: string]: unknown;
}

/** A step that the script asked for. */
export interface StepRequest {
  readonly step: number;
  readonly call: string;
  readonly args: readonly unknown[];
  readonly fromMs: number;
}

/** A step that has started. Recorded only for waits, slow steps, and those that must not run twice. */
export interface BegunStep extends StepRequest {
  /** For a sleep, the time at which it ends. */
  readonly dueMs?: number;
}

export interface EndedStep extends StepRequest {
  readonly timeMs: number;
  readonly result?: unknown;
  readonly error?: StepError;
  /** The properties of the result or error in which the worker has masked a secret. */
  readonly masked?: readonly string[];
}

export type StepHistoryEvent =
  /** The first line: the time at which the attempt began. */
  { readonly beginMs: number } | { readonly begun: BegunStep } | { readonly ended: EndedStep };

/** The recorded steps of one attempt of a script. */
export interface StepHistory {
  readonly beginMs: number;
  /** The steps that have ended, in the order in which the script got their outcomes. */
  readonly ended: readonly EndedStep[];
  /** Steps without an outcome, by number. */
  readonly begun: ReadonlyMap<number, BegunStep>;
}

export interface StepHistoryChunk {
  readonly previous: number | null;
  readonly part: string;
  readonly whole: boolean;
}

export function encodeStepHistoryChunk({ previous, part, whole }: StepHistoryChunk): Canonical {
  return [previous, part, whole];
}

/** Throws `invalid`. */
export function decodeStepHistoryChunk(value: Canonical | undefined): StepHistoryChunk {
  const [previous = null, part, whole] = asArray(value, 'link of a record', 3);
  return {
    previous: previous === null ? null : asUint(previous, 'previous link'),
    part: asText(part, 'lines'),
    whole: whole === true,
  };
}

/** Encodes the events as JSON lines, and cuts the text into pieces that each fit into one link. */
export function serialiseEventsInChunks(lines: readonly StepHistoryEvent[]): readonly string[] {
  const text = lines.map((line) => `${JSON.stringify(withMaskedArguments(line))}\n`).join('');
  const parts: string[] = [];
  for (let from = 0; from < text.length;) {
    const to = safeCutPosition(text, from + STEP_HISTORY_CHUNK_CHARS_MAX);
    parts.push(text.slice(from, to));
    from = to;
  }
  return parts;
}

/** A step itself gets the real arguments. `findDivergence` allows for the difference. */
function withMaskedArguments(event: StepHistoryEvent): StepHistoryEvent {
  if ('begun' in event) return { begun: { ...event.begun, args: maskedValue(event.begun.args) } };
  if ('ended' in event) return { ended: { ...event.ended, args: maskedValue(event.ended.args) } };
  return event;
}

/** Parses a step history from JSON lines. Throws `invalid` if it is malformed. */
export function parseStepHistory(text: string): StepHistory {
  const lines = text.split('\n').slice(0, -1).map(parseLine);
  const [first] = lines;
  if (first === undefined || !('beginMs' in first)) throw damaged('it has no beginning');
  const begun = new Map<number, BegunStep>();
  const ended: EndedStep[] = [];
  for (const line of lines.slice(1)) {
    if ('begun' in line) begun.set(line.begun.step, line.begun);
    else if ('ended' in line) {
      begun.delete(line.ended.step);
      ended.push(line.ended);
    } else throw damaged('it begins twice');
  }
  return { beginMs: first.beginMs, ended, begun };
}

function parseLine(text: string): StepHistoryEvent {
  const line = parseJson(text);
  if (line === undefined) throw damaged('a line isn’t JSON');
  if (typeof line === 'object' && line !== null) {
    if ('beginMs' in line && typeof line.beginMs === 'number') return line as StepHistoryEvent;
    if ('begun' in line && isStepRequest(line.begun)) return line as StepHistoryEvent;
    if ('ended' in line && isStepRequest(line.ended)) return line as StepHistoryEvent;
  }
  throw damaged('a line has no known form');
}

function isStepRequest(value: unknown): value is StepRequest {
  if (typeof value !== 'object' || value === null) return false;
  const { step, call, args } = value as Partial<StepRequest>;
  return Number.isSafeInteger(step) && typeof call === 'string' && Array.isArray(args);
}

function damaged(why: string): WnError {
  return new WnError('invalid', `the record of its steps is damaged: ${why}`);
}
