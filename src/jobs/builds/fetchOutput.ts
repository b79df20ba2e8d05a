/** Writes exactly what a job has left at its outputs into a folder, for `wn job output`. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { fetchBlobsOrThrow } from '../../app/remotes/oldVersions.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { WnError } from '../../core/errors.js';
import { toFileError } from '../../node/disk/faults.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { stateAtMomentSync } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { linkStaysInWorkspace, parentPath, whyUnsafePath } from '../../tree/paths/names.js';
import type { LoadedJob } from '../client/load.js';
import { predecessorsOf } from '../client/predecessors.js';
import { BuildHistory, stateOfJob, stateWithBuild } from './builds.js';
import { packsOf, withHandedOn } from './handedOn.js';
import {
  blobsIn,
  ListedContents,
  listedFile,
  listingOf,
  listingOfRecord,
  writeEntry,
  type StateListing,
} from './listing.js';
import {
  filesLeftBy,
  leftFieldOf,
  outputRecordOf,
  packOf,
  type OutputRecord,
} from './outputRecord.js';

export interface JobOutput extends Pick<OutputRecord, 'omitted'> {
  /** The files and links. */
  readonly listed: StateListing;
  /** Valid until the replica changes. */
  readonly contents: ListedContents;
  /** The number of the job's files that a purge has erased. */
  readonly purged: number;
}

/**
 * The blobs that `listOutput` reads. Once they are here, it may name further ones. Throws `not_found`
 * until the commits of the records are here.
 */
export function packsForOutput(replica: Replica, found: LoadedJob): readonly BlobRef[] {
  const built = stateAtMomentSync(replica, stateWithBuild(replica, found));
  const own = packOf(replica, found, built);
  if (own !== null && !replica.view.holdsBlob(own)) return [own];
  const { asGiven = [] } = outputRecordOf(replica, found, built);
  if (asGiven.length === 0) return [];
  return packsOf(replica, predecessorsOf(replica, found.job.after).values());
}

/** For an ended job that has recorded its outputs. Throws `not_found` until their commits are here. */
export function listOutput(replica: Replica, found: LoadedJob): JobOutput {
  const from = stateWithBuild(replica, found);
  const built = stateAtMomentSync(replica, from);
  const record = filesLeftBy(replica, found, built);
  const { entries, asGiven, omitted = [] } = record;
  const history = new BuildHistory(replica);
  const listed = new Map(listingOfRecord(found, record, built));
  for (const { path, node } of entries)
    listed.set(path, { ...listedFile(history, built, node), from });
  const openOwnState = () => stateAtMomentSync(replica, stateOfJob(replica, found));
  if (asGiven.length > 0) {
    const given = withHandedOn(
      replica,
      found,
      listingOf(replica, openOwnState(), found.job.at!.paths),
    );
    for (const path of asGiven) {
      const file = given.get(path);
      if (file !== undefined) listed.set(path, file);
    }
  }
  const purged = Math.max(0, leftFieldOf(replica, found)!.fileCount - listed.size);
  return { listed, omitted, purged, contents: new ListedContents(replica, openOwnState) };
}

/** `folder` must be empty or missing, and is so again after a failure. Returns the paths, sorted. */
export async function writeOutput(
  context: Context,
  repository: Repository,
  output: JobOutput,
  folder: string,
): Promise<readonly string[]> {
  const paths = [...output.listed.keys()];
  for (const path of paths) {
    const why = whyUnsafePath(path);
    if (why !== null) throw new WnError('invalid', `the name ${path} ${why}`);
  }
  await fetchBlobsOrThrow(context, repository, [...blobsIn(output.listed).values()]);
  let made: string | undefined;
  try {
    made = fs.mkdirSync(folder, { recursive: true });
    writeFiles(output, folder);
  } catch (error) {
    const tops = new Set(paths.map((path) => join(folder, path.split('/')[0]!)));
    for (const path of made === undefined ? tops : [made])
      fs.rmSync(path, { recursive: true, force: true });
    throw toFileError(error, folder);
  }
  return paths.sort();
}

function writeFiles({ listed, contents }: JobOutput, folder: string): void {
  // All folders come first, so that no link can take a folder's place and lead a file elsewhere.
  for (const parent of new Set([...listed.keys()].map(parentPath)))
    fs.mkdirSync(join(folder, parent), { recursive: true });
  contents.forgetStates();
  for (const [path, file] of listed) {
    const shown = contents.of(path, file);
    if (shown.type !== 'symlink' || linkStaysInWorkspace(path, shown.target))
      writeEntry(join(folder, path), shown);
  }
}
