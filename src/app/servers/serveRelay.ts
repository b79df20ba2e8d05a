/**
 * `wn serve --relay`: answers callers through a relay. Reconnects if the connection to the relay is
 * lost.
 */
import { toHex } from '../../core/bytes.js';
import type { Signer } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import {
  RELAY_IDLE_MS,
  RELAY_SESSIONS_PER_LISTENER_MAX,
  SERVE_DRAIN_MS,
} from '../../core/limits.js';
import { backOffMs, every, sleep, waitAtMost, type BackOff } from '../../core/retry.js';
import type { RelaySocket } from '../../node/relay/relaySocket.js';
import { acceptSshChannel } from '../../node/ssh/secureSsh.js';
import { wrapTlsPsk } from '../../node/relay/tlsPsk.js';
import { readConfig } from '../../repo/config/configFiles.js';
import {
  joinPipe,
  registerAsListener,
  waitForIncomingCall,
  pingRelay,
} from '../../sync/relay/client.js';
import { listenerKey, relayHandshakeKey } from '../../sync/relay/proof.js';
import type { RelayLocation } from '../../node/relay/relaySocket.js';
import {
  parseRelayLocation,
  showRelayAddress,
  showRelayLocation,
} from '../remotes/connect/address.js';
import type { Context } from '../workspace/context.js';
import { greetRelay, openRelayPipe } from '../remotes/connect/dialRelay.js';
import { logDebug } from '../workspace/debugLog.js';
import { deviceKey, createDiskPorts } from '../workspace/repository.js';
import { createCopyHost } from './serve.js';

/**
 * Interval of a listener's pings, well below the time after which the relay drops idle listeners.
 */
const RELAY_PING_MS = 40_000;

const RELAY_BACK_OFF: BackOff = { firstMs: 500, maxMs: 60_000 };

/** Throws `unreachable` if the first connection to the relay fails. Retries later ones. */
export async function serveRelayed(
  context: Context,
  folder: string | undefined,
  relay: string,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const place = parseRelayLocation(relay);
  const host = createCopyHost(context, folder);
  const { workspace } = await readConfig(createDiskPorts(context, host.location).storage);
  const { seed, publicKey } = await deviceKey(context);
  const device = toHex(publicKey);
  const key = listenerKey(device, workspace);
  const running = new Set<Promise<void>>();
  const answerCall = async (token: Uint8Array): Promise<void> => {
    const pipe = await openRelayPipe(context.network, place, ({ connection }) =>
      joinPipe(connection, token),
    );
    const stream = await wrapTlsPsk(pipe, relayHandshakeKey(device, workspace), false);
    const error = await host.answer(await acceptSshChannel(stream, { seed }), 'the relay');
    if (error !== null) throw error;
  };
  // Callers that disconnect or fail to authenticate aren't worth a report.
  const track = (started: Promise<void>): void => {
    const work = started.catch((error: unknown) => {
      if (!(error instanceof WnError) || error.code !== 'unreachable') host.onError(error);
    });
    running.add(work);
    void work.then(() => running.delete(work));
  };
  const onOffer = (token: Uint8Array): void => {
    if (running.size < RELAY_SESSIONS_PER_LISTENER_MAX) track(answerCall(token));
  };
  const first = await register(context, place, key);
  await host.collectMail(place);
  await ready(showRelayAddress({ kind: 'relay', ...place, device, workspace }));
  await stayRegistered(context, first, onOffer, async () => {
    const connection = await register(context, place, key);
    // While this copy was disconnected, others left mail instead of calling.
    track(host.collectMail(place));
    return connection;
  });
  const { clock } = context;
  if (running.size > 0) await waitAtMost(clock, SERVE_DRAIN_MS, Promise.all(running));
}

async function register(context: Context, place: RelayLocation, key: Signer): Promise<RelaySocket> {
  logDebug(context, 'connection', () => `registering at the relay ${showRelayLocation(place)}`);
  const greeted = await greetRelay(context.network, place);
  const { connection } = greeted;
  try {
    await registerAsListener(greeted, key);
    connection.readTimeoutMs = RELAY_IDLE_MS;
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** Receives calls until the command is interrupted. */
async function stayRegistered(
  context: Context,
  first: RelaySocket,
  onOffer: (token: Uint8Array) => void,
  registerAgain: () => Promise<RelaySocket>,
): Promise<void> {
  const { signal } = context.interruption;
  let connection: RelaySocket | null = first;
  let failures = 0;
  while (!signal.aborted) {
    let fault: WnError | null = null;
    try {
      connection ??= await registerAgain();
      const sinceMs = context.clock.monotonicMs();
      await receiveOffers(context, connection, onOffer).finally(() => {
        // Two copies that displace each other at the relay must slow down, not reconnect at once
        // for ever.
        const stayedMs = context.clock.monotonicMs() - sinceMs;
        if (stayedMs > 4 * backOffMs(RELAY_BACK_OFF, failures + 1, null)) failures = 0;
      });
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      if (signal.aborted) return;
      fault = error;
    }
    connection = null;
    const retryMs = Math.round(backOffMs(RELAY_BACK_OFF, ++failures, context.rng));
    if (fault !== null)
      await context.stderr.write(`${fault.message}; trying again in ${retryMs} ms\n`);
    await sleep(context.clock, retryMs, signal);
  }
}

/** Ends when the connection fails or the command is interrupted. */
async function receiveOffers(
  { clock, interruption: { signal } }: Context,
  connection: RelaySocket,
  onOffer: (token: Uint8Array) => void,
): Promise<void> {
  const stop = (): void => connection.close();
  signal.addEventListener('abort', stop);
  const endPings = every(clock, RELAY_PING_MS, () => pingRelay(connection));
  try {
    while (!signal.aborted) onOffer(await waitForIncomingCall(connection));
  } finally {
    endPings();
    signal.removeEventListener('abort', stop);
    connection.close();
  }
}
