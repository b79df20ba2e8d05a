/**
 * The error and the warning for a workspace whose genesis commit is dated in the future by this
 * machine's clock. Every right derives from that commit, and its hash is the workspace's id, so it
 * can't be made again with another time.
 */
import { WnError } from '../core/errors.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { CLOCK_AHEAD_MAX_MS } from '../core/limits.js';
import { hlcMs, showTime, showWallTime } from '../core/model/hlc.js';
import { say, type UserText } from '../core/phrase.js';
import type { ReplicaState } from './replicaState.js';

type Copy = Pick<ReplicaState, 'history' | 'ports' | 'ws'>;

/**
 * Throws `clock` if the genesis commit is dated in the future. Pass `until` if later commits make
 * the wait longer.
 */
export function refuseFutureGenesis(copy: Copy, until?: string): void {
  const made = madeInFuture(copy);
  if (made === null) return;
  throw new WnError('clock', cause(copy, made), {
    safe: 'nothing was changed',
    hint: say`correct this clock, then run the command again. ${advice(until ?? made)}`,
    details: { until: until ?? made },
  });
}

/** A warning if the genesis commit is dated in the future; otherwise null. */
export function futureGenesisWarning(copy: Copy): UserText | null {
  const made = madeInFuture(copy);
  return made === null
    ? null
    : say`${cause(copy, made)}, so no commit counts yet. Correct this clock, then run: ${wn('sync')}. ${advice(made)}`;
}

/** The time of the genesis commit. Null if that commit isn't here, or its time has come. */
function madeInFuture({ history, ports, ws }: Copy): string | null {
  const genesis = history.find(ws);
  const made = genesis === null ? 0n : history.lastTimeOf(genesis);
  return hlcMs(made) > ports.clock.wallMs() + CLOCK_AHEAD_MAX_MS ? showTime(made) : null;
}

function cause({ ports }: Copy, made: string): string {
  const now = showWallTime(ports.clock.wallMs());
  return `this clock says ${now}, but the workspace was made at ${made}`;
}

function advice(until: string): UserText {
  return say`If the clock is right, wait until ${until}. Or begin anew on the device that made the workspace: run ${elsewhere(wn('init', { fresh: true }))} there, and invite the others again`;
}
