/**
 * Patterns as in `.gitignore`, matched by the `ignore` library. Anybody can write patterns and
 * paths, so their size is bounded. `ignore.ts` applies them to files, `schema.ts` to types.
 */
import ignore, { type Ignore } from 'ignore';
import { IGNORE_GLOBSTARS_MAX, IGNORE_PATTERN_CHARS_MAX } from '../../core/limits.js';
import { nameKey } from '../../core/text/nameKey.js';

/** The most paths whose results one matcher caches. */
const IGNORE_CACHED_PATHS_MAX = 10_000;

export interface PathMatcher {
  /**
   * The result of the last pattern that matches: true, or false if it is negated. Null if none
   * matches.
   */
  match(path: string, isFolder: boolean): boolean | null;
  /** The pattern for which `match` gives true. */
  patternFor(path: string, isFolder: boolean): string | undefined;
}

export interface PatternOptions {
  readonly caseInsensitive?: boolean;
  /** Compares characters instead of keys (`nameKey`), as earlier versions do. */
  readonly asWritten?: boolean;
}

/** `lines` in the order of the file; those that `isPatternWithinLimits` refuses must be left out. */
export function compilePatterns(
  lines: readonly string[],
  { caseInsensitive = false, asWritten = false }: PatternOptions = {},
): PathMatcher {
  const options = { ignorecase: caseInsensitive };
  const keyOf = asWritten ? (text: string): string => text : nameKey;
  let rules: Ignore = ignore(options).add(lines.map(keyOf));
  let cached = 0;
  const test = (path: string, isFolder: boolean): ReturnType<Ignore['test']> =>
    rules.test(isFolder ? `${keyOf(path)}/` : keyOf(path));
  return {
    match(path, isFolder) {
      // The library remembers every path for ever; compiled patterns are carried over.
      if (cached++ === IGNORE_CACHED_PATHS_MAX) {
        rules = ignore(options).add(rules);
        cached = 0;
      }
      const { ignored, unignored } = test(path, isFolder);
      return ignored ? true : unignored ? false : null;
    },
    patternFor(path, isFolder) {
      const pattern = test(path, isFolder).rule?.pattern;
      return lines.findLast((line) => keyOf(line) === pattern) ?? pattern;
    },
  };
}

/**
 * Whether a pattern can be matched in reasonable time. A double star between slashes makes the
 * library try every depth: with five of them, one path 64 folders deep took 15 s.
 */
export function isPatternWithinLimits(pattern: string): boolean {
  if (pattern.length > IGNORE_PATTERN_CHARS_MAX) return false;
  const inner = pattern.split('/').slice(1, -1);
  const globstars = inner.filter(
    (part, index) => isGlobstar(part) && !isGlobstar(inner[index - 1]),
  );
  return globstars.length <= IGNORE_GLOBSTARS_MAX;
}

function isGlobstar(part: string | undefined): boolean {
  return part !== undefined && /^\*{2,}$/.test(part);
}
