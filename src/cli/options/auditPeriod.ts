/** The period that `wn audit PATH` is about. */
import type { Period } from '../../app/rights/auditedPath.js';
import { WnError } from '../../core/errors.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { hlcMs } from '../../core/model/hlc.js';
import { parseLocalTime } from '../../core/text/localTime.js';
import type { Replica } from '../../repo/replica.js';
import type { CommandContext } from '../context.js';
import { revisionArgument, revisionUpTo } from './revisionArgument.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

interface PeriodFlags {
  readonly at?: string | undefined;
  readonly since?: string | undefined;
  readonly until?: string | undefined;
}

/** Without a flag, the period is this moment. It never reaches into the future. Throws `usage`. */
export async function auditPeriod(
  context: CommandContext,
  replica: Replica,
  { at, since, until }: PeriodFlags,
): Promise<Period> {
  // The newest commits may be stamped a little later than this machine's clock says.
  const stamps = replica.history.allLogs().map(({ stored }) => hlcMs(stored.lastTime));
  const wallMs = context.clock.wallMs();
  const nowMs = stamps.reduce((a, b) => (b > a && b < wallMs + CLOCK_AHEAD_MAX_MS ? b : a), wallMs);
  const msOf = async (text: string, resolve = revisionArgument): Promise<number> =>
    text === '@' || text === 'HEAD' ? nowMs : hlcMs((await resolve(context, replica, text)).time);
  let fromMs = since !== undefined ? await msOf(since) : until === undefined ? nowMs : 0;
  let toMs = until === undefined ? nowMs : await msOf(until, revisionUpTo);
  if (at !== undefined) {
    const localDay =
      /^[a-z ]+$/i.test(at) && !/noon$/i.test(at) ? parseLocalTime(at, wallMs) : null;
    fromMs = localDay ?? (await msOf(at));
    const isDay = localDay !== null || /^\d{4}-\d\d-\d\d$/.test(at);
    // A day has 23 or 25 hours if summer time begins or ends.
    toMs = isDay ? new Date(fromMs).setHours(24, 0) - 1 : fromMs;
  }
  if (fromMs <= Math.min(toMs, nowMs)) return { fromMs, toMs: Math.min(toMs, nowMs) };
  const why = fromMs > nowMs ? 'begins in the future' : 'ends before it begins';
  throw new WnError('usage', `that period ${why}`, {
    hint: say`name a day that has begun, as in --at yesterday; to see when rights will end: ${wn('cap list')}`,
  });
}
