/** Shows at a terminal what will keep a new schedule from syncing. */
import type { ScheduleObstacle } from '../../app/schedule/plan.js';
import { groupBy } from '../../core/collections.js';
import type { TextOutput } from '../output.js';

/** Warnings with the same repair share it. Each command of a longer repair can be copied by itself. */
export function renderObstacles(obstacles: readonly ScheduleObstacle[], out: TextOutput): void {
  for (const [repair, group] of groupBy(obstacles, (each) => out.printed(each.repair))) {
    for (const { message } of group) out.prose`warning: ${message}`;
    const { steps = [] } = group[0]!;
    out.prose(steps.length === 0 ? `repair: ${repair}` : 'repair:');
    for (const [at, { purpose, command }] of steps.entries()) {
      if (command === undefined) out.prose`  ${at + 1}. ${purpose}`;
      else out.nextStep(`  ${at + 1}. ${purpose}`, command);
    }
  }
}
