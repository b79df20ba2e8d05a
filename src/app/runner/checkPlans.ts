/**
 * Checks what an anchor has planned and answered. A job signs only requests that do what it has asked
 * for, and believes only outcomes that a majority of the voters has signed.
 */
import { encodeSignedCap } from '../../caps/cap.js';
import { verifyReceipt } from '../../consensus/receipts/receipt.js';
import { decodeReceipt } from '../../consensus/receipts/receiptText.js';
import { decodeEntryData } from '../../consensus/strong/entry.js';
import { decodeRequest, encodeRequest, signRequests } from '../../consensus/strong/request.js';
import type { Action, Proof, Request, SignedRequest } from '../../consensus/strong/types.js';
import { equalBytes, toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { asValue, type Value } from '../../crdt/value.js';
import { markLocation } from '../../repo/fold/api.js';
import type { StoredMove } from '../../repo/tags/api.js';
import { relativeKeys } from '../../tree/commit/setFields.js';
import { keyOfField } from '../../tree/commit/strongDraft.js';
import { applyAssignments, type Assignment } from '../../tree/fields/assignments.js';
import { schemaOfText } from '../../tree/fields/committedSchema.js';
import { asField, equalFields, toFieldValue, type Field } from '../../tree/fields/field.js';
import type { RunnerAnswer } from '../runnerHost/calls.js';
import type { Runner } from './identity.js';

/** A claim as the group knows it. */
export interface ProvenClaim {
  readonly node: NodeId;
  /** The index of the entry that made it. */
  readonly entry: number;
}

export function wrongPlan(): WnError {
  return new WnError('invalid', 'an anchor has planned something else than was asked for');
}

/** Throws `invalid`. */
export function plannedRequest(draft: Uint8Array, nonce: Uint8Array): Request {
  const request = decodeRequest(draft);
  if (request.transactions !== undefined || !equalBytes(request.nonce, nonce)) throw wrongPlan();
  return request;
}

/** Throws `invalid` unless the request has one action, which `isAsked` accepts. */
export function onlyAction<Kind extends Action['action']>(
  { actions: [action, ...more] }: Request,
  kind: Kind,
  isAsked: (action: Extract<Action, { readonly action: Kind }>) => boolean,
): Extract<Action, { readonly action: Kind }> {
  const own = action as Extract<Action, { readonly action: Kind }>;
  if (more.length > 0 || action?.action !== kind || !isAsked(own)) throw wrongPlan();
  return own;
}

/** Throws `invalid` unless the request accepts the proposal, and only if no other move was faster. */
export function checkTagDecision(
  request: Request,
  placeholder: NodeId,
  { nonce, after }: NonNullable<StoredMove['proposal']>,
): Request {
  onlyAction(
    request,
    'set',
    ({ node, value }) =>
      node === placeholder && value instanceof Uint8Array && toHex(value) === nonce,
  );
  const isGuarded = request.expects.some((one) =>
    after === 0
      ? one.expect === 'unowned' && one.node === placeholder
      : one.expect === 'index' && one.node === placeholder && one.index === after,
  );
  if (!isGuarded) throw wrongPlan();
  return request;
}

export function signAsRunner({ signer, caps }: Runner, request: Request): SignedRequest {
  const own = { author: signer.publicKey, cap: caps.at(-1)!.id, caps: caps.map(encodeSignedCap) };
  return signRequests([encodeRequest({ ...request, ...own })], signer)[0]!;
}

/** Throws `invalid` unless the receipt is valid, and is that of this request. */
export function provenOutcome({ ticket }: Runner, signed: SignedRequest, text: string): Proof {
  const receipt = decodeReceipt(text);
  const verdict = verifyReceipt(receipt, { from: 'workspace', ws: ticket.ws });
  const { proof } = receipt;
  const fault = !verdict.ok
    ? verdict.fault
    : !equalBytes(decodeEntryData(proof.entry.data).signed.bytes, signed.bytes)
      ? 'other_request'
      : proof.outcome.outcome === 'repeat' && 'repeat';
  if (fault === false) return proof;
  throw new WnError('invalid', `the voters haven’t signed that answer (${fault})`);
}

export interface CheckedFields {
  readonly request: Request;
  /** The new values of the fields that the job only counts up or adds to. */
  readonly values: ReadonlyMap<string, Value>;
  /** The expectations that only fail if somebody else was faster. */
  readonly relative: ReadonlySet<number>;
}

interface AskedFields {
  readonly assignments: readonly Assignment[];
  /** The values of `--expect`. */
  readonly expect: readonly string[];
  readonly isUnderClaim: boolean;
}

/**
 * Computes the new values itself, and compares them with the plan. Adds the expectation that a counted
 * field still has the value that it was counted from, so that an anchor can't give out a number twice.
 * Null if the plan has other values or changes the text: then only a copy can tell what is right.
 * Throws `invalid`.
 */
export function checkFieldsPlan(
  request: Request,
  { node, path, schema, before: fields, relative }: NonNullable<RunnerAnswer<'planFields'>>,
  { assignments, expect, isUnderClaim }: AskedFields,
): CheckedFields | null {
  const before = new Map(fields.map(({ key, crdt, value }) => [key, asField(value, crdt)]));
  const { set, unset } = applyAssignments(assignments, before, schemaOfText(schema), path, null);
  const marks = [undefined, ...assignments.map(({ key }) => [key])].map((field) =>
    keyOfField(markLocation(node, field)),
  );
  const written = new Map<string, Value | undefined>();
  for (const action of request.actions) {
    if (action.action !== 'set') throw wrongPlan();
    if (marks.includes(keyOfField(action))) continue;
    const [key, ...nested] = action.path;
    if (action.node !== node || nested.length > 0) throw wrongPlan();
    if (typeof key !== 'string') return null;
    const value = action.value === undefined ? undefined : asValue(action.value);
    if (!set.has(key) && !unset.has(key)) throw wrongPlan();
    if (!(unset.has(key) ? value === undefined : isValueOf(set.get(key), value))) return null;
    written.set(key, value);
  }
  const isLeftOut = (key: string): boolean =>
    !written.has(key) &&
    (set.has(key) ? !isValueOf(set.get(key), before.get(key)?.value) : before.has(key));
  const { expects } = request;
  const hasExpectation = (text: string): boolean =>
    expects.some((one) => 'path' in one && text.includes(`#${one.path.join('.')}`));
  if (assignments.some(({ key }) => isLeftOut(key))) return null;
  if (!expect.every(hasExpectation)) throw wrongPlan();
  if (isUnderClaim && !expects.some((one) => one.expect === 'token')) throw wrongPlan();
  const counted = [...relativeKeys(assignments)].filter((key) => written.has(key));
  const isUnowned = (key: string): boolean =>
    expects.some(
      (one) => one.expect === 'unowned' && keyOfField(one) === keyOfField({ node, path: [key] }),
    );
  const added = counted
    .filter((key) => typeof written.get(key) === 'number' && !isUnowned(key))
    .map((key) => ({ expect: 'value', node, path: [key], value: before.get(key)?.value }) as const);
  return {
    request: { ...request, expects: [...expects, ...added] },
    values: new Map(counted.map((key) => [key, written.get(key) ?? null])),
    relative: new Set([...relative, ...added.map((_, at) => expects.length + at)]),
  };
}

function isValueOf(field: Field | undefined, value: Value | undefined): boolean {
  if (field === undefined || value === undefined) return false;
  return equalFields(field, asField(toFieldValue(value), field.crdt));
}
