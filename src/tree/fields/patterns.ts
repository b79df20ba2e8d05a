/**
 * Patterns as in `.gitignore`, matched by the `ignore` library. Anybody can write patterns and
 * paths, so their size is bounded. `ignore.ts` applies them to files, `schema.ts` to types.
 */
import ignore, { type Ignore } from 'ignore';
import { IGNORE_GLOBSTARS_MAX, IGNORE_PATTERN_CHARS_MAX } from '../../core/limits.js';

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

/** `lines` in the order of the file; those that `isPatternWithinLimits` refuses must be left out. */
export function compilePatterns(
  lines: readonly string[],
  { caseInsensitive = false }: { readonly caseInsensitive?: boolean } = {},
): PathMatcher {
  const options = { ignorecase: caseInsensitive };
  let rules: Ignore = ignore(options).add(lines);
  let cached = 0;
  return {
    match(path, isFolder) {
      // The library remembers every path for ever; compiled patterns are carried over.
      if (cached++ === IGNORE_CACHED_PATHS_MAX) {
        rules = ignore(options).add(rules);
        cached = 0;
      }
      const { ignored, unignored } = rules.test(isFolder ? `${path}/` : path);
      return ignored ? true : unignored ? false : null;
    },
    patternFor: (path, isFolder) => rules.test(isFolder ? `${path}/` : path).rule?.pattern,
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
