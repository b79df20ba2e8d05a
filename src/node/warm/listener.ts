/** The socket of the warm process, and the file in the device's home that leads to it. */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { ensureFolder, replaceFileAtomically } from '../disk/durable.js';
import { socketFolder } from '../disk/socketFolder.js';
import { tryToListen } from '../net/listen.js';
import { SYSTEM } from '../system/current.js';
import { ADDRESS_FILE, FRAME, FrameSocket, readAddress, type Welcome } from './protocol.js';

/** Linux keeps 15 bytes of a process's name. */
const CHALLENGE_BYTES = 7;
const SOCKET_PREFIX = 'commands-';

export interface WarmListener {
  /** A private folder on a local disk. */
  readonly folder: string;
  /** False once the address file is gone or names another process, so that no client can call. */
  isListed(): boolean;
  /** Open connections stay. */
  close(): void;
}

export interface ListenerOptions {
  readonly env: Environment;
  readonly home: string;
  /** Gets each client that knows the key, after the `Welcome`. */
  readonly serve: (frames: FrameSocket, welcome: Welcome) => void;
}

const randomText = (bytes: number): string => randomBytes(bytes).toString('hex');

/** Not beside the sockets of logins, on each of which a script may run `ssh -O exit`. That would hang here. */
function ownFolder(env: Environment): string | null {
  const shared = socketFolder(env);
  if (shared === null) return null;
  const folder = join(shared, 'warm');
  return tryOr(null, () => (ensureFolder(folder), folder));
}

/**
 * Null if there is no place for a socket. Of two processes that start at once, the later one replaces
 * the address file. A lock would keep the home's drive from being unmounted.
 */
export async function listenForClients(options: ListenerOptions): Promise<WarmListener | null> {
  const { env, home, serve } = options;
  const { pipeFolder, showsRights } = SYSTEM.programs;
  const folder = pipeFolder === null ? ownFolder(env) : join(home, dirname(ADDRESS_FILE));
  if (folder === null) return null;
  const socket = join(pipeFolder ?? folder, `${SOCKET_PREFIX}${randomText(8)}`);
  const address = { socket, key: randomText(16), answer: randomText(16) };
  const server = createServer((connection) => {
    const frames = new FrameSocket({
      listen: (received, closed) =>
        void connection
          .on('data', received)
          .on('close', closed)
          .on('error', () => undefined),
      write: (bytes) => void connection.write(bytes),
      destroy: () => connection.destroySoon(),
    });
    void frames.next().then((first) => {
      if (first?.kind !== FRAME.key || String(first.bytes) !== address.key) return frames.destroy();
      const challenge = showsRights ? randomText(CHALLENGE_BYTES) : null;
      const welcome = { answer: address.answer, challenge, pid: process.pid };
      frames.send(FRAME.welcome, JSON.stringify(welcome));
      serve(frames, welcome);
    });
  });
  const isTooLong = pipeFolder === null && SYSTEM.files.whyNoSocket(socket) !== null;
  if (isTooLong || (await tryToListen(server, { path: socket })) !== null) return null;
  const file = join(home, ADDRESS_FILE);
  // A killed process has left its socket behind.
  const stale = readAddress(file)?.socket;
  if (stale?.startsWith(join(folder, SOCKET_PREFIX))) tryOr(null, () => rmSync(stale));
  const isListed = (): boolean => readAddress(file)?.socket === socket;
  const close = (): void => {
    if (isListed()) tryOr(null, () => rmSync(file));
    server.close();
  };
  const listing = replaceFileAtomically(file, utf8(JSON.stringify(address)));
  return listing.then(
    () => ({ folder, isListed, close }),
    () => (close(), null),
  );
}
