/** Chooses the addresses at which an invited device fetches the workspace. */
import { RIGHT_BITS } from '../../caps/acts.js';
import { TICKET_ADDRESSES_MAX } from '../../core/limits.js';
import type { Replica } from '../../repo/replica.js';
import { decidingSshRemoteOf } from '../group/sshVoter.js';
import { appendWorkspaceId, normaliseAddress } from '../remotes/connect/address.js';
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

/** The anchors come before the storages, because they need no login. */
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
  return [...all].slice(0, TICKET_ADDRESSES_MAX);
}

/** The SSH address of a copy that `wn anchors add` has let decide, if there is one. */
async function decidingCopyAddress(repository: Repository): Promise<readonly string[]> {
  if (repository.replica.strong.index === 0) return [];
  const { configuration } = (await openLedger(repository.replica)).state;
  const remote = configuration.index > 0 ? decidingSshRemoteOf(repository, configuration) : null;
  return remote === null ? [] : [remote.url];
}
