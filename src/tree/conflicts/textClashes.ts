/**
 * Clashes: places in texts that several people changed concurrently. The file shows one version,
 * and the other is listed until somebody decides. `crdt/text/versions.ts` finds them.
 */
import { lowerBound } from '../../core/collections.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Op, TextRun } from '../../core/model/op.js';
import { countCodePoints } from '../../crdt/diff/codepoints.js';
import type { TextOpId } from '../../crdt/text/op.js';
import {
  isWaitingChange,
  rangesOverlap,
  type OpenClash,
  type TextWithClashes,
} from '../../crdt/text/clashes.js';
import { STRONG_LOG_ID } from '../../repo/fold/api.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { chooseSide, isOwnWrite, type SideName } from './chooseSide.js';
import { textHeadsOf } from '../text/renderFile.js';
import { textOps } from '../text/textOps.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';
import { withTrueAuthors } from './clashAuthors.js';

/** A clash and its surroundings. */
export interface TextClash {
  readonly clash: OpenClash;
  /** All clashes of the text. */
  readonly all: readonly OpenClash[];
  /** The whole text. */
  readonly text: string;
  /** The line in the document, from 1. */
  readonly line: number;
  /** The version of `clash.keptBy`. It differs from `shown` if a part of it waits. */
  readonly kept: string;
  readonly shown: string;
  readonly shownBy: TextOpId;
  /** The nearest lines with text above and below; null at the text's ends. */
  readonly before: string | null;
  readonly after: string | null;
}

/** The two versions of a place. */
export interface ClashSides {
  readonly clash: Pick<OpenClash, 'range' | 'lost' | 'keptOnly' | 'waiting'>;
  readonly kept: string;
}

/** In the order of the text. The clashes of one place begin with the newest lost version. */
export function textClashes(replica: Replica, node: NodeId): readonly TextClash[] {
  return placesOfClashes(replica, node, (clash) => !isWaitingChange(clash));
}

export function placesOfClashes(
  replica: Replica,
  node: NodeId,
  isWanted: (clash: OpenClash) => boolean,
): readonly TextClash[] {
  const { view, fold } = replica;
  const stored = fold.documents.clashes(node);
  if (!stored.some(isWanted) || view.content(node).kind !== 'text') return [];
  if (view.strongText(node) !== null) return [];
  const text = view.text(node);
  return placesIn(
    replica,
    { text, clashes: withTrueAuthors(replica, node, text, stored) },
    isWanted,
  );
}

export function placesIn(
  replica: Replica,
  { text, clashes: all }: TextWithClashes,
  isWanted: (clash: OpenClash) => boolean,
): readonly TextClash[] {
  const lostAt = ({ lostBy }: OpenClash): Stamp => stampOfTextOp(replica, lostBy);
  const clashes = all
    .filter(isWanted)
    .sort((a, b) => a.range[0] - b.range[0] || (lostAt(a) < lostAt(b) ? 1 : -1));
  const held = new Map(all.filter(isWaitingChange).map((change) => [change.range.join(), change]));
  let [line, counted] = [1, 0];
  return clashes.map((clash) => {
    const [start, end] = clash.range;
    line += text.slice(counted, start).split('\n').length - 1;
    counted = start;
    const shown = text.slice(start, end);
    const paired = isWaitingChange(clash) ? undefined : held.get(clash.range.join());
    return {
      clash,
      all,
      text,
      line,
      kept: paired?.lost ?? shown,
      shown,
      shownBy: (paired ?? clash).keptBy,
      ...linesAround(text, clash.range),
    };
  });
}

export function linesAround(
  text: string,
  [start, end]: OpenClash['range'],
): Pick<TextClash, 'before' | 'after'> {
  return { before: lastLineOf(text.slice(0, start)), after: firstLineOf(text.slice(end)) };
}

function lastLineOf(text: string): string | null {
  const last = text.trimEnd().length - 1;
  return last < 0 ? null : firstLineOf(text.slice(text.lastIndexOf('\n', last) + 1));
}

function firstLineOf(text: string): string | null {
  const first = text.search(/\S/);
  if (first < 0) return null;
  const end = text.indexOf('\n', first);
  return text.slice(text.lastIndexOf('\n', first) + 1, end < 0 ? text.length : end);
}

/** Files in which a commit clashes with somebody else's work. */
export function pathsClashingInCommit(
  replica: Replica,
  { log, seq }: CommitRef,
): readonly string[] {
  const isOwn = (head: TextOpId): boolean => head.log === log && head.seq === seq;
  return replica.index.clashingNodes().flatMap((node) => {
    const clashes = replica.fold.documents.clashes(node);
    const isClashing = clashes.some(({ keptBy, lostBy }) => isOwn(keptBy) || isOwn(lostBy));
    const path = isClashing ? replica.view.pathOf(node) : null;
    return path === null ? [] : [path];
  });
}

const reachesOfClashes = new WeakMap<readonly OpenClash[], readonly number[] | null>();

/** A part of `all` with each clash that overlaps this one, since a text may have thousands. */
function clashesNear(all: readonly OpenClash[], { range }: OpenClash): readonly OpenClash[] {
  if (!reachesOfClashes.has(all)) {
    const isSorted = all.every((each, at) => at === 0 || all[at - 1]!.range[0] <= each.range[0]);
    let end = 0;
    reachesOfClashes.set(
      all,
      isSorted ? all.map((each) => (end = Math.max(end, each.range[1]))) : null,
    );
  }
  const reaches = reachesOfClashes.get(all);
  if (reaches == null) return all;
  const first = lowerBound(all.length, (at) => reaches[at]! < range[0]);
  return all.slice(
    first,
    lowerBound(all.length, (at) => all[at]!.range[0] <= range[1]),
  );
}

/** The version of a clash that a word after `--resolve` means. */
export function chosenClashText(
  replica: Replica,
  node: NodeId,
  { clash, all, kept, before }: TextClash,
  take: SideName,
): string {
  if (take === 'kept') return kept;
  const isAtPlace = (other: OpenClash): boolean =>
    rangesOverlap(other.range, clash.range) && !isWaitingChange(other);
  // A place with three versions has two clashes.
  const rivals = (): readonly Stamp[] =>
    [clash, ...(isWaitingChange(clash) ? [] : clashesNear(all, clash).filter(isAtPlace))]
      .flatMap(({ keptBy, lostBy }) => [keptBy, lostBy])
      .map((op) => stampOfTextOp(replica, op));
  const hidesOwn = ({ lostBy }: OpenClash): boolean =>
    isOwnWrite(replica, node, stampOfTextOp(replica, lostBy), rivals);
  // The file's lines are the version of everybody but the author of the change.
  if (isWaitingChange(clash))
    return take === 'lost' || (take === 'mine') === hidesOwn(clash) ? clash.lost : kept;
  const isRival = (other: OpenClash): boolean => isAtPlace(other) && !hidesOwn(other);
  // After a restore, two versions of a place may be this device's. A third one is `theirs`.
  if (take === 'theirs' && clash.keptBy.log === clash.lostBy.log && hidesOwn(clash))
    if (clashesNear(all, clash).some(isRival)) return kept;
  const { lost, keptOnly } = clash;
  const shown = { at: stampOfTextOp(replica, clash.keptBy), text: keptOnly ?? kept, rival: lost };
  const other = { at: stampOfTextOp(replica, clash.lostBy), text: lost, rival: shown.text };
  const { text, rival } = chooseSide(replica, node, [shown, other], take, rivals);
  if (keptOnly !== undefined) return withoutRivalLines(kept, text, rival);
  return text === lost ? withoutLineAbove(replica, node, clash, before) : text;
}

/** After several merges, the lost version may begin with a line that the file has just above the place. */
function withoutLineAbove(
  { view, fold }: Replica,
  node: NodeId,
  { lost, lostBy }: OpenClash,
  above: string | null,
): string {
  if (above === null || view.strongText(node) !== null) return lost;
  // In nested data, a place begins after the indentation.
  const rotated = `${above.trimStart()}\n${above.slice(0, -above.trimStart().length)}`;
  const doubled = [`${above}\n`, rotated].find((line) => lost.startsWith(line));
  if (doubled === undefined) return lost;
  const ofAuthor = fold.documents.textAt(node, view.record(node).document, [lostBy]).split('\n');
  return ofAuthor.filter((line) => line === above).length < 2 ? lost.slice(doubled.length) : lost;
}

/** At a place that has the lines of both sides, a third author's lines may have come between them. */
function withoutRivalLines(both: string, chosen: string, rival: string): string {
  const [all, own, others] = [both, chosen, rival].map((text) => new Set(text.split('\n')));
  if (
    [...all!].every((line) => own!.has(line) || others!.has(line)) &&
    [...own!].every((line) => all!.has(line))
  )
    return chosen;
  return both
    .split('\n')
    .filter((line) => own!.has(line) || !others!.has(line))
    .join('\n');
}

/** The stamp of an op's commit, or of its entry in the strong log. */
export function commitStampOf(replica: Replica, op: TextOpId): Stamp {
  return op.log === STRONG_LOG_ID ? stampOfTextOp(replica, op) : replica.history.stampOf(op);
}

export interface ChosenVersion {
  readonly place: TextClash;
  readonly version: string;
  /** True if `version` is the lost text followed by the kept one. */
  readonly keepsBoth?: boolean;
}

/**
 * A place with three versions has two clashes. Replacing it twice would delete the text after it, so
 * the first choice that changes the place counts. Those that keep both versions add up.
 */
export function onePerPlace(chosen: readonly ChosenVersion[]): readonly ChosenVersion[] {
  const isUnchanged = ({ place, version }: ChosenVersion): number => Number(version === place.kept);
  const result: ChosenVersion[] = [];
  // Waiting changes never overlap, and a file may have thousands.
  const waiting = chosen.filter(({ place }) => isWaitingChange(place.clash));
  const conflicts = chosen.filter(({ place }) => !isWaitingChange(place.clash));
  for (const next of conflicts.sort((a, b) => isUnchanged(a) - isUnchanged(b))) {
    const { place, version, keepsBoth = false } = next;
    const at = result.findIndex((one) => rangesOverlap(one.place.clash.range, place.clash.range));
    const first = result[at];
    if (first === undefined) result.push(next);
    else if (keepsBoth) {
      const lost = version.slice(0, version.length - place.kept.length);
      result[at] = { ...first, version: lost + first.version };
    }
  }
  return [...result, ...waiting];
}

/**
 * Text ops that write the chosen version at each clash. A version that already shows is deleted and
 * inserted again, since only an edit resolves a clash.
 */
export function resolveClashOps(
  replica: Replica,
  node: NodeId,
  chosen: readonly ChosenVersion[],
): readonly Op[] {
  const text = replica.view.text(node);
  let [at, counted] = [countCodePoints(text), text.length];
  // Goes backwards, so that no edit moves the clashes still to come.
  const runs = onePerPlace(chosen)
    .toSorted(
      (a, b) =>
        b.place.clash.range[0] - a.place.clash.range[0] ||
        b.place.shown.length - a.place.shown.length,
    )
    .flatMap(({ place: { clash, kept, shown }, version }): readonly TextRun[] => {
      at -= countCodePoints(text.slice(clash.range[0], counted));
      [counted] = clash.range;
      const length = countCodePoints(shown);
      if (shown === '' && version === '') {
        // An empty version can't be typed. Inserting the lost text and deleting it again decides
        // the clash.
        const typed = clash.lost || kept;
        return [
          [at, typed],
          [at, countCodePoints(typed)],
        ];
      }
      return [
        ...(length > 0 ? [[at, length] as const] : []),
        ...(version === '' ? [] : [[at, version] as const]),
      ];
    });
  return textOps(replica, node, textHeadsOf(replica, node), runs);
}
