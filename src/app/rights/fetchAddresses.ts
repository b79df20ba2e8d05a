/** Chooses the addresses at which an invited device fetches the workspace. */
import { RIGHT_BITS } from '../../caps/acts.js';
import { orNull } from '../../core/errors.js';
import { TICKET_ADDRESSES_MAX } from '../../core/limits.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { decidingSshRemoteOf } from '../group/sshVoter.js';
import {
  appendWorkspaceId,
  normaliseAddress,
  parseAddressOfKind,
} from '../remotes/connect/address.js';
import { storageRemotesOf } from '../remotes/endpoint.js';
import { anchorAddresses, rightsOfDeviceAt } from '../remotes/learnedRemotes.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';

/** Resolves the values of `--via`, which are addresses or names of remotes. Throws `usage`. */
export function resolveFetchAddresses(
  via: readonly string[] | undefined,
  { config, ws }: Replica,
  cwd: string,
): readonly string[] {
  return (via ?? [])
    .map((given) => config.remotes.find(({ name }) => name === given)?.url ?? given)
    .map((url) => normaliseAddress(appendWorkspaceId(url, ws), cwd));
}

/** The anchors come before the storages, because they need no login. Without either, it is the server. */
export async function defaultFetchAddresses(repository: Repository): Promise<readonly string[]> {
  const { replica } = repository;
  // An anchor outside the group has joined with a ticket that only reads.
  const nonVoting = replica.config.remotes
    .map(({ url }) => url)
    .filter((url) => rightsOfDeviceAt(replica, url) === RIGHT_BITS.read);
  const storages = storageRemotesOf(repository).map(({ url }) => url);
  const all = new Set([
    ...(await anchorAddresses(replica)),
    ...nonVoting,
    ...(await decidingCopyAddress(repository)),
    ...storages,
  ]);
  return all.size > 0 ? [...all].slice(0, TICKET_ADDRESSES_MAX) : serverAddress(repository);
}

/**
 * The first SSH remote that has ever answered, as after `wn clone . HOST:DIR`. Later ones may be
 * machines that only receive, such as web servers.
 */
function serverAddress({ replica, location }: Repository): readonly string[] {
  const server = replica.config.remotes.find(
    ({ name, url }) =>
      isSshAddress(url, location.root) && lastDeviceAtRemote(replica.ports.storage, name) !== null,
  );
  return server === undefined ? [] : [server.url];
}

/** What an inviter should know about addresses that wn has chosen. */
export function adviceOnAddresses(
  { replica, location }: Repository,
  addresses: readonly string[],
): readonly UserText[] {
  const [first = ''] = addresses;
  if (addresses.length > 1) return [];
  if (isSshAddress(first, location.root))
    return [
      say`whoever joins must log in by SSH at ${first}; for somebody who can’t, use: ${wn('pair')}`,
    ];
  const [remote] = replica.config.remotes;
  return first === location.root && remote !== undefined
    ? [say`for a ticket that leads to ${remote.url}: ${wn('invite', { via: remote.name })}`]
    : [];
}

function isSshAddress(url: string, root: string): boolean {
  return orNull(() => parseAddressOfKind('ssh', url, root)) !== null;
}

/** The SSH address of a copy that `wn anchors add` has let decide, if there is one. */
async function decidingCopyAddress(repository: Repository): Promise<readonly string[]> {
  if (repository.replica.strong.index === 0) return [];
  const { configuration } = (await openLedger(repository.replica)).state;
  const remote = configuration.index > 0 ? decidingSshRemoteOf(repository, configuration) : null;
  return remote === null ? [] : [remote.url];
}
