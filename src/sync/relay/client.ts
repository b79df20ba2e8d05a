/**
 * A client's requests to a relay: listen, call another device, join a pipe. The functions work over
 * any byte stream; `src/node` opens it.
 */
import { equalBytes, fromHex } from '../../core/bytes.js';
import type { Signer } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import { RELAY_UNPROVEN_BYTES_MAX } from '../../core/limits.js';
import { prove, type ChannelBinding } from './proof.js';
import { encodeRecord, KIND, NO, NONCE_BYTES, RELAY_MAGIC, TOKEN_BYTES } from './wire.js';
import { decodeHead, HEAD_BYTES, type StreamRecord } from '../../core/recordStream.js';

/** A connection to a relay. */
export interface RelayConnection {
  /** The exporter of the TLS session (RFC 9266); null without TLS. */
  readonly exporter: Uint8Array | null;
  send(bytes: Uint8Array): void;
  /** Returns exactly this many bytes. Throws `unreachable` if the connection ends before. */
  read(bytes: number): Promise<Uint8Array>;
}

/** Whether `error` says that the called device is offline at the relay, or takes no calls. */
export function isUnavailable(error: unknown): boolean {
  return error instanceof WnError && error.details['reason'] === 'unavailable';
}

/** A connection on which a relay has sent its challenge. Proofs must sign `channel`. */
export interface GreetedConnection<Line extends RelayConnection = RelayConnection> {
  readonly connection: Line;
  readonly channel: ChannelBinding;
}

/** Whether `error` says that no relay answered: another program did, or nothing did. */
export function isNoRelay(error: unknown): boolean {
  return error instanceof WnError && NO_RELAY.has(error.details['reason']);
}

const NO_RELAY: ReadonlySet<unknown> = new Set(['not_a_relay', 'hung_up', 'no_answer']);

/** Starts the protocol. Throws `unreachable` if this isn't a relay (see `isNoRelay`). */
export async function greet(connection: RelayConnection): Promise<ChannelBinding> {
  connection.send(RELAY_MAGIC);
  const magic = await connection.read(RELAY_MAGIC.byteLength);
  if (!equalBytes(magic, RELAY_MAGIC)) throw noRelay();
  const { body } = await expect(connection, KIND.challenge, 1 + NONCE_BYTES);
  const [binding] = body;
  if (binding === 1 && connection.exporter === null) throw noRelay();
  return { nonce: body.subarray(1), exporter: binding === 1 ? connection.exporter : null };
}

/**
 * Registers the device as a listener. Offers then arrive on the same connection (see `nextOffer`).
 */
export async function listen(
  { connection, channel }: GreetedConnection,
  signer: Signer,
): Promise<void> {
  const proof = prove(signer, KIND.listen, channel);
  connection.send(encodeRecord(KIND.listen, fromHex(signer.publicKey), proof));
  await expect(connection, KIND.ok, 0);
}

/** Waits for the next call and returns its one-time key. */
export async function nextOffer(connection: RelayConnection): Promise<Uint8Array> {
  for (;;) {
    const { kind, body } = await nextRecord(connection);
    if (kind === KIND.offer && body.byteLength === TOKEN_BYTES) return body;
    if (kind !== KIND.pong) throw noRelay();
  }
}

export function ping(connection: RelayConnection): void {
  connection.send(encodeRecord(KIND.ping));
}

/**
 * Turns the connection into a pipe to the device that listens under `name`. Throws `unreachable`
 * (see `isUnavailable`).
 */
export async function callListener(
  { connection, channel }: GreetedConnection,
  caller: Signer,
  name: string,
): Promise<void> {
  const target = fromHex(name);
  const proof = prove(caller, KIND.connect, channel, target);
  connection.send(encodeRecord(KIND.connect, fromHex(caller.publicKey), target, proof));
  const { body: token } = await expect(connection, KIND.token, TOKEN_BYTES);
  await join(connection, token);
}

/** Turns the connection into a pipe to the holder of the other one-time key. */
export async function join(connection: RelayConnection, token: Uint8Array): Promise<void> {
  connection.send(encodeRecord(KIND.join, token));
  await expect(connection, KIND.ok, 0);
}

/** Reads a record of this kind with exactly `length` bytes. */
async function expect(
  connection: RelayConnection,
  kind: number,
  length: number,
): Promise<StreamRecord> {
  const record = await nextRecord(connection);
  if (record.kind === kind && record.body.byteLength === length) return record;
  throw noRelay();
}

/** Reads a record. Throws the relay's refusal as an error. */
export async function nextRecord(
  connection: RelayConnection,
  bytesMax = RELAY_UNPROVEN_BYTES_MAX,
): Promise<StreamRecord> {
  const { kind, length } = decodeHead(await connection.read(HEAD_BYTES));
  if (length > bytesMax) throw noRelay();
  const body = await connection.read(length);
  if (kind === KIND.no) {
    const [code = 'no reason'] = body;
    const [why, reason] = REFUSALS[code] ?? [`the relay refuses (${code})`, 'refused'];
    throw refused(why, reason);
  }
  return { kind, length, body };
}

const REFUSALS: Readonly<Record<string, readonly [why: string, reason: string]>> = {
  [NO.unavailable]: ['the device is not connected to the relay, or takes no calls', 'unavailable'],
  [NO.proof]: [
    'something on the way decrypts the connection, such as an inspecting proxy',
    'proof',
  ],
  [NO.tooMuch]: ['the relay accepts no more from this address at the moment', 'too_much'],
  [NO.draining]: ['the relay is about to stop', 'draining'],
  [NO.replaced]: ['another copy of this device has taken its place at the relay', 'replaced'],
  [NO.full]: ['the mailbox there is full', 'full'],
};

export function noRelay(): WnError {
  return new WnError('unreachable', 'no wn relay answers at this address', {
    hint: 'nothing was exchanged; check the host and the port in its address',
    details: { reason: 'not_a_relay' },
  });
}

export function refused(why: string, reason: string): WnError {
  return new WnError('unreachable', `at the relay: ${why}`, {
    hint: 'nothing was exchanged, and nothing is lost; try again later',
    details: { reason },
  });
}
