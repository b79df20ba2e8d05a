/** Late work as `--json` shows it: the two claims, and what the work changed in the file. */
import { showId } from '../../core/model/ids.js';
import { unifiedDiffHunks } from '../../crdt/diff/diff.js';
import { commitKey } from '../../repo/history/api.js';
import { liveOpsOnNode } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { commitsOfLateWork, type LateConflict } from '../../tree/conflicts/lateWork.js';
import { textEdits } from '../../tree/history/inverseText.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { ownerOf, type ClaimOwner } from './authorship.js';
import { opResult, opText, type OpResult } from './operations.js';

export interface LateWorkResult {
  /** The claimed file. The work may have changed other files, too. */
  readonly claim: string;
  /** The token of the claim that the work was done under. */
  readonly token: number;
  /** The holder who began without the work. */
  readonly next: ClaimOwner & { readonly token: number };
  /** The late commits that changed this file, oldest first. */
  readonly commits: readonly string[];
}

export function lateWorkResult(replica: Replica, work: LateConflict): LateWorkResult {
  const { claim, next, changes } = work;
  return {
    claim: lastKnownPath(replica.view, claim.node),
    token: claim.token,
    next: { ...ownerOf(replica, next.owner), token: next.token },
    commits: changes.map((ref) => showId(replica.history.record(ref)?.id ?? '')),
  };
}

const LINES_MAX = 20;

/** Describes the work in lines such as `deleted`, `done +1`, and `+` or `-` with a line of text. */
export function describeLateWork(replica: Replica, work: LateConflict): string {
  const commits = new Set(commitsOfLateWork(replica, work).map(commitKey));
  const ops = [...liveOpsOnNode(replica, work.node)].filter(({ ref }) =>
    commits.has(commitKey(ref)),
  );
  const typed = ops.filter(({ op }) => op.op === 'text');
  const lines = [
    ...ops.flatMap(({ op, ref }) =>
      op.op === 'text' ? [] : describeOp(opResult(replica, op, work.node, ref.log)),
    ),
    ...textEdits(replica, work.node, typed)
      .flatMap(({ before, after }) => unifiedDiffHunks(before, after))
      .flatMap((hunk) => hunk.lines.filter((line) => /^[+-]/.test(line))),
  ];
  const more = lines.length > LINES_MAX ? [`… and ${lines.length - LINES_MAX} more lines`] : [];
  return [...lines.slice(0, LINES_MAX), ...more].join('\n');
}

function describeOp(shown: OpResult): string {
  return shown.op === 'place' ? `moved to ${shown.path}` : opText(shown);
}
