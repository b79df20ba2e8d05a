/**
 * Reads segments of a storage into the replica. Commits of several writers depend on each other, so
 * their frames are taken in the order of time.
 */
import { errorText, hasCode, isBadSector, orNull } from '../../core/errors.js';
import type { Deflate, FileStorage } from '../../core/ports.js';
import { decodeMessage } from '../session/frames.js';
import type { ListedSegment } from './names.js';
import {
  unsealSegment,
  type CommitSpan,
  type Segment,
  type SegmentHeader,
  type TimedFrame,
} from './segment.js';
import { type FrameImporter, MessageAssemblers } from '../intake.js';
import { hasDetachedGroup } from '../../core/model/frame.js';
import { logKey } from '../session/have.js';
import { PartAssembler } from '../session/pack.js';
import type { CommitRun } from '../session/store.js';
import { chunkHashIn, chunkIdsIn, type ChunkIds } from './storedChunks.js';
import { readAhead } from './readAhead.js';

/**
 * A decrypted segment, or why there is none. `missing`: listed, but the file isn't there. `locked`:
 * this device lacks its key. `damaged`: it fails to decrypt or parse.
 */
export type SegmentOrFailure = Segment | SegmentFailure;
export type SegmentFailure = 'missing' | 'locked' | 'damaged';

export async function fetchSegment(
  storage: Pick<FileStorage, 'get'>,
  name: string,
  keys: readonly Uint8Array[],
  deflate: Deflate,
  isSuperseded: (run: CommitRun) => boolean = () => false,
): Promise<SegmentOrFailure> {
  try {
    const bytes = await storage.get(name);
    const opened = bytes === null ? 'missing' : unsealSegment(bytes, name, keys, deflate);
    return typeof opened === 'string'
      ? opened
      : { ...opened, spans: usableSpans(opened, isSuperseded) };
  } catch (error) {
    if (isDamagedFileError(error)) return 'damaged';
    throw error;
  }
}

/** True if the file is larger than any that wn writes, or lies on a bad sector. */
export function isDamagedFileError(error: unknown): boolean {
  return hasCode(error, 'too_large') || isBadSector(error);
}

/** The runs in a segment's readable frames. */
export function runsInSegment({ frames }: Segment): readonly CommitRun[] {
  const parts = new PartAssembler();
  const runsIn = ({ frame }: TimedFrame): readonly CommitRun[] => {
    const message = chunkHashIn(frame) === null ? decodeMessage(frame) : null;
    if (message?.type !== 'runs' && message?.type !== 'part') return [];
    return message.type === 'runs' ? message.runs : (parts.add(message) ?? []);
  };
  return frames.flatMap((frame) => orNull(() => runsIn(frame)) ?? []);
}

/**
 * Ends each span before its first run that has a detached group, or has moved to another log.
 * Otherwise the storage would seem to hold the commits at those seqs, and nobody would upload them.
 */
function usableSpans(
  segment: Segment,
  isSuperseded: (run: CommitRun) => boolean,
): readonly CommitSpan[] {
  const isUnusable = (run: CommitRun): boolean =>
    orNull(() => run.payloads.some(hasDetachedGroup) || isSuperseded(run)) === true;
  const byLog = Map.groupBy(runsInSegment(segment).filter(isUnusable), logKey);
  return segment.spans.flatMap((span) => {
    const runs = byLog.get(logKey(span)) ?? [];
    const to = runs.reduce((last, { firstSeq }) => Math.min(last, firstSeq - 1), span.to);
    return to < span.from ? [] : [{ ...span, to }];
  });
}

/** A listed segment and the result of reading it. */
export type SegmentReadResult = readonly [ListedSegment, SegmentSummary | SegmentFailure];

/** What is remembered of a segment. */
export interface SegmentSummary extends SegmentHeader {
  readonly chunks: ChunkIds;
}

export function summaryOf(opened: SegmentOrFailure): SegmentSummary | SegmentFailure {
  if (typeof opened === 'string') return opened;
  const { frames, ...header } = opened;
  return { ...header, chunks: chunkIdsIn(frames) };
}

/**
 * Stores the content of these segments, which are in the order of their numbers. Fetches the next
 * ones of each writer ahead. If `fetch` fails, returns its error with all that was read before.
 */
export async function importSegments(
  parts: readonly ListedSegment[],
  fetch: (part: ListedSegment) => Promise<SegmentOrFailure>,
  intake: FrameImporter,
): Promise<{ readonly read: readonly SegmentReadResult[]; readonly fault: Error | null }> {
  const read: SegmentReadResult[] = [];
  const fetchOrNoteGap = async (part: ListedSegment): Promise<SegmentOrFailure> => {
    const opened = await fetch(part);
    intake.hasGap ||= typeof opened === 'string';
    return opened;
  };
  const lanes = [...Map.groupBy(parts, ({ writer }) => writer).values()].map((own): Lane => {
    return {
      next: null,
      frames: framesOf(own, fetchOrNoteGap, read),
      parts: new MessageAssemblers(),
    };
  });
  let fault: Error | null = null;
  const goOn = async (...moving: readonly Lane[]): Promise<void> => {
    await Promise.all(moving.map(advance)).catch((error: unknown) => {
      if (!(error instanceof Error)) throw error;
      fault = error;
      intake.hasGap = true;
    });
  };
  await goOn(...lanes);
  while (fault === null) {
    const open = lanes.filter(({ next }) => next !== null);
    if (open.length === 0) break;
    const lane = open.reduce((first, each) => (each.next!.time < first.next!.time ? each : first));
    await take(lane, lane.next!.frame, intake);
    await goOn(lane);
  }
  await intake.flush();
  return { read, fault };
}

interface Lane {
  next: TimedFrame | null;
  readonly frames: AsyncGenerator<TimedFrame, void, undefined>;
  readonly parts: MessageAssemblers;
}

async function advance(lane: Lane): Promise<void> {
  lane.next = (await lane.frames.next()).value ?? null;
}

async function* framesOf(
  parts: readonly ListedSegment[],
  fetch: (part: ListedSegment) => Promise<SegmentOrFailure>,
  read: SegmentReadResult[],
): AsyncGenerator<TimedFrame, void, undefined> {
  for await (const [part, opened] of readAhead(parts, fetch)) {
    if (typeof opened !== 'string') yield* opened.frames;
    read.push([part, summaryOf(opened)]);
  }
}

/** Skips frames that can't be used, because a newer or dishonest program of a member wrote them. */
async function take({ parts }: Lane, frame: Uint8Array, intake: FrameImporter): Promise<void> {
  try {
    const message = decodeMessage(frame);
    if (message !== null) intake.gather(message, parts, frame.byteLength);
    await intake.settle();
  } catch (error) {
    if (!hasCode(error, 'invalid', 'damage', 'unknown_format')) throw error;
    intake.rejected.push({ why: errorText(error) });
  }
}
