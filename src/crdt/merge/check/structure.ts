/** Checks that a merge has kept the syntax that its versions follow. */
import { MERGE_SIDES } from '../common/merged.js';
import { isValidData } from '../data/mergeData.js';
import type { LineComparison } from '../outline/comparison.js';
import { delimitersIn, unbalancedIn } from '../outline/delimiters.js';
import type { Outline } from '../outline/outline.js';
import { faultOf, type MergeFault } from './fault.js';

/** Brackets, tags and `BEGIN` lines that pair up in all three versions must still do so. */
export function brokenNesting({ texts }: LineComparison, result: string): MergeFault | null {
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
export function brokenData({ path, texts }: LineComparison, result: string): MergeFault | null {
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
export function missingSeparators(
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
