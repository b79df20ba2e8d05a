/** Patterns for paths, as Git reads them on a command line. There, `*` also matches a slash. */
import { nameKey } from './nameKey.js';

export function isPathPattern(word: string): boolean {
  return /[*?]|\[.+\]/.test(word);
}

/**
 * Matches the paths that fit the pattern, and all below them. The empty pattern matches all. The names
 * before the first one with a wildcard must be spelled as they are stored. The others match by key.
 */
export function pathMatcher(pattern: string): (path: string) => boolean {
  if (pattern === '') return () => true;
  const literal = /^[^*?[]*(?:\/|$)/.exec(pattern)?.[0] ?? '';
  const steps = (nameKey(pattern).match(/\*\*\/|\[!?[^\]]+\]|[^]/gu) ?? []).map(stepOf);
  // Follows all places in the pattern at once. A regular expression could backtrack for ages.
  const withSkippedStars = (places: Set<number>): Set<number> => {
    for (const place of places) if (steps[place] === 'star') places.add(place + 1);
    return places;
  };
  return (path) => {
    if (!path.startsWith(literal)) return false;
    let places = withSkippedStars(new Set([0]));
    for (const char of nameKey(path)) {
      if (char === '/' && places.has(steps.length)) return true;
      const next = [...places].flatMap((place) => {
        const step = steps[place];
        if (step === 'star') return place;
        return step?.(char) === true ? place + 1 : [];
      });
      places = withSkippedStars(new Set(next));
    }
    return places.has(steps.length);
  };
}

function stepOf(token: string): 'star' | ((char: string) => boolean) {
  if (token.startsWith('*')) return 'star';
  if (token === '?') return () => true;
  const [, not, set] = /^\[([!^]?)(.+)\]$/su.exec(token) ?? [];
  if (set === undefined) return (char) => char === token;
  const ranges = [...set.matchAll(/(.)(?:-(.))?/gsu)];
  return (char) =>
    ranges.some(([, first, last]) => char >= first! && char <= (last ?? first!)) === (not === '');
}
