/**
 * Merges texts with YAML or TOML front matter. The front matter merges by keys and list elements,
 * and the text below like any other text. If both sides add a YAML list, or fill an empty one, the
 * result has the elements of both.
 */
import {
  DATA_VALUES_MAX,
  DATA_YAML_CHARS_MAX,
  DATA_YAML_VALUES_MAX,
} from '../../../core/limits.js';
import { withFinalNewline } from '../../diff/lines.js';
import { ValueInterner, readOrNull, type CollectionNode, type DataNode } from './dataTree.js';
import {
  applyTextReplacements,
  asConflict,
  mapVersions,
  shiftClashes,
  trivialMerge,
  type Clash,
  type TextMerge,
  type TextMergeResult,
  type TextReplacement,
  type ThreeWay,
} from '../common/merged.js';
import { readYaml } from './readYaml.js';

/** Null if a version has no valid front matter. */
export function mergeFrontMatter(
  path: string,
  { base, earlier, later }: ThreeWay<string>,
  mergeBody: TextMerge,
  mergeData: (...versions: Parameters<TextMerge>) => TextMergeResult | null,
): TextMergeResult | null {
  const [one, other] = [split(earlier), split(later)];
  if (one === null || other === null || one.isToml !== other.isToml) return null;
  const from = split(base) ?? { matter: '', body: base, isToml: one.isToml };
  if (from.isToml !== one.isToml) return null;
  const versions = { base: from.matter, earlier: one.matter, later: other.matter };
  const matters = one.isToml ? versions : comparable(path, versions);
  const front = matters && mergeData(one.isToml ? 'front.toml' : 'front.yaml', matters);
  if (front === null || !/(?:^|\n)$/.test(front.text)) return null;
  const below = mergeBody(path, { base: from.body, earlier: one.body, later: other.body });
  const above = other.open + front.text + other.close;
  const clashes = [
    ...shiftClashes(front.clashes, other.open.length),
    ...shiftClashes(below.clashes, above.length),
  ];
  return { text: above + below.text, clashes };
}

/**
 * For front matter that a version lacks, or that doesn't parse. Merged as one text, its last key and
 * its fence would pass for a heading, and the first fence for a rewritten paragraph. Null if a fence
 * isn't closed, or if a side has only put fences around some lines, or taken them away.
 */
export function mergePartlyFenced(
  path: string,
  texts: ThreeWay<string>,
  mergeBody: TextMerge,
): TextMergeResult | null {
  const parts = mapVersions(texts, split);
  const fenced = Object.values(parts).filter((part) => part !== null);
  const plain = Object.values(texts).filter((text) => split(text) === null);
  if (fenced.length === 0 || plain.some((text) => OPENING.test(text))) return null;
  const fencedLines = new Set(fenced.flatMap(({ matter }) => matter.split('\n')));
  const isFenced = (line: string): boolean => line.trim() !== '' && fencedLines.has(line);
  const bodies = mapVersions(texts, (text) => split(text)?.body ?? text);
  const unfenced = plain.length > 0 ? plain : Object.values(bodies);
  if (unfenced.some((text) => text.split('\n').some(isFenced))) return null;
  const below = mergeBody(path, bodies);
  const fronts = mapVersions(parts, (part) => {
    const front = part === null ? '' : part.open + part.matter + part.close;
    return front === '' || below.text === '' ? front : withFinalNewline(front);
  });
  const { text, clashes } = trivialMerge(fronts) ?? mergeMatterByLines(path, fronts, mergeBody);
  return {
    text: text + below.text,
    clashes: [...clashes, ...shiftClashes(below.clashes, text.length)],
  };
}

/** Each of `fronts` has only front matter, with its fences. One conflict unless all have one kind. */
function mergeMatterByLines(
  path: string,
  fronts: ThreeWay<string>,
  mergeBody: TextMerge,
): TextMergeResult {
  const { base, earlier, later } = mapVersions(fronts, split);
  if (!base || !earlier || !later || earlier.isToml !== later.isToml) return asConflict(fronts);
  const { text, clashes } = mergeBody(
    path,
    mapVersions({ base, earlier, later }, ({ matter }) => matter),
  );
  return {
    text: later.open + (text && withFinalNewline(text)) + later.close,
    clashes: shiftClashes(clashes, later.open.length),
  };
}

interface Split {
  readonly isToml: boolean;
  readonly open: string;
  /** The lines between the fences. */
  readonly matter: string;
  readonly close: string;
  readonly body: string;
}

const FENCE = /^---[ \t]*(?:\r?\n|$)/gm;
const OPENING = /^(?:---|\+\+\+)/;
const TOML_FENCE = /^\+\+\+[ \t]*(?:\r?\n|$)/gm;

function split(text: string): Split | null {
  const isToml = text.startsWith('+++');
  if (!isToml && !text.startsWith('---')) return null;
  const [opening, closing] = text.matchAll(isToml ? TOML_FENCE : FENCE);
  if (opening?.index !== 0 || closing === undefined) return null;
  const [open, close] = [opening[0], closing[0]];
  const matter = text.slice(open.length, closing.index);
  return { isToml, open, matter, close, body: text.slice(closing.index + close.length) };
}

interface Value {
  readonly node: DataNode;
  /** Starts after the colon. */
  readonly range: Clash['range'];
  /** The key with its colon, such as `tags:`. */
  readonly name: string;
}

/**
 * In these files each single value is also a field. Fields merge separately and are then written
 * over the text.
 */
const WITH_FIELDS = /\.(?:md|markdown|mdx)$/i;

/**
 * Rewrites the versions without changing their values, so that lists and fields merge. Null if one
 * isn't readable.
 */
function comparable(
  path: string,
  { base, earlier, later }: ThreeWay<string>,
): ThreeWay<string> | null {
  const ids = new ValueInterner();
  // `mergeData` gets `later` unchanged. If it would refuse that, the others needn't be read.
  const isShort = later.length <= DATA_YAML_CHARS_MAX;
  const other = isShort ? valuesOf(later, ids, DATA_YAML_VALUES_MAX) : null;
  if (other === null) return null;
  const [was, one] = [base, earlier].map((text) => valuesOf(text, ids, DATA_VALUES_MAX));
  if (was == null || one == null) return null;
  const ofBase: TextReplacement[] = [];
  const ofEarlier: TextReplacement[] = [];
  for (const [key, theirs] of other) {
    const [from, mine] = [was.get(key), one.get(key)];
    const isContested = [mine, theirs].every((side) => side?.node.text !== from?.node.text);
    if (mine === undefined || !isContested) continue;
    if (mine.node.kind === 'list' && theirs.node.kind === 'list') {
      ofEarlier.push({ range: mine.range, by: inStyleOf(theirs.node, mine.node) });
      const range = from?.range ?? [base.length, base.length];
      if (from === undefined) ofBase.push({ range, by: `${theirs.name} []\n` });
      else if (from.node.kind === 'list')
        ofBase.push({ range, by: inStyleOf(theirs.node, from.node) });
      else if (NOTHING.test(from.node.text)) ofBase.push({ range, by: ' []' });
    } else if (WITH_FIELDS.test(path) && isFieldValue(mine) && isFieldValue(theirs)) {
      ofEarlier.push({ range: mine.range, by: theirs.node.text });
    }
  }
  return {
    base: applyTextReplacements(base, ofBase),
    earlier: applyTextReplacements(earlier, ofEarlier),
    later,
  };
}

const NOTHING = /^\s*(?:~|null)?$/i;
/** Anchors, aliases, tags, and block scalars that keep their trailing blank lines. */
const NO_FIELD = /^\s*(?:[&*!]|[|>]\d?\+)/;

function isFieldValue({ node }: Value): boolean {
  return node.kind === 'scalar' && !NO_FIELD.test(node.text);
}

/** Null unless the text is a block of `key: value` with unique keys. */
function valuesOf(
  text: string,
  ids: ValueInterner,
  valuesMax: number,
): ReadonlyMap<string, Value> | null {
  const document = readOrNull(() => readYaml(text, ids, valuesMax));
  if (document?.isStrict !== true) return null;
  const { head, items } = document.root;
  const [only, ...others] = items;
  const map = only?.value;
  if (map === undefined || others.length > 0) return null;
  const values = new Map<string, Value>();
  if (map.kind !== 'map')
    return map.text.replace(/^[^\S\r\n]*#.*$/gm, '').trim() === '' ? values : null;
  if (map.close !== '') return null;
  let at = (head + only!.above + only!.name + map.open + map.head).length;
  for (const { key = '', gap = '', above, name, value, middle, tail } of map.items) {
    const start = at + (gap + above + name).length;
    const end = start + value.text.length;
    values.set(key, { node: value, range: [start, end], name });
    at = end + (middle + tail).length;
  }
  return values;
}

/**
 * Writes a list of words in the style of another list, in brackets or on separate lines. Other
 * lists stay unchanged.
 */
function inStyleOf(model: CollectionNode, { items, text, separator }: CollectionNode): string {
  const isPlain = items.every(
    ({ value, above, middle, tail }) =>
      value.kind === 'scalar' && `${above}${middle}${tail}`.trim() === '',
  );
  if (separator === model.separator || !isPlain) return text;
  const words = items.map(({ value }) => value.text.trim());
  if (words.length === 0) return ' []';
  if (model.separator === '')
    return words.map((word) => `${model.gap ?? '\n  '}- ${word}`).join('');
  return ` [${words.map((word) => (/^["']/.test(word) || !/[,[\]{}:#]/.test(word) ? word : JSON.stringify(word))).join(', ')}]`;
}
