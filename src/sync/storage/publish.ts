/**
 * Writes this copy's segments: what the storage lacks, and merged segments that replace many small
 * ones.
 */
import { toHex, utf8 } from '../../core/bytes.js';
import { STORED_SMALL_SEGMENT_BYTES } from '../../core/limits.js';
import { hash } from '../../core/model/crypto.js';
import type { Succession } from '../../core/model/successions.js';
import { cleanUpStorage } from './cleanUp.js';
import type { Keyring } from './keyring.js';
import type { KnownSegment } from './memory.js';
import {
  containsSegmentRange,
  isSameSegmentRange,
  partsOfMerged,
  type ListedSegment,
  type SegmentRange,
} from './names.js';
import type { Segment } from './segment.js';
import type { StorageSession } from './session.js';
import { isInOneSegment, vectorHeldByStorage, strongIndexHeldByStorage } from './survey.js';
import {
  mergeSegments,
  chooseSegmentsToMerge,
  buildMissingSegments,
  OWN_SEGMENT_CHUNK_BYTES,
  type StorageSyncReplica,
} from './writing.js';
import type { StorageKey } from './keys.js';
import {
  CATALOGUE_SEGMENTS_MAX,
  catalogueOf,
  holdsChunkTest,
  isCatalogue,
  uncataloguedSegments,
} from './storedChunks.js';

/** Bytes of sealed segments that are written together. */
const STORED_BATCH_BYTES = 12 * 1024 * 1024;

/**
 * Uploads what the storage lacks, and returns the number of commits uploaded. `listed` has the
 * segments of all writers. `restored` are slots that the caller writes next, with their entries.
 */
export async function uploadSegments(
  session: StorageSession,
  keyring: Keyring,
  listed: readonly ListedSegment[],
  restored: readonly KnownSegment[] = [],
): Promise<number> {
  const own = listed.filter(({ writer }) => writer === session.self);
  const publisher = new Publisher(session, keyring, own);
  await publisher.write(restored);
  if (session.memory.keys.length === 0) return 0;
  if (session.given.isSilent === true && !publisher.hasWritten) return 0;
  await keyring.share();
  if (publisher.hasWritten) await publisher.merge();
  if (!session.given.skipsLargeFiles)
    await cleanUpStorage(session, keyring, listed, publisher.hasWritten);
  return publisher.sent;
}

/**
 * A program that carries a folder may replace the file with a clone's, even of the same size. So
 * without the service's tag, a small segment gets one that no listing shows, and is read back once.
 */
function withTag(known: KnownSegment, tag: string | undefined): KnownSegment {
  const isReadBack = known.spans.length > 0 && known.size < STORED_SMALL_SEGMENT_BYTES;
  return { ...known, tag: tag ?? (isReadBack ? 'unread' : null) };
}

class Publisher {
  sent = 0;
  hasWritten = false;
  /** Sealed segments that wait for their upload, and their key. */
  private batch: (Awaited<ReturnType<StorageSession['seal']>> & Pick<Segment, 'absent'>)[] = [];
  private key: StorageKey | null = null;

  constructor(
    private readonly session: StorageSession,
    private readonly keyring: Keyring,
    private readonly listed: readonly ListedSegment[],
  ) {}

  async write(restored: readonly KnownSegment[]): Promise<void> {
    const { session } = this;
    const { memory, given } = session;
    const branch = branchOf(given.store);
    const covered = {
      ...memory,
      have: vectorHeldByStorage(memory.segments, given.store),
      strong: await this.usableEntries(branch, restored),
      withoutChunks: given.skipsLargeFiles,
    };
    // An interrupted upload may have left large segments without a catalogue.
    let uncatalogued = uncataloguedSegments(this.ownSegments()).filter(
      ({ size }) => size >= OWN_SEGMENT_CHUNK_BYTES,
    ).length;
    for await (const segment of buildMissingSegments(covered, given.store, branch)) {
      if (uncatalogued >= (segment.isCatalogued ? CATALOGUE_SEGMENTS_MAX : 1)) {
        await this.addCatalogue();
        uncatalogued = 0;
      }
      await this.add(segment);
      if (segment.isCatalogued) uncatalogued += 1;
    }
    if (uncatalogued > 0) await this.addCatalogue();
    await this.put();
    if (memory.lostChunks && !given.skipsLargeFiles) await session.keep({ lostChunks: '' });
  }

  /**
   * The last entry that a new copy can get from this storage. Once a storage no longer decides,
   * readers take its entries only with the move that vouches for them. Slots and earlier uploads
   * lack that move, so their entries are uploaded once more.
   */
  private async usableEntries(branch: string, restored: readonly KnownSegment[]): Promise<number> {
    const { session } = this;
    const { segments, vouchedUpTo = 0 } = session.memory;
    const { store, slots, isSilent } = session.given;
    const held = strongIndexHeldByStorage([...segments, ...restored], branch);
    const index = store.strong?.index() ?? 0;
    const movesUpTo = store.strong?.storage?.()?.since ?? index;
    // Spares most syncs the opening of the ledger.
    const isChecked = held >= index && vouchedUpTo === movesUpTo;
    if (isChecked || slots === undefined || isSilent === true) return held;
    const unvouched = (await slots.endedPeriods()).find(
      (period) => period.upTo <= index && !isInOneSegment(segments, branch, period),
    );
    if (unvouched !== undefined) return Math.min(held, unvouched.after);
    await session.keep({ vouchedUpTo: movesUpTo });
    return held;
  }

  private addCatalogue(): Promise<void> {
    const own = [...this.ownSegments(), ...this.batch.map(({ known }) => known)];
    return this.add(catalogueOf(this.session.self, uncataloguedSegments(own)), 1);
  }

  /** Seals a segment under the next number after `gap` unused ones. Uploads a full batch. */
  private async add(segment: Segment, gap = 0): Promise<void> {
    const { session, batch } = this;
    const number = (batch.at(-1)?.known.last ?? session.memory.next - 1) + 1 + gap;
    const part = { writer: session.self, first: number, last: number };
    this.key ??= await this.keyring.current();
    batch.push({ ...(await session.seal(segment, part, this.key.key)), absent: segment.absent });
    const bytes = batch.reduce((sum, { known }) => sum + known.size, 0);
    if (bytes >= STORED_BATCH_BYTES) await this.put();
  }

  private async put(): Promise<void> {
    const { session, keyring, batch: made, key } = this;
    if (key === null) return;
    [this.batch, this.key] = [[], null];
    if (!this.hasWritten) await this.removeMerged();
    // A number is never used again, because a failed write may still arrive.
    await session.keep({ next: made.at(-1)!.known.last + 1 });
    const keys = await keyring.fileFor(key);
    const files = made.map(({ file }) => file);
    if (keys !== null) files.splice(keyring.isOffered(key) ? files.length : 0, 0, keys);
    const tags = await session.putNew(files).catch(async (error: unknown) => {
      // The unused numbers are free again. If this copy skipped them, it could upload its commits
      // beside the clone's without a second collision, and neither would see the fork.
      const taken = made.find(
        ({ file }) => session.isCollision(error) && error.details['name'] === file[0],
      );
      if (taken !== undefined) await session.keep({ next: taken.known.last + 1 });
      throw error;
    });
    const mergeable = made.filter(({ known }) => known.spans.length > 0 || known.strong !== null);
    await session.own.replace(
      [],
      mergeable.map(({ file }) => file),
    );
    if (keys !== null) await keyring.noteGiven(key);
    const written = made.map(({ known, file }) => withTag(known, tags.get(file[0])));
    const segments = [...session.memory.segments, ...written];
    const absent = new Set([...session.memory.absent, ...made.flatMap((each) => each.absent)]);
    const isStored = holdsChunkTest(segments);
    await session.keep({ segments, absent: [...absent].filter((chunk) => !isStored(chunk)) });
    this.hasWritten = true;
    for (const { from, to } of made.flatMap(({ known }) => known.spans)) this.sent += to - from + 1;
  }

  private ownSegments(): readonly KnownSegment[] {
    const { memory, self } = this.session;
    return memory.segments
      .filter(({ writer }) => writer === self)
      .sort((a, b) => a.first - b.first);
  }

  /**
   * Uploads one segment that combines small ones. A later sync deletes the small ones, once it has
   * seen the merged segment in the listing.
   */
  async merge(): Promise<void> {
    const { session } = this;
    const own = this.ownSegments();
    // The merged segment replaces all numbers in its range, so this copy has to know each of them.
    const isSure = own.every(({ goneMs, tried }) => goneMs === undefined && tried === undefined);
    // A catalogue and its segments stay as they are, so that readers can skip them.
    const mergeable = own.slice(own.findLastIndex(isCatalogue) + 1);
    const parts = isSure ? chooseSegmentsToMerge(mergeable) : [];
    const [first, last] = [parts[0], parts.at(-1)];
    if (first === undefined || last === undefined) return;
    const segments = await this.reread(parts);
    if (segments === null) return;
    const part = { writer: session.self, first: first.first, last: last.last };
    const { key } = await this.keyring.current();
    const { file, known } = await session.seal(mergeSegments(segments), part, key);
    await session.putNew([file]);
    await session.own.replace(
      parts.map((each) => session.nameOf(each)),
      [file],
    );
    const others = session.memory.segments.filter((each) => !containsSegmentRange(part, each));
    await session.keep({ segments: [...others, known] });
  }

  /**
   * Loads this copy's segments for a merge. If one is unreadable, returns null and marks that segment
   * for the next sync, which reads it again and heals it.
   */
  private async reread(parts: readonly SegmentRange[]): Promise<readonly Segment[] | null> {
    const { session } = this;
    const opened = await Promise.all(parts.map((part) => session.fetchOwn(part)));
    const bad = parts.filter((_, at) => typeof opened[at] === 'string');
    if (bad.length > 0) {
      const marked = (each: KnownSegment): KnownSegment =>
        bad.some((part) => isSameSegmentRange(part, each)) ? { ...each, tag: 'unread' } : each;
      await session.keep({ segments: session.memory.segments.map(marked) });
      return null;
    }
    return opened.filter((each) => typeof each !== 'string');
  }

  /**
   * Deletes segments that a merged segment has replaced. Call this before an upload, so that a Git
   * storage needs one push for both.
   */
  private async removeMerged(): Promise<void> {
    const seen = this.session.memory.segments.filter(({ tag }) => tag !== null);
    const names = partsOfMerged(this.listed, seen).map((part) => this.session.nameOf(part));
    if (names.length > 0) await this.session.request((storage) => storage.delete(names));
  }
}

/**
 * Returns a hash of the consensus group's recoveries, or '' without any. A recovery may replace
 * entries of the strong log, so segments record which history their entries belong to.
 */
export function branchOf({ strong }: StorageSyncReplica): string {
  return branchOfSuccessions(strong?.successions() ?? []);
}

/** True for the branch of entries that were stored before one of the ledger's recoveries. */
export function isFormerBranch({ strong }: StorageSyncReplica, branch: string): boolean {
  const all = strong?.successions() ?? [];
  return all.some((_, count) => branchOfSuccessions(all.slice(0, count)) === branch);
}

export function branchOfSuccessions(successions: readonly Succession[]): string {
  if (successions.length === 0) return '';
  return toHex(hash('wn/storage-branch/1', utf8(JSON.stringify(successions))).subarray(0, 8));
}
