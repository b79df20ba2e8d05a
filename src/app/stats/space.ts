/** Finds the large files that take the most space in this copy, with their old versions. */
import type { BlobRef } from '../../repo/blobs/api.js';
import { largeFiles } from '../../repo/upkeep/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';

const FILES_LISTED_MAX = 5;
/** The age that `wn stats` suggests for `wn gc --old-versions`. */
export const SUGGESTED_AGE = { text: '30d', ms: 30 * 86_400_000 };

/** Sizes are bytes of chunks that are stored here. A chunk counts once, for its newest use. */
export interface SpaceByVersions {
  readonly current: number;
  readonly oldVersions: number;
  /** The part of `oldVersions` that ended at least 30 days ago. */
  readonly olderThan30Days: number;
  /** The number of old versions that aren't here, or not whole. */
  readonly versionsNotHere: number;
  /** Present in an anchor's copy, which drops no old versions. */
  readonly keepsAll?: true;
  /** The largest first. */
  readonly files: readonly FileSpace[];
}

interface FileSpace {
  readonly path: string;
  readonly deleted: boolean;
  readonly current: number;
  readonly oldVersions: number;
}

export async function measureSpace(replica: Replica, nowMs: number): Promise<SpaceByVersions> {
  const { blobs, view } = replica;
  const counted = new Set<string>();
  const newBytesOf = (ref: BlobRef): number => {
    let bytes = 0;
    for (const hash of blobs.chunksOf(ref) ?? []) {
      if (counted.size < counted.add(hash).size) bytes += blobs.sizeOf(hash);
    }
    return bytes;
  };
  const files = (await largeFiles(replica)).map(({ node, current, old, isOmitted }) => ({
    ...{ node, old, isOmitted, oldVersions: 0 },
    current: sum(current.map(newBytesOf)),
  }));
  const versions = files.flatMap((file) => file.old.map((version) => ({ file, ...version })));
  let olderThan30Days = 0;
  for (const { file, ref, endedMs } of versions.sort((a, b) => b.endedMs - a.endedMs)) {
    const bytes = newBytesOf(ref);
    file.oldVersions += bytes;
    if (endedMs <= nowMs - SUGGESTED_AGE.ms) olderThan30Days += bytes;
  }
  const largest = files
    .filter(({ current, oldVersions }) => current + oldVersions > 0)
    .sort((a, b) => b.current + b.oldVersions - a.current - a.oldVersions)
    .slice(0, FILES_LISTED_MAX);
  return {
    current: sum(files.map(({ current }) => current)),
    oldVersions: sum(files.map(({ oldVersions }) => oldVersions)),
    olderThan30Days,
    ...(replica.ports.isBare === true && { keepsAll: true }),
    versionsNotHere: versions.filter(({ file, ref }) => !file.isOmitted && !view.holdsBlob(ref))
      .length,
    files: largest.map(({ node, current, oldVersions }) => ({
      ...{ path: lastKnownPath(view, node), deleted: !view.record(node).shown },
      ...{ current, oldVersions },
    })),
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
