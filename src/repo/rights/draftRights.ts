/**
 * Splits a change by capabilities. A commit cites one capability, so a change that no single one
 * allows needs several commits. This class decides where the next one begins.
 */
import type { SignedCap } from '../../caps/cap.js';
import { whyOpDenied, type AuthorizationLookup } from '../../caps/verdict.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { denied } from './denied.js';

export class CapBoundaryFinder {
  /** Capabilities that allow all ops of the current commit. */
  private able: readonly SignedCap[];
  /** Creation chains of worknodes that the draft creates. */
  private readonly creationChains = new Map<NodeId, readonly NodeId[]>();

  constructor(
    private readonly caps: readonly SignedCap[],
    private readonly authority: AuthorizationLookup,
  ) {
    this.able = caps;
  }

  /**
   * Returns false if the op needs another capability than the previous ones. Throws `denied` if
   * none allows it. The verdict would notice that only after the earlier commits were made.
   */
  allowTogether(op: Op): boolean {
    const view = {
      ws: this.authority.ws,
      creationChainOf: (node: NodeId) => this.creationChainOf(node),
    };
    const reasons = this.caps.map(({ cap }) => whyOpDenied(cap, op, view));
    const allowing = this.caps.filter((_, at) => reasons[at] === null);
    if (allowing.length === 0) throw denied(reasons[0] ?? 'no capability');
    const both = this.able.filter((cap) => allowing.includes(cap));
    this.able = both.length > 0 ? both : allowing;
    return both.length > 0;
  }

  created(node: NodeId, parent: NodeId): void {
    const above = this.creationChainOf(parent);
    if (above !== null) this.creationChains.set(node, [...above, node]);
  }

  private creationChainOf(node: NodeId): readonly NodeId[] | null {
    return this.creationChains.get(node) ?? this.authority.creationChainOf(node);
  }
}
