/** Reads and appends to a deciding storage for a job that has only a summary. */
import { timeLimitClock } from '../../../core/terminal.js';
import { equalBytes } from '../../../core/bytes.js';
import { WnError } from '../../../core/errors.js';
import { STORAGE_LISTINGS_MAX } from '../../../core/limits.js';
import type { CacheFile, FileStorage, NamedBytes, StoredFile } from '../../../core/ports.js';
import { nodeDeflate as deflate } from '../../../node/deflate.js';
import type { StorageAddress } from '../../../node/storage/openFileStorage.js';
import { unsealKeysFile } from '../../../sync/storage/keys.js';
import {
  isSameSegmentRange,
  keyFilesIn,
  partsOfMerged,
  segmentName,
  segmentsInListing,
  slotWriterName,
  startingPointsFolderName,
  workspaceFolderName,
  type ListedSegment,
  type SegmentRange,
} from '../../../sync/storage/names.js';
import { readAhead } from '../../../sync/storage/readAhead.js';
import { fetchSegment } from '../../../sync/storage/reading.js';
import { EMPTY_SEGMENT, sealSegment, type Segment } from '../../../sync/storage/segment.js';
import {
  conditionalOf,
  partsOfDuePack,
  slotsWithoutGap,
} from '../../../sync/storage/slotWriter.js';
import { summaryFolderName } from '../../../sync/storage/startingPoints.js';
import { likelyCatalogues, readCatalogue } from '../../../sync/storage/storedChunks.js';
import { withoutSupersededSegments } from '../../../sync/storage/survey.js';
import { mergeSegments } from '../../../sync/storage/writing.js';
import { openAdapter } from '../../remotes/connect/openStorage.js';
import { impatient } from '../../remotes/overStorage.js';
import { SecondAddress } from '../../remotes/secondAddress.js';
import { leadsToStorage } from '../../remotes/decidingStorage.js';
import { storageOf } from '../../../consensus/strong/configuration.js';
import type { Context } from '../../workspace/context.js';
import type { Ticket } from '../../../caps/ticket.js';
import type { Signer } from '../../../core/model/crypto.js';
import { FollowedSummary } from './followSummary.js';
import { SummaryMiss, openSummary, signSummary, summaryId, type RunnerSummary } from './summary.js';

/** A job stores the summary again once it has had to read this many files. */
const READ_FILES_MAX = 12;

type ReadSlot = readonly [ListedSegment, Segment];

/** A slot that is ready to be created, with a pack if one is due. */
export interface SealedSlot {
  readonly part: SegmentRange;
  readonly segment: Segment;
  readonly files: readonly NamedBytes[];
}

export class SummarisedStorage {
  /** The last summary that was read, even if it no longer holds. */
  stored: RunnerSummary | null = null;
  private followed: FollowedSummary | null = null;
  private included = new Map<string, string | null>();
  private keys: readonly Uint8Array[] = [];
  private listed: readonly ListedSegment[] = [];
  private readFiles = 0;
  private opened: FileStorage | null = null;
  private readonly folder: string;
  private readonly id: string;
  private readonly cache: CacheFile;

  constructor(
    private readonly context: Context,
    private readonly runner: { readonly ticket: Ticket; readonly signer: Signer },
    readonly address: StorageAddress,
    private readonly requestMs: number,
  ) {
    this.folder = workspaceFolderName(runner.ticket.ws);
    this.id = summaryId(runner.signer.publicKey, address);
    let cached: Uint8Array | null = null;
    this.cache = { load: async () => cached, save: async (bytes) => void (cached = bytes) };
  }

  private get storage(): FileStorage {
    const { context, folder, id } = this;
    const options = {
      ...{ cache: this.cache, workspaceFolder: folder, defersLargeFiles: true },
      // Leaves out the starting points.
      isFetched: (name: string) => name.startsWith(`${folder}/`) || name.endsWith(id),
    };
    this.opened ??= impatient(
      openAdapter(context, this.address, options),
      timeLimitClock(context),
      this.requestMs,
    );
    return this.opened;
  }

  /** The next request connects again. */
  async disconnect(): Promise<void> {
    const { opened } = this;
    this.opened = null;
    await opened?.close(true);
  }

  timeMs(): Promise<number | null> {
    return conditionalOf(this.storage).timeMs();
  }

  /** The summary as of the storage's last slot. Throws `SummaryMiss`, or an error of the storage. */
  async read(): Promise<FollowedSummary> {
    try {
      let files = await this.storage.list(this.folder);
      const followed = (this.followed ??= await this.load(files));
      for (let listings = 1; !(await this.catchUp(followed, files)); listings++) {
        if (listings === STORAGE_LISTINGS_MAX) throw new SummaryMiss('listed files are missing');
        files = await this.storage.list(this.folder);
      }
      return followed;
    } catch (error) {
      if (error instanceof SummaryMiss) this.followed = null;
      throw error;
    }
  }

  private async load(files: readonly StoredFile[]): Promise<FollowedSummary> {
    const { ticket, signer } = this.runner;
    const starts = startingPointsFolderName(ticket.ws);
    const part = segmentsInListing(await this.storage.list(starts)).findLast(({ writer }) =>
      writer.endsWith(this.id),
    );
    if (part === undefined) throw new SummaryMiss('there is none');
    const keys: Uint8Array[] = [];
    for await (const [{ size }, bytes] of readAhead(keyFilesIn(files), ({ name }) =>
      this.storage.get(name),
    )) {
      if (bytes?.byteLength !== size) throw notArrived();
      const opened = unsealKeysFile(bytes, ticket.seed);
      if (opened?.workspace === ticket.ws) keys.push(opened.key, ...opened.older);
    }
    this.keys = keys;
    const segment = await fetchSegment(this.storage, segmentName(starts, part), keys, deflate);
    if (segment === 'missing' || segment === 'damaged') throw notArrived();
    const signed = segment === 'locked' ? undefined : segment.frames[0]?.frame;
    const summary = signed && openSummary(signed, signer.publicKey, this.address);
    if (!summary) throw new SummaryMiss('it can’t be opened');
    this.stored = summary;
    this.included = new Map(summary.included.map(({ name, tag }) => [name, tag]));
    return new FollowedSummary(summary, signer.publicKey);
  }

  /** False if files have moved since they were listed. */
  private async catchUp(followed: FollowedSummary, files: readonly StoredFile[]): Promise<boolean> {
    const isNew = (name: string, tag: string): boolean =>
      !this.included.has(name) || (this.included.get(name) ?? tag) !== tag;
    // A revocation brings a new key, and a new reader may hold the present one for less long.
    if (keyFilesIn(files).some(({ name, tag }) => isNew(name, tag)))
      throw new SummaryMiss('the members’ keys have changed');
    const deciding = storageOf(followed.state.configuration)!.address;
    if (!leadsToStorage(deciding, this.address)) {
      const { fileName } = new SecondAddress(this.runner.ticket.ws, deciding, this.address);
      if (!files.some(({ name, tag }) => name === fileName && !isNew(name, tag)))
        throw new SummaryMiss('the declaration of this address has changed');
    }
    this.listed = segmentsInListing(files);
    const writer = slotWriterName(followed.seat);
    const others = withoutSupersededSegments(this.listed.filter((part) => part.writer !== writer));
    const unread = others.filter((part) => isNew(this.nameOf(part), part.tag));
    if (!(await this.readCommits(followed, unread))) return false;
    const listedNames = new Set(files.map(({ name }) => name));
    for (const name of this.included.keys()) if (!listedNames.has(name)) this.included.delete(name);

    const slots = slotsWithoutGap(this.listed, writer);
    const end = slots.at(-1)?.last ?? -1;
    const hasGap = this.listed.some((part) => part.writer === writer && part.last > end);
    if (hasGap || end < followed.lastSlot) return false;
    // The last slot is read in any case, to see that the storage still has the summary's log.
    const from = Math.min(end, followed.lastSlot + 1);
    const read = await this.readSlots(slots.filter(({ last }) => last >= from));
    if (read === null) return false;
    this.readFiles += end - followed.lastSlot;
    for (const [{ last }, segment] of read) followed.takeSlot(last, segment);
    return true;
  }

  /** Skips the segments of chunks that a catalogue names. False if a file is missing. */
  private async readCommits(
    followed: FollowedSummary,
    unread: readonly ListedSegment[],
  ): Promise<boolean> {
    const skipped = new Set<ListedSegment>();
    for await (const [part, segment] of this.fetchAll(likelyCatalogues(unread, this.listed)))
      for (const [each] of (segment && readCatalogue(part, segment, unread)) ?? [])
        skipped.add(each);
    for (const part of skipped) this.included.set(this.nameOf(part), part.tag);
    for await (const [part, segment] of this.fetchAll(
      unread.filter((each) => !skipped.has(each)),
    )) {
      if (segment === null) return false;
      followed.takeSegment(segment);
      this.included.set(this.nameOf(part), part.tag);
      this.readFiles += Math.ceil(
        segment.frames.reduce((sum, { frame }) => sum + frame.byteLength, 1) / 8_192,
      );
    }
    return true;
  }

  /** Null unless all still count: a late device may have created a slot again that was packed. */
  private async readSlots(parts: readonly ListedSegment[]): Promise<readonly ReadSlot[] | null> {
    const read: ReadSlot[] = [];
    for await (const [part, segment] of this.fetchAll(parts)) {
      if (segment === null) return null;
      read.push([part, segment]);
    }
    const writer = parts[0]?.writer;
    if (writer === undefined || conditionalOf(this.storage).isAtomic) return read;
    const now = await this.listSlots(writer);
    return parts.every((part) => now.some((each) => isSameSegmentRange(each, part))) ? read : null;
  }

  private async listSlots(writer: string): Promise<readonly ListedSegment[]> {
    return slotsWithoutGap(
      segmentsInListing(await this.storage.list(`${this.folder}/${writer}`)),
      writer,
    );
  }

  /** Yields null for a file that is missing, or hasn't arrived whole. */
  private fetchAll(
    parts: readonly ListedSegment[],
  ): AsyncIterable<readonly [ListedSegment, Segment | null]> {
    this.storage.willGet?.(parts.map((part) => this.nameOf(part)));
    return readAhead(parts, async (part) => {
      const segment = await fetchSegment(this.storage, this.nameOf(part), this.keys, deflate);
      if (segment === 'locked') throw new SummaryMiss('a file has another key');
      return typeof segment === 'string' ? null : segment;
    });
  }

  /** Call it after `read`. Also deletes the files that packs have replaced. */
  async seal({ base, seat, lastSlot }: FollowedSummary, segment: Segment): Promise<SealedSlot> {
    const writer = slotWriterName(seat);
    const part = { writer, first: lastSlot + 1, last: lastSlot + 1 };
    const files = [await this.sealFile(segment, this.nameOf(part), base.key)];
    const slots = slotsWithoutGap(this.listed, writer);
    const due = partsOfDuePack(slots);
    const parts = due.length === 0 ? null : await this.readSlots(due);
    if (parts !== null) {
      const name = this.nameOf({ writer, first: due[0]!.first, last: due.at(-1)!.last });
      files.push(await this.sealFile(mergeSegments(parts.map(([, each]) => each)), name, base.key));
    }
    const packed = partsOfMerged(this.listed, slots).map((each) => this.nameOf(each));
    if (packed.length > 0) await this.storage.delete(packed);
    return { part, segment, files };
  }

  /** False doesn't prove a loss, because an answer may have been lost: ask `whoWon`. */
  async create({ part, files }: SealedSlot): Promise<boolean> {
    const now = await conditionalOf(this.storage).create(files);
    return slotsWithoutGap(segmentsInListing(now ?? []), part.writer).some((each) =>
      isSameSegmentRange(each, part),
    );
  }

  /** With `nobody`, the slot may still arrive. */
  async whoWon({ part, segment }: SealedSlot): Promise<'this job' | 'another' | 'nobody'> {
    const slots = await this.listSlots(part.writer);
    const found = slots.find(({ first, last }) => first <= part.first && part.last <= last);
    if (found === undefined) return 'nobody';
    const [, stored] = (await this.readSlots([found]))?.[0] ?? [];
    if (stored === undefined) throw notArrived();
    const own = segment.frames.at(-1)!.frame;
    return stored.frames.some(({ frame }) => equalBytes(frame, own)) ? 'this job' : 'another';
  }

  /** Stores the summary again if this job had much to read. */
  async storeIfDue(): Promise<void> {
    if (this.followed === null || this.readFiles < READ_FILES_MAX) return;
    await this.store(
      this.followed.updated(Array.from(this.included, ([name, tag]) => ({ name, tag }))),
    );
  }

  async store(summary: RunnerSummary): Promise<void> {
    const { ticket, signer } = this.runner;
    const writer = summaryFolderName(summary.endings, this.id);
    const name = segmentName(startingPointsFolderName(ticket.ws), { writer, first: 0, last: 0 });
    const frames = [{ time: 0n, frame: signSummary(summary, signer, this.address) }];
    await this.storage.put([await this.sealFile({ ...EMPTY_SEGMENT, frames }, name, summary.key)]);
  }

  private async sealFile(
    segment: Segment,
    name: string,
    key: Uint8Array,
  ): Promise<readonly [string, Uint8Array]> {
    return [name, await sealSegment(segment, name, key, { deflate, rng: this.context.rng })];
  }

  private nameOf(part: SegmentRange): string {
    return segmentName(this.folder, part);
  }
}

function notArrived(): WnError {
  return new WnError('unreachable', 'a listed file didn’t arrive whole');
}
