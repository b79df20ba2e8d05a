/** Formats times for people, such as `3 minutes ago`. */
import { pluralWithCount } from '../data/format.js';

/** Each unit with its length in minutes. */
const UNITS = [
  ['year', 365 * 24 * 60],
  ['month', 30 * 24 * 60],
  ['day', 24 * 60],
  ['hour', 60],
  ['minute', 1],
] as const;
// Avoids `Intl` for the names of months, since loading it would delay the board's first paint.
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** Such as `3 minutes ago`. */
export function showTimeAgo(time: string, nowMs: number): string {
  const minutes = (nowMs - Date.parse(time)) / 60_000;
  const unit = UNITS.find(([, length]) => minutes >= length);
  if (unit === undefined) return 'just now';
  const [name, length] = unit;
  return `${pluralWithCount(Math.floor(minutes / length), name)} ago`;
}

export function showDateAndTime(time: string): string {
  return new Date(time).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' });
}

/** Such as `24 Dec`, with the year if it isn't this one. Other text than a date stays as it is. */
export function showShortDate(date: string, nowMs: number): string {
  const [, year, month, day] = /^(\d{4})-(\d\d)-(\d\d)(?!\d)/.exec(date) ?? [];
  const name = MONTHS[Number(month) - 1];
  if (name === undefined) return date;
  const shown = `${Number(day)} ${name}`;
  return Number(year) === new Date(nowMs).getFullYear() ? shown : `${shown} ${year}`;
}

/** Such as `1 h 20 min left`. */
export function showTimeLeft(until: string, nowMs: number): string {
  const minutes = Math.ceil((Date.parse(until) - nowMs) / 60_000);
  if (minutes <= 0) return 'ends now';
  const days = Math.floor(minutes / 1440);
  const hours = Math.floor(minutes / 60) % 24;
  if (days > 0) return `${days} d${hours === 0 ? '' : ` ${hours} h`} left`;
  const rest = minutes % 60 === 0 ? '' : ` ${minutes % 60} min`;
  return hours > 0 ? `${hours} h${rest} left` : `${minutes} min left`;
}

/** Such as `0.4 s`, `12 s` or `1 h 20 min`. A negative time, from clocks that differ, counts as 0. */
export function showElapsed(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 1) return `${Math.max(0, Math.floor(ms / 100)) / 10} s`;
  const parts = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ] as const;
  const first = parts.findIndex(([count]) => count > 0);
  const shown = parts.slice(first, first + 2).filter(([count]) => count > 0);
  return shown.map(([count, unit]) => `${count} ${unit}`).join(' ');
}

/** The days from today to a date, by this browser's calendar. NaN for other text than a date. */
export function daysUntil(date: string, nowMs: number): number {
  const today = new Date(nowMs);
  const todayMs = Date.UTC(today.getFullYear(), today.getMonth(), today.getDate());
  return (Date.parse(/^\d{4}-\d\d-\d\d/.exec(date)?.[0] ?? '') - todayMs) / 86_400_000;
}

/** Such as `Yesterday` or `Friday 4 December`. */
export function showDay(time: string, nowMs: number): string {
  const day = new Date(time);
  const isDaysAgo = (days: number): boolean =>
    day.toDateString() === new Date(nowMs - days * 86_400_000).toDateString();
  if (isDaysAgo(0) || isDaysAgo(1)) return isDaysAgo(0) ? 'Today' : 'Yesterday';
  const year = day.getFullYear() === new Date(nowMs).getFullYear() ? undefined : 'numeric';
  return day.toLocaleDateString('en-GB', { weekday: 'long', day: 'numeric', month: 'long', year });
}
