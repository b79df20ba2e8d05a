/** What all commands that listen on a port have in common. */
import { WnError } from '../../core/errors.js';
import { ALL_INTERFACES_HOST, isIpv6 } from '../../node/net/listen.js';
import type { HostPort } from '../../node/net/tcp.js';
import type { Context } from '../workspace/context.js';

/** Parses `HOST:PORT`. Without a host, it means every address of the machine. Throws `usage`. */
export function parseListenAddress(text: string): HostPort {
  const [, bracketed, plain = '', port] = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  const isValidHost = bracketed === undefined ? !host.startsWith('-') : isIpv6(bracketed);
  if (port !== undefined && Number(port) < 65_536 && isValidHost) {
    return { host: host === '' ? ALL_INTERFACES_HOST : host, port: Number(port) };
  }
  throw new WnError('usage', `not an address to listen on: ${text}`, {
    hint: 'give HOST:PORT, as 127.0.0.1:5000, or :5000 for every address of this machine',
  });
}

/** Waits until the command is interrupted. */
export async function untilStopped({ interruption: { signal } }: Context): Promise<void> {
  if (signal.aborted) return;
  await new Promise((stop) => signal.addEventListener('abort', stop, { once: true }));
}
