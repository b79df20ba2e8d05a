/** Lays the outputs of the jobs in `--after` over a job's state. */
import { WnError } from '../../core/errors.js';
import { stateAtMomentSync, type Moment, type StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { isBelowAnyFolder, matchesPathFilter, parentPath } from '../../tree/paths/names.js';
import { fileFactsOf } from '../../tree/text/taggedFiles.js';
import { isSameFile } from '../../tree/commit/exactFiles.js';
import type { LoadedJob } from '../client/load.js';
import { hasOutputs, predecessorsOf } from '../client/predecessors.js';
import { JOBS_FOLDER } from '../model/job.js';
import { BuildHistory, compareStates, stateOfJob, stateWithBuild } from './builds.js';
import { builtLongAgoMs, type ListedFile, type StateListing } from './stateFiles.js';

/** How surely a job has made a file at its outputs. A worker commits no file that the workspace has already. */
const RANK = { asGiven: 0, changed: 1, committed: 2 } as const;

interface Output {
  readonly by: LoadedJob;
  readonly rank: number;
  readonly facts: ReturnType<typeof fileFactsOf>;
  readonly listed: ListedFile;
}

/** Throws `not_found` while this copy lacks a build, and `invalid` if unordered jobs disagree. */
export function withHandedOn(replica: Replica, found: LoadedJob, own: StateListing): StateListing {
  const builders = [...predecessorsOf(replica, found.job.after).values()].filter(hasOutputs);
  if (builders.length === 0) return own;
  const versions = new Map<string, readonly Output[]>();
  for (const builder of builders) {
    const earlier = predecessorsOf(replica, builder.job.after);
    for (const [path, output] of outputsOf(replica, builder, stateOfJob(replica, found))) {
      const others = versions.get(path) ?? [];
      const replaces = ({ by }: Output): boolean =>
        earlier.has(by.job.id) && output.rank > RANK.asGiven;
      versions.set(path, [...others.filter((other) => !replaces(other)), output]);
    }
  }
  const files = new Map([...versions].map(([path, all]) => [path, onlyVersion(path, all)]));
  const names = new Set(files.keys());
  const listing = new Map([...own].filter(([path]) => !isBelowAnyFolder(path, names)));
  for (const [path, file] of files) {
    const folders: string[] = [];
    for (
      let up = parentPath(path);
      up !== '' && listing.get(up)?.type !== 'folder';
      up = parentPath(up)
    )
      folders.unshift(up);
    for (const folder of folders) {
      if (files.has(folder))
        throw new WnError('invalid', `${folder} is a file in one build, and a folder in another`);
      listing.set(folder, {
        ...file,
        type: 'folder',
        blob: null,
        shown: { type: 'folder', isPrivate: false },
      });
    }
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

function* outputsOf(
  replica: Replica,
  by: LoadedJob,
  wanted: Moment,
): Iterable<readonly [string, Output]> {
  if (by.job.state !== 'succeeded')
    throw new WnError('not_found', `the result of ${by.job.name} hasn’t arrived here`);
  const source = stateOfJob(replica, by);
  const from = stateWithBuild(replica, by);
  const given = stateAtMomentSync(replica, source);
  const built = stateAtMomentSync(replica, from);
  // A build of other sources must not pass for current.
  const isCurrent = compareStates(replica, source, wanted) === 'same';
  const history = new BuildHistory(replica);
  for (const entry of filesAt(built, by.job.at!.output)) {
    const { path, node, type } = entry;
    const facts = fileFactsOf(built, entry);
    const write = history.lastWrite(built, node);
    const before = given.view.entry(path);
    const isAsGiven = before !== null && isSameFile(fileFactsOf(given, before), facts);
    const isOwn = write !== null && history.jobOf(write)?.node === by.node;
    const rank = isOwn ? RANK.committed : isAsGiven ? RANK.asGiven : RANK.changed;
    const dateMs = isCurrent && rank > RANK.asGiven ? null : write && builtLongAgoMs(write);
    const listed = { node, type, blob: built.view.blobOf(node) ?? null, from, dateMs };
    yield [path, { by, rank, facts, listed }];
  }
}

function filesAt({ view }: StateAtMoment, tops: readonly string[]): readonly ViewEntry[] {
  const entries = tops.flatMap((top) => {
    const entry = top === '' ? null : view.entry(top);
    if (top === '' || entry?.type === 'folder') return [...view.walk(top)];
    return entry ?? [];
  });
  const files = entries.filter(
    ({ type, path }) => type !== 'folder' && !matchesPathFilter(path, [JOBS_FOLDER]),
  );
  return [...new Map(files.map((entry) => [entry.path, entry])).values()];
}
