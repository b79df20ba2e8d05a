/**
 * Hybrid logical clocks (Kulkarni, Demirbas et al., 2014). A time has 64 bits: 48 of wall-clock
 * milliseconds and 16 of counter. An overflowing counter carries into the milliseconds. A stamp
 * joins a time and its log's id in one string, so that string order is stamp order.
 */
import { assert } from '../errors.js';
import type { LogId } from './ids.js';

/** `milliseconds << 16 | counter`. */
export type Hlc = bigint;

/** 16 hex digits of time, 32 of log id: compares as (time, log). */
export type Stamp = string;

export const HLC_MAX: Hlc = 0xffff_ffff_ffff_ffffn;
const COUNTER_BITS = 16n;

export function hlcFromMs(ms: number): Hlc {
  assert(ms >= 0, () => `a time can’t be before 1970, got ${ms} ms`);
  return BigInt(Math.floor(ms)) << COUNTER_BITS;
}

/** Wall milliseconds of a time. */
export function hlcMs(time: Hlc): number {
  return Number(time >> COUNTER_BITS);
}

/** Returns the wall clock's time, or one more than the greatest time seen if that is later. */
export function nextHlc(wallMs: number, greatestSeen: Hlc): Hlc {
  const wall = hlcFromMs(wallMs);
  return wall > greatestSeen ? wall : greatestSeen + 1n;
}

/** 16 hex digits. */
export function hlcToHex(time: Hlc): string {
  const digits = time.toString(16);
  // Times have 15 digits until the year 4199.
  return digits.length === 15 ? `0${digits}` : digits.padStart(16, '0');
}

export function stamp(time: Hlc, log: LogId): Stamp {
  return hlcToHex(time) + log;
}

export function stampTime(at: Stamp): Hlc {
  return BigInt(`0x${at.slice(0, 16)}`);
}

/** Checks whether `a` has a smaller time than `b`, regardless of their logs. */
export function isEarlier(a: Stamp, b: Stamp): boolean {
  return a < b && !b.startsWith(a.slice(0, 16));
}

export function stampLog(at: Stamp): LogId {
  return at.slice(16);
}

/**
 * Formats a time as `2026-11-20T10:00:00.000Z`. Prints plain milliseconds beyond the range of a
 * date.
 */
export function showTime(time: Hlc): string {
  const ms = hlcMs(time);
  return ms <= 8.64e15 ? new Date(ms).toISOString() : `${ms}ms`;
}

/** The same for milliseconds since 1970. */
export function showWallTime(ms: number): string {
  return showTime(hlcFromMs(ms));
}

/** Formats a time as `1789012345678.3` (milliseconds and counter) for `--json`. */
export function showHlc(time: Hlc): string {
  return `${hlcMs(time)}.${Number(time & 0xffffn)}`;
}
