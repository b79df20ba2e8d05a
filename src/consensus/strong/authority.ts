/**
 * Checks the author's rights for each action of a request. A request proves the location of its
 * worknodes and carries the author's chain of capabilities. The result depends only on the request
 * and the group's roster, so all voters and later verifiers agree. `claims.ts` checks a claim's owner.
 */
import { RIGHT_BITS, hasRights, type RightName } from '../../caps/acts.js';
import {
  findCap,
  isEndedByRoster,
  leafOf,
  isWithinScope,
  verifyChain,
  withExtraCaps,
  type CapLookup,
} from '../../caps/attenuate.js';
import { decodeCap, type Cap, type ReceivedCap, type SignedCap } from '../../caps/cap.js';
import { verifyChainByLinks } from '../../caps/links.js';
import { whyRightMissing, whyHolderMayNotUse } from '../../caps/verdict.js';
import { equalBytes } from '../../core/bytes.js';
import { setBounded } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { nodeId, type CapId, type DeviceId, type NodeId } from '../../core/model/ids.js';
import { CREATION_CHAIN_IDS_MAX } from '../../core/limits.js';
import { createdNodeId } from './request.js';
import type {
  Action,
  EncodedSignedCap,
  MembershipChange,
  GroupIdentity,
  CreationStep,
  RejectionReason,
  Request,
} from './types.js';

/** Size limit of the cache of worknode ids computed from creation steps. */
const STEPS_CACHED_MAX = 16_384;

/** Size limit of the cache of verified capability chains. */
const CHAINS_CACHED_MAX = 1_024;

/** The worknodes from the root down to each worknode, itself included. */
export type CreationChains = ReadonlyMap<NodeId, readonly NodeId[]>;

/** A request whose capability isn't chosen yet. */
export type RequestWithoutCaps = Omit<Request, 'cap' | 'caps'>;

/** The author's capability, and the locations of the worknodes in the request. */
export interface RequestCapAndChains {
  readonly cap: Cap;
  readonly creationChains: CreationChains;
}

/** A capability that a device cites, with its chain. */
export interface CitedCap {
  readonly device: DeviceId;
  readonly cap: CapId;
  readonly caps: readonly EncodedSignedCap[];
}

/**
 * Returns the capability if the device holds it at the given time, else null. A verifier that may
 * lack entries gives the `links` above a member's capability. The evaluation never does.
 */
export function heldCap(
  group: GroupIdentity,
  { device, cap, caps }: CitedCap,
  timeMs: number,
  links?: readonly EncodedSignedCap[],
): SignedCap | null {
  const leaf =
    chainLeaf(group, cap, caps) ??
    (links === undefined ? null : checkChain(group, cap, [...links, ...caps], verifyChainByLinks));
  return leaf === null || whyHolderMayNotUse(leaf, device, timeMs) !== null ? null : leaf;
}

/** Like `heldCap`, for everything but changes of the roster: an invitation gives no right. */
export function validCapOfDevice(...cited: Parameters<typeof heldCap>): Cap | null {
  const leaf = heldCap(...cited);
  return leaf === null || leaf.enrolment?.kind === 'invitation' ? null : leaf.cap;
}

interface Checked {
  readonly group: GroupIdentity;
  readonly caps: readonly EncodedSignedCap[];
  readonly leaf: SignedCap | null;
}

const checked = new Map<CapId, Checked>();

/**
 * Returns the last capability of a valid chain, else null. Results are cached, because an author's
 * next request usually carries the same chain.
 */
function chainLeaf(
  group: GroupIdentity,
  id: CapId,
  caps: readonly EncodedSignedCap[],
): SignedCap | null {
  const known = checked.get(id);
  if (known?.group === group && sameCaps(known.caps, caps)) return known.leaf;
  const leaf = checkChain(group, id, caps, verifyChain);
  setBounded(checked, id, { group, caps, leaf }, CHAINS_CACHED_MAX);
  return leaf;
}

function sameCaps(a: readonly EncodedSignedCap[], b: readonly EncodedSignedCap[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ cap, sig }, at) => {
      const other = b[at];
      return other !== undefined && equalBytes(cap, other.cap) && equalBytes(sig, other.sig);
    })
  );
}

function checkChain(
  group: GroupIdentity,
  id: CapId,
  caps: readonly EncodedSignedCap[],
  verify: typeof verifyChain,
): SignedCap | null {
  const carried = decodeCapsOrNull(caps);
  if (carried === null) return null;
  const { ws, roots, roster } = group;
  const enrolled: CapLookup = { ws, roots, roster, capOf: (one) => roster.capOf(one) };
  const view = withExtraCaps(enrolled, carried);
  const leaf = findCap(id, view);
  const verified = leaf?.known === true ? verify(leaf, view) : null;
  return verified?.ok === true && !isEndedByRoster(verified.chain) ? leafOf(verified.chain) : null;
}

/** Returns null if any capability is malformed. */
export function decodeCapsOrNull(caps: readonly EncodedSignedCap[]): readonly ReceivedCap[] | null {
  return orNull(() => caps.map(({ cap, sig }) => decodeCap(cap, sig)));
}

/**
 * Returns the locations that a request proves, including those of the worknodes that it creates.
 */
export function provenCreationChains(
  group: GroupIdentity,
  request: RequestWithoutCaps,
): CreationChains {
  const creationChains = new Map<NodeId, readonly NodeId[]>([[group.root, [group.root]]]);
  for (const proven of request.creationSteps) {
    const creationChain = [group.root];
    let at = group.root;
    for (const step of proven) {
      at = stepDown(step, at);
      creationChain.push(at);
    }
    creationChains.set(at, creationChain);
  }
  request.actions.forEach((action, index) => {
    if (action.action !== 'create') return;
    const above = creationChains.get(action.parent);
    if (above === undefined || above.length >= CREATION_CHAIN_IDS_MAX) return;
    const id = createdNodeId(request, index, action.parent);
    creationChains.set(id, [...above, id]);
  });
  return creationChains;
}

const steps = new Map<number, { step: CreationStep; parent: NodeId; id: NodeId }>();

/**
 * Computes the id of a child worknode. Results are cached, since the same worknodes are written
 * often.
 */
function stepDown(step: CreationStep, parent: NodeId): NodeId {
  const { device, salt, index } = step;
  const key = new DataView(salt.buffer, salt.byteOffset).getUint32(0) + index;
  const known = steps.get(key);
  if (known?.parent === parent && known.step.device === device && known.step.index === index) {
    if (equalBytes(known.step.salt, salt)) return known.id;
  }
  const id = nodeId(device, salt, index, parent);
  if (steps.size >= STEPS_CACHED_MAX) steps.clear();
  steps.set(key, { step, parent, id });
  return id;
}

/** Returns the reason why the author may not do this, or null. */
export function whyActionsDenied(
  group: GroupIdentity,
  rights: RequestCapAndChains,
  { actions }: Pick<Request, 'actions'>,
): RejectionReason | null {
  for (const action of actions) {
    const fault = actionFault(group, rights, action);
    if (fault !== null) return fault;
  }
  return null;
}

function actionFault(
  group: GroupIdentity,
  rights: RequestCapAndChains,
  action: Action,
): RejectionReason | null {
  // Needs no `strong` right: any voter may end expired claims.
  if (action.action === 'expire') return null;
  // The roster has its own rules, by which even readers add their own devices.
  if (action.action === 'roster') return null;
  if (!hasRights(rights.cap.act, RIGHT_BITS.strong)) return 'right';
  switch (action.action) {
    case 'set':
    case 'release':
      return lacks(rights, 'write', action.node, action.path[0]);
    case 'create':
      return lacks(rights, 'create', action.parent);
    case 'delete':
      return action.node === group.root ? 'right' : lacks(rights, 'delete', action.node);
    case 'claim': {
      const faults = action.nodes.map((node) => lacks(rights, 'write', node));
      return faults.find((fault) => fault !== null) ?? null;
    }
    case 'renew':
    case 'unclaim':
      return null;
    case 'configure':
      return lacks(rights, 'admin', group.root);
  }
}

function lacks(
  { cap, creationChains }: RequestCapAndChains,
  act: RightName,
  node: NodeId,
  field?: string | number,
): RejectionReason | null {
  const creationChain = creationChains.get(node);
  if (creationChain === undefined) return 'home';
  return whyRightMissing(act, creationChain, { cap, scope: cap.scope }, field) === null
    ? null
    : 'right';
}

/**
 * Returns true if the author is an admin at the worknode's location. Without proof of the location,
 * returns false.
 */
export function isAdminOf({ cap, creationChains }: RequestCapAndChains, node: NodeId): boolean {
  const creationChain = creationChains.get(node);
  return (
    creationChain !== undefined &&
    hasRights(cap.act, RIGHT_BITS.admin) &&
    isWithinScope(creationChain, cap.scope)
  );
}

/** Returns true if every new member proves its device's right to vote in this group. */
export function newMembersMayVote(
  group: GroupIdentity,
  changes: readonly MembershipChange[],
  timeMs: number,
): boolean {
  return changes.every((change) => {
    if (change.change !== 'add') return true;
    const { member, caps } = change;
    const cap = lastCap(group, caps, member.device, timeMs);
    return (
      cap !== null && hasRights(cap.act, RIGHT_BITS.vote) && isWithinScope([group.root], cap.scope)
    );
  });
}

/**
 * Returns the chain's last capability. For an empty chain, returns the device's root capability, if
 * any.
 */
function lastCap(
  group: GroupIdentity,
  caps: readonly EncodedSignedCap[],
  device: DeviceId,
  timeMs: number,
): Cap | null {
  const last = decodeCapsOrNull(caps.slice(-1))?.[0];
  const id = last?.id ?? group.roots.find(({ cap }) => cap.aud === device)?.id;
  return id === undefined ? null : validCapOfDevice(group, { device, cap: id, caps }, timeMs);
}
