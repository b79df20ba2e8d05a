/**
 * Explains wrong clocks to people: which commits wait for their time, here or at a remote, and what
 * to do. `tree/commit/clockAhead.ts` repairs commits from a clock that was ahead.
 */
import { shell, wn } from '../../core/hints/commandLine.js';
import { hlcMs } from '../../core/model/hlc.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import type { CommitRef } from '../../repo/history/api.js';
import { wasRestamped } from '../../repo/restamp.js';
import type { Replica } from '../../repo/replica.js';
import { futureGenesisWarning } from '../../repo/futureGenesis.js';
import { deviceNameOrShortKey, shortTime } from './authorship.js';
import { countWithNoun } from './counted.js';
import { durationText, roundDuration } from '../../core/text/durations.js';

/** Commits of one device whose time is still in the future. Until then they have no effect. */
export interface FutureCommitsOfDevice {
  readonly device: DeviceId;
  /** Its name, or the end of its key. */
  readonly name: string;
  readonly commits: number;
  /** The time at which the last of these commits takes effect, in milliseconds since 1970. */
  readonly untilMs: number;
}

export interface FutureCommitsReport {
  readonly early: readonly FutureCommitsOfDevice[];
  /**
   * The number of waiting commits that their device has since replaced by copies with the right
   * time.
   */
  readonly remade: number;
}

export function commitsWaitingForTime(replica: Replica): FutureCommitsReport {
  const { history, ports } = replica;
  const latestMs = ports.clock.wallMs() + CLOCK_AHEAD_MAX_MS;
  const early = new Map<DeviceId, FutureCommitsOfDevice>();
  let remade = 0;
  for (const record of history.allLogs()) {
    const { dev, stored, folded } = record;
    const first = { log: history.logIdOf(record), seq: folded + 1 };
    if (folded >= stored.seq || hlcMs(history.record(first)?.hlc ?? 0n) <= latestMs) continue;
    const count = stored.seq - folded;
    if (wasRestamped(replica, first)) remade += count;
    else {
      const { commits = 0, untilMs = 0 } = early.get(dev) ?? {};
      const lastMs = hlcMs(stored.lastTime) - CLOCK_AHEAD_MAX_MS;
      early.set(dev, {
        device: dev,
        name: nameOf(replica, dev, first),
        commits: commits + count,
        untilMs: Math.max(untilMs, lastMs),
      });
    }
  }
  return { early: [...early.values()], remade };
}

/**
 * One warning for each device with commits dated in the future, with the command that fixes them.
 */
export function futureCommitWarnings(
  replica: Replica,
  early: readonly FutureCommitsOfDevice[],
): readonly UserText[] {
  const unborn = early.length > 0 ? futureGenesisWarning(replica) : null;
  if (unborn !== null) return [unborn];
  const now = timeText(replica.ports.clock.wallMs());
  return early.map(({ device, name, commits, untilMs }) => {
    const until = timeText(untilMs);
    return device === replica.device
      ? say`${countWithNoun(commits, 'commit')} made here while the clock was ahead would count only from ${until} on; to send them now: ${AGAIN}`
      : say`${countWithNoun(commits, 'commit')} of ${name} will count only from ${until} on, by this clock (${now}); if the clock there is ahead, correct it, then run there: ${AGAIN}`;
  });
}

const AGAIN = shell`${wn('commit')} && ${wn('sync')}`;

/**
 * The device's name for a warning. A device publishes its name in its first commit, which may
 * itself be waiting, so this also looks in the waiting commit.
 */
function nameOf({ authority, history, fold }: Replica, device: DeviceId, first: CommitRef): string {
  const ops = fold.groups.of(history.commit(first)).flatMap((group) => group?.ops ?? []);
  const publishedName = ops.find((op) => op.op === 'device')?.name ?? null;
  return deviceNameOrShortKey(showDevice(device), authority.deviceOf(device).name ?? publishedName);
}

/** Warns a user whose commits the remote holds back. The protocol doesn't say for which reason. */
export function heldBackWarning(remote: string, commits: number, nowMs: number): UserText {
  return say`${remote} holds back ${countWithNoun(commits, 'commit')} from here: their time hasn’t come there, earlier commits are missing, or it refused them. If this clock is ahead (${timeText(nowMs)}), correct it, then run here: ${AGAIN}`;
}

/** Warns a user whose commits are ahead of this clock, and have gone to a remote that only keeps them. */
export function earlyCommitsWarning(commits: number, nowMs: number): UserText {
  return say`the other devices will hold back ${countWithNoun(commits, 'commit')} from here, dated later than this clock (${timeText(nowMs)}). If this clock is behind, correct it. If it is right, run: ${AGAIN}`;
}

/** Warns a user whose clock and that of the remote disagree. */
export function clockSkewWarning(remote: string, aheadMs: number): UserText {
  const skew = clockSkewText(remote, aheadMs);
  return aheadMs > 0
    ? say`${skew}: your commits count elsewhere only when the other clock reaches their time. Correct the wrong clock, then run here: ${AGAIN}`
    : say`${skew}: commits of others count here only when this clock reaches their time. Correct the wrong clock, then run: ${wn('sync')}`;
}

export function clockSkewText(remote: UserText, aheadMs: number): UserText {
  const side = aheadMs > 0 ? 'ahead of' : 'behind';
  return say`this clock is ${durationText(roundDuration(Math.abs(aheadMs)), 'long')} ${side} that of ${remote}`;
}

function timeText(ms: number): string {
  return ms <= 8.64e15 ? shortTime(new Date(ms).toISOString()) : 'the end of time';
}
