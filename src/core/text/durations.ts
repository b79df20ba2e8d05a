/** Spans of time as people read them. */

const UNITS = [
  { ms: 86_400_000, long: 'day', short: 'day', narrow: 'd' },
  { ms: 3_600_000, long: 'hour', short: 'hour', narrow: 'h' },
  { ms: 60_000, long: 'minute', short: 'min', narrow: 'm' },
  { ms: 1_000, long: 'second', short: 's', narrow: 's' },
] as const;

function largestUnitIn(ms: number): (typeof UNITS)[number] {
  return UNITS.find((unit) => ms >= unit.ms) ?? UNITS[3];
}

/**
 * `1 hour 5 minutes` (long), `1 hour 5 min` (short) or `1h5m` (narrow). Drops what is smaller than
 * the first `unitsMax` units. A negative span, from clocks that differ, counts as 0.
 */
export function durationText(ms: number, style: 'long' | 'short' | 'narrow', unitsMax = 1): string {
  const first = UNITS.indexOf(largestUnitIn(ms));
  const parts: string[] = [];
  let restMs = Math.max(0, ms);
  for (const unit of UNITS.slice(first, first + unitsMax)) {
    const count = Math.floor(restMs / unit.ms);
    restMs %= unit.ms;
    if (count === 0 && parts.length > 0) continue;
    const plural = count !== 1 && unit[style] === unit.long ? 's' : '';
    parts.push(`${count}${style === 'narrow' ? '' : ' '}${unit[style]}${plural}`);
  }
  return parts.join(style === 'narrow' ? '' : ' ');
}

/** Rounds a span to its largest unit, so that a moment less than seven days isn't `6 days`. */
export function roundDuration(ms: number): number {
  const unitMs = largestUnitIn(ms).ms;
  return Math.round(ms / unitMs) * unitMs;
}
