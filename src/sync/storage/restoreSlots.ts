/**
 * Writes a damaged or missing slot again, from this copy's ledger. The new file has the same entries
 * as the old one, so no reader can get another decision from it.
 */
import { encodeRecordFrames } from '../session/strongRecords.js';
import type { Keyring } from './keyring.js';
import type { KnownSegment, LostSegment } from './memory.js';
import type { ListedSegment } from './names.js';
import { uploadSegments } from './publish.js';
import { EMPTY_SEGMENT, type Segment, type TimedFrame } from './segment.js';
import type { StorageSession } from './session.js';
import { conditionalOf } from './slotWriter.js';

/** Returns the number of slots written. Leaves out those whose entries the ledger lacks. */
export async function restoreSlots(
  session: StorageSession,
  keyring: Keyring,
  listed: readonly ListedSegment[],
  lost: readonly LostSegment[],
): Promise<number> {
  const rebuilt = new Map<LostSegment, Segment>();
  for (const slot of [...lost].sort((a, b) => a.first - b.first)) {
    const before = [...session.memory.segments, ...rebuilt.keys()].find(
      ({ writer, last }) => writer === slot.writer && last === slot.first - 1,
    );
    // After a rollback, another device may have filled the slot before with other entries.
    const fits =
      before === undefined
        ? !slot.isMissing || slot.first === 0
        : await isInLedger(session, before);
    const segment = fits ? await rebuild(session, slot) : null;
    if (segment !== null) rebuilt.set(slot, segment);
  }
  if (rebuilt.size === 0) return 0;
  // The commits of these slots go ahead, because the entries rest on them.
  await uploadSegments(session, keyring, listed, [...rebuilt.keys()]);
  await keyring.share();
  let count = 0;
  for (const [slot, segment] of rebuilt) {
    const { file } = await session.seal(segment, slot, (await keyring.current()).key);
    // A device that never saw a missing slot may create it at the same moment, with other entries.
    const written = await session.request<object | null>((storage) =>
      slot.isMissing ? conditionalOf(storage).create([file]) : storage.put([file]),
    );
    if (written === null) break;
    count += 1;
  }
  return count;
}

async function isInLedger(
  { given }: StorageSession,
  { strong, last }: KnownSegment,
): Promise<boolean> {
  if (strong === null) return last === 0;
  return strong.head !== undefined && (await given.slots?.entryHash(strong.upTo)) === strong.head;
}

async function rebuild(session: StorageSession, slot: KnownSegment): Promise<Segment | null> {
  const [{ strong }, ledger] = [slot, session.given.store.strong];
  if (ledger === undefined || !(await isInLedger(session, slot))) return null;
  const frames: TimedFrame[] = [];
  for (let at = strong?.after ?? 0; at < (strong?.upTo ?? 0);) {
    const { records, upTo } = await ledger.read(at, strong?.upTo);
    if (records.length === 0) return null;
    for (const frame of encodeRecordFrames(at, records)) frames.push({ time: 0n, frame });
    at = upTo;
  }
  return { ...EMPTY_SEGMENT, strong, frames };
}
