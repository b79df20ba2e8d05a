/**
 * Implements the port `Dht` on one node for each process. Devices prove their keys by SSH inside the
 * DHT's streams, as they do over TCP.
 */
import type { Duplex } from 'node:stream';
import { onAbort } from '../../core/listeners.js';
import { signerFromSeed } from '../../core/model/crypto.js';
import { waitAtMost } from '../../core/retry.js';
import { beforeExit } from '../beforeExit.js';
import { nodeClock } from '../clock.js';
import { nodeRng } from '../rng.js';
import { AcceptedCallers } from '../net/acceptedCallers.js';
import { DEFAULT_CONNECTION_LIMITS, type ConnectionLimits } from '../net/connectionTable.js';
import { acceptSshChannel, startSshClientConnection } from '../ssh/secureSsh.js';
import type { DhtAccess } from './access.js';
import type { Dht, DhtListener, DhtListenOptions, DhtStream } from './dht.js';
import { DhtNode } from './dhtNode.js';
import { callingKeyPair, keyPairOf, listeningKeyOf, listeningKeyPair } from './keys.js';
import { RequestLimit } from './requestLimit.js';

/** Anybody may call at a meeting place, and each call costs a socket until its punch has ended. */
const MEETING_CALLS = { all: 32, perHost: 32 };
/** The node limits the rate of each host's calls, so a whole office never arrives at once. */
const STRANGERS_PER_HOST_MAX = 64;
const MEETING_STREAMS_MAX = 16;
/** The time for the peer to confirm the end of a stream, when this process exits. */
const HANG_UP_MS = 500;

/** Counts the users of a node: each `Dht` until its release, and each stream until it closes. */
class SharedNode {
  readonly node: DhtNode;
  private users = 0;

  constructor(private readonly access: DhtAccess) {
    this.node = new DhtNode(access);
  }

  /** Returns the function that ends this use. */
  use(): () => Promise<void> {
    this.users += 1;
    let isUsed = true;
    return async () => {
      if (!isUsed) return;
      isUsed = false;
      if (--this.users > 0) return;
      NODES.delete(this.access.id);
      await this.node.destroy();
    };
  }

  keepWhileOpen(stream: Duplex): void {
    const release = this.use();
    const closed = new Promise((resolve) => stream.once('close', resolve));
    const forget = beforeExit(async () => {
      stream.end();
      await waitAtMost(nodeClock, HANG_UP_MS, closed);
    });
    void closed.then(forget).then(release);
  }
}

const NODES = new Map<string, SharedNode>();

export function useSharedNode(access: DhtAccess): Dht {
  const shared = NODES.getOrInsertComputed(access.id, () => new SharedNode(access));
  const { node } = shared;
  const dial: DhtNode['dial'] = async (...args) => {
    const release = shared.use();
    try {
      const opened = await node.dial(...args);
      shared.keepWhileOpen(opened.stream);
      return opened;
    } finally {
      await release();
    }
  };
  return {
    release: shared.use(),
    listen: (options) => listenAsDevice(shared, options),
    async dial(target, seed, signal) {
      const { stream } = await dial(listeningKeyOf(target), callingKeyPair(target), signal);
      const forget = onAbort(signal, () => stream.destroy());
      return startSshClientConnection(stream, { seed, expected: target.device }).finally(forget);
    },
    listenAtMeetingPlace: (place, accept) => listenAtMeetingPlace(shared, place, accept),
    dialMeetingPlace: (place, signal) =>
      dial(keyPairOf(place).publicKey, keyPairOf(nodeRng.bytes(32)), signal),
  };
}

async function listenAsDevice(shared: SharedNode, options: DhtListenOptions): Promise<DhtListener> {
  const { seed, workspace } = options;
  const own = { device: signerFromSeed(seed).publicKey, workspace };
  const { publicKey: callerKey } = callingKeyPair(own);
  const bounds = (): ConnectionLimits => {
    const limits = options.bounds?.() ?? DEFAULT_CONNECTION_LIMITS;
    return { ...limits, perAddress: Math.min(limits.perAddress, STRANGERS_PER_HOST_MAX) };
  };
  const callers = new AcceptedCallers({ ...options, bounds, sendsNotices: true }, (stream) =>
    acceptSshChannel(stream, { seed }),
  );
  const listener = await shared.node.listen(
    listeningKeyPair(own, seed),
    (key) => key.equals(callerKey),
    ({ stream, from }) => {
      shared.keepWhileOpen(stream);
      callers.accept(stream, from);
    },
  );
  return {
    ...listener,
    async close(drainMs = 0) {
      await Promise.all([listener.close(), callers.close(drainMs)]);
    },
  };
}

function listenAtMeetingPlace(
  shared: SharedNode,
  place: Uint8Array,
  accept: (caller: DhtStream) => void,
): Promise<DhtListener> {
  const calls = new RequestLimit(nodeClock, MEETING_CALLS);
  let open = 0;
  return shared.node.listen(
    keyPairOf(place),
    () => calls.admit(''),
    (caller) => {
      if (open >= MEETING_STREAMS_MAX) return void caller.stream.destroy();
      open += 1;
      caller.stream.once('close', () => (open -= 1));
      shared.keepWhileOpen(caller.stream);
      accept(caller);
    },
  );
}
