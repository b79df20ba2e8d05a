/**
 * Times in words, as Git reads them and as wn prints them: `2.weeks.ago`, `last week`, `midnight`,
 * `5 min ago`, `just now`, `in 3 days`, `24 Dec`.
 */

const SPAN = /^(\d{1,6}|an?|one|last) ?(sec(?:ond)?|min(?:ute)?|hour|hr|day|week|month|year)s?$/;
const UNIT_MS: Readonly<Record<string, number>> = {
  sec: 1_000,
  min: 60_000,
  hou: 3_600_000,
  hr: 3_600_000,
  day: 86_400_000,
  wee: 7 * 86_400_000,
};
/** Seconds since 1970, from 2001 on: `--date=unix`, `--date=raw`, or Git's `@SECONDS`. */
const UNIX = /^@?([12]\d{9})(?: [+-]\d{4})?$/;
const DAY_OF_MONTH = /^(?:[a-z]+day,? )?(?:(\d\d?) ([a-z]{3,9})|([a-z]{3,9}) (\d\d?))$/;
const MONTHS =
  'january february march april may june july august september october november december'.split(
    ' ',
  );

/** Milliseconds since 1970. Null for any other text. */
export function parseGitTime(text: string, nowMs: number): number | null {
  const words = text.toLowerCase().replace(/[._]/g, ' ');
  const now = new Date(nowMs);
  if (words === 'now' || words === 'just now') return nowMs;
  if (words === 'within a minute') return nowMs + 60_000;
  if (words === 'midnight') return now.setHours(0, 0, 0, 0);
  const seconds = UNIX.exec(words)?.[1];
  if (seconds !== undefined) return Number(seconds) * 1_000 + 999;
  const isAhead = words.startsWith('in ');
  const span = isAhead ? words.slice('in '.length) : words.replace(/ ago$/, '');
  const [, number, unit] = SPAN.exec(span) ?? [];
  if (number === undefined || unit === undefined) return lastDayOfMonth(words, now);
  const count = (/^\d/.test(number) ? Number(number) : 1) * (isAhead ? 1 : -1);
  const unitMs = UNIT_MS[unit.slice(0, 3)];
  if (unitMs !== undefined) return nowMs + count * unitMs;
  // A year that `Date` can't hold gives NaN.
  return now.setMonth(now.getMonth() + count * (unit === 'year' ? 12 : 1)) || 0;
}

/** The milliseconds of `15 minutes` or `in 3 days`. Null for months and years, whose lengths vary. */
export function parseSpanInWords(text: string): number | null {
  const [, number = '', unit = ''] = SPAN.exec(text.replace(/^in /, '')) ?? [];
  const unitMs = UNIT_MS[unit.slice(0, 3)];
  return unitMs === undefined || number === 'last'
    ? null
    : (/^\d/.test(number) ? Number(number) : 1) * unitMs;
}

/** The start of a day without a year: in this year, or in the last one if it is still to come. */
function lastDayOfMonth(words: string, now: Date): number | null {
  const match = DAY_OF_MONTH.exec(words);
  if (match === null) return null;
  const day = Number(match[1] ?? match[4]);
  const month = MONTHS.findIndex((name) => name.startsWith(match[2] ?? match[3]!));
  const dates = [0, 1].map((back) => new Date(now.getFullYear() - back, month, day));
  return dates.find((date) => date.getMonth() === month && date <= now)?.getTime() ?? null;
}
