/**
 * A server's signed report on what it has done with the commits that it got (docs/design/reports.md).
 * It has no free text and no path, so nothing of a hook's output or of a purged file can spread with it.
 */
import { concat, fromHex, equalBytes } from '../../core/bytes.js';
import {
  asArray,
  asUint,
  decodeCanonical,
  encodeCanonical,
} from '../../core/encoding/canonical.js';
import {
  flag,
  hex,
  id,
  list,
  nullable,
  optional,
  record,
  text,
  uint,
  validated,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import { orNull } from '../../core/errors.js';
import { hash, verify, type Signer } from '../../core/model/crypto.js';
import type { WorkspaceId } from '../../core/model/ids.js';
import { isTagName } from '../../core/text/tagName.js';

export const REPORT_BYTES_MAX = 1_024;
/** A report remembers how this many releases ended. */
export const TRIED_RELEASES_MAX = 8;
export const PLACE_BYTES = 8;
const STATE_PREFIX_BYTES = 8;
const SIGNATURE_BYTES = 64;

/** The position is the number on the wire, and the names are in JSON output. */
const OUTCOMES = [
  'taken',
  'pending',
  'failed',
  'hook_failed',
  'check_refused',
  'unpublished',
  'unwritten',
  'disk_full',
  'hook_off',
  'tag_unreadable',
] as const;
export type DeliveryOutcome = (typeof OUTCOMES)[number];

const OUTCOME: Codec<DeliveryOutcome> = {
  encode: (outcome) => OUTCOMES.indexOf(outcome),
  // A later version may know more ways to fail.
  decode: (value) => OUTCOMES[asUint(value, 'outcome')] ?? 'failed',
};

const TRIED = record('tried release', { state: hex('state', STATE_PREFIX_BYTES), wasTaken: flag });

const FIELDS = {
  device: id('device'),
  /** Tells the copies of one device apart: a hash of the folder's path. */
  place: hex('place', PLACE_BYTES),
  /** The server's time in milliseconds, but always more than in its last report. The greatest counts. */
  serial: uint('serial'),
  /** Null for a copy that delivers its newest files. */
  tag: nullable(validated(text('tag'), isTagName, 'a malformed tag')),
  /** The commit of the tag's newest move there, and the state that it names. */
  move: nullable(record('move', { commit: hex('commit'), state: hex('state') })),
  outcome: OUTCOME,
  /** The state that its folder or its link shows. Null if that isn't known. */
  serves: nullable(hex('state')),
  /** The releases that it took, or that its hooks refused. Newest first. */
  tried: list('tried releases', TRIED, TRIED_RELEASES_MAX),
  /** Present if it has taken the move, but a file was changed there. */
  differs: optional(flag),
};
const BODY = record('report', FIELDS);

export interface ServerReport extends Decoded<typeof BODY> {
  /** Follows `differs`. Always sent, because a pipeline may refuse to release to a server without it. */
  readonly readsParts?: true;
}

export interface SignedReport extends ServerReport {
  /** The body, followed by the signature. */
  readonly bytes: Uint8Array;
}

export function isFailure(outcome: DeliveryOutcome): boolean {
  return outcome !== 'taken' && outcome !== 'pending';
}

/** The form in which `tried` names a state. */
export function statePrefix(state: string): string {
  return state.slice(0, 2 * STATE_PREFIX_BYTES);
}

/** Names one copy of one device. */
export function serverKey({ device, place }: Pick<ServerReport, 'device' | 'place'>): string {
  return device + place;
}

/** True if the two differ at most in their serials. */
export function saySame(a: Omit<ServerReport, 'serial'>, b: Omit<ServerReport, 'serial'>): boolean {
  return equalBytes(encodeBody({ ...a, serial: 0 }), encodeBody({ ...b, serial: 0 }));
}

export function signReport(ws: WorkspaceId, report: ServerReport, signer: Signer): SignedReport {
  const body = encodeBody(report);
  return { ...report, bytes: concat([body, signer.sign(hashToSign(ws, body))]) };
}

/** Null if the bytes are malformed or too many. Doesn't check the signature. */
export function decodeReport(bytes: Uint8Array): SignedReport | null {
  if (bytes.byteLength > REPORT_BYTES_MAX) return null;
  return orNull(() => {
    const parts = asArray(decodeCanonical(bytes.subarray(0, -SIGNATURE_BYTES)), 'report');
    // A later version may append fields. The copy keeps the rest of a frame from staying in memory.
    const { length } = Object.keys(FIELDS);
    const { differs, ...known } = BODY.decode(parts.slice(0, length));
    const readsParts = length < parts.length && parts[length] === flag.encode(true);
    return {
      ...known,
      ...(differs && { differs }),
      ...(readsParts && { readsParts }),
      bytes: Uint8Array.from(bytes),
    };
  });
}

export function isSignedByServer(ws: WorkspaceId, { device, bytes }: SignedReport): boolean {
  const signed = hashToSign(ws, bytes.subarray(0, -SIGNATURE_BYTES));
  return verify(device, signed, bytes.subarray(-SIGNATURE_BYTES));
}

function encodeBody(report: ServerReport): Uint8Array {
  if (report.readsParts !== true) return encodeCanonical(BODY.encode(report));
  const known = BODY.encode({ ...report, differs: report.differs ?? false });
  return encodeCanonical([...known, flag.encode(true)]);
}

function hashToSign(ws: WorkspaceId, body: Uint8Array): Uint8Array {
  return hash('wn/report/1', fromHex(ws), body);
}
