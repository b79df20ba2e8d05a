/**
 * Lists the members and remotes that can answer for the group, best first. Voters come first, by
 * their addresses in the ledger. Then come remotes, which may be voters or reach one. Folders on
 * this machine come last, since they would use the same connections. There is one exception: if a
 * majority needs the vote of a repository without an address, the voters come last, because only a
 * remote or a folder can reach that repository. Connections never prompt for a passphrase, because
 * a claim would time out meanwhile.
 */
import { WnError } from '../../core/errors.js';
import { RpcClient } from '../../consensus/driver/rpcClient.js';
import type { DeciderConnection } from '../../consensus/driver/decider.js';
import { isMajority } from '../../consensus/strong/configuration.js';
import type { Configuration } from '../../consensus/strong/types.js';
import { showDevice } from '../../core/model/ids.js';
import type { Remote } from '../../repo/config/configFiles.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { greetForPurpose } from '../../sync/handover.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { Context } from '../workspace/context.js';
import { openFolderRemote } from '../remotes/overFolder.js';
import { endpointOf, endpointOrNull, type Endpoint } from '../remotes/endpoint.js';
import { linkedRemotes } from '../remotes/connect/upLinks.js';
import { repositoryLocationAt } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import type { Contact, Dialer, DialerTiers } from './connectMembers.js';
import { openRemoteOrSuccessor } from '../remotes/successor.js';

export interface ContactOptions {
  readonly context: Context;
  readonly here: Repository;
  /** Data folders on this machine that the call has passed through. They aren't listed. */
  readonly visited: readonly string[];
  /**
   * Connects to a remote that is a folder on this machine. Closing the connection closes `there`.
   */
  readonly connectFolder: (there: Repository) => DeciderConnection;
  readonly timeoutMs: number;
}

/** With `withLearners`, also lists members that can't decide but have the ledger. */
export function dialersForGroup(
  options: ContactOptions,
  ledger: Ledger,
  withLearners = false,
): DialerTiers {
  const { context, here, connectFolder } = options;
  const { replica, location } = here;
  const { configuration } = ledger.state;
  const { voters, outgoing, learners } = configuration;
  // A learner can't decide, and would hold the call until it times out.
  const skipped = new Set(withLearners ? [] : learners.map((learner) => learner.address));
  const members = voterRemotes(here, configuration)
    .filter(({ url }) => !skipped.has(url))
    .map(
      (remote): Dialer =>
        (signal) =>
          connect(options, endpointOf(remote, location.root), signal),
    );
  const remotes: Dialer[] = [];
  const folders: Dialer[] = [];
  for (const { device, address } of [...voters, ...outgoing]) {
    if (device !== replica.device) skipped.add(address);
  }
  for (const remote of replica.config.remotes) {
    const endpoint = endpointOrNull(remote, location.root);
    if (endpoint === null || !endpoint.canDecide || skipped.has(remote.url)) continue;
    const { folder } = endpoint;
    if (folder !== null) {
      if (isFolderVisited(options.visited, folder)) continue;
      folders.push(async () =>
        Object.assign(connectFolder(await openFolderRemote(context, here, remote, folder)), {
          remote,
        }),
      );
    } else remotes.push((signal) => connect(options, endpoint, signal));
  }
  const reachable = new Set(
    [...voters, ...outgoing]
      .filter(({ address, device }) => address !== '' || device === replica.device)
      .map(({ id }) => id),
  );
  const canDecide = isMajority(configuration, (id) => reachable.has(id));
  return canDecide ? [[...members, ...remotes], folders] : [remotes, folders, members];
}

/** Adds the devices to which `wn up` is linked: voters before all `tiers`, and others after them. */
export async function withLinkedDevices(
  options: ContactOptions,
  { state: { configuration } }: Ledger,
  [first = [], ...later]: DialerTiers,
): Promise<DialerTiers> {
  const { replica, location } = options.here;
  const linked = await linkedRemotes(replica);
  const votes = [...configuration.voters, ...configuration.outgoing].map(({ device }) => device);
  const dialers = (isVoter: boolean): Dialer[] =>
    linked
      .filter(({ device }) => votes.includes(device) === isVoter)
      .map((remote) => (signal) => connect(options, endpointOf(remote, location.root), signal));
  return [[...dialers(true), ...first], ...later, dialers(false)];
}

export function isFolderVisited(visited: readonly string[], folder: string): boolean {
  const there = repositoryLocationAt(folder);
  return there !== null && visited.includes(there.data);
}

/** The other voters that have an address. A voter that is no configured remote is named by its id. */
export function voterRemotes(
  { replica, location }: Repository,
  { voters, outgoing }: Configuration,
): readonly Remote[] {
  const remotes = new Map<string, Remote>();
  for (const { device, address: url } of [...voters, ...outgoing]) {
    // These addresses come from other people, so wn dials only addresses at which the peer must
    // prove that it has the member's key.
    if (device === replica.device || endpointOrNull(url, location.root)?.device !== device)
      continue;
    const known = replica.config.remotes.find((remote) => remote.url === url);
    remotes.set(url, known ?? { name: showDevice(device).replace('did:key:', ''), url });
  }
  return [...remotes.values()];
}

async function connect(
  { context, here, timeoutMs }: ContactOptions,
  endpoint: Endpoint,
  signal: AbortSignal,
): Promise<Contact> {
  const { replica } = here;
  const { clock } = replica.ports;
  const dialOptions = { connectMs: timeoutMs, signal };
  const stream = await openRemoteOrSuccessor(
    { ...context, interactive: false },
    replica,
    endpoint,
    dialOptions,
  );
  const hangUp = (): void => void stream.channel.close();
  signal.addEventListener('abort', hangUp);
  try {
    const store = new ReplicaStore(replica);
    const { channel } = await greetForPurpose('group', store, stream.channel, replica.ports, {
      timeoutMs,
    });
    return Object.assign(new RpcClient(channel, clock), { remote: endpoint.remote });
  } catch (error) {
    const wasCut = error instanceof WnError && error.code === 'unreachable' && !signal.aborted;
    throw (wasCut && (await stream.fault())) || error;
  } finally {
    signal.removeEventListener('abort', hangUp);
  }
}
