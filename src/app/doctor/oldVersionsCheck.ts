/** Finds old versions of large files that would be gone with a single device. */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { chunksOrListOf, type BlobRef, type ChunkOrList } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import { holdsWhole, largeFiles } from '../../repo/upkeep/api.js';
import { loadStorageState } from '../../sync/storage/memory.js';
import { keepsChunkTest } from '../../sync/storage/storedChunks.js';
import { hasOnlyAnchorRights } from '../remotes/anchorRights.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import type { RemoteProbe } from '../remotes/probe.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { FETCH_OLD_VERSIONS, oldVersionsText } from '../results/oldVersions.js';
import type { Repository } from '../workspace/repository.js';
import { problem, type Finding } from './finding.js';

interface Holder {
  readonly name: string;
  readonly isKeeper: boolean;
  /** Also true if the remote hasn't said. */
  readonly mayHold: (chunk: ChunkOrList) => boolean;
}

/** None for a copy that nobody relies on, and none for an anchor, which the devices check. */
export async function oldVersionsToCheck(replica: Replica): Promise<readonly BlobRef[]> {
  if (replica.isPartialCopy || replica.ports.isBare === true) return [];
  const refs = (await largeFiles(replica)).flatMap(({ old }) => old.map(({ ref }) => ref));
  return [...new Map(refs.map((ref) => [ref.hash, ref])).values()];
}

/** `probes` must have asked about the chunks of `versions`. */
export async function checkOldVersions(
  here: Repository,
  versions: readonly BlobRef[],
  probes: readonly RemoteProbe[],
): Promise<readonly Finding[]> {
  if (versions.length === 0) return [];
  const { replica } = here;
  const copies = new Map(probes.map((probe) => [probe.device ?? probe.name, probe]));
  const holders = await Promise.all([...copies.values()].map((probe) => holderOf(here, probe)));
  const isAtRisk = (chunk: ChunkOrList): boolean => {
    const others = holders.filter(({ mayHold }) => mayHold(chunk));
    if (others.some(({ isKeeper }) => isKeeper) || others.length > 1) return false;
    return others.length === 0 || !holdsWhole(replica, chunk);
  };
  const atRisk = versions.filter((ref) => chunksOrListOf(ref).some(isAtRisk));
  const lacking = atRisk.filter((ref) => !replica.view.holdsBlob(ref));
  const nowhere = lacking.filter((ref) =>
    chunksOrListOf(ref).some(
      (chunk) => !holdsWhole(replica, chunk) && !holders.some(({ mayHold }) => mayHold(chunk)),
    ),
  );
  // Without a remote, or before the next sync, other findings say that the work is only here.
  const statuses = await remoteStatuses(replica);
  const isSent = statuses.length > 0 && statuses.every(({ ahead }) => ahead === 0);
  const onlyHere = isSent ? atRisk.length - lacking.length : 0;
  return findingsOf(lacking.length - nowhere.length, nowhere.length, onlyHere, holders);
}

function findingsOf(
  atOneRemote: number,
  nowhere: number,
  onlyHere: number,
  holders: readonly Holder[],
): readonly Finding[] {
  const device = holders.find(({ isKeeper }) => !isKeeper);
  const addRemote = wn('remote add', ['NAME', 'ADDRESS']);
  const rows = [
    [
      atOneRemote,
      `only one other device has ${oldVersionsText(atOneRemote)}, and no anchor or storage does`,
      say`to keep a second copy here: ${FETCH_OLD_VERSIONS}`,
    ],
    [
      nowhere,
      `this copy and all its remotes lack ${oldVersionsText(nowhere)}`,
      say`find a copy with the whole history, and add it: ${addRemote}; then run: ${FETCH_OLD_VERSIONS}`,
    ],
    [
      onlyHere,
      `this copy has ${oldVersionsText(onlyHere)} that none of its remotes has`,
      device === undefined
        ? say`make room there if it is full, then run: ${wn('sync')}`
        : say`run on ${device.name}: ${elsewhere(FETCH_OLD_VERSIONS)}; then run here: ${wn('sync')}`,
    ],
  ] as const;
  return rows.flatMap(([count, message, repair]) => (count > 0 ? problem(message, repair) : []));
}

async function holderOf({ replica, location }: Repository, probe: RemoteProbe): Promise<Holder> {
  const { name, device, holdings } = probe;
  if (holdings !== undefined && holdings.answers.size > 0) {
    const { isKeeper, answers } = holdings;
    return { name, isKeeper, mayHold: ({ hash }) => answers.get(hash) !== false };
  }
  const remote = replica.config.remotes.find((each) => each.name === name);
  const endpoint = remote && endpointOrNull(remote, location.root);
  // A probe without a remote is that of the deciding storage.
  if (remote === undefined || endpoint?.storage != null) {
    const state = await loadStorageState(replica.ports.storage, name);
    return { name, isKeeper: true, mayHold: keepsChunkTest(state, () => true) };
  }
  const key = device ?? endpoint?.device ?? null;
  const isKeeper = key !== null && hasOnlyAnchorRights(replica, key);
  return { name, isKeeper, mayHold: () => true };
}
