/**
 * A copy that SSH reaches can be the group's only voter. The ledger has no address for it, because
 * each device logs in by its own name and key. So a device finds it among its own remotes.
 */
import { membersOf, storageOf } from '../../consensus/strong/configuration.js';
import type { Configuration, Member } from '../../consensus/strong/types.js';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { deviceIdAndName } from '../results/authorship.js';
import type { Repository } from '../workspace/repository.js';

/** The name of the remote that `wn anchors add` has last let decide. */
const CHOSEN_PATH = 'remotes/ssh-voter';
const CHOSEN_BYTES_MAX = 1024;

/** The group's only member, if that is a repository without an address. */
export function loneRepositoryOf(configuration: Configuration): Member | null {
  const [member, ...others] = membersOf(configuration);
  return member?.address === '' && others.length === 0 && storageOf(configuration) === null
    ? member
    : null;
}

export function isSshRemote({ location }: Repository, remote: Remote): boolean {
  return endpointOrNull(remote, location.root)?.ssh != null;
}

/** The SSH remote at which the only voter has last answered. Null if there is none. */
export function decidingSshRemoteOf(
  repository: Repository,
  configuration: Configuration,
): Remote | null {
  const { config, ports, device } = repository.replica;
  const voter = loneRepositoryOf(configuration);
  if (voter === null || voter.device === device) return null;
  const leadsToVoter = (remote: Remote): boolean =>
    isSshRemote(repository, remote) &&
    lastDeviceAtRemote(ports.storage, remote.name) === voter.device;
  const [first = null, ...others] = config.remotes.filter(leadsToVoter);
  if (others.length === 0) return first;
  const chosen = Buffer.from(ports.storage.readSync(CHOSEN_PATH, 0, CHOSEN_BYTES_MAX) ?? []);
  return others.find(({ name }) => name === chosen.toString()) ?? first;
}

/** All copies of one account answer as one device, so the device alone doesn't identify the remote. */
export async function noteDecidingSshRemote(
  { replica }: Repository,
  { name }: Remote,
): Promise<void> {
  await replica.ports.storage.replace(CHOSEN_PATH, utf8(name));
}

/** The commands that let the copy at `remote` decide again after it has lost its seat. */
export function decideAgainHint({ url }: Pick<Remote, 'url'>): UserText {
  return say`run this where the workspace was made: ${elsewhere(wn('anchors recover'))}, then ${elsewhere(wn('anchors add', [url]))}`;
}

/**
 * The error for an SSH remote that answers, but neither decides nor reaches the repository that
 * does. Waiting won't help. Null if anchors or a storage decide.
 */
export function cannotDecideError(
  repository: Repository,
  configuration: Configuration,
  remote: Remote,
  cause: WnError,
): WnError | null {
  const { replica } = repository;
  const voter = loneRepositoryOf(configuration);
  if (voter === null || voter.device === replica.device) return null;
  if (lastDeviceAtRemote(replica.ports.storage, remote.name) === voter.device) {
    return new WnError('no_quorum', `${remote.name} answers, but can’t decide`, {
      safe: 'nothing was changed',
      hint: say`run ${wn('sync')}, and try again; if that copy was restored or made again, ${decideAgainHint(remote)}`,
      cause,
    });
  }
  // The voter has a remote of its own, and may only be away.
  if (decidingSshRemoteOf(repository, configuration) !== null) return null;
  const { device, deviceName } = deviceIdAndName(replica, voter.device);
  const name = deviceName ?? device;
  return new WnError(
    'no_quorum',
    `the consensus group can’t be reached: only ${name} decides, and ${remote.name} can’t reach it`,
    {
      safe: 'nothing was changed',
      hint: say`to let the copy at ${remote.name} decide for all devices, run this once on ${name}: ${elsewhere(wn('anchors add', [remote.url]))}`,
      details: { reason: 'no_decider' },
      cause,
    },
  );
}
