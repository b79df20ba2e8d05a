/** Serves a workspace: one session over standard input and output, or all callers on a port. */
import { resolve } from 'node:path';
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import {
  ANCHOR_REFUSAL_LINES_PER_SECOND,
  LOG_TEXT_CHARS_MAX,
  SERVE_DRAIN_MS,
} from '../../core/limits.js';
import { FramedChannel } from '../../node/net/framing.js';
import { EVERYWHERE, isIpv6 } from '../../node/net/listen.js';
import type { ListenOptions } from '../../node/net/tcp.js';
import { readConfig } from '../../repo/config/settings.js';
import { TokenBucket } from '../../sync/tokenBucket.js';
import { showWnAddress } from '../remotes/connect/address.js';
import type { Context } from '../workspace/context.js';
import { findRepository, repositoryAt, type Location } from '../workspace/location.js';
import { deviceKey, portsOf } from '../workspace/repository.js';
import { WorkspaceServer } from './workspaceServer.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';

/** Throws the error that ended the session. */
export async function serveStdio(context: Context, folder: string | undefined): Promise<void> {
  const served = servedAt(context, locationOf(context, folder));
  const duplex = { readable: process.stdin, writable: process.stdout };
  const error = await served.answer(new FramedChannel(duplex, { peer: null }));
  process.stdin.destroy();
  if (error !== null) throw error;
}

export function servedAt(context: Context, location: Location): WorkspaceServer {
  return new WorkspaceServer(context, location, teller(context));
}

/** Answers callers until it is interrupted. `ready` receives the address for them. */
export async function serveListen(
  context: Context,
  folder: string | undefined,
  listen: string,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const location = locationOf(context, folder);
  const { workspace } = await readConfig(portsOf(context, location).storage);
  const { seed, publicKey } = await deviceKey(context);
  const served = servedAt(context, location);
  const listener = await context.network.listen({
    place: placeOf(listen),
    seed,
    ...answering(served, teller(context)),
  });
  await ready(
    showWnAddress({ kind: 'wn', ...listener.place, device: toHex(publicKey), workspace }),
  );
  await untilStopped(context);
  await listener.close(SERVE_DRAIN_MS);
}

export async function untilStopped({ interruption: { signal } }: Context): Promise<void> {
  if (signal.aborted) return;
  await new Promise((stop) => signal.addEventListener('abort', stop, { once: true }));
}

type Tell = (error: unknown) => void;

/**
 * Writes errors to standard error. Limits the lines per second, so that callers can't fill the
 * disk.
 */
export function teller({ stderr, clock }: Context): Tell {
  const lines = new TokenBucket(clock, {
    perSecond: ANCHOR_REFUSAL_LINES_PER_SECOND,
    burst: 2 * ANCHOR_REFUSAL_LINES_PER_SECOND,
  });
  return (error) => {
    if (!lines.tryTake(1)) return;
    const text = error instanceof WnError ? error.message : String(error);
    stderr.write(`${escapeTerminal(text.slice(0, LOG_TEXT_CHARS_MAX))}\n`).catch(() => undefined);
  };
}

/** Serves all callers, and reports refused ones with the reason. */
export function answering(
  served: WorkspaceServer,
  tell: Tell,
): Pick<ListenOptions, 'serve' | 'failed' | 'refused'> {
  const refused = (from: string, why: string): void => tell(`refused ${from}: ${why}`);
  return {
    async serve(channel, from) {
      const error = await served.answer(channel);
      if (error !== null) refused(from, error.message);
    },
    failed: tell,
    refused,
  };
}

export function locationOf(context: Context, folder: string | undefined): Location {
  if (folder === undefined) return findRepository(context.cwd, context.env);
  const location = repositoryAt(resolve(context.cwd, folder));
  if (location !== null) return location;
  throw new WnError('no_repository', `no wn repository at ${folder}`, {
    hint: 'correct the path in the address: wn remote add NAME ADDRESS',
  });
}

/** Parses `HOST:PORT`. Without a host, it means every address of the machine. Throws `usage`. */
export function placeOf(listen: string): { readonly host: string; readonly port: number } {
  const [, bracketed, plain = '', port] = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(listen) ?? [];
  const host = bracketed ?? plain;
  const good = bracketed === undefined ? !host.startsWith('-') : isIpv6(bracketed);
  if (port !== undefined && Number(port) < 65_536 && good) {
    return { host: host === '' ? EVERYWHERE : host, port: Number(port) };
  }
  throw new WnError('usage', `not an address to listen on: ${listen}`, {
    hint: 'give HOST:PORT, as 127.0.0.1:5000, or :5000 for every address of this machine',
  });
}
