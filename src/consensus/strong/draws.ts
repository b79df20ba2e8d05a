/**
 * Tells a draw from other writes of a number. A request has only the new value, so `build++` and
 * `build=8` would look alike. Therefore a request that counts states its expectation about the field
 * twice, which changes no outcome in any version (docs/design/consensus.md).
 */
import { equalBytes, utf8 } from '../../core/bytes.js';
import type { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import type { Expectation, Request } from './types.js';
import { fieldKey } from './worknodes.js';

export interface FieldAddress {
  readonly node: NodeId;
  readonly path: FieldPath;
}

/** A whole number in a field of the user's. */
export interface NumberWrite extends FieldAddress {
  readonly type: number;
  readonly value: number;
}

/** The nonce of a request that raises counters to numbers which are in use begins with these bytes. */
const RAISE_TAG = utf8('rais');

/** The reason of a refusal, in an error's details. */
export const STOP_REASONS = ['void_numbers', 'void_tokens'] as const;
export type VoidStopReason = (typeof STOP_REASONS)[number];

/** A voter's refusal travels as a code and a text, and earlier versions can only print that text. */
export const STOP_TEXTS: Readonly<Record<VoidStopReason, string>> = {
  void_numbers:
    'this counter is stopped, because a recovery has dropped numbers that are in use; to go on: wn sync && wn anchors void --raise',
  void_tokens:
    'claims are stopped, because a recovery has dropped higher fencing tokens; to go on: wn sync && wn anchors recover',
};

export function stopReasonOf({ details }: WnError): VoidStopReason | undefined {
  return STOP_REASONS.find((reason) => reason === details['reason']);
}

export function fieldAddressKey({ node, path }: FieldAddress): string {
  return node + fieldKey(path);
}

/** Takes actions or effects. */
export function numberWritesIn(parts: readonly object[]): readonly NumberWrite[] {
  return parts.flatMap((part) => {
    if (!('value' in part) || !Number.isSafeInteger(part.value)) return [];
    const { node, path, type, value } = part as NumberWrite;
    return typeof path[0] === 'string' ? { node, path, type, value } : [];
  });
}

function expectationsAbout(expects: readonly Expectation[], field: FieldAddress) {
  const key = fieldAddressKey(field);
  return expects.filter((one) => one.expect !== 'token' && fieldAddressKey(one) === key);
}

/** Marks these fields as counted. Each needs an expectation already. */
export function withCountedFields(
  expects: readonly Expectation[],
  fields: readonly FieldAddress[],
): readonly Expectation[] {
  return [...expects, ...fields.flatMap((field) => expectationsAbout(expects, field).slice(0, 1))];
}

export function asRaiseNonce(nonce: Uint8Array): Uint8Array {
  return Uint8Array.of(...RAISE_TAG, ...nonce.subarray(RAISE_TAG.length));
}

export function isRaise({ nonce }: Request): boolean {
  return equalBytes(nonce.subarray(0, RAISE_TAG.length), RAISE_TAG);
}

/** True if the request says that it counts this field, up or down. */
export function isCounted(request: Request, field: FieldAddress): boolean {
  return expectationsAbout(request.expects, field).length > 1;
}

/**
 * True if the write hands out a number. An edit of the file, or an earlier version, doesn't say that
 * it counts, so a step of one is a draw, too. But not beside a claim, where a worker counts its attempts.
 */
export function isDraw(request: Request, write: NumberWrite, before: unknown): boolean {
  if (isCounted(request, write)) return typeof before !== 'number' || before < write.value;
  const isPlain =
    request.actions.every(({ action }) => action === 'set') &&
    request.expects.every(({ expect }) => expect !== 'token');
  return isPlain && before === write.value - 1;
}

/** True if `next` takes a number back. `++` counts a missing field as 0. */
export function isLowering(before: unknown, next: unknown): boolean {
  const number = next ?? 0;
  return typeof before === 'number' && typeof number === 'number' && number < before;
}
