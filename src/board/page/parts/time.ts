/** Formats times for people, such as `3 min ago`. */
import { durationText } from '../../../core/text/durations.js';
import { relativeTimeText } from '../../../core/text/localTime.js';

// Avoids `Intl` for the names of months, since loading it would delay the board's first paint.
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** Such as `3 min ago`. */
export function showTimeAgo(time: string, nowMs: number): string {
  return relativeTimeText(Math.min(Date.parse(time), nowMs), nowMs);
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

/** Such as `1 hour 20 min left`. */
export function showTimeLeft(until: string, nowMs: number): string {
  const minutes = Math.ceil((Date.parse(until) - nowMs) / 60_000);
  return minutes > 0 ? `${durationText(minutes * 60_000, 'short', 2)} left` : 'ends now';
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
