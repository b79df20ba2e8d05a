/**
 * Remembers which remotes lack old versions that this copy has left out. Such a remote stays marked
 * until it has them all, so that neither a pull nor a broken transfer lets it pass for whole.
 */
import { missingChunkHashes, type BlobRef } from '../../repo/blobs/api.js';
import { isRunner } from '../../repo/introduction.js';
import type { Replica } from '../../repo/replica.js';
import { oldVersionsNotHere, omittedContents } from '../../repo/upkeep/api.js';
import type { SyncReport } from '../../sync/driver.js';
import { readJsonCache, remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import type { Context } from '../workspace/context.js';

export interface SeedingState {
  /** The hashes of the versions that the remote has missed. Absent for a new remote, which gets all. */
  readonly versions?: readonly string[];
  /** Why the last attempt left the remote incomplete. */
  readonly problem?: string;
  /** The remotes that didn't answer, and the text that replaces `problem` once all are removed. */
  readonly awaited?: { readonly remotes: readonly string[]; readonly problemWithout: string };
  /** True if every remote has answered, so that another attempt is of no use. */
  readonly isFinal?: boolean;
}

async function loadState({ config, ports }: Replica, name: string): Promise<SeedingState | null> {
  if (config.oldVersionsUpToMs === undefined) return null;
  const state = await readJsonCache<SeedingState>(ports.storage, remoteStatePath(name, 'seeding'));
  if (state?.awaited === undefined) return state;
  const { remotes, problemWithout } = state.awaited;
  const isAwaited = config.remotes.some((remote) => remotes.includes(remote.name));
  return isAwaited ? state : { ...state, problem: problemWithout };
}

/** Null unless the remote is being seeded. */
export async function loadSeedingState(
  replica: Replica,
  name: string,
): Promise<SeedingState | null> {
  const state = await loadState(replica, name);
  return state?.isFinal === true && state.versions !== undefined ? null : state;
}

/** What the remote is known to lack, with the repair. Stays after the seeding has given up. */
export async function loadRemoteLack(replica: Replica, name: string): Promise<string | null> {
  return (await loadState(replica, name))?.problem ?? null;
}

/** Null ends the seeding. */
export async function saveSeedingState(
  { config, ports }: Replica,
  name: string,
  state: SeedingState | null,
): Promise<void> {
  if (config.oldVersionsUpToMs === undefined) return;
  const file = remoteStatePath(name, 'seeding');
  await (state === null ? ports.storage.remove(file) : writeJsonCache(ports.storage, file, state));
}

/** Call this after a successful session that could send. A wiped remote takes all commits again. */
export async function updateSeedingState(
  replica: Replica,
  name: string,
  { peerLacksChunks, sent }: SyncReport,
): Promise<void> {
  if (replica.config.oldVersionsUpToMs === undefined) return;
  if (peerLacksChunks === undefined) return saveSeedingState(replica, name, null);
  if (sent >= replica.history.commitCount()) return saveSeedingState(replica, name, {});
  const state = await loadState(replica, name);
  // A pipeline shouldn't pay for the downloads, and its copy is gone after the job.
  if (state === null ? isRunner(replica) : state.versions === undefined) return;
  const lacking = new Set(peerLacksChunks);
  // A cancelled job leaves chunks that nobody has. For those, no server should read its history at each sync.
  const isLackedHereToo =
    replica.isPartialCopy && peerLacksChunks.every((hash) => replica.wanted.has(hash));
  const versions = (isLackedHereToo ? [] : await leftOutHere(replica))
    .filter((ref) => [...missingChunkHashes(replica.blobs, [ref])].some((one) => lacking.has(one)))
    .map(({ hash }) => hash);
  const known = new Set(state?.versions);
  if (versions.length === 0) await saveSeedingState(replica, name, null);
  else if (!versions.every((hash) => known.has(hash)))
    await saveSeedingState(replica, name, { versions });
}

async function leftOutHere(replica: Replica): Promise<readonly BlobRef[]> {
  return [...(await oldVersionsNotHere(replica)), ...(await omittedContents(replica))];
}

/**
 * The reason to exit with 3, or null. Only a new remote gives one. Versions that no remote has count
 * only once, since otherwise no later sync could succeed; the findings go on listing them.
 */
export async function untoldSeedingProblem(
  { shared }: Context,
  replica: Replica,
  names: readonly string[],
): Promise<string | null> {
  const problems: string[] = [];
  for (const name of names) {
    const state = await loadState(replica, name);
    if (state?.problem === undefined || state.versions !== undefined) continue;
    problems.push(state.problem);
    if (state.isFinal !== true) continue;
    const versions = (await leftOutHere(replica)).map(({ hash }) => hash);
    shared.command?.afterOutput.push(() => saveSeedingState(replica, name, { ...state, versions }));
  }
  return problems.length === 0 ? null : problems.join('; ');
}
