/** Gives a job's new task a path that no other job gets. */
import { toHex } from '../../core/bytes.js';
import { rethrowIfBug, type ErrorCode } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Rng } from '../../core/ports.js';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import type { Schema } from '../../tree/fields/schema.js';
import { taskFileIn } from '../../tree/tasks/newTask.js';
import type { TaskName } from '../runnerHost/reservations.js';
import { OvertakenError, retryLostRaces } from '../strong/sendWrites.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import type { RunnerNewFile } from './access.js';
import type { Runner } from './identity.js';

/** Bounds the search for a task's name, which an anchor's answer steers. */
const TAKEN_NAMES_MAX = 1_000_000;
/** An ordinary commit needs neither the group nor the right `strong`, so these don't stop it. */
const WITHOUT_GROUP: readonly ErrorCode[] = ['no_quorum', 'unknown_outcome', 'denied', 'conflict'];

/** The folder for which the job's ticket holds. */
export function scopeOf({ caps }: Runner): NodeId {
  return caps.at(-1)!.cap.scope.at(-1)!;
}

/**
 * Repeats `reserve` while it throws `conflict`, because another job was faster. Null if the group
 * can't reserve a name for this job.
 */
export async function tryReserving<Reserved>(
  context: Context,
  { caps }: Runner,
  reserve: () => Promise<Reserved>,
): Promise<Reserved | null> {
  if (!hasRights(caps.at(-1)!.cap.act, RIGHT_BITS.strong)) return null;
  const attempt = (): Promise<Reserved> =>
    reserve().catch((error: unknown) => {
      const { code, message } = rethrowIfBug(error);
      throw code === 'conflict' ? new OvertakenError(code, message) : error;
    });
  return retryLostRaces({ ports: context }, attempt).catch((error: unknown) => {
    const { code, message } = rethrowIfBug(error);
    if (!WITHOUT_GROUP.includes(code)) throw error;
    logDebug(context, 'decision', () => `no name was reserved: ${message}`);
    return null;
  });
}

/** The task as a plain new file. A name that isn't reserved gets a random ending. */
export function fileOfTask(
  file: RunnerNewFile,
  schema: Schema,
  name: TaskName & { readonly isReserved: boolean },
  rng: Rng,
): RunnerNewFile {
  let taken = Math.min(name.taken, TAKEN_NAMES_MAX);
  const lookUps = { nextNumber: () => name.number, isTaken: () => taken-- > 0 };
  const task = taskFileIn(schema, file.title ?? '', lookUps);
  const ending = name.isReserved ? '' : `-${toHex(rng.bytes(4))}`;
  const path = task.path.replace(/\.md$/, `${ending}.md`);
  return { ...file, title: null, path, body: task.body + file.body };
}
