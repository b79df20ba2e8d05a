/**
 * The ways in which two devices meet before they know each other: the local network, a relay, and
 * the DHT. Each leads to an ordinary secure channel, with one-time keys at both ends. The meeting
 * place stands in for the device and the workspace, so no way learns either.
 */
import { fromHex } from '../../core/bytes.js';
import { WnError, rethrowIfBug, hasReason } from '../../core/errors.js';
import type { SecureChannel } from '../../core/ports.js';
import { isTransient, retry } from '../../core/retry.js';
import type { DhtAccess } from '../../node/dht/access.js';
import type { DhtStream } from '../../node/dht/dht.js';
import { ALL_INTERFACES_HOST } from '../../node/net/listen.js';
import type { RelayLocation } from '../../node/relay/relaySocket.js';
import { wrapTlsPsk } from '../../node/relay/tlsPsk.js';
import { acceptSshChannel, startSshClientChannel } from '../../node/ssh/secureSsh.js';
import { lanHandshakeKey } from '../../sync/lan/announcement.js';
import { searchLan } from '../../sync/lan/browse.js';
import { callListener, isDeviceUnavailableError } from '../../sync/relay/client.js';
import { callerKey, listenerKey, listenerName, relayHandshakeKey } from '../../sync/relay/proof.js';
import { showRelayLocation } from '../remotes/connect/address.js';
import { talkToRelay } from '../remotes/connect/dialRelay.js';
import { RelayListener } from '../remotes/connect/relayListener.js';
import type { Context } from '../workspace/context.js';
import { listenInLan } from '../remotes/connect/lanListener.js';

/** What the inviter gives each way. */
export interface MeetingHost {
  readonly place: string;
  /** The secret of the inviter's one-time key. */
  readonly seed: Uint8Array;
  /** Resolves when the caller has left. Never rejects. */
  readonly answer: (channel: SecureChannel) => Promise<void>;
}

/** What the joiner gives each way. */
export interface MeetingSearch {
  readonly place: string;
  /** Aborted once the search is over. */
  readonly signal: AbortSignal;
  /**
   * Connects by `dial` with a new one-time key, and tries the words there. Resolves when the
   * connection is closed. Rejects if there was no answer.
   */
  readonly visit: (
    dial: (seed: Uint8Array, signal: AbortSignal) => Promise<SecureChannel>,
  ) => Promise<void>;
}

export interface MeetingWay {
  readonly name: 'lan' | 'relay' | 'dht';
  /** For people: "the local network". */
  readonly description: string;
  readonly relay: RelayLocation | null;
  /** Takes callers until the returned function is called. Throws `unreachable`. */
  listen(host: MeetingHost): Promise<() => Promise<void>>;
  /** Visits those who wait at the place. Throws `unreachable` if nobody answers. */
  search(search: MeetingSearch): Promise<void>;
}

const LAN_TIMEOUTS = { connectMs: 2_000, loginMs: 5_000 };
const AGAIN = { firstMs: 500, maxMs: 2_000 };
/** A script may start the joiner just before the inviter has arrived at the relay. */
const RELAY_SEARCH_MS = 4_000;

/** An announcement takes some seconds to spread, and one punch in twenty fails. */
const DHT_SEARCH_MS = 8_000;
const DHT_PUNCHES_MAX = 2;

function nobodyWaitsError(): WnError {
  return new WnError('unreachable', 'nobody waits there', { details: { reason: 'not_found' } });
}

/** Says why a way failed, and names the way unless the error does. */
export function wayFailureText({ name, description }: MeetingWay, error: WnError): string {
  const namesWay = name === 'dht' && hasReason(error, 'no_dht', 'not_found');
  return namesWay ? error.message : `${description}: ${error.message}`;
}

export function meetInLan(context: Context): MeetingWay {
  const { network, clock } = context;
  return {
    name: 'lan',
    description: 'the local network',
    relay: null,
    async listen({ place, seed, answer }) {
      const listener = await listenInLan(context, {
        place: { host: ALL_INTERFACES_HOST, port: 0 },
        seed,
        key: fromHex(place),
        device: place,
        serve: answer,
        failed: () => undefined,
      });
      try {
        await listener.announce();
        return () => listener.close();
      } catch (error) {
        await listener.close();
        throw error;
      }
    },
    async search({ place, signal, visit }) {
      const sharedKey = lanHandshakeKey(fromHex(place), place);
      const visited = new Set<string>();
      let failure: WnError | null = nobodyWaitsError();
      // Anybody can announce the place. So a second search waits for the announcements of others.
      for (const waitsFullTime of [false, true]) {
        const query = { key: fromHex(place), members: [place], wanted: place, waitsFullTime };
        const { neighbours } = await searchLan(await network.lan(), clock, query, signal);
        const endpoints = (neighbours[0]?.endpoints ?? []).filter(({ host, port }) => {
          return visited.size < visited.add(`${host} ${port}`).size;
        });
        const visits = endpoints.map(async (endpoint) => {
          const address = { ...endpoint, device: null };
          const error = await visit(
            async (seed) =>
              (await network.dialLan(address, { seed, sharedKey }, LAN_TIMEOUTS)).channel,
          ).then(() => null, rethrowIfBug);
          if (failure !== null) failure = error;
        });
        await Promise.all(visits);
        if (signal.aborted || visited.size === 0) break;
      }
      if (failure !== null) throw failure;
    },
  };
}

export function meetInDht(context: Context, access: DhtAccess): MeetingWay {
  const { network } = context;
  return {
    name: 'dht',
    description: access.name,
    relay: null,
    async listen({ place, seed, answer }) {
      const accept = ({ stream }: DhtStream): void =>
        void acceptSshChannel(stream, { seed }).then(answer, () => undefined);
      const dht = await network.dht(access);
      try {
        const listener = await dht.listenAtMeetingPlace(fromHex(place), accept);
        const problem = listener.problem();
        if (problem === null) return () => listener.close().finally(() => dht.release());
        await listener.close();
        throw problem;
      } catch (error) {
        await dht.release();
        throw error;
      }
    },
    async search({ place, signal, visit }) {
      const dht = await network.dht(access);
      const dial = async (seed: Uint8Array, signal: AbortSignal): Promise<SecureChannel> => {
        const { stream } = await dht.dialMeetingPlace(fromHex(place), signal);
        return startSshClientChannel(stream, { seed, expected: null });
      };
      const untilMs = context.clock.monotonicMs() + DHT_SEARCH_MS;
      let punches = 0;
      const retryIf = ({ details: { reason } }: WnError): boolean =>
        reason === 'no_path'
          ? ++punches < DHT_PUNCHES_MAX
          : reason === 'not_found' && context.clock.monotonicMs() < untilMs;
      try {
        await retry(context, { backOff: AGAIN, retryIf, signal }, () => visit(dial));
      } catch (error) {
        throw rethrowIfBug(error).details['reason'] === 'not_found' ? nobodyWaitsError() : error;
      } finally {
        await dht.release();
      }
    },
  };
}

export function meetAtRelay(context: Context, relay: RelayLocation): MeetingWay {
  const description = `the relay ${showRelayLocation(relay)}`;
  return {
    name: 'relay',
    description,
    relay,
    async listen({ place, seed, answer }) {
      const names = { relay, device: place, workspace: place };
      const options = { ...names, seed, answer, backOff: AGAIN, onError: rethrowIfBug };
      const listener = new RelayListener(context, options);
      await listener.register();
      listener.start();
      return () => listener.close();
    },
    async search({ place, signal, visit }) {
      const name = listenerName(listenerKey(place, place).publicKey);
      const dial = async (seed: Uint8Array, signal: AbortSignal): Promise<SecureChannel> => {
        const caller = callerKey(seed, description);
        const { stream: pipe } = await talkToRelay(
          context.network,
          relay,
          (greeted) => callListener(greeted, caller, name),
          { signal },
        );
        const stream = await wrapTlsPsk(pipe, relayHandshakeKey(place, place), true);
        return startSshClientChannel(stream, { seed, expected: null });
      };
      const policy = { backOff: AGAIN, retryIf: isTransient, forMs: RELAY_SEARCH_MS, signal };
      await retry(context, policy, () => visit(dial)).catch((error: unknown) => {
        throw isDeviceUnavailableError(error) ? nobodyWaitsError() : error;
      });
    },
  };
}
