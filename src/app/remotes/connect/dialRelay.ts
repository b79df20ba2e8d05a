/**
 * Connects to a device through a relay. Inside the relay's pipe is an encrypted channel between the
 * two devices.
 */
import type { Duplex } from 'node:stream';
import type { Signer } from '../../../core/model/crypto.js';
import { assert, WnError } from '../../../core/errors.js';
import { LOGIN_MS, RELAY_ANSWER_MS, RELAY_GREETING_MS } from '../../../core/limits.js';
import type { Connection } from '../../../node/net/connection.js';
import type { Network } from '../../../node/world/network.js';
import type { RelayPlace, SocketLine } from '../../../node/relay/relayLine.js';
import { secureLine } from '../../../node/ssh/secureSsh.js';
import type { DialOptions } from '../../../node/net/tcp.js';
import { wrapTlsPsk } from '../../../node/relay/tlsPsk.js';
import type { Config } from '../../../repo/config/settings.js';
import { greet, isNoRelay, reach, refused, type GreetedLine } from '../../../sync/relay/client.js';
import { callerKey, listenerKey, listenerName, veilKey } from '../../../sync/relay/proof.js';
import { showRelayPlace, type RelayAddress } from './address.js';
import type { Context } from '../../workspace/context.js';
import { deviceKey } from '../../workspace/repository.js';

/** Throws `unreachable`. `isUnavailable` tells if the cause is an absent device. */
export async function dialThroughRelay(
  context: Context,
  config: Config | null,
  address: RelayAddress,
  patience?: DialOptions,
): Promise<Connection> {
  const { seed } = await deviceKey(context);
  const workspace = address.workspace ?? config?.workspace;
  assert(workspace !== undefined, 'a call through a relay for no workspace');
  const caller = callerKey(seed, showRelayPlace(address));
  const name = listenerName(listenerKey(address.device, workspace).publicKey);
  const pipe = await overRelay(
    context.network,
    address,
    (greeted) => pair(greeted, caller, name),
    patience,
  );
  const stream = await wrapTlsPsk(pipe, veilKey(address.device, workspace), true);
  return secureLine(stream, { seed, expected: address.device });
}

/**
 * Treats a device that doesn't answer as absent, even if the relay believes it is connected. The
 * device then gets its changes by mailbox.
 */
async function pair(greeted: GreetedLine<SocketLine>, caller: Signer, name: string): Promise<void> {
  greeted.line.patienceMs = LOGIN_MS;
  await reach(greeted, caller, name).catch((error: unknown) => {
    const silent = error instanceof WnError && error.details['reason'] === 'no_answer';
    throw silent ? refused('the device does not answer', 'unavailable') : error;
  });
}

/**
 * Connects to a relay and checks its greeting. If something else answers a plain connection, tries
 * a WebSocket: a proxy in between may only let HTTP through. Throws `unreachable`.
 */
export async function greetRelay(
  network: Network,
  place: RelayPlace,
  patience?: DialOptions,
): Promise<GreetedLine<SocketLine>> {
  try {
    return await greeted(await network.dialRelay(place, patience), patience);
  } catch (error) {
    if (place.webSocket || !isNoRelay(error)) throw error;
    return await network
      .dialRelay({ ...place, webSocket: true }, patience)
      .then((line) => greeted(line, patience))
      .catch((again: unknown) => {
        throw isNoRelay(again) ? error : again;
      });
  }
}

async function greeted(
  line: SocketLine,
  { connectMs = RELAY_GREETING_MS }: DialOptions = {},
): Promise<GreetedLine<SocketLine>> {
  try {
    line.patienceMs = connectMs;
    const channel = await greet(line);
    line.patienceMs = RELAY_ANSWER_MS;
    return { line, channel };
  } catch (error) {
    line.close();
    throw error;
  }
}

/** Connects to a relay and returns the pipe that `talk` has set up. */
export async function overRelay(
  network: Network,
  place: RelayPlace,
  talk: (greeted: GreetedLine<SocketLine>) => Promise<void>,
  patience?: DialOptions,
): Promise<Duplex> {
  const greeted = await greetRelay(network, place, patience);
  try {
    await talk(greeted);
    return greeted.line.stream;
  } catch (error) {
    greeted.line.close();
    throw error;
  }
}
