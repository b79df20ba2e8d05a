/**
 * Lets tests decide which commits are valid. The product asks `Authority.judge`; here a test can
 * mark commits as void for each simulated replica, as a revocation would.
 */
import type { Commit, OpGroup } from '../../src/core/model/commit.js';
import type { CommitId } from '../../src/core/model/ids.js';
import { Authority, type CommitVerdict } from '../../src/repo/rights/authority.js';
import type { Replica } from '../../src/repo/replica.js';

const VOID: CommitVerdict = { state: 'dead', why: 'made void by the test' };

const { judge } = Authority.prototype;

function judgeVoiding(voided: ReadonlySet<CommitId>): Authority['judge'] {
  return function (this: Authority, commit: Commit, groups: readonly (OpGroup | null)[]) {
    return voided.has(commit.id) ? VOID : judge.call(this, commit, groups);
  };
}

/**
 * Makes this replica treat these commits as void from now on. It keeps the set, so later changes
 * apply, too.
 */
export function overrule(replica: Replica, voided: ReadonlySet<CommitId>): void {
  replica.authority.judge = judgeVoiding(voided);
}

/** Opens a replica that treats these commits as void from the start. */
export async function openOverruled(
  open: () => Promise<Replica>,
  voided: ReadonlySet<CommitId>,
): Promise<Replica> {
  // A replica judges commits while it opens, before the test can get hold of it.
  Authority.prototype.judge = judgeVoiding(voided);
  try {
    const replica = await open();
    overrule(replica, voided);
    return replica;
  } finally {
    Authority.prototype.judge = judge;
  }
}
