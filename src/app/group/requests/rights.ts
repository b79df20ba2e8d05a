/**
 * Chooses the capability for a request. A request cites one capability, which must allow all of its
 * actions. If none does, the group refuses the request and gives the reason.
 */
import { RIGHT_BITS, hasRights } from '../../../caps/acts.js';
import {
  findCap,
  isWithinScope,
  signedLinksOf,
  verifyChain,
  withExtraCaps,
  type CapChain,
} from '../../../caps/attenuate.js';
import { encodeSignedCap, type Cap, type SignedCap } from '../../../caps/cap.js';
import type { RecoveryOptions } from '../../../consensus/ledger/succession.js';
import { orderValueIn } from '../../../consensus/purge/orderReceipt.js';
import {
  provenCreationChains,
  isAdminOf,
  decodeCapsOrNull,
  whyActionsDenied,
  type RequestWithoutCaps,
} from '../../../consensus/strong/authority.js';
import { checkAdmissible } from '../../../consensus/driver/proposals.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import {
  linksFor,
  provesRight,
  type EntitledSigner,
} from '../../../consensus/strong/deviceProof.js';
import { parseSignedRequest } from '../../../consensus/strong/request.js';
import type {
  Action,
  GroupIdentity,
  Request,
  SignedRequest,
} from '../../../consensus/strong/types.js';
import { WnError } from '../../../core/errors.js';
import { decodeGroup } from '../../../core/model/commit.js';
import type { Signer } from '../../../core/model/crypto.js';
import type { NodeId } from '../../../core/model/ids.js';
import { denied } from '../../../repo/rights/api.js';
import type { Replica } from '../../../repo/replica.js';
import { joinPath } from '../../../tree/paths/names.js';

export function holdsAnyCapability(replica: Replica): boolean {
  return replica.author.held.length > 0;
}

/**
 * Returns a predicate that tests whether a capability grants `acts` in the whole workspace, as
 * voters need.
 */
export function workspaceWideCapFilter({ root }: Replica, acts: number): (cap: Cap) => boolean {
  return ({ act, scope }) => hasRights(act, acts) && isWithinScope([root], scope);
}

/**
 * Throws `denied` if this device holds no capability. Remotes would refuse it with a less helpful
 * error: that there is no such workspace.
 */
export function checkHoldsCapability(replica: Replica): void {
  if (!holdsAnyCapability(replica)) throw denied('this device has no valid right here', replica);
}

/**
 * Checks requests that came over the network. Throws `denied` or `clock` for one that the group
 * would never accept, so that it takes no room in the log.
 */
export function checkReceivedRequests(
  replica: Replica,
  ledger: Ledger,
  requests: readonly SignedRequest[],
): void {
  const nowMs = replica.ports.clock.wallMs();
  for (const signed of requests) checkAdmissible(ledger.state, signed, nowMs);
  checkMayOrderPurges(replica, ledger, requests);
  checkRequestsNotRevoked(replica, ledger, requests);
}

/** The evaluation doesn't know the right `purge`, and would carry out the deletes. Throws `denied`. */
export function checkMayOrderPurges(
  { authority, ports }: Replica,
  { state: { group } }: Ledger,
  requests: readonly SignedRequest[],
): void {
  for (const signed of requests) {
    const { request } = parseSignedRequest(signed);
    if (request === null || orderValueIn(group.root, request.actions) === undefined) continue;
    if (!provesRight(group, { ...request, device: request.author }, 'purge', ports.clock.wallMs()))
      throw denied(
        'this device has no right to purge',
        { authority, device: request.author },
        { act: RIGHT_BITS.purge },
      );
  }
}

/**
 * Rejects requests under revoked capabilities. The group itself can't see revocations, so the
 * member that forwards a request checks them. Requests that already have an answer pass. Throws
 * `denied`.
 */
export function checkRequestsNotRevoked(
  replica: Replica,
  ledger: Ledger,
  requests: readonly SignedRequest[],
): void {
  const revoked = requests.find((signed) => usesRevokedCapability(replica, ledger, signed));
  if (revoked === undefined) return;
  const device = parseSignedRequest(revoked).request!.author;
  throw denied('the right for this request was revoked', { authority: replica.authority, device });
}

/** True if a request is new and this copy knows that its capability was revoked. */
export function usesRevokedCapability(
  { authority }: Replica,
  { state }: Ledger,
  signed: SignedRequest,
): boolean {
  const { id, request } = parseSignedRequest(signed);
  if (request === null || state.answered.get(id) !== undefined) return false;
  const chain = authority.chainOf(request.cap) ?? chainIn(authority, request);
  return chain !== null && authority.isRevoked(chain, null);
}

/** The chain of a capability that no commit carries yet. */
function chainIn(authority: Replica['authority'], { cap, caps }: Request): CapChain | null {
  const view = withExtraCaps(authority, decodeCapsOrNull(caps) ?? []);
  const leaf = findCap(cap, view);
  const verified = leaf?.known === true ? verifyChain(leaf, view) : null;
  return verified?.ok === true ? verified.chain : null;
}

/**
 * The chain of a capability that allows all actions. Throws `denied` if they need several
 * capabilities.
 */
export function capChainForRequest(
  replica: Replica,
  group: GroupIdentity,
  request: RequestWithoutCaps,
): CapChain {
  checkHoldsCapability(replica);
  const caps = replica.author.held;
  const creationChains = provenCreationChains(group, request);
  const allows = (actions: readonly Action[]) => (held: SignedCap) =>
    whyActionsDenied(group, { cap: held.cap, creationChains }, { actions }) === null;
  // Only an admin can end other devices' claims, and only the group knows whose claim it is. So an
  // admin's capability is preferred. If a storage decides, an expiry needs `strong`.
  const mayEnd = ({ cap }: SignedCap): boolean =>
    request.actions.every((one) =>
      one.action === 'expire'
        ? hasRights(cap.act, RIGHT_BITS.strong)
        : one.action !== 'unclaim' || isAdminOf({ cap, creationChains }, one.node),
    );
  const isOrder = orderValueIn(group.root, request.actions) !== undefined;
  const mayPurge = workspaceWideCapFilter(replica, RIGHT_BITS.purge);
  const sufficient = caps
    .filter(allows(request.actions))
    .filter(({ cap }) => !isOrder || mayPurge(cap));
  const own = sufficient.find(mayEnd) ?? sufficient[0];
  if (
    own === undefined &&
    !isOrder &&
    request.actions.every((action) => caps.some(allows([action])))
  ) {
    const first = caps.filter(allows(request.actions.slice(0, 1)));
    const others = request.actions.filter((action) => !first.some(allows([action])));
    throw needsSeveralRights(replica, others);
  }
  return chainOfHeld(replica, own ?? caps[0]);
}

function chainOfHeld(replica: Replica, leaf: SignedCap | undefined): CapChain {
  const given = replica.author.given?.caps ?? [];
  if (leaf === undefined || leaf === given.at(-1)) return given;
  const verified = verifyChain(leaf, replica.authority);
  return verified.ok ? verified.chain : [];
}

/**
 * This device as one that may append to a storage (`strong`), or also move the decisions (`admin`).
 * Null if it lacks that right.
 */
export function entitledSigner(
  replica: Replica,
  signer: Signer,
  right: 'strong' | 'admin',
): EntitledSigner | null {
  const isAdmin = workspaceWideCapFilter(replica, RIGHT_BITS.strong | RIGHT_BITS.admin);
  const leaf = replica.author.held.find(({ cap }) =>
    right === 'admin' ? isAdmin(cap) : hasRights(cap.act, RIGHT_BITS.strong),
  );
  if (leaf === undefined) return null;
  const chain = chainOfHeld(replica, leaf);
  const caps = signedLinksOf(chain).map(encodeSignedCap);
  const links = right === 'admin' ? linksFor(replica.authority.roster, caps) : {};
  return { signer, cap: leaf.id, caps, control: controlGroupFor(replica, chain), ...links };
}

/** What a verifier needs to know the root of this chain, or of the links above it. */
export function controlGroupFor(replica: Replica, chain: CapChain): Uint8Array | null {
  const { authority } = replica;
  const recovery = authority.genesis()?.recovery;
  const above = chain[0] === undefined ? [] : authority.roster.linksAbove(chain[0], Infinity);
  const isRecovered = [...above, ...chain].some(({ cap }) =>
    [cap.iss, cap.aud].includes(recovery ?? ''),
  );
  return isRecovered ? genesisControlGroup(replica) : null;
}

/** The proof that this device may vote. Null if it may not. */
export function capsToVote(replica: Replica): EntitledSigner['caps'] | null {
  const mayVote = workspaceWideCapFilter(replica, RIGHT_BITS.vote);
  const leaf = replica.author.held.find(({ cap }) => mayVote(cap));
  return leaf === undefined ? null : signedLinksOf(chainOfHeld(replica, leaf)).map(encodeSignedCap);
}

/** The op group of the genesis commit that names the recovery key. */
export function genesisControlGroup({ genesis }: Replica): Uint8Array | null {
  const isControl = (bytes: Uint8Array | null): boolean =>
    bytes !== null && decodeGroup(bytes).ops.some(({ op }) => op === 'genesis');
  return genesis?.groups.find(isControl) ?? null;
}

const PATHS_NAMED_MAX = 5;

function needsSeveralRights({ view }: Replica, actions: readonly Action[]): WnError {
  const paths = new Set<string>();
  for (const action of actions) {
    const at = 'node' in action ? action.node : 'parent' in action ? action.parent : null;
    const path = at === null ? null : view.pathOf(at);
    if (path !== null) paths.add('name' in action ? joinPath(path, action.name) : path);
  }
  const named = [...paths].slice(0, PATHS_NAMED_MAX).join(', ');
  return new WnError('denied', 'no single right of this device allows all of that at once', {
    safe: 'nothing was changed',
    hint: `commit these separately: ${named}${paths.size > PATHS_NAMED_MAX ? ', …' : ''}`,
  });
}

const allowsClaims = ({ cap }: SignedCap): boolean =>
  hasRights(cap.act, RIGHT_BITS.strong | RIGHT_BITS.write);

export function mayClaimAnything({ author }: Replica): boolean {
  return author.held.some(allowsClaims);
}

/**
 * Filters `nodes` to those that a single capability covers, since a request cites only one. Prefers
 * the capability that covers the earliest node in the list. If no capability allows claims, still
 * returns candidates, so that the group's refusal tells the user why.
 */
export function claimableNodes(replica: Replica, nodes: readonly NodeId[]): readonly NodeId[] {
  const { held } = replica.author;
  if (held.length === 0) return nodes;
  const strong = held.filter(allowsClaims);
  const choices = (strong.length > 0 ? strong : held).map(({ cap }) =>
    nodes.filter((node) => {
      // A right on the whole workspace saves reading the record of each worknode.
      if (isWithinScope([replica.root], cap.scope)) return true;
      const creationChain = replica.authority.creationChainOf(node);
      return creationChain === null || isWithinScope(creationChain, cap.scope);
    }),
  );
  const rankOf = ([first]: readonly NodeId[]): number =>
    first === undefined ? nodes.length : nodes.indexOf(first);
  return choices.sort((a, b) => rankOf(a) - rankOf(b))[0] ?? [];
}

/**
 * The right to recover the group: the creator's, or with a roster an owner's, and the recovery key's.
 * Null if this key lacks it.
 */
export function recoveryRightOf(
  replica: Replica,
  { roots, roster }: GroupIdentity,
  key: Signer,
): RecoveryOptions['by'] | null {
  const enrolled = roster.key(key.publicKey);
  const caps = roster.isStarted
    ? (enrolled === null ? [] : roster.capsOf(enrolled)).filter(
        ({ enrolment }) => enrolment?.role === 'owner',
      )
    : roots.filter(({ cap }) => cap.aud === key.publicKey);
  const root = caps.find(({ sig }) => sig === null);
  if (root !== undefined) return { key, control: controlGroupFor(replica, [root]) };
  const own = caps.findLast(({ cap }) => cap.isMember);
  if (own === undefined) return null;
  const cap = encodeSignedCap(own);
  const holder = { cap, links: linksFor(roster, [cap]).links ?? [] };
  return { key, control: controlGroupFor(replica, [own]), holder };
}
