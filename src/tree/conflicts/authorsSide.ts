/** Finds the side of each conflict that one author wrote. */
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { isWaitingChange, rangesOverlap } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import { authorsStamp, type ConflictingWrite } from './chooseSide.js';
import { sidesOfConflict, type ConflictSides } from './conflictSides.js';
import type { Conflict } from './conflicts.js';

export interface AuthorChoice {
  readonly take: 'author';
  /** The name as typed. */
  readonly text: string;
  readonly hasWritten: (node: NodeId, at: Stamp) => boolean;
}

/** Leaves out the changes that wait, since they come in whichever version is chosen. */
export function rivalWrites(replica: Replica, conflict: Conflict): ConflictSides<Stamp> {
  if (conflict.kind !== 'text') return sidesOfConflict(replica, conflict);
  const { node, path, kind, place } = conflict;
  return sidesOfConflict(replica, { node, path, kind, place });
}

/** A place with three versions is two conflicts, and the author's version decides both. */
export function conflictsOfAuthor(
  replica: Replica,
  conflicts: readonly Conflict[],
  { hasWritten }: AuthorChoice,
): readonly Conflict[] {
  const own = new Set(
    conflicts.filter((conflict) => {
      const { shown, hidden } = rivalWrites(replica, conflict);
      return (
        conflict.kind !== 'late' &&
        [...shown, ...hidden].some((at) => hasWritten(conflict.node, at))
      );
    }),
  );
  const byNode = Map.groupBy([...own], ({ node }) => node);
  const isAtOwnPlace = (conflict: Conflict): boolean =>
    conflict.kind === 'text' &&
    !isWaitingChange(conflict.place.clash) &&
    (byNode.get(conflict.node) ?? []).some(
      (each) =>
        each.kind === 'text' && rangesOverlap(each.place.clash.range, conflict.place.clash.range),
    );
  return conflicts.filter((conflict) => own.has(conflict) || isAtOwnPlace(conflict));
}

/** The label of the author's side, and the conflict in a form in which `lost` means that side. */
export function sideOfAuthor<Listed extends Conflict>(
  replica: Replica,
  conflict: Listed,
  choice: AuthorChoice,
): readonly [Listed, { readonly take: 'kept' | 'lost' }] {
  const hasWritten = (at: Stamp): boolean => choice.hasWritten(conflict.node, at);
  const { hidden } = rivalWrites(replica, conflict);
  if (!hidden.some(hasWritten)) return [conflict, { take: 'kept' }];
  const share = (write: ConflictingWrite): number =>
    hasWritten(authorsStamp(write)) ? 2 : Number(write.alsoAt?.some(hasWritten) === true);
  const ownFirst = <Write extends ConflictingWrite>(writes: readonly Write[]): Write[] =>
    writes.toSorted((a, b) => share(b) - share(a));
  const lost = { take: 'lost' } as const;
  const listed: Conflict = conflict;
  if ('field' in listed) {
    const field = { ...listed.field, losers: ownFirst(listed.field.losers) };
    return [{ ...conflict, field }, lost];
  }
  if (listed.kind === 'move') return [{ ...conflict, moves: ownFirst(listed.moves) }, lost];
  if (listed.kind !== 'name') return [conflict, lost];
  // The last of the others gets the name.
  const placed = listed.others.map((entry) => ({
    entry,
    at: replica.view.record(entry.node).placed?.at ?? '',
  }));
  const others = ownFirst(placed).map(({ entry }) => entry);
  return [{ ...conflict, others: others.toReversed() }, lost];
}
