/** Reads and prints times in the time zone of this process. */
import { durationText, roundDuration } from './durations.js';

const WEEKDAYS = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];
const DAYS_FROM_TODAY = new Map([
  ['yesterday', -1],
  ['today', 0],
  ['tomorrow', 1],
]);
const DAY_AND_TIME =
  /^(?:(?:last )?([a-z]+)(?: at | |$))?(?:(\d\d?)(?::([0-5]\d)(?::([0-5]\d))?|(?= ?[ap]m)) ?([ap]m)?)?$/;

/** The local date and time of a moment, as `2026-11-20 10:00:30`. */
function localClock(ms: number): string {
  const shifted = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return shifted.toISOString().slice(0, 19).replace('T', ' ');
}

/** `2026-11-20 10:00-08:00`. With the offset, the text means the same moment when it is pasted back. */
export function localTimeText(ms: number, unit: 'minute' | 'second' = 'minute'): string {
  const minutesWest = new Date(ms).getTimezoneOffset();
  const offset = new Date(Math.abs(minutesWest) * 60_000).toISOString().slice(11, 16);
  const clock = localClock(ms).slice(0, unit === 'minute' ? 16 : 19);
  return clock + (minutesWest === 0 ? 'Z' : `${minutesWest > 0 ? '-' : '+'}${offset}`);
}

/** The local date of a moment, as `2026-11-20`. */
export function localDay(ms: number): string {
  return localClock(ms).slice(0, 10);
}

/** The start of `yesterday`, `today` or `tomorrow`. Null for other words. */
export function startOfNamedDay(word: string, nowMs: number): number | null {
  return isNamedDay(word) ? parseLocalTime(word, nowMs) : null;
}

export function isNamedDay(word: string): boolean {
  return DAYS_FROM_TODAY.has(word.toLowerCase());
}

/** Parses `today`, `tuesday 12:00`, `yesterday 3pm` or `9:30`. A weekday is the last one before today. */
export function parseLocalTime(text: string, nowMs: number): number | null {
  const match = DAY_AND_TIME.exec(text.toLowerCase().replace(/\bnoon$/, '12:00'));
  if (match === null || text === '') return null;
  const [, day = 'today', hour = '0', minute = '0', second = '0', half] = match;
  const now = new Date(nowMs);
  const weekday = WEEKDAYS.findIndex((name) => name === day || name.slice(0, 3) === day);
  const days = weekday < 0 ? DAYS_FROM_TODAY.get(day) : -((now.getDay() - weekday + 7) % 7 || 7);
  if (days === undefined || Number(hour) > (half === undefined ? 23 : 12)) return null;
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (half === 'pm' ? 12 : 0);
  const date = new Date(now.getFullYear(), now.getMonth(), now.getDate() + days);
  return date.setHours(hours, Number(minute), Number(second));
}

const DAY_MS = 86_400_000;
const RELATIVE_DAYS_MAX = 30;

/** `just now`, `2 min ago`, `in 3 hours`, `5 days ago`. More than a month away, the local date. */
export function relativeTimeText(ms: number, nowMs: number): string {
  const distanceMs = Math.abs(nowMs - ms);
  if (distanceMs > RELATIVE_DAYS_MAX * DAY_MS) return localDay(ms);
  if (distanceMs < 60_000) return ms - nowMs > 5_000 ? 'within a minute' : 'just now';
  // A right that was just given for seven days should not end "in 6 days".
  const span = durationText(ms > nowMs ? roundDuration(distanceMs) : distanceMs, 'short');
  return ms > nowMs ? `in ${span}` : `${span} ago`;
}
