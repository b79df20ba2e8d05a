/**
 * Claims: exclusive, temporary ownership of worknodes (leases; Gray and Cheriton 1989). The
 * leader's clock decides when a lease has expired, and the leader then proposes to end the claim. If
 * the claim was renewed first, the proposal has no effect. `driver/leases.ts` has the clocks.
 *
 * In this layer, `token` is the index of the entry that made the claim. Users see another number,
 * which `repo/strong/fencingTokens.ts` computes.
 */
import type { NodeId } from '../../core/model/ids.js';
import { hasRights, RIGHT_BITS } from '../../caps/acts.js';
import { isAdminOf } from './authority.js';
import { storageOf } from './configuration.js';
import type { LedgerClaim } from './state.js';
import type { Effect, Winner } from './types.js';
import type { NodeStates } from './nodes.js';
import {
  type ActionOf,
  actionRejection,
  nodeStateOf,
  storeNodeState,
  type ActionContext,
  type ActionResult,
} from './worknodes.js';

/** Claims the first free worknode. If all are taken, the rejection names the first one's owner. */
export function applyClaim(
  nodes: NodeStates,
  action: ActionOf<'claim'>,
  acting: ActionContext,
): ActionResult {
  let taken: ActionResult | null = null;
  for (const node of action.nodes) {
    const state = nodeStateOf(nodes, node);
    if (state.deleted !== null) {
      taken ??= actionRejection('deleted', state.deleted);
    } else if (state.claim !== null) {
      taken ??= actionRejection('claimed', claimAsWinner(state.claim));
    } else {
      const { index, timeMs, request } = acting;
      const { leaseMs } = action;
      const made = { token: index, owner: request.author, leaseMs, renewal: 0, timeMs };
      return storeNodeState(nodes, node, { ...state, claim: made }, [claimed(node, made)]);
    }
  }
  return taken ?? actionRejection('claimed');
}

export function applyRenew(
  nodes: NodeStates,
  action: ActionOf<'renew'>,
  { request }: ActionContext,
): ActionResult {
  const { node, token, leaseMs } = action;
  const current = nodeStateOf(nodes, node).claim;
  if (current?.token !== token) return actionRejection('fenced', claimAsWinner(current));
  if (current.owner !== request.author) return actionRejection('owner', claimAsWinner(current));
  const renewed = { ...current, leaseMs, renewal: current.renewal + 1 };
  const state = { ...nodeStateOf(nodes, node), claim: renewed };
  return storeNodeState(nodes, node, state, [claimed(node, renewed)]);
}

export function applyUnclaim(
  nodes: NodeStates,
  { node, token }: ActionOf<'unclaim'>,
  acting: ActionContext,
): ActionResult {
  const current = nodeStateOf(nodes, node).claim;
  if (current?.token !== token) return actionRejection('fenced', claimAsWinner(current));
  const mayEnd = current.owner === acting.request.author || isAdminOf(acting.rights, node);
  return mayEnd ? ended(nodes, node, token) : actionRejection('owner', claimAsWinner(current));
}

export function applyExpire(
  nodes: NodeStates,
  { node, token, renewal }: ActionOf<'expire'>,
  { request, rights, configuration }: ActionContext,
): ActionResult {
  const current = nodeStateOf(nodes, node).claim;
  if (current?.token !== token || current.renewal !== renewal) {
    return actionRejection('fenced', claimAsWinner(current));
  }
  const { voters, outgoing } = configuration;
  // A storage ends nothing by itself, so each device that may append does.
  const mayEnd =
    storageOf(configuration) === null
      ? [...voters, ...outgoing].some(({ device }) => device === request.author)
      : hasRights(rights.cap.act, RIGHT_BITS.strong);
  return mayEnd ? ended(nodes, node, token) : actionRejection('owner', claimAsWinner(current));
}

function ended(nodes: NodeStates, node: NodeId, token: number): ActionResult {
  const state = { ...nodeStateOf(nodes, node), claim: null };
  return storeNodeState(nodes, node, state, [{ effect: 'ended', node, token }]);
}

function claimed(node: NodeId, { token, owner, leaseMs, renewal }: LedgerClaim): Effect {
  return { effect: 'claimed', node, token, owner, leaseMs, renewal };
}

/** Returns the claim's owner in the form used by rejections. */
export function claimAsWinner(claim: LedgerClaim | null): Winner | null {
  if (claim === null) return null;
  const { token, owner, timeMs } = claim;
  return { index: token, author: owner, value: null, timeMs };
}
