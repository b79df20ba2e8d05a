/**
 * Describes requests and outcomes for the debug log. Leaves out values, which are file contents.
 */
import type { SettledEntry } from '../../../consensus/ledger/ledgerIndex.js';
import { parseSignedRequest } from '../../../consensus/strong/request.js';
import type { Action, SignedRequest } from '../../../consensus/strong/types.js';
import { showId, type NodeId } from '../../../core/model/ids.js';
import { ATTRIBUTE } from '../../../core/model/op.js';
import type { Replica } from '../../../repo/replica.js';
import { firstFew } from '../../../core/text/firstFew.js';

const ACTIONS_NAMED_MAX = 3;

/** Such as `renew t.md, set t.md`. Leaves out writes to placeholders. */
export function describeRequest(replica: Replica, signed: SignedRequest): string {
  const actions = (parseSignedRequest(signed).request?.actions ?? []).filter(
    (one) => one.action !== 'set' || one.path[0] !== ATTRIBUTE.name,
  );
  const named = actions.map((one) => describeAction(replica, one));
  return firstFew(named, ACTIONS_NAMED_MAX);
}

function describeAction({ view }: Replica, action: Action): string {
  const pathOf = (node: NodeId): string => view.pathOf(node) ?? showId(node);
  switch (action.action) {
    case 'roster':
    case 'configure':
      return `${action.changes.map(({ change }) => change).join(' and ')} member`;
    case 'create':
      return `create ${action.name}`;
    case 'claim': {
      const [only, ...others] = action.nodes;
      const isOne = only !== undefined && others.length === 0;
      return `claim ${isOne ? pathOf(only) : `one of ${action.nodes.length}`}`;
    }
    default:
      return `${action.action} ${pathOf(action.node)}`;
  }
}

/** Such as `rejected (claimed) in entry 17`. */
export function describeOutcome({ index, outcome }: SettledEntry): string {
  const reason = outcome.outcome === 'rejected' ? ` (${outcome.reason})` : '';
  return `${outcome.outcome}${reason} in entry ${index}`;
}
