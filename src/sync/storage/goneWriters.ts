/**
 * Merges the folders of writers that are gone, such as CI runners, into one new folder.
 *
 * No lock is needed, and a writer may come back at any moment. A segment never changes, and is
 * deleted only after a newer segment with all its frames was stored. So whatever several devices
 * merge at once, the newest copy of each frame stays.
 */
import { toHex } from '../../core/bytes.js';
import { hlcMs } from '../../core/model/hlc.js';
import { logId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { interleaveSegments } from './interleave.js';
import type { KnownSegment } from './memory.js';
import { containsSegmentRange, isDeviceFolder, type ListedSegment } from './names.js';
import { EMPTY_SEGMENT, type CommitSpan, type Segment } from './segment.js';
import type { StorageSession } from './session.js';
import { CATALOGUE_SEGMENTS_MAX, catalogueOf, chunkIdsIn, hasNoHistory } from './storedChunks.js';
import { isCoveredBy, withoutSupersededSegments } from './survey.js';
import { STORED_SEGMENT_BYTES_TARGET } from './writing.js';

/** A merge waits until it can replace this many folders. */
const MERGED_FOLDERS_MIN = 4;
/** A folder below this size joins every merge. */
const TINY_FOLDER_BYTES = 32 * 1024;
/** The most that one exchange downloads and uploads for a merge. */
const MERGED_BYTES_MAX = 16 * 1024 * 1024;
/** Every writer counts as gone after this long without a commit. */
const SILENCE_MS_MAX = 30 * 86_400_000;

/**
 * Guesses whether a log has ended: it has been silent for as long as it was active before. That takes
 * seconds for a runner, and weeks for a laptop. A wrong guess costs only an upload.
 */
export function hasLogEnded({ history, ports }: Replica, { dev, epoch }: CommitSpan): boolean {
  const log = logId(dev, epoch);
  const record = history.log(log);
  if (record === null) return false;
  const lastMs = hlcMs(record.stored.lastTime);
  const activeMs = lastMs - hlcMs(history.lastTimeOf({ log, seq: record.firstSeq }));
  return Math.abs(ports.clock.wallMs() - lastMs) >= Math.min(activeMs, SILENCE_MS_MAX);
}

/** The listed segments that a merged segment in another folder has replaced. */
export function replacedSegments(
  known: readonly KnownSegment[],
  listed: readonly ListedSegment[],
): readonly ListedSegment[] {
  const present = known.filter(({ goneMs }) => goneMs === undefined);
  const byWriter = Map.groupBy(present, ({ writer }) => writer);
  // A writer that has lost its memory and its folder uses its numbers again, so a name isn't enough.
  const replaced = present.flatMap((merged) => {
    if (merged.replaces === undefined) return [];
    const isCovered = isCoveredBy([merged]);
    return merged.replaces.filter(({ writer, first, last, size }) => {
      const part = byWriter.get(writer)?.find((each) => each.first === first && each.last === last);
      return part?.size === size && isCovered(part);
    });
  });
  const ranges = Map.groupBy(replaced, ({ writer }) => writer);
  return listed.filter((part) =>
    ranges.get(part.writer)?.some((range) => containsSegmentRange(range, part)),
  );
}

/** The segments to merge now; none while few writers are gone. Leaves out what is replaced already. */
export function chooseGoneSegments(
  { memory, self, given }: StorageSession,
  listed: readonly ListedSegment[],
): readonly ListedSegment[] {
  const known = Map.groupBy(memory.segments, ({ writer }) => writer);
  const isGone = ({ writer, first, last, tag }: ListedSegment): boolean => {
    const read = known.get(writer)?.find((each) => each.first === first && each.last === last);
    if (read?.tag !== tag || read.tried !== undefined) return false;
    // The merge would download the chunks that this copy has skipped.
    if (given.skipsSomeFiles === true && hasNoHistory(read) && read.chunks !== '') return false;
    return read.replaces !== undefined || read.spans.every(given.hasEnded);
  };
  const others = withoutSupersededSegments(listed).filter(
    ({ writer }) => writer !== self && isDeviceFolder(writer),
  );
  const folders = [...Map.groupBy(others, ({ writer }) => writer).values()];
  if (folders.length < MERGED_FOLDERS_MIN) return [];
  const gone = folders
    .filter((parts) => parts.every(isGone))
    .map((parts) => ({ parts, size: parts.reduce((sum, { size }) => sum + size, 0) }))
    .sort((a, b) => a.size - b.size);
  // A large folder waits until the smaller ones have half its size. So each commit is uploaded again
  // only a few times.
  let [count, sum] = [0, 0];
  for (const [at, { size }] of gone.entries()) {
    if (sum + size > MERGED_BYTES_MAX) break;
    if (size <= Math.max(TINY_FOLDER_BYTES, 2 * sum)) count = at + 1;
    sum += size;
  }
  return count < MERGED_FOLDERS_MIN ? [] : gone.slice(0, count).flatMap(({ parts }) => parts);
}

/**
 * Stores the frames of `parts` in a new folder, sealed with `key`. Does nothing if a part can't be
 * read: another device is probably merging it.
 */
export async function mergeIntoNewFolder(
  session: StorageSession,
  parts: readonly ListedSegment[],
  key: string,
): Promise<void> {
  const fetched = await Promise.all(parts.map((part) => session.fetch(part)));
  const sources = parts.flatMap(({ writer, first, last, size }, at): Segment[] => {
    const segment = fetched[at];
    if (typeof segment !== 'object') return [];
    const history = hasNoHistory(segment) ? EMPTY_SEGMENT : segment;
    return [{ ...history, replaces: [{ writer, first, last, size }] }];
  });
  if (sources.length < parts.length) return;
  const writer = toHex(session.given.rng.bytes(16));
  const made: Awaited<ReturnType<StorageSession['seal']>>[] = [];
  const add = async (segment: Segment, gap = 0): Promise<void> => {
    const number = (made.at(-1)?.known.last ?? -1) + 1 + gap;
    made.push(await session.seal(segment, { writer, first: number, last: number }, key));
  };
  // Segments of chunks stay apart, so that readers can still skip them. They go first, because the
  // segments that name their sources as replaced let any device delete those.
  for (const segment of fetched)
    if (typeof segment === 'object' && hasNoHistory(segment) && chunkIdsIn(segment.frames) !== '')
      await add(segment);
  const ofChunks = made.slice(0, CATALOGUE_SEGMENTS_MAX).map(({ known }) => known);
  if (ofChunks.length > 0) await add(catalogueOf(writer, ofChunks), 1);
  for (const group of inGroups(sources)) await add(interleaveSegments(group));
  await session.request((storage) => storage.put(made.map(({ file }) => file)));
  await session.keep({ segments: [...session.memory.segments, ...made.map(({ known }) => known)] });
}

/** Groups segments, oldest first, so that each group fits into one segment. */
function inGroups(segments: readonly Segment[]): readonly (readonly Segment[])[] {
  const startOf = ({ frames }: Segment): bigint => frames.find(({ time }) => time > 0n)?.time ?? 0n;
  const groups: { segments: Segment[]; bytes: number; branch: string | undefined }[] = [];
  for (const segment of [...segments].sort((a, b) => Number(startOf(a) - startOf(b)))) {
    const bytes = segment.frames.reduce((sum, { frame }) => sum + frame.byteLength, 0);
    const branch = segment.strong?.branch;
    const group = groups.at(-1);
    // A header can name the entries of only one history of recoveries.
    const fits =
      group !== undefined &&
      group.bytes + bytes <= STORED_SEGMENT_BYTES_TARGET &&
      (branch === undefined || (group.branch ?? branch) === branch);
    if (fits) {
      group.segments.push(segment);
      group.bytes += bytes;
      group.branch ??= branch;
    } else groups.push({ segments: [segment], bytes, branch });
  }
  return groups.map((group) => group.segments);
}
