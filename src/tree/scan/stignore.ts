/**
 * Follows Syncthing's `.stignore`, by translating its lines into Git's patterns. In Syncthing the first
 * matching line decides, a line matches at any depth unless it begins with `/`, it also covers what is
 * in a matching folder, and `!` reaches into ignored folders.
 */
import { IGNORE_PATTERNS_MAX } from '../../core/limits.js';
import {
  compilePatterns,
  isPatternWithinLimits,
  type PathMatcher,
  type PatternOptions,
} from '../fields/patterns.js';
import { joinPath, parentPath } from '../paths/names.js';
import { nameKey } from '../../core/text/nameKey.js';

export const ST_IGNORE = '.stignore';

export const INCLUDED_FILES_MAX = 100;
/** Each `{a,b}` multiplies the patterns of a line. */
const ALTERNATIVES_MAX = 256;

/** The rules of a `.stignore` and of the files that it includes. `read` takes paths from its folder. */
export function readStignore(
  read: (path: string) => string | undefined,
  onTooMany?: () => void,
): readonly string[] {
  const seen = new Set<string>();
  const rulesOf = (file: string): readonly string[] => {
    if (seen.has(file)) return [];
    if (seen.add(file).size > INCLUDED_FILES_MAX) return (onTooMany?.(), []);
    return (read(file) ?? '').split('\n').flatMap((untrimmed) => {
      const line = untrimmed.trim();
      const included = /^#include\s+(?:\.?\/)?(.+)/.exec(line)?.[1];
      if (included !== undefined) return rulesOf(joinPath(parentPath(file), included));
      return line === '' || line.startsWith('//') ? [] : [line];
    });
  };
  return rulesOf(ST_IGNORE);
}

/** The matcher only ignores. Otherwise `!notes` would let in the swap files and keys in `notes`. */
export function compileStignore(
  rules: readonly string[],
  options: PatternOptions,
  onSkipped: (rule: string) => void,
): PathMatcher {
  const ruleOf = new Map<string, string>();
  for (const rule of rules) {
    // `(?i)` would part a letter from its accent.
    const whole = options.asWritten === true ? rule : nameKey(rule);
    const patterns = ruleOf.size < IGNORE_PATTERNS_MAX ? gitPatternsOf(whole) : null;
    if (patterns?.every(isPatternWithinLimits) !== true) onSkipped(rule);
    else for (const pattern of patterns) if (!ruleOf.has(pattern)) ruleOf.set(pattern, rule);
  }
  const matcher = compilePatterns([...ruleOf.keys()].reverse(), options);
  return {
    match: (path, isFolder) => (matcher.match(path, isFolder) === true ? true : null),
    patternFor: (path, isFolder) => ruleOf.get(matcher.patternFor(path, isFolder) ?? ''),
  };
}

/** Null if there would be too many. */
function gitPatternsOf(rule: string): readonly string[] | null {
  const prefix = /^(?:!|\(\?[id]\))*/.exec(rule)?.[0] ?? '';
  const glob = rule.slice(prefix.length);
  if (glob === '') return [];
  const all = alternativesOf(prefix.includes('i') ? inAnyCase(glob) : glob)?.flatMap((each) => {
    const path = /^(?:\*\*)?\//.test(each) ? each : `**/${each}`;
    const own = path.endsWith('/') ? [`${path}**`] : [path, `${path}/**`];
    return prefix.includes('!') ? [...own, ...foldersAbove(path)].map((line) => `!${line}`) : own;
  });
  return all ?? null;
}

/** Git doesn't look into an ignored folder, so the folders on the way to an exception are exceptions. */
function foldersAbove(path: string): readonly string[] {
  if (path.startsWith('**/')) return ['*/'];
  return [...path.matchAll(/(?<=.)\//g)].map(({ index }) => path.slice(0, index + 1));
}

/** Spells out `{a,b}`, and a `**` within a name, which also matches slashes. Null for too many. */
function alternativesOf(glob: string): readonly string[] | null {
  const [open, done] = [[glob.replace(/\*{3,}/g, '**')], [] as string[]];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const found = /(?<!\\)\{([^{}]*)\}|(?<=[^/])\*\*|\*\*(?=[^/])/.exec(next);
    if (found === null) done.push(next);
    else {
      const [before, after] = [
        next.slice(0, found.index),
        next.slice(found.index + found[0].length),
      ];
      for (const part of found[1]?.split(',') ?? ['*', '*/**/*']) open.push(before + part + after);
    }
    if (open.length + done.length > ALTERNATIVES_MAX) return null;
  }
  return done;
}

function inAnyCase(glob: string): string {
  return glob.replace(/\\.|\[(!?)([^\]]*)\]|\p{L}/gu, (found, not = '', letters: string = found) =>
    found.startsWith('\\')
      ? found
      : `[${String(not)}${letters.toLowerCase()}${letters.toUpperCase()}]`,
  );
}
