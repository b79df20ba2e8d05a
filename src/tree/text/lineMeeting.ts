/** Compares two changes of one version line by line: the change that has arrived, and the user's save. */
import { diffStringLists, type DiffEdit } from '../../crdt/diff/myers.js';
import type { ThreeTexts } from './staleSaveEvidence.js';

/** Of two long runs of lines at one place, only the first lines are compared with each other. */
const COMPARED_LINES_MAX = 64;
/** Two people don't type lines at one place that share this many characters, or differ in so few. */
const SHARED_CHARS_MIN = 32;
const DIFFERING_CHARS_MAX = 2;

/** From the weakest to the strongest. */
const MEETINGS = [
  'apart',
  /** Both have added a line at one place, and the save's line may be the other one, corrected. */
  'resembling',
  /** Both have changed the same line. */
  'touching',
  /** The save has a part of the arrived change, so the editor has loaded that change. */
  'seen',
] as const;

export type Meeting = (typeof MEETINGS)[number];

export function meetingOf({ opened, current, saved }: ThreeTexts): Meeting {
  const [base, theirs, mine] = [opened.split('\n'), current.split('\n'), saved.split('\n')];
  const typed = diffStringLists(base, mine);
  const linesOf = (lines: readonly string[], from: number, to: number): readonly string[] =>
    lines.slice(from, Math.min(to, from + COMPARED_LINES_MAX)).filter((line) => line.trim() !== '');
  const meet = (arrived: DiffEdit, own: DiffEdit): Meeting => {
    const old = linesOf(base, arrived.aStart, arrived.aEnd).map(wordsOf);
    const added = linesOf(theirs, arrived.bStart, arrived.bEnd);
    const written = linesOf(mine, own.bStart, own.bEnd);
    const isDeletedByBoth = own.aStart <= arrived.aStart && arrived.aEnd <= own.aEnd;
    if (added.length === 0 && written.length === 0 && old.length > 0 && isDeletedByBoth)
      return 'seen';
    // A ticked task, or a line with more words, still has all words of the line that arrived.
    const news = added.map(wordsOf).filter((words) => !old.some((was) => words.isSubsetOf(was)));
    const hasAllWords = (line: ReadonlySet<string>): boolean =>
      news.some((words) => words.size > 1 && words.isSubsetOf(line));
    if (written.map(wordsOf).some(hasAllWords)) return 'seen';
    if (arrived.aStart < own.aEnd && own.aStart < arrived.aEnd) return 'touching';
    return added.some((a) => written.some((b) => resemble(a, b))) ? 'resembling' : 'apart';
  };
  let [strongest, first] = [0, 0];
  for (const arrived of diffStringLists(base, theirs)) {
    while (first < typed.length && typed[first]!.aEnd < arrived.aStart) first += 1;
    for (let at = first; at < typed.length && typed[at]!.aStart <= arrived.aEnd; at++)
      strongest = Math.max(strongest, MEETINGS.indexOf(meet(arrived, typed[at]!)));
  }
  return MEETINGS[strongest]!;
}

function wordsOf(line: string): ReadonlySet<string> {
  return new Set(line.match(/[\p{L}\p{N}]+/gu));
}

function resemble(a: string, b: string): boolean {
  const shorter = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < shorter && a[start] === b[start]) start += 1;
  while (start + end < shorter && a.at(-1 - end) === b.at(-1 - end)) end += 1;
  const shared = start + end;
  return shared >= SHARED_CHARS_MIN || Math.max(a.length, b.length) - shared <= DIFFERING_CHARS_MAX;
}
