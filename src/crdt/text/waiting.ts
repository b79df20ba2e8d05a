/**
 * Keeps half of a change out of a file that programs read. While such a file has a conflict, it shows
 * one author's version, and each other change that has merged is a clash with `waiting`:
 *
 * - `parked` changes are part of the merge. Further merges work on the text with them, so they appear
 *   as soon as the conflicts are resolved.
 * - They are `left` once an author has typed over a conflict. That author never had them in the file,
 *   so only a decision brings them in.
 * - They are `contested` once somebody else has changed their lines. That is a conflict like any
 *   other, except that further edits don't decide it. The conflicts that the same edit has typed over
 *   are `contested`, too: it was a rewrite, and the waiting change may make no sense without them.
 *
 * A parked change may have the very range of a conflict. It then has the conflict's kept version.
 */
import { lowerBound } from '../../core/collections.js';
import { diffStringLists, type DiffEdit } from '../diff/myers.js';
import {
  applyTextReplacements,
  byRange,
  lineReplacements,
  shiftClashes,
  type Clash,
  type TextMergeResult,
  type TextReplacement,
  type ThreeWay,
} from '../merge/common/merged.js';
import {
  decides,
  isWaitingChange,
  movedPastNewLines,
  rangesOverlap,
  sameRange,
  withDistinctNames,
  type OpenClash,
  type TextWithClashes,
} from './clashes.js';
import type { TextOpId } from './op.js';

type TextRange = Clash['range'];

/** The merged text, of which a version with parked changes shows only one side. */
export function withParkedChanges(state: TextWithClashes): TextWithClashes {
  const parked = state.clashes.filter(({ waiting }) => waiting === 'parked');
  if (parked.length === 0) return state;
  const changes = asReplacements(parked);
  const others = state.clashes.filter(({ waiting }) => waiting !== 'parked');
  return {
    text: applyTextReplacements(state.text, changes),
    clashes: placesOf(others, changes).flatMap((place) => movedTo(place, state.text)),
  };
}

/** The text with each change that waits, and the other version of each conflict, which they may need. */
export function withWaitingChanges({ text, clashes }: TextWithClashes): string {
  const hidden = clashes.filter(({ keptOnly }) => keptOnly === undefined);
  const chosen = placesOf(hidden, []).map(
    (place) => place.clashes.find((each) => !isWaitingChange(each)) ?? place.clashes[0]!,
  );
  return applyTextReplacements(text, asReplacements(chosen));
}

/**
 * The inverse of `withParkedChanges`. `undo` turns the merged text into the one that shows, and
 * `authorsOf` names the ops for the change that replaces `shown` by `parked`.
 */
export function holdingBack(
  merged: TextWithClashes,
  undo: readonly TextReplacement[],
  authorsOf: (
    shown: string,
    parked: string,
    conflicts: readonly OpenClash[],
  ) => Pick<OpenClash, 'keptBy' | 'lostBy'>,
): TextWithClashes {
  const text = applyTextReplacements(merged.text, undo);
  const clashes = joinedWhereEmpty(placesOf(merged.clashes, undo)).flatMap((place): OpenClash[] => {
    const moved = movedTo(place, merged.text);
    const [shown, parked] = [text.slice(...place.after), merged.text.slice(...place.before)];
    if (shown === parked) return moved;
    const conflicts = moved.map(asContestedIfLeft);
    const own = conflicts.find(({ lost, keptOnly }) => lost === shown && keptOnly === undefined);
    if (own === undefined) {
      const { keptBy, lostBy } = authorsOf(shown, parked, conflicts);
      return [
        { range: place.after, lost: parked, keptBy, lostBy, waiting: 'parked' },
        ...conflicts,
      ];
    }
    const swapped = { ...own, lost: parked, keptBy: own.lostBy, lostBy: own.keptBy };
    return conflicts.map((each) => (each === own ? swapped : { ...each, keptBy: own.lostBy }));
  });
  return { text, clashes };
}

/** A change of a text that has waiting changes. */
export interface ChangeUnderWaiting {
  readonly before: string;
  readonly after: string;
  readonly by: TextOpId;
  /** The conflicts that stay open, with their ranges before and after. */
  readonly open: ReadonlyMap<OpenClash, OpenClash>;
  readonly merge: (texts: ThreeWay<string>) => TextMergeResult;
}

/** The clashes that stay open after an author's edit, which `edits` describes as it was typed. */
export function clashesAfterEdit(
  clashes: readonly OpenClash[],
  edits: readonly DiffEdit[],
  isDecision: boolean,
  change: Omit<ChangeUnderWaiting, 'open'>,
): readonly OpenClash[] {
  const conflicts = clashes.filter(({ waiting }) => waiting === undefined);
  const open = new Map(
    conflicts
      .filter((clash) => !edits.some((edit) => decides(edit, clash, change.before, change.after)))
      .map((clash) => [clash, movedPastNewLines(clash, edits, change)]),
  );
  const isDecided = ({ range }: OpenClash): boolean =>
    isDecision && edits.some(({ aStart, aEnd }) => rangesOverlap([aStart, aEnd], range));
  const waiting = clashes.filter((clash) => clash.waiting !== undefined && !isDecided(clash));
  const typedOver = isDecision ? [] : conflicts.filter((clash) => !open.has(clash));
  const whole = { ...change, open };
  const after = waitingAfter(
    typedOver.length > 0 ? waitingAfterTypingOver(typedOver, waiting, whole) : waiting,
    whole,
  );
  const hasConflict = after.some((clash) => clash.waiting !== 'parked');
  return withDistinctNames(hasConflict ? after : after.map(asLeftIfParked));
}

/** What waits once an edit has typed over conflicts: these, too, if it also contests another place. */
function waitingAfterTypingOver(
  typedOver: readonly OpenClash[],
  waiting: readonly OpenClash[],
  change: ChangeUnderWaiting,
): readonly OpenClash[] {
  const left = waiting.map(asLeftIfParked);
  const elsewhere = left.filter(({ range }) => !typedOver.some((c) => sameRange(c.range, range)));
  const contestedIn = (text: string, clashes: readonly OpenClash[]): string[] =>
    clashes
      .filter((clash) => clash.waiting === 'contested')
      .map(({ range, lost }) => `${text.slice(...range)}\0${lost}`);
  const known = new Set(contestedIn(change.before, elsewhere));
  const contested = contestedIn(change.after, waitingAfter(elsewhere, change));
  if (contested.every((each) => known.has(each))) return left;
  const undecided = typedOver
    .filter(({ keptOnly }) => keptOnly === undefined)
    .map((clash): OpenClash => ({ ...clash, keptBy: change.by, waiting: 'contested' }));
  return [...undecided, ...left];
}

/**
 * Moves clashes with `waiting` through a change, and returns them with the `open` ones. A clash goes
 * away only if the new text has its version.
 */
export function waitingAfter(
  waiting: readonly OpenClash[],
  change: ChangeUnderWaiting,
): readonly OpenClash[] {
  const { before, after, open } = change;
  if (waiting.length === 0) return [...open.values()];
  const edits = replacementsAround(before, after, waiting);
  const conflicts = [...open.keys(), ...waiting.filter((each) => !isWaitingChange(each))];
  const isPaired = (clash: OpenClash): boolean =>
    conflicts.some(({ range }) => sameRange(range, clash.range));
  const single = waiting.filter((each) => isWaitingChange(each) && !isPaired(each));
  const remerged = single.some(({ range }) => touchesAny(edits, range))
    ? mergedAgain(single, change)
    : null;
  const done = new Set(remerged === null ? [] : single);
  const places = placesOf(
    waiting.filter((each) => !done.has(each)),
    edits,
  );
  const moved = new Map(open);
  const all = [...(remerged ?? [])];
  const pairs = new Set<OpenClash>();
  for (const place of places) {
    const carried = carriedTo(place, change);
    all.push(...carried);
    if (place.isChanged || !place.clashes.some(isPaired)) continue;
    for (const each of carried) if (each.waiting === 'parked') pairs.add(each);
    // The diff of a conflict is finer, and may differ.
    for (const [old, clash] of open)
      if (sameRange(old.range, place.before)) moved.set(old, { ...clash, range: place.after });
  }
  return contestedWhereOverlapping([...all, ...moved.values()], pairs);
}

/** Two changes that have come to overlap can't both be applied. `pairs` belong to their conflicts. */
export function contestedWhereOverlapping(
  all: readonly OpenClash[],
  pairs: ReadonlySet<OpenClash> = new Set(),
): readonly OpenClash[] {
  const isFirst = (clash: OpenClash, at: number, others: readonly OpenClash[]): boolean =>
    clash.waiting === undefined ||
    at ===
      others.findIndex(({ range, lost }) => lost === clash.lost && sameRange(range, clash.range));
  const groups = placesOf(all, []).map(({ clashes }) => clashes.filter(isFirst));
  return groups.flatMap((clashes) =>
    clashes.map((each): OpenClash => {
      const isApart =
        clashes.length === 1 ||
        (pairs.has(each) && clashes.every(({ range }) => sameRange(range, each.range)));
      return isApart || !isWaitingChange(each) ? each : { ...each, waiting: 'contested' };
    }),
  );
}

/** Near an edit, a change may need another form, such as a comma in JSON. Null if the two conflict. */
function mergedAgain(
  waiting: readonly OpenClash[],
  { before, after, merge }: ChangeUnderWaiting,
): readonly OpenClash[] | null {
  const earlier = applyTextReplacements(before, asReplacements(waiting));
  const { text, clashes } = merge({ base: before, earlier, later: after });
  if (clashes.length > 0) return null;
  const byText = new Map(waiting.map((each) => [each.lost, each]));
  const wanted = replacementsAround(after, text, [], !waiting.every(isInLinesOf(before)));
  const known = new Set(wanted.map(({ by }) => by));
  const changed = waiting.find(({ lost }) => !known.has(lost)) ?? waiting[0]!;
  return wanted.map(({ range, by }) => ({ ...(byText.get(by) ?? changed), range, lost: by }));
}

function carriedTo(place: Place, { before, after, by }: ChangeUnderWaiting): OpenClash[] {
  if (!place.isChanged) return movedTo(place, before);
  const [was, now] = [before.slice(...place.before), after.slice(...place.after)];
  const isTyped = ({ lost }: OpenClash): boolean =>
    lost.endsWith('\n') && `\n${now}`.includes(`\n${lost}`) && !was.includes(lost);
  const clashes = place.clashes.filter((each) => !isTyped(each));
  return movedTo({ ...place, clashes }, before)
    .filter(({ lost }) => lost !== now)
    .map((clash): OpenClash => {
      if (!isWaitingChange(clash)) return clash;
      // Lines that are added where others wait come after these, as if they had been there.
      if (was === '') return { ...clash, range: [place.after[0], place.after[0]] };
      return { ...clash, keptBy: by, waiting: 'contested' };
    });
}

export function asLeftIfParked(clash: OpenClash): OpenClash {
  return clash.waiting === 'parked' ? { ...clash, waiting: 'left' } : clash;
}

function asContestedIfLeft(clash: OpenClash): OpenClash {
  return clash.waiting === 'left' ? { ...clash, waiting: 'contested' } : clash;
}

/** The changed lines. Within a line that has only a part in a clash, the changed values. */
export function replacementsAround(
  before: string,
  after: string,
  clashes: readonly Clash[],
  byValues = false,
): readonly TextReplacement[] {
  const parts = clashes.filter((clash) => !isInLinesOf(before)(clash));
  return lineReplacements(before, after).flatMap(({ range, by }): TextReplacement[] => {
    const [start, end] = range;
    const old = before.slice(start, end);
    // A last line without a line end doesn't change if lines come or go below it.
    if (old !== '' && !old.endsWith('\n') && by.startsWith(`${old}\n`))
      return [{ range: [end, end], by: by.slice(old.length) }];
    if (by !== '' && !by.endsWith('\n') && old.startsWith(`${by}\n`))
      return [{ range: [start + by.length, end], by: '' }];
    if (!byValues && !parts.some((clash) => rangesOverlap(clash.range, range)))
      return [{ range, by }];
    const [was, now] = [old.match(VALUE) ?? [], by.match(VALUE) ?? []];
    const starts = [start];
    for (const value of was) starts.push(starts.at(-1)! + value.length);
    return diffStringLists(was, now).map(({ aStart, aEnd, bStart, bEnd }) => ({
      range: [starts[aStart]!, starts[aEnd]!],
      by: now.slice(bStart, bEnd).join(''),
    }));
  });
}

/** A quoted text, a word, or a sign between them. Smaller pieces could make `25` of `15` and `20`. */
const VALUE = /"[^"\n]*"|[^\s",:[\]{}]+|[^]/gu;

function isInLinesOf(text: string): (clash: Clash) => boolean {
  return ({ range }) =>
    range.every((at) => at === 0 || at === text.length || text[at - 1] === '\n');
}

function touchesAny(edits: readonly TextReplacement[], [start, end]: TextRange): boolean {
  const next = edits[lowerBound(edits.length, (at) => edits[at]!.range[1] < start)];
  return next !== undefined && next.range[0] <= end;
}

function asReplacements(clashes: readonly Clash[]): readonly TextReplacement[] {
  return clashes.map(({ range, lost }) => ({ range, by: lost })).sort(byRange);
}

/** Clashes and edits that overlap, with their range before and after all edits. */
interface Place {
  readonly before: TextRange;
  readonly after: TextRange;
  readonly clashes: readonly OpenClash[];
  readonly isChanged: boolean;
}

function placesOf(clashes: readonly OpenClash[], edits: readonly TextReplacement[]): Place[] {
  const groups: { range: TextRange; parts: (OpenClash | TextReplacement)[] }[] = [];
  for (const part of [...clashes, ...edits].sort(byRange)) {
    const last = groups.at(-1);
    if (last !== undefined && rangesOverlap(last.range, part.range)) {
      last.range = [last.range[0], Math.max(last.range[1], part.range[1])];
      last.parts.push(part);
    } else groups.push({ range: part.range, parts: [part] });
  }
  let shift = 0;
  return groups.map(({ range: before, parts }) => {
    const start = before[0] + shift;
    const own = parts.filter((part) => 'by' in part);
    for (const { range, by } of own) shift += by.length - (range[1] - range[0]);
    const within = parts.filter((part) => 'lost' in part);
    return {
      before,
      after: [start, before[1] + shift],
      clashes: within,
      isChanged: own.length > 0,
    };
  });
}

/** Two empty ranges at one position would have no order. */
function joinedWhereEmpty(places: readonly Place[]): readonly Place[] {
  const joined: Place[] = [];
  for (const place of places) {
    const last = joined.at(-1);
    if (last === undefined || !sameRange(last.after, place.after)) joined.push(place);
    else {
      const [before, clashes] = [
        [last.before[0], place.before[1]] as const,
        [...last.clashes, ...place.clashes],
      ];
      joined[joined.length - 1] = { before, after: place.after, clashes, isChanged: true };
    }
  }
  return joined;
}

/** A clash in a changed place grows to the whole place. Those of one author become one there. */
function movedTo({ before, after, clashes, isChanged }: Place, text: string): OpenClash[] {
  if (!isChanged) return shiftClashes(clashes, after[0] - before[0]);
  const layers: OpenClash[][] = [];
  for (const clash of clashes) {
    const fits = (other: OpenClash): boolean =>
      other.lostBy.log === clash.lostBy.log && !rangesOverlap(other.range, clash.range);
    const layer = layers.find((each) => fits(each.at(-1)!));
    if (layer === undefined) layers.push([clash]);
    else layer.push(clash);
  }
  return layers.map((layer) => {
    const version = (of: (clash: OpenClash) => string | undefined): string =>
      applyTextReplacements(
        text.slice(...before),
        layer.map((each) => ({
          range: [each.range[0] - before[0], each.range[1] - before[0]],
          by: of(each) ?? text.slice(...each.range),
        })),
      );
    const first = layer.find(({ waiting }) => waiting === 'contested') ?? layer[0]!;
    return {
      ...first,
      range: after,
      lost: version(({ lost }) => lost),
      ...(first.keptOnly !== undefined && { keptOnly: version(({ keptOnly }) => keptOnly) }),
    };
  });
}
