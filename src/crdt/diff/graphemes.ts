/**
 * Widens edits to grapheme clusters, which readers see as one character: an emoji with its joiners,
 * a letter with its accents, CR LF. Intl.Segmenter finds the clusters (UAX #29). It is slow, so
 * only the boundaries of edits are checked.
 */
import { GRAPHEME_LOOKAROUND_MAX } from '../../core/limits.js';
import type { DiffEdit } from './myers.js';

/** Code units from `start` up to but excluding `end`. */
export interface Cluster {
  readonly start: number;
  readonly end: number;
}

let segmenter: Intl.Segmenter | undefined;

/**
 * The grapheme cluster around a position, or undefined at a cluster boundary. May return only a
 * part of a cluster: if it is longer than `GRAPHEME_LOOKAROUND_MAX`, or begins with one of the few
 * characters that join to their right. Call it again at that part's boundary. In a very long row of
 * flags, pairs may be wrong.
 */
export function clusterAround(text: string, at: number): Cluster | undefined {
  if (at <= 0 || at >= text.length) return undefined;
  const before = text.charCodeAt(at - 1);
  const after = text.charCodeAt(at);
  if (neverJoinsLeft(before) && neverJoinsLeft(after)) {
    const isLineEnd = before === 0x0d && after === 0x0a;
    return isLineEnd ? { start: at - 1, end: at + 1 } : undefined;
  }
  // Text before a character that never joins to its left doesn't matter.
  const limit = Math.max(0, at - GRAPHEME_LOOKAROUND_MAX);
  let from = at - 1;
  while (from > limit && !neverJoinsLeft(text.charCodeAt(from))) from -= 1;
  segmenter ??= new Intl.Segmenter('en', { granularity: 'grapheme' });
  const segments = segmenter.segment(text.slice(from, at + GRAPHEME_LOOKAROUND_MAX));
  const found = segments.containing(at - from);
  if (found === undefined || from + found.index === at) return undefined;
  const start = from + found.index;
  return { start, end: start + found.segment.length };
}

/**
 * Latin letters without combining marks, and ideographs: they never join to their left. © and ®
 * may, because they are pictographs.
 */
function neverJoinsLeft(unit: number): boolean {
  if (unit === 0xa9 || unit === 0xae) return false;
  return unit < 0x300 || (unit >= 0x3400 && unit <= 0x9fff);
}

/** Widens edits to whole clusters in both texts. Edits that then touch are joined. */
export function widenToClusters(
  before: string,
  after: string,
  edits: readonly DiffEdit[],
): DiffEdit[] {
  const wide: DiffEdit[] = [];
  const rest = [...edits].reverse();
  for (let edit = rest.pop(); edit !== undefined; edit = rest.pop()) {
    let { aStart, aEnd, bStart, bEnd } = edit;
    // The text between two edits is equal in both versions, so a boundary moves by the same
    // distance.
    const previous = wide.at(-1);
    const least = previous?.aEnd ?? 0;
    for (let by = 1; by > 0 && aStart > least; aStart -= by, bStart -= by) {
      by = Math.max(distance(before, aStart, 'start'), distance(after, bStart, 'start'));
      by = Math.min(by, aStart - least);
    }
    if (previous?.aEnd === aStart && previous.bEnd === bStart) {
      ({ aStart, bStart } = previous);
      wide.pop();
    }
    const next = rest.at(-1);
    const most = next?.aStart ?? before.length;
    for (let by = 1; by > 0 && aEnd < most; aEnd += by, bEnd += by) {
      by = Math.max(distance(before, aEnd, 'end'), distance(after, bEnd, 'end'));
      by = Math.min(by, most - aEnd);
    }
    if (next?.aStart === aEnd && next.bStart === bEnd) {
      rest[rest.length - 1] = { ...next, aStart, bStart };
    } else wide.push({ aStart, aEnd, bStart, bEnd });
  }
  return wide;
}

/** The distance from a position to the start or end of its cluster; 0 at a boundary. */
function distance(text: string, at: number, side: keyof Cluster): number {
  const cluster = clusterAround(text, at);
  return cluster === undefined ? 0 : Math.abs(cluster[side] - at);
}
