/** Finds the files that take the most space in this copy, with their old versions. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { largeFiles } from '../../repo/upkeep/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { keepersOfOldVersions } from '../remotes/oldVersions.js';
import { LONG_TEXT_BYTES, measureFiles, totalBytes } from '../remotes/spaceTakers.js';
import type { Repository } from '../workspace/repository.js';

const FILES_LISTED_MAX = 5;
/** The age that `wn stats` suggests for `wn gc --old-versions`. */
export const SUGGESTED_AGE = { text: '30d', ms: 30 * 86_400_000 };

export interface SpaceOfFiles {
  readonly current: number;
  readonly oldVersions: number;
  /** The largest first. */
  readonly files: readonly FileSpace[];
}

/** Sizes are bytes of chunks that are stored here. A chunk counts once, for its newest use. */
export interface SpaceOfLargeFiles extends SpaceOfFiles {
  /** The part of `oldVersions` that ended at least 30 days ago. */
  readonly olderThan30Days: number;
  /** The number of old versions that aren't here, or not whole. */
  readonly versionsNotHere: number;
  /** Present in an anchor's copy, which drops no old versions. */
  readonly keepsAll?: true;
  /** The remotes to which `wn gc` can leave old versions, each with the number of commits that it lacks. */
  readonly keepers: readonly { readonly name: string; readonly ahead: number }[];
}

interface FileSpace {
  readonly path: string;
  readonly deleted: boolean;
  readonly current: number;
  readonly oldVersions: number;
}

export async function measureLargeFiles(
  repository: Repository,
  nowMs: number,
): Promise<SpaceOfLargeFiles> {
  const { replica } = repository;
  const { blobs, view } = replica;
  const counted = new Set<string>();
  const newBytesOf = (ref: BlobRef): number => {
    let bytes = 0;
    const fresh = (blobs.chunksOf(ref) ?? []).filter((hash) => !counted.has(hash));
    // The start of a chain stays as long as its newest version does, so it counts for that one.
    for (const hash of [...fresh, ...blobs.chains.endsOf(fresh)]) {
      if (counted.size < counted.add(hash).size) bytes += blobs.storedSizeOf(hash);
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
  return {
    ...summarise(replica, files),
    olderThan30Days,
    ...(replica.ports.isBare === true && { keepsAll: true }),
    keepers: (await keepersOfOldVersions(repository)).map(({ name, ahead }) => ({ name, ahead })),
    versionsNotHere: versions.filter(({ file, ref }) => !file.isOmitted && !view.holdsBlob(ref))
      .length,
  };
}

/**
 * The other files, if their history has over 100 KB before compression. Reads the whole history.
 * Undefined if some of it can't be read, which `wn status` reports.
 */
export async function measureOtherFiles(replica: Replica): Promise<SpaceOfFiles | undefined> {
  const { view, purges } = replica;
  const large = new Set((await largeFiles(replica)).map(({ node }) => node));
  const all = await measureFiles(replica).catch(rethrowIfBug);
  if (all instanceof WnError) return undefined;
  const files = all.flatMap((file) => {
    const [{ node }, total] = [file, totalBytes(file)];
    if (total <= LONG_TEXT_BYTES || large.has(node) || purges.scope.nodes.has(node)) return [];
    const current = view.record(node).shown
      ? (view.blobOf(node)?.size ?? view.text(node).length)
      : 0;
    return { node, current, oldVersions: Math.max(0, total - current) };
  });
  return summarise(replica, files);
}

/** One list of both kinds of files. */
export function joinSpaces(a: SpaceOfFiles, b: SpaceOfFiles): SpaceOfFiles {
  return {
    current: a.current + b.current,
    oldVersions: a.oldVersions + b.oldVersions,
    files: largestOf([...a.files, ...b.files]),
  };
}

type Sizes = Pick<FileSpace, 'current' | 'oldVersions'>;

function summarise(
  { view }: Replica,
  files: readonly (Sizes & { readonly node: NodeId })[],
): SpaceOfFiles {
  return {
    current: sum(files.map(({ current }) => current)),
    oldVersions: sum(files.map(({ oldVersions }) => oldVersions)),
    files: largestOf(files).map(({ node, current, oldVersions }) => ({
      ...{ path: lastKnownPath(view, node), deleted: !view.record(node).shown },
      ...{ current, oldVersions },
    })),
  };
}

function largestOf<File extends Sizes>(files: readonly File[]): readonly File[] {
  return files
    .filter(({ current, oldVersions }) => current + oldVersions > 0)
    .sort((a, b) => b.current + b.oldVersions - a.current - a.oldVersions)
    .slice(0, FILES_LISTED_MAX);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
