/** A socket in the file system. Its permissions let only this user's programs in. */
import { lstatSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { WnError } from '../../core/errors.js';
import type { SecureChannel } from '../../core/ports.js';
import { errnoOf } from '../disk/faults.js';
import { FramedChannel } from './framing.js';
import { tryToListen } from './listen.js';
import { describeSocketError } from './tcp.js';
import { SYSTEM } from '../system/current.js';

/** Connects to the local socket at `path`. Throws `unreachable`. */
export async function dialLocal(path: string): Promise<SecureChannel> {
  const why = SYSTEM.files.whyNoSocket(path);
  if (why !== null) throw new WnError('unreachable', `${path} can’t be a socket: ${why}`);
  try {
    return channelOver(await open(path));
  } catch (error) {
    throw new WnError('unreachable', `nothing answers at ${path}: ${describeSocketError(error)}`);
  }
}

/** Returns a function that stops listening. Throws `usage` if it can't listen there. */
export async function listenLocal(
  path: string,
  serve: (channel: SecureChannel) => void,
): Promise<() => void> {
  const why = SYSTEM.files.whyNoSocket(path);
  if (why !== null) {
    throw new WnError('usage', `can’t listen at ${path}: ${why}`, {
      safe: 'nothing is served',
      hint: 'give another path',
    });
  }
  // Removes a stale socket that a killed process left. A regular file also refuses connections, so
  // the type is checked first.
  const fault = await open(path).then((socket) => socket.destroy() && null, errnoOf);
  if (fault === 'ECONNREFUSED' && lstatSync(path).isSocket()) rmSync(path);
  const server = createServer((socket) => serve(channelOver(socket)));
  const cause = await tryToListen(server, { path });
  if (cause === null) return () => server.close();
  throw new WnError('usage', `can’t listen at ${path}: ${describeSocketError(cause)}`, {
    safe: 'nothing is served',
    hint: 'give a path in a folder of yours that is free',
    cause,
  });
}

function open(path: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path }, () => resolve(socket));
    socket.once('error', reject);
  });
}

function channelOver(socket: Socket): FramedChannel {
  const dispose = (): Promise<void> => Promise.resolve(void socket.destroy());
  return new FramedChannel({ readable: socket, writable: socket }, { peer: null, dispose });
}
