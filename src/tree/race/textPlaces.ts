/** Finds the disputed places of a text, and follows them through later edits. Pure functions. */
import { MERGE_RULES, NEWEST_MERGE_RULES } from '../../core/model/op.js';
import { editsBetween } from '../../crdt/diff/diff.js';
import {
  lineReplacements,
  type Clash,
  type TextMergeResult,
  type ThreeWay,
} from '../../crdt/merge/common/merged.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { mergeLog } from '../../crdt/merge/mergeLog.js';
import { mergeUnion } from '../../crdt/merge/mergeUnion.js';
import type { Schema } from '../fields/schema.js';

type Range = Clash['range'];
type Edit = ReturnType<typeof editsBetween>[number];

/** A range with the user's side, and what the group has there. */
export interface Place {
  readonly range: Range;
  readonly theirs: string;
}

/** The places are in ascending order, without overlaps. */
export interface TextWithPlaces<P extends Place = Place> {
  readonly text: string;
  readonly places: readonly P[];
}

export type MergeRules = Pick<Schema, 'isLog' | 'isUnion' | 'mergesByLines'>;

/** Merges uncommitted edits (`later`) with the committed text (`earlier`), as their commit would. */
export function mergeAsCommit(
  path: string,
  rules: MergeRules,
  texts: ThreeWay<string>,
): TextMergeResult {
  if (rules.isLog(path))
    return (
      (rules.isUnion(path) ? mergeUnion : mergeLog)(path, texts) ??
      mergeByUnits(path, texts, MERGE_RULES.checked)
    );
  return mergeFile(path, texts, NEWEST_MERGE_RULES, { byLines: rules.mergesByLines(path) });
}

/** A merge that has the later side alone at each clash. */
export function withMineAtClashes({ text, clashes }: TextMergeResult): TextWithPlaces {
  const places = clashes.map(({ range, lost, keptSide, keptOnly }) =>
    keptSide === 'earlier'
      ? { range, theirs: text.slice(...range), by: lost }
      : { range, theirs: lost, by: keptOnly },
  );
  return replacePlaces(text, places);
}

/** The merge has the `decided` side at each place. Without a base, each difference is a place. */
export function mergeLostEdit(
  path: string,
  rules: MergeRules,
  {
    base,
    decided,
    edit,
  }: { readonly base: string | null; readonly decided: string; readonly edit: string },
): TextWithPlaces {
  // If the group has decided the very version that an edit began from, it contradicts the whole edit.
  if (base === null || base === decided) {
    const changes = lineReplacements(decided, edit);
    return { text: decided, places: changes.map(({ range, by }) => ({ range, theirs: by })) };
  }
  // The edit is the later side, as in its author's copy. So all copies order added lines alike.
  const merged = withMineAtClashes(
    mergeAsCommit(path, rules, { base, earlier: decided, later: edit }),
  );
  return withOtherSides(merged);
}

export function withOtherSides({ text, places }: TextWithPlaces): TextWithPlaces {
  const swapped = places.map(({ range, theirs }) => ({
    range,
    theirs: text.slice(...range),
    by: theirs,
  }));
  return replacePlaces(text, swapped);
}

/** Writes `by` at the places that have it, and moves all ranges accordingly. */
export function replacePlaces<P extends Place & { readonly by?: string | undefined }>(
  text: string,
  places: readonly P[],
): TextWithPlaces<Omit<P, 'by'> & Place> {
  let [result, done] = ['', 0];
  const moved = places.map(({ by, ...place }) => {
    const [start, end] = place.range;
    const at = (result += text.slice(done, start)).length;
    [result, done] = [result + (by ?? text.slice(start, end)), end];
    return { ...place, theirs: place.theirs, range: [at, result.length] as const };
  });
  return { text: result + text.slice(done), places: moved };
}

/** A place after edits. An edit across its ends widens it, and may join it with the next one. */
export interface FollowedPlace<P> extends Place {
  readonly members: readonly [P, ...P[]];
  /** What the earlier text had here. */
  readonly was: string;
  readonly isEdited: boolean;
}

/** Finds the places of `from` in `to`. */
export function followPlaces<P extends Place>(
  { text: from, places }: TextWithPlaces<P>,
  to: string,
): readonly FollowedPlace<P>[] {
  const edits = places.length === 0 ? [] : editsBetween(from, to);
  const followed: FollowedPlace<P>[] = [];
  let [next, shift] = [0, 0];
  const pass = ({ aEnd, bEnd }: Edit): void => void ([next, shift] = [next + 1, bEnd - aEnd]);
  for (let at = 0; at < places.length;) {
    const members: [P, ...P[]] = [places[at++]!];
    let [start, end] = members[0].range;
    const touching = (): Edit | undefined =>
      edits[next] && touches(edits[next]!, [start, end], from, to) ? edits[next] : undefined;
    while (next < edits.length && edits[next]!.aEnd <= start && !touching()) pass(edits[next]!);
    const shiftBefore = shift;
    for (let edit = touching(); edit !== undefined; edit = touching()) {
      [start, end] = [Math.min(start, edit.aStart), Math.max(end, edit.aEnd)];
      pass(edit);
      for (; at < places.length && places[at]!.range[0] < end; at++) {
        members.push(places[at]!);
        end = Math.max(end, places[at]!.range[1]);
      }
    }
    const range = [start + shiftBefore, end + shift] as const;
    const was = from.slice(start, end);
    const inPart = members.map(({ range: [first, last], theirs }) => ({
      range: [first - start, last - start] as const,
      theirs,
      by: theirs,
    }));
    const theirs = replacePlaces(was, inPart).text;
    followed.push({ range, theirs, members, was, isEdited: was !== to.slice(...range) });
  }
  return followed;
}

/** Text that is typed at an end of a place changes it, unless it is on a line of its own. */
function touches(edit: Edit, [start, end]: Range, from: string, to: string): boolean {
  const { aStart, aEnd, bStart, bEnd } = edit;
  if (aStart < end && start < aEnd) return true;
  if (aStart !== aEnd || (aStart !== start && aStart !== end)) return false;
  if (start === end) return true;
  return !to.slice(bStart, bEnd).includes('\n') && (aStart === start || from[end - 1] !== '\n');
}

export function overlap({ range: a }: Place, { range: b }: Place): boolean {
  return (a[0] < b[1] && b[0] < a[1]) || (a[0] === b[0] && a[1] === b[1]);
}

/** Both lists as one. A `fresh` place replaces those that it overlaps, and grows to cover them. */
export function withFreshPlaces<P extends Place>(
  { text, places }: TextWithPlaces<P>,
  fresh: readonly P[],
): readonly P[] {
  const isFresh = new Set(fresh);
  const all: P[] = [];
  for (const next of inOrder([...places, ...fresh])) {
    const last = all.at(-1);
    if (last === undefined || !overlap(last, next)) {
      all.push(next);
      continue;
    }
    const leading = isFresh.has(last) ? last : next;
    const [start, end] = [last.range[0], Math.max(last.range[1], next.range[1])];
    const [before, after] = [
      text.slice(start, leading.range[0]),
      text.slice(leading.range[1], end),
    ];
    const joined = { ...leading, range: [start, end], theirs: before + leading.theirs + after };
    isFresh.add((all[all.length - 1] = joined));
  }
  return all;
}

export function inOrder<P extends Place>(places: readonly P[]): readonly P[] {
  return places.toSorted((a, b) => a.range[0] - b.range[0] || a.range[1] - b.range[1]);
}
