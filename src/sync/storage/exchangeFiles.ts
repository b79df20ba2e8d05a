/**
 * Syncs a replica with a storage that knows nothing of `wn`. No two copies write the same file
 * there, so no device ever waits for another. Old lists and missing files are ordinary: what
 * can't be read now is tried again at the next exchange.
 */
import { toHex } from '../../core/bytes.js';
import type { WnError } from '../../core/errors.js';
import { STORAGE_LISTINGS_MAX, STORED_SMALL_SEGMENT_BYTES } from '../../core/limits.js';
import type { StoredFile } from '../../core/ports.js';
import { logKey, vectorHash, vectorOf } from '../session/have.js';
import type { AdvertisedLogHead } from '../session/store.js';
import { eraseInStorage, noteOwnSegmentsErased } from './erase.js';
import { StorageHealer } from './heal.js';
import { Keyring } from './keyring.js';
import type { KnownSegment } from './memory.js';
import {
  isDeviceFolder,
  isSameListing,
  keyFilesIn,
  isSameSegmentRange,
  segmentsInListing,
  containsSegmentRange,
  type ListedSegment,
} from './names.js';
import { isFormerBranch, uploadSegments } from './publish.js';
import {
  importSegments,
  runsInSegment,
  summaryOf,
  type SegmentFailure,
  type SegmentOrFailure,
  type SegmentReadResult,
} from './reading.js';
import { FrameImporter } from '../intake.js';
import type { SegmentHeader } from './segment.js';
import { StorageSession, type StorageSyncInputs } from './session.js';
import { SlotLog, type SlotOutcome } from './slots.js';
import { deleteEndedStartingPoints, storeStartingPoint } from './startingPoints.js';
import { vectorHeldByStorage, compareListing } from './survey.js';
import type { StorageSyncReplica } from './writing.js';
import { fetchWantedChunks } from './fetchChunks.js';
import { holdsChunkTest, likelyCatalogues, readCatalogue } from './storedChunks.js';
import type { PurgeFilter } from '../../repo/upkeep/api.js';
import { isRestampedEpoch } from '../../repo/fold/api.js';
import { forkedRanges } from '../../repo/history/api.js';

/** A clone's large upload can win several names in a row, before its commits arrive. */
const COLLISIONS_MAX = 16;

/** Numbers of files that couldn't be used, for messages. */
export interface UnusableFileCounts {
  /** Missing from a carried folder, and too large to store again before an hour has passed. */
  readonly gone: number;
  /** Not whole yet, damaged or swapped. */
  readonly damaged: number;
  /** Listed but not there, or in need of commits that are missing. */
  readonly late: number;
  /** Sealed with a key that this device doesn't have yet. */
  readonly locked: number;
}

/** A file that may have commits which this copy lacks. `missing` includes a file that needs missing ones. */
export interface UnreadFile {
  readonly name: string;
  readonly why: SegmentFailure;
}

export interface StorageSyncOutcome extends Pick<
  FrameImporter,
  'added' | 'pending' | 'forks' | 'chunks' | 'rejected'
> {
  /** An error of the storage, such as `unreachable`. Progress before the error is kept. */
  readonly error: WnError | null;
  readonly sent: number;
  readonly troubles: UnusableFileCounts;
  readonly unread: readonly UnreadFile[];
  /** Numbers of damaged or missing files: stored again, given up, and still lost. */
  readonly healed: number;
  readonly deleted: number;
  readonly lost: number;
  /** The commits that the storage holds. */
  readonly have: readonly AdvertisedLogHead[];
  /** Null unless this storage decides. */
  readonly slots: SlotOutcome | null;
  /** See `SlotLog.sameAs`. */
  readonly sameAs?: string | null | undefined;
}

export type StorageSyncMode = 'sync' | 'push' | 'pull';

/** Throws errors of this side, such as a full disk. */
export async function syncWithStorage(
  given: StorageSyncInputs,
  mode: StorageSyncMode,
): Promise<StorageSyncOutcome> {
  await given.store.strong?.prepare?.();
  const exchange = new Exchange(new StorageSession(given));
  return exchange.run(mode);
}

class Exchange {
  private readonly intake: FrameImporter;
  private readonly troubles = { late: 0, locked: 0 };
  /** The names of the segments that seem damaged. */
  private damaged = new Set<string>();
  private readonly healer: StorageHealer;
  /** The segments of the last listing that couldn't be opened. */
  private unopened: (readonly [ListedSegment, SegmentFailure])[] = [];
  private readonly slots: SlotLog;
  private slotOutcome: SlotOutcome | null = null;
  private sent = 0;
  private listing: readonly StoredFile[] = [];

  constructor(private readonly session: StorageSession) {
    this.intake = new FrameImporter(session.given.store);
    this.intake.trustsEntries = session.given.slots?.trustsEntries === true;
    this.slots = new SlotLog(session);
    this.healer = new StorageHealer(session, this.slots);
  }

  async run(mode: StorageSyncMode): Promise<StorageSyncOutcome> {
    const { session, healer } = this;
    let error: WnError | null = null;
    // After a collision, the next listing has the clone's commits, and this copy repairs the fork.
    // A decider tries again by itself.
    const triesMax = session.given.slots?.next === undefined ? COLLISIONS_MAX : 1;
    for (let tries = 0; tries === 0 || (session.isCollision(error) && tries < triesMax); tries++) {
      error = await this.exchange(mode).then(
        () => null,
        (fault: unknown) => {
          if (!session.isFault(fault)) throw fault;
          return fault;
        },
      );
    }
    const have = vectorHeldByStorage(session.memory.segments, session.given.store);
    const { added, pending, forks, chunks, rejected } = this.intake;
    const damaged = [...this.damaged].filter((name) => !healer.isSettled(name)).length;
    return {
      ...{ added, pending, forks, chunks, rejected, error, have },
      sent: this.sent,
      troubles: { ...this.troubles, gone: healer.awaited(), damaged },
      unread: this.unreadFiles(),
      healed: healer.healed,
      deleted: healer.deleted,
      lost: healer.unhealed(),
      slots: this.slotOutcome,
      sameAs: this.slots.sameAs,
    };
  }

  /**
   * Leaves out a file that this copy has read before, or whose writer has a later one that could be
   * used. A writer that notices the damage stores the same commits again.
   */
  private unreadFiles(): readonly UnreadFile[] {
    const { session, healer } = this;
    const { segments } = session.memory;
    const byWriter = Map.groupBy(segments, ({ writer }) => writer);
    const isPassed = ({ writer, last }: ListedSegment): boolean =>
      byWriter.get(writer)?.some((each) => each.last >= last && !each.tried) === true;
    const waiting = segments.filter(({ tried, goneMs }) => Boolean(tried) && goneMs === undefined);
    return [
      ...this.unopened.filter(
        ([part]) => !isPassed(part) && !healer.isSettled(session.nameOf(part)),
      ),
      ...waiting.map((part) => [part, 'missing'] as const),
    ].map(([part, why]) => ({ name: session.nameOf(part), why }));
  }

  private async exchange(mode: StorageSyncMode): Promise<void> {
    const { session, healer } = this;
    const keyring = new Keyring(session);
    const { skipsLargeFiles = false, onlyChunks = false, slots } = session.given;
    let files = await this.readStorage(keyring, mode);
    // A partial exchange is urgent, and may not keep what it finds out.
    const heals = !skipsLargeFiles && !onlyChunks;
    if (heals) {
      await healer.checkKnownFiles(files);
      await healer.checkUnopened(files, this.suspects(files));
      const isWriting = mode !== 'pull' || slots?.next !== undefined;
      if (isWriting && (await healer.restoreSlots(files, keyring, mode !== 'pull')))
        files = await this.readStorage(keyring, mode);
    }
    const finish = (): Promise<SlotOutcome | null> =>
      this.slots.finish(segmentsInListing(files), keyring, mode !== 'pull');
    if (!onlyChunks) this.slotOutcome = await finish();
    // Only the slot after a revocation is tried again here. A decider has its own pace.
    for (
      let tries = 1;
      mode !== 'pull' && this.slotOutcome?.lostRace === true && tries < STORAGE_LISTINGS_MAX;
      tries++
    ) {
      files = await this.readStorage(keyring, 'sync');
      this.slotOutcome = await finish();
    }
    if (mode !== 'push' && !skipsLargeFiles) {
      for (const [part, failure] of await fetchWantedChunks(session, this.intake))
        this.noteFailure(part, failure);
      await healer.checkUnopened(files, this.suspects(files));
    }
    session.given.downloads?.releaseAll();
    const filter = (await session.given.store.purgeFilter?.()) ?? null;
    if (this.intake.chunks.size > 0) await filter?.dropStrayChunks(this.intake.chunks);
    const uploads = mode !== 'pull' && session.given.readers().length > 0;
    if (uploads) await this.upload(files, keyring, filter);
    // A decision stores the commits that the storage lacks, too.
    else if (heals && slots?.next !== undefined) await healer.finish(files, keyring);
    if (!skipsLargeFiles) await healer.finder.updateReports(files, uploads);
  }

  private async upload(
    files: readonly StoredFile[],
    keyring: Keyring,
    filter: PurgeFilter | null,
  ): Promise<void> {
    const { session } = this;
    const { skipsLargeFiles = false } = session.given;
    const listed = segmentsInListing(files);
    if (filter !== null && !skipsLargeFiles) {
      // A storage must not count as erased while a starting point has the purged content.
      await deleteEndedStartingPoints(session);
      await eraseInStorage(session, keyring, listed, filter);
    }
    const { next } = session.memory;
    this.sent = await uploadSegments(session, keyring, listed);
    await noteOwnSegmentsErased(session, next);
    // These follow the upload, so that their failure keeps no commit or revocation back.
    if (!skipsLargeFiles) await this.healer.finish(files, keyring);
    await deleteEndedStartingPoints(session);
    await storeStartingPoint(session, keyring);
  }

  /** Lists the storage, and reads what is new. Returns the last listing. */
  private async readStorage(
    keyring: Keyring,
    mode: StorageSyncMode,
  ): Promise<readonly StoredFile[]> {
    const { session } = this;
    const list = (): Promise<readonly StoredFile[]> =>
      session.request((storage) => storage.list(session.folder));
    let files = await list();
    for (let listings = 1; ; listings++) {
      if ((await this.readListed(files, keyring, mode)) || listings === STORAGE_LISTINGS_MAX) break;
      // What is missing may have just moved into another device's merged segment.
      const again = await list();
      if (isSameListing(files, again)) break;
      files = again;
    }
    await this.healer.setAsideMissing(files);
    return files;
  }

  /** The files that seem damaged. If a key is missing, that includes `keys` files that didn't open. */
  private suspects(files: readonly StoredFile[]): ReadonlySet<string> {
    if (this.troubles.locked === 0) return this.damaged;
    const opened = new Set(this.session.memory.keysFiles.map(({ folder }) => folder));
    const closed = keyFilesIn(files).filter(({ writer }) => !opened.has(writer));
    return new Set([...this.damaged, ...closed.map(({ name }) => name)]);
  }

  /** Returns false if something seems to be missing. */
  private async readListed(
    files: readonly StoredFile[],
    keyring: Keyring,
    mode: StorageSyncMode,
  ): Promise<boolean> {
    const { session, troubles, intake } = this;
    Object.assign(troubles, { late: 0, locked: 0 });
    const { pending } = intake;
    session.prune(files);
    const hasKeys = await keyring.read(files);
    const listed = segmentsInListing(files);
    const own = listed.filter(({ writer }) => writer === session.self);
    // This copy's record of used segment numbers may be lost or outdated, so the list counts too.
    const next = Math.max(session.memory.next, ...own.map(({ last }) => last + 1));
    session.memory = { ...session.memory, next };
    await this.slots.readDeclaration(files);
    this.listing = files;
    // Without the revocation behind a new key, a push would give that key to the revoked device.
    await this.readNew(listed, mode !== 'push' || this.slots.hasRevoked || keyring.hasFoundNewKey);
    return (
      hasKeys && !this.healer.isAnyMissing() && troubles.late === 0 && intake.pending <= pending
    );
  }

  /** Fetches new segments. If `isTaking`, stores their commits; else only notes what they hold. */
  private async readNew(listed: readonly ListedSegment[], isTaking: boolean): Promise<void> {
    const { session, troubles, slots } = this;
    const { store, clock } = session.given;
    const isHopeless = (part: ListedSegment): boolean =>
      !slots.isInUse(part) && session.isHopeless(session.nameOf(part), part.tag);
    const good = listed.filter((part) => !isHopeless(part));
    this.unopened = listed.filter(isHopeless).map((part) => [part, 'damaged']);
    this.damaged = new Set(this.unopened.map(([part]) => session.nameOf(part)));
    this.forgetMovedCommits();
    // A repair needs the commits that an earlier process has read, but couldn't store yet.
    const rereads = session.given.searchesAll === true && store.knownDamage?.lacksCommits === true;
    // An earlier version may have stored a segment's commits without their content.
    const known = session.memory.segments.map((each) =>
      ((each.tried === undefined || rereads) && !holdsCommits(store, each)) ||
      slots.lacksEntriesOf(each)
        ? { ...each, tried: '' }
        : each,
    );
    const found = compareListing(known, good, heldBy(store), clock.wallMs());
    session.memory = { ...session.memory, segments: found.known };
    const isSkipped = ({ writer, size }: ListedSegment): boolean =>
      session.given.skipsLargeFiles === true &&
      isDeviceFolder(writer) &&
      size >= STORED_SMALL_SEGMENT_BYTES;
    const unread = (await this.readCatalogues(found.unread, listed)).filter(
      (part) => !isSkipped(part),
    );
    if (session.given.onlyChunks === true) return void (await this.readHeaders(unread));
    const takes = isTaking || (await this.readHeaders(unread));
    // Repeats, because new commits may complete segments that couldn't be stored before.
    for (let next = takes ? unread : []; next.length > 0;) {
      await this.take(next);
      const held = heldBy(store);
      const isReady = (part: ListedSegment): boolean =>
        session.memory.segments.some(
          (each) => isSameSegmentRange(each, part) && Boolean(each.tried) && each.tried !== held,
        );
      next = good.filter(isReady);
    }
    const waiting = session.memory.segments.filter(({ tried }) => Boolean(tried));
    troubles.late += waiting.length;
  }

  /** Marks the segments for another reading whose commits may have moved to another log since. */
  private forgetMovedCommits(): void {
    const { memory, given } = this.session;
    const all = given.store.forks?.finishedMoves() ?? [];
    const moves = all.filter(({ epoch }) => memory.movedLogs?.includes(epoch) !== true);
    if (moves.length === 0) return;
    const isAffected = ({ spans }: KnownSegment): boolean =>
      spans.some(({ dev, to }) => moves.some((move) => move.dev === dev && move.firstSeq <= to));
    const segments = memory.segments.map((each) =>
      isAffected(each) ? { ...each, tried: '' } : each,
    );
    this.session.memory = { ...memory, segments, movedLogs: all.map(({ epoch }) => epoch) };
  }

  /** Notes the segments that catalogues describe, without a download. Returns the other segments. */
  private async readCatalogues(
    unread: readonly ListedSegment[],
    listed: readonly ListedSegment[],
  ): Promise<readonly ListedSegment[]> {
    const described = await Promise.all(
      likelyCatalogues(unread, listed).map(async (part) => {
        const opened = await this.session.fetch(part);
        const found = typeof opened === 'string' ? null : readCatalogue(part, opened, unread);
        return found === null ? [] : [[part, ''] as const, ...found];
      }),
    );
    const chunksBySegment = new Map(described.flat());
    if (chunksBySegment.size === 0) return unread;
    const read = [...chunksBySegment].map(
      ([part, chunks]) => [part, { spans: [], strong: null, absent: [], chunks }] as const,
    );
    await this.note(read, () => undefined);
    return unread.filter((part) => !chunksBySegment.has(part));
  }

  private async take(unread: readonly ListedSegment[]): Promise<void> {
    const { session } = this;
    const { store } = session.given;
    const fetch = (part: ListedSegment): Promise<SegmentOrFailure> => this.slots.fetch(part);
    const [heldBefore, indexBefore] = [heldBy(store), store.strong?.index() ?? 0];
    const refusedBefore = this.intake.rejected.length;
    session.given.storage.willGet?.(unread.map((part) => session.nameOf(part)));
    const imported = await importSegments(unread, fetch, this.intake);
    const { fault } = imported;
    // The segments may have brought the move that names the deciding storage.
    if (fault === null) await this.slots.readDeclaration(this.listing);
    const read = await this.slots.takeEntries(imported.read, fault === null);
    const [held, index] = [heldBy(store), store.strong?.index() ?? 0];
    // The entries before a segment's own may have arrived only after it was read. So may those that
    // a merged segment lacks in its middle.
    const wasEarly = ({ strong }: SegmentHeader): boolean =>
      strong !== null && indexBefore < index && strong.after <= index && index < strong.upTo;
    const forked = new Set(forkedRanges(this.intake.rejected).map(logKey));
    const isStored = (header: SegmentHeader): boolean =>
      holds(store, header) && !header.spans.some((span) => forked.has(logKey(span)));
    // Commits that were stored again come after the commits and entries that need them. So a gap
    // may be closed by now, and the segments after it get another reading.
    const refused = this.intake.rejected.slice(refusedBefore);
    const hadGap = forked.size === 0 && refused.some(({ followsGap }) => followsGap === true);
    // A restamped log takes its originals out of this copy again, also those that came with it.
    const hadRepeats = read.some(
      ([, header]) =>
        typeof header !== 'string' && header.spans.some(({ epoch }) => isRestampedEpoch(epoch)),
    );
    await this.note(read, (header) =>
      isStored(header) ? undefined : hadGap || hadRepeats || wasEarly(header) ? heldBefore : held,
    );
    if (fault !== null) throw fault;
  }

  /**
   * Records which commits these segments hold, without storing them. A later pull reads them again.
   * Returns true if they can't wait, because they use the seqs of the log that this copy writes.
   */
  private async readHeaders(unread: readonly ListedSegment[]): Promise<boolean> {
    const { session } = this;
    const isKnown = (part: ListedSegment): boolean =>
      session.memory.segments.some(
        (each) => isSameSegmentRange(each, part) && each.tag === part.tag,
      );
    const fresh = unread.filter((part) => !isKnown(part));
    if (fresh.length === 0) return false;
    const { forks } = session.given.store;
    let hasOtherWriter = false;
    const read = fresh.map(async (part) => {
      const opened = await session.fetch(part);
      const runs = typeof opened === 'string' ? [] : runsInSegment(opened);
      hasOtherWriter ||= runs.some((run) => forks?.isFromOtherWriter(run));
      return [part, summaryOf(opened)] as const;
    });
    await this.note(await Promise.all(read), () => '');
    return hasOtherWriter;
  }

  /** Remembers what was read. `triedWith` gives `KnownSegment.tried`. */
  private async note(
    read: readonly SegmentReadResult[],
    triedWith: (header: SegmentHeader) => string | undefined,
  ): Promise<void> {
    const { session } = this;
    let { segments } = session.memory;
    const absent = new Set(session.memory.absent);
    for (const [part, result] of read) {
      if (typeof result === 'string') {
        this.noteFailure(part, result);
        this.unopened.push([part, result]);
      } else {
        for (const chunk of result.absent) absent.add(chunk);
        const { spans: commits, strong, replaces, chunks } = result;
        const tried = triedWith(result);
        const known: KnownSegment = {
          ...{ ...part, spans: commits, strong, chunks },
          ...(replaces && { replaces }),
          ...(tried !== undefined && { tried }),
        };
        segments = [...segments.filter((each) => !containsSegmentRange(part, each)), known];
      }
    }
    const isStored = holdsChunkTest(segments);
    await session.keep({ segments, absent: [...absent].filter((chunk) => !isStored(chunk)) });
  }

  private noteFailure(part: KnownSegment | ListedSegment, failure: SegmentFailure): void {
    const { session, troubles } = this;
    if (failure === 'missing') troubles.late += 1;
    else if (failure === 'locked') troubles.locked += 1;
    else {
      this.damaged.add(session.nameOf(part));
      if (part.tag !== null) session.noteUnreadable(session.nameOf(part), part.tag);
    }
  }
}

function holdsCommits(store: StorageSyncReplica, { spans }: Pick<SegmentHeader, 'spans'>): boolean {
  return spans.every(
    (span) =>
      store.headsAt(span.dev, span.epoch, span.to).length > 0 &&
      store.knownDamage?.lacksCommitsOf(span) !== true,
  );
}

function holds(store: StorageSyncReplica, { spans, strong }: SegmentHeader): boolean {
  return (
    holdsCommits(store, { spans }) &&
    (strong === null ||
      (store.strong?.index() ?? Infinity) >= strong.upTo ||
      isFormerBranch(store, strong.branch))
  );
}

/** Returns a short fingerprint of the store's commits and strong log, to detect new content. */
function heldBy(store: StorageSyncReplica): string {
  const strong = store.strong?.index() ?? 0;
  return `${toHex(vectorHash(vectorOf(store.have())).subarray(0, 8))}/${strong}`;
}
