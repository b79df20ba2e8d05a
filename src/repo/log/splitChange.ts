/**
 * Makes a change of several commits all or nothing. If a crash kept only its first commits, half of a
 * text would count as committed, and the next commit would add the same files again.
 *
 * So the writer notes where the change begins, and removes the note once all of it is durable. The
 * log alone wouldn't do: it may also end within a change that was received, and that others have.
 *
 *   split-changes = JSON [{dev, epoch, seq, segment, offset}…]
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { orNull } from '../../core/errors.js';
import { isPartOfChange } from '../../core/model/frame.js';
import type { Storage } from '../../core/ports.js';
import type { StoredCommitStart } from './segment.js';
import type { LogStore } from './store.js';

const NOTE = 'split-changes';

/** Like `LogStore.write`, for records that may include a change of several commits. */
export async function writeWholeChanges(storage: Storage, store: LogStore): Promise<void> {
  const starts = store.waitingSplitChanges;
  if (starts.length === 0) return store.write();
  await storage.replace(NOTE, utf8(JSON.stringify(starts)));
  await store.write();
  await storage.remove(NOTE);
}

/**
 * Takes back the changes that an interrupted write has left unfinished. Call it under the writer lock,
 * before the logs are indexed. An earlier program may have indexed them already; then they stay.
 */
export async function cutUnfinishedChanges(
  storage: Storage,
  store: LogStore,
  isIndexed: (start: StoredCommitStart) => boolean,
): Promise<void> {
  const note = await storage.read(NOTE);
  if (note === null) return;
  const starts = parseJson(note);
  for (const start of Array.isArray(starts) ? starts.filter(isStart) : []) {
    const unfinished = isIndexed(start) ? null : await unfinishedChangeAfter(store, start);
    // Without the sync, a power cut could still take the end of a whole change, once the note is gone.
    await (unfinished === null ? store.sync(start) : store.cutFrom(unfinished));
  }
  await storage.remove(NOTE);
}

/** Null if the log ends with a whole change. Also null for damage, which healing deals with. */
async function unfinishedChangeAfter(
  store: LogStore,
  from: StoredCommitStart,
): Promise<StoredCommitStart | null> {
  let start: StoredCommitStart | null = null;
  for await (const item of store.scan(from, { from, acknowledged: from })) {
    if (item.kind === 'damage') return null;
    if (item.kind !== 'commit') continue;
    if (orNull(() => isPartOfChange(item.payload)) !== true) start = null;
    else start ??= { ...from, ...item.position, seq: item.seq };
  }
  return start;
}

function isStart(value: unknown): value is StoredCommitStart {
  const { dev, epoch, seq, segment, offset } = (value ?? {}) as Record<string, unknown>;
  return (
    [dev, epoch].every((id) => typeof id === 'string' && /^[\da-f]+$/.test(id)) &&
    [seq, segment, offset].every((number) => Number.isSafeInteger(number))
  );
}
