/** Creates the slots of a storage that decides, and packs them. `slots.ts` explains and reads them. */
import { assert } from '../../core/errors.js';
import type { ConditionalWrites, FileStorage } from '../../core/ports.js';
import { encodeRecordFrames } from '../session/strongRecords.js';
import type { Keyring } from './keyring.js';
import type { KnownSegment } from './memory.js';
import {
  isSameSegmentRange,
  partsOfMerged,
  segmentsInListing,
  type ListedSegment,
  type SegmentRange,
} from './names.js';
import { branchOf, uploadSegments } from './publish.js';
import type { Segment } from './segment.js';
import type { StorageSession } from './session.js';
import {
  strongIndexHeldByStorage,
  vectorHeldByStorage,
  withoutSupersededSegments,
} from './survey.js';
import { buildMissingSegments, mergeSegments } from './writing.js';
import { chunkIdsIn, holdsChunkTest } from './storedChunks.js';

/** The number of slots or packs that one pack replaces. */
export const SLOTS_PER_PACK = 16;
/** More commits than this go ahead in ordinary segments, so that a lost race costs little. */
const SLOT_COMMIT_BYTES_MAX = 256 * 1024;
/** Packs that would be larger than this aren't made. */
const PACK_BYTES_MAX = 4 * 1024 * 1024;

export interface NewSlot {
  /** In the format of `Ledger.take`. They hold the entries after `after`, up to `upTo`. */
  readonly records: readonly Uint8Array[];
  readonly after: number;
  readonly upTo: number;
  /** The hash of entry `upTo`, hex. */
  readonly head: string;
  /** False if no entry rests on commits. Such a slot must not wait for an upload. */
  readonly withCommits: boolean;
}

/** Creates one slot, and a pack if one is due. */
export class SlotWriter {
  private readonly slots: readonly ListedSegment[];

  constructor(
    private readonly session: StorageSession,
    private readonly keyring: Keyring,
    private readonly listed: readonly ListedSegment[],
    private readonly writer: string,
  ) {
    this.slots = slotsWithoutGap(listed, writer);
  }

  /** Returns null if the slot isn't this device's, or if it can't tell. */
  async create(slot: NewSlot): Promise<KnownSegment | null> {
    const { session, keyring, writer } = this;
    const { after, upTo, head, records } = slot;
    const commits = await this.commitsToCarry(slot.withCommits, after);
    const time = commits?.frames.at(-1)?.time ?? 0n;
    const entries = [...encodeRecordFrames(after, records)].map((frame) => ({ time, frame }));
    const segment: Segment = {
      ...{ spans: commits?.spans ?? [], absent: commits?.absent ?? [] },
      strong: { branch: branchOf(session.given.store), after, upTo, head },
      frames: [...(commits?.frames ?? []), ...entries],
    };
    const number = this.slots.at(-1)!.last + 1;
    const part = { writer, first: number, last: number };
    if (!keyring.isOffered(await keyring.current())) await keyring.share();
    const file = await this.seal(segment, part);
    const files = [file, ...(await this.duePack())];
    const packed = partsOfMerged(this.listed, this.slots).map((each) => session.nameOf(each));
    if (packed.length > 0) await session.request((storage) => storage.delete(packed));
    const now = await session.request((storage) => conditionalOf(storage).create(files));
    const created = slotsWithoutGap(segmentsInListing(now ?? []), writer).find((each) =>
      isSameSegmentRange(each, part),
    );
    if (created === undefined) return null;
    await session.own.replace(packed, [file]);
    const { spans, strong, frames } = segment;
    return { ...created, spans, strong, chunks: chunkIdsIn(frames) };
  }

  /** Call this once the ledger has the slot's entries. Uploads their chunks and new readers. */
  async noteCreated(known: KnownSegment, after: number): Promise<void> {
    const { session } = this;
    const { store } = session.given;
    const chunks: string[] = [];
    const { segments, absent } = session.memory;
    const isStored = holdsChunkTest([...segments, known]);
    for await (const hash of store.blobsSince(store.have(), after)) {
      if (!isStored(hash)) chunks.push(hash);
    }
    await session.keep({
      segments: [...segments.filter((each) => !isSameSegmentRange(each, known)), known],
      absent: [...new Set([...absent, ...chunks])],
    });
    await this.keyring.share();
    if (chunks.length > 0) await this.upload();
  }

  /** The commits that the storage lacks, if they fit into the slot. Otherwise uploads them now. */
  private async commitsToCarry(withCommits: boolean, after: number): Promise<Segment | null> {
    const { memory, given } = this.session;
    const branch = branchOf(given.store);
    // Readers can't take the slot without the entries before it, such as the move to this storage.
    if (strongIndexHeldByStorage(memory.segments, branch) < after) return this.upload();
    if (!withCommits) return null;
    const have = vectorHeldByStorage(memory.segments, given.store);
    const coverage = { ...memory, have, strong: after, withoutChunks: given.skipsLargeFiles };
    for await (const segment of buildMissingSegments(coverage, given.store, branch)) {
      const bytes = segment.frames.reduce((sum, { frame }) => sum + frame.byteLength, 0);
      return bytes <= SLOT_COMMIT_BYTES_MAX ? segment : this.upload();
    }
    return null;
  }

  private async upload(): Promise<null> {
    const { session, keyring, listed } = this;
    await uploadSegments(session, keyring, listed);
    return null;
  }

  /** All devices choose the same ranges, so packs never overlap in part. */
  private async duePack(): Promise<readonly (readonly [string, Uint8Array])[]> {
    const parts = partsOfDuePack(this.slots);
    const [first, last] = [parts[0], parts.at(-1)];
    if (first === undefined || last === undefined) return [];
    const opened = await Promise.all(parts.map((part) => this.session.fetchOwn(part)));
    const segments = opened.filter((each) => typeof each !== 'string');
    // A late device may have made one of them again. It would be another than the one that was read.
    const isKnown = (segment: Segment, at: number): boolean =>
      this.session.memory.segments.some(
        (each) =>
          isSameSegmentRange(each, parts[at]!) && each.strong?.head === segment.strong?.head,
      );
    if (segments.length < parts.length || !segments.every(isKnown)) return [];
    const pack = { writer: this.writer, first: first.first, last: last.last };
    return [await this.seal(mergeSegments(segments), pack)];
  }

  private async seal(segment: Segment, part: SegmentRange): Promise<readonly [string, Uint8Array]> {
    const { key } = await this.keyring.current();
    return (await this.session.seal(segment, part, key)).file;
  }
}

export function conditionalOf({ conditional }: FileStorage): ConditionalWrites {
  assert(conditional !== undefined, 'a storage without conditional writes was asked to decide');
  return conditional;
}

/** The slots and packs of `writer` that count, from number 0 up to the first gap. */
export function slotsWithoutGap(
  listed: readonly ListedSegment[],
  writer: string,
): readonly ListedSegment[] {
  const all = withoutSupersededSegments(listed.filter((part) => part.writer === writer));
  const gap = all.findIndex(({ first }, at) => first !== (all[at - 1]?.last ?? -1) + 1);
  return gap === -1 ? all : all.slice(0, gap);
}

/**
 * The first 16 files of equal length that fill a range of 16 times that length. The newest slot is
 * never among them, so that its creator can still find it.
 */
export function partsOfDuePack(slots: readonly ListedSegment[]): readonly ListedSegment[] {
  const lengthOf = ({ first, last }: SegmentRange): number => last - first + 1;
  for (const [at, first] of slots.slice(0, -SLOTS_PER_PACK).entries()) {
    const parts = slots.slice(at, at + SLOTS_PER_PACK);
    const isDue =
      first.first % (lengthOf(first) * SLOTS_PER_PACK) === 0 &&
      parts.every((part) => lengthOf(part) === lengthOf(first)) &&
      parts.reduce((sum, { size }) => sum + size, 0) <= PACK_BYTES_MAX;
    if (isDue) return parts;
  }
  return [];
}
