/**
 * Begins the slots in a storage, and tests meanwhile that the storage can decide. Some services
 * ignore the condition of a write and report success, so their documentation isn't enough.
 */
import { equalBytes } from '../../core/bytes.js';
import { WnError, errorText, hasReason } from '../../core/errors.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import type { WorkspaceId } from '../../core/model/ids.js';
import type { Clock, Deflate, FileStorage, Rng } from '../../core/ports.js';
import { segmentName, slotWriterName, workspaceFolderName } from './names.js';
import { EMPTY_SEGMENT, sealSegment } from './segment.js';
import { conditionalOf } from './slotWriter.js';

export interface SlotSealingInputs {
  readonly workspace: WorkspaceId;
  /** The key that members have for this storage. */
  readonly key: Uint8Array;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly rng: Rng;
  readonly deflate: Deflate;
}

const OVERWRITES = 'it overwrites a file although it is told to keep an existing one';

/**
 * Creates slot 0, which has no entries, over three connections: two race, and the third comes late.
 * Throws `usage` unless exactly one wins, `unreachable` and `clock`.
 */
export async function beginSlotLog(
  open: () => FileStorage,
  remote: string,
  seat: string,
  inputs: SlotSealingInputs,
): Promise<void> {
  const [top, writer] = [workspaceFolderName(inputs.workspace), slotWriterName(seat)];
  const name = segmentName(top, { writer, first: 0, last: 0 });
  const connections = [open(), open(), open()] as const;
  const [first, second, late] = connections;
  try {
    for (const each of connections) await each.list(`${top}/${writer}`);
    checkClock(remote, await conditionalOf(first).timeMs(), inputs.clock.wallMs());
    const winners: Uint8Array[] = [];
    const compete = async (storage: FileStorage): Promise<void> => {
      const bytes = await sealSegment(EMPTY_SEGMENT, name, inputs.key, inputs);
      if ((await conditionalOf(storage).create([[name, bytes]])) !== null) winners.push(bytes);
    };
    // A Git host may refuse the loser of a race for the branch's lock instead.
    const [result] = await Promise.allSettled([compete(first), compete(second)]);
    if (winners.length === 0 && result.status === 'rejected') throw result.reason;
    await compete(late);
    const listed = (await late.list(`${top}/${writer}`)).find((file) => file.name === name);
    const stored = await late.get(name);
    const isKept = stored !== null && winners.every((bytes) => equalBytes(bytes, stored));
    if (winners.length <= 1 && listed !== undefined && isKept) return;
    await late.delete([name], 'now');
    if (winners.length > 1) throw cannotDecide(remote, OVERWRITES);
    if (listed === undefined) throw cannotDecide(remote, 'it doesn’t show a new file at once');
    // Readers of the slots try again after such a download, so it says nothing against the storage.
    if (stored?.byteLength !== listed.size) throw incompleteDownload(remote);
    throw cannotDecide(remote, OVERWRITES);
  } catch (error) {
    throw hasReason(error, 'no_conditions') ? cannotDecide(remote, errorText(error)) : error;
  } finally {
    await Promise.all(connections.map((each) => each.close()));
  }
}

function cannotDecide(remote: string, why: string): WnError {
  return new WnError('usage', `${remote} can’t decide: ${why}`, {
    hint: 'it still syncs as before; for claims, use a Git repository, a bucket that obeys If-None-Match, or an anchor',
    details: { reason: 'cannot_decide' },
  });
}

function incompleteDownload(remote: string): WnError {
  return new WnError('unreachable', `${remote} listed a test file, but didn’t send all of it`, {
    safe: 'nothing was changed',
    hint: 'run the same command again',
  });
}

/** Entries get the storage's time, and the group refuses requests that are stamped far from it. */
function checkClock(remote: string, theirsMs: number | null, oursMs: number): void {
  if (theirsMs === null || Math.abs(theirsMs - oursMs) <= CLOCK_AHEAD_MAX_MS / 2) return;
  const seconds = Math.round(Math.abs(theirsMs - oursMs) / 1_000);
  throw new WnError('clock', `the clocks of ${remote} and of this machine differ by ${seconds} s`, {
    safe: 'nothing was changed',
    hint: 'set the wrong one, then run the same command again',
  });
}
