/**
 * Builds a repository's route to its consensus group: a chain of deciders. Each one handles a call
 * if it can, and otherwise passes it to the next.
 *
 *   RollbackGuard    first recovers, if an old backup was restored over this repository
 *   LocalDecider     decides, if this repository is the only voter
 *   StorageDecider   appends to a storage, if one decides
 *   TemporaryVoter   votes for the length of the call, if this repository is a member
 *   RemoteDecider    asks members and remotes, and fetches the ledger from them
 *
 * The choice is made again for each call, because another process can change the membership at any
 * time. Whichever decider handles a call, the outcomes end up in this repository's ledger.
 */
import {
  DeciderWrapper,
  type Decider,
  type RefreshOptions,
  type SubmitOptions,
} from '../../consensus/driver/decider.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import type { Replica } from '../../repo/replica.js';
import type { Context } from '../workspace/context.js';
import { contextAsDeviceOf, type Repository } from '../workspace/repository.js';
import { SharedReplica } from '../../sync/shared.js';
import { CommitCarrier, type CarrierOptions } from './commitCarrier.js';
import { FolderGateway } from './gateway.js';
import { LedgerCopy, type ExclusiveWriteRunner } from './ledgerCopy.js';
import { LocalDecider } from './local.js';
import { RemoteDecider } from './remote.js';
import { RollbackGuard } from './rollback.js';
import { StorageDecider } from './storage/storageDecider.js';
import { TemporaryVoter } from './temporaryVoter.js';

export interface RouteOptions extends CarrierOptions {
  /** Serialises writes. Set it if other tasks of this process share the replica. */
  readonly write?: ExclusiveWriteRunner;
  /** Data folders on this machine that the call has passed through. They aren't asked again. */
  readonly visited?: readonly string[];
}

export interface Route {
  /** The first decider of the chain, to which callers send their requests. */
  readonly decider: Decider;
  readonly copy: LedgerCopy;
  readonly carrier: CommitCarrier;
  readonly guard: RollbackGuard;
  readonly local: LocalDecider;
  readonly storage: StorageDecider;
  readonly voter: TemporaryVoter;
  readonly remote: RemoteDecider;
}

export function routeOf(caller: Context, repository: Repository, options: RouteOptions): Route {
  const { location, replica, hostDecider } = repository;
  // Calls others as this repository's device, even if the user works in another folder.
  const context = { ...caller, env: { ...caller.env, WN_DIR: location.data } };
  const visited = [...(options.visited ?? []), location.data];
  const connectFolder = (there: Repository): FolderGateway => {
    const { guard } = routeOf(contextAsDeviceOf(context, there.location), there, { visited });
    return new FolderGateway(there, guard);
  };
  // Even a lone command runs sessions with several remotes at once, so all its writes take turns.
  const { shared = new SharedReplica(replica, context.clock), write } = options;
  const inTurn: ExclusiveWriteRunner = write ?? ((work) => shared.write(work));
  const copy = new LedgerCopy(repository, context.lockTimeoutMs, inTurn, write === undefined);
  const carrier = new CommitCarrier(context, copy, shared, options, visited);
  const remote = new RemoteDecider(context, copy, { visited, connectFolder, carrier });
  const voter = new TemporaryVoter(context, copy, remote, shared);
  const storage = new StorageDecider(context, copy, carrier, voter);
  const local = new LocalDecider(context, copy, storage);
  const pull = async (): Promise<void> => {
    const places = await carrier.sources();
    await Promise.all(places.map((place) => carrier.exchange(place, 'pull', STRONG_TIMEOUT_MS)));
    await copy.showFetched();
  };
  const guard = new RollbackGuard(copy, local, () => remote.collect(STRONG_TIMEOUT_MS), pull);
  const decider = hostDecider === null ? guard : new GuestDecider(replica, hostDecider);
  return { decider, copy, carrier, guard, local, storage, voter, remote };
}

/**
 * The route of a guest (`workspace/guest.ts`), who signs its own requests and submits them through
 * its host. Both share one repository, so the guest's replica only has to reload to see the outcome.
 */
class GuestDecider extends DeciderWrapper {
  constructor(
    private readonly replica: Replica,
    host: Decider,
  ) {
    super(host);
  }

  override async submit(
    requests: readonly SignedRequest[],
    options: SubmitOptions,
  ): Promise<number> {
    const index = await this.next.submit(requests, options);
    this.replica.catchUp();
    return index;
  }

  override async refresh(options: RefreshOptions): Promise<number> {
    const index = await this.next.refresh(options);
    this.replica.catchUp();
    return index;
  }
}
