/**
 * Completes a merge since `MERGE_RULES.whole`: carries over what the two sides have open, and chooses
 * the version that a file with conflicts shows. `waiting.ts` describes the changes that it holds back.
 */
import { editsBetween } from '../diff/diff.js';
import { diffByLine, withFinalNewline } from '../diff/lines.js';
import type { ConflictUnit } from '../merge/cautious/programFiles.js';
import type { TextReplacement, ThreeWay } from '../merge/common/merged.js';
import { authorsRowsOf } from '../merge/tables/mergeTable.js';
import {
  clashName,
  compareClashes,
  isWaitingChange,
  movedPastNewLines,
  rangesOverlap,
  undecidedClashes,
  withDistinctNames,
  type OpenClash,
  type TextWithClashes,
} from './clashes.js';
import type { ShownHead } from './shownHead.js';
import {
  contestedWhereOverlapping,
  holdingBack,
  replacementsAround,
  waitingAfter,
  withParkedChanges,
  type ChangeUnderWaiting,
} from './waiting.js';

/** The three versions of a merge, and its result with only the new clashes. */
export interface FreshMerge extends TextWithClashes {
  readonly versions: ThreeWay<TextWithClashes>;
}

/** The merged text with the new clashes, and those that a side has open and the other hasn't decided. */
export function withCarriedClashes(
  { text, clashes: fresh, versions }: FreshMerge,
  change: Pick<ChangeUnderWaiting, 'by' | 'merge'>,
): TextWithClashes {
  const { base, earlier, later } = versions;
  const all = [...withDistinctNames(fresh)];
  const names = new Set(all.map(clashName));
  for (const side of [earlier, later]) {
    const carried = undecidedClashes(side, base, [earlier, later]).filter(
      (clash) => !names.has(clashName(clash)),
    );
    if (carried.length === 0) continue;
    for (const clash of carried) names.add(clashName(clash));
    const texts = { before: side.text, after: text };
    const edits = editsBetween(side.text, text);
    const conflicts = carried.filter(({ waiting }) => waiting === undefined);
    const open = new Map(conflicts.map((each) => [each, movedPastNewLines(each, edits, texts)]));
    const waiting = carried.filter((each) => !open.has(each));
    for (const clash of waitingAfter(waiting, { ...change, ...texts, open }))
      if (clash.lost !== text.slice(...clash.range)) all.push(clash);
  }
  return {
    text,
    clashes: withDistinctNames(contestedWhereOverlapping(all).toSorted(compareClashes)),
  };
}

export interface MergeInputs {
  readonly unit: ConflictUnit;
  /** The texts that the two sides show, with their parked changes as clashes. */
  readonly sides: readonly TextWithClashes[];
  readonly headOf: (side: 'earlier' | 'later') => ShownHead;
  /** The versions among which `MERGE_RULES.fewest` chooses, newest first. Null under older rules. */
  readonly rivals: (() => readonly ShownHead[]) | null;
}

/** `merged` is `fresh` with the carried clashes. */
export function asOneAuthorsVersion(
  merged: TextWithClashes,
  fresh: FreshMerge,
  { unit, sides, headOf, rivals }: MergeInputs,
): TextWithClashes {
  if (unit === 'place' || !merged.clashes.some(hidesAVersion)) return merged;
  let shown: TextWithClashes;
  if (unit === 'row') {
    shown = holdingBack(
      merged,
      authorsRows(merged, fresh, sides),
      (_, __, [conflict]) => conflict!,
    );
  } else {
    const { base, earlier, later } = fresh.versions;
    // The later author's version comes first only if that author has a part in a conflict.
    const isLater = [...fresh.clashes, ...undecidedClashes(later, base, [earlier, later])].some(
      hidesAVersion,
    );
    const first = headOf(isLater ? 'later' : 'earlier');
    const head = rivals === null ? first : withFewestWaiting(merged, [first, ...rivals()]);
    const known = new Map(
      sides.flatMap(({ text, clashes }) =>
        clashes
          .filter(isParked)
          .map(({ range, lost, lostBy }) => [`${text.slice(...range)}\0${lost}`, lostBy] as const),
      ),
    );
    shown = showing(rivals === null ? merged : turnedTo(head, merged), head, (piece, parked) => ({
      keptBy: head.name,
      lostBy: known.get(`${piece}\0${parked}`) ?? head.authorOf(piece, parked),
    }));
  }
  return { text: shown.text, clashes: withDistinctNames(shown.clashes) };
}

function showing(
  merged: TextWithClashes,
  { text }: ShownHead,
  authorsOf: Parameters<typeof holdingBack>[2],
): TextWithClashes {
  return holdingBack(merged, replacementsAround(merged.text, text, merged.clashes), authorsOf);
}

/** The first of the heads that make the fewest lines wait. A replaced line counts once. */
function withFewestWaiting(merged: TextWithClashes, heads: readonly ShownHead[]): ShownHead {
  const tried = new Set<string>();
  let [best, fewest] = [heads[0]!, Infinity];
  for (const head of heads) {
    if (fewest === 0 || tried.has(head.text)) continue;
    tried.add(head.text);
    const shown = showing(turnedTo(head, merged), head, placeholderAuthors(head));
    const lines = diffByLine(shown.text, withParkedChanges(shown).text).edits.reduce(
      (sum, { aStart, aEnd, bStart, bEnd }) => sum + Math.max(aEnd - aStart, bEnd - bStart),
      0,
    );
    if (lines < fewest) [best, fewest] = [head, lines];
  }
  return best;
}

/**
 * The merge with a head's own version at each of its conflicts. A diff alone could cut such a place
 * otherwise than the merge did, and take a part of the rival version for a change that waits.
 */
function turnedTo(head: ShownHead, merged: TextWithClashes): TextWithClashes {
  const turns: TextReplacement[] = [];
  for (const clash of merged.clashes.toSorted(compareClashes)) {
    const { range, lost, keptBy, lostBy } = clash;
    if (isWaitingChange(clash) || !hidesAVersion(clash)) continue;
    // If the head has seen both versions, only its text tells which one it shows.
    const isOwn =
      !head.lacks(lostBy) &&
      head.text.includes(lost) &&
      (head.lacks(keptBy) || !head.text.includes(merged.text.slice(...range)));
    const last = turns.at(-1);
    if (isOwn && (last === undefined || !rangesOverlap(last.range, range)))
      turns.push({ range, by: lost });
  }
  if (turns.length === 0) return merged;
  return withParkedChanges(holdingBack(merged, turns, placeholderAuthors(head)));
}

/** For waiting changes whose authors nobody reads. */
function placeholderAuthors({ name }: ShownHead): () => Pick<OpenClash, 'keptBy' | 'lostBy'> {
  return () => ({ keptBy: name, lostBy: name });
}

/** False if the text has the lines of both sides. */
function hidesAVersion({ keptOnly }: OpenClash): boolean {
  return keptOnly === undefined;
}

function isParked({ waiting }: OpenClash): boolean {
  return waiting === 'parked';
}

/** Replaces each conflicting row, which has the other cells of both sides, by the row of its author. */
function authorsRows(
  { text, clashes }: TextWithClashes,
  fresh: FreshMerge,
  sides: readonly TextWithClashes[],
): readonly TextReplacement[] {
  const { base, earlier, later } = fresh.versions;
  // This merges the table a second time, so it runs only for a new conflict.
  let rows: ReadonlyMap<string, string> | undefined;
  const [shownFor, shownAt] = [new Map<string, string>(), new Map<string, string>()];
  const headingsOf = (table: string): string => table.slice(0, table.indexOf('\n'));
  for (const side of sides.filter((each) => headingsOf(each.text) === headingsOf(text))) {
    for (const clash of side.clashes) {
      const row = side.text.slice(...clash.range);
      if (isParked(clash)) shownFor.set(withFinalNewline(clash.lost), withFinalNewline(row));
      else shownAt.set(clashName(clash), withFinalNewline(row));
    }
  }
  const replacements: TextReplacement[] = [];
  for (const clash of clashes.filter((each) => each.waiting === undefined && hidesAVersion(each))) {
    const { range } = clash;
    const isAtRange = (other: Pick<OpenClash, 'range'>): boolean =>
      rangesOverlap(other.range, range);
    const isFresh = fresh.clashes.some((each) => each.range === range);
    if (replacements.some(isAtRange) || (!isFresh && fresh.clashes.some(isAtRange))) continue;
    const row = text.slice(...range);
    if (isFresh)
      rows ??= authorsRowsOf({ base: base.text, earlier: earlier.text, later: later.text });
    const own = isFresh ? (rows!.get(withFinalNewline(row)) ?? withFinalNewline(row)) : undefined;
    const found = own === undefined ? shownAt.get(clashName(clash)) : (shownFor.get(own) ?? own);
    const by = row.endsWith('\n') ? found : found?.replace(/\n$/, '');
    if (by !== undefined && row !== '' && by !== row) replacements.push({ range, by });
  }
  return replacements;
}
