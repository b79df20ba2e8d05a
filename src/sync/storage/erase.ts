/**
 * Carries out purges in a storage. A device reads each segment once after an order, and overwrites
 * those with purged content under their own names. Nothing is deleted or renumbered, so a concurrent
 * push survives, slots keep their order, and the folder of a lost device is erased like any other.
 */
import { nullOn, orNull } from '../../core/errors.js';
import type { PurgeFilter } from '../../repo/upkeep/api.js';
import { isOrderLog } from '../../repo/purge/api.js';
import { MessageAssemblers } from '../intake.js';
import { decodeMessage, type SyncMessage } from '../session/frames.js';
import { packRuns } from '../session/pack.js';
import { encodeRecordFrames } from '../session/strongRecords.js';
import type { Keyring } from './keyring.js';
import type { KnownSegment } from './memory.js';
import { isSameSegmentRange, type ListedSegment, type SegmentRange } from './names.js';
import { branchOf, isFormerBranch } from './publish.js';
import type { Segment, TimedFrame } from './segment.js';
import type { StorageSession } from './session.js';
import { splitEntries } from './slots.js';
import { chunkHashIn, holdsChunkTest } from './storedChunks.js';

/** Each round can find more chunks: first those that commits name, then those in lists and their parts. */
const ROUNDS_MAX = 4;

/** The files that had nothing to erase. */
export interface CheckedFiles {
  /** The `PurgeFilter.version` and the ledger's branch at that time. */
  readonly version: string;
  readonly sizes: Readonly<Record<string, number>>;
}

export async function eraseInStorage(
  session: StorageSession,
  keyring: Keyring,
  listed: readonly ListedSegment[],
  filter: PurgeFilter,
): Promise<void> {
  await uploadOrders(session, keyring, listed, filter);
  // Each run of a pipeline would download everything a second time.
  if (session.given.isRunner === true) return;
  const knownBefore = filter.chunks.size;
  for (let round = 1; round <= ROUNDS_MAX; round++) {
    const { version } = filter;
    await checkSegments(session, keyring, listed, filter);
    if (filter.version === version) break;
  }
  // This copy may have got chunks that only a dropped entry names.
  if (filter.chunks.size > knownBefore) await filter.dropStrayChunks(filter.chunks);
}

/**
 * Each order gets a folder whose name sorts before all others. So readers take the orders first, and
 * in their sequence.
 */
async function uploadOrders(
  session: StorageSession,
  keyring: Keyring,
  listed: readonly ListedSegment[],
  filter: PurgeFilter,
): Promise<void> {
  for (const [at, { id, run }] of filter.orders().entries()) {
    const ending = id.slice(0, 16);
    if (listed.some(({ writer }) => writer.endsWith(ending))) continue;
    const part = { writer: at.toString(16).padStart(16, '0') + ending, first: 0, last: 0 };
    const order = run();
    const frames = [...packRuns([order])].map(({ frame }) => ({ time: 0n, frame }));
    const spans = [{ dev: order.dev, epoch: order.epoch, from: 0, to: 0 }];
    await store(session, keyring, part, { spans, strong: null, absent: [], frames });
  }
}

async function checkSegments(
  session: StorageSession,
  keyring: Keyring,
  listed: readonly ListedSegment[],
  filter: PurgeFilter,
): Promise<void> {
  const version = filter.version + branchOf(session.given.store);
  const { checked } = session.memory;
  const before = checked?.version === version ? checked.sizes : {};
  const sizes: Record<string, number> = {};
  const known = new Map(session.memory.segments.map((each) => [session.nameOf(each), each]));
  const outdated: string[] = [];
  let [isWhole, hasLists] = [filter.isComplete, false];
  for (const part of listed) {
    const name = session.nameOf(part);
    if (before[name] === part.size || isWithoutPurgedChunks(known.get(name), filter)) {
      sizes[name] = part.size;
      continue;
    }
    const segment = session.isHopeless(name, part.tag) ? 'damaged' : await session.fetch(part);
    // Whoever has the key can still read most of a damaged file.
    isWhole &&= segment !== 'locked' && segment !== 'damaged';
    if (typeof segment === 'string') continue;
    if (
      !hasLists &&
      segment.frames.some(({ frame }) => filter.chunks.has(chunkHashIn(frame) ?? ''))
    ) {
      await fetchMissingLists(session, filter);
      hasLists = true;
    }
    const current = await withoutFormerEntries(session, segment, filter);
    const erased = (await erasedSegment(current ?? segment, filter)) ?? current;
    await filter.save();
    sizes[name] = erased === null ? part.size : await store(session, keyring, part, erased);
    if (((await session.own.get(name))?.byteLength ?? sizes[name]) !== sizes[name])
      outdated.push(name);
  }
  // The cache has these segments as they were, and a merge would upload them again.
  const gone = (await session.own.names()).filter((name) => !(name in sizes));
  if (outdated.length + gone.length > 0) await session.own.replace([...outdated, ...gone], []);
  await session.keep({
    checked: { version, sizes },
    erasedOrders: isWhole ? filter.orders().length : 0,
  });
}

/** True for a segment that is known to hold only chunks of other files. It needs no download. */
function isWithoutPurgedChunks(known: KnownSegment | undefined, filter: PurgeFilter): boolean {
  if (known?.chunks === undefined || known.spans.length > 0 || known.strong !== null) return false;
  return ![...filter.chunks].some(holdsChunkTest([known]));
}

async function fetchMissingLists(session: StorageSession, filter: PurgeFilter): Promise<void> {
  // A list may have parts.
  for (let hasNew = true; hasNew;) {
    const missing = await filter.missingLists();
    hasNew = false;
    for (const part of missing.size === 0 ? [] : session.memory.segments) {
      if (part.chunks !== undefined && ![...missing].some(holdsChunkTest([part]))) continue;
      const segment = await session.fetch(part);
      if (typeof segment === 'string') continue;
      const lists = segment.frames.flatMap(({ frame }) => {
        const message = missing.has(chunkHashIn(frame) ?? '') ? decodeMessage(frame) : null;
        return message?.type === 'blob' && message.bytes
          ? [{ hash: message.hash, bytes: message.bytes }]
          : [];
      });
      if (lists.length > 0 && (await session.given.store.writeBlobs(lists)) < lists.length)
        hasNew = true;
    }
  }
}

/** This copy's segments from number `from` on need no check, since it had erased when it wrote them. */
export async function noteOwnSegmentsErased(session: StorageSession, from: number): Promise<void> {
  const { checked, segments } = session.memory;
  const written = segments.filter(({ writer, first }) => writer === session.self && first >= from);
  if (checked === undefined || written.length === 0) return;
  const added = Object.fromEntries(written.map((part) => [session.nameOf(part), part.size]));
  await session.keep({ checked: { ...checked, sizes: { ...checked.sizes, ...added } } });
}

/** Returns the file's size. */
async function store(
  session: StorageSession,
  keyring: Keyring,
  { writer, first, last }: SegmentRange,
  segment: Segment,
): Promise<number> {
  const part = { writer, first, last };
  await keyring.share();
  const { file, known } = await session.seal(segment, part, (await keyring.current()).key);
  await session.request((storage) => storage.put([file]));
  const { segments } = session.memory;
  const old = segments.find((each) => isSameSegmentRange(each, part));
  // A segment that this copy has yet to take must stay unread.
  if (old !== undefined || segment.spans.some(isOrderLog)) {
    const now = { ...known, ...(old?.tried !== undefined && { tried: old.tried }) };
    await session.keep({ segments: [...segments.filter((each) => each !== old), now] });
  }
  return known.size;
}

/**
 * Null unless the segment's entries were stored before a recovery. No order lists stand-ins for those
 * that the recovery has dropped. So all of them go: an upload stores a recovered log from its start.
 */
async function withoutFormerEntries(
  { given }: StorageSession,
  segment: Segment,
  filter: PurgeFilter,
): Promise<Segment | null> {
  if (segment.strong === null || !isFormerBranch(given.store, segment.strong.branch)) return null;
  const { batches, frames } = splitEntries(segment.frames);
  await filter.noteRemoved(batches.flatMap(({ records }) => records));
  return { ...segment, strong: null, frames };
}

/** Null if the segment has nothing to erase. */
async function erasedSegment(segment: Segment, filter: PurgeFilter): Promise<Segment | null> {
  const parts = new MessageAssemblers();
  const frames: TimedFrame[] = [];
  const dropped: string[] = [];
  let isChanged = false;
  /** The frames of a message that isn't complete yet. */
  let open: TimedFrame[] = [];
  for (const timed of segment.frames) {
    open.push(timed);
    const message = orNull(() => decodeMessage(timed.frame));
    // A malformed message stays.
    const erased =
      message && (await erasedMessage(message, parts, filter).catch(nullOn('invalid')));
    if (erased === 'incomplete') continue;
    if (erased !== null && message?.type === 'blob') dropped.push(message.hash);
    frames.push(...(erased?.map((frame) => ({ time: timed.time, frame })) ?? open));
    isChanged ||= erased !== null;
    open = [];
  }
  if (!isChanged) return null;
  // A device that has a use for an absent chunk uploads it again.
  const absent = filter.mayKeep ? [...segment.absent, ...dropped] : segment.absent;
  return { ...segment, absent, frames: [...frames, ...open] };
}

/** The frames that replace a message; null if it stays. Throws `invalid`. */
async function erasedMessage(
  message: SyncMessage,
  parts: MessageAssemblers,
  filter: PurgeFilter,
): Promise<readonly Uint8Array[] | 'incomplete' | null> {
  if (message.type === 'blob') {
    const { hash, bytes } = message;
    return bytes !== null && (await filter.isPurged({ hash, bytes })) ? [] : null;
  }
  if (message.type === 'records') {
    const records = parts.records.add(message);
    if (records === null) return 'incomplete';
    const erased = await filter.records(message.after, records);
    return isSameItems(erased, records) ? null : [...encodeRecordFrames(message.after, erased)];
  }
  if (message.type !== 'runs' && message.type !== 'part') return null;
  const runs = message.type === 'runs' ? message.runs : parts.runs.add(message);
  if (runs === null) return 'incomplete';
  const erased = runs.map((run) => filter.run(run));
  return isSameItems(erased, runs) ? null : [...packRuns(erased)].map(({ frame }) => frame);
}

function isSameItems<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.every((item, at) => item === b[at]);
}
