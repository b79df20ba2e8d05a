/**
 * Claims: exclusive, temporary ownership of worknodes (leases; Gray and Cheriton 1989). A claim's
 * fencing token is the index of the entry that made it. The leader's clock decides when a lease has
 * expired, and the leader then proposes to end the claim. If the claim was renewed first, the
 * proposal has no effect. `leases.ts` has the clocks.
 */
import type { NodeId } from '../../core/model/ids.js';
import { isAdminOf } from './authority.js';
import type { LedgerClaim } from './state.js';
import type { Action, Configuration, Effect, Winner } from './types.js';
import type { Nodes } from './nodes.js';
import { changedNode, nodeOf, reject, type ActionContext, type ActionResult } from './worknodes.js';

type ActionOf<Kind extends Action['action']> = Extract<Action, { readonly action: Kind }>;

/** Claims the first free worknode. If all are taken, the rejection names the first one's owner. */
export function claim(
  nodes: Nodes,
  action: ActionOf<'claim'>,
  acting: ActionContext,
): ActionResult {
  let taken: ActionResult | null = null;
  for (const node of action.nodes) {
    const state = nodeOf(nodes, node);
    if (state.deleted !== null) {
      taken ??= reject('deleted', state.deleted);
    } else if (state.claim !== null) {
      taken ??= reject('claimed', claimant(state.claim));
    } else {
      const { index, timeMs, request } = acting;
      const { leaseMs } = action;
      const made = { token: index, owner: request.author, leaseMs, renewal: 0, timeMs };
      return changedNode(nodes, node, { ...state, claim: made }, [claimed(node, made)]);
    }
  }
  return taken ?? reject('claimed');
}

export function renew(
  nodes: Nodes,
  action: ActionOf<'renew'>,
  { request }: ActionContext,
): ActionResult {
  const { node, token, leaseMs } = action;
  const current = nodeOf(nodes, node).claim;
  if (current?.token !== token) return reject('fenced', claimant(current));
  if (current.owner !== request.author) return reject('owner', claimant(current));
  const renewed = { ...current, leaseMs, renewal: current.renewal + 1 };
  const state = { ...nodeOf(nodes, node), claim: renewed };
  return changedNode(nodes, node, state, [claimed(node, renewed)]);
}

export function unclaim(
  nodes: Nodes,
  { node, token }: ActionOf<'unclaim'>,
  acting: ActionContext,
): ActionResult {
  const current = nodeOf(nodes, node).claim;
  if (current?.token !== token) return reject('fenced', claimant(current));
  const mayEnd = current.owner === acting.request.author || isAdminOf(acting.rights, node);
  return mayEnd ? ended(nodes, node, token) : reject('owner', claimant(current));
}

export function expire(
  nodes: Nodes,
  { node, token, renewal }: ActionOf<'expire'>,
  { request }: ActionContext,
  { voters, outgoing }: Configuration,
): ActionResult {
  const current = nodeOf(nodes, node).claim;
  if (current?.token !== token || current.renewal !== renewal) {
    return reject('fenced', claimant(current));
  }
  const votes = [...voters, ...outgoing].some(({ device }) => device === request.author);
  return votes ? ended(nodes, node, token) : reject('owner', claimant(current));
}

function ended(nodes: Nodes, node: NodeId, token: number): ActionResult {
  const state = { ...nodeOf(nodes, node), claim: null };
  return changedNode(nodes, node, state, [{ effect: 'ended', node, token }]);
}

function claimed(node: NodeId, { token, owner, leaseMs, renewal }: LedgerClaim): Effect {
  return { effect: 'claimed', node, token, owner, leaseMs, renewal };
}

/** Returns the claim's owner in the form used by rejections. */
export function claimant(claim: LedgerClaim | null): Winner | null {
  if (claim === null) return null;
  const { token, owner, timeMs } = claim;
  return { index: token, author: owner, value: null, timeMs };
}
