/** Finds the writes that compete in a conflict, and the commits behind them. */
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitOfStamp, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { authorsStamp, stampsOfWrite } from './chooseSide.js';
import type { Conflict } from './conflicts.js';
import { commitStampOf, type TextClash } from './textClashes.js';

export interface ConflictSides<Write> {
  /** The writes whose effect the files show. */
  readonly shown: readonly Write[];
  readonly hidden: readonly Write[];
}

export function sidesOfConflict(replica: Replica, conflict: Conflict): ConflictSides<Stamp> {
  const { history, view } = replica;
  const stampsOf = (refs: readonly CommitRef[]): Stamp[] => refs.map((ref) => history.stampOf(ref));
  const inText = (places: readonly TextClash[] = []): ConflictSides<Stamp> => ({
    shown: places.map(({ clash }) => commitStampOf(replica, clash.keptBy)),
    hidden: places.map(({ clash }) => commitStampOf(replica, clash.lostBy)),
  });
  const placing = (node: NodeId): Stamp[] => [view.record(node).placed?.at ?? []].flat();
  const { touches, deletes } = view.record(conflict.node);
  switch (conflict.kind) {
    case 'field':
    case 'type':
    case 'body': {
      const [at, { losers }] = [authorsStamp(conflict.field), conflict.field];
      const { shown, hidden } = inText(conflict.places);
      return { shown: [at, ...shown], hidden: [...losers.flatMap(stampsOfWrite), ...hidden] };
    }
    case 'text':
      return inText([conflict.place, ...(conflict.waiting ?? [])]);
    case 'delete':
      return { shown: stampsOf(history.newestOf(touches)), hidden: stampsOf(conflict.deletes) };
    case 'edit':
      return { shown: stampsOf(deletes), hidden: conflict.edits };
    case 'name':
      return {
        shown: placing(conflict.node),
        hidden: conflict.others.flatMap(({ node }) => placing(node)),
      };
    case 'move':
      return { shown: placing(conflict.node), hidden: conflict.moves.map(({ at }) => at) };
    case 'replace':
      return { shown: stampsOf(conflict.edits), hidden: [] };
    case 'late':
      return { shown: stampsOf(conflict.changes), hidden: [] };
  }
}

/** Leaves out the writes of the strong log, which are no commits. */
export function commitsOfConflict(replica: Replica, conflict: Conflict): ConflictSides<CommitRef> {
  const { shown, hidden } = sidesOfConflict(replica, conflict);
  const commitsOf = (stamps: readonly Stamp[]): CommitRef[] =>
    [...new Set(stamps)].flatMap((at) => commitOfStamp(replica.history, at) ?? []);
  return { shown: commitsOf(shown), hidden: commitsOf(hidden) };
}
