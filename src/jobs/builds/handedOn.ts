/** Lays the outputs of the jobs in `--after` over a job's state. */
import { WnError } from '../../core/errors.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { stateAtMomentSync, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  foldersAboveAny,
  isBelowAnyFolder,
  matchesPathFilter,
  parentPath,
} from '../../tree/paths/names.js';
import { fileFactsOf } from '../../tree/text/taggedFiles.js';
import { isSameFile } from '../../tree/commit/exactFiles.js';
import type { LoadedJob } from '../client/load.js';
import { whyUncommitted } from '../client/uncommittedOutputs.js';
import { hasOutputs, predecessorsOf } from '../client/predecessors.js';
import { BuildHistory, compareStates, stateOfJob, stateWithBuild } from './builds.js';
import { listedFile, listingOfRecord, type ListedFile, type StateListing } from './listing.js';
import { filesLeftBy, leftFieldOf, packOf } from './outputRecord.js';

/** How surely a job has made a file at its outputs. A worker commits no file that the workspace has already. */
const RANK = { asGiven: 0, changed: 1, committed: 2 } as const;

interface Output {
  readonly by: LoadedJob;
  readonly rank: number;
  readonly facts: ReturnType<typeof fileFactsOf>;
  readonly listed: ListedFile;
}

/** The blobs in the records of these jobs. Throws `not_found` while this copy lacks a build's commit. */
export function packsOf(replica: Replica, jobs: Iterable<LoadedJob>): readonly BlobRef[] {
  return [...jobs]
    .filter((found) => leftFieldOf(replica, found)?.record !== undefined)
    .flatMap(
      (found) =>
        packOf(replica, found, stateAtMomentSync(replica, stateWithBuild(replica, found))) ?? [],
    );
}

/** Throws `not_found` while this copy lacks a build, and `invalid` if unordered jobs disagree. */
export function withHandedOn(replica: Replica, found: LoadedJob, own: StateListing): StateListing {
  const builders = [...predecessorsOf(replica, found.job.after).values()].filter(hasOutputs);
  if (builders.length === 0) return own;
  const versions = new Map<string, readonly Output[]>();
  const removed = new Set<string>();
  for (const builder of builders) {
    const earlier = predecessorsOf(replica, builder.job.after);
    const { outputs, left, hasGot } = outputsOf(replica, builder, stateOfJob(replica, found));
    for (const [path, output] of outputs) {
      const others = versions.get(path) ?? [];
      const replaces = ({ by }: Output): boolean =>
        earlier.has(by.job.id) && output.rank > RANK.asGiven;
      versions.set(path, [...others.filter((other) => !replaces(other)), output]);
    }
    const isGone = (path: string): boolean =>
      !left.has(path) && matchesPathFilter(path, builder.job.at!.output);
    for (const [path, all] of versions)
      if (isGone(path))
        versions.set(
          path,
          all.filter(({ by }) => !earlier.has(by.job.id)),
        );
    // A source that is newer than the build stays, but another build's file doesn't.
    for (const [path, { type, write }] of own)
      if (type !== 'folder' && isGone(path) && (write !== null || hasGot(path))) removed.add(path);
  }
  const files = new Map(
    [...versions].flatMap(([path, all]) =>
      all.length === 0 ? [] : [[path, onlyVersion(path, all)]],
    ),
  );
  const names = new Set(files.keys());
  // A file below a link would be written to wherever that link leads.
  const folder = [...foldersAboveAny(names)].find((path) => names.has(path));
  if (folder !== undefined)
    throw new WnError('invalid', `${folder} is a file in one build, and a folder in another`);
  const listing = new Map(
    [...own].filter(([path]) => !isBelowAnyFolder(path, names) && !removed.has(path)),
  );
  removeEmptiedFolders(listing, removed, names);
  for (const [path, file] of files) {
    const folders: string[] = [];
    for (
      let up = parentPath(path);
      up !== '' && listing.get(up)?.type !== 'folder';
      up = parentPath(up)
    )
      folders.unshift(up);
    for (const each of folders)
      listing.set(each, {
        ...file,
        type: 'folder',
        blob: null,
        shown: { type: 'folder', isPrivate: false },
      });
    listing.set(path, file);
  }
  return listing;
}

function onlyVersion(path: string, all: readonly Output[]): ListedFile {
  const best = all.reduce((one, other) => (other.rank >= one.rank ? other : one));
  const rival = all.find(
    ({ rank, facts }) =>
      rank === best.rank && rank > RANK.asGiven && !isSameFile(facts, best.facts),
  );
  if (rival === undefined) return best.listed;
  const names = `${rival.by.job.name} and ${best.by.job.name}`;
  throw new WnError(
    'invalid',
    `${names} have built different versions of ${path}, and neither comes after the other`,
  );
}

/** A folder goes with its last file. `added` are the paths that are still to come. */
function removeEmptiedFolders(
  listing: Map<string, ListedFile>,
  removed: ReadonlySet<string>,
  added: ReadonlySet<string>,
): void {
  const emptied = foldersAboveAny(removed);
  if (emptied.size === 0) return;
  const staying = [...listing.keys()].filter((path) => !emptied.has(path));
  const used = foldersAboveAny([...staying, ...added]);
  for (const folder of emptied) if (!used.has(folder)) listing.delete(folder);
}

interface BuilderOutputs {
  readonly outputs: ReadonlyMap<string, Output>;
  /** Also has the paths that the builder has only passed on from the jobs before it. */
  readonly left: ReadonlySet<string>;
  /** For a path that isn't in `left`: whether the builder's folder had a file there. */
  readonly hasGot: (path: string) => boolean;
}

function outputsOf(replica: Replica, by: LoadedJob, wanted: Moment): BuilderOutputs {
  if (by.job.state !== 'succeeded')
    throw new WnError('not_found', `the result of ${by.job.name} hasn’t arrived here`);
  const source = stateOfJob(replica, by);
  const from = stateWithBuild(replica, by);
  const given = stateAtMomentSync(replica, source);
  const built = stateAtMomentSync(replica, from);
  // A build of other sources must not pass for current.
  const isCurrent = compareStates(replica, source, wanted) === 'same';
  const history = new BuildHistory(replica);
  const record = filesLeftBy(replica, by, built);
  const { entries, asGiven } = record;
  const outputs = new Map<string, Output>();
  for (const entry of entries) {
    const { path, node } = entry;
    const [facts, file] = [fileFactsOf(built, entry), listedFile(history, built, node)];
    const before = given.view.entry(path);
    const isAsGiven = before !== null && isSameFile(fileFactsOf(given, before), facts);
    const isOwn = file.write !== null && by.node.startsWith(file.write.job);
    const rank = isOwn ? RANK.committed : isAsGiven ? RANK.asGiven : RANK.changed;
    const changedAt = isCurrent && rank > RANK.asGiven ? null : file.changedAt;
    outputs.set(path, { by, rank, facts, listed: { ...file, from, changedAt } });
  }
  for (const entry of asGiven.flatMap((path) => given.view.entry(path) ?? [])) {
    const listed = { ...listedFile(history, given, entry.node), from: source };
    outputs.set(entry.path, { by, rank: RANK.asGiven, facts: fileFactsOf(given, entry), listed });
  }
  const recorded = listingOfRecord(by, record, built);
  for (const [path, file] of recorded) {
    const { type, packed, shown } = file;
    const hash = shown?.type === 'symlink' ? shown.hash : (packed?.hash ?? '');
    const { executable: isExecutable = false, isPrivate = false } = packed ?? {};
    const facts = { type, hash, isExecutable, isPrivate };
    const listed = { ...file, changedAt: isCurrent ? null : file.changedAt };
    outputs.set(path, { by, rank: RANK.committed, facts, listed });
  }
  if (entries.length + asGiven.length + recorded.size < (leftFieldOf(replica, by)?.fileCount ?? 0))
    throw new WnError('invalid', `a purge has erased output files of ${by.job.name}`);
  // A job that commits nothing may have got only a part of its state.
  const removed = whyUncommitted(replica, by) === null ? null : new Set(record.removed);
  const hasGot = (path: string): boolean => removed?.has(path) ?? given.view.entry(path) !== null;
  return { outputs, left: new Set([...outputs.keys(), ...asGiven]), hasGot };
}
