/**
 * Merges two versions of a structured data file with a common base. The result has the changes of
 * both sides to different keys and list elements. If an ordinary line merge gives the same data,
 * its text is used, because people know that form from Git.
 */
import {
  DATA_CHARS_MAX,
  DATA_DEPTH_MAX,
  DATA_VALUES_MAX,
  DATA_YAML_CHARS_MAX,
  DATA_YAML_VALUES_MAX,
} from '../../../core/limits.js';
import {
  ValueInterner,
  readOrNull,
  UnsupportedDataError,
  MalformedDataError,
  type DataDocument,
} from './dataTree.js';
import {
  applyTextReplacements,
  trivialMerge,
  type TextMergeResult,
  type ThreeWay,
  textIfLost,
  lineReplacements,
  type TextReplacement,
} from '../common/merged.js';
import { alignCollection } from './alignCollection.js';
import type { ItemAligner } from './alignItems.js';
import { mergeDataTrees } from './mergeTrees.js';
import { readJson } from './readJson.js';
import { readToml } from './readToml.js';
import { readYaml } from './readYaml.js';

interface Format {
  readonly names: RegExp;
  readonly read: typeof readJson;
  /** Limits on the length and the number of values. Larger texts aren't parsed. */
  readonly charsMax: number;
  readonly valuesMax: number;
}

const YAML_MAX = { charsMax: DATA_YAML_CHARS_MAX, valuesMax: DATA_YAML_VALUES_MAX };

const FORMATS: readonly Format[] = [
  {
    names: /\.(?:json|jsonc|geojson|topojson|jsonld|webmanifest|canvas|ipynb|code-workspace)$/i,
    read: readJson,
    charsMax: DATA_CHARS_MAX,
    valuesMax: DATA_VALUES_MAX,
  },
  { names: /\.ya?ml$/i, read: readYaml, ...YAML_MAX },
  { names: /\.toml$/i, read: readToml, ...YAML_MAX },
];

/**
 * `later` wins a conflict. Returns null if a version doesn't parse or the format isn't supported.
 * Also returns null if the merged text wouldn't have the intended value; then a line merge is
 * better.
 */
export function mergeData(
  path: string,
  texts: ThreeWay<string>,
  rules: number,
  align: ItemAligner = alignCollection,
): TextMergeResult | null {
  const { base, earlier, later } = texts;
  const format = formatOf(path, Math.max(base.length, earlier.length, later.length));
  if (format === undefined) return null;
  const ids = new ValueInterner();
  // The merged text may hold the values of all three versions.
  const read = (text: string, files: number): DataDocument | null =>
    readOrNull(() => format.read(text, ids, files * format.valuesMax));
  const [from, one, other] = [base, earlier, later].map((text) => read(text, 1));
  if (from == null || one == null || other == null) return null;
  const trivial = trivialMerge(texts);
  if (trivial !== null) return trivial;
  const merged = mergeDataTrees(
    { base: from.root, earlier: one.root, later: other.root },
    ids,
    (versions, key) => align(versions, key, rules),
  );
  if (merged === null) return null;
  const isStrict = from.isStrict && one.isStrict && other.isStrict;
  const means = (text: string): boolean => {
    const document = read(text, 3);
    return document?.root.id === merged.id && (document.isStrict || !isStrict);
  };
  const { text, clashes } = merged;
  const byLines = clashes.length > 0 ? null : mergeLines(texts);
  if (byLines !== null && means(byLines)) return { text: byLines, clashes };
  // The text if the earlier version had won every conflict must be valid, too.
  const isSafe = clashes.length === 0 || read(textIfLost(merged), 3) !== null;
  return isSafe && means(text) ? { text, clashes } : null;
}

/**
 * Checks that a text is valid in the format that its file name indicates. True for formats that
 * aren't parsed here.
 */
export function isValidData(path: string, text: string): boolean {
  const format = formatOf(path, text.length);
  if (format === undefined) return true;
  try {
    return format.read(text, new ValueInterner(), format.valuesMax).isUsual;
  } catch (error) {
    if (error instanceof MalformedDataError) return error instanceof UnsupportedDataError;
    throw error;
  }
}

/** Null if the text doesn't parse, or is above a limit. */
export function readData(path: string, text: string, ids: ValueInterner): DataDocument | null {
  const format = formatOf(path, text.length);
  return format === undefined ? null : readOrNull(() => format.read(text, ids, format.valuesMax));
}

/** True for JSON, YAML and TOML files. */
export function isDataFile(path: string): boolean {
  return FORMATS.some(({ names }) => names.test(path));
}

export function isJsonFile(path: string): boolean {
  return formatOf(path, 0)?.read === readJson;
}

/** A name that gives the format of the texts: JSON is also known by its content. */
export function dataNameOf(path: string, { earlier, later }: ThreeWay<string>): string {
  const isJson = (text: string): boolean =>
    JSON_START.test(text) &&
    readOrNull(() => readJson(text, new ValueInterner(), DATA_VALUES_MAX)) !== null;
  return !isDataFile(path) && isJson(earlier) && isJson(later) ? 'file.json' : path;
}

/** A bracket or a comment. */
const JSON_START = /^\s*[[{/]/;

/** Names the limit that keeps a text from merging by values, if there is one. */
export function exceededDataLimit(path: string, text: string): string | undefined {
  const format = formatOf(path, 0);
  if (format === undefined) return undefined;
  const { charsMax, valuesMax } = format;
  if (text.length > charsMax)
    return `a file of this format above ${charsMax / 1024} KiB merges by lines`;
  const isReadable = readData(path, text, new ValueInterner()) !== null;
  if (isReadable || !isValidData(path, text)) return undefined;
  return `data with more than ${valuesMax} values, ${DATA_DEPTH_MAX} levels or unusual syntax merges by lines`;
}

/** Undefined for texts that aren't parsed here. */
function formatOf(path: string, length: number): Format | undefined {
  return FORMATS.find(({ names, charsMax }) => names.test(path) && length <= charsMax);
}

/** An ordinary line merge, as in Git. Null if both sides changed the same or adjacent lines. */
export function mergeLines({ base, earlier, later }: ThreeWay<string>): string | null {
  const all = [earlier, later].flatMap((side) => lineReplacements(base, side));
  const edits: TextReplacement[] = [];
  for (const edit of all.sort((a, b) => a.range[0] - b.range[0])) {
    const last = edits.at(-1);
    if (last === undefined || edit.range[0] > last.range[1]) edits.push(edit);
    else if (edit.by !== last.by || edit.range.join() !== last.range.join()) return null;
  }
  return applyTextReplacements(base, edits);
}
