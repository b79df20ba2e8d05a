/**
 * The parts of a session that let a commit travel once: announcements (`fetcher.ts`, `offers.ts`),
 * and an anchor that answers for the others (`vouching.ts`).
 */
import { ANNOUNCE_ALL, type CommitSources } from './commitSources.js';
import type { SyncEffect } from './effects.js';
import { CommitFetcher, type FetcherPorts } from './fetcher.js';
import { encodeMessage, type MessageOf } from './frames.js';
import type { AdmittedPeer, HandshakeConfig, VectorComparison } from './handshake.js';
import { vectorCovers, type HeadsVector } from './have.js';
import type { IncomingStream } from './incoming.js';
import type { FollowPhaseConfig } from './live.js';
import { AwaitedFetch, PeerAnnounceRule } from './offers.js';
import type { CommitRun } from './store.js';
import { VouchExchange, type Voucher, type VouchRequest } from './vouching.js';

export interface RoutingConfig {
  /** Set if several sessions share the replica. */
  readonly fetching?: FetcherPorts | undefined;
  /** True if a dialler leaves out commits that other sessions fetch. Always so for one that follows. */
  readonly sharesCommits?: boolean | undefined;
  /** True if an anchor follows another, and sends it at once what devices bring. */
  readonly feedsAnchor?: boolean | undefined;
  readonly vouchRequest?: VouchRequest | undefined;
  readonly voucher?: Voucher | undefined;
}

export class CommitRouting {
  readonly vouches: VouchExchange;
  readonly peerRule = new PeerAnnounceRule();
  fetcher: CommitFetcher | null = null;
  private awaited: AwaitedFetch | null = null;
  private readonly sources: CommitSources | undefined;

  constructor(private readonly config: RoutingConfig & Pick<HandshakeConfig, 'store' | 'mode'>) {
    this.vouches = new VouchExchange(config.vouchRequest, config.voucher, config.store);
    this.sources = config.fetching?.sources;
  }

  /** True while this side's commits wait for the peer's FETCH. */
  get awaitsFetch(): boolean {
    return this.awaited !== null;
  }

  /** What a dialler sends after its HELLO. */
  questions(): readonly Uint8Array[] {
    const isAnnounced = this.wantsOffers(this.config.mode);
    return [...(isAnnounced ? [announceAll()] : []), ...this.vouches.question()];
  }

  /** Returns what the answering side sends after its HELLO. */
  admit(peer: AdmittedPeer, incoming: IncomingStream): readonly Uint8Array[] {
    const { store, fetching, mode } = this.config;
    this.vouches.expectAnswer();
    if (fetching === undefined || !this.wantsOffers(peer.hello.mode)) return [];
    this.fetcher = new CommitFetcher(peer.hello.device, store, incoming, fetching);
    return mode === 'answer' ? [announceAll()] : [];
  }

  /** Call this once the vectors are compared. `isSending` if this side has yet to choose its commits. */
  begin(compared: VectorComparison, isSending: boolean): void {
    this.fetcher?.begin(compared);
    if (isSending && this.peerRule.all && !vectorCovers(compared.theirs, compared.ours))
      this.awaited = new AwaitedFetch(compared);
  }

  /** Returns what the peer has, if commits have waited for this message. */
  takeFetch(message: MessageOf<'fetch'>): HeadsVector | null {
    const theirs = this.awaited?.take(message) ?? null;
    if (theirs !== null) this.awaited = null;
    return theirs;
  }

  noteRuns({ hello }: AdmittedPeer, runs: readonly CommitRun[]): void {
    this.fetcher?.noteRuns(runs);
    this.sources?.noteArrival(hello.device, runs);
  }

  vouchIfDue({ hello }: AdmittedPeer, incoming: IncomingStream): readonly SyncEffect[] {
    const { mode, device } = hello;
    return mode === 'follow'
      ? this.vouches.effectsLive(device)
      : this.vouches.effects(device, incoming);
  }

  forFollowing({
    hello,
  }: AdmittedPeer): Pick<
    FollowPhaseConfig,
    'fetcher' | 'peerRule' | 'isFirstSource' | 'mayOfferLater' | 'refusedDevices'
  > {
    const { fetcher, peerRule, sources } = this;
    const { feedsAnchor, voucher } = this.config;
    return {
      fetcher,
      peerRule,
      isFirstSource: (run) => feedsAnchor === true && sources?.wasForwarded(run) !== true,
      mayOfferLater: (run) => peerRule.hasHub && sources?.wasForwarded(run) === true,
      refusedDevices: () => voucher?.refusedDevices(hello.device) ?? null,
    };
  }

  private wantsOffers(mode: string): boolean {
    if (this.sources === undefined || mode === 'push') return false;
    return mode === 'follow' || this.config.sharesCommits === true;
  }
}

function announceAll(): Uint8Array {
  return encodeMessage({ type: 'announce', ...ANNOUNCE_ALL });
}
