/**
 * Remembers the builds that this copy has submitted. The workspace's folder has the newest build of any
 * pipeline, and none that is only in a job's record. So releasing that folder could ship untested files.
 */
import { findRepositoryOrNull } from '../../app/workspace/location.js';
import type { Context } from '../../app/workspace/context.js';
import { withRepositoryAt, type Repository } from '../../app/workspace/repository.js';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull, WnError } from '../../core/errors.js';
import { asTyped, corrected, wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import { pathInside, realPathOrNull, resolveTyped } from '../../node/disk/nativePaths.js';
import { currentStateOf, stateAtMomentSync } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { changedPaths, changesFile } from '../../tree/history/changedPaths.js';
import { matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import { hashOfFile } from '../../tree/text/fileBytes.js';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { jobOfNode, type LoadedJob } from '../client/load.js';
import { newFolderFor, whyUncommitted } from '../client/uncommittedOutputs.js';
import { hasOutputs } from '../client/predecessors.js';
import { BuildHistory, stateWithBuild } from './builds.js';
import { listOutput } from './fetchOutput.js';

const PATH = 'own-builds.json';
/** The largest matrix that counts as one pipeline's. */
const JOBS_NOTED_MAX = 256;

function ownBuilds({ ports }: Replica): readonly NodeId[] {
  return (decodeCheckedJson(ports.storage.readSync(PATH)) as readonly NodeId[] | null) ?? [];
}

export async function noteOwnBuild(replica: Replica, found: LoadedJob): Promise<void> {
  if (!hasOutputs(found)) return;
  await replica.transact(async () => {
    const nodes = [...ownBuilds(replica).filter((node) => node !== found.node), found.node];
    await replica.ports.storage.replace(
      PATH,
      encodeCheckedJson(nodes.slice(-JOBS_NOTED_MAX)),
      true,
    );
  });
}

/** `dir` is the typed folder of a release, which may be in any copy, or in none. Throws `conflict`. */
export async function refuseOthersBuild(context: Context, dir: string): Promise<void> {
  const real = realPathOrNull(resolveTyped(context.cwd, dir));
  const location = real === null ? null : orNull(() => findRepositoryOrNull(real, {}));
  if (location === null || !existsSync(join(location.data, PATH))) return;
  const folder = pathInside(realPathOrNull(location.root) ?? location.root, real!);
  if (folder === null) return;
  await withRepositoryAt(context, location, (repository) => {
    const { replica } = repository;
    const refuse = (own: string, message: string): never => {
      throw new WnError('conflict', message, {
        safe: 'nothing was changed',
        hint: releaseOwnFiles(context, repository, own, folder),
        details: { reason: 'other_build' },
      });
    };
    const builds = ownBuildsOf(replica, folder);
    const committed: LoadedJob[] = [];
    for (const found of builds) {
      const [{ name }, why] = [found.job, whyUncommitted(replica, found)];
      if (why === null) committed.push(found);
      else if (!isReplaced(found, builds, folder) && !hasFilesOf(repository, found, folder))
        refuse(name, `${dir} lacks the build of this copy’s job ${name}, because ${why}`);
    }
    const [own, other] = laterBuildIn(replica, committed, folder) ?? [];
    // The folder has the files of a last build that is in a record, whoever has committed them.
    if (own !== undefined && committed.includes(builds.at(-1)!))
      refuse(own, `${other} has built ${dir} since this copy’s job ${own} did`);
    return Promise.resolve();
  });
}

/** `folder` is the release's folder as a path in the workspace. */
function releaseOwnFiles(
  context: Context,
  repository: Repository,
  job: string,
  folder: string,
): UserText {
  const { root } = repository.location;
  const isInCopy = pathInside(root, context.cwd) !== null;
  const fromHere = newFolderFor(context, repository, job);
  const to = isInCopy ? fromHere : resolve(context.cwd, fromHere);
  const fetch = wn('job output', [job], {
    ...(!isInCopy && { C: asTyped(root) }),
    to: asTyped(to),
  });
  const release = corrected('deploy', { args: [asTyped(join(to, folder))] });
  return say`release from the files of your own job: ${fetch} && ${release}`;
}

/** The jobs that have succeeded at the folder, in the order in which this copy has submitted them. */
function ownBuildsOf(replica: Replica, folder: string): readonly LoadedJob[] {
  return ownBuilds(replica)
    .flatMap((node) => jobOfNode(replica, node) ?? [])
    .filter(
      ({ job }) => job.state === 'succeeded' && overlapsPathFilter(folder, job.at?.output ?? []),
    );
}

/** True if the builds after `found` cover all that it has made in the folder. Those of a matrix may not. */
function isReplaced(found: LoadedJob, builds: readonly LoadedJob[], folder: string): boolean {
  const later = builds.slice(builds.indexOf(found) + 1).flatMap(({ job }) => job.at!.output);
  return (
    matchesPathFilter(folder, later) ||
    found.job.at!.output.every(
      (top) => !overlapsPathFilter(top, [folder]) || matchesPathFilter(top, later),
    )
  );
}

/** A later build may have made the same files, or the user has copied them there. */
function hasFilesOf(
  { replica, work: { dir } }: Repository,
  found: LoadedJob,
  folder: string,
): boolean {
  const isComplete = (): boolean => {
    const { listed, contents, purged } = listOutput(replica, found);
    return (
      purged === 0 &&
      listed.entries().every(([path, file]) => {
        if (!matchesPathFilter(path, [folder])) return true;
        const shown = contents.of(path, file);
        if (shown.type !== 'symlink')
          return shown.type === 'file' && hashOfFile(dir, path) === shown.hash;
        return dir.readLink(path) === shown.target;
      })
    );
  };
  return orNull(isComplete) === true;
}

/** The names of the last of these builds to end, and of another copy's job that has changed the folder since. */
function laterBuildIn(
  replica: Replica,
  builds: readonly LoadedJob[],
  folder: string,
): readonly [string, string] | null {
  const nodes = ownBuilds(replica);
  const [last] = builds.toSorted((a, b) => (b.decidedAt ?? 0) - (a.decidedAt ?? 0));
  if (last === undefined) return null;
  const built = stateAtMomentSync(replica, stateWithBuild(replica, last));
  const history = new BuildHistory(replica);
  for (const change of changedPaths(built, currentStateOf(replica), [folder])) {
    if (!changesFile(change) || !matchesPathFilter(change.path, [folder])) continue;
    const write = history.lastWrite(replica, (change.after ?? change.before)!.node);
    if (write !== null && !nodes.some((node) => node.startsWith(write.job)))
      return [last.job.name, history.jobOf(write)?.job.name ?? 'another job'];
  }
  return null;
}
