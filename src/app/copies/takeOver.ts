/**
 * Makes another device's copy this device's: after a new installation that lost the key, or after
 * somebody copied a folder with its data. History and tree state stay. So edits keep their base,
 * unsent commits still arrive, and files that others have deleted meanwhile don't come back.
 */
import { isRunnerCap } from '../../caps/cap.js';
import { nonEmpty } from '../../core/collections.js';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import {
  readConfig,
  readCopyIdentity,
  readJoinCredentials,
  removeCopyIdentity,
  writeJoinCredentials,
  type Remote,
} from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { giveUpSeat } from '../../repo/strong/api.js';
import { saveStorageState } from '../../sync/storage/memory.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { gapsOfKind, gapsOfRefusal, withGaps, withoutGapNotes } from '../remotes/gaps.js';
import { withRemote } from '../remotes/remotes.js';
import { showDevice } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import type { Context } from '../workspace/context.js';
import { recordFormerOwner } from '../workspace/formerOwners.js';
import type { RepositoryLocation } from '../workspace/location.js';
import {
  contextAsDeviceOf,
  createDiskPorts,
  deviceKey,
  recordDeviceHome,
  withRepositoryAt,
} from '../workspace/repository.js';
import type { CopySource } from './firstPull.js';
import type { JoinResult } from './renewal.js';

/**
 * True if the copy is another device's. Throws `exists` if that device can still work there, unless
 * both are runners: each job may have a new home, while nobody removes the earlier ones.
 */
export async function needsTakeOver(
  context: Context,
  copy: RepositoryLocation,
  isRunner = false,
): Promise<boolean> {
  const { storage, placeMark } = createDiskPorts(context, copy);
  const { device: owner } = await readConfig(storage);
  const isOwner = async (user: Context): Promise<boolean> =>
    toHex((await deviceKey(user, copy)).publicKey) === owner;
  if (await isOwner(context)) return false;
  const ownersCap = isRunner ? (await readJoinCredentials(storage))?.caps.at(-1) : undefined;
  if (ownersCap !== undefined && isRunnerCap(ownersCap.cap)) return true;
  const wasCopied = ((await readCopyIdentity(storage))?.mark ?? placeMark) !== placeMark;
  if (wasCopied || !(await isOwner(contextAsDeviceOf(context, copy)))) return true;
  throw new WnError('exists', `${copy.root} is another device’s copy of this workspace`, {
    safe: 'nothing was changed',
    hint: say`that device’s key is on this machine, in another WN_HOME; to make a copy of your own, name a new folder: ${wn('join', ['TICKET', 'DIR'])}`,
  });
}

/** The caller gives the device its rights. Returns a note for the user. */
export async function takeOverCopy(context: Context, copy: RepositoryLocation): Promise<UserText> {
  const { publicKey, name } = await deviceKey(context, copy);
  return withRepositoryAt(context, copy, (repository) =>
    repository.replica.transact(async () => {
      const { replica } = repository;
      const { ports, device: former } = replica;
      await recordFormerOwner(repository);
      await giveUpSeat(ports);
      await removeCopyIdentity(ports.storage);
      await writeJoinCredentials(ports.storage, { deviceName: name, caps: [] });
      await recordDeviceHome(context, ports);
      // Comes last, so that another `wn join` repeats all steps after a kill.
      await replica.configure((config) => ({ ...config, device: toHex(publicKey) }));
      return say`this folder was another device’s copy; its history and your edits are kept; if that device is gone, end its rights after a sync: ${wn('device revoke', [showDevice(former)])}`;
    }, context.lockTimeoutMs),
  );
}

/** Syncs with a ticket's addresses, which become remotes. The copy works even if none answers. */
export function syncWithSources(
  context: Context,
  copy: RepositoryLocation,
  sources: readonly CopySource[],
): Promise<
  Pick<JoinResult, 'commits' | 'unwritten' | 'refusedCommits' | 'gaps'> & {
    readonly notes: readonly UserText[];
  }
> {
  return withRepositoryAt(context, copy, async (repository) => {
    const remotes = await addSources(repository.replica, sources);
    const synced = await exchangeWithRemotes(context, repository, remotes, 'sync', 'everything');
    const { ends, verdict, notes, unwritten, refusedCommits, gaps = [] } = synced;
    const failures = verdict.failures.map(({ name, error }) => `${name}: ${error.message}`);
    const unsynced =
      verdict.answered.length > 0
        ? []
        : [joinTexts([...failures, say`nothing was fetched yet: ${wn('sync')}`], '; ')];
    const refusals = verdict.failures.flatMap(({ name, error }) => gapsOfRefusal(name, error));
    return {
      commits: ends.reduce((sum, { received }) => sum + received, 0),
      notes: withoutGapNotes(notes, gaps),
      ...withGaps([...gaps, ...(refusals.length > 0 ? refusals : gapsOfKind('commits', unsynced))]),
      ...nonEmpty({ unwritten }),
      ...(refusedCommits && { refusedCommits }),
    };
  });
}

function addSources(replica: Replica, sources: readonly CopySource[]): Promise<readonly Remote[]> {
  return replica.transact(async () => {
    await replica.configure((config) => ({
      ...config,
      remotes: sources.reduce((all, { remote }) => withRemote(all, remote), config.remotes),
    }));
    const used: Remote[] = [];
    for (const remote of replica.config.remotes) {
      const source = sources.find((each) => each.remote.url === remote.url);
      if (source !== undefined) used.push(remote);
      // The storage may have a newer key than the former device knew.
      if (source?.memory) await saveStorageState(replica.ports.storage, remote.name, source.memory);
    }
    return used;
  });
}
