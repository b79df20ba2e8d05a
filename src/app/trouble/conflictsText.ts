/**
 * The text of the conflicts file: Markdown that shows the versions of each conflict, with boxes
 * that the user ticks in any editor. Text from users is indented or quoted, so it can't tick a box.
 */
import { isDeepStrictEqual } from 'node:util';
import { elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import { printText, say } from '../../core/phrase.js';
import { isDataFile } from '../../crdt/merge/data/mergeData.js';
import { deviceNameOrShortKey, shortTime } from '../results/authorship.js';
import { inItsLine, type ConflictResult, type LosingValue } from '../results/conflict.js';
import { countWithNoun } from '../results/counted.js';
import { sideOf, type ConflictNote } from './conflictNotes.js';
import type { OpenQuestion } from './questions.js';

const ANSWERS = ['keep', 'other', 'both', 'join'] as const;
export type ConflictAnswer = (typeof ANSWERS)[number];

/** Tells the file from one of the user's that has its name. */
const MARK = '<!-- written by wn -->';
/**
 * Any mark counts, since keyboards differ. Editors also escape the brackets, renumber the list, and
 * append a date. Quoted text is indented further than a box may be.
 */
const BOX = new RegExp(
  String.raw`^ {0,3}(?:[-*+]|\d+[.)])\s*\\?\[([^\]]*?)\\?\].*<!-- ([0-9a-f]{12}) (${ANSWERS.join('|')}) -->`,
);
/** Editors get slow with longer files. */
const NOTES_SHOWN_MAX = 200;

const TITLE = `# Conflicts ${MARK}`;
const INTRODUCTION = [
  'wn needs your decision. Where two devices changed the same thing, your files have one version, and this page has the other. Nothing is lost.',
  'To choose, put an x into one box, like `[x]`, and save. Your choice reaches all devices. This page is only on this device, and goes away when all is resolved. wn rewrites it, so type nothing else here.',
];

const ONLY_HELD =
  'This page is only on this device, and goes away when all files sync. wn rewrites it, so type nothing here.';

const AFTER_RACE =
  'This choice changes only the file on this device. To send it, repeat your strong commit afterwards. To see what is left to do, run in this folder:';

export function isConflictsText(text: string): boolean {
  return text.includes(MARK);
}

/** The answers by the keys of their notes. Two ticks for one conflict are no answer. */
export function tickedAnswers(text: string): ReadonlyMap<string, ConflictAnswer | null> {
  const answers = new Map<string, ConflictAnswer | null>();
  for (const line of text.split('\n')) {
    const [, mark = '', key, answer] = BOX.exec(line) ?? [];
    if (key !== undefined && mark.trim() !== '')
      answers.set(key, answers.has(key) ? null : (answer as ConflictAnswer));
  }
  return answers;
}

export type QuestionNote = OpenQuestion & Pick<ConflictNote, 'refusal'>;

/** Paths that automatic commits leave out for one cause. */
export interface HeldFilesNote {
  readonly message: string;
  readonly paths: readonly string[];
}

export function conflictsText(
  notes: readonly ConflictNote[],
  questions: readonly QuestionNote[] = [],
  held: readonly HeldFilesNote[] = [],
): string {
  const hidden = ({ length }: readonly unknown[]): number => Math.max(0, length - NOTES_SHOWN_MAX);
  const more = hidden(notes) + hidden(questions);
  const paragraphs = [
    TITLE,
    ...(notes.length + questions.length > 0 ? INTRODUCTION : [ONLY_HELD]),
    ...questions.slice(0, NOTES_SHOWN_MAX).flatMap(questionSection),
    ...notes.slice(0, NOTES_SHOWN_MAX).flatMap(conflictSection),
    ...(more > 0 ? [`${more} more will show here when you have resolved these.`] : []),
    ...(held.length > 0 ? heldSection(held) : []),
  ];
  return `${paragraphs.join('\n\n')}\n`;
}

/** `today.md, line 3` */
export function placeText({ path, place, field, kind }: ConflictResult): string {
  if (place !== undefined) return `${path}, line ${place.line}`;
  return field === null || kind === 'body' ? path : `${path}, field ${field}`;
}

interface Description {
  readonly paragraphs: readonly string[];
  readonly choices: Partial<Record<ConflictAnswer, string>>;
}

function questionSection(question: QuestionNote): readonly string[] {
  const { title, parts, choices } = question;
  const paragraphs = parts.flatMap(({ text, quote }) =>
    quote === undefined ? [text] : [text, block(quote)],
  );
  return section(question, title, { paragraphs, choices });
}

function heldSection(held: readonly HeldFilesNote[]): readonly string[] {
  return [
    '## Changes that stay on this device',
    'Your other changes sync. To see what to do about these, run in this folder:',
    block(elsewhere(wn('status'))),
    ...held.flatMap(({ message, paths }) => [
      `Left out: ${inline(message)}`,
      block(paths.map((path) => path.replace(/\p{Cc}/gu, ' ')).join('\n')),
    ]),
  ];
}

function conflictSection(note: ConflictNote): readonly string[] {
  const { conflict, isTypedOver, copies = [] } = note;
  const { paragraphs, choices } = isTypedOver ? describeTypedOver(conflict) : describe(conflict);
  const reason = conflict.reason === undefined ? [] : [`Why: ${conflict.reason}.`];
  const opening = copies.map(
    (path) =>
      `To see the other version, open ${inline(path)}. That copy goes away with this entry, unless you keep, edit or rename it.`,
  );
  const next = note.isRace ? [AFTER_RACE, block(elsewhere(wn('status')))] : [];
  return section(note, placeText(conflict), {
    paragraphs: [...reason, ...paragraphs, ...opening, ...next],
    choices,
  });
}

function section(
  { key, refusal }: Pick<ConflictNote, 'key' | 'refusal'>,
  title: string,
  { paragraphs, choices }: Description,
): readonly string[] {
  const boxes = Object.entries(choices).map(
    ([answer, label]) => `- [ ] ${label} <!-- ${key} ${answer} -->`,
  );
  return [
    `## ${inline(title)}`,
    ...paragraphs,
    ...(refusal === undefined ? [] : ['Your answer had no effect:', block(refusal)]),
    boxes.join('\n'),
  ];
}

/** What the other device did, for the kinds that have no versions. `path` is the path that it wanted. */
export const OTHER_CHANGE: Partial<Record<ConflictResult['kind'], (path: string) => string>> = {
  delete: () => 'deleted it, while another device worked on it',
  edit: () => 'edited it, while another device deleted it',
  replace: () => 'edited it, while another device replaced it with what may be another document',
  name: (path) => `gave this name to another file, which shows as ${path}`,
  move: (path) => `moved it to ${path}`,
};

function describe(conflict: ConflictResult): Description {
  const { kind, kept, lost } = conflict;
  const valueOf = ({ value }: LosingValue): string => inline(String(value));
  const change = OTHER_CHANGE[kind];
  const paragraphs = change ? lost.map((side) => `${author(side)} ${change(valueOf(side))}.`) : [];
  const offer = (keep: string, other: string) => ({ paragraphs, choices: { keep, other } });
  switch (kind) {
    case 'delete':
      return offer('Keep it', 'Delete it');
    case 'edit':
      return offer('Leave it deleted', 'Bring it back');
    case 'replace':
      return {
        paragraphs: [
          ...paragraphs.slice(-1),
          'The file has that edit. Check that it belongs there.',
        ],
        choices: { keep: 'Keep the edit', other: 'Undo the edit' },
      };
    case 'name': {
      const { choices } = offer(
        'Keep the files under these names',
        'Give the name to the other file',
      );
      const join = conflict.canJoin && { join: 'Join them into one file, with the lines of both' };
      return { paragraphs, choices: { ...choices, ...join } };
    }
    case 'move':
      return offer('Leave it here', `Move it to ${lost.map(valueOf)[0]}`);
    case 'late':
      return {
        paragraphs: lost.flatMap((side) => [
          `${author(side)} changed it under a claim, but the next holder began without this change:`,
          block(side.value),
        ]),
        choices: { keep: 'Keep the change', other: 'Undo it' },
      };
    default: {
      const { place, path, waiting = [] } = conflict;
      if (conflict.isWaiting) return describeWaiting(conflict);
      const other = conflict[sideOf(conflict, false)];
      const taken = lost.find(({ value }) => isDeepStrictEqual(value, other)) ?? lost[0];
      const keep =
        waiting.length > 0 || kind === 'body' ? 'Keep this version' : 'Keep the file as it is';
      const canJoin = place !== undefined && !isDataFile(path);
      return {
        paragraphs: [
          ...(place?.before?.trim() && !place.lead?.trim()
            ? ['It comes after:', block(place.before)]
            : []),
          `The file has this version${place === undefined ? '' : `, by ${author(place.keptBy)}`}:`,
          block(inItsLine(place, kept)),
          ...lostVersions(conflict),
          ...waiting.flatMap((change) => [
            `A change by ${authors(change)} waits until you have resolved this file’s conflicts. At line ${change.line}, it replaces:`,
            block(change.shown),
            'by:',
            block(change.value),
          ]),
        ],
        choices: {
          keep: place?.keptWaits ? 'Take the change that waits at this place' : keep,
          other: `Take the version by ${taken === undefined ? 'the other device' : author(taken)}`,
          ...(canJoin && { both: 'Keep both' }),
          ...(kind === 'body' && !conflict.isUncommitted && { both: 'Keep both, as two files' }),
        },
      };
    }
  }
}

function describeWaiting({ kept, lost, place, hint }: ConflictResult): Description {
  return {
    paragraphs: lost.flatMap((side) => [
      `A change by ${authors(side)} has waited since this file had a conflict. It replaces:`,
      block(inItsLine(place, kept)),
      'by:',
      block(inItsLine(place, side.value)),
    ]),
    choices: {
      ...(hint === undefined && { keep: 'Drop the change' }),
      other: 'Put it into the file',
    },
  };
}

export const TYPED_OVER_TEXT =
  'Somebody went on typing at this place, so the file keeps what it has. Copy from here what you still need.';

function describeTypedOver(conflict: ConflictResult): Description {
  return {
    paragraphs: [TYPED_OVER_TEXT, ...lostVersions(conflict)],
    choices: { keep: 'I have seen it' },
  };
}

function lostVersions(conflict: ConflictResult): readonly string[] {
  return lostTexts(conflict, inline).flatMap(({ text, quote }) => [text, block(quote)]);
}

/** Each version that lost, after a sentence that names its authors. `escape` gets their names. */
export function lostTexts(
  { kind, path, lost, place }: ConflictResult,
  escape: (name: string) => string,
): readonly { readonly text: string; readonly quote: string }[] {
  return lost.map((side) => {
    const isWholeFile = kind === 'body' && side.commit !== null && typeof side.value !== 'string';
    const command = elsewhere(
      wn('show', [workspacePath(path)], { at: side.commit?.slice(0, 10), raw: true }),
    );
    return {
      text: `The other version, by ${authors(side, escape)}:`,
      quote: isWholeFile
        ? printText(say`${valueText(side.value)}; to get them: ${command}`)
        : valueText(inItsLine(place, side.value)),
    };
  });
}

function authors(side: LosingValue, escape = inline): string {
  return [side, ...(side.alsoBy ?? [])].map((each) => author(each, escape)).join(' and ');
}

function author(
  { by, byName, time }: Pick<LosingValue, 'by' | 'byName' | 'time'>,
  escape = inline,
): string {
  return `${escape(deviceNameOrShortKey(by, byName))} (${shortTime(time)})`;
}

function valueText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'object' && value !== null && 'size' in value)
    return countWithNoun(Number(value.size), 'byte');
  return value === null ? '' : JSON.stringify(value);
}

/** An indented code block, in which Markdown shows everything as it is. */
function block(value: unknown): string {
  const text = valueText(value).trimEnd() || '(nothing)';
  return text
    .split(/\r\n?|\n/)
    .map((line) => `    ${line}`)
    .join('\n');
}

/** Text within a line. It becomes a code span if Markdown could take any of it for markup. */
function inline(given: string): string {
  const text = given.replace(/\p{Cc}/gu, ' ');
  if (/^\p{L}[\p{L}\p{N} .,/-]*$/u.test(text)) return text;
  const longest = (text.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length), 0);
  const [fence, gap] = ['`'.repeat(longest + 1), longest > 0 ? ' ' : ''];
  return `${fence}${gap}${text}${gap}${fence}`;
}
