/**
 * Times in fields and queries, as people and their programs write them: ISO 8601, YAML's and
 * Jekyll's `2026-12-22 11:30:00 +0100`, `22.12.2026`, English words, and spans from now. A time
 * without an offset is UTC there, so that it is the same on every device.
 */
import { WnError } from '../../core/errors.js';

const WEEKDAY = String.raw`(?:[a-z]{6,9}, |(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6}[.,]? )?`;
const DAY = String.raw`(?<day>\d{1,2})(?:st|nd|rd|th|\.)?`;
const MONTH = String.raw`(?<month>[a-z]{3,9})\.?`;
const YEAR = String.raw`(?<year>\d{4})`;

/** Spellings of a day. With `either`, the day or the month may come first. */
const DAYS = [
  String.raw`${YEAR}(?<mark>[-/.])(?<month>\d{1,2})\k<mark>(?<day>\d{1,2})`,
  String.raw`(?<day>\d{1,2})\. ?(?<month>\d{1,2})\. ?${YEAR}`,
  String.raw`(?<day>\d{1,2})(?<either>[-/])(?<month>\d{1,2})\k<either>${YEAR}`,
  `${WEEKDAY}${MONTH} ${DAY},? ${YEAR}`,
  `${WEEKDAY}${DAY}(?:-| | of )${MONTH}(?:-|,? )${YEAR}`,
];
/** An offset may have the zone's name after it, as Go and JavaScript print it. */
const ZONE = String.raw`z|utc|gmt|(?:utc|gmt)?(?<offset>[+-]\d{1,2}(?::?\d{2})?)(?: [a-z]{3,5}| \([a-z ]+\))?`;
const CLOCK =
  String.raw`(?:t|,?[ \t]+(?:at )?)(?<hour>\d{1,2})(?::(?<minute>\d{2})|(?= ?[ap]\.?m))` +
  String.raw`(?::(?<second>\d{2})(?:[.,](?<fraction>\d+))?)?(?: ?(?<half>[ap])\.?m\.?)?[ \t]*(?<zone>${ZONE})?`;
const FORMS = DAYS.map((day) => new RegExp(`^${day}(?:${CLOCK})?$`, 'i'));
/** `date` and `git log` print the year after the time: `Tue Dec 22 11:30:00 UTC 2026`. */
const YEAR_LAST = /^([a-z]{3} [a-z]{3}) {1,2}(\d{1,2}) ([\d:]{8}(?: \S+)?) (\d{4})( \S+)?$/i;
const MONTHS =
  'january february march april may june july august september october november december'.split(
    ' ',
  );

type Parts = Readonly<Partial<Record<string, string>>>;

/**
 * Milliseconds since 1970 of a day or a time. Null for anything else, and for a text with two
 * meanings, such as `01/02/2026` or a time in `IST`. A local time that comes twice, at the end of
 * summer time, is the earlier one.
 */
export function parseDate(text: string, withoutZone: 'utc' | 'local' = 'utc'): number | null {
  // Each form has a year. Compiling the forms would cost a query without dates a twentieth more time.
  if (!/\d{4}/.test(text)) return null;
  const ordered = text.replace(YEAR_LAST, '$1 $2 $4 $3$5');
  const parts = FORMS.find((form) => form.test(ordered))?.exec(ordered)?.groups;
  if (parts === undefined) return null;
  const [date, time] = [isoDay(parts), isoTime(parts)];
  if (date === null || time === null) return null;
  const isLocal = withoutZone === 'local' && parts['zone'] === undefined;
  const ms = Date.parse(`${date}T${time}${isLocal ? '' : offsetOf(parts['offset'] ?? '')}`);
  // JavaScript reads 30 February as 2 March; this refuses it.
  return Number.isNaN(ms) || !new Date(`${date}T00:00Z`).toISOString().startsWith(date) ? null : ms;
}

/**
 * Like `parseDate`, but reads a time with only the name of a zone, such as `CET`, as UTC. That is near
 * enough for queries and sorting, if the user is told.
 */
export function parseDateIgnoringZoneName(text: string): number | null {
  return (
    parseDate(text) ?? (NAMED_ZONE.test(text) ? parseDate(text.replace(NAMED_ZONE, '')) : null)
  );
}

const NAMED_ZONE = /(?<=:\d\d(?:\.\d{1,9})?(?: ?[AaPp][Mm])?) \(?[A-Z]{2,5}\)?$/;

function isoDay({ year = '', month: name = '', day: digits, either }: Parts): string | null {
  const word = name.toLowerCase();
  let month = Number(name) || MONTHS.findIndex((each) => each.startsWith(word)) + 1;
  let day = Number(digits);
  if (either !== undefined && day <= 12 && day !== month) {
    if (month <= 12) return null;
    [day, month] = [month, day];
  }
  return `${year}-${twoDigits(month)}-${twoDigits(day)}`;
}

function isoTime(parts: Parts): string | null {
  const { minute = '00', second = '00', fraction = '', half } = parts;
  let hour = Number(parts['hour'] ?? 0);
  if (half !== undefined) {
    if (hour < 1 || hour > 12) return null;
    hour = (hour % 12) + (half.toLowerCase() === 'p' ? 12 : 0);
  }
  const milliseconds = fraction.slice(0, 3).padEnd(3, '0');
  return `${twoDigits(hour)}:${minute}:${second}.${milliseconds}`;
}

function twoDigits(number: number): string {
  return String(number).padStart(2, '0');
}

/** `+01:00` of `+0100`, `+01` or `+1`. */
function offsetOf(zone: string): string {
  const [, sign, hours = '', minutes = '00'] = /^([+-])(\d{1,2}):?(\d{2})?$/.exec(zone) ?? [];
  return sign === undefined ? 'Z' : `${sign}${hours.padStart(2, '0')}:${minutes}`;
}

const SPAN = /^((?:\d{1,9}(?:\.\d{1,3})?(?:ms|[smhdw]))+)( ago)?$/;
const PART = /(\d+(?:\.\d+)?)(ms|[smhdw])/g;
const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 7 * 86_400_000,
};

/**
 * Milliseconds that `7d` or `1h30m` lies ahead of now, or `2h ago` before it (negative); null
 * otherwise.
 */
export function parseRelativeTimeMs(text: string): number | null {
  const match = SPAN.exec(text);
  if (match === null) return null;
  let ms = 0;
  for (const [, amount, unit] of (match[1] ?? '').matchAll(PART)) {
    ms += Number(amount) * (UNIT_MS[unit ?? ''] ?? 0);
  }
  return Math.round(match[2] === undefined ? ms : -ms);
}

/** `500ms`, `5s`, `15m`, `8h`, `7d`, `2w`, `1h30m`, `0` to milliseconds. Throws `usage`. */
export function parseDuration(text: string): number {
  const ms = text === '0' ? 0 : parseRelativeTimeMs(text);
  if (ms !== null && !text.endsWith(' ago')) return ms;
  throw new WnError('usage', `not a duration: ${text}`, { hint: 'write 500ms, 5s, 15m, 8h or 7d' });
}

/** True for a day or a time that names no zone. */
export function lacksZone(text: string): boolean {
  return withUtcZone(text) !== text;
}

/** Adds UTC to a day or a time that names no zone. Other texts stay as they are. */
export function withUtcZone(text: string): string {
  return [`${text} Z`, `${text} 00:00:00.000Z`].find((each) => parseDate(each) !== null) ?? text;
}
