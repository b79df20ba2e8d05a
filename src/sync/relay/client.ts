/**
 * A client's requests to a relay: listen, call another device, join a pipe. The functions work over
 * any byte stream; `src/node` opens it.
 */
import { equalBytes, fromHex } from '../../core/bytes.js';
import { commandName } from '../../core/hints/commandName.js';
import type { Signer } from '../../core/model/crypto.js';
import { hasReason, WnError } from '../../core/errors.js';
import { RELAY_UNPROVEN_BYTES_MAX } from '../../core/limits.js';
import { signRelayProof, type ChannelBinding } from './proof.js';
import {
  encodeRecord,
  RELAY_RECORD_KIND,
  RELAY_REFUSAL,
  NONCE_BYTES,
  RELAY_MAGIC,
  TOKEN_BYTES,
} from './wire.js';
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
export function isDeviceUnavailableError(error: unknown): boolean {
  return hasReason(error, 'unavailable');
}

/** A connection on which a relay has sent its challenge. Proofs must sign `channel`. */
export interface GreetedConnection<Line extends RelayConnection = RelayConnection> {
  readonly connection: Line;
  readonly channel: ChannelBinding;
}

/** Whether `error` says that no relay answered: another program did, or nothing did. */
export function isNotARelayError(error: unknown): boolean {
  return hasReason(error, 'not_a_relay', 'hung_up', 'no_answer');
}

/** Starts the protocol. Throws `unreachable` if this isn't a relay (see `isNotARelayError`). */
export async function startRelayProtocol(connection: RelayConnection): Promise<ChannelBinding> {
  connection.send(RELAY_MAGIC);
  const magic = await connection.read(RELAY_MAGIC.byteLength);
  if (!equalBytes(magic, RELAY_MAGIC)) throw notARelayError();
  const { body } = await expect(connection, RELAY_RECORD_KIND.challenge, 1 + NONCE_BYTES);
  const [binding] = body;
  if (binding === 1 && connection.exporter === null) throw notARelayError();
  return { nonce: body.subarray(1), exporter: binding === 1 ? connection.exporter : null };
}

/**
 * Registers the device as a listener. Offers then arrive on the same connection (see `waitForIncomingCall`).
 */
export async function registerAsListener(
  { connection, channel }: GreetedConnection,
  signer: Signer,
): Promise<void> {
  const proof = signRelayProof(signer, RELAY_RECORD_KIND.listen, channel);
  connection.send(encodeRecord(RELAY_RECORD_KIND.listen, fromHex(signer.publicKey), proof));
  await expect(connection, RELAY_RECORD_KIND.ok, 0);
}

/** Waits for the next call and returns its one-time key. */
export async function waitForIncomingCall(connection: RelayConnection): Promise<Uint8Array> {
  for (;;) {
    const { kind, body } = await readRelayRecord(connection);
    if (kind === RELAY_RECORD_KIND.offer && body.byteLength === TOKEN_BYTES) return body;
    if (kind !== RELAY_RECORD_KIND.pong) throw notARelayError();
  }
}

export function pingRelay(connection: RelayConnection): void {
  connection.send(encodeRecord(RELAY_RECORD_KIND.ping));
}

/**
 * Turns the connection into a pipe to the device that listens under `name`. Throws `unreachable`
 * (see `isDeviceUnavailableError`).
 */
export async function callListener(
  { connection, channel }: GreetedConnection,
  caller: Signer,
  name: string,
): Promise<void> {
  const target = fromHex(name);
  const proof = signRelayProof(caller, RELAY_RECORD_KIND.connect, channel, target);
  connection.send(
    encodeRecord(RELAY_RECORD_KIND.connect, fromHex(caller.publicKey), target, proof),
  );
  const { body: token } = await expect(connection, RELAY_RECORD_KIND.token, TOKEN_BYTES);
  await joinPipe(connection, token);
}

/** Turns the connection into a pipe to the holder of the other one-time key. */
export async function joinPipe(connection: RelayConnection, token: Uint8Array): Promise<void> {
  connection.send(encodeRecord(RELAY_RECORD_KIND.join, token));
  await expect(connection, RELAY_RECORD_KIND.ok, 0);
}

/** Reads a record of this kind with exactly `length` bytes. */
async function expect(
  connection: RelayConnection,
  kind: number,
  length: number,
): Promise<StreamRecord> {
  const record = await readRelayRecord(connection);
  if (record.kind === kind && record.body.byteLength === length) return record;
  throw notARelayError();
}

/** Reads a record. Throws the relay's refusal as an error. */
export async function readRelayRecord(
  connection: RelayConnection,
  bytesMax = RELAY_UNPROVEN_BYTES_MAX,
): Promise<StreamRecord> {
  const { kind, length } = decodeHead(await connection.read(HEAD_BYTES));
  if (length > bytesMax) throw notARelayError();
  const body = await connection.read(length);
  if (kind === RELAY_RECORD_KIND.no) {
    const [code = 'no reason'] = body;
    const [why, reason] = REFUSALS[code] ?? [`the relay refuses (${code})`, 'refused'];
    throw relayRefusedError(why, reason);
  }
  return { kind, length, body };
}

const REFUSALS: Readonly<Record<string, readonly [why: string, reason: string]>> = {
  [RELAY_REFUSAL.unavailable]: [
    'the device is not connected to the relay, or takes no calls',
    'unavailable',
  ],
  [RELAY_REFUSAL.proof]: [
    'something on the way decrypts the connection, such as an inspecting proxy',
    'proof',
  ],
  [RELAY_REFUSAL.tooMuch]: [
    'the relay accepts no more from this address at the moment',
    'too_much',
  ],
  [RELAY_REFUSAL.draining]: ['the relay is about to stop', 'draining'],
  [RELAY_REFUSAL.replaced]: [
    'another copy of this device has taken its place at the relay',
    'replaced',
  ],
  [RELAY_REFUSAL.full]: ['the mailbox there is full', 'full'],
};

export function notARelayError(): WnError {
  return new WnError('unreachable', `no ${commandName('relay')} answers at this address`, {
    safe: 'nothing was exchanged',
    hint: 'check the host and the port in its address',
    details: { reason: 'not_a_relay' },
  });
}

export function relayRefusedError(why: string, reason: string): WnError {
  return new WnError('unreachable', `at the relay: ${why}`, {
    safe: 'nothing was exchanged, and nothing is lost',
    hint: 'try again later',
    details: { reason },
  });
}
