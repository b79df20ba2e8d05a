/**
 * Lists the members and remotes that can answer for the group, best first. Voters come first, by
 * their addresses in the ledger. Then come remotes, which may be voters or reach one. Folders on
 * this machine come last, since they would use the same connections. If the group needs the vote of
 * a repository without an address, only a remote or a folder leads to it, so voters come last.
 * Connections never prompt for a passphrase, because a claim would time out meanwhile.
 */
import { WnError } from '../../core/errors.js';
import { RpcClient } from '../../consensus/driver/rpcClient.js';
import type {
  CallOptions,
  DeciderConnection,
  GroupStatus,
} from '../../consensus/driver/decider.js';
import { isMajority } from '../../consensus/strong/configuration.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { Attestation, Inquiry, SignedRequest } from '../../consensus/strong/types.js';
import type { Remote } from '../../repo/config/settings.js';
import { callFor } from '../../sync/handover.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { Context } from '../workspace/context.js';
import { openRemote, receiveIn } from '../remotes/overFolder.js';
import { endpointOrNull, type Endpoint } from '../remotes/endpoint.js';
import { repositoryAt } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import type { ConsensusClient } from './client.js';
import { recordsAfter } from '../workspace/ledger.js';
import type { Dialer } from './connectMembers.js';
import { deniedToNoQuorum, checkUnrevoked } from './requests/rights.js';

export interface ContactOptions {
  readonly context: Context;
  readonly here: Repository;
  /** The number of further hops that the callee may make. */
  readonly hops: number;
  /** Data folders on this machine that already take part in this question. */
  readonly visited: readonly string[];
  readonly groupOf: (there: Repository, hops: number) => ConsensusClient;
  readonly timeoutMs: number;
}

/** With `forRecords`, also lists those that can only hand out the ledger. */
export function contactsOf(
  asking: ContactOptions,
  ledger: Ledger,
  forRecords = false,
): readonly (readonly Dialer[])[] {
  const { replica, location } = asking.here;
  const { configuration } = ledger.state;
  const { voters, outgoing, learners } = configuration;
  // A learner can't decide, and would keep the question until its time is over.
  const known = new Set(forRecords ? [] : learners.map((learner) => learner.address));
  const called: Dialer[] = [];
  const remotes: Dialer[] = [];
  const folders: Dialer[] = [];
  for (const { device, address: url } of [...voters, ...outgoing]) {
    const endpoint = endpointOrNull(url, location.root);
    if (device === replica.device || endpoint === null || known.has(url)) continue;
    // These addresses come from other people, so only those that prove the device are safe to call.
    if (endpoint.device === device) called.push((signal) => overLine(asking, endpoint, signal));
    known.add(url);
  }
  for (const remote of replica.config.remotes) {
    const endpoint = endpointOrNull(remote, location.root);
    if (endpoint === null || !endpoint.canDecide || known.has(remote.url)) continue;
    const { folder } = endpoint;
    if (folder !== null) {
      const there = repositoryAt(folder);
      if (there !== null && asking.visited.includes(there.data)) continue;
      folders.push(() => inFolder(asking, remote, folder));
    } else remotes.push((signal) => overLine(asking, endpoint, signal));
  }
  const reachable = new Set(
    [...voters, ...outgoing]
      .filter(({ address, device }) => address !== '' || device === replica.device)
      .map(({ id }) => id),
  );
  const decide = isMajority(configuration, (id) => reachable.has(id));
  return decide ? [[...called, ...remotes], folders] : [remotes, folders, called];
}

async function overLine(
  { context, here, timeoutMs }: ContactOptions,
  endpoint: Endpoint,
  signal: AbortSignal,
): Promise<DeciderConnection> {
  const { replica } = here;
  const { clock } = replica.ports;
  const patience = { connectMs: timeoutMs, signal };
  const line = await endpoint.open({ ...context, interactive: false }, replica.config, patience);
  const hangUp = (): void => void line.channel.close();
  signal.addEventListener('abort', hangUp);
  try {
    const store = new ReplicaStore(replica);
    const { channel } = await callFor('group', store, line.channel, replica.ports, { timeoutMs });
    return new RpcClient(channel, clock);
  } catch (error) {
    const wasCut = error instanceof WnError && error.code === 'unreachable' && !signal.aborted;
    throw (wasCut && (await line.fault())) || error;
  } finally {
    signal.removeEventListener('abort', hangUp);
  }
}

async function inFolder(
  { context, here, hops, groupOf }: ContactOptions,
  remote: Remote,
  folder: string,
): Promise<DeciderConnection> {
  return new FolderEnd(groupOf(await openRemote(context, here, remote, folder), hops));
}

/** Another repository on this machine, opened by this process. */
class FolderEnd implements DeciderConnection {
  constructor(private readonly group: ConsensusClient) {}

  async submit(requests: readonly SignedRequest[], { timeoutMs }: CallOptions): Promise<number> {
    checkUnrevoked(this.group.repository.replica, await this.group.ledger(), requests);
    await this.group.settle(requests, timeoutMs);
    await receiveIn(this.group.repository);
    return this.reached();
  }

  async refresh({ timeoutMs }: CallOptions): Promise<number> {
    await this.group.refresh(timeoutMs).catch(deniedToNoQuorum);
    return this.reached();
  }

  async records(after: number): Promise<readonly Uint8Array[]> {
    return recordsAfter(await this.group.ledger(), after);
  }

  status({ timeoutMs }: CallOptions): Promise<GroupStatus> {
    return this.group.status(timeoutMs).catch(deniedToNoQuorum);
  }

  attest(inquiry: Inquiry, { timeoutMs }: CallOptions): Promise<readonly Attestation[]> {
    return this.group.attest(inquiry, timeoutMs).catch(deniedToNoQuorum);
  }

  close(): Promise<void> {
    return this.group.repository.close();
  }

  private async reached(): Promise<number> {
    return (await this.group.ledger()).head().index;
  }
}
