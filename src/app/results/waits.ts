/** Explains why commits that have arrived don't show yet. */
import type { Advice } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { devicesAwaitedByMoves } from '../../repo/moveBranch.js';
import type { Replica } from '../../repo/replica.js';
import { deviceLabel, shortTime } from './authorship.js';

/** Empty unless commits wait for an entry of the strong log (`repo/entryWait.ts`). */
export function entryWaitWarnings({ intake }: Replica): readonly Advice[] {
  const { untilMs } = intake.entryWait;
  if (untilMs === null) return [];
  const until = shortTime(new Date(untilMs).toISOString());
  const message =
    'some commits don’t show yet, because this copy lacks a decision of the group that their author had seen';
  return [{ message, repair: say`to fetch it: ${wn('sync')}; otherwise they show after ${until}` }];
}

/** Says for which devices the repair of a fork waits. */
export function waitingMoveWarnings(replica: Replica): readonly Advice[] {
  const names = devicesAwaitedByMoves(replica.history)
    .filter((id) => id !== replica.device)
    .map((id) => deviceLabel(replica, id));
  if (names.length === 0) return [];
  const message =
    'a device was restored from a backup or cloned, and one of its two lines of work waits';
  const repair = say`nothing is lost; run ${elsewhere(wn('sync'))} on ${names.join(', ')}, then here; if such a device is gone, see --fresh in ${wn('join', { help: true })}`;
  return [{ message, repair }];
}
