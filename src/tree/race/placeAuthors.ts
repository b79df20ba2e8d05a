/**
 * Finds who has written a place of a text that is stored as one value. A search for the place's words
 * would name the wrong person, since settings repeat their lines. So this compares positions.
 */
import { lowerBound } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import { editsBetween } from '../../crdt/diff/diff.js';
import type { DiffEdit } from '../../crdt/diff/myers.js';
import {
  applyTextReplacements,
  lineReplacements,
  type Clash,
  type TextReplacement,
} from '../../crdt/merge/common/merged.js';
import { decides, rangesOverlap, sameRange } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import type { RivalText } from './rivalTexts.js';

/** Every `wn status` lists the conflicts, so the search must not grow with a file's history. */
const DECISIONS_SEARCHED_MAX = 32;

/**
 * Returns a function that finds the strong commit since which `text` has had a range. The newest strong
 * commit may have changed only other lines. Undefined if that one lacks the range, too.
 */
export function decisionFinder(
  { fold }: Replica,
  node: NodeId,
  text: string,
): (range: Clash['range']) => number | undefined {
  const newestFirst: { index: number; text: string; edits?: readonly DiffEdit[] }[] = [];
  for (const decided of fold.wholeTexts.strongTexts(node))
    if (newestFirst.push(decided) === DECISIONS_SEARCHED_MAX) break;
  return (range) => {
    let found: number | undefined;
    for (const decided of newestFirst) {
      const edits = (decided.edits ??= editsBetween(text, decided.text));
      const near = edits.slice(
        lowerBound(edits.length, (at) => edits[at]!.aEnd < range[0]),
        lowerBound(edits.length, (at) => edits[at]!.aStart <= range[1]),
      );
      const isChange = (edit: DiffEdit): boolean =>
        range[0] === range[1] || decides(edit, { range, lost: '' }, text, decided.text);
      if (near.some(isChange)) break;
      found = decided.index;
    }
    return found;
  };
}

export interface RivalChange extends TextReplacement {
  readonly rival: RivalText;
}

/** What each rival changes in the text that shows, apart from its disputed places. */
export class RivalChanges {
  private readonly byRival: (readonly RivalChange[])[] = [];

  constructor(private readonly shown: string) {}

  /** `merged` is the shown text with that rival's changes. */
  add(rival: RivalText, merged: string): void {
    const changes = lineReplacements(this.shown, merged).flatMap((each) => this.byLine(each));
    this.byRival.push(changes.map((change) => ({ ...change, rival })));
  }

  /** The rival that has made `piece` of this range, or else all that change the range. */
  rivalsAt(range: Clash['range'], piece: string): readonly RivalText[] {
    const touching = this.touching(range);
    const inside = touching.filter((change) => rangesOverlap(change.range, range));
    const byRival = [...Map.groupBy(inside.length > 0 ? inside : touching, ({ rival }) => rival)];
    // In notes and nested data, a place may be a part of a changed line.
    const writer =
      byRival.find(([, changes]) => this.changed(range, changes) === piece) ??
      byRival.find(([, changes]) => changes.some((one) => isPartOf(one, range, piece)));
    return (writer ? [writer] : byRival).map(([rival]) => rival);
  }

  /** The rivals whose new lines in this range are a part of `piece`. */
  rivalsIn(range: Clash['range'], piece: string): readonly RivalText[] {
    const parts = this.touching(range).filter(
      (change) => isWithin(change.range, range) && change.by !== '' && piece.includes(change.by),
    );
    return [...new Set(parts.map(({ rival }) => rival))];
  }

  /** Splits a change of neighbouring lines where their author changes. Null if that isn't possible. */
  split({ range, lost }: Clash): readonly RivalChange[] | null {
    const parts: RivalChange[] = [];
    for (const change of this.touching(range)) {
      if (!isWithin(change.range, range)) continue;
      const last = parts.at(-1);
      if (last && sameRange(last.range, change.range) && last.by === change.by) continue;
      if (last && rangesOverlap(last.range, change.range)) return null;
      if (last?.rival !== change.rival || last.range[1] !== change.range[0]) parts.push(change);
      else {
        const joined = [last.range[0], change.range[1]] as const;
        parts[parts.length - 1] = { ...last, range: joined, by: last.by + change.by };
      }
    }
    const isExact = this.changed(range, parts) === lost;
    return isExact && new Set(parts.map(({ rival }) => rival)).size > 1 ? parts : null;
  }

  /** The text of a range after those of the changes that lie within it. */
  private changed(range: Clash['range'], changes: readonly TextReplacement[]): string {
    const moved = changes
      .filter((change) => isWithin(change.range, range))
      .map(({ range: [start, end], by }) => ({
        range: [start - range[0], end - range[0]] as const,
        by,
      }));
    return applyTextReplacements(this.shown.slice(...range), moved);
  }

  /** If two people have made the same change of one line, their other lines must still come apart. */
  private byLine({ range, by }: TextReplacement): readonly TextReplacement[] {
    const before = this.shown.slice(...range).split(/(?<=\n)/);
    const after = by.split(/(?<=\n)/);
    if (before.length !== after.length) return [{ range, by }];
    let end = range[0];
    return before.map((line, at) => ({ range: [end, (end += line.length)], by: after[at]! }));
  }

  /** In the order of the text. */
  private touching([start, end]: Clash['range']): readonly RivalChange[] {
    return this.byRival
      .flatMap((changes) =>
        changes.slice(
          lowerBound(changes.length, (at) => changes[at]!.range[1] < start),
          lowerBound(changes.length, (at) => changes[at]!.range[0] <= end),
        ),
      )
      .sort((a, b) => a.range[0] - b.range[0] || a.range[1] - b.range[1]);
  }
}

function isWithin(inner: Clash['range'], outer: Clash['range']): boolean {
  return inner[0] >= outer[0] && inner[1] <= outer[1];
}

function isPartOf(change: TextReplacement, range: Clash['range'], piece: string): boolean {
  return (
    isWithin(range, change.range) && !sameRange(range, change.range) && change.by.includes(piece)
  );
}
