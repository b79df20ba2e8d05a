/** Parses Git's ranges of revisions, `A..B` and `A...B`, and combines revisions. */
import { commonFrontier } from '../../repo/history/api.js';
import { combineByPath, momentWithAll, strongIndexAt, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { RANGE, type Revision } from './revision.js';

export interface RevisionRange {
  /** The range leaves out all that this moment includes. For `A...B`, that is what both have. */
  readonly from: Moment;
  readonly to: Revision;
  /** Only for `A...B`: A, whose own commits belong to the range, too. */
  readonly otherSide?: Revision;
}

/** Null if the text is no range. A missing side is `HEAD`. Throws what `resolve` throws. */
export async function resolveRange(
  replica: Replica,
  text: string,
  resolve: (side: string) => Promise<Revision>,
): Promise<RevisionRange | null> {
  const [, left, dots, right] = RANGE.exec(text) ?? [];
  if (dots === undefined) return null;
  const [from, to] = [await resolve(left || 'HEAD'), await resolve(right || 'HEAD')];
  return dots === '..' ? { from, to } : { from: sharedBy(replica, from, to), to, otherSide: from };
}

function sharedBy(replica: Replica, a: Moment, b: Moment): Moment {
  return combineByPath(replica, [a, b], ([one, other]) => sharedByPlain(replica, one!, other!));
}

function sharedByPlain(replica: Replica, a: Moment, b: Moment): Moment {
  const frontier = [...commonFrontier([a.frontier, b.frontier])].filter(([, seq]) => seq >= 0);
  return {
    frontier: new Map(frontier),
    time: a.time < b.time ? a.time : b.time,
    strong: null,
    strongIndex: Math.min(strongIndexAt(replica, a), strongIndexAt(replica, b)),
  };
}

/** The moment that includes what both include. Undefined stands for no limit. */
export function intersectionOf(replica: Replica, a?: Moment, b?: Moment): Moment | undefined {
  return a && b ? sharedBy(replica, a, b) : (a ?? b);
}

/** The moment that includes what any of these includes. Undefined if there is none. */
export function unionOf(replica: Replica, moments: readonly Moment[]): Moment | undefined {
  if (moments.length <= 1) return moments[0];
  return combineByPath(replica, moments, (plain) => momentWithAll(replica, plain));
}
