/**
 * Compares a storage's list with what this copy knows of it: which segments to read, which have
 * disappeared, and which commits the storage holds.
 */
import { compareStrings } from '../../core/collections.js';
import { logKey } from '../session/have.js';
import type { AdvertisedLogHead, SyncStoreQueries } from '../session/store.js';
import type { KnownSegment } from './memory.js';
import {
  containsSegmentRange,
  isSlotWriter,
  type ListedSegment,
  type SegmentRange,
} from './names.js';
import type { CommitSpan, SegmentHeader, StrongSpan } from './segment.js';

export interface ListingComparison {
  /** Those that the listing lacks have `goneMs`. */
  readonly known: readonly KnownSegment[];
  /** Segments to read, in the order of their numbers. */
  readonly unread: readonly ListedSegment[];
}

/** Leaves out segments that were merged into others of the list. */
export function withoutSupersededSegments(
  listed: readonly ListedSegment[],
): readonly ListedSegment[] {
  const sorted = [...listed].sort(
    (a, b) => compareStrings(a.writer, b.writer) || a.first - b.first || b.last - a.last,
  );
  const whole: ListedSegment[] = [];
  for (const part of sorted) {
    const before = whole.at(-1);
    if (before === undefined || !containsSegmentRange(before, part)) whole.push(part);
  }
  return whole;
}

/**
 * Compares the storage's listing with the known segments. `held` is a fingerprint of this copy's
 * content: a segment that couldn't be stored is read again once it has changed.
 */
export function compareListing(
  known: readonly KnownSegment[],
  listed: readonly ListedSegment[],
  held: string,
  nowMs: number,
): ListingComparison {
  const kept: KnownSegment[] = [];
  const unread: ListedSegment[] = [];
  const parts = withoutSupersededSegments(listed);
  for (const part of parts) {
    const within = known.filter((segment) => containsSegmentRange(part, segment));
    const same = within.find(({ first, last }) => first === part.first && last === part.last);
    if (same !== undefined && isUnchanged(same, part)) {
      const { goneMs: _, ...segment } = same;
      kept.push({ ...segment, tag: part.tag, size: part.size });
      if (same.tried !== undefined && same.tried !== held) unread.push(part);
    } else if (same === undefined && hasAll(within, part)) {
      kept.push(merged(within, part));
    } else {
      unread.push(part);
      kept.push(...within);
    }
  }
  const others = known.filter(
    (segment) => !parts.some((part) => containsSegmentRange(part, segment)),
  );
  // No known segment is left: the storage was emptied, or the address leads to another one.
  // Then nothing is worth waiting for.
  const isNew = kept.length === 0 && others.length > 0;
  const gone = others.map((each) => ({ ...each, goneMs: isNew ? 0 : (each.goneMs ?? nowMs) }));
  return { known: [...kept, ...gone], unread };
}

/** A segment that was just written has no tag yet. */
function isUnchanged(known: KnownSegment, listed: ListedSegment): boolean {
  return known.tag === null ? known.size === listed.size : known.tag === listed.tag;
}

/** True if these segments, all read completely, have every number of `part`. */
function hasAll(within: readonly KnownSegment[], part: SegmentRange): boolean {
  let next = part.first;
  for (const { first, last, tried } of [...within].sort((a, b) => a.first - b.first)) {
    if (tried !== undefined || first > next) return false;
    next = Math.max(next, last + 1);
  }
  return next > part.last;
}

function merged(within: readonly KnownSegment[], part: ListedSegment): KnownSegment {
  const isKnown = within.every(({ chunks }) => chunks !== undefined);
  const chunks = within.map((each) => each.chunks).join('');
  return { ...part, ...combinedSpansOf(within), ...(isKnown && { chunks }) };
}

/** The commits in all of these segments, and their part of the strong log. */
export function combinedSpansOf(
  segments: readonly Pick<SegmentHeader, 'spans' | 'strong'>[],
): Pick<SegmentHeader, 'spans' | 'strong'> {
  const strong = segments.flatMap((segment) => segment.strong ?? []);
  const after = Math.min(...strong.map((each) => each.after));
  const upTo = Math.max(...strong.map((each) => each.upTo));
  const head = strong.find((each) => each.upTo === upTo)?.head;
  return {
    spans: joinSpans(segments.flatMap(({ spans }) => spans)),
    strong:
      strong[0] === undefined
        ? null
        : { branch: strong[0].branch, after, upTo, ...(head && { head }) },
  };
}

/** Returns a test whether `segments` have all commits and entries of another segment. */
export function isCoveredBy(segments: readonly KnownSegment[]): (other: KnownSegment) => boolean {
  const held = Map.groupBy(joinSpans(segments.flatMap(({ spans }) => spans)), logKey);
  const hasCommits = (span: CommitSpan): boolean =>
    held.get(logKey(span))?.some(({ from, to }) => from <= span.from && to >= span.to) === true;
  const hasEntries = ({ branch, after, upTo }: StrongSpan): boolean =>
    strongIndexHeldByStorage(segments, branch, after) >= upTo;
  return ({ spans, strong }) => spans.every(hasCommits) && (strong === null || hasEntries(strong));
}

/** Returns a test whether a merge of gone writers has put a segment into `segments`. */
export function isMergedInto(segments: readonly KnownSegment[]): (other: KnownSegment) => boolean {
  const sources = segments.flatMap(({ replaces = [] }) => replaces);
  const isCovered = isCoveredBy(segments);
  return (other) => sources.some((each) => containsSegmentRange(each, other)) && isCovered(other);
}

/** Joins spans of one log that overlap or touch. */
export function joinSpans(all: readonly CommitSpan[]): readonly CommitSpan[] {
  const sorted = [...all].sort((a, b) => compareStrings(logKey(a), logKey(b)) || a.from - b.from);
  const result: CommitSpan[] = [];
  for (const span of sorted) {
    const last = result.at(-1);
    const isSame = last?.dev === span.dev && last.epoch === span.epoch;
    if (isSame && span.from <= last.to + 1) {
      result[result.length - 1] = { ...last, to: Math.max(last.to, span.to) };
    } else result.push(span);
  }
  return result;
}

/** The commits of each log that the storage holds from its beginning on without a gap. */
export function vectorHeldByStorage(
  known: readonly KnownSegment[],
  store: Pick<SyncStoreQueries, 'headsAt'>,
): readonly AdvertisedLogHead[] {
  const entries: AdvertisedLogHead[] = [];
  const spans = joinSpans(known.flatMap((segment) => segment.spans));
  for (const ofLog of Map.groupBy(spans, logKey).values()) {
    const { dev, epoch, from, to } = ofLog[0]!;
    // A continued log doesn't begin with number 0.
    if (from > 0 && store.headsAt(dev, epoch, from - 1).length > 0) continue;
    entries.push({ dev, epoch, seq: to, head: store.headsAt(dev, epoch, to)[0] ?? '' });
  }
  return entries;
}

/** The last entry of the strong log that the storage holds without a gap after `start`. */
export function strongIndexHeldByStorage(
  known: readonly KnownSegment[],
  branch: string,
  start = 0,
): number {
  const own = known
    .flatMap(({ strong }) => strong ?? [])
    .filter((strong) => strong.branch === branch)
    .sort((a, b) => a.after - b.after);
  return own.reduce(
    (upTo, strong) => (strong.after <= upTo ? Math.max(upTo, strong.upTo) : upTo),
    start,
  );
}

export type EntryRange = Pick<StrongSpan, 'after' | 'upTo'>;

/** True if one ordinary segment has all of these entries. */
export function isInOneSegment(
  known: readonly KnownSegment[],
  branch: string,
  { after, upTo }: EntryRange,
): boolean {
  return known.some(
    ({ writer, strong }) =>
      !isSlotWriter(writer) &&
      strong?.branch === branch &&
      strong.after <= after &&
      strong.upTo >= upTo,
  );
}
