/** The state that all exchanges of one command share, and the result of each exchange. */
import { WnError } from '../../core/errors.js';
import type { Connection } from '../../node/net/connection.js';
import type { DialOptions } from '../../node/net/tcp.js';
import type { Remote } from '../../repo/config/api.js';
import type { AdvertisedLogHead, RejectedRun } from '../../repo/history/api.js';
import type { CheckpointStore } from '../../sync/checkpointStore.js';
import type { SyncOptions } from '../../sync/driver.js';
import type { ReplicaStore } from '../../sync/replicaStore.js';
import type { FileTrouble } from '../../sync/reports/exchange.js';
import { sumSentCommits, type SentCommits } from '../../sync/session/sentCommits.js';
import { SharedReplica } from '../../sync/shared.js';
import type { SlotOptions, SlotOutcome } from '../../sync/storage/slots.js';
import type { UpkeepBudget } from '../../repo/upkeep/api.js';
import type { NewStartingPoint } from '../../sync/storage/startingPoints.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { LanDiscovery } from './connect/lanMembers.js';
import { timeLimitClock } from '../../core/terminal.js';
import type { UserText } from '../../core/phrase.js';
import type { OpenedStorage } from './connect/openStorage.js';
import type { Gap } from './gaps.js';
import { Failover } from './failover.js';
import type { FileUpdater } from '../workspace/fileUpdater.js';

/**
 * A connection that is open before its exchange starts, as after `wn clone` asked for the
 * workspace.
 */
export interface OpenedConnection extends Connection {
  /** The remote's first frame, if it was read already. */
  readonly hello?: Uint8Array;
}

/**
 * An exchange with a storage may overtake one that moves large files (`storageTurn.ts`). A renewal
 * also leaves the large files of other devices alone, at any remote.
 */
export type Urgency = 'overtakes' | 'renewal';

/** Makes an exchange with a storage one that serves a decision. */
export interface SlotExchange {
  readonly next: SlotOptions['next'];
  /** The time for the answer to each small request, and for getting the remote's lock. */
  readonly requestMs: number;
  /** The exchange sets this. Null unless the storage decides. */
  outcome: SlotOutcome | null;
}

export interface ExchangeSettings {
  readonly slots?: SlotExchange;
  readonly urgency?: Urgency | undefined;
  /** The time for retries after transient errors. Default: no retries. */
  readonly retryMs?: number;
  /**
   * Set for unattended syncs. After a refused login, they wait before they try again, so that the
   * host doesn't block this machine.
   */
  readonly backOffAfterRefusedLogin?: boolean;
  /** Whether to look for wanted chunks even in segments that an earlier version has read. */
  readonly searchesAll?: boolean;
  /** For reading a slice of a storage or a folder again, if one is due. */
  readonly budget?: UpkeepBudget;
  /** Deletes the damaged files of a storage that this copy can't store again. */
  readonly acceptsLoss?: boolean;
  /** Makes a pull fetch only wanted chunks, and no commits or decisions. */
  readonly onlyChunks?: boolean;
  /** With `onlyChunks`: fetches no chunks either, so that only reports travel. */
  readonly isOnlyForReports?: boolean;
  /**
   * Set for a pull into a copy that is deleted afterwards. It leaves the mail and large files, and
   * the remote mustn't remember that this device has the commits.
   */
  readonly isDryRun?: boolean;
  /** Leaves the strong log out of a session over the network. Otherwise even a push fetches entries. */
  readonly withoutStrongLog?: boolean;
  /** The time limit for connecting to a remote. */
  readonly connectMs?: number;
  /** The time of silence after which a session over the network ends. Default: a minute. */
  readonly idleMs?: number;
  /** The same for a storage. Default: the time-outs of its requests. */
  readonly storageSilenceMs?: number;
  /** Sends large files to only one anchor, which passes them on. */
  readonly sharesUploads?: boolean;
  /** Leaves out commits that another session of this command fetches. That costs a round trip. */
  readonly sharesCommits?: boolean;
  /** True if the command exchanges with members in the local network, too. */
  readonly hasLan?: boolean;
  /** For a storage to keep. */
  readonly startingPoint?: NewStartingPoint;
  /** Set if others in this process share the replica. */
  readonly shared?: SharedReplica | undefined;
  /** Updates the files here, while a finished exchange waits for the remote to write its own. */
  readonly earlyUpdater?: FileUpdater | undefined;
  /** The only remote, if it is a storage that is open already. */
  readonly openedStorage?: OpenedStorage | undefined;
}

/** The state that the concurrent exchanges of one command share. */
export class ExchangeContext {
  /**
   * Wraps `here.replica`. One session writes to it at a time, while others wait for the network.
   */
  readonly shared: SharedReplica;
  readonly lan: LanDiscovery;
  readonly failover: Failover;
  /** Messages about remotes that look suspicious but didn't fail. */
  readonly warnings: UserText[] = [];
  /** What `acceptsLoss` has deleted, for people. */
  readonly givenUp: string[] = [];
  /** By remote: what its last exchange has left undone, although it didn't fail. */
  readonly gaps = new Map<string, readonly Gap[]>();
  /** By remote: the result of a dial that came before its exchange. */
  readonly dialled = new Map<string, OpenedConnection | WnError>();
  /** By remote: options for its sessions, and whether to wait for it once another remote has served. */
  readonly sessionOptions = new Map<
    string,
    Pick<SyncOptions, 'vouchRequest' | 'sharesCommits' | 'onStall'>
  >();
  readonly wasSilent = new Map<string, boolean>();
  readonly dialOptions: DialOptions;
  #sentBytes = 0;

  constructor(
    readonly context: Context,
    readonly here: Repository,
    readonly settings: ExchangeSettings = {},
  ) {
    const { connectMs, shared } = settings;
    const { signal } = context.interruption;
    this.shared = shared ?? new SharedReplica(here.replica, here.replica.ports.clock);
    this.lan = new LanDiscovery(context, here.replica);
    this.failover = new Failover(timeLimitClock(context), here.replica);
    this.dialOptions = connectMs === undefined ? {} : { connectMs, signal };
  }

  /** Shows the progress of all uploads together. Their total isn't known, since remotes ask for chunks. */
  readonly noteSent = (bytes: number): void =>
    this.here.replica.progress.showBytes?.('sending:', (this.#sentBytes += bytes));

  /** Returns this copy's side of a session with a device. */
  store(checkpoints: CheckpointStore): ReplicaStore {
    const { shared, settings } = this;
    return settings.onlyChunks === true
      ? shared.chunkStore(checkpoints)
      : shared.store(checkpoints);
  }

  /** Returns or throws what `dialled` has for the remote. Later calls get null, and must dial. */
  takeDialled({ name }: Remote): OpenedConnection | null {
    const dialled = this.dialled.get(name) ?? null;
    this.dialled.delete(name);
    if (dialled instanceof WnError) throw dialled;
    return dialled;
  }
}

/** What the exchange with one remote has moved and learned, over all its attempts. */
export interface ExchangeFacts extends SentCommits {
  readonly name: string;
  readonly received: number;
  readonly bytes: number;
  readonly ms: number;
  /** The anchor that has passed the commits on to this one, which got no call. */
  readonly through?: string;
  /** True if commits from here wait at the remote. */
  readonly peerHoldsBack?: boolean | undefined;
  /** What the remote holds after the exchange. Null if unknown. */
  readonly holds: readonly AdvertisedLogHead[] | null;
  /** The last entry of the remote's strong log, if it has said. */
  readonly strongIndex?: number;
  /** True if the remote has dropped void decisions. The next exchange brings its notes on them. */
  readonly hadVoidEntries?: true | undefined;
  /** True if the device was offline and its mailbox has all that it is known to lack. */
  readonly mailbox: boolean;
  readonly omitsFolders?: true | undefined;
  /** What the remote couldn't write. */
  readonly files?: FileTrouble | undefined;
  /** Chunks that the remote has no room for, and that this copy lacked at the time. */
  readonly declined?: readonly string[] | undefined;
}

/** Private to this folder, because no single field tells success. Others get an `ExchangeVerdict`. */
export interface RemoteOutcome extends ExchangeFacts {
  /** The error that ended the exchange. Null if the connection worked. */
  readonly error: WnError | null;
  readonly gaps?: readonly Gap[] | undefined;
  /** Commits that this copy refused, and those that the remote refused. */
  readonly rejected: readonly RejectedRun[];
  readonly rejectedByPeer: readonly RejectedRun[];
}

export const NOTHING_EXCHANGED: Omit<RemoteOutcome, 'name'> = {
  sent: 0,
  received: 0,
  bytes: 0,
  ms: 0,
  error: null,
  holds: null,
  mailbox: false,
  rejected: [],
  rejectedByPeer: [],
};

/** Adds up the counts of two attempts. All other properties come from the later attempt. */
export function sumExchangeCounts<End extends ExchangeFacts>(before: End, after: End): End {
  return {
    ...after,
    ...sumSentCommits(before, after),
    received: before.received + after.received,
    bytes: before.bytes + after.bytes,
    ms: before.ms + after.ms,
  };
}

/** Also keeps the refusals of both attempts. */
export function sumRemoteOutcomes(before: RemoteOutcome, after: RemoteOutcome): RemoteOutcome {
  return {
    ...sumExchangeCounts(before, after),
    rejected: [...before.rejected, ...after.rejected],
    rejectedByPeer: [...before.rejectedByPeer, ...after.rejectedByPeer],
  };
}
