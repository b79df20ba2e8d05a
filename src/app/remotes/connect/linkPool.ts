/**
 * The connections of one open repository: one link to each remote, for syncs, requests and the
 * ledger alike. While `wn up` has a link to the device, sessions go through that one instead.
 */
import { onFirstFrame, overrideChannel } from '../../../core/channels.js';
import { closeConnection, firstConnection, givenUpError } from '../../../core/firstConnection.js';
import type { DeviceId } from '../../../core/model/ids.js';
import type { Connection } from '../../../node/net/connection.js';
import type { DialOptions } from '../../../node/net/tcp.js';
import type { Replica } from '../../../repo/replica.js';
import { greetingFrame } from '../../../sync/handover.js';
import { ReplicaStore } from '../../../sync/replicaStore.js';
import type { Context } from '../../workspace/context.js';
import { showUpLinkAddress } from './address.js';
import { OutgoingLink } from './outgoingLink.js';
import { dialUpLink, upLinkAddresses } from './upLinks.js';

/** Servers limit their connections, so a link without sessions is closed after this time. */
const IDLE_MS = 30_000;
/** A device counts as silent if a caller gave it up after this time without an answer. */
const SILENT_AFTER_MS = 500;
const SILENT_FOR_MS = 10_000;
/** The process of `wn up` may be stopped or busy. After this time, the device is dialled too. */
const UP_HEAD_START_MS = 3_000;

export interface LinkTarget {
  readonly url: string;
  /** Null if the address doesn't name the device. */
  readonly device: DeviceId | null;
  dial(options: DialOptions): Promise<Connection>;
}

export interface LinkSessionOptions extends DialOptions {
  /** For a session that rarely has another after it. It uses an open link, but makes none. */
  readonly isSingle?: boolean;
}

/** Keeps links after their pool has closed, for the next command of a warm process. */
export interface LinkKeeper {
  readonly idleMs: number;
  wants(url: string): boolean;
  has(url: string): boolean;
  /** Null unless a link is there and answers. */
  take(url: string): Promise<OutgoingLink | null>;
  keep(url: string, link: OutgoingLink): void;
}

interface PooledLink {
  readonly dialled: Promise<OutgoingLink>;
  readonly unwanted: AbortController;
  /** Null while it is dialled. */
  link: OutgoingLink | null;
  waiters: number;
}

const pools = new WeakMap<Replica, LinkPool>();

/** The pool closes with the replica. */
export function linkPoolOf(replica: Replica): LinkPool {
  return pools.getOrInsertComputed(replica, () => new LinkPool(replica));
}

export class LinkPool {
  /** Set in the process of `wn up`. Opens a channel in its link to a device, if it has one. */
  openInPeerLink: ((device: DeviceId) => Connection | null) | null = null;
  keeper: LinkKeeper | null = null;
  private readonly byUrl = new Map<string, PooledLink>();
  private readonly links = new Set<OutgoingLink>();
  private readonly silentSinceMs = new Map<string, number>();

  constructor(private readonly replica: Replica) {
    void replica.closed.then(() => {
      for (const [url, { link, unwanted }] of this.byUrl) {
        if (link === null) unwanted.abort();
        else if (link.isIdle && this.keeper?.wants(url) === true) {
          this.links.delete(link);
          this.keeper.keep(url, link);
        }
      }
      for (const link of this.links) link.close();
    });
  }

  isLinked(url: string): boolean {
    return this.byUrl.get(url)?.link?.takesSessions === true || this.keeper?.has(url) === true;
  }

  /** True if this process has just waited for that address in vain. */
  isSilent(url: string): boolean {
    const sinceMs = this.silentSinceMs.get(url) ?? -Infinity;
    return this.replica.ports.clock.monotonicMs() - sinceMs < SILENT_FOR_MS;
  }

  /** Opens a channel for one session. The signal ends it, also later. Throws `unreachable`. */
  async open(
    context: Context,
    target: LinkTarget,
    options: LinkSessionOptions,
  ): Promise<Connection> {
    const { url } = target;
    const { clock } = context;
    let waitsSinceMs = clock.monotonicMs();
    const noteEnd = (): void => {
      if (clock.monotonicMs() - waitsSinceMs < SILENT_AFTER_MS) return;
      waitsSinceMs = Infinity;
      this.silentSinceMs.set(url, clock.monotonicMs());
      // The link may be dead, while a new connection would work.
      this.byUrl.get(url)?.link?.retire();
    };
    const noteAnswer = (): void => {
      waitsSinceMs = Infinity;
      this.silentSinceMs.delete(url);
    };
    const connection = await this.route(context, target, options).catch((error: unknown) => {
      noteEnd();
      throw error;
    });
    const { signal } = options;
    const hangUp = (): void => void channel.close();
    const channel = overrideChannel(onFirstFrame(connection.channel, noteAnswer), {
      close() {
        signal?.removeEventListener('abort', hangUp);
        noteEnd();
        return connection.channel.close();
      },
    });
    signal?.addEventListener('abort', hangUp);
    if (signal?.aborted === true) hangUp();
    return { channel, fault: () => connection.fault(), gone: () => connection.gone() };
  }

  private async route(
    context: Context,
    target: LinkTarget,
    options: LinkSessionOptions,
  ): Promise<Connection> {
    const { url, device } = target;
    const direct = (): Promise<Connection> => this.openAt(context, target, options);
    if (device === null) return direct();
    if (this.openInPeerLink !== null) return this.openInPeerLink(device) ?? direct();
    if (this.isLinked(url)) return direct();
    const up = (await upLinkAddresses(this.replica)).find((each) => each.device === device);
    if (up === undefined) return direct();
    const dial: LinkTarget['dial'] = (limits) => dialUpLink(context, up, limits);
    const attempts = [{ url: showUpLinkAddress(up), device, dial }, target].map((each, at) => ({
      delayMs: at * UP_HEAD_START_MS,
      dial: (signal: AbortSignal) => this.openAt(context, each, { ...options, signal }),
    }));
    const first = await firstConnection(context.clock, attempts, closeConnection, options.signal);
    if ('connection' in first) return first.connection;
    throw first.failures.at(-1)!.error;
  }

  private async openAt(
    context: Context,
    target: LinkTarget,
    options: LinkSessionOptions,
  ): Promise<Connection> {
    const { url } = target;
    const isSingle = options.isSingle === true && this.keeper?.wants(url) !== true;
    if (isSingle && !this.isLinked(url)) return target.dial(options);
    const known = this.byUrl.get(url);
    const isUsable = known && (known.link?.takesSessions ?? !known.unwanted.signal.aborted);
    const pooled = isUsable ? known : this.dial(context, target, options);
    const link = pooled.link ?? (await waitForLink(context, pooled, options));
    if (!link.takesSessions) return target.dial(options);
    return link.open();
  }

  private dial(context: Context, target: LinkTarget, options: DialOptions): PooledLink {
    const { url } = target;
    const unwanted = new AbortController();
    const forget = (): void => void (this.byUrl.get(url) === pooled && this.byUrl.delete(url));
    const dialled = this.link(context, target, { ...options, signal: unwanted.signal }).then(
      (link) => {
        pooled.link = link;
        this.links.add(link);
        const forgetEnded = link.onEnd(() => (forget(), this.links.delete(link)));
        void this.replica.closed.then(forgetEnded);
        if (!unwanted.signal.aborted) return link;
        link.close();
        throw givenUpError();
      },
    );
    dialled.catch(forget);
    const pooled: PooledLink = { dialled, unwanted, link: null, waiters: 0 };
    this.byUrl.set(url, pooled);
    return pooled;
  }

  private async link(
    { clock, rng, linkIdleMs = IDLE_MS }: Context,
    target: LinkTarget,
    options: DialOptions,
  ): Promise<OutgoingLink> {
    const keeper = this.keeper?.wants(target.url) === true ? this.keeper : null;
    const kept = keeper && (await keeper.take(target.url));
    if (kept !== null) return kept;
    const hello = greetingFrame('sessions', new ReplicaStore(this.replica), rng);
    return new OutgoingLink(await target.dial(options), hello, clock, keeper?.idleMs ?? linkIdleMs);
  }
}

/** Each waiter keeps its own limits. The last one that gives up ends the dial, and gets its error. */
function waitForLink(
  { clock, interruption }: Context,
  pooled: PooledLink,
  { signal, connectMs }: DialOptions,
): Promise<OutgoingLink> {
  const hasJoined = pooled.waiters++ > 0;
  const ending = signal ?? interruption.signal;
  return new Promise((resolve, reject) => {
    const stopWatching = (): void => {
      cancel?.();
      ending.removeEventListener('abort', giveUp);
    };
    const giveUp = (): void => {
      stopWatching();
      if (--pooled.waiters > 0) reject(givenUpError());
      else if (pooled.link === null) pooled.unwanted.abort(ending.reason);
    };
    const cancel = hasJoined && connectMs !== undefined ? clock.after(connectMs, giveUp) : null;
    ending.addEventListener('abort', giveUp);
    if (signal?.aborted === true) giveUp();
    pooled.dialled.finally(stopWatching).then(resolve, reject);
  });
}
