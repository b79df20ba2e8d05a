/**
 * A channel between two processes of one device, on 127.0.0.1. Other users can call that port or take
 * it over, but can't read its traffic. So both sides prove that they have the device's secret, and
 * nothing is encrypted. SSH would cost a command a third of its time.
 *
 *     listener: nonce (16)
 *     caller:   nonce (16), proof of side 0 (32)
 *     listener: proof of side 1 (32)
 *     proof = HMAC("wn/loopback/1", seed, side ‖ "CALLER'S PORT LISTENER'S PORT" ‖ both nonces)
 *
 * The ports keep a program at a former port from passing the proofs on to another listener.
 */
import { timingSafeEqual } from 'node:crypto';
import type { Socket } from 'node:net';
import { utf8 } from '../../core/bytes.js';
import { CHANNEL_LINGER_MS, CONNECT_MS } from '../../core/limits.js';
import { mac, signerFromSeed } from '../../core/model/crypto.js';
import { nodeClock } from '../clock.js';
import { nodeRng } from '../rng.js';
import type { CallerHandlers } from './acceptedCallers.js';
import type { Connection } from './connection.js';
import { FramedChannel } from './framing.js';
import { dialTcp, listenTcp, noConnectionError, type DialOptions, type Listener } from './tcp.js';

const HOST = '127.0.0.1';
const [NONCE_BYTES, PROOF_BYTES] = [16, 32];
const [CALLER, LISTENER] = [0, 1];

/** Throws `unreachable`. */
export async function dialLoopback(
  port: number,
  seed: Uint8Array,
  options: DialOptions = {},
): Promise<Connection> {
  const socket = await dialTcp({ host: HOST, port }, options);
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  const channel = await authenticate(socket, seed, options.connectMs, async (read) => {
    const nonces = [await read(NONCE_BYTES), nodeRng.bytes(NONCE_BYTES)] as const;
    const proof = proofsFor(seed, `${socket.localPort} ${port}`, nonces);
    socket.write(Buffer.concat([nonces[1], proof(CALLER)]));
    return timingSafeEqual(await read(PROOF_BYTES), proof(LISTENER));
  }).catch((error: Error) => {
    throw noConnectionError({ host: HOST, port }, error.message);
  });
  return {
    channel,
    fault: () => Promise.resolve(null),
    gone: () => closed,
    leave: () => socket.destroySoon(),
  };
}

/** Listens at a free port. */
export function listenLoopback(seed: Uint8Array, handlers: CallerHandlers): Promise<Listener> {
  const secure = (socket: Socket): Promise<FramedChannel> =>
    authenticate(socket, seed, CONNECT_MS, async (read) => {
      const nonce = nodeRng.bytes(NONCE_BYTES);
      socket.write(nonce);
      const ports = `${socket.remotePort} ${socket.localPort}`;
      const proof = proofsFor(seed, ports, [nonce, await read(NONCE_BYTES)]);
      if (!timingSafeEqual(await read(PROOF_BYTES), proof(CALLER))) return false;
      socket.write(proof(LISTENER));
      return true;
    });
  return listenTcp({ ...handlers, place: { host: HOST, port: 0 }, secure });
}

function proofsFor(seed: Uint8Array, ports: string, nonces: readonly Uint8Array[]) {
  return (side: number): Uint8Array =>
    mac('wn/loopback/1', seed, Uint8Array.of(side), utf8(ports), ...nonces);
}

/** Closes the socket and throws, unless `exchangeProofs` returns true in time. */
async function authenticate(
  socket: Socket,
  seed: Uint8Array,
  timeoutMs: number | undefined,
  exchangeProofs: (read: (bytes: number) => Promise<Buffer>) => Promise<boolean>,
): Promise<FramedChannel> {
  socket.on('error', () => undefined);
  const cancel = nodeClock.after(timeoutMs ?? CONNECT_MS, () => socket.destroy());
  const isProven = await exchangeProofs((bytes) => readExactly(socket, bytes)).catch(() => false);
  cancel();
  if (!isProven) {
    socket.destroy();
    throw new Error('the other process hasn’t shown this device’s key');
  }
  // A command takes the listener's end as the sign that the work is done, so it must not follow its own.
  socket.allowHalfOpen = true;
  const dispose = async (isBroken: boolean): Promise<void> => {
    if (isBroken || socket.destroyed) socket.destroy();
    else
      socket.once(
        'close',
        nodeClock.after(CHANNEL_LINGER_MS, () => socket.destroy()),
      );
  };
  const peer = signerFromSeed(seed).publicKey;
  const channel = new FramedChannel({ readable: socket, writable: socket }, { peer, dispose });
  socket.resume();
  return channel;
}

/** Leaves the socket paused, with all later bytes unread. */
function readExactly(socket: Socket, bytes: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let got = Buffer.alloc(0);
    const fail = (): void => reject(new Error('the connection was closed'));
    const take = (more: Buffer): void => {
      got = Buffer.concat([got, more]);
      if (got.length < bytes) return;
      socket.pause().off('data', take).off('close', fail).unshift(got.subarray(bytes));
      resolve(got.subarray(0, bytes));
    };
    if (socket.destroyed) fail();
    else socket.on('data', take).once('close', fail).resume();
  });
}
