/**
 * Members that speak the real protocol over real SSH, with the program's own time-outs and pauses.
 * They neither check nor store commits, so that one process can run thousands of them.
 */
import { RECONNECT } from '../../src/app/live/follower.js';
import { encodeCap } from '../../src/caps/cap.js';
import { encodeCanonical } from '../../src/core/encoding/canonical.js';
import { WnError } from '../../src/core/errors.js';
import { decodePayload } from '../../src/core/model/frame.js';
import { Listeners } from '../../src/core/listeners.js';
import {
  parseId,
  showId,
  type CommitId,
  type DeviceId,
  type Epoch,
  type WorkspaceId,
} from '../../src/core/model/ids.js';
import { backOffMs, sleep } from '../../src/core/retry.js';
import { dialTcp } from '../../src/node/net/tcp.js';
import { startSshClientChannel } from '../../src/node/ssh/secureSsh.js';
import { realWorld } from '../../src/node/world/world.js';
import { runSync } from '../../src/sync/driver.js';
import { ReportExchange } from '../../src/sync/reports/exchange.js';
import { signReport, type SignedReport } from '../../src/sync/reports/format.js';
import type { ReportStore } from '../../src/sync/reports/store.js';
import type {
  AdvertisedLogHead,
  Checkpoint,
  CommitRun,
  IngestResult,
  SyncStore,
} from '../../src/sync/session/store.js';
import type { SyncOptions } from '../../src/sync/syncOptions.js';
import type { Borrower } from '../borrowedCopy.js';
import { nodeDeflate } from '../../src/node/deflate.js';

/** The commits with which all stand-ins begin. */
export interface Start {
  readonly workspace: WorkspaceId;
  /** By device and epoch. */
  readonly heads: ReadonlyMap<string, AdvertisedLogHead>;
}

/** The folder of each stand-in that serves a tag. */
export const PLACE = '00'.repeat(8);

/** A server asks for no reports, and so has none to keep. */
const NO_REPORTS = {
  ofDevice: () => [],
  all: async () => [],
  take: () => 'old',
  listen: () => () => undefined,
  saved: async () => undefined,
} as unknown as ReportStore;

export class StandIn {
  isFollowing = false;
  /** The port of the anchor that it has called last. */
  port = 0;
  /** When its hook has last ended, by `performance.now()`. */
  reportedMs = 0;
  private report: SignedReport | null = null;
  private readonly news = new Listeners<[]>();
  private readonly store: HeadsOnlyStore;
  private closedBytes = 0;
  private socket: { readonly bytesRead: number } | null = null;

  constructor(
    private readonly member: Pick<Borrower, 'seed' | 'signer' | 'caps'>,
    start: Start,
  ) {
    const credential = encodeCanonical(member.caps.map(({ cap, sig }) => [encodeCap(cap), sig]));
    this.store = new HeadsOnlyStore(start, member.signer.publicKey, credential);
  }

  get commitsReceived(): number {
    return this.store.received;
  }

  get newestCommit(): string | null {
    return this.store.last && showId(this.store.last);
  }

  /** Takes each further commit for a move of the tag to `stateId`, and reports success at once. */
  serve(tag: string, stateId: string): void {
    const [{ signer }, { workspace }, state] = [this.member, this.store, parseId(stateId)];
    this.store.onReceived = (commit) => {
      const serial = Math.max(Date.now(), (this.report?.serial ?? 0) + 1);
      const facts = { tag, move: { commit, state }, outcome: 'taken', serves: state } as const;
      const report = { ...facts, device: signer.publicKey, place: PLACE, serial, tried: [] };
      this.report = signReport(workspace, report, signer);
      this.reportedMs = performance.now();
      this.news.notify();
    };
  }

  /** Includes SSH's framing, but not TCP's. */
  get bytesReceived(): number {
    return this.closedBytes + (this.socket?.bytesRead ?? 0);
  }

  /** Tries once. Throws if the sync fails. */
  sync(port: number): Promise<void> {
    return this.call(port, { mode: 'sync' });
  }

  /** Follows the first anchor, and the next one after each failure, until `signal` is aborted. */
  async follow(ports: readonly number[], signal: AbortSignal): Promise<void> {
    let failures = 0;
    const settled = (): void => {
      this.isFollowing = true;
      failures = 0;
    };
    const live = { listen: this.news.add, settled };
    for (let turn = 0; !signal.aborted; turn++) {
      try {
        await this.call(ports[turn % ports.length]!, { mode: 'follow', live, signal });
      } catch (error) {
        if (!(error instanceof WnError)) throw error;
      }
      this.isFollowing = false;
      await sleep(realWorld.clock, backOffMs(RECONNECT, ++failures, realWorld.rng), signal);
    }
  }

  private async call(port: number, options: SyncOptions): Promise<void> {
    this.port = port;
    const socket = await dialTcp({ host: '127.0.0.1', port });
    this.closedBytes = this.bytesReceived;
    this.socket = socket;
    const channel = await startSshClientChannel(socket, { seed: this.member.seed, expected: null });
    const { error } = await runSync(this.store, channel, realWorld, {
      ...options,
      reports: new ReportExchange({
        ...{ store: NO_REPORTS, clock: realWorld.clock, isDialler: true, wanted: null },
        own: async () => ({ report: this.report, files: null }),
      }),
      likely: channel.peer,
    });
    if (error !== null) throw error;
  }
}

class HeadsOnlyStore implements SyncStore {
  readonly deflate = nodeDeflate;
  readonly workspace: WorkspaceId;
  received = 0;
  last: CommitId | null = null;
  onReceived: (last: CommitId) => void = () => undefined;
  private readonly moved = new Map<string, AdvertisedLogHead>();
  private readonly checkpoints = new Map<DeviceId, Checkpoint>();

  constructor(
    private readonly start: Start,
    readonly device: DeviceId,
    private readonly shown: Uint8Array,
  ) {
    this.workspace = start.workspace;
  }

  have(): readonly AdvertisedLogHead[] {
    return [...new Map([...this.start.heads, ...this.moved]).values()];
  }

  headsAt(dev: DeviceId, epoch: Epoch, seq: number): readonly CommitId[] {
    const newest = this.newest(dev, epoch);
    return newest?.seq === seq ? [newest.head] : [];
  }

  async ingest(runs: readonly CommitRun[]): Promise<IngestResult> {
    const before = this.received;
    for (const { dev, epoch, firstSeq, payloads, ...first } of runs) {
      let { prev, cap } = first;
      for (const [at, payload] of payloads.entries()) {
        const seq = firstSeq + at;
        const commit = decodePayload(payload, { ws: this.workspace, dev, epoch, seq, prev, cap });
        [prev, cap] = [commit.id, commit.header.cap];
        if (seq <= (this.newest(dev, epoch)?.seq ?? -1)) continue;
        this.moved.set(dev + epoch, { dev, epoch, seq, head: commit.id });
        this.received += 1;
        this.last = commit.id;
      }
    }
    if (this.received > before) this.onReceived(this.last!);
    return { added: this.received - before, pending: 0, rejected: [], forks: 0 };
  }

  private newest(dev: DeviceId, epoch: Epoch): AdvertisedLogHead | undefined {
    return this.moved.get(dev + epoch) ?? this.start.heads.get(dev + epoch);
  }

  credential = (): Uint8Array => this.shown;
  admit = () => ({ ok: true }) as const;
  checkpoint = (peer: DeviceId): Checkpoint | null => this.checkpoints.get(peer) ?? null;
  remember = (peer: DeviceId, next: Checkpoint): void => void this.checkpoints.set(peer, next);
  since = (): readonly CommitRun[] => [];
  blobsWanted = (): readonly string[] => [];
  readBlob = (): null => null;
  holdsBlob = (): boolean => true;
  writeBlobs = async (): Promise<number> => 0;
}
