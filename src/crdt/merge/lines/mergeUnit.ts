/**
 * Merges one unit that both sides changed. This works if they changed different aspects: the
 * indentation, the bullet, the check box, or words that are far enough apart in a sentence.
 */
import { diffStringLists } from '../../diff/myers.js';
import { mapVersions, winningSide, type ThreeWay } from '../common/merged.js';
import { collapseWhitespace, spaceAfter } from '../common/units.js';

/** Two edits of one sentence are independent if this many unchanged words are between them. */
const WORDS_APART = 3;

/** Indentation, bullet or number, check box, and the text. */
const PARTS = /^(\s*)((?:[-*+\u2022]|\d+[.)])\s+)?(\[[ xX]\]\s+)?([^]*)$/;

/** Null for a conflict. */
export function mergeUnit(
  { base, earlier, later }: ThreeWay<string>,
  prose: boolean,
): string | null {
  if (earlier === base || earlier === later) return later;
  if (later === base) return earlier;
  // One side has deleted the unit.
  if (base === '' || earlier === '' || later === '') return null;
  const [was, one, other] = [base, earlier, later].map(partsOf) as [Parts, Parts, Parts];
  const text = mergeWording(was.text, one.text, other.text, prose);
  if (text === null) return null;
  // It is a conflict if both sides changed the check box in different ways.
  const [box, boxOfOne, boxOfOther] = [was, one, other].map(({ lead }) => lead[2]!.trim());
  if (boxOfOne !== box && boxOfOther !== box && boxOfOne !== boxOfOther) return null;
  const lead = was.lead.map((part, at) => {
    const [a, b] = [one.lead[at]!, other.lead[at]!];
    return b === part ? a : b;
  });
  return lead.join('') + text;
}

/**
 * Ends the line after a merged unit if a side has. A sentence gets the line end of its paragraph when
 * a side deletes the next sentence. The other side's wording lacks it, and would join two paragraphs.
 */
export function withLineEnd(merged: string, versions: ThreeWay<string>): string {
  const ends = mapVersions(versions, spaceAfter);
  const end = ends[winningSide(ends)];
  const isLost = merged !== '' && end.includes('\n') && !spaceAfter(merged).includes('\n');
  return isLost ? merged.trimEnd() + end : merged;
}

interface Parts {
  readonly lead: readonly string[];
  readonly text: string;
}

function partsOf(unit: string): Parts {
  const [, indent = '', bullet = '', box = '', text = ''] = PARTS.exec(unit) ?? [];
  return { lead: [indent, bullet, box], text };
}

function mergeWording(was: string, one: string, other: string, prose: boolean): string | null {
  const [before, a, b] = [was, one, other].map(collapseWhitespace);
  // A change of white space never conflicts with a change of words.
  if (a === b || a === before) return other === was ? one : other;
  if (b === before) return one;
  return prose ? mergeWords(was, one, other) : null;
}

/** A change of some words by one side, or the same change by both. */
interface Change {
  readonly start: number;
  readonly end: number;
  readonly text: string;
  readonly by: 'earlier' | 'later' | 'both';
}

function mergeWords(was: string, one: string, other: string): string | null {
  const base = tokensOf(was);
  const [ofOne, ofOther] = [changesOf(base, one, 'earlier'), changesOf(base, other, 'later')];
  const isIn = (all: readonly Change[], { start, end, text }: Change): boolean =>
    all.some((each) => each.start === start && each.end === end && each.text === text);
  const changes = [
    ...ofOne.map((change): Change => (isIn(ofOther, change) ? { ...change, by: 'both' } : change)),
    ...ofOther.filter((change) => !isIn(ofOne, change)),
  ].sort((a, b) => a.start - b.start || a.end - b.end);
  let text = '';
  let done = 0;
  let last: Change | undefined;
  for (const change of changes) {
    if (change.start < done) return null;
    if (change.by !== 'both') {
      const isApart = last === undefined || last.by === change.by;
      if (!isApart && countWords(base.slice(last!.end, change.start)) < WORDS_APART) return null;
      last = change;
    }
    text += base.slice(done, change.start).join('') + change.text;
    done = change.end;
  }
  return text + base.slice(done).join('');
}

function changesOf(base: readonly string[], text: string, by: Change['by']): readonly Change[] {
  const tokens = tokensOf(text);
  return diffStringLists(base, tokens).map(({ aStart, aEnd, bStart, bEnd }) => ({
    start: aStart,
    end: aEnd,
    text: tokens.slice(bStart, bEnd).join(''),
    by,
  }));
}

/** Splits text into words, white space and single punctuation marks. */
function tokensOf(text: string): readonly string[] {
  return text.match(/[\p{L}\p{M}\p{N}_]+|\s+|[^\p{L}\p{M}\p{N}_\s]/gu) ?? [];
}

function countWords(tokens: readonly string[]): number {
  return tokens.filter((token) => /^[\p{L}\p{M}\p{N}_]/u.test(token)).length;
}
