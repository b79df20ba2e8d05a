/**
 * Reads segments of a storage into the replica. Commits of several writers depend on each other, so
 * their frames are taken in the order of time.
 */
import { WnError } from '../../core/errors.js';
import type { Deflate, FileStorage } from '../../core/ports.js';
import { decodeMessage } from '../session/frames.js';
import type { ListedPart } from './names.js';
import { openSegment, type Segment, type SegmentHeader, type TimedFrame } from './segment.js';
import { type SessionIntake, Parts } from '../intake.js';
import { groupBy } from '../../core/collections.js';

/** `missing` if the storage lists the file but doesn't have it yet. */
export type OpenedSegment = Segment | 'missing' | 'locked' | 'damaged';

export async function fetchSegment(
  storage: FileStorage,
  name: string,
  keys: readonly Uint8Array[],
  deflate: Deflate,
): Promise<OpenedSegment> {
  try {
    const bytes = await storage.get(name);
    return bytes === null ? 'missing' : openSegment(bytes, name, keys, deflate);
  } catch (error) {
    if (error instanceof WnError && error.code === 'too_large') return 'damaged';
    throw error;
  }
}

/** What became of a segment. */
export type Read = readonly [ListedPart, SegmentHeader | Exclude<OpenedSegment, Segment>];

/**
 * Stores the content of these segments, which are in the order of their numbers. Fetches the next
 * one of each writer ahead. If `fetch` fails, returns its error with all that was read before.
 */
export async function readSegments(
  parts: readonly ListedPart[],
  fetch: (part: ListedPart) => Promise<OpenedSegment>,
  intake: SessionIntake,
): Promise<{ readonly read: readonly Read[]; readonly fault: Error | null }> {
  const read: Read[] = [];
  const lanes = [...groupBy(parts, ({ writer }) => writer).values()].map((own): Lane => {
    return { next: null, frames: framesOf(own, fetch, read), parts: new Parts() };
  });
  let fault: Error | null = null;
  const goOn = async (...moving: readonly Lane[]): Promise<void> => {
    await Promise.all(moving.map(advance)).catch((error: unknown) => {
      if (!(error instanceof Error)) throw error;
      fault = error;
    });
  };
  await goOn(...lanes);
  while (fault === null) {
    const lane = lanes.reduce<Lane | null>(
      (first, each) =>
        each.next !== null && (first?.next == null || each.next.time < first.next.time)
          ? each
          : first,
      null,
    );
    if (lane?.next == null) break;
    await take(lane, lane.next.frame, intake);
    await goOn(lane);
  }
  await intake.flush();
  return { read, fault };
}

interface Lane {
  next: TimedFrame | null;
  readonly frames: AsyncGenerator<TimedFrame, void, undefined>;
  readonly parts: Parts;
}

async function advance(lane: Lane): Promise<void> {
  const step = await lane.frames.next();
  lane.next = step.done === true ? null : step.value;
}

async function* framesOf(
  parts: readonly ListedPart[],
  fetch: (part: ListedPart) => Promise<OpenedSegment>,
  read: Read[],
): AsyncGenerator<TimedFrame, void, undefined> {
  let ahead: Promise<OpenedSegment> | null = null;
  for (const [at, part] of parts.entries()) {
    const opened = await (ahead ?? fetch(part));
    const following = parts[at + 1];
    ahead = following === undefined ? null : fetch(following);
    // An error is thrown when its segment's turn comes, or with that of another writer.
    ahead?.catch(() => undefined);
    if (typeof opened === 'string') {
      read.push([part, opened]);
      continue;
    }
    const { frames, ...header } = opened;
    yield* frames;
    read.push([part, header]);
  }
}

const FAULTS_OF_WRITER: ReadonlySet<string> = new Set(['invalid', 'damage', 'unknown_format']);

/** A member's program may be newer, or lie. What it wrote then is left out. */
async function take({ parts }: Lane, frame: Uint8Array, intake: SessionIntake): Promise<void> {
  try {
    const message = decodeMessage(frame);
    if (message !== null) intake.gather(message, parts, frame.byteLength);
    await intake.settle();
  } catch (error) {
    if (!(error instanceof WnError) || !FAULTS_OF_WRITER.has(error.code)) throw error;
    intake.rejected.push({ what: 'a stored frame', why: error.message });
  }
}
