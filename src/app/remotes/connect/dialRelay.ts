/**
 * Connects to a device through a relay. Inside the relay's pipe is an encrypted channel between the
 * two devices.
 */
import type { Signer } from '../../../core/model/crypto.js';
import { assert, hasReason } from '../../../core/errors.js';
import {
  SSH_HANDSHAKE_TIMEOUT_MS,
  RELAY_ANSWER_MS,
  RELAY_GREETING_MS,
} from '../../../core/limits.js';
import type { Connection } from '../../../node/net/connection.js';
import type { Network } from '../../../node/world/network.js';
import type { RelayLocation, RelaySocket } from '../../../node/relay/relaySocket.js';
import { startSshClientConnection } from '../../../node/ssh/secureSsh.js';
import type { DialOptions } from '../../../node/net/tcp.js';
import { wrapTlsPsk } from '../../../node/relay/tlsPsk.js';
import type { Config } from '../../../repo/config/api.js';
import {
  startRelayProtocol,
  isNotARelayError,
  callListener,
  relayRefusedError,
  type GreetedConnection,
} from '../../../sync/relay/client.js';
import {
  callerKey,
  listenerKey,
  listenerName,
  relayHandshakeKey,
} from '../../../sync/relay/proof.js';
import { showRelayLocation, type RelayAddress } from './address.js';
import type { Context } from '../../workspace/context.js';
import { deviceKey } from '../../workspace/repository.js';

/** Throws `unreachable`. `isDeviceUnavailableError` tells if the cause is an absent device. */
export async function dialThroughRelay(
  context: Context,
  config: Config | null,
  address: RelayAddress,
  dialOptions?: DialOptions,
): Promise<Connection> {
  const { seed } = await deviceKey(context);
  const workspace = address.workspace ?? config?.workspace;
  assert(
    workspace !== undefined,
    `neither the address at ${address.host} nor a configuration names the workspace`,
  );
  // A relay limits the sessions of a key, and `wn up` keeps some open for each workspace.
  const caller = callerKey(seed, `${showRelayLocation(address)}/${workspace}`);
  const name = listenerName(listenerKey(address.device, workspace).publicKey);
  const call = (greeted: GreetedConnection<RelaySocket>) => pair(greeted, caller, name);
  const { stream: pipe } = await talkToRelay(context.network, address, call, dialOptions);
  const stream = await wrapTlsPsk(pipe, relayHandshakeKey(address.device, workspace), true);
  return startSshClientConnection(stream, { seed, expected: address.device });
}

/**
 * Asks the relay to connect this caller to a device. Treats a device that doesn't answer as
 * offline, even if the relay believes it is connected. The device then gets its changes by mailbox.
 */
async function pair(
  greeted: GreetedConnection<RelaySocket>,
  caller: Signer,
  name: string,
): Promise<void> {
  greeted.connection.readTimeoutMs = SSH_HANDSHAKE_TIMEOUT_MS;
  await callListener(greeted, caller, name).catch((error: unknown) => {
    const silent = hasReason(error, 'no_answer');
    throw silent ? relayRefusedError('the device does not answer', 'unavailable') : error;
  });
}

/**
 * Connects to a relay and checks its greeting. If something else answers a plain connection, tries
 * a WebSocket: a proxy in between may only let HTTP through. Throws `unreachable`.
 */
export async function greetRelay(
  network: Network,
  location: RelayLocation,
  dialOptions?: DialOptions,
): Promise<GreetedConnection<RelaySocket>> {
  try {
    return await greeted(await network.dialRelay(location, dialOptions), dialOptions);
  } catch (error) {
    if (location.webSocket || !isNotARelayError(error)) throw error;
    return await network
      .dialRelay({ ...location, webSocket: true }, dialOptions)
      .then((connection) => greeted(connection, dialOptions))
      .catch((again: unknown) => {
        throw isNotARelayError(again) ? error : again;
      });
  }
}

async function greeted(
  connection: RelaySocket,
  { connectMs = RELAY_GREETING_MS }: DialOptions = {},
): Promise<GreetedConnection<RelaySocket>> {
  try {
    connection.readTimeoutMs = connectMs;
    const channel = await startRelayProtocol(connection);
    connection.readTimeoutMs = RELAY_ANSWER_MS;
    return { connection, channel };
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** Connects to a relay, and returns the connection once `talk` has set it up. */
export async function talkToRelay(
  network: Network,
  location: RelayLocation,
  talk: (greeted: GreetedConnection<RelaySocket>) => Promise<void>,
  dialOptions?: DialOptions,
): Promise<RelaySocket> {
  const greeted = await greetRelay(network, location, dialOptions);
  try {
    await talk(greeted);
    return greeted.connection;
  } catch (error) {
    greeted.connection.close();
    throw error;
  }
}
