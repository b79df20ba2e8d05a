/**
 * Tickets: an invitation as one line of text. It holds the seed of a new key and the chain of
 * capabilities down to that key's. A joining device signs its own capability with that key, without
 * a network. The key has no log, so any number of devices may join with one ticket. A ticket is a
 * secret: anybody who has it can add devices until it expires.
 *
 *   payload = CBOR [name, [address…], seed, act, [[cap, sig]…]]
 *
 * `act` holds the rights of a joining device. The ticket's own capability also has `delegate`;
 * without it the ticket's key couldn't grant anything.
 */
import { decodeCanonical, encodeCanonical } from '../core/encoding/canonical.js';
import { bytes, list, record, text, uint, validated, type Codec } from '../core/encoding/codec.js';
import { toHex, utf8 } from '../core/bytes.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { signerFromSeed, type Signer } from '../core/model/crypto.js';
import { assert, orNull, WnError } from '../core/errors.js';
import type { DeviceId, WorkspaceId } from '../core/model/ids.js';
import { FORMAT_FOR_TEAMS, FORMAT_WITH_PURGES } from '../core/model/op.js';
import {
  CAP_DEPTH_MAX,
  NAME_BYTES_MAX,
  TICKET_ADDRESS_BYTES_MAX,
  TICKET_ADDRESSES_MAX,
  TICKET_BYTES_MAX,
} from '../core/limits.js';
import { decodeLine, encodeLine, type MailedLineFormat } from '../core/encoding/mailedLine.js';
import { say, type UserText } from '../core/phrase.js';
import type { Rng } from '../core/ports.js';
import { RIGHT_BITS, hasRights } from './acts.js';
import {
  whyWiderThanParent,
  delegateCap,
  isSignedByIssuer,
  leafOf,
  signedLinksOf,
  type CapLookup,
  type CapChain,
  type CapTerms,
} from './attenuate.js';
import {
  ENCODED_CAP_CODEC,
  encodeSignedCap,
  decodeCap,
  isTicketCap,
  signCap,
  rootCap,
  runnerNonce,
  ticketNonce,
  type SignedCap,
} from './cap.js';

export interface Ticket {
  readonly ws: WorkspaceId;
  /** The workspace's name. Untrusted text: escape it before printing. */
  readonly name: string;
  /** Addresses of the workspace, best first. */
  readonly addresses: readonly string[];
  /** 32 bytes: the ticket's key. */
  readonly seed: Uint8Array;
  /** The rights that a joining device gets. */
  readonly act: number;
  /** The chain from the first capability below the root down to the ticket's own. */
  readonly caps: readonly SignedCap[];
}

export interface TicketTerms extends Omit<CapTerms, 'aud'> {
  readonly name: string;
  readonly addresses: readonly string[];
}

/** Without these, an earlier program would join through a storage whose commits it can't read. */
const LATER_VERSIONS = [FORMAT_WITH_PURGES, FORMAT_FOR_TEAMS];
const LINE: MailedLineFormat = {
  kind: 'ticket',
  lengthBytes: 2,
  laterVersions: LATER_VERSIONS,
};
const ASK_AGAIN = say`ask for a new one: ${elsewhere(wn('invite'))}`;
/** A line that can't be read may be a ticket or an invitation, and different commands make those. */
const ASK_SENDER = 'ask the sender for a new one';

/**
 * Creates a ticket under the last capability of `chain`, whose holder signs. When the ticket
 * expires, so do the capabilities of all who joined with it. Throws `denied`.
 */
export function createTicket(
  chain: CapChain,
  terms: TicketTerms,
  signer: Signer,
  rng: Rng,
): Ticket {
  const { name, addresses, ...rights } = terms;
  const parent = leafOf(chain);
  // The root is no delegation. The ticket's capability and the joining device's are two more.
  if (signedLinksOf(chain).length + 2 > CAP_DEPTH_MAX) {
    throw new WnError(
      'denied',
      'this device is too many delegations away from the creator to invite others',
      {
        safe: 'nothing was changed',
        hint: say`run ${elsewhere(wn('invite'))} on the device that made the workspace`,
      },
    );
  }
  const seed = rng.bytes(32);
  const aud = signerFromSeed(seed).publicKey;
  const own = { ...rights, aud, act: rights.act | RIGHT_BITS.delegate };
  const cap = delegateCap(parent, own, signer, rng, ticketNonce(aud));
  const caps = [...signedLinksOf(chain), cap];
  return { ws: cap.cap.ws, name, addresses, seed, act: rights.act, caps };
}

/**
 * True for a member's invitation. Redeeming it only lets the device fetch the workspace. The device
 * must then ask the roster to enrol it.
 */
export function isInvitation({ caps }: Pick<Ticket, 'caps'>): boolean {
  const { cap } = leafOf(caps);
  return cap.isMember === true && !isTicketCap(cap);
}

/**
 * Returns the capabilities that a joining device carries in its first commit, its own last. Signs
 * with the ticket's key and needs no network. Throws `expired` and `invalid_ticket`.
 */
export function redeemTicket(
  ticket: Ticket,
  device: DeviceId,
  nowMs: number,
  rng: Rng,
  isRunner = false,
): CapChain {
  const own = leafOf(ticket.caps);
  checkTime(own, nowMs);
  const { scope, nbf, exp, fields } = own.cap;
  const terms = { aud: device, scope, act: ticket.act, nbf, exp, fields };
  if (isInvitation(ticket)) {
    const link = { ...own.cap, ...terms, iss: own.cap.aud, prf: own.id, n: toHex(rng.bytes(16)) };
    return [own, signCap(link, signerFromSeed(ticket.seed))];
  }
  const nonce = isRunner ? runnerNonce(device) : undefined;
  return [...ticket.caps, delegateCap(own, terms, signerFromSeed(ticket.seed), rng, nonce)];
}

/**
 * A view of capabilities for a joining device that doesn't have the genesis commit yet. It trusts
 * the root that the device's own chain is based on.
 */
export function capLookupFromChain([first, ...rest]: CapChain): CapLookup {
  assert(
    first !== undefined && first.cap.prf !== null,
    'the first capability of a joining device must name the root as its parent',
  );
  const { ws, iss, prf } = first.cap;
  const below = new Map([first, ...rest].map((cap) => [cap.id, { known: true, ...cap } as const]));
  const root = { ...rootCap(ws, iss), id: prf };
  return {
    ws,
    roots: first.cap.isMember ? [root, first] : [root],
    capOf: (id) => below.get(id) ?? null,
  };
}

function boundedText(what: string, bytesMax: number): Codec<string> {
  return validated(
    text(what),
    (given) => utf8(given).byteLength <= bytesMax,
    `the ${what} is too long`,
  );
}

const TICKET = record('ticket', {
  name: boundedText('name', NAME_BYTES_MAX),
  addresses: list(
    'addresses',
    boundedText('address', TICKET_ADDRESS_BYTES_MAX),
    TICKET_ADDRESSES_MAX,
  ),
  seed: bytes('key', 32),
  act: uint('rights'),
  caps: list('capabilities', ENCODED_CAP_CODEC),
});

/** `format` is the workspace's. Throws `too_large` if the data exceeds a ticket's limits. */
export function encodeTicket(ticket: Ticket, format = 1): string {
  const parts = TICKET.encode({ ...ticket, caps: ticket.caps.map(encodeSignedCap) });
  const payload = encodeCanonical(parts);
  if (payload.byteLength > TICKET_BYTES_MAX || orNull(() => TICKET.decode(parts)) === null) {
    throw new WnError('too_large', 'name, addresses and rights are too long for a ticket', {
      safe: 'nothing was changed',
      hint: 'give fewer or shorter addresses (--via), or a shorter name (--name)',
    });
  }
  return encodeLine(LINE, payload, LATER_VERSIONS.includes(format) ? format : 1);
}

/**
 * Parses a ticket, also in the text of a whole mail. Throws `invalid_ticket`, `expired`, and
 * `unknown_format` for a newer version's ticket.
 */
export function decodeTicket(given: string, nowMs: number): Ticket {
  if (given.trim() === '') {
    const hint = say`in CI, check that the job gets the secret with the ticket; ${elsewhere(wn('member add', ['NAME'], { ci: true }))} makes a ticket`;
    throw invalidTicket('the input is empty, not a ticket', hint);
  }
  const payload = decodeLine(LINE, given);
  if (payload === 'newer') throw newer();
  if (payload === 'other') {
    throw invalidTicket('this is not a ticket', 'a ticket is one line: wn-ticket-1.…');
  }
  if (payload === 'several') {
    throw invalidTicket('the text has several different tickets', 'copy only the one to use');
  }
  if (payload === 'cut') {
    const hint = `copy the whole line, up to its end, or ${ASK_SENDER}`;
    throw invalidTicket('the ticket is cut short', hint);
  }
  if (payload === 'damaged' || payload.byteLength > TICKET_BYTES_MAX) {
    throw invalidTicket('the ticket is damaged', `copy it again, or ${ASK_SENDER}`);
  }
  try {
    const ticket = decodePayload(payload);
    checkTime(leafOf(ticket.caps), nowMs);
    return ticket;
  } catch (error) {
    if (!(error instanceof WnError) || error.code !== 'invalid') throw error;
    throw invalidTicket(`the ticket was not made by wn: ${error.message}`, ASK_SENDER, error);
  }
}

/** Whether the text ends before its ticket does. */
export function isTicketUnfinished(text: string): boolean {
  return decodeLine(LINE, text) === 'cut';
}

function invalidTicket(message: string, hint: UserText, cause?: unknown): WnError {
  return new WnError('invalid_ticket', `${message}; nothing was changed`, { hint, cause });
}

function newer(): WnError {
  return new WnError('unknown_format', 'the ticket was made by a newer wn; nothing was changed', {
    hint: say`update wn on this machine, then join again (see ${wn('help', ['update'])})`,
  });
}

/** Throws `invalid`, and `unknown_format` if a capability is of a newer kind. */
function decodePayload(payload: Uint8Array): Ticket {
  const ticket = TICKET.decode(decodeCanonical(payload, TICKET_BYTES_MAX));
  const caps = ticket.caps.map(({ cap: encoded, sig }) => {
    const cap = decodeCap(encoded, sig);
    if (!cap.known) throw newer();
    return { id: cap.id, cap: cap.cap, sig };
  });
  const { cap: own } = checkLinks(caps);
  if (own.aud !== signerFromSeed(ticket.seed).publicKey) {
    throw invalid('a key that doesn’t belong to its capability');
  }
  const needed = isInvitation({ caps }) ? ticket.act : ticket.act | RIGHT_BITS.delegate;
  if (ticket.act === 0 || !hasRights(own.act, needed)) {
    throw invalid('rights that it does not have');
  }
  return { ...ticket, ws: own.ws, caps };
}

/**
 * Checks every link except the first one's parent, which only the genesis commit can show. Returns
 * the last capability.
 */
function checkLinks(chain: readonly SignedCap[]): SignedCap {
  if (chain.length >= CAP_DEPTH_MAX) throw invalid('too many delegations');
  let last: SignedCap | null = null;
  for (const link of chain) {
    const fits =
      last === null ||
      (link.cap.prf === last.id && whyWiderThanParent(link.cap, last.cap) === null);
    if (!fits || !isSignedByIssuer(link)) throw invalid('a broken chain of capabilities');
    last = link;
  }
  if (last === null) throw invalid('no capability');
  return last;
}

function invalid(why: string): WnError {
  return new WnError('invalid', why);
}

function checkTime({ cap }: SignedCap, nowMs: number): void {
  if (nowMs >= (cap.exp ?? Infinity)) {
    const what = cap.isMember === true && !isTicketCap(cap) ? 'invitation' : 'ticket';
    // A secret usually ends with its member, but only the list of members can show that.
    const renewal =
      what === 'ticket'
        ? say`; if the membership has ended, too, an admin first runs: ${elsewhere(wn('member set', ['NAME'], { expires: '90d' }))}`
        : '';
    throw new WnError('expired', `the ${what} expired on ${showMs(cap.exp)}; nothing was changed`, {
      hint:
        cap.isMember === true
          ? say`ask for a new one: ${elsewhere(wn('member invite', ['NAME']))}${renewal}`
          : ASK_AGAIN,
    });
  }
  if (nowMs < (cap.nbf ?? 0)) {
    throw invalidTicket(
      `the ticket is valid from ${showMs(cap.nbf)} on`,
      'wait until then, or set this machine’s clock',
    );
  }
}

/** Prints plain milliseconds beyond the range of a date. */
function showMs(ms: number | null): string {
  return ms !== null && ms <= 8.64e15 ? new Date(ms).toISOString() : `${ms} ms`;
}
