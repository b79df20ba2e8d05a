/**
 * Lets tests decide which commits are valid. The product asks `Authority.judge`; here a test can
 * mark commits as void for each simulated replica, as a revocation would.
 */
import type { Commit, OpGroup } from '../../src/core/model/commit.js';
import type { CommitId } from '../../src/core/model/ids.js';
import { Authority, type Judgement } from '../../src/repo/rights/authority.js';
import type { Replica } from '../../src/repo/replica.js';

const NOTHING: ReadonlySet<CommitId> = new Set();
const voidedBy = new WeakMap<Authority, ReadonlySet<CommitId>>();
/** Applies to replicas that are still opening, since they judge commits before the test gets them. */
let voidedByNew: ReadonlySet<CommitId> = NOTHING;

const VOID: Judgement = { state: 'dead', why: 'made void by the test' };

const { judge } = Authority.prototype;

Authority.prototype.judge = function (
  this: Authority,
  commit: Commit,
  groups: readonly (OpGroup | null)[],
): Judgement {
  const voided = voidedBy.get(this) ?? voidedByNew;
  return voided.has(commit.id) ? VOID : judge.call(this, commit, groups);
};

/**
 * Makes this replica treat these commits as void from now on. It keeps the set, so later changes
 * apply, too.
 */
export function overrule(replica: Replica, voided: ReadonlySet<CommitId>): void {
  voidedBy.set(replica.authority, voided);
}

/** Opens a replica that treats these commits as void from the start. */
export async function openOverruled(
  open: () => Promise<Replica>,
  voided: ReadonlySet<CommitId>,
): Promise<Replica> {
  voidedByNew = voided;
  try {
    const replica = await open();
    overrule(replica, voided);
    return replica;
  } finally {
    voidedByNew = NOTHING;
  }
}
