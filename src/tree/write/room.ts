/** Keeps received files from filling the disk's reserve. */
import { hasRoomFor, noRoomForFileText } from '../../core/model/room.js';
import type { Replica } from '../../repo/replica.js';
import type { WriteStep } from './plan.js';
import { unwrittenPath, type UnwrittenPath } from '../paths/holds.js';

/** Returns the steps whose files fit, in their order, and notes a fault for each of the others. */
export function stepsThatFit(
  { replica, faults }: { readonly replica: Replica; readonly faults: Map<string, UnwrittenPath> },
  steps: readonly WriteStep[],
): readonly WriteStep[] {
  const room = steps.length === 0 ? undefined : replica.ports.room?.read();
  if (room === undefined) return steps;
  let growth = 0;
  return steps.filter(({ entry: { path }, shown, mine, over }) => {
    const size = mine?.size ?? (shown.type === 'file' ? shown.size : 0);
    // The old content is freed a moment later.
    const bytes = growth + Math.max(0, size - (over?.size ?? 0));
    const fits = bytes === growth || hasRoomFor(room, bytes);
    if (fits) growth = bytes;
    else faults.set(path, unwrittenPath('no_room', path, noRoomForFileText(room, bytes)));
    return fits;
  });
}
