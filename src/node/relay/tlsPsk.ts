/**
 * TLS 1.3 with a pre-shared key (RFC 8446, 4.2.11), below SSH, within a relay's pipe or in a local
 * network. An SSH server shows its host key before anything is encrypted. Here that is a device's
 * key, which neither a relay nor others in the network may learn. SSH proves the peer; the key here
 * only keeps out those who don't know the device and the workspace.
 */
import type { Duplex } from 'node:stream';
import {
  connect,
  createSecureContext,
  TLSSocket,
  type SecureContext,
  type TLSSocketOptions,
} from 'node:tls';
import { WnError } from '../../core/errors.js';
import { SSH_HANDSHAKE_TIMEOUT_MS } from '../../core/limits.js';
import { startAnswerTimer } from '../net/answerTimer.js';

const IDENTITY = 'wn';
const TERMS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;

/**
 * Runs the TLS handshake on `stream`. Both ends pass the same 32-byte `key`, and the client sets
 * `calling`. On failure, closes the stream and throws `unreachable`.
 */
export async function wrapTlsPsk(
  stream: Duplex,
  key: Uint8Array,
  calling: boolean,
  loginMs = SSH_HANDSHAKE_TIMEOUT_MS,
): Promise<Duplex> {
  const secure = calling ? client(stream, key) : server(stream, key);
  const stopTimer = startAnswerTimer(loginMs, () => secure.destroy());
  try {
    await new Promise<void>((resolve, reject) => {
      secure.once('secure', resolve);
      secure.once('error', reject);
      secure.once('close', () => reject(new Error('closed')));
    });
    return secure;
  } catch (cause) {
    stream.destroy();
    throw new WnError('unreachable', 'another program answers there, or none any more', {
      safe: 'nothing was exchanged',
      hint: 'try again, and check the address if it stays so',
      cause,
    });
  } finally {
    stopTimer();
  }
}

function client(stream: Duplex, key: Uint8Array): TLSSocket {
  return connect({
    ...TERMS,
    socket: stream,
    pskCallback: () => ({ psk: key, identity: IDENTITY }),
    // There is no certificate whose name could be checked.
    checkServerIdentity: () => undefined,
  });
}

/** One for all callers. Each would take native memory, which the garbage collector doesn't count. */
let serverContext: SecureContext | undefined;

function server(stream: Duplex, key: Uint8Array): TLSSocket {
  const options: TLSSocketOptions & { pskCallback: (stream: TLSSocket, id: string) => Uint8Array } =
    {
      ...TERMS,
      isServer: true,
      secureContext: (serverContext ??= createSecureContext(TERMS)),
      pskCallback: () => key,
    };
  return new TLSSocket(stream, options);
}
