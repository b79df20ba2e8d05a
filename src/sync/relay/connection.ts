/** Events, effects and states of a relay's connections, and the counters that limit them. */
import { Counts } from '../../core/counts.js';
import { assert, WnError } from '../../core/errors.js';
import { MAILBOX_ITEM_BYTES_MAX } from '../../core/limits.js';
import type { MailAnswer, MailRequest } from './boxes.js';
import type { ChannelBinding } from './proof.js';
import {
  ITEM_ID_BYTES,
  KEY_BYTES,
  RELAY_RECORD_KIND,
  SIGNATURE_BYTES,
  TOKEN_BYTES,
  type RELAY_REFUSAL,
} from './wire.js';
import type { StreamReader } from '../../core/recordStream.js';

export type ConnectionId = number;

export type HubEvent =
  | { readonly type: 'opened'; readonly id: ConnectionId; readonly address: string }
  /** The TLS handshake is complete. `exporter` is set if TLS ends at this relay. */
  | { readonly type: 'secured'; readonly id: ConnectionId; readonly exporter: Uint8Array | null }
  | { readonly type: 'bytes'; readonly id: ConnectionId; readonly bytes: Uint8Array }
  | { readonly type: 'closed'; readonly id: ConnectionId }
  /** Answer to the request of a `mail` effect. */
  | { readonly type: 'mail'; readonly id: ConnectionId; readonly answer: MailAnswer }
  /** Time has passed. Sending this once a second is enough. */
  | { readonly type: 'tick' }
  | { readonly type: 'drain' };

export type HubEffect =
  | { readonly type: 'send'; readonly id: ConnectionId; readonly bytes: Uint8Array }
  /** Close after the remaining data was sent. */
  | { readonly type: 'close'; readonly id: ConnectionId }
  /**
   * From now on, forward bytes between the two. The hub gets no more events of either, except when
   * it closes.
   */
  | { readonly type: 'pipe'; readonly ids: readonly [ConnectionId, ConnectionId] }
  | {
      readonly type: 'mail';
      readonly id: ConnectionId;
      readonly box: string;
      readonly request: MailRequest;
    }
  | { readonly type: 'log'; readonly entry: RelayLogEntry };

/** Log entries for the operator: addresses, sizes and reasons, but never keys. */
export interface RelayLogEntry {
  readonly event: 'refused' | 'listening' | 'left' | 'piped' | 'ended' | 'mail';
  readonly id: ConnectionId;
  readonly from: string;
  readonly why?: string;
  /** Size of an item put into a mailbox. */
  readonly bytes?: number;
}

export type HubConnectionState =
  | { readonly at: 'unproven' }
  | { readonly at: 'listening'; readonly name: string }
  | { readonly at: 'called' }
  | { readonly at: 'joining'; readonly pair: CallPair }
  | { readonly at: 'piped'; readonly pair: CallPair }
  | { readonly at: 'box'; readonly key: Uint8Array; readonly box: string; busy: boolean }
  | { readonly at: 'closing' };

export interface HubConnection {
  readonly id: ConnectionId;
  readonly address: string;
  readonly source: string;
  readonly reader: StreamReader;
  channel: ChannelBinding;
  state: HubConnectionState;
  /** Time at which the connection is closed unless something happens before. */
  deadlineMs: number;
}

/** A caller and a listener that are about to be connected. */
export interface CallPair {
  readonly caller: string;
  readonly name: string;
  readonly tokens: readonly [string, string];
  readonly expiresMs: number;
  readonly joined: (HubConnection | null)[];
  over: boolean;
}

const LENGTHS: ReadonlyMap<number, number> = new Map([
  [RELAY_RECORD_KIND.listen, KEY_BYTES + SIGNATURE_BYTES],
  [RELAY_RECORD_KIND.connect, 2 * KEY_BYTES + SIGNATURE_BYTES],
  [RELAY_RECORD_KIND.join, TOKEN_BYTES],
  [RELAY_RECORD_KIND.ping, 0],
  [RELAY_RECORD_KIND.box, KEY_BYTES + SIGNATURE_BYTES],
  [RELAY_RECORD_KIND.list, 0],
  [RELAY_RECORD_KIND.get, ITEM_ID_BYTES],
  [RELAY_RECORD_KIND.ack, ITEM_ID_BYTES + SIGNATURE_BYTES],
]);

/** Ends a connection, with a code for the client and a reason for the log. */
export class RelayRefusal extends Error {
  constructor(
    readonly reason: keyof typeof RELAY_REFUSAL,
    readonly why: string,
  ) {
    super(why);
  }
}

/** Returns `length` if a record of this kind may have it now. Otherwise throws `invalid`. */
export function checkedBodyLength({ state }: HubConnection, kind: number, length: number): number {
  if (LENGTHS.get(kind) === length) return length;
  const item = kind === RELAY_RECORD_KIND.put && length > 0 && length <= MAILBOX_ITEM_BYTES_MAX;
  if (item && state.at === 'box' && !state.busy) return length;
  throw new WnError('invalid', `a record of kind ${kind} and ${length} bytes`);
}

/** Counters by key. Keys with a count of zero take no memory. */
export class KeyedCounter extends Counts {
  remove(what: string): void {
    const left = this.of(what) - 1;
    assert(left >= 0, () => `the count of ${what} fell below zero`);
    if (left === 0) this.delete(what);
    else this.set(what, left);
  }
}

/**
 * Returns the key by which limits count a client: its IPv4 address, or the /64 network of its IPv6
 * address, since one host can own a whole /64. Expects Node's format. An IPv4-mapped address counts
 * as IPv4.
 */
export function networkOfAddress(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1];
  if (mapped !== undefined) return mapped;
  const [plain = ''] = address.split('%');
  if (!plain.includes(':')) return plain;
  const [head = '', tail] = plain.split('::');
  const left = head === '' ? [] : head.split(':');
  const right = tail === undefined || tail === '' ? [] : tail.split(':');
  const zeros = Array<string>(Math.max(0, 8 - left.length - right.length)).fill('0');
  return `${[...left, ...zeros, ...right].slice(0, 4).join(':')}::/64`;
}
