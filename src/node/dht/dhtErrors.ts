/** Says in plain words why the DHT gave no connection. */
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';

export const USE_A_RELAY = say`to use a relay, run on each device: ${elsewhere(wn('config', ['discovery.relay', 'wn+relay://HOST:PORT']))}`;

export function silentDhtError(dhtName: string): WnError {
  const message = `${dhtName} doesn’t answer: this device is offline, or its network blocks UDP`;
  return new WnError('unreachable', message, { hint: USE_A_RELAY, details: { reason: 'no_dht' } });
}

/** `code` is that of the library's error, or undefined if the time was over. */
export function dialError(dhtName: string, code: string | undefined): WnError {
  switch (code) {
    case 'PEER_NOT_FOUND':
    case 'PEER_CONNECTION_FAILED':
      return unreachable(
        'not_found',
        `no answer through ${dhtName}`,
        'is the other device on, and does it use the same DHT?',
      );
    case 'HOLEPUNCH_DOUBLE_RANDOMIZED_NATS':
      return unreachable(
        'no_path',
        'it is online, but both routers choose random ports, which prevents a direct connection',
        say`turn on UPnP or NAT-PMP at one of the routers; ${USE_A_RELAY}`,
      );
    default:
      return unreachable(
        'no_path',
        'it is online, but the routers let no direct connection through',
        say`the next try may succeed; ${USE_A_RELAY}`,
      );
  }
}

function unreachable(reason: string, message: string, remedy: UserText): WnError {
  return new WnError('unreachable', message, {
    safe: 'nothing was exchanged',
    hint: remedy,
    details: { reason },
  });
}
