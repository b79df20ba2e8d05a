/** Reads the times of a crontab's line, which the user may have changed. See crontab(5). */

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
/** A start that is further away than this counts as none. */
const SEARCHED_MS = 366 * DAY_MS;
/** Two weeks of 2024 without a change of the clocks, in which to compare starts. */
const SAMPLE = { fromMs: 1_704_067_200_000, forMs: 15 * DAY_MS, startsMax: 200 };

const NICKNAMES: Readonly<Record<string, string>> = {
  '@hourly': '0 * * * *',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@weekly': '0 0 * * 0',
  '@monthly': '0 0 1 * *',
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
};
const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec';
const WEEKDAYS = 'sun mon tue wed thu fri sat';

/**
 * The starts after a moment, by the local clock. None for `@reboot`, and for the notations that only
 * some crons have.
 */
export function* cronStartsMs(times: string, afterMs: number): Iterable<number> {
  const [minute, hour, day, month, weekday] = (NICKNAMES[times] ?? times).split(/[ \t]+/);
  const [minutes, hours] = [valuesOf(minute, 0, 59), valuesOf(hour, 0, 23)];
  const [days, months] = [valuesOf(day, 1, 31), valuesOf(month, 1, 12, MONTHS)];
  const weekdays = valuesOf(weekday, 0, 7, WEEKDAYS)?.map((each) => each % 7);
  if (!minutes || !hours || !days || !months || !weekdays) return;
  // If both fields restrict the day, cron starts when either matches.
  const needsBoth = day?.startsWith('*') || weekday?.startsWith('*');
  let ms = afterMs - (afterMs % MINUTE_MS) + MINUTE_MS;
  while (ms <= afterMs + SEARCHED_MS) {
    const time = new Date(ms);
    const [isDay, isWeekday] = [days.includes(time.getDate()), weekdays.includes(time.getDay())];
    const isHour =
      hours.includes(time.getHours()) &&
      months.includes(time.getMonth() + 1) &&
      (needsBoth ? isDay && isWeekday : isDay || isWeekday);
    if (isHour && minutes.includes(time.getMinutes())) yield ms;
    ms += (isHour ? 1 : 60 - time.getMinutes()) * MINUTE_MS;
  }
}

/** The shortest time between two starts. Null if they are weeks apart, or unknown. */
export function cronIntervalMs(times: string): number | null {
  const starts: number[] = [];
  for (const ms of cronStartsMs(times, SAMPLE.fromMs)) {
    if (ms > SAMPLE.fromMs + SAMPLE.forMs || starts.length === SAMPLE.startsMax) break;
    starts.push(ms);
  }
  const gaps = starts.slice(1).map((ms, at) => ms - (starts[at] ?? 0));
  return gaps.length === 0 ? null : Math.min(...gaps);
}

/** Reads a list of numbers, names and ranges with steps. Null for any other text. */
function valuesOf(
  field: string | undefined,
  min: number,
  max: number,
  names = '',
): readonly number[] | null {
  const numberOf = (word: string): number => {
    const at = names.split(' ').indexOf(word.toLowerCase());
    return at === -1 ? Number(word) : min + at;
  };
  const values: number[] = [];
  for (const part of (field ?? '').split(',')) {
    const [whole, first, last, step] =
      /^(?:\*|(\w+)(?:-(\w+))?)(?:\/([1-9]\d*))?$/.exec(part) ?? [];
    const from = first === undefined ? min : numberOf(first);
    const to = last !== undefined ? numberOf(last) : first === undefined || step ? max : from;
    if (whole === undefined || !(min <= from && from <= to && to <= max)) return null;
    for (let value = from; value <= to; value += Number(step ?? 1)) values.push(value);
  }
  return values;
}
