/**
 * Merges a file that `wn.yaml` declares a log. Each added line is an event of its own there, so two
 * equal payments both stay. Other files keep equal additions once.
 */
import { Counts } from '../../core/counts.js';
import { diffByLine, linesOf, withFinalNewline } from '../diff/lines.js';
import { checkMerge } from './check/checkMerge.js';
import {
  applyTextReplacements,
  asConflict,
  byRange,
  mapVersions,
  MERGE_SIDES,
  withMergedEnding,
  type Clash,
  type MergeSide,
  type TextMergeResult,
  type TextReplacement,
  type ThreeWay,
} from './common/merged.js';
import { dataNameOf } from './data/mergeData.js';
import { LineComparison } from './outline/comparison.js';

/**
 * Null if the ordinary merge is right, because the sides added no equal line.
 *
 * `byCharacters` is the text CRDT's merge. It is the best result if both sides only added lines,
 * because it orders the entries alike on devices that receive them in different orders.
 */
export function mergeLog(
  path: string,
  saved: ThreeWay<string>,
  byCharacters?: string,
): TextMergeResult | null {
  const counts = mapVersions(saved, countLines);
  const lines = [...new Set(Object.values(counts).flatMap((each) => [...each.keys()]))];
  const gain = (counted: Counts, line: string): number => counted.of(line) - counts.base.of(line);
  const gains = (line: string): number[] => MERGE_SIDES.map((side) => gain(counts[side], line));
  const added = (line: string): number => gains(line).reduce((sum, n) => sum + Math.max(0, n), 0);
  const texts = mapVersions(saved, withFinalNewline);
  const passesCheck = (result: TextMergeResult): boolean =>
    checkMerge(new LineComparison(dataNameOf(path, saved), texts), result, 'log').length === 0;

  if (byCharacters !== undefined && lines.every((line) => Math.min(...gains(line)) >= 0)) {
    const found = countLines(byCharacters);
    const isExact = [...lines, ...found.keys()].every((line) => gain(found, line) === added(line));
    const united = { text: byCharacters, clashes: [] };
    if (isExact && passesCheck(united)) return united;
  }
  if (!lines.some((line) => line !== '' && Math.min(...gains(line)) > 0)) return null;
  const merged = withMergedEnding(mergeByLines(texts), saved);
  const found = countLines(merged.text);
  // A line that both sides moved would pass for two new entries.
  const hasCopies = lines.some((line) => line !== '' && gain(found, line) > added(line));
  if (!hasCopies && passesCheck(merged)) return merged;
  return asConflict(saved);
}

/** Ignores a comma at the end, which the last element of a JSON array gets with the next one. */
function countLines(text: string): Counts {
  return new Counts().addAll(Array.from(linesOf(text), (line) => line.trimEnd().replace(/,$/, '')));
}

interface SideChange extends TextReplacement {
  readonly side: MergeSide;
  readonly addsLines: boolean;
}

/** Keeps all insertions. Changes of the same lines conflict, unless they are one correction. */
function mergeByLines(texts: ThreeWay<string>): TextMergeResult {
  const clashes: Clash[] = [];
  let [text, done] = ['', 0];
  for (const { start, end, changes } of overlappingChanges(texts)) {
    const versionOf = (wanted: MergeSide): string =>
      applyTextReplacements(
        texts.base.slice(start, end),
        changes
          .filter(({ side }) => side === wanted)
          .map(({ range, by }) => ({ range: [range[0] - start, range[1] - start], by })),
      );
    const kept = changes.length === 1 ? changes[0]!.by : versionOf('later');
    const lost = versionOf('earlier');
    text += texts.base.slice(done, start) + kept;
    done = end;
    if (changes.length > 1 && (kept !== lost || changes.some(({ addsLines }) => addsLines))) {
      clashes.push({ range: [text.length - kept.length, text.length], lost });
    }
  }
  return { text: text + texts.base.slice(done), clashes };
}

interface ChangeGroup {
  readonly start: number;
  end: number;
  readonly changes: SideChange[];
}

function overlappingChanges(texts: ThreeWay<string>): readonly ChangeGroup[] {
  const changes = MERGE_SIDES.flatMap((side) => {
    const { edits, aStarts, bStarts } = diffByLine(texts.base, texts[side]);
    return edits.map(({ aStart, aEnd, bStart, bEnd }): SideChange => ({
      side,
      range: [aStarts[aStart]!, aStarts[aEnd]!],
      by: texts[side].slice(bStarts[bStart], bStarts[bEnd]),
      addsLines: bEnd - bStart > aEnd - aStart,
    }));
  });
  const groups: ChangeGroup[] = [];
  for (const change of changes.sort(byRange)) {
    const [start, end] = change.range;
    const last = groups.at(-1);
    if (last !== undefined && start < last.end) {
      last.end = Math.max(last.end, end);
      last.changes.push(change);
    } else groups.push({ start, end, changes: [change] });
  }
  return groups;
}
