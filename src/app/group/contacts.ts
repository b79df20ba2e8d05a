/**
 * Lists the members and remotes that can answer for the group, best first. Voters come first, by
 * their addresses in the ledger. Then come remotes, which may be voters or reach one, and voters in
 * the local network.
 * Folders on this machine come last, since they would use the same connections. There is one
 * exception: if a majority needs the vote of a repository without an address, the voters come last,
 * because only a remote or a folder can reach that repository.
 */
import { WnError } from '../../core/errors.js';
import { RpcClient } from '../../consensus/driver/rpcClient.js';
import type { DeciderConnection } from '../../consensus/driver/decider.js';
import { isMajority } from '../../consensus/strong/configuration.js';
import type { Configuration } from '../../consensus/strong/types.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import type { Remote } from '../../repo/config/api.js';
import { greetWithoutWaiting } from '../../sync/handover.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import { withoutQuestions, type Context } from '../workspace/context.js';
import { openFolderRemote } from '../remotes/overFolder.js';
import { endpointOf, endpointOrNull, type Endpoint } from '../remotes/endpoint.js';
import { explainOldPeer } from '../remotes/refusals.js';
import { linkedRemotes } from '../remotes/connect/upLinks.js';
import { repositoryLocationAt } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import { linkPoolOf } from '../remotes/connect/linkPool.js';
import { preferredVoter } from './preferredVoter.js';
import { givenUpError } from '../../core/firstConnection.js';
import { lanRemoteOf, searchesLanItself } from '../remotes/lan.js';

/** A connection to a voter or a gateway. */
export interface Contact extends DeciderConnection {
  /** The same device as a remote, for the commits that requests rest on. */
  readonly remote: Remote;
  /** Set if it is on another machine, where calls that are sent together save round trips. */
  readonly far?: { readonly device: DeviceId | null };
  /** Set if its greeting is still to come. Calls can be made meanwhile. Rejects with `WnError`. */
  readonly greeted?: Promise<unknown>;
}

/** Connects to a contact. The signal closes the connection, also later. Throws `WnError`. */
export type Dialer = (signal: AbortSignal) => Promise<Contact>;

/** Dialers in order of preference. A tier is tried only after all earlier tiers have failed. */
export type DialerTiers = readonly (readonly Dialer[])[];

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
export async function dialersForGroup(
  options: ContactOptions,
  configuration: Configuration,
  withLearners = false,
): Promise<DialerTiers> {
  const { context, here, connectFolder } = options;
  const { replica, location } = here;
  const { voters, outgoing, learners } = configuration;
  // A learner can't decide, and would hold the call until it times out.
  const skipped = new Set(withLearners ? [] : learners.map((learner) => learner.address));
  const addressed = voterRemotes(here, configuration)
    .filter(({ url }) => !skipped.has(url))
    .map((remote) => endpointOf(remote, location.root));
  const members = (await bestFirst(here, addressed)).map((endpoint) => dialerOf(options, endpoint));
  const remotes: Dialer[] = [];
  const folders: Dialer[] = [];
  const logins: Dialer[] = [];
  const reachable = new Set(
    [...voters, ...outgoing]
      .filter(({ address, device }) => address !== '' || device === replica.device)
      .map(({ id }) => id),
  );
  const canDecide = isMajority(configuration, (id) => reachable.has(id));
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
    } else if (endpoint.ssh !== null && canDecide && members.length > 0 && context.canAsk) {
      // A voter's answer would cut off the question, and the user would type a secret into the shell.
      remotes.push(dialerOf({ ...options, context: withoutQuestions(context) }, endpoint));
      logins.push(dialerOf(options, endpoint));
    } else remotes.push(dialerOf(options, endpoint));
  }
  if (await searchesLanItself(replica)) {
    for (const { device, address } of voters) {
      if (address !== '' || device === replica.device) continue;
      remotes.push((signal) =>
        connect(options, endpointOf(lanRemoteOf(device), location.root), signal),
      );
    }
  }
  const tiers = canDecide
    ? [[...members, ...remotes], folders, logins]
    : [remotes, folders, members];
  return withLinkedDevices(options, configuration, tiers, addressed);
}

/** A login costs more round trips than a request that a follower forwards to the leader. */
async function bestFirst({ replica }: Repository, voters: Endpoint[]): Promise<Endpoint[]> {
  if (voters.length < 2) return voters;
  const [pool, preferred] = [linkPoolOf(replica), await preferredVoter(replica.ports)];
  const costOf = ({ remote: { url }, device }: Endpoint): number =>
    (pool.isSilent(url) ? 4 : 0) + (pool.isLinked(url) ? 0 : 2) + (device === preferred ? 0 : 1);
  return voters.toSorted((a, b) => costOf(a) - costOf(b));
}

/** Adds the devices to which `wn up` is linked: voters before all `tiers`, and others after them. */
async function withLinkedDevices(
  options: ContactOptions,
  configuration: Configuration,
  [first = [], ...later]: DialerTiers,
  listed: readonly Endpoint[],
): Promise<DialerTiers> {
  const { replica, location } = options.here;
  const linked = (await linkedRemotes(replica)).filter(({ device }) =>
    listed.every((each) => each.device !== device),
  );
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

function dialerOf(options: ContactOptions, endpoint: Endpoint): Dialer {
  return (signal) => connect(options, endpoint, signal);
}

async function connect(
  { context, here, timeoutMs }: ContactOptions,
  endpoint: Endpoint,
  signal: AbortSignal,
): Promise<Contact> {
  const { replica } = here;
  const { ports } = replica;
  const stream = await endpoint.openSession(context, replica, { connectMs: timeoutMs, signal });
  const store = new ReplicaStore(replica);
  const greeting = greetWithoutWaiting('group', store, stream.channel, ports, { timeoutMs });
  const greeted = greeting.greeted.catch(async (error: unknown) => {
    if (signal.aborted) throw givenUpError();
    if (!(error instanceof WnError)) throw error;
    const wasCut = error.details['refusal'] === undefined && error.code === 'unreachable';
    throw (wasCut && (await stream.fault())) || explainOldPeer(endpoint.remote, error);
  });
  if (!greeting.isEarly) await greeted;
  return Object.assign(new RpcClient(greeting.channel, ports.clock), {
    remote: endpoint.remote,
    far: { device: stream.channel.peer },
    ...(greeting.isEarly && { greeted }),
  });
}
