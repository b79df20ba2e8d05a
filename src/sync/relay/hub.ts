/**
 * The relay as a state machine: bytes and time in, bytes and commands out. It registers listeners,
 * connects callers to them with one-time keys, and enforces limits. `src/node` has sockets and TLS,
 * and moves the bytes within a pipe.
 */
import { toHex } from '../../core/bytes.js';
import { assert, WnError } from '../../core/errors.js';
import {
  MAILBOX_BYTES_PER_ADDRESS_PER_DAY,
  MAILBOX_CONNECTIONS_MAX,
  MAILBOX_REQUEST_MS,
  RELAY_CONNECTIONS_MAX,
  RELAY_IDLE_MS,
  RELAY_PENDING_PER_ADDRESS_MAX,
  RELAY_PER_ADDRESS_MAX,
  RELAY_AUTH_TIMEOUT_MS,
  RELAY_SESSIONS_PER_KEY_MAX,
  RELAY_SESSIONS_PER_LISTENER_MAX,
  RELAY_TOKEN_MS,
} from '../../core/limits.js';
import type { Rng } from '../../core/ports.js';
import type { MailAnswer } from './boxes.js';
import {
  checkedBodyLength,
  KeyedCounter,
  networkOfAddress,
  RelayRefusal,
  type CallPair,
  type ConnectionId,
  type HubConnection,
  type HubEffect,
  type HubEvent,
  type RelayLogEntry,
} from './connection.js';
import { decodeMailRequest, encodeMailAnswer } from './mail.js';
import { mailboxIdOf, verifyRelayProof, listenerName } from './proof.js';
import {
  encodeRecord,
  ITEM_ID_BYTES,
  KEY_BYTES,
  RELAY_RECORD_KIND,
  RELAY_REFUSAL,
  NONCE_BYTES,
  RELAY_MAGIC,
  TOKEN_BYTES,
} from './wire.js';
import { StreamReader, type StreamRecord } from '../../core/recordStream.js';

const DAY_MS = 24 * 3_600_000;

export class RelayHub {
  private readonly connections = new Map<ConnectionId, HubConnection>();
  private readonly listeners = new Map<string, HubConnection>();
  private readonly tokens = new Map<string, CallPair>();
  /** Number of pairs, connecting or connected, by the caller's key and by the listener's name. */
  private readonly sessions = new KeyedCounter();
  private readonly perSource = new KeyedCounter();
  private readonly pending = new KeyedCounter();
  private boxes = 0;
  /** Bytes that each address has put into mailboxes since `dayMs`. */
  private put = new KeyedCounter();
  private dayMs = 0;
  private draining = false;
  private effects: HubEffect[] = [];

  constructor(private readonly rng: Rng) {}

  /** Number of open connections, for limits and tests. */
  get size(): number {
    return this.connections.size;
  }

  handle(event: HubEvent, nowMs: number): readonly HubEffect[] {
    this.effects = [];
    if (event.type === 'opened') this.onOpened(event.id, event.address, nowMs);
    else if (event.type === 'tick') this.onTick(nowMs);
    else if (event.type === 'drain') this.onDrain();
    else {
      const connection = this.connections.get(event.id);
      if (connection === undefined) return [];
      if (event.type === 'secured') {
        connection.channel = { ...connection.channel, exporter: event.exporter };
      } else if (event.type === 'closed') this.onClosed(connection);
      else if (event.type === 'mail') this.onMail(connection, event.answer, nowMs);
      else this.onBytes(connection, event.bytes, nowMs);
    }
    return this.effects;
  }

  private onOpened(id: ConnectionId, address: string, nowMs: number): void {
    const source = networkOfAddress(address);
    const connection: HubConnection = {
      id,
      address,
      source,
      reader: new StreamReader(RELAY_MAGIC, 'not the protocol of a relay', (kind, length) =>
        checkedBodyLength(connection, kind, length),
      ),
      channel: { nonce: this.rng.bytes(NONCE_BYTES), exporter: null },
      state: { at: 'unproven' },
      deadlineMs: nowMs + RELAY_AUTH_TIMEOUT_MS,
    };
    const why = this.overBound(source);
    const refused = why === null ? null : (this.oldestUnproven(source) ?? connection);
    this.connections.set(id, connection);
    this.perSource.add(source);
    this.pending.add(source);
    if (why !== null && refused !== null) this.refuse(refused, 'tooMuch', why);
  }

  /** It gives way to a new connection, so that silent callers can't block others at their address. */
  private oldestUnproven(source: string): HubConnection | null {
    for (const connection of this.connections.values())
      if (connection.source === source && connection.state.at === 'unproven') return connection;
    return null;
  }

  private overBound(source: string): string | null {
    if (this.draining) return 'draining';
    if (this.connections.size >= RELAY_CONNECTIONS_MAX) return 'connections';
    if (this.perSource.of(source) >= RELAY_PER_ADDRESS_MAX) return 'connections of an address';
    if (this.pending.of(source) >= RELAY_PENDING_PER_ADDRESS_MAX) return 'pending of an address';
    return null;
  }

  private onBytes(connection: HubConnection, bytes: Uint8Array, nowMs: number): void {
    try {
      for (const record of connection.reader.take(bytes)) {
        if (connection.state.at === 'closing') return;
        if (record === null) this.challenge(connection);
        else this.onRecord(connection, record, nowMs);
      }
    } catch (error) {
      if (error instanceof RelayRefusal) this.refuse(connection, error.reason, error.why);
      else if (error instanceof WnError) this.refuse(connection, 'malformed', error.message);
      else throw error;
    }
  }

  private challenge(connection: HubConnection): void {
    const { exporter, nonce } = connection.channel;
    const binding = Uint8Array.of(exporter === null ? 0 : 1);
    this.effects.push({ type: 'send', id: connection.id, bytes: RELAY_MAGIC });
    this.send(connection, RELAY_RECORD_KIND.challenge, binding, nonce);
  }

  private onRecord(connection: HubConnection, record: StreamRecord, nowMs: number): void {
    const { kind, body } = record;
    const { at } = connection.state;
    if (kind === RELAY_RECORD_KIND.listen && at === 'unproven')
      this.onListen(connection, body, nowMs);
    else if (kind === RELAY_RECORD_KIND.connect && at === 'unproven')
      this.onConnect(connection, body, nowMs);
    else if (kind === RELAY_RECORD_KIND.join && (at === 'unproven' || at === 'called')) {
      this.onJoin(connection, toHex(body));
    } else if (kind === RELAY_RECORD_KIND.ping && at === 'listening') {
      connection.deadlineMs = nowMs + RELAY_IDLE_MS;
      this.send(connection, RELAY_RECORD_KIND.pong);
    } else if (kind === RELAY_RECORD_KIND.box && at === 'unproven')
      this.onBox(connection, body, nowMs);
    else if (at === 'box') this.onRequest(connection, record, nowMs);
    else throw new RelayRefusal('malformed', `record ${kind} while ${at}`);
  }

  private onListen(connection: HubConnection, body: Uint8Array, nowMs: number): void {
    const key = body.subarray(0, KEY_BYTES);
    checkProof(connection, RELAY_RECORD_KIND.listen, key, body.subarray(KEY_BYTES));
    const name = listenerName(toHex(key));
    const before = this.listeners.get(name);
    // The earlier connection may be dead without the relay knowing, so the new one replaces it.
    if (before !== undefined) this.refuse(before, 'replaced', 'replaced');
    this.pending.remove(connection.source);
    connection.state = { at: 'listening', name };
    connection.deadlineMs = nowMs + RELAY_IDLE_MS;
    this.listeners.set(name, connection);
    this.send(connection, RELAY_RECORD_KIND.ok);
    this.log('listening', connection);
  }

  private onConnect(connection: HubConnection, body: Uint8Array, nowMs: number): void {
    const key = body.subarray(0, KEY_BYTES);
    const target = body.subarray(KEY_BYTES, 2 * KEY_BYTES);
    const signature = body.subarray(2 * KEY_BYTES);
    checkProof(connection, RELAY_RECORD_KIND.connect, key, signature, target);
    const [caller, name] = [toHex(key), toHex(target)];
    if (this.sessions.of(caller) >= RELAY_SESSIONS_PER_KEY_MAX) {
      throw new RelayRefusal('tooMuch', 'sessions of a key');
    }
    const listener = this.listeners.get(name);
    if (listener === undefined) throw new RelayRefusal('unavailable', 'nobody listens');
    if (this.sessions.of(name) >= RELAY_SESSIONS_PER_LISTENER_MAX) {
      throw new RelayRefusal('unavailable', 'sessions of a listener');
    }
    const tokens = [this.rng.bytes(TOKEN_BYTES), this.rng.bytes(TOKEN_BYTES)] as const;
    const [forCaller, forListener] = tokens;
    const pair: CallPair = {
      caller,
      name,
      tokens: [toHex(forCaller), toHex(forListener)],
      expiresMs: nowMs + RELAY_TOKEN_MS,
      joined: [null, null],
      over: false,
    };
    for (const token of pair.tokens) this.tokens.set(token, pair);
    this.sessions.add(caller);
    this.sessions.add(name);
    connection.state = { at: 'called' };
    connection.deadlineMs = pair.expiresMs;
    this.send(connection, RELAY_RECORD_KIND.token, forCaller);
    this.send(listener, RELAY_RECORD_KIND.offer, forListener);
  }

  /** A one-time key can be used only once, even if the call then fails. */
  private onJoin(connection: HubConnection, token: string): void {
    const pair = this.tokens.get(token);
    if (pair === undefined) throw new RelayRefusal('unavailable', 'no such token');
    this.tokens.delete(token);
    pair.joined[pair.tokens.indexOf(token)] = connection;
    connection.state = { at: 'joining', pair };
    connection.deadlineMs = pair.expiresMs;
    const [caller, listener] = pair.joined;
    if (!caller || !listener) return;
    const hasty = [caller, listener].find((end) => end.reader.partial);
    if (hasty !== undefined) return this.refuse(hasty, 'malformed', 'bytes before the pipe');
    for (const end of [caller, listener]) {
      this.send(end, RELAY_RECORD_KIND.ok);
      end.state = { at: 'piped', pair };
      end.deadlineMs = Infinity;
      this.pending.remove(end.source);
      this.log('piped', end);
    }
    this.effects.push({ type: 'pipe', ids: [caller.id, listener.id] });
  }

  private onBox(connection: HubConnection, body: Uint8Array, nowMs: number): void {
    const key = body.subarray(0, KEY_BYTES);
    checkProof(connection, RELAY_RECORD_KIND.box, key, body.subarray(KEY_BYTES));
    if (this.boxes >= MAILBOX_CONNECTIONS_MAX) throw new RelayRefusal('tooMuch', 'mailboxes open');
    this.boxes += 1;
    this.pending.remove(connection.source);
    connection.state = { at: 'box', key, box: mailboxIdOf(toHex(key)), busy: false };
    connection.deadlineMs = nowMs + MAILBOX_REQUEST_MS;
    this.send(connection, RELAY_RECORD_KIND.ok);
  }

  /** Handles one request at a time. The client must wait for the answer. */
  private onRequest(connection: HubConnection, record: StreamRecord, nowMs: number): void {
    const { id, state, source } = connection;
    assert(state.at === 'box', () => `got a mailbox request on a connection in state ${state.at}`);
    const request = decodeMailRequest(record);
    if (request === null || state.busy) throw new RelayRefusal('malformed', 'out of turn');
    if (request.type === 'ack') {
      const item = record.body.subarray(0, ITEM_ID_BYTES);
      checkProof(
        connection,
        RELAY_RECORD_KIND.ack,
        state.key,
        record.body.subarray(ITEM_ID_BYTES),
        item,
      );
    } else if (request.type === 'put') {
      this.countPut(source, request.bytes.byteLength, nowMs);
      this.log('mail', connection, { bytes: request.bytes.byteLength });
    }
    state.busy = true;
    connection.deadlineMs = Infinity;
    this.effects.push({ type: 'mail', id, box: state.box, request });
  }

  private countPut(source: string, bytes: number, nowMs: number): void {
    if (nowMs >= this.dayMs + DAY_MS) {
      this.dayMs = nowMs;
      this.put = new KeyedCounter();
    }
    if (this.put.of(source) + bytes > MAILBOX_BYTES_PER_ADDRESS_PER_DAY) {
      throw new RelayRefusal('full', 'mailbox bytes of an address');
    }
    this.put.add(source, bytes);
  }

  private onMail(connection: HubConnection, answer: MailAnswer, nowMs: number): void {
    const { id, state } = connection;
    if (state.at !== 'box') return;
    state.busy = false;
    if (answer.type === 'full') this.refuse(connection, 'full', 'mailbox full');
    else if (answer.type === 'failed') this.refuse(connection, 'failed', 'the disk failed');
    else {
      connection.deadlineMs = nowMs + MAILBOX_REQUEST_MS;
      this.effects.push({ type: 'send', id, bytes: encodeMailAnswer(answer) });
    }
  }

  private onTick(nowMs: number): void {
    for (const connection of this.connections.values()) {
      if (connection.deadlineMs > nowMs) continue;
      const { at } = connection.state;
      if (at === 'unproven') this.refuse(connection, 'tooSlow', 'no proof in time');
      else if (at === 'listening' || at === 'box') this.refuse(connection, 'tooSlow', 'idle');
      else this.refuse(connection, 'unavailable', 'nobody joined in time');
    }
    for (const pair of new Set(this.tokens.values())) if (pair.expiresMs <= nowMs) this.drop(pair);
  }

  private onDrain(): void {
    this.draining = true;
    for (const connection of this.connections.values()) {
      if (connection.state.at === 'piped') continue;
      this.refuse(connection, 'draining', 'draining');
    }
  }

  private onClosed(connection: HubConnection): void {
    this.leave(connection);
    this.connections.delete(connection.id);
    this.perSource.remove(connection.source);
  }

  private refuse(connection: HubConnection, reason: RelayRefusal['reason'], why: string): void {
    if (connection.state.at === 'closing') return;
    this.log('refused', connection, { why });
    this.leave(connection);
    // Otherwise the challenge has sent it.
    if (!connection.reader.opened) {
      this.effects.push({ type: 'send', id: connection.id, bytes: RELAY_MAGIC });
    }
    this.send(connection, RELAY_RECORD_KIND.no, Uint8Array.of(RELAY_REFUSAL[reason]));
    this.effects.push({ type: 'close', id: connection.id });
  }

  /** Removes a connection from all indexes except the count of open ones. */
  private leave(connection: HubConnection): void {
    const { state, source } = connection;
    connection.state = { at: 'closing' };
    connection.deadlineMs = Infinity;
    if (state.at === 'closing') return;
    if (state.at === 'box') this.boxes -= 1;
    else if (state.at !== 'listening' && state.at !== 'piped') this.pending.remove(source);
    if (state.at === 'listening' && this.listeners.get(state.name) === connection) {
      this.listeners.delete(state.name);
      this.log('left', connection);
    }
    if (state.at === 'joining') this.drop(state.pair);
    if (state.at === 'piped') this.endPipe(connection, state.pair);
  }

  private endPipe(connection: HubConnection, pair: CallPair): void {
    this.log('ended', connection);
    pair.joined[pair.joined.indexOf(connection)] = null;
    if (pair.joined.every((end) => end === null)) this.endSession(pair);
  }

  /** Ends a pair that never became a pipe. */
  private drop(pair: CallPair): void {
    if (pair.over) return;
    this.endSession(pair);
    for (const token of pair.tokens) this.tokens.delete(token);
    for (const end of pair.joined) {
      if (end) this.refuse(end, 'unavailable', 'the other side never came');
    }
  }

  private endSession(pair: CallPair): void {
    pair.over = true;
    this.sessions.remove(pair.caller);
    this.sessions.remove(pair.name);
  }

  private send({ id }: HubConnection, kind: number, ...parts: readonly Uint8Array[]): void {
    this.effects.push({ type: 'send', id, bytes: encodeRecord(kind, ...parts) });
  }

  private log(
    event: RelayLogEntry['event'],
    { id, address }: HubConnection,
    more: Pick<RelayLogEntry, 'why' | 'bytes'> = {},
  ): void {
    this.effects.push({ type: 'log', entry: { event, id, from: address, ...more } });
  }
}

function checkProof(
  { channel }: HubConnection,
  kind: number,
  key: Uint8Array,
  signature: Uint8Array,
  ...fields: readonly Uint8Array[]
): void {
  if (!verifyRelayProof(key, signature, kind, channel, ...fields)) {
    throw new RelayRefusal('proof', 'bad proof');
  }
}
