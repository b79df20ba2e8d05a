/**
 * The check after every merge. It sees only the three versions and the result, so it holds
 * whichever rules made that result.
 */
import { internKey } from '../../../core/collections.js';
import { Counts } from '../../../core/counts.js';
import { MERGE_RULES } from '../../../core/model/op.js';
import { linesOf, withFinalNewline } from '../../diff/lines.js';
import { withoutCommonEnds } from '../../diff/myers.js';
import {
  mapVersions,
  MERGE_SIDES,
  type Clash,
  type TextMergeResult,
  textIfLost,
} from '../common/merged.js';
import { countShared, wordsOf } from '../common/units.js';
import { isValidData } from '../data/mergeData.js';
import type { LineChanges, LineComparison } from '../outline/comparison.js';
import { delimitersIn, unbalancedIn } from '../outline/delimiters.js';
import { Outline } from '../outline/outline.js';
import { hasWords, isBlank, keySetBy, labelsDefinedBy, wordingOf } from '../outline/syntax.js';
import { isCsv } from '../tables/readCsv.js';
import { faultOf, type MergeFault } from './fault.js';

/**
 * `parsed` says that a parser has read the result, and found the intended keys and values. In a
 * `log`, keys such as `ERROR:` may repeat, and a comma at the end of a line needs no successor.
 */
export function checkMerge(
  comparison: LineComparison,
  merged: TextMergeResult,
  kind: 'text' | 'parsed' | 'log' = 'text',
): readonly MergeFault[] {
  const { path, versions } = comparison;
  const { text, clashes } = merged;
  const result = new Outline(withFinalNewline(text), versions.base.syntax);
  const surplus = surplusLines(comparison, result);
  const faults = [miscountedWords(comparison, result, surplus, clashes)];
  if (kind !== 'parsed') {
    // The file must also be whole if somebody decides for the other versions.
    for (const each of new Set([text, textIfLost(merged)]))
      faults.push(brokenNesting(comparison, each), brokenData(comparison, each));
    faults.push(miscountedLines(comparison, result, clashes));
    if (comparison.rules >= MERGE_RULES.placed)
      faults.push(copiedLines(comparison, result, surplus));
    if (kind === 'log') faults.push(doubledLabels(comparison, result, labelsDefinedBy));
    else if (!isCsv(path))
      faults.push(doubledLabels(comparison, result), missingSeparators(comparison, result));
  }
  return faults.filter((fault) => fault !== null);
}

// Checks that each word and line appears as often as the changes of the two sides imply: the count
// in the base, plus both changes. Only a change that both sides made may count once.

/** How much more often the result has each line than that. Negative for a missing line. */
function surplusLines({ versions, changes }: LineComparison, result: Outline): Counts {
  const [before, after] = [versions.base.lines, result.lines];
  const { aStart, aEnd, bEnd } = withoutCommonEnds(before, after);
  const lines = new Counts()
    .addAll(after.slice(aStart, bEnd))
    .addAll(before.slice(aStart, aEnd), -1);
  for (const side of MERGE_SIDES)
    lines.addAll(changes[side].addedLines, -1).addAll(changes[side].removedLines);
  return lines;
}

/** Not even a conflict may repeat a line that the versions have once, and that no side has touched. */
function copiedLines(
  { versions, changes }: LineComparison,
  result: Outline,
  surplus: Counts,
): MergeFault | null {
  const touched = new Set(MERGE_SIDES.flatMap((side) => changes[side].removedLines.map(wordingOf)));
  const isCopied = (line: string): boolean =>
    surplus.of(line) > 0 &&
    !isBlank(line) &&
    !touched.has(wordingOf(line)) &&
    result.count(line) > 1 &&
    Object.values(versions).every((version) => version.count(line) === 1);
  // The line is in no changed region, so it can't name the one that is to blame.
  return [...surplus.keys()].some(isCopied) ? () => false : null;
}

/** Words can be counted also where cells, values or sentences of one line were merged. */
function miscountedWords(
  { changes }: LineComparison,
  result: Outline,
  lines: Counts,
  clashes: readonly Clash[],
): MergeFault | null {
  const surplus = new Counts();
  lines.forEach((count, line) => {
    if (count !== 0) surplus.addAll(wordsOf(wordingOf(line)), count);
  });
  const odd = [...surplus.keys()].filter((word) => surplus.of(word) !== 0);
  if (odd.length === 0) return null;
  const wordsIn = (texts: readonly string[]): Counts =>
    texts.reduce(
      (tally, text) => tally.addAll(wordsOf(text).filter((word) => surplus.of(word) !== 0)),
      new Counts(),
    );
  const added = MERGE_SIDES.map((side) => wordsIn(changes[side].addedLines));
  const removed = MERGE_SIDES.map((side) => wordsIn(changes[side].removedLines));
  const lost = wordsIn(clashes.map((clash) => clash.lost));
  const kept = wordsIn(clashes.map(({ range }) => result.text.slice(...range)));
  const wrong = odd.filter((word) => {
    const [sides, listed] = surplus.of(word) < 0 ? [added, lost] : [removed, kept];
    const byBoth = Math.min(...sides.map((side) => side.of(word)));
    return Math.abs(surplus.of(word)) > byBoth + listed.of(word);
  });
  return faultOf(wrong, wordsOf);
}

/**
 * A line that both sides inserted may count once only in equal entries. A line that all versions
 * have once must not appear twice.
 */
function miscountedLines(
  { versions, changes }: LineComparison,
  result: Outline,
  clashes: readonly Clash[],
): MergeFault | null {
  const [one, other] = MERGE_SIDES.map((side) =>
    Map.groupBy(changes[side].added.keys(), (at) => wordingOf(versions[side].lines[at]!)),
  );
  const linesIn = (texts: readonly string[]): Counts =>
    new Counts().addAll(texts.flatMap((text) => Array.from(linesOf(text), wordingOf)));
  const lost = linesIn(clashes.map((clash) => clash.lost));
  const kept = linesIn(clashes.map(({ range }) => result.text.slice(...range)));
  const shared = [...one!.keys()].filter((wording) => wording !== '' && other!.has(wording));
  if (shared.length === 0) return null;
  const numbers = new Map<string, number>();
  const [entries, otherEntries] = MERGE_SIDES.map((side) =>
    entriesOfInsertions(changes[side], numbers),
  );
  const wrong = shared.filter((wording) => {
    const line = versions.earlier.lines[one!.get(wording)![0]!]!;
    const { base, earlier, later } = mapVersions(versions, (version) => version.count(line));
    if (base === 1 && earlier === 1 && later === 1)
      return hasWords(line) && result.count(line) - kept.of(wording) > 1;
    const own = one!.get(wording)!.map((at) => entries!.get(at) ?? '');
    const others = other!.get(wording)!.map((at) => otherEntries!.get(at) ?? '');
    if (own.includes('') || others.includes('')) return false;
    return (
      result.count(line) + lost.of(wording) < earlier + later - base - countShared(own, others)
    );
  });
  return faultOf(wrong, (line) => [wordingOf(line)]);
}

/** Names each inserted line by itself and its inserted ancestors. Leaves out edited lines. */
function entriesOfInsertions(
  { added, side }: LineChanges,
  numbers: Map<string, number>,
): ReadonlyMap<number, string> {
  const names = new Map<number, string>();
  for (const [at, { aStart, aEnd }] of added) {
    const path = `${names.get(side.parentOf(at)) ?? ''} ${wordingOf(side.lines[at]!)}`;
    if (aStart === aEnd) names.set(at, String(internKey(path, numbers)));
  }
  return names;
}

// Checks that a merge has kept the syntax that its versions follow.

export function keepsSyntax(comparison: LineComparison, result: string): boolean {
  return (brokenNesting(comparison, result) ?? brokenData(comparison, result)) === null;
}

/** Brackets, tags and `BEGIN` lines that pair up in all three versions must still do so. */
function brokenNesting({ texts }: LineComparison, result: string): MergeFault | null {
  if (crossedIn(result, new Set()).length === 0) return null;
  const versions = Object.values(texts);
  const ignored = new Set(versions.flatMap((text) => [...unbalancedIn(text)]));
  const broken = [...unbalancedIn(result)].filter((name) => !ignored.has(name));
  const checksOrder =
    broken.length === 0 && versions.every((text) => crossedIn(text, ignored).length === 0);
  return faultOf(checksOrder ? crossedIn(result, ignored) : broken, (line) =>
    Array.from(delimitersIn(line), ({ name }) => name),
  );
}

/** The first delimiters that aren't closed in the reverse order of their opening. */
function crossedIn(text: string, ignored: ReadonlySet<string>): readonly string[] {
  const open: string[] = [];
  for (const { name, isOpening } of delimitersIn(text)) {
    if (ignored.has(name)) continue;
    if (isOpening) open.push(name);
    else if (open.at(-1) === name) open.pop();
    else return [name, ...open.slice(-1)];
  }
  return open;
}

/** If both sides parse, the result must parse, too. That includes JSON in a note. */
function brokenData({ path, texts }: LineComparison, result: string): MergeFault | null {
  const countErrors = (text: string): number => {
    const blocks = text.split('```').filter((part) => part.startsWith('json\n'));
    const invalid = blocks.filter(
      (block) => !isValidData('block.json', block.slice('json'.length)),
    );
    return invalid.length + Number(!isValidData(path, text));
  };
  const errors = countErrors(result);
  return errors > 0 && errors > countErrors(texts.earlier) + countErrors(texts.later)
    ? () => true
    : null;
}

/** A comma or a backslash at the end of a line, or before its comment. */
const SEPARATOR = /[,\\]\s*(?:$|\/[/*]|#|--)/;
const OPENING = /[[({]\s*$/;
const NO_CODE = /^\s*(?:$|\/[/*]|[#*%]|-- )/;

/**
 * A new line that follows a comma in its own version must still follow one. The last element of a
 * list often has none, and two sides may each add a last element.
 */
function missingSeparators(
  { versions, changes }: LineComparison,
  result: Outline,
): MergeFault | null {
  if (result.syntax.prose) return null;
  const separated = new Set<string>();
  for (const side of MERGE_SIDES) {
    forEachLineOfCode(versions[side], (above, line, at) => {
      if (
        changes[side].added.has(at) &&
        (SEPARATOR.test(above) || isFirstElement(above, line)) &&
        !/^[\])}]/.test(line)
      )
        separated.add(line);
    });
  }
  if (separated.size === 0) return null;
  const unseparatedIn = (text: Outline): ReadonlySet<string> => {
    const pairs = new Set<string>();
    forEachLineOfCode(text, (above, line) => {
      if (separated.has(line) && !SEPARATOR.test(above) && !OPENING.test(above))
        pairs.add(`${above}\n${line}`);
    });
    return pairs;
  };
  const known = Object.values(versions).map(unseparatedIn);
  const joints = [...unseparatedIn(result)].filter((pair) => !known.some((all) => all.has(pair)));
  return faultOf(joints.flatMap((pair) => pair.split('\n')));
}

function isFirstElement(above: string, line: string): boolean {
  return above.endsWith('[') || (above.endsWith('{') && /^["']?[\w-]+["']?: .*[^;{]$/.test(line));
}

function forEachLineOfCode(
  { lines }: Outline,
  visit: (above: string, line: string, at: number) => void,
): void {
  let above = '';
  lines.forEach((line, at) => {
    if (NO_CODE.test(line)) return;
    visit(above, line.trim(), at);
    above = line.trim();
  });
}

// Checks that a merge gives no second value to a label in the file, or to a key among siblings.

/** `checkedIn` gives the names of a line that must not double. */
function doubledLabels(
  { versions, changes }: LineComparison,
  result: Outline,
  checkedIn = namesIn,
): MergeFault | null {
  const [one, other] = MERGE_SIDES.map(
    (side) => new Set(changes[side].addedLines.flatMap(checkedIn)),
  );
  const shared = new Set([...one!].filter((name) => other!.has(name)));
  if (shared.size === 0) return null;
  const doubled = doubledIn(result, shared);
  if (doubled.size === 0) return null;
  // What an author has repeated may repeat, as the speakers in a dialogue do.
  const repeated = Object.values(versions).map((version) => doubledIn(version, doubled));
  return faultOf(
    [...doubled].filter((name) => !repeated.some((names) => names.has(name))),
    namesIn,
  );
}

function namesIn(line: string): readonly string[] {
  return labelsDefinedBy(line).concat(keySetBy(line) ?? []);
}

/** Those of the names that have two values in a text. */
function doubledIn(text: Outline, names: ReadonlySet<string>): ReadonlySet<string> {
  const [values, doubled] = [new Map<string, string>(), new Set<string>()];
  let paragraph = 0;
  text.lines.forEach((line, at) => {
    if (isBlank(line)) paragraph += 1;
    for (const name of namesIn(line).filter((each) => names.has(each))) {
      const isKey = name === keySetBy(line);
      // Blank lines separate records of `Key: value`, but not settings or functions.
      const isInRecord = text.syntax.prose || line.startsWith(`${name}: `);
      const scope = isKey ? `${enclosingLine(text, at)} ${isInRecord ? paragraph : ''}` : '';
      // A label within a line names its place, which differs even if the lines are equal.
      const value = isKey || line.startsWith(name) ? text.slice(at, text.endOf(at)) : String(at);
      if ((values.get(`${scope} ${name}`) ?? value) !== value) doubled.add(name);
      values.set(`${scope} ${name}`, value);
    }
  });
  return doubled;
}

/** The parent of a line, unless that only begins its paragraph, as a comment does. */
export function enclosingLine(text: Outline, at: number): number {
  const parent = text.parentOf(at);
  const isBeside =
    parent >= 0 &&
    text.rankOf(parent) === text.rankOf(at) &&
    text.depthAbove(parent) === text.depthAbove(at);
  return isBeside ? text.parentOf(parent) : parent;
}
