/**
 * Lists what a merge by older rules has lost. That merge counts if a stored op with their mark is one
 * of the merged versions, or edits the result. All programs must show the same text then, so each
 * place in which the newer merge differs becomes a clash.
 */
import { editsBetween } from '../diff/diff.js';
import { lineReplacements } from '../merge/common/merged.js';
import { movedByEdits, rangesOverlap, type OpenClash, type TextWithClashes } from './clashes.js';
import { clashesNotIn } from './reverts.js';

const REASON = 'an older wn merged this place differently; upgrade all devices';

type ClashAuthors = Pick<OpenClash, 'keptBy' | 'lostBy'>;

/** The further clashes of an `older` merge. Another order of the same words is no loss. */
export function clashesOfOlderMerge(
  newer: TextWithClashes,
  older: TextWithClashes,
  authors: ClashAuthors,
): readonly OpenClash[] {
  const wordsOf = (text: string): string => (text.match(/\S+/g) ?? []).sort().join(' ');
  if (newer.text === older.text || wordsOf(newer.text) === wordsOf(older.text)) return [];
  return differences(newer, older.text, authors).filter(
    ({ range }) => !older.clashes.some((listed) => rangesOverlap(listed.range, range)),
  );
}

/** The further clashes after an author, who saw `older` instead of `newer`, has saved a text. */
export function clashesOfOlderEdit(
  newer: TextWithClashes,
  older: string,
  saved: TextWithClashes,
  authors: ClashAuthors,
): readonly OpenClash[] {
  if (newer.text === older) return [];
  const closed = clashesNotIn(newer.clashes, saved.clashes);
  const edits = editsBetween(older, saved.text);
  return differences({ text: newer.text, clashes: closed }, older, authors)
    .map((clash) => movedByEdits(clash, edits))
    .filter(({ range, lost }) => saved.text.slice(...range) !== lost);
}

/** Clashes in `older`, with each version that `newer` shows or lists at a place that differs. */
function differences(newer: TextWithClashes, older: string, authors: ClashAuthors): OpenClash[] {
  let shift = 0;
  return placesOf(newer, older).flatMap(({ start, end, growth, clashes }) => {
    const range = [start + shift, end + shift + growth] as const;
    shift += growth;
    const kept = older.slice(...range);
    const isKept = ({ lost }: { readonly lost: string }): boolean =>
      lost.trimEnd() === kept.trimEnd();
    const shown = {
      lost: newer.text.slice(start, end),
      lostBy: clashes[0]?.keptBy ?? authors.lostBy,
    };
    const listed = clashes.map(({ range: [from, to], lost, lostBy, reason }) => ({
      lost: newer.text.slice(start, from) + lost + newer.text.slice(to, end),
      lostBy,
      reason,
    }));
    const isRepaired = listed.some((version) => version.reason === REASON && isKept(version));
    if (isRepaired || isKept(shown)) return [];
    return [shown, ...listed]
      .filter((version) => !isKept(version))
      .map((version) => ({ ...version, range, keptBy: authors.keptBy, reason: REASON }));
  });
}

/** A range of the newer text. It is `growth` code units longer in the older one. */
interface DifferingPlace {
  readonly start: number;
  end: number;
  growth: number;
  readonly clashes: OpenClash[];
}

/** The changed lines and the clashes, joined where they touch. In ascending order. */
function placesOf({ text, clashes }: TextWithClashes, older: string): readonly DifferingPlace[] {
  const parts = lineReplacements(text, older).map(({ range: [start, end], by }): DifferingPlace => {
    return { start, end, growth: by.length - (end - start), clashes: [] };
  });
  for (const clash of clashes) {
    parts.push({ start: clash.range[0], end: clash.range[1], growth: 0, clashes: [clash] });
  }
  const places: DifferingPlace[] = [];
  for (const part of parts.sort((a, b) => a.start - b.start)) {
    const last = places.at(-1);
    if (last !== undefined && part.start <= last.end) {
      last.end = Math.max(last.end, part.end);
      last.growth += part.growth;
      last.clashes.push(...part.clashes);
    } else places.push(part);
  }
  return places;
}
