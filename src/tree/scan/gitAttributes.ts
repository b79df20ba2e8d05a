/**
 * Reads from `.gitattributes` how Git merges a file, and whether it encrypts the file. The files' owners
 * know them best, so `wn` follows. This works without Git and its repository.
 */
import { memoize } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { IGNORE_PATTERNS_MAX } from '../../core/limits.js';
import type { OuterAttributesFile } from '../../core/gitPorts.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { SCHEMA_PATH } from '../fields/committedSchema.js';
import { compilePatterns, isPatternWithinLimits } from '../fields/patterns.js';
import type { DefaultMerge } from '../fields/schema.js';
import { joinPath, parentPath } from '../paths/names.js';
import { supportsFields } from '../text/renderFields.js';

type Files = Pick<WorkDir, 'read' | 'stat'>;

interface AttributeRule {
  readonly matches: (path: string) => boolean;
  /** As it is written, such as `-merge` or `filter=lfs`. */
  readonly attribute: string;
}

const FILE_NAME = '.gitattributes';
const LINE = /^(?:"([^"]*)"|([^\s#!]\S*))\s+(.*)$/;
const MACRO = /^\s*\[attr\](\S+)[ \t]+(.*)$/gm;
const ABOUT_MERGING = /^(?:binary|[-!]?merge|merge=.*)$/;
const WHOLE = ['binary', '-merge', 'merge=binary'];
const ABOUT_FILTER = /^(?:[-!]?filter|filter=.*)$/;
const FILTER_NAME = /(?<=\sfilter=)\S+/g;
/** In the name or the commands of a filter. Others, such as `lfs` and `nbstripout`, hide nothing. */
export const ENCRYPTS =
  /crypt|cipher|secret|vault|strongbox|openssl|(?<![a-z])(?:sops|r?age|gpg|pgp|enc)(?![a-z])/i;
/** Not worth a start of Git for their commands. The last two are its answers for files without a filter. */
const HARMLESS: readonly string[] = ['lfs', 'unspecified', 'unset'];

/** The result reads each folder's file once, so make a new one for each commit. */
export function mergeByGitAttributes(dir: Files): DefaultMerge {
  const rulesIn = rulesByFolder(dir, (text) => attributesIn(text, ABOUT_MERGING));
  // `wn` reads neither fields nor types from a whole file, so `* binary` would switch tasks off.
  const isReadByWn = (path: string): boolean =>
    path === SCHEMA_PATH || (supportsFields(path) && /^\ufeff?---\r?\n/.test(readText(dir, path)));
  return (path) => {
    const attribute = attributeOf(path, rulesIn(parentPath(path))) ?? '';
    if (WHOLE.includes(attribute)) return isReadByWn(path) ? undefined : 'whole';
    return attribute === 'merge=union' ? 'union' : undefined;
  };
}

/**
 * The result gives the name of the filter with which Git encrypts a file, or null. It reads each
 * folder's file once, so make a new one for each commit. Git knows its rules best, but starting it costs
 * more than a small commit. So Git is asked only where the rules name an encrypting filter at all.
 * One start of Git answers for all `expected` paths. Other paths cost one start for each folder.
 */
export function encryptingFilters(
  dir: Files & Pick<WorkDir, 'gitSettings' | 'list'>,
  expected: readonly string[] = [],
): (path: string) => string | null {
  let commands: ReadonlyMap<string, string> | undefined;
  const encrypts = (name: string): boolean =>
    ENCRYPTS.test(name) ||
    (!HARMLESS.includes(name) &&
      ENCRYPTS.test((commands ??= dir.gitSettings?.filterCommands())?.get(name) ?? ''));
  const outer = dir.gitSettings?.attributes() ?? [];
  const macros = macrosIn([...outer.map(({ text }) => text), readText(dir, FILE_NAME)]);
  let namesEncryption = false;
  const parse = (text: string): readonly PatternAndAttribute[] => {
    namesEncryption ||= text.match(FILTER_NAME)?.some(encrypts) === true;
    return attributesIn(text, ABOUT_FILTER, macros);
  };
  const rulesOf = ({ place, text }: OuterAttributesFile): readonly AttributeRule[] =>
    rulesAt((path) => joinPath(place, path), parse(text));
  const weaker = outer.filter(({ overrides }) => !overrides).flatMap(rulesOf);
  const stronger = outer.filter(({ overrides }) => overrides).flatMap(rulesOf);
  const rulesIn = rulesByFolder(dir, parse, weaker);
  const askGit = memoize(Infinity, (folder: string | null) => {
    const paths =
      folder === null
        ? expected
        : (orNull(() => dir.list(folder)) ?? []).map(({ name }) => joinPath(folder, name));
    return dir.gitSettings?.filtersOf(paths) ?? null;
  });
  let expectedSet: ReadonlySet<string> | undefined;
  return (path) => {
    const rules = rulesIn(parentPath(path));
    if (!namesEncryption) return null;
    expectedSet ??= new Set(expected);
    const name =
      askGit(expectedSet.has(path) ? null : parentPath(path))?.get(path) ??
      (attributeOf(path, stronger) ?? attributeOf(path, rules))?.split('=')[1];
    return name !== undefined && encrypts(name) ? name : null;
  };
}

/** The result tells whether a move takes a file away from the rule that has Git encrypt it. */
export function lostEncryptionTest(dir: WorkDir): (from: string, to: string) => boolean {
  let filterOf: ReturnType<typeof encryptingFilters> | undefined;
  return (from, to) => {
    filterOf ??= encryptingFilters(dir);
    return filterOf(from) !== null && filterOf(to) === null;
  };
}

function attributeOf(path: string, rules: readonly AttributeRule[]): string | undefined {
  return rules.findLast(({ matches }) => matches(path))?.attribute;
}

function readText(dir: Files, path: string): string {
  // Most folders have no such file, and a failed read costs ten times as much as a stat.
  const bytes = orNull(() => dir.stat(path) && dir.read(path));
  return bytes === null ? '' : decodeSettingsFile(bytes);
}

type PatternAndAttribute = readonly [pattern: string, attribute: string];

/** The rules that apply in each folder, the weakest first. */
function rulesByFolder(
  dir: Files,
  parse: (text: string) => readonly PatternAndAttribute[],
  weakest: readonly AttributeRule[] = [],
): (folder: string) => readonly AttributeRule[] {
  const rulesIn = memoize(Infinity, (folder: string): readonly AttributeRule[] => [
    ...(folder === '' ? weakest : rulesIn(parentPath(folder))),
    ...rulesAt(
      (path) => (folder === '' ? path : path.slice(folder.length + 1)),
      parse(readText(dir, joinPath(folder, FILE_NAME))),
    ),
  ]);
  return rulesIn;
}

/** `fromFile` turns a path of the workspace into one from the folder of the rules. */
function rulesAt(
  fromFile: (path: string) => string,
  lines: readonly PatternAndAttribute[],
): readonly AttributeRule[] {
  return lines.map(([pattern, attribute]) => {
    // Unlike in `.gitignore`, a pattern that matches a folder doesn't match the files in it.
    const compiled = compilePatterns([pattern, '!*/']);
    return { matches: (path) => compiled.match(fromFile(path), false) === true, attribute };
  });
}

/** For each line that has a `wanted` attribute, its pattern and the last such attribute. */
function attributesIn(
  text: string,
  wanted: RegExp,
  macros?: ReadonlyMap<string, readonly string[]>,
): readonly PatternAndAttribute[] {
  return text.split('\n', IGNORE_PATTERNS_MAX).flatMap((line): PatternAndAttribute[] => {
    const [, quoted, plain = '', attributes = ''] = LINE.exec(line.trim()) ?? [];
    const pattern = quoted ?? plain;
    const words = attributes.split(/\s+/).flatMap((word) => macros?.get(word) ?? word);
    const last = words.findLast((word) => wanted.test(word));
    const isRule = !pattern.startsWith('[attr]') && isPatternWithinLimits(pattern);
    return last !== undefined && isRule ? [[pattern, last]] : [];
  });
}

/** The attributes for which each macro stands, as defined by `[attr]NAME ATTRIBUTES`. */
function macrosIn(texts: readonly string[]): ReadonlyMap<string, readonly string[]> {
  return new Map(
    texts.flatMap((text) =>
      Array.from(
        text.matchAll(MACRO),
        ([, name = '', all = '']) => [name, all.split(/\s+/)] as const,
      ),
    ),
  );
}
