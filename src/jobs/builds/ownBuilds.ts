/**
 * Remembers the builds that this copy has submitted. The workspace's folder has the newest build of any
 * pipeline, so releasing that folder could ship another pipeline's untested files.
 */
import { findRepositoryOrNull } from '../../app/workspace/location.js';
import type { Context } from '../../app/workspace/context.js';
import { withRepositoryAt } from '../../app/workspace/repository.js';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull, WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { pathInside, realPathOrNull, resolveTyped } from '../../node/disk/nativePaths.js';
import { currentStateOf, stateAtMomentSync } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { changedPaths, changesFile } from '../../tree/history/changedPaths.js';
import { matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { jobOfNode, type LoadedJob } from '../client/load.js';
import { hasOutputs } from '../client/predecessors.js';
import { BuildHistory, stateWithBuild } from './builds.js';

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
  await withRepositoryAt(context, location, ({ replica }) => {
    const rival = laterBuildIn(replica, folder);
    if (rival === null) return Promise.resolve();
    const [own, other] = rival;
    const fetch = wn('job output', [own], { to: asTyped('NEW-FOLDER') });
    throw new WnError('conflict', `${other} has built ${dir} since this copy’s job ${own} did`, {
      safe: 'nothing was changed',
      hint: say`release from the files of your own job: ${fetch}`,
      details: { reason: 'other_build' },
    });
  });
}

/** The names of this copy's last build of the folder, and of another job that has changed it since. */
function laterBuildIn(replica: Replica, folder: string): readonly [string, string] | null {
  const nodes = ownBuilds(replica);
  const [last] = nodes
    .flatMap((node) => jobOfNode(replica, node) ?? [])
    .filter(
      ({ job }) => job.state === 'succeeded' && overlapsPathFilter(folder, job.at?.output ?? []),
    )
    .sort((a, b) => (b.decidedAt ?? 0) - (a.decidedAt ?? 0));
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
