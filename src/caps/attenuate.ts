/**
 * Delegation. A capability is valid if a chain of signed capabilities leads from a root of the
 * workspace down to it. No capability may be wider than its parent (UCAN's semantics in a compact
 * form). A member's capability is the root of its own chain, once the roster has enrolled it.
 * `revocation.ts` handles revocation, which concerns commits and not chains.
 */
import { fromHex, toHex } from '../core/bytes.js';
import { setBounded } from '../core/collections.js';
import { verify, type Signer } from '../core/model/crypto.js';
import { assert, WnError } from '../core/errors.js';
import type { CapId, NodeId, WorkspaceId } from '../core/model/ids.js';
import { CAP_DEPTH_MAX, CAP_SIGNATURES_CACHED_MAX } from '../core/limits.js';
import { say } from '../core/phrase.js';
import type { Rng } from '../core/ports.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { RIGHT_BITS, hasRights, formatRights } from './acts.js';
import {
  decodeCap,
  encodeCap,
  signCap,
  type Cap,
  type ReceivedCap,
  type SignedCap,
} from './cap.js';
import {
  DENY_MESSAGES,
  deniedVerdict,
  heldVerdict,
  type DenyReason,
  type CapRefusal,
} from './reasons.js';
import type { EnrolmentLookup } from './enrolment.js';

/** The capabilities that a chain is looked up in. */
export interface CapLookup {
  readonly ws: WorkspaceId;
  /** The creator's root capability, and the recovery key's if genesis names one. */
  readonly roots: readonly SignedCap[];
  /**
   * A capability that some stored commit carries, even a void commit; null if there is none.
   * Returns only capabilities with a valid signature (`isSigned`), because anybody can carry a copy
   * with a bad one.
   */
  capOf(id: CapId): ReceivedCap | null;
  /** Absent for a verifier without the strong log. */
  readonly roster?: EnrolmentLookup | undefined;
}

/** Capabilities from the root down to the capability itself. */
export type CapChain = readonly SignedCap[];

/** The last capability of a chain. */
export function leafOf(chain: CapChain): SignedCap {
  const leaf = chain[chain.length - 1];
  assert(leaf !== undefined, 'a chain must have at least one capability');
  return leaf;
}

/** The capabilities that a verifier needs besides those which the genesis commit implies. */
export function signedLinksOf(chain: CapChain): CapChain {
  return chain.filter(({ sig }) => sig !== null);
}

/** The last enrolled capability of a verified chain. Nothing above it can end the chain. */
export function nearestEnrolled(chain: CapChain): SignedCap | undefined {
  return chain.findLast(({ enrolment }) => enrolment !== undefined);
}

export function isEndedByRoster(chain: CapChain): boolean {
  return (nearestEnrolled(chain)?.enrolment?.endings.length ?? 0) > 0;
}

export type CapChainResult = { readonly ok: true; readonly chain: CapChain } | CapRefusal;

/**
 * Checks that a worknode with this creation chain lies at or below `limit`. Compares whole ids, so
 * `/ab` isn't within `/a`. An empty limit contains nothing.
 */
export function isWithinScope(creationChain: readonly NodeId[], limit: readonly NodeId[]): boolean {
  return limit.length > 0 && limit.every((id, depth) => creationChain[depth] === id);
}

/** The reason why `child` is wider than `parent`; null if it isn't. Doesn't check signatures. */
export function whyWiderThanParent(child: Cap, parent: Cap): DenyReason | null {
  if (child.ws !== parent.ws) return 'wrong_workspace';
  if (child.iss !== parent.aud) return 'wrong_issuer';
  if (!hasRights(parent.act, RIGHT_BITS.delegate)) return 'no_delegate';
  if (!isWithinScope(child.scope, parent.scope)) return 'wider_home';
  if (!hasRights(parent.act, child.act)) return 'wider_acts';
  if ((child.nbf ?? 0) < (parent.nbf ?? 0)) return 'wider_time';
  if ((child.exp ?? Infinity) > (parent.exp ?? Infinity)) return 'wider_time';
  return fieldsWithin(child.fields, parent.fields) ? null : 'wider_fields';
}

/** Checks that `wide` permits everything that `narrow` permits. Ignores their times. */
export function capCovers(wide: Cap, narrow: Cap): boolean {
  const reaches = isWithinScope(narrow.scope, wide.scope) && hasRights(wide.act, narrow.act);
  return reaches && fieldsWithin(narrow.fields, wide.fields);
}

function fieldsWithin(child: Cap['fields'], parent: Cap['fields']): boolean {
  if (parent === null) return true;
  return child !== null && child.every((name) => parent.includes(name));
}

/**
 * Returns the chain of `leaf`, or the reason why it is invalid. Follows at most `CAP_DEPTH_MAX`
 * delegations. Checks signatures last and from the root down, so that forged capabilities cost at
 * most one check.
 */
export function verifyChain(leaf: SignedCap, view: CapLookup): CapChainResult {
  const chain: SignedCap[] = [leaf];
  let child = leaf;
  while (!view.roots.some((root) => root.id === child.id)) {
    if (child.cap.ws !== view.ws) return deniedVerdict('wrong_workspace');
    if (child.cap.prf === null) return deniedVerdict('not_rooted');
    if (child.cap.isMember === true && chain.length <= CAP_DEPTH_MAX) {
      if (view.roster?.enrolment(child.id)) break;
      return { ...deniedVerdict('not_enrolled'), awaits: child.id };
    }
    if (chain.length > CAP_DEPTH_MAX) return deniedVerdict('too_deep', `at most ${CAP_DEPTH_MAX}`);
    const parent = findCap(child.cap.prf, view);
    if (parent === null) return deniedVerdict('cap_missing', child.cap.prf);
    if (!parent.known) return heldVerdict('unknown_cap', parent.id);
    const fault = whyWiderThanParent(child.cap, parent.cap);
    if (fault !== null) return deniedVerdict(fault, child.id);
    chain.unshift(parent);
    child = parent;
  }
  const unsigned = chain.slice(1).find((link) => !isSignedByIssuer(link));
  if (unsigned !== undefined) return deniedVerdict('bad_signature', unsigned.id);
  return view.roster?.isStarted === true ? withEnrolments(chain, view.roster) : { ok: true, chain };
}

function withEnrolments(links: CapChain, roster: EnrolmentLookup): CapChainResult {
  const chain = links.map((link) => {
    const enrolment = roster.enrolment(link.id);
    return enrolment === null ? link : { ...link, enrolment };
  });
  const isBelowInvitation = chain.length > 1 && chain[0]?.enrolment?.kind === 'invitation';
  return isBelowInvitation ? deniedVerdict('only_to_join') : { ok: true, chain };
}

/** Finds a capability by id, including the roots. Returns null if it isn't stored here. */
export function findCap(id: CapId, view: CapLookup): ReceivedCap | null {
  const root = view.roots.find((one) => one.id === id);
  if (root === undefined) return view.capOf(id);
  return { known: true, id: root.id, cap: root.cap, sig: root.sig };
}

/** Returns a view that also finds `caps`, such as those in a commit or a hello message. */
export function withExtraCaps(view: CapLookup, caps: readonly ReceivedCap[]): CapLookup {
  const brought = new Map(caps.map((cap) => [cap.id, cap]));
  const capOf: CapLookup['capOf'] = (id) => view.capOf(id) ?? brought.get(id) ?? null;
  return { ws: view.ws, roots: view.roots, capOf, roster: view.roster };
}

const checked = new Map<string, boolean>();
const checkedEarlier = new WeakSet<SignedCap>();

/** Spares `isSignedByIssuer` the check of a capability that was stored only after passing it. */
export function noteSignatureChecked(signed: SignedCap): void {
  checkedEarlier.add(signed);
}

/** Checks the issuer's signature. Caches the result by id and signature. */
export function isSignedByIssuer(signed: SignedCap): boolean {
  if (checkedEarlier.has(signed)) return true;
  const { id, cap, sig } = signed;
  if (sig === null) return false;
  const key = id + toHex(sig);
  const known = checked.get(key);
  if (known !== undefined) return known;
  const good = verify(cap.iss, fromHex(id), sig);
  setBounded(checked, key, good, CAP_SIGNATURES_CACHED_MAX);
  return good;
}

/** The terms that an issuer chooses. */
export type CapTerms = Pick<Cap, 'aud' | 'scope' | 'act' | 'nbf' | 'exp' | 'fields'>;

/**
 * Issues a capability under `parent`. Throws `denied` if `parent` doesn't allow it, and `invalid`
 * for terms that no capability can hold.
 */
export function delegateCap(
  parent: SignedCap,
  terms: CapTerms,
  signer: Signer,
  rng: Rng,
  n = toHex(rng.bytes(16)),
): ReturnType<typeof signCap> {
  const { aud, scope, act, nbf, exp, fields } = terms;
  const cap: Cap = {
    ...{ aud, scope, act, nbf, exp, fields },
    ws: parent.cap.ws,
    iss: signer.publicKey,
    prf: parent.id,
    n,
  };
  const fault = whyWiderThanParent(cap, parent.cap);
  if (fault !== null) {
    const next =
      fault === 'no_delegate'
        ? say`run it on a device that may invite others, or ask its owner for a ticket (${elsewhere(wn('invite', { act: formatRights(terms.act | RIGHT_BITS.delegate) }))}) and use it here: ${wn('join', ['TICKET'])}`
        : 'ask for less, or run it on the device that made the workspace';
    throw new WnError('denied', `no capability was issued: ${DENY_MESSAGES[fault]}`, {
      safe: 'nothing was changed',
      hint: next,
    });
  }
  const signed = signCap(cap, signer);
  decodeCap(encodeCap(cap), signed.sig); // throws if other devices couldn't read it
  return signed;
}
