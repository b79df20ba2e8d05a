/** Chooses the stamp of this copy's next commit. */
import { WnError } from '../core/errors.js';
import { wn } from '../core/hints/commandLine.js';
import { CLOCK_AHEAD_MAX_MS } from '../core/limits.js';
import { hlcFromMs, hlcMs, nextHlc, showTime, showWallTime } from '../core/model/hlc.js';
import type { LogId } from '../core/model/ids.js';
import { say } from '../core/phrase.js';
import { refuseFutureGenesis } from './futureGenesis.js';
import type { CommitRef } from './history/history.js';
import type { ReplicaState } from './replicaState.js';

/** A stamp after those of `log` and `past`. Throws `clock` if that is too far ahead of this clock. */
export function nextCommitTime(
  replica: ReplicaState,
  log: LogId,
  past: readonly CommitRef[],
): bigint {
  const { history } = replica;
  const nowMs = replica.ports.clock.wallMs();
  const own = history.log(log)?.stored.lastTime ?? 0n;
  const greatest = past.reduce((max, ref) => {
    const time = history.lastTimeOf(ref);
    return time > max ? time : max;
  }, own);
  const hlc = nextHlc(nowMs, greatest);
  if (hlcMs(hlc) <= nowMs + CLOCK_AHEAD_MAX_MS) return hlc;
  const until = showTime(hlc - hlcFromMs(CLOCK_AHEAD_MAX_MS));
  const now = showWallTime(nowMs);
  // If the genesis commit itself is in the future, setting commits aside can't help.
  refuseFutureGenesis(replica, until);
  const message = `this clock says ${now}, but the newest commit here is from ${showTime(hlc)}`;
  throw new WnError('clock', message, {
    safe: 'nothing was changed',
    hint: say`correct this clock, then run the command again (if the clock is right, wait until ${until}, or run: ${wn('commit', { 'trust-clock': true })})`,
    details: { until },
  });
}
