/** The times at which a daily trigger is due. Some builds of Node.js lack `Temporal`, so this uses `Intl`. */
import { WnError } from '../../core/errors.js';
import type { TriggerSpec } from '../model/job.js';

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];

export function localTimeZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions() as { timeZone?: string };
  if (timeZone !== undefined && offsetFormat(timeZone) !== null) return timeZone;
  throw new WnError('usage', 'this machine’s time zone has no name that other machines know', {
    safe: 'nothing was submitted',
    hint: 'name one in the variable TZ, as in TZ=Europe/Berlin',
  });
}

function offsetFormat(timeZone: string): Intl.DateTimeFormat | null {
  try {
    return new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    return null;
  }
}

/**
 * If the clocks change, a time that occurs twice counts the first time, and one that is skipped counts
 * by the old clock. Throws `invalid` for an unknown zone.
 */
export function nextDailyMs(
  { time, zone }: NonNullable<TriggerSpec['daily']>,
  afterMs: number,
): number {
  const format = offsetFormat(zone);
  if (format === null)
    throw new WnError('invalid', `this machine doesn’t know the time zone ${zone}`);
  const offsetAt = (ms: number): number => {
    const [, sign, offset = '0:0'] = /GMT([+-])(\d+:\d+)/.exec(format.format(ms)) ?? [];
    return (sign === '-' ? -1 : 1) * msOfTime(offset);
  };
  for (let day = Math.floor((afterMs + offsetAt(afterMs)) / DAY_MS); ; day++) {
    const shown = day * DAY_MS + msOfTime(time);
    const byEachClock = [shown - offsetAt(shown - DAY_MS), shown - offsetAt(shown + DAY_MS)];
    const ms = byEachClock.find((each) => each + offsetAt(each) === shown) ?? byEachClock[0]!;
    if (ms > afterMs) return ms;
  }
}

function msOfTime(time: string): number {
  const [hours = 0, minutes = 0] = time.split(':').map(Number);
  return (60 * hours + minutes) * MINUTE_MS;
}
