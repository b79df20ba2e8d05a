/** This process's node in a DHT. It listens and dials under keys, and stores nothing for others. */
import HyperDht, { type KeyPair, type Request, type SecretStream } from 'hyperdht';
import { WnError } from '../../core/errors.js';
import { waitAtMost } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { DhtAccess } from './access.js';
import { DhtAnnouncement } from './announcement.js';
import type { DhtListener, DhtStream } from './dht.js';
import { dialError, silentDhtError } from './dhtErrors.js';
import { DialAttempt } from './dialAttempt.js';
import { PortMapping } from './portMapping.js';
import { RequestLimit } from './requestLimit.js';
import { KEEP_ALIVE_MS, SecretDuplex } from './secretDuplex.js';

/** The time for telling the DHT that a listener is gone. A DHT that is down would take longer. */
const LEAVE_MS = 1_000;
/** Routers forget a silent path after 30 s or more. */
const NODE_PING_MS = 12_000;
const REQUEST_LIMITS = { all: 512, perHost: 128 };
/** The library would keep a timer for each request that asks for a late answer. */
export const PING_DELAY_MS_MAX = 1;
const LOOPBACK = /^(127\.[\d.]+|localhost)$/;

export interface DhtCaller extends DhtStream {
  /** The caller's IP address. */
  readonly from: string;
}

export class DhtNode {
  private readonly dht: HyperDht;
  /** By the hash of their keys, in hex. */
  private readonly announcements = new Map<string, DhtAnnouncement>();
  /** By their keys, in hex. */
  private readonly attempts = new Map<string, DialAttempt>();
  private readonly mapping: PortMapping | null;

  constructor(private readonly access: DhtAccess) {
    const node = DhtAccess.privateNodeOf(access);
    const isLocal = node !== null && LOOPBACK.test(node.host);
    this.dht = new HyperDht({
      bootstrap: node === null ? HyperDht.BOOTSTRAP : [`${node.host}:${node.port}`],
      host: isLocal ? '127.0.0.1' : '0.0.0.0',
      // Otherwise the device would store and route for strangers after twenty minutes.
      ephemeral: true,
      // The library would keep the result of its one test even after a move to another network.
      quickFirewall: false,
      maxPingDelay: PING_DELAY_MS_MAX,
      connectionKeepAlive: KEEP_ALIVE_MS,
    });
    const checkAll = (): void => this.announcements.forEach((each) => each.checkSoon());
    this.mapping = access.mayMapPort && !isLocal ? new PortMapping(checkAll) : null;
    this.limitRequests();
    this.limitPings();
  }

  /** Callers whose key `admits` refuses get no answer at all. */
  async listen(
    keyPair: KeyPair,
    admits: (callerKey: Buffer) => boolean,
    accept: (caller: DhtCaller) => void,
  ): Promise<DhtListener> {
    const { dht, announcements } = this;
    const target = HyperDht.hash(keyPair.publicKey).toString('hex');
    if (announcements.has(target)) {
      throw new WnError(
        'busy',
        'another copy of this workspace listens in the DHT for this device',
      );
    }
    const server = dht.createServer({ firewall: (key) => !admits(key) }, (secret) =>
      accept({ ...streamOf(secret), from: secret.rawStream.remoteHost }),
    );
    const announcement = new DhtAnnouncement(dht, server, keyPair, (host) => this.publicPort(host));
    announcements.set(target, announcement);
    await announcement.start();
    return {
      problem: () => (announcement.isAnnounced ? null : silentDhtError(this.access.name)),
      networkChanged: () => announcement.checkSoon(),
      async close() {
        announcements.delete(target);
        await waitAtMost(nodeClock, LEAVE_MS, announcement.close());
      },
    };
  }

  /**
   * Dials of one key share an attempt, which goes on if they give up. The listener would continue an
   * abandoned punch through random ports, and refuse the next one for almost a minute.
   */
  async dial(key: Buffer, keyPair: KeyPair, signal?: AbortSignal): Promise<DhtStream> {
    const { name } = this.access;
    const isGivenUp = (): boolean => signal?.aborted === true;
    while (!isGivenUp()) {
      const attempt = this.attemptFor(key, keyPair);
      await waitAtMost(nodeClock, Infinity, attempt.ended, signal);
      if (isGivenUp()) break;
      const secret = attempt.take();
      if (secret !== null) return streamOf(secret);
      if (attempt.hasSucceeded) continue;
      const hasNodes = this.dht.toArray({ limit: 1 }).length > 0;
      throw hasNodes ? dialError(name, attempt.errorCode) : silentDhtError(name);
    }
    throw dialError(name, 'PEER_NOT_FOUND');
  }

  async destroy(): Promise<void> {
    for (const attempt of this.attempts.values()) attempt.stop();
    await Promise.all([this.mapping?.close(), this.dht.destroy({ force: true })]);
  }

  private attemptFor(key: Buffer, keyPair: KeyPair): DialAttempt {
    const id = key.toString('hex');
    const running = this.attempts.get(id);
    if (running !== undefined) return running;
    const attempt = new DialAttempt(this.dht, key, keyPair);
    this.attempts.set(id, attempt);
    void attempt.ended.then(() => {
      this.attempts.delete(id);
      // After the dials that still wait have had their turn to take the stream.
      setImmediate(() => attempt.stop());
    });
    return attempt;
  }

  private publicPort(host: string): number {
    const port = this.dht.localAddress()?.port ?? 0;
    return this.mapping?.publicPort(host, port) ?? port;
  }

  /**
   * For each key, the library pings three nodes every 3 s, which is a third of the idle traffic. One
   * ping in `NODE_PING_MS` is enough to keep the router open for a node, so it answers for the others.
   */
  private limitPings(): void {
    const { dht } = this;
    const ping = dht.ping.bind(dht);
    const recent = new Map<string, Promise<unknown>>();
    let sinceMs = -Infinity;
    dht.ping = (to, options) => {
      // Other pings test a path: they name a socket, or go to a device, which has no id.
      if (options !== undefined || !('id' in to)) return ping(to, options);
      const nowMs = nodeClock.monotonicMs();
      if (nowMs - sinceMs >= NODE_PING_MS) {
        recent.clear();
        sinceMs = nowMs;
      }
      const node = `${to.host}:${to.port}`;
      const answer = recent.getOrInsertComputed(node, () => ping(to));
      // A failure makes the library announce again and ping at once, so it mustn't be repeated.
      answer.catch(() => recent.delete(node));
      return answer;
    };
  }

  /** Drops requests for other keys than ours, which the library would pass on for anybody. */
  private limitRequests(): void {
    const { dht } = this;
    const limit = new RequestLimit(nodeClock, REQUEST_LIMITS);
    const handle = dht.onrequest.bind(dht);
    dht.onrequest = (request: Request): boolean => {
      const isOurs = this.announcements.has(request.target?.toString('hex') ?? '');
      // True keeps the library from answering that it doesn't know the request.
      return isOurs && limit.admit(request.from.host) ? handle(request) : true;
    };
  }
}

function streamOf(secret: SecretStream): DhtStream {
  return { stream: new SecretDuplex(secret), handshakeHash: secret.handshakeHash };
}
