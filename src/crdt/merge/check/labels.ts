/** Checks that a merge gives no second value to a label in the file, or to a key among siblings. */
import { MERGE_SIDES } from '../common/merged.js';
import type { LineComparison } from '../outline/comparison.js';
import type { Outline } from '../outline/outline.js';
import { isBlank, keySetBy, labelsDefinedBy } from '../outline/syntax.js';
import { faultOf, type MergeFault } from './fault.js';

/** `checkedIn` gives the names of a line that must not double. */
export function doubledLabels(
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
