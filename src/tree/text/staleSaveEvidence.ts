/**
 * Decides whether a save may have come from an editor that still showed a replaced version: it is
 * the same document, lacks all that arrived, and is a small edit of that very version. "A doubtful save
 * waits for an answer" in docs/design/decisions.md gives the reasons.
 */
import { lowerBound } from '../../core/collections.js';
import { Counts } from '../../core/counts.js';
import { REPLACED_VERSIONS_MAX } from '../../core/limits.js';
import { editsBetween } from '../../crdt/diff/diff.js';
import { diffStringLists } from '../../crdt/diff/myers.js';
import type { ReplacedVersion } from './staleSave.js';
import { meetingOf } from './lineMeeting.js';

/** A small edit changes or deletes at most this share of the sentences, and of the characters. */
const REMOVED_SHARE_MAX = 1 / 3;
/**
 * A save of a note that reverts fewer characters of an incoming change than this counts as
 * deliberate, unless the change has only just arrived.
 */
const TAKEN_BACK_MIN = 16;
/** Two unrelated sentences share runs of fewer characters than this by chance. */
const SHARED_RUN_MIN = 4;
const SENTENCE_END = /\n|(?<=[.!?…]) +|(?<=[。！？])/;
const FULL_STOP = /[.!?…。！？]$/;
/** The first word of each line. */
const KEY = /^[ \t"'-]*\w[\w.-]*/gm;
/** What a line of a note has before its colon, unless it is a heading. */
const LABEL = /^[^#:]+(?=: )/;
const WORD = /[\p{L}\p{N}]/u;

/** A text as an editor may have opened it, as it was on disk, and as saved. */
export interface ThreeTexts {
  readonly opened: string;
  readonly current: string;
  readonly saved: string;
}

export interface StaleSaveCandidate extends Pick<ReplacedVersion, 'isRecent' | 'isUnread'> {
  /** True for code, settings and tables. There it counts however little the save takes back. */
  readonly isForPrograms?: boolean;
  readonly whole: ThreeTexts;
  /** Without the front matter. */
  readonly body: ThreeTexts;
}

/**
 * Of a file's replaced versions, oldest first, returns the few that the editor may have shown.
 * An editor that has an arrival also has all earlier ones, so a search finds the first arrival that
 * the save lacks. It begins at the newest, because an old version's text can take seconds to compute.
 */
export function versionsInQuestion<T>(
  versions: readonly T[],
  textOf: (version: T) => string,
  { current, saved }: Omit<ThreeTexts, 'opened'>,
): readonly T[] {
  const kept = sentencesIn(saved);
  const shown = [...sentencesIn(current)];
  const hasLaterText = (at: number): boolean => {
    const was = sentencesIn(textOf(versions[at]!));
    return shown.some(([each, count]) => Math.min(count, kept.of(each)) > was.of(each));
  };
  let [low, high] = [0, versions.length - 1];
  if (hasLaterText(high)) return [];
  for (let step = 1; low < high; step *= 2) {
    const middle = Math.max(high - step, Math.floor((low + high) / 2));
    if (hasLaterText(middle)) low = middle + 1;
    else high = middle;
  }
  // The search can't see arrivals that only deleted text, so their neighbours are in question too.
  const lacking = versions.slice(low);
  return lacking.filter((_, at) => at < REPLACED_VERSIONS_MAX - 1 || at === lacking.length - 1);
}

/**
 * The earlier version that the save is nearest to; undefined if that is the current version. A save
 * that equals an earlier version exactly is a deliberate revert, so it gives undefined, too.
 */
export function nearestCandidate<T extends StaleSaveCandidate>(
  candidates: readonly T[],
): T | undefined {
  const compared = candidates.map(comparedPart);
  if (compared.some(({ opened, saved }) => opened === saved)) return undefined;
  let [best, least] = [-1, Infinity];
  for (const [index, { isRecent, isUnread, isForPrograms }] of candidates.entries()) {
    const { opened, current, saved } = compared[index]!;
    if (!lacksChange(opened, current, saved)) continue;
    if (isForPrograms && editsArrivedKey(compared[index]!)) continue;
    if (rewritesArrivedEntries(candidates[index]!)) continue;
    const [ofOpened, ofCurrent] = [editSize(opened, saved), editSize(current, saved)];
    const takenBackMin = isRecent || isForPrograms ? 1 : TAKEN_BACK_MIN;
    const isShorter = ofCurrent.length - ofOpened.length >= takenBackMin;
    // "Buy bread" in the place of "Buy milk" would pass for a small edit of what arrived.
    const deletesUnread = isUnread && ofCurrent.deleted > ofOpened.deleted;
    if (!(isShorter || deletesUnread) || ofOpened.length > least) continue;
    [best, least] = [index, ofOpened.length];
  }
  return candidates[best];
}

/**
 * Normally only the bodies, since a field set back to its old value is likely deliberate. But if
 * the field has only just changed and the user also edited the body, the editor likely had the old
 * value.
 */
function comparedPart({ whole, body, isRecent }: StaleSaveCandidate): ThreeTexts {
  return isRecent && ![body.opened, body.current].includes(body.saved) ? whole : body;
}

/** Being nearer to an old version proves nothing: an empty file is nearest to the shortest one. */
export function isOldBuffer(candidate: StaleSaveCandidate): boolean {
  const { whole, body } = candidate;
  return (
    !holdsArrivedText(whole) &&
    isSameDocument(candidate) &&
    // Long front matter must not make a rewritten body look like a small edit.
    removesLittle(body) &&
    addsLittle(candidate) &&
    !isCut(body)
  );
}

/**
 * Whether a save drops received sentences although it keeps the whole opened version. If it adds
 * much, that is an old buffer or a template that was filled in again. So wn never puts them back unasked.
 */
export function dropsInDoubt({ whole }: StaleSaveCandidate): boolean {
  const { opened, current, saved } = whole;
  const isKept = countSentences(opened) > 1 && sentencesMissingIn(saved, opened).length === 0;
  const isTyped = sentencesMissingIn(opened, saved).length > 0;
  const drops = sentencesMissingIn(saved, current).length > 0;
  return isKept && isTyped && drops && !holdsArrivedText(whole);
}

/**
 * Whether the save of a program's file is the opened version with only some lines deleted. A filter does
 * that to the current version, too, but a machine would act on the missing arrival. A save that leaves
 * under half of the file is no edit in an editor.
 */
export function onlyDeletesLines({ whole }: StaleSaveCandidate): boolean {
  // JSON's last entry has no comma.
  const linesOf = (text: string): readonly string[] =>
    text.split('\n').flatMap((line) => (line.trim() === '' ? [] : line.replace(/,$/, '')));
  const [opened, saved] = [linesOf(whole.opened), linesOf(whole.saved)];
  if (saved.length >= opened.length || 2 * saved.length < linesOf(whole.current).length)
    return false;
  let matched = 0;
  for (const line of opened) if (line === saved[matched]) matched += 1;
  return matched === saved.length;
}

/** Of versions that an editor is known to have had, the one of which the save is an edit. */
export function shownCandidate<T extends StaleSaveCandidate>(
  candidates: readonly T[],
): T | undefined {
  const sizes = candidates.map(({ whole }) => editSize(whole.opened, whole.saved).length);
  const nearest = candidates[sizes.lastIndexOf(Math.min(...sizes))];
  if (nearest === undefined || holdsArrivedText(nearest.whole)) return undefined;
  const { dropped, revived } = lackedChanges(nearest);
  const hasReloaded = meetingOf(nearest.body) === 'seen';
  return dropped.length + revived.length === 0 || hasReloaded ? undefined : nearest;
}

/** The received changes that a save takes back, as lines and sentences. */
export interface LackedChanges {
  /** What had arrived, and isn't in the save. */
  readonly dropped: readonly string[];
  /** What another device had deleted or reworded, and is in the save again. */
  readonly revived: readonly string[];
}

export function lackedChanges({ whole }: Pick<StaleSaveCandidate, 'whole'>): LackedChanges {
  const { opened, current, saved } = whole;
  const inBoth = (one: readonly string[], other: ReadonlySet<string>): readonly string[] =>
    one.filter((each) => other.has(each));
  return {
    dropped: inBoth(
      sentencesMissingIn(opened, current),
      new Set(sentencesMissingIn(saved, current)),
    ),
    revived: inBoth(
      sentencesMissingIn(current, opened),
      new Set(sentencesMissingIn(current, saved)),
    ),
  };
}

/** Whether the save gives another value to a setting or row that only the arrival has brought. */
function editsArrivedKey({ opened, current, saved }: ThreeTexts): boolean {
  const keysIn = (text: string): ReadonlySet<string> => new Set(text.match(KEY));
  const [before, after] = [keysIn(opened), keysIn(saved)];
  return [...keysIn(current)].some((key) => !before.has(key) && after.has(key));
}

/**
 * Whether all that arrived are new entries within a list, such as "Parking: at the hall", and the save
 * has each of them at its place, with another value. At either end of a list that proves nothing, because
 * two people add the same date or the same next number there.
 */
function rewritesArrivedEntries({ whole, isForPrograms, isUnread }: StaleSaveCandidate): boolean {
  if (isUnread || lackedChanges({ whole }).revived.length > 0) return false;
  const keyOf = (line: string): string | undefined => line.match(isForPrograms ? KEY : LABEL)?.[0];
  // The first line is a title or a table's header, so it is no entry.
  const placeOf = (lines: readonly string[], at: number): string | null => {
    const keys = at < 2 ? [] : lines.slice(at - 1, at + 2).map(keyOf);
    return keys.length === 3 && !keys.includes(undefined) ? keys.join('\n') : null;
  };
  const linesOf = (text: string): readonly string[] => text.split('\n');
  const [opened, current, saved] = [
    linesOf(whole.opened),
    linesOf(whole.current),
    linesOf(whole.saved),
  ];
  const [knownLines, knownKeys] = [new Set(opened), new Set(opened.map(keyOf))];
  const arrived = current.flatMap((line, at) => (knownLines.has(line) ? [] : at));
  if (arrived.length === 0 || arrived.some((at) => knownKeys.has(keyOf(current[at]!))))
    return false;
  const savedPlaces = new Set(saved.flatMap((_, at) => placeOf(saved, at) ?? []));
  return arrived.every((at) => savedPlaces.has(placeOf(current, at) ?? ''));
}

function holdsArrivedText({ opened, current, saved }: ThreeTexts): boolean {
  const arrived = new Set(sentencesMissingIn(opened, current));
  return sentencesMissingIn(opened, saved).some((each) => arrived.has(each));
}

/** Whether at least half of the opened sentences are in all three texts. */
function isSameDocument({ whole, isRecent }: StaleSaveCandidate): boolean {
  const [inCurrent, inSaved] = [keptCounter(whole.current), keptCounter(whole.saved)];
  // A note may be a single sentence. A line of a state file doesn't end like one.
  let mayBeReworded = isRecent;
  let shared = 0;
  for (const [each, count] of sentencesIn(whole.opened)) {
    if (!WORD.test(each)) continue;
    const isReworded: boolean = mayBeReworded && inSaved(each) === 0 && FULL_STOP.test(each);
    if (isReworded) mayBeReworded = false;
    shared += Math.min(count, inCurrent(each), isReworded ? 1 : inSaved(each));
  }
  return shared > 0 && 2 * shared >= countSentences(whole.opened);
}

/** Counts a sentence in a text. One to which somebody has added words is still there. */
function keptCounter(text: string): (sentence: string) => number {
  const counts = sentencesIn(text);
  const sorted = [...counts.keys()].sort();
  return (sentence) => {
    if (counts.has(sentence)) return counts.of(sentence);
    const next = sorted[lowerBound(sorted.length, (at) => sorted[at]! < sentence)];
    return next?.startsWith(sentence) === true && /^,? /.test(next.slice(sentence.length)) ? 1 : 0;
  };
}

function removesLittle({ opened, saved }: ThreeTexts): boolean {
  const changed = sentencesMissingIn(saved, opened).length;
  return (
    changed <= Math.max(1, countSentences(opened) * REMOVED_SHARE_MAX) &&
    editSize(opened, saved).deleted <= opened.length * REMOVED_SHARE_MAX
  );
}

/** A log that starts again below its header, or a filled-in template, is mostly new text. */
function addsLittle({ whole: { opened, saved }, isUnread }: StaleSaveCandidate): boolean {
  if (countSentences(saved) >= 2 * countSentences(opened)) return false;
  const { deleted, length } = editSize(opened, saved);
  return isUnread || length - deleted <= opened.length - deleted;
}

/**
 * Whether the save only takes text out, as `head`, `grep -v` and the consumer of a queue do, or
 * replaces one passage that includes what arrived. Either can be done to the current version.
 */
function isCut({ opened, current, saved }: ThreeTexts): boolean {
  const [typed, removed] = [sentencesMissingIn(opened, saved), sentencesMissingIn(saved, opened)];
  if (typed.length === 0 || current.includes(saved.trim())) return true;
  if (removed.length === 0) return false;
  const isReworded =
    removed.length <= typed.length &&
    2 * editSize(opened, saved).deleted <= removed.join('').length;
  return !isReworded && diffStringLists(sentencesOf(current), sentencesOf(saved)).length === 1;
}

/** Whether `saved` has none of the sentences and lines that changed from `before` to `after`. */
function lacksChange(before: string, after: string, saved: string): boolean {
  const [was, is, now] = [sentencesIn(before), sentencesIn(after), sentencesIn(saved)];
  let changed = false;
  for (const each of new Set([...was.keys(), ...is.keys()])) {
    const [old, arrived, kept] = [was.of(each), is.of(each), now.of(each)];
    if (arrived === old) continue;
    if (arrived > old ? kept > old : kept < old) return false;
    changed = true;
  }
  return changed;
}

/** The sentences and lines that `text` has more often than `other`. */
export function sentencesMissingIn(other: string, text: string): readonly string[] {
  const counts = sentencesIn(other);
  return [...sentencesIn(text)].flatMap(([each, count]) => (count > counts.of(each) ? [each] : []));
}

/** Counts sentences, because a paragraph in which two people type is often one line. */
function sentencesIn(text: string): Counts {
  return new Counts().addAll(sentencesOf(text));
}

function sentencesOf(text: string): readonly string[] {
  return text.split(SENTENCE_END).filter((each) => each.trim() !== '');
}

/** Leaves out lines such as `}` and `---`, which unrelated files share. */
function countSentences(text: string): number {
  return sentencesOf(text).filter((each) => WORD.test(each)).length;
}

/** The characters that were deleted between two texts, and those that were deleted or typed. */
function editSize(before: string, after: string): { deleted: number; length: number } {
  let [deleted, typed, lastEnd] = [0, 0, -Infinity];
  for (const { aStart, aEnd, bStart, bEnd } of editsBetween(before, after)) {
    const retyped = aStart - lastEnd < SHARED_RUN_MIN ? aStart - lastEnd : 0;
    deleted += aEnd - aStart + retyped;
    typed += bEnd - bStart + retyped;
    lastEnd = aEnd;
  }
  return { deleted, length: deleted + typed };
}

/**
 * Whether a save has typed over one recent arrival, and lacks all the others. `isOldBuffer` passes such a
 * save, because it has touched what arrived.
 */
export function keepsNoArrival(candidate: StaleSaveCandidate): boolean {
  const { whole, isRecent } = candidate;
  const isTyped = sentencesMissingIn(whole.opened, whole.saved).length > 0;
  if (!isRecent || !isTyped || holdsArrivedText(whole)) return false;
  return isSameDocument(candidate) && !rewritesArrivedEntries(candidate);
}
