/** Computes with moments that may have parts, as a release has. */
import { joinedFrontier } from '../history/frontier.js';
import type { ReplicaState } from '../replicaState.js';
import { strongIndexAt, type Moment, type MomentPart } from './past.js';
import { isAtOrIn } from '../../core/text/nameKey.js';

/** Of parts that are sorted by key, the one that covers `key`. */
export function partAt<Part extends { readonly key: string }>(
  parts: readonly Part[],
  key: string,
): Part {
  return parts.findLast((part) => isAtOrIn(key, part.key))!;
}

/** The moment of the files at a key. */
export function momentAtKey(moment: Moment, key: string): Moment {
  return moment.parts === undefined ? moment : partAt(moment.parts, key).moment;
}

/** Includes what any of the moments includes. They must have no parts. */
export function momentWithAll(replica: ReplicaState, moments: readonly Moment[]): Moment {
  return {
    frontier: joinedFrontier(moments.map(({ frontier }) => frontier)),
    time: moments.map(({ time }) => time).reduce((a, b) => (a > b ? a : b)),
    strong: null,
    strongIndex: Math.max(...moments.map((moment) => strongIndexAt(replica, moment))),
  };
}

export function momentOfParts(replica: ReplicaState, parts: readonly MomentPart[]): Moment {
  return { ...momentWithAll(replica, [...new Set(parts.map(({ moment }) => moment))]), parts };
}

/** Combines moments path by path. `combine` gets only moments without parts. */
export function combineByPath(
  replica: ReplicaState,
  moments: readonly Moment[],
  combine: (moments: readonly Moment[]) => Moment,
): Moment {
  const keys = new Set(moments.flatMap(({ parts = [] }) => parts.map(({ key }) => key)));
  if (keys.size === 0) return combine(moments);
  const parts = [...keys].sort().map((key) => ({
    key,
    moment: combine(moments.map((moment) => momentAtKey(moment, key))),
  }));
  return momentOfParts(replica, parts);
}

/** The moments of the parts, or the moment itself if it has none. */
export function plainMomentsOf(moment: Moment): readonly Moment[] {
  return [...new Set(moment.parts?.map((part) => part.moment) ?? [moment])];
}
