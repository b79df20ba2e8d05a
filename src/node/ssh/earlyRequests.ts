/**
 * Sends the whole login in one flight after the key exchange. `ssh2` would wait for five answers in
 * turn: to the service request, the offered key, the signature, the channel and the subsystem. Every
 * version of `wn` gives the same answers, and handles the packets in order.
 *
 * `ssh2` has no option for this, so this file calls its protocol object, and `package.json` pins its
 * version.
 */
import type { Duplex } from 'node:stream';
import type { Client, ParsedKey } from 'ssh2';

/** The answer of an `ssh2` server to the first request for a channel. */
const FIRST_CHANNEL = { recipient: 0, sender: 0, window: 2 * 1024 * 1024, packetSize: 32 * 1024 };

interface SshProtocol {
  authPK(
    user: string,
    key: ParsedKey,
    sign: (data: Buffer, done: (signature: Buffer) => void) => void,
  ): void;
  readonly _handlers: {
    CHANNEL_OPEN_CONFIRMATION(protocol: SshProtocol, channel: typeof FIRST_CHANNEL): void;
    CHANNEL_SUCCESS(protocol: SshProtocol, recipient: number): void;
  };
}

/**
 * Call this once the server has proven its key. The stream can be written at once. The client ignores
 * the real answers later, and a server that refuses the login ends the connection.
 */
export function openSubsystemAtOnce(
  client: Client,
  user: string,
  key: ParsedKey,
  subsystem: string,
): Promise<Duplex> {
  const { _protocol: protocol } = client as unknown as { readonly _protocol: SshProtocol };
  return new Promise((resolve, reject) => {
    protocol.authPK(user, key, (data, done) => done(key.sign(data)));
    client.subsys(subsystem, (error, stream) => (error ? reject(error) : resolve(stream)));
    protocol._handlers.CHANNEL_OPEN_CONFIRMATION(protocol, FIRST_CHANNEL);
    protocol._handlers.CHANNEL_SUCCESS(protocol, FIRST_CHANNEL.recipient);
  });
}
