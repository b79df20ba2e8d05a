/**
 * Judges the ops of a draft before they are in commits. A commit cites one capability, so a change
 * that no single one allows needs several commits. This class decides where the next one begins.
 */
import type { SignedCap } from '../../caps/cap.js';
import { allowsOps, whyOpDenied, type AuthorizationLookup } from '../../caps/verdict.js';
import { CREATION_CHAIN_IDS_MAX } from '../../core/limits.js';
import type { CapId, NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { denied, type DeviceInWorkspace } from './denied.js';

export class DraftRights {
  /** The parent of each worknode that the draft creates. */
  readonly parents = new Map<NodeId, NodeId>();
  /** Capabilities that allow all ops of the current commit. */
  private able: readonly SignedCap[];

  constructor(
    private readonly caps: readonly SignedCap[],
    private readonly authority: AuthorizationLookup,
    private readonly here: DeviceInWorkspace,
  ) {
    this.able = caps;
  }

  /**
   * Returns false if the op needs another capability than the previous ones. Throws `denied` if
   * none of several allows it. The verdict would notice that only after the earlier commits were made.
   */
  allowTogether(op: Op): boolean {
    if (this.caps.length < 2) return true;
    const lookup = this.lookup();
    const reasons = this.caps.map(({ cap }) => whyOpDenied(cap, op, lookup));
    const allowing = this.caps.filter((_, at) => reasons[at] === null);
    if (allowing.length === 0) throw denied(reasons[0] ?? 'no capability', this.here);
    const both = this.able.filter((cap) => allowing.includes(cap));
    this.able = both.length > 0 ? both : allowing;
    return both.length > 0;
  }

  /** The capabilities that allow all of these ops. */
  capsAllowing(ops: readonly Op[]): readonly CapId[] {
    const lookup = this.lookup();
    return this.caps.filter(({ cap }) => allowsOps(cap, ops, lookup)).map(({ id }) => id);
  }

  private lookup(): Pick<AuthorizationLookup, 'ws' | 'creationChainOf'> {
    const { authority, parents } = this;
    const known = new Map<NodeId, readonly NodeId[] | null>();
    const creationChainOf = (node: NodeId): readonly NodeId[] | null => {
      const parent = parents.get(node);
      if (parent === undefined) return authority.creationChainOf(node);
      return known.getOrInsertComputed(node, () => {
        const above = creationChainOf(parent);
        const isValid = above !== null && above.length < CREATION_CHAIN_IDS_MAX;
        return isValid ? [...above, node] : null;
      });
    };
    return { ws: authority.ws, creationChainOf };
  }
}
