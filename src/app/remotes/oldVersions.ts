/**
 * Old versions of large files that this copy leaves to its remotes: fetches them on demand, and
 * drops them once a remote that keeps everything has them.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { LARGE_FILE_BYTES, TEXT_BYTES_MAX } from '../../core/limits.js';
import type { UserText } from '../../core/phrase.js';
import { missingChunkHashes, type BlobRef } from '../../repo/blobs/api.js';
import {
  allBlobWrites,
  chunkPlanOf,
  chunksOfOldVersionsOnly,
  dropChunks,
} from '../../repo/upkeep/api.js';
import { followedTagName, type Remote } from '../../repo/config/api.js';
import { isRunner } from '../../repo/introduction.js';
import type { Replica } from '../../repo/replica.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SharedReplica } from '../../sync/shared.js';
import { missingForMerge, unwrittenWholeConflicts } from '../../tree/commit/wholeSides.js';
import { neededBases } from '../../tree/conflicts/neededBases.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { endpointOf, endpointOrNull } from './endpoint.js';
import { ExchangeContext, type ExchangeSettings } from './exchangeContext.js';
import { exchangeOne, runSession } from './exchangeOne.js';
import { newestSentSeq, remoteStatuses, type RemoteStatus } from './remotes.js';
import { loadSeedingState, saveSeedingState } from './seedingState.js';
import { meansAllLanMembers } from './connect/address.js';
import { missingContentNotes } from '../results/refusedCommits.js';
import { omitsFolders, OmittedFolders, ONLY, WITHOUT } from '../../repo/omittedFolders.js';

export interface RemoteFailure {
  readonly name: string;
  readonly message: string;
  /** Present if the cause is this copy's disk, and not the remote. */
  readonly isDiskFull?: true;
}

/**
 * Asks one remote after the other until these blobs are here, and writes the files that waited for
 * them. Does nothing in a copy that keeps all versions, where an ordinary sync brings what is missing.
 * Returns the remotes that failed.
 */
export async function fetchBlobs(
  context: Context,
  repository: Repository,
  refs: readonly BlobRef[],
  shared?: SharedReplica,
): Promise<readonly RemoteFailure[]> {
  const { replica } = repository;
  if (replica.config.oldVersionsUpToMs === undefined) return [];
  const hashes = (): Iterable<string> => missingChunkHashes(replica.blobs, refs);
  return fetchChunks(replica, hashes, async (remote) => {
    const pulled = await pullChunks(context, repository, remote, { shared });
    const updateFiles = () => repository.work.updateFiles();
    await (shared?.write(updateFiles) ?? updateFiles());
    return pulled;
  });
}

/**
 * Fetches whole versions of texts, so that their lines can be compared.
 * Returns false if some are still missing.
 */
export async function fetchWholeTexts(
  context: Context,
  repository: Repository,
  refs: readonly BlobRef[],
): Promise<boolean> {
  const isMissing = (ref: BlobRef): boolean => !repository.replica.view.holdsBlob(ref);
  const wanted = refs.filter((ref) => ref.size <= TEXT_BYTES_MAX && isMissing(ref));
  if (wanted.length > 0) await fetchBlobs(context, repository, wanted);
  return !wanted.some(isMissing);
}

/** A followed tag may name old versions, which this copy has left at its remotes. The caller writes the files. */
export async function fetchTaggedBlobs(
  context: Context,
  repository: Repository,
  shared?: SharedReplica,
): Promise<void> {
  const { replica, work } = repository;
  if (work.followed.name === null || replica.config.oldVersionsUpToMs === undefined) return;
  const lacking = () => work.followed.missingBlobs();
  const refs = await (shared?.read(lacking) ?? lacking());
  await fetchChunks(
    replica,
    () => missingChunkHashes(replica.blobs, refs),
    (remote) => pullChunks(context, repository, remote, { shared }),
  );
}

/**
 * Fetches the old versions for which merges wait. After `done`, the next update of the files merges, or
 * lists a conflict if no remote had the base. After `failed`, a remote that didn't answer may have it.
 */
export async function fetchMergeBases(
  context: Context,
  repository: Repository,
  shared: SharedReplica,
): Promise<'none' | 'done' | 'failed'> {
  const { replica, work } = repository;
  if (work.followed.name !== null || replica.ports.isBare === true) return 'none';
  const nodes = await shared.read(() => unwrittenWholeConflicts(replica));
  if (nodes.length === 0) return 'none';
  const refs = await shared.write(async () => {
    const state = await work.treeState();
    const onDisk = nodes.filter((node) => state.pathOf(node) !== null);
    return onDisk.flatMap((node) => missingForMerge(replica, node)?.bases ?? []);
  });
  if (refs.length === 0) return 'none';
  const failed = await fetchFromAnyRemote(context, repository, shared, refs);
  return shared.read(() => {
    const missing = refs.filter((ref) => !replica.view.holdsBlob(ref));
    if (missing.length > 0 && (failed.length > 0 || chunkPlanOf(replica) !== null)) return 'failed';
    for (const { hash } of missing) replica.wanted.atNoRemote.add(hash);
    return 'done';
  });
}

/**
 * For a process that follows a tag at one anchor. That anchor may have no room for a build, which the
 * other anchors have. The results are those of `fetchMergeBases`.
 */
export async function fetchAwaitedBuild(
  context: Context,
  repository: Repository,
  shared: SharedReplica,
): Promise<'none' | 'done' | 'failed'> {
  const lacking = () => shared.read(() => repository.work.followed.missingBlobs());
  const refs = await lacking();
  if (refs.length === 0) return 'none';
  await fetchFromAnyRemote(context, repository, shared, refs);
  return (await lacking()).length === 0 ? 'done' : 'failed';
}

async function fetchFromAnyRemote(
  context: Context,
  repository: Repository,
  shared: SharedReplica,
  refs: readonly BlobRef[],
): Promise<readonly RemoteFailure[]> {
  const { replica } = repository;
  const settings = { shared, searchesAll: true, onlyChunks: true };
  const exchange = new ExchangeContext(context, repository, settings);
  // Unlike `pullChunks`, this waits for the chunks that another session of this process has asked for.
  const failed = await fetchChunks(
    replica,
    () => missingChunkHashes(replica.blobs, refs),
    async (remote) => {
      const { error, mailbox } = await exchangeOne(exchange, remote, 'pull');
      return mailbox ? new WnError('unreachable', 'only its mailbox has answered') : error;
    },
  );
  if (context.interruption.signal.aborted) throw interruptedError();
  return failed;
}

/** Fetches the old versions that the next update of the files needs. */
export async function fetchNeededVersions(
  context: Context,
  repository: Repository,
  shared: SharedReplica,
): Promise<void> {
  await fetchTaggedBlobs(context, repository, shared);
  await fetchMergeBases(context, repository, shared);
}

/** Calls `pullFrom` for one remote after the other, until `hashes` yields no more missing chunks. */
export async function fetchChunks(
  { config, wanted }: Replica,
  hashes: () => Iterable<string>,
  pullFrom: (remote: Remote) => Promise<SyncReport | WnError | null>,
): Promise<readonly RemoteFailure[]> {
  const failed: RemoteFailure[] = [];
  for (const remote of config.remotes.filter(({ url }) => !meansAllLanMembers(url))) {
    const [missing] = hashes();
    if (missing === undefined) break;
    const pulled = await wanted.requesting({ hashes }, () => pullFrom(remote));
    if (!(pulled instanceof WnError)) continue;
    const { message } = pulled;
    failed.push({
      name: remote.name,
      message,
      ...(pulled.code === 'disk_full' && { isDiskFull: true }),
    });
  }
  return failed;
}

export function failuresText(failed: readonly RemoteFailure[]): string {
  return failed.map(({ name, message }) => `${name}: ${message}`).join('; ');
}

/** Like `fetchBlobs`, but throws `unreachable` if a blob is missing and a remote didn't answer. */
export async function fetchBlobsOrThrow(
  context: Context,
  repository: Repository,
  refs: readonly BlobRef[],
): Promise<void> {
  const failed = await fetchBlobs(context, repository, refs);
  if (failed.length === 0 || refs.every((ref) => repository.replica.view.holdsBlob(ref))) return;
  const why = failuresText(failed);
  const file = refs.every(({ size }) => size > LARGE_FILE_BYTES) ? 'a large file' : 'a file';
  const what = `${omitsFolders(repository.replica.config) ? 'the content' : 'an old version'} of ${file}`;
  if (failed.some(({ isDiskFull }) => isDiskFull)) {
    throw new WnError('unreachable', `${what} isn’t here, and this disk is too full to fetch it`, {
      safe: 'nothing was changed',
      hint: 'free some space here, and run the command again',
    });
  }
  throw new WnError('unreachable', `${what} isn’t here, and ${why}`, {
    safe: 'nothing was changed',
    hint: 'run the command again when a remote is in reach',
  });
}

/**
 * Fetches the old versions that a change has made current again, and writes their files. Returns
 * notes about those that the next sync has to bring. A live workspace passes `shared`, and calls this
 * outside of a write.
 */
export async function fetchRevivedBlobs(
  context: Context,
  repository: Repository,
  shared?: SharedReplica,
): Promise<readonly UserText[]> {
  const { replica } = repository;
  if (replica.config.oldVersionsUpToMs === undefined) return [];
  const { view } = replica;
  const lacking = () =>
    replica.dirtyNodes().flatMap((node) => {
      const [path, ref] = [view.pathOf(node), view.blobOf(node)];
      return path === null || ref === null || view.holdsBlob(ref) ? [] : [{ path, ref }];
    });
  const refs = (await (shared?.read(lacking) ?? lacking())).map(({ ref }) => ref);
  await fetchBlobs(context, repository, refs, shared);
  const paths = (await (shared?.read(lacking) ?? lacking())).map(({ path }) => path);
  return paths.length === 0 ? [] : missingContentNotes(replica, paths);
}

/** By default takes no commits: their changes would reach the files, although nobody asked for a pull. */
export async function pullChunks(
  context: Context,
  repository: Repository,
  remote: Remote,
  options: Pick<ExchangeSettings, 'shared' | 'onlyChunks'> = {},
): Promise<SyncReport | WnError> {
  const settings = { searchesAll: true, onlyChunks: true, ...options };
  const exchange = new ExchangeContext(context, repository, settings);
  await exchange.shared.write(() => repository.flush());
  const run = async (): Promise<SyncReport> =>
    runSession(exchange, endpointOf(remote, repository.location.root), 'pull');
  const report = await run().catch(rethrowIfBug);
  if (context.interruption.signal.aborted) throw interruptedError();
  return report instanceof WnError ? report : (report.error ?? report);
}

/**
 * Makes this copy keep all versions, except in omitted folders, until `dropOldVersions` drops some.
 * The next pull fetches the missing ones.
 */
export async function keepAllVersions({ replica }: Pick<Repository, 'replica'>): Promise<void> {
  if (replica.config.keepsOldVersions !== true)
    await replica.transact(() => replica.configure((was) => ({ ...was, keepsOldVersions: true })));
  await wantSkippedVersions(replica);
}

async function wantSkippedVersions(replica: Replica): Promise<void> {
  if (replica.config.oldVersionsUpToMs === undefined) return;
  await replica.transact(async () => {
    const omitted = new OmittedFolders(replica);
    for await (const { node, ref } of allBlobWrites(replica))
      if (!omitted.hasNode(node)) replica.wanted.want(ref);
    await replica.flush(null);
    if (!omitted.isEmpty) return;
    await replica.configure(({ oldVersionsUpToMs: _, ...config }) => config);
  });
}

/**
 * Call this under the writer lock, before a copy stops following its tag. An ordinary copy keeps all
 * versions of small files, so a check would take the skipped ones for damage.
 */
export async function wantSmallVersionsAgain(replica: Replica): Promise<void> {
  const { config } = replica;
  if (followedTagName(config) === null || omitsFolders(config) || isRunner(replica)) return;
  for await (const { ref } of allBlobWrites(replica))
    if (ref.size <= LARGE_FILE_BYTES) replica.wanted.want(ref);
  replica.indexCopy.noteOutdated();
  await replica.flush(null);
}

/** Like `keepAllVersions`, and also ends the omission of folders. For a copy without files. */
export async function keepAllContents(replica: Replica): Promise<void> {
  if (omitsFolders(replica.config)) {
    await replica.transact(() =>
      replica.configure(({ omittedFolders: _omitted, chosenFolders: _chosen, ...config }) => {
        const { [WITHOUT]: _without, [ONLY]: _only, ...settings } = config.settings;
        return { ...config, settings, oldVersionsUpToMs: config.oldVersionsUpToMs ?? 0 };
      }),
    );
  }
  await wantSkippedVersions(replica);
}

/** The anchors and storages, which can confirm old versions. An SSH server is only another device. */
export async function keepersOfOldVersions({
  replica,
  location,
}: Repository): Promise<readonly RemoteStatus[]> {
  const { knownAnchors = [] } = replica.config;
  return (await remoteStatuses(replica)).filter((remote) => {
    const endpoint = endpointOrNull(remote, location.root);
    if (endpoint === null) return false;
    return endpoint.storage !== null || (endpoint.device && knownAnchors.includes(remote.url));
  });
}

export interface DroppedVersions {
  readonly freed: number;
  /** Bytes of old versions that stay, because no anchor or storage has confirmed them. */
  readonly unconfirmed: number;
  /** The remotes that have confirmed the dropped versions. Absent if nothing was dropped. */
  readonly keptAt?: readonly string[];
  readonly failed: readonly RemoteFailure[];
}

/**
 * Drops the chunks of versions that ended at least `ageMs` ago. A remote confirms a chunk by sending
 * it, so a damaged or lost one there doesn't count. Nor do other devices count: two of them could
 * confirm each other, and both drop the chunk. An anchor's copy drops nothing, because others rely on it.
 * The blobs of `served` stay.
 */
export async function dropOldVersions(
  context: Context,
  repository: Repository,
  ageMs: number,
  served: () => readonly BlobRef[],
): Promise<DroppedVersions> {
  const { replica, work } = repository;
  const endedByMs = context.clock.wallMs() - ageMs;
  const unusedChunks = async (): Promise<Set<string>> => {
    const sentSeq = (await newestSentSeq(replica)) ?? -1;
    const bases = await neededBases(replica, await work.treeState(), sentSeq);
    return chunksOfOldVersionsOnly(replica, endedByMs, [...bases, ...served()]);
  };
  let unconfirmed = await unusedChunks();
  const candidates = new Set(unconfirmed);
  const keepers: Remote[] = [];
  const failed: RemoteFailure[] = [];
  for (const remote of replica.ports.isBare === true ? [] : replica.config.remotes) {
    if (unconfirmed.size === 0) break;
    const answer = await confirmAt(context, repository, remote, unconfirmed);
    if (answer.error !== null) failed.push({ name: remote.name, message: answer.error.message });
    if (answer.left.size < unconfirmed.size) keepers.push(remote);
    unconfirmed = answer.left;
  }
  const sizeOf = (hashes: Iterable<string>): number =>
    [...hashes].reduce((sum, hash) => sum + replica.blobs.storedSizeOf(hash), 0);
  const result = { freed: 0, unconfirmed: sizeOf(unconfirmed), failed };
  if (unconfirmed.size === candidates.size) return result;
  return replica.transact(async () => {
    // A commit may have begun to use some of the chunks meanwhile.
    const unused = [...(await unusedChunks())];
    const dropped = new Set(
      unused.filter((hash) => candidates.has(hash) && !unconfirmed.has(hash)),
    );
    await replica.configure(({ keepsOldVersions: _, ...config }) => ({
      ...config,
      oldVersionsUpToMs: Math.max(endedByMs, config.oldVersionsUpToMs ?? 0),
    }));
    await markLaggingRemotes(replica, keepers);
    const freed = await dropChunks(replica, dropped, replica.progress);
    return {
      ...result,
      freed,
      ...(dropped.size > 0 && { keptAt: keepers.map(({ name }) => name) }),
    };
  }, context.lockTimeoutMs);
}

/** `wn up` only follows a remote, which doesn't show what that remote lacks. Anchors fill each other. */
async function markLaggingRemotes(replica: Replica, keepers: readonly Remote[]): Promise<void> {
  const { knownAnchors = [] } = replica.config;
  const isAnchor = ({ url }: { readonly url: string }): boolean => knownAnchors.includes(url);
  for (const remote of await remoteStatuses(replica)) {
    if (remote.ahead === 0 || (isAnchor(remote) && keepers.some(isAnchor))) continue;
    if ((await loadSeedingState(replica, remote.name)) === null && remote.lacks === undefined)
      await saveSeedingState(replica, remote.name, { versions: [] });
  }
}

/** Returns the chunks that the remote hasn't confirmed. */
async function confirmAt(
  context: Context,
  repository: Repository,
  remote: Remote,
  hashes: ReadonlySet<string>,
): Promise<{ readonly left: Set<string>; readonly error: WnError | null }> {
  const left = new Set(hashes);
  // Asks for one chunk first, so that nothing large is fetched from a device that doesn't count.
  for (const asked of [new Set([...hashes].slice(0, 1)), left]) {
    if (asked.size === 0) break;
    const arrived: string[] = [];
    const waiting = new Set(asked);
    const request = {
      hashes: () => waiting,
      arrived: (hash: string) => void (waiting.delete(hash) && arrived.push(hash)),
    };
    // A later pull of a storage's new segments could bring the dropped chunks back.
    const pulled = await repository.replica.wanted.requesting(request, () =>
      pullChunks(context, repository, remote, { onlyChunks: false }),
    );
    await repository.work.updateFiles();
    if (pulled instanceof WnError) return { left, error: pulled };
    if (pulled.keepsAllVersions !== true) break;
    for (const hash of arrived) left.delete(hash);
  }
  return { left, error: null };
}
