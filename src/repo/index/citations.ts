/**
 * The capability that each commit cites, stored in the meta table wherever it changes within a log.
 */
import { fromHex, toHex } from '../../core/bytes.js';
import type { CapId, LogId } from '../../core/model/ids.js';
import type { LogPosition } from '../../core/model/op.js';
import { key, type Key, type Tables } from './tables.js';

/** A range of a log's commits that cite the same capability. */
export interface CitedCapRange {
  readonly cap: CapId;
  readonly first: number;
  readonly last: number;
}

const SEQ_DIGITS = 14;

function citationKey({ log, seq }: LogPosition): string {
  return key.meta(`cap/${log}/${String(seq).padStart(SEQ_DIGITS, '0')}`);
}

/** Notes that the commit at `at` cites another capability than the previous one. */
export function recordCitedCap(tables: Tables, at: LogPosition, cap: CapId): void {
  tables.put(citationKey(at), fromHex(cap));
}

export function capCitedAt(tables: Tables, at: LogPosition): CapId | null {
  const pair = tables.floor(key.meta(`cap/${at.log}/`), citationKey(at));
  return pair === undefined ? null : toHex(pair[1]);
}

/** The range that a log's newest commit is in. Null if the log cites no capability. */
export function lastCitedCapRange(tables: Tables, log: LogId): CitedCapRange | null {
  const [row] = tables.prefix(key.meta(`cap/${log}/`), { reverse: true });
  return row === undefined ? null : { cap: toHex(row[1]), first: seqOf(row[0]), last: Infinity };
}

function seqOf(at: Key): number {
  return Number(Buffer.from(at, 'hex').toString('latin1').slice(-SEQ_DIGITS));
}

/** All capabilities that a log's commits cite, in order. */
export function citedCapRanges(tables: Tables, log: LogId): readonly CitedCapRange[] {
  const starts = [...tables.prefix(key.meta(`cap/${log}/`))].map(([at, cap]) => ({
    cap: toHex(cap),
    first: seqOf(at),
  }));
  return starts.map((start, index) => ({
    ...start,
    last: (starts[index + 1]?.first ?? Infinity) - 1,
  }));
}
