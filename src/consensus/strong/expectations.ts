/** Compares a request's expectations with the state before it. */
import { claimAsWinner } from './claims.js';
import type { Expectation } from './types.js';
import type { NodeStates } from './nodes.js';
import {
  toValueOrHash,
  nodeStateOf,
  lastStrongWrite,
  actionRejection,
  sameValue,
  writeAsWinner,
  type ActionRejection,
} from './worknodes.js';

/**
 * Returns the rejection for the first expectation that fails, with the conflicting write; null if
 * all hold.
 */
export function failedExpectation(
  nodes: NodeStates,
  expects: readonly Expectation[],
): ActionRejection | null {
  for (const expectation of expects) {
    const failed = failure(nodes, expectation);
    if (failed !== null) return failed;
  }
  return null;
}

function failure(nodes: NodeStates, expectation: Expectation): ActionRejection | null {
  const { deleted, claim } = nodeStateOf(nodes, expectation.node);
  if (deleted !== null) return actionRejection('deleted', deleted);
  if (expectation.expect === 'token') {
    return claim?.token === expectation.token
      ? null
      : actionRejection('fenced', claimAsWinner(claim));
  }
  const last = lastStrongWrite(nodes, expectation.node, expectation.path);
  const winner = last === null ? null : writeAsWinner(last);
  const owned = last?.released === false ? last : null;
  switch (expectation.expect) {
    case 'unowned':
      return owned === null ? null : actionRejection('owned', winner);
    case 'index':
      return owned?.index === expectation.index ? null : actionRejection('index', winner);
    case 'value': {
      const holds = owned !== null && sameValue(owned.value, toValueOrHash(expectation.value));
      return holds ? null : actionRejection('value', winner);
    }
  }
}
