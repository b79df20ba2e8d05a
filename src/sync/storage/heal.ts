/**
 * Heals a storage. A damaged or missing segment moves from the known segments to the lost ones, so the
 * ordinary upload stores its content again. Only then does this copy touch a damaged file: in a folder
 * that another program carries, other machines may still have that file whole.
 */
import { STORED_FILE_REUPLOAD_AFTER_MS } from '../../core/limits.js';
import type { StoredFile } from '../../core/ports.js';
import { isOrderLog } from '../../repo/purge/api.js';
import { logKey } from '../session/have.js';
import { DamageFinder, reportedFiles } from './damage.js';
import type { Keyring } from './keyring.js';
import type { KnownKeysFile, KnownSegment, LostSegment } from './memory.js';
import {
  containsSegmentRange,
  isSameSegmentRange,
  isSlotWriter,
  keysFileName,
  segmentsInListing,
  type ListedSegment,
} from './names.js';
import { branchOf } from './publish.js';
import { restoreSlots } from './restoreSlots.js';
import { chooseSample, type SampleLimits } from './sample.js';
import { EMPTY_SEGMENT } from './segment.js';
import type { StorageSession } from './session.js';
import type { SlotLog } from './slots.js';
import { slotsWithoutGap } from './slotWriter.js';
import { eachChunkId, holdsChunkTest } from './storedChunks.js';
import { isCoveredBy, isMergedInto } from './survey.js';

/** Files of a carried folder may only be late. A larger upload than this waits for them. */
const EARLY_UPLOAD_BYTES_MAX = 8 * 1024 * 1024;

export interface HealingOptions {
  /** True for a folder, which another program may be filling. */
  readonly isCarried?: boolean;
  /** True for a Git host. It checks each file's hash, and a changed file shows in the listing. */
  readonly hostChecksFiles?: boolean;
  /** Set to read a sample of the known files again. */
  readonly sample?: SampleLimits | undefined;
  /** Deletes the damaged segments that this copy can't store again. */
  readonly acceptsLoss?: boolean;
}

/** The healing in one exchange. */
export class StorageHealer {
  /** The number of files whose content this exchange has stored again. */
  healed = 0;
  /** The number of damaged files that it has given up. */
  deleted = 0;
  readonly finder: DamageFinder;
  private readonly options: HealingOptions;
  /** What this copy knew before the exchange. Newer files have just been read. */
  private readonly segmentsBefore: readonly KnownSegment[];
  private readonly keysBefore: ReadonlyMap<string, KnownKeysFile>;
  private readonly lostKeys = new Set<string>();

  constructor(
    private readonly session: StorageSession,
    private readonly slots: SlotLog,
  ) {
    const { memory, given, folder } = session;
    this.finder = new DamageFinder(session);
    this.options = given.healing ?? {};
    this.segmentsBefore = memory.segments;
    // Only the name of a final file shows whether its content is right for all readers.
    const final = memory.keysFiles.filter(({ isFinal }) => isFinal);
    this.keysBefore = new Map(final.map((file) => [keysFileName(folder, file.folder), file]));
  }

  private get lost(): readonly LostSegment[] {
    return this.session.memory.lost ?? [];
  }

  /** True if this exchange has replaced a file, or if this copy had read all of it before the damage. */
  isSettled(name: string): boolean {
    const wasRead = (each: LostSegment): boolean =>
      this.session.nameOf(each) === name && each.tried === undefined;
    return this.finder.verdictOn(name) === 'intact' || this.lost.some(wasRead);
  }

  /** The number of segments that the listing lacks, and that still count as stored. */
  awaited(): number {
    return this.session.memory.segments.filter(({ goneMs }) => goneMs !== undefined).length;
  }

  /** The number of lost segments whose content the storage still lacks. */
  unhealed(): number {
    return this.lost.filter(({ isStoredAgain }) => isStoredAgain !== true).length;
  }

  isAnyMissing(): boolean {
    return this.missingSegments().length > 0;
  }

  /** The segments that the listing lacks, unless others have their content. A slot needs its own file. */
  private missingSegments(): readonly KnownSegment[] {
    const { segments } = this.session.memory;
    const gone = segments.filter(({ goneMs }) => goneMs !== undefined);
    if (gone.length === 0) return [];
    const isMerged = isMergedInto(segments.filter(({ goneMs }) => goneMs === undefined));
    const isStored = this.storedTest();
    return gone.filter((each) => this.slots.isInUse(each) || !(isStored(each) || isMerged(each)));
  }

  /** Gives up the segments that the listing lacks, once a second listing has confirmed that. */
  async setAsideMissing(files: readonly StoredFile[]): Promise<void> {
    const { session, slots } = this;
    const gone = session.memory.segments.filter(({ goneMs }) => goneMs !== undefined);
    if (gone.length + this.lost.length === 0) return;
    const listed = segmentsInListing(files);
    const present = session.memory.segments.filter(({ goneMs }) => goneMs === undefined);
    const [isStored, missing] = [this.storedTest(), this.missingSegments()];
    const waiting = this.mayStillArrive(missing, present) ? missing : [];
    const isPastEnd = ({ writer, last }: KnownSegment): boolean =>
      listed.every((part) => part.writer !== writer || part.last < last);
    // If the newest slot is gone with other files, an older state was restored. Then other copies may
    // know later decisions, which only a recovery collects.
    const added = missing
      .filter((each) => !(slots.isInUse(each) && missing.length > 1 && isPastEnd(each)))
      .map((each) => ({ ...each, isMissing: true }));
    const nowMs = session.given.clock.wallMs();
    const lost = [...this.lost, ...(waiting.length > 0 ? [] : added)].flatMap((each) => {
      if (present.some((known) => containsSegmentRange(known, each))) return [];
      if (!each.isMissing && listed.some((part) => isSameSegmentRange(part, each))) return [each];
      const isOpen = slots.isInUse(each) ? isGapInSlots(each, listed) : !isStored(each);
      return isOpen ? [{ ...each, isMissing: true, goneMs: each.goneMs ?? nowMs }] : [];
    });
    await this.keepLost([...present, ...waiting], lost, waiting.length > 0 ? [] : gone);
  }

  private mayStillArrive(
    missing: readonly KnownSegment[],
    present: readonly KnownSegment[],
  ): boolean {
    const nowMs = this.session.given.clock.wallMs();
    const isRecent = ({ goneMs = 0 }: KnownSegment): boolean =>
      Math.abs(nowMs - goneMs) < STORED_FILE_REUPLOAD_AFTER_MS;
    if (this.options.isCarried !== true || !missing.every(isRecent)) return false;
    // An upload sends all commits of a log from its first gap on.
    const repeated = present.filter(({ spans }) =>
      spans.some((span) =>
        missing.some((each) =>
          each.spans.some((gap) => logKey(gap) === logKey(span) && gap.to < span.to),
        ),
      ),
    );
    const bytes = [...missing, ...repeated].reduce((sum, { size }) => sum + size, 0);
    return bytes > EARLY_UPLOAD_BYTES_MAX;
  }

  /** Reads the files that others have reported, the `keys` files that have changed, and a sample. */
  async checkKnownFiles(files: readonly StoredFile[]): Promise<void> {
    const { session, keysBefore } = this;
    const { sample: limits, hostChecksFiles } = this.options;
    const known = this.knownNames();
    const isChangedKeys = ({ name }: StoredFile): boolean =>
      keysBefore.has(name) && !known.has(name);
    const reported = this.finder.newlyReported(files).filter(({ name }) => known.has(name));
    const suspects = [...files.filter(isChangedKeys), ...reported];
    if (limits === undefined || hostChecksFiles === true) return this.check(files, suspects);
    const before = new Set([
      ...this.segmentsBefore.map((each) => session.nameOf(each)),
      ...keysBefore.keys(),
    ]);
    const old = files.filter(({ name }) => known.has(name) && before.has(name));
    const { sample } = session.memory;
    const { chosen, state } = chooseSample(old, sample, limits, session.given.clock.wallMs());
    await this.check(files, [...suspects, ...chosen]);
    if (state !== sample) await session.keep({ sample: state });
  }

  /** Confirms the damage of files that this exchange couldn't open. */
  async checkUnopened(files: readonly StoredFile[], names: ReadonlySet<string>): Promise<void> {
    if (names.size === 0) return;
    const { session, options } = this;
    const known = this.knownNames();
    const reported = new Set(reportedFiles(files));
    const isNews = (file: StoredFile): boolean =>
      known.has(file.name) || !(reported.has(file) || session.isHopeless(file.name, file.tag));
    const suspects = files.filter(({ name }) => names.has(name));
    await this.check(files, options.acceptsLoss === true ? suspects : suspects.filter(isNews));
  }

  /** Sets aside those of `suspects` that are damaged. */
  private async check(
    files: readonly StoredFile[],
    suspects: readonly StoredFile[],
  ): Promise<void> {
    const { session, finder } = this;
    await finder.check(suspects);
    const damaged = files.filter(({ name }) => finder.verdictOn(name) === 'damaged');
    if (damaged.length === 0) return;
    const names = new Set(damaged.map(({ name }) => name));
    for (const { name, tag } of damaged.filter((file) => this.keysBefore.has(file.name))) {
      this.lostKeys.add(name);
      session.noteUnreadable(name, tag, true);
    }
    const { segments, keysFiles } = session.memory;
    session.memory = {
      ...session.memory,
      keysFiles: keysFiles.filter(
        ({ folder }) => !this.lostKeys.has(keysFileName(session.folder, folder)),
      ),
    };
    const isDamaged = (each: KnownSegment): boolean => names.has(session.nameOf(each));
    const added = segments.filter(isDamaged).map((each) => ({ ...each, isMissing: false }));
    await this.keepLost(
      segments.filter((each) => !isDamaged(each)),
      [...this.lost, ...added],
      added,
    );
  }

  /**
   * Returns true if the slots must be listed again. A missing newest slot waits for a sync, so that no
   * decision passes over the sign of a rollback without a word.
   */
  async restoreSlots(
    files: readonly StoredFile[],
    keyring: Keyring,
    isSync: boolean,
  ): Promise<boolean> {
    const { session, slots } = this;
    const listed = segmentsInListing(files);
    const due = this.lost.filter(({ writer, last, isMissing }) => {
      if (!isMissing) return isSlotWriter(writer);
      const isInGap = listed.some((part) => part.writer === writer && part.last > last);
      return slots.isInUse({ writer, first: last, last }) && (isSync || isInGap);
    });
    if (due.length === 0) return false;
    const count = await restoreSlots(session, keyring, listed, due);
    await session.keep({ lost: this.lost.filter((each) => !due.includes(each)) });
    this.healed += count;
    if (count === due.length)
      for (const slot of due) this.finder.noteRepaired(session.nameOf(slot));
    return count > 0;
  }

  /** Call this after the upload. Replaces the damaged files whose content is stored again. */
  async finish(files: readonly StoredFile[], keyring: Keyring): Promise<void> {
    const { session, finder } = this;
    await this.finishKeys(files, keyring);
    const isStored = this.storedTest();
    const nowMs = session.given.clock.wallMs();
    for (const each of this.lost) {
      const isSlot = each.isMissing ? this.slots.isInUse(each) : isSlotWriter(each.writer);
      if (each.isStoredAgain === true || isSlot) continue;
      const others = this.lost.filter((other) => other !== each);
      if (isStored(each)) {
        const stays = !each.isMissing && !(await this.replace(each, files, keyring));
        this.healed += 1;
        await session.keep({
          lost: stays ? [...others, { ...each, isStoredAgain: true }] : others,
        });
      } else if (nowMs - (each.goneMs ?? nowMs) >= STORED_FILE_REUPLOAD_AFTER_MS) {
        // No file is left to repair, and the content may be one that nobody needs any more.
        await session.keep({ lost: others });
      }
    }
    if (this.options.acceptsLoss !== true) return;
    const given = segmentsInListing(files)
      .filter(({ writer }) => !isSlotWriter(writer))
      .map((part) => session.nameOf(part))
      .filter((name) => finder.verdictOn(name) === 'damaged');
    if (given.length > 0) await session.request((storage) => storage.delete(given, 'now'));
    for (const name of given) finder.noteRepaired(name);
    this.deleted += given.length;
    await session.keep({ lost: this.lost.filter((each) => isSlotWriter(each.writer)) });
  }

  /** An upload shares every key that no intact file has, so this only has to tidy up and count. */
  private async finishKeys(files: readonly StoredFile[], keyring: Keyring): Promise<void> {
    const { session, lostKeys } = this;
    if (lostKeys.size > 0) {
      await keyring.share();
      await session.attempt((storage) => storage.delete([...lostKeys], 'now'));
      for (const name of lostKeys) this.finder.noteRepaired(name);
      this.healed += lostKeys.size;
      lostKeys.clear();
    } else if (keyring.hasGiven) {
      const listed = new Set(files.map(({ name }) => name));
      const wasReplaced = [...listed].some(
        (name) => name.endsWith('/keys') && !this.keysBefore.has(name),
      );
      const gone = [...this.keysBefore].filter(
        ([name, file]) => !listed.has(name) && file.isReplaced !== true,
      );
      if (!wasReplaced) this.healed += gone.length;
    }
  }

  /**
   * Overwrites a damaged segment with an empty one. A deletion would need another right, and earlier
   * versions would warn of it. Returns false if the file stays damaged.
   */
  private async replace(
    lost: LostSegment,
    files: readonly StoredFile[],
    keyring: Keyring,
  ): Promise<boolean> {
    const { session, finder } = this;
    const { writer, first, last } = lost;
    const name = session.nameOf(lost);
    await finder.check(files.filter((file) => file.name === name));
    if (finder.verdictOn(name) !== 'damaged') return finder.verdictOn(name) === 'intact';
    finder.noteRepaired(name);
    // A purge order has a place of its own, which `uploadOrders` fills if it is free.
    if (lost.spans.length === 1 && lost.spans.every(isOrderLog))
      return session.attempt((storage) => storage.delete([name], 'now'));
    const { key } = await keyring.current();
    const { file, known } = await session.seal(EMPTY_SEGMENT, { writer, first, last }, key);
    if (!(await session.attempt((storage) => storage.put([file])))) return false;
    await session.keep({ segments: [...session.memory.segments, known] });
    return true;
  }

  /** Returns a test whether the listed segments have all commits, entries and chunks of another one. */
  private storedTest(): (other: KnownSegment) => boolean {
    const { memory, given } = this.session;
    const present = memory.segments.filter(({ goneMs }) => goneMs === undefined);
    const [isCovered, hasChunk] = [isCoveredBy(present), holdsChunkTest(present)];
    return (other) => {
      // After a recovery, the entries are stored under another branch.
      const strong = other.strong?.branch === branchOf(given.store) ? other.strong : null;
      // An earlier version has noted no chunks. An upload of commits brings theirs along.
      const hasChunks =
        other.chunks === undefined
          ? other.spans.length > 0
          : [...eachChunkId(other.chunks)].every(hasChunk);
      return hasChunks && isCovered({ ...other, strong });
    };
  }

  private knownNames(): ReadonlySet<string> {
    const { session } = this;
    const final = session.memory.keysFiles.filter(({ isFinal }) => isFinal);
    return new Set([
      ...session.memory.segments.map((each) => session.nameOf(each)),
      ...final.map(({ folder }) => keysFileName(session.folder, folder)),
    ]);
  }

  /** `given` are the segments that no longer count. The next upload looks for their chunks. */
  private keepLost(
    segments: readonly KnownSegment[],
    lost: readonly LostSegment[],
    given: readonly KnownSegment[],
  ): Promise<void> {
    const { session } = this;
    const all = [session.memory.lostChunks, ...given.map(({ chunks }) => chunks)];
    const lostChunks = [...new Set(all.flatMap((each) => [...eachChunkId(each)]))].join('');
    const hasEntries = given.some(({ strong }) => strong !== null);
    return session.keep({ segments, lost, lostChunks, ...(hasEntries && { vouchedUpTo: 0 }) });
  }
}

/** False if the storage has no slots at all: its files may have moved to another address. */
function isGapInSlots(slot: KnownSegment, listed: readonly ListedSegment[]): boolean {
  const own = listed.filter(({ writer }) => writer === slot.writer);
  const end = slotsWithoutGap(own, slot.writer).at(-1)?.last ?? -1;
  return own.length > 0 && slot.last > end && !own.some((part) => containsSegmentRange(part, slot));
}
