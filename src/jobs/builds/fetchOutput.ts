/** Writes exactly what a job has left at its outputs into a folder, for `wn job output`. */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { fetchBlobsOrThrow } from '../../app/remotes/oldVersions.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { WnError } from '../../core/errors.js';
import { toFileError } from '../../node/disk/faults.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { stateAtMomentSync, type Moment, type StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { linkStaysInWorkspace, whyUnsafePath } from '../../tree/paths/names.js';
import { renderNode } from '../../tree/text/renderFile.js';
import { openBlob } from '../client/attachments.js';
import type { LoadedJob } from '../client/load.js';
import { contentInRange } from '../engine/fileContent.js';
import { BuildHistory, stateOfJob, stateWithBuild } from './builds.js';
import { withHandedOn } from './handedOn.js';
import { listedFile, listingOf, writeEntry, writeNewFile, type ListedFile } from './listing.js';
import { filesLeftBy, leftFieldOf, outputRecordOf, type OutputRecord } from './outputRecord.js';

export interface JobOutput extends Pick<OutputRecord, 'packed' | 'omitted'> {
  /** By path. Each has the state from which it is read. */
  readonly listed: ReadonlyMap<string, ListedFile & { readonly from: Moment }>;
  readonly pack: BlobRef | null;
  /** The number of the job's files that a purge has erased. */
  readonly purged: number;
}

/** For an ended job that has recorded its outputs. Throws `not_found` until their commits are here. */
export function listOutput(replica: Replica, found: LoadedJob): JobOutput {
  const from = stateWithBuild(replica, found);
  const built = stateAtMomentSync(replica, from);
  const { asGiven = [], pack, ...record } = outputRecordOf(replica, found, built);
  const history = new BuildHistory(replica);
  const entries = found.job.state === 'succeeded' ? filesLeftBy(replica, found, built).entries : [];
  const listed = new Map(
    entries.map(({ path, node }) => [path, { ...listedFile(history, built, node), from }]),
  );
  if (asGiven.length > 0) {
    const own = stateOfJob(replica, found);
    const given = withHandedOn(replica, found, listingOf(replica, stateAtMomentSync(replica, own)));
    for (const path of asGiven) {
      const file = given.get(path);
      if (file !== undefined) listed.set(path, { from: own, ...file });
    }
  }
  const { fileCount } = leftFieldOf(replica, found)!;
  const purged = Math.max(0, fileCount - listed.size - (record.packed?.length ?? 0));
  return { ...record, listed, purged, pack: pack === undefined ? null : built.view.blobOf(pack) };
}

/** `folder` must be empty or missing, and is so again after a failure. Returns the paths, sorted. */
export async function writeOutput(
  context: Context,
  repository: Repository,
  output: JobOutput,
  folder: string,
): Promise<readonly string[]> {
  const { listed, packed = [], pack } = output;
  const blobs = [...listed.values()].flatMap(({ blob }) => blob ?? []);
  await fetchBlobsOrThrow(context, repository, pack === null ? blobs : [...blobs, pack]);
  let made: string | undefined;
  try {
    made = fs.mkdirSync(folder, { recursive: true });
    writeFiles(repository.replica, output, folder);
  } catch (error) {
    const paths = [...listed.keys(), ...packed.map(({ path }) => path)];
    const tops = paths.flatMap((path) =>
      whyUnsafePath(path) ? [] : join(folder, path.split('/')[0]!),
    );
    for (const path of made === undefined ? tops : [made])
      fs.rmSync(path, { recursive: true, force: true });
    throw toFileError(error, folder);
  }
  return [...listed.keys(), ...packed.map(({ path }) => path)].sort();
}

function writeFiles(
  replica: Replica,
  { listed, packed = [], pack }: JobOutput,
  folder: string,
): void {
  // Another device has written the record, so no path may lead out of the folder.
  const prepare = (path: string): string => {
    const why = whyUnsafePath(path);
    if (why !== null) throw new WnError('invalid', `the name ${path} ${why}`);
    fs.mkdirSync(dirname(join(folder, path)), { recursive: true });
    return join(folder, path);
  };
  const contents = pack && openBlob(replica.blobs, pack);
  let start = 0;
  for (const file of packed) {
    if (contents === null || !(file.size >= 0 && start + file.size <= contents.byteLength))
      throw lacking(file.path);
    writeNewFile(prepare(file.path), { ...file, ...contentInRange(contents, start, file.size) });
    start += file.size;
  }
  const states = new Map<Moment, StateAtMoment>();
  for (const [path, { node, from }] of listed) {
    const state = states.getOrInsertComputed(from, () => stateAtMomentSync(replica, from));
    const shown = renderNode(state, node, path);
    if (shown === null) throw lacking(path);
    if (shown.type !== 'symlink' || linkStaysInWorkspace(path, shown.target))
      writeEntry(prepare(path), shown);
  }
}

function lacking(path: string): WnError {
  return new WnError('not_found', `the content of ${path} isn’t here, and no remote has it`, {
    safe: 'nothing was written',
    hint: 'run the command again once the job’s worker has synced',
  });
}
