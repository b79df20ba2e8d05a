/** Compares a request's expectations with the state before it. */
import { claimant } from './claims.js';
import type { Expectation } from './types.js';
import type { Nodes } from './nodes.js';
import {
  keptValue,
  nodeOf,
  ownedField,
  reject,
  sameValue,
  winnerOf,
  type ActionRejection,
} from './worknodes.js';

/**
 * Returns the rejection for the first expectation that fails, with the conflicting write; null if
 * all hold.
 */
export function failedExpectation(
  nodes: Nodes,
  expects: readonly Expectation[],
): ActionRejection | null {
  for (const expectation of expects) {
    const failed = failure(nodes, expectation);
    if (failed !== null) return failed;
  }
  return null;
}

function failure(nodes: Nodes, expectation: Expectation): ActionRejection | null {
  const { deleted, claim } = nodeOf(nodes, expectation.node);
  if (deleted !== null) return reject('deleted', deleted);
  if (expectation.expect === 'token') {
    return claim?.token === expectation.token ? null : reject('fenced', claimant(claim));
  }
  const last = ownedField(nodes, expectation.node, expectation.path);
  const winner = last === null ? null : winnerOf(last);
  const owned = last?.released === false ? last : null;
  switch (expectation.expect) {
    case 'unowned':
      return owned === null ? null : reject('owned', winner);
    case 'index':
      return owned?.index === expectation.index ? null : reject('index', winner);
    case 'value': {
      const holds = owned !== null && sameValue(owned.value, keptValue(expectation.value));
      return holds ? null : reject('value', winner);
    }
  }
}
