/** Git's ways to name a time in the past: `2.weeks.ago`, `3 months`, `last week`, `midnight`. */

const SPAN = /^(\d{1,6}|an?|one|last) ?(second|minute|hour|day|week|month|year)s?(?: ago)?$/;
const UNIT_MS: Readonly<Record<string, number>> = {
  second: 1_000,
  minute: 60_000,
  hour: 3_600_000,
  day: 86_400_000,
  week: 7 * 86_400_000,
};

/** Milliseconds since 1970. Null for any other text. */
export function parseGitTime(text: string, nowMs: number): number | null {
  const words = text.toLowerCase().replace(/[._]/g, ' ');
  const now = new Date(nowMs);
  if (words === 'now') return nowMs;
  if (words === 'midnight') return now.setHours(0, 0, 0, 0);
  const [, number, unit] = SPAN.exec(words) ?? [];
  if (number === undefined || unit === undefined) return null;
  const count = /^\d/.test(number) ? Number(number) : 1;
  const unitMs = UNIT_MS[unit];
  if (unitMs !== undefined) return nowMs - count * unitMs;
  // A year that `Date` can't hold gives NaN.
  return now.setMonth(now.getMonth() - count * (unit === 'year' ? 12 : 1)) || 0;
}
