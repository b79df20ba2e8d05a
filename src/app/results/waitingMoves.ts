/** Says for which devices the repair of a fork waits. */
import { devicesAwaitedByMoves } from '../../repo/moveBranch.js';
import type { Replica } from '../../repo/replica.js';
import { deviceLabel } from './authorship.js';

export function waitingMoveWarnings(replica: Replica): readonly string[] {
  const names = devicesAwaitedByMoves(replica.history)
    .filter((id) => id !== replica.device)
    .map((id) => deviceLabel(replica, id));
  if (names.length === 0) return [];
  return [
    'a device was restored from a backup or cloned, and one of its two lines of work waits; ' +
      `nothing is lost; run wn sync on ${names.join(', ')}, then here; if such a device is gone, see --fresh in wn join --help`,
  ];
}
