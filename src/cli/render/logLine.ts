/** A commit's line in `wn log`. */
import { authorText } from '../../app/results/authorship.js';
import { autosavesText } from '../../app/results/autosaves.js';
import { touchedText, type ChangedLineCounts } from '../../app/history/changes.js';
import {
  commitForText,
  commitSummary,
  voidMark,
  type CommitHeading,
  type CommitSummary,
} from '../../app/results/commit.js';
import type { CommitLogEntry } from '../../app/history/commitLog.js';
import type { FileDiffResult } from '../../app/results/fileDiff.js';
import { opText, type OpResult } from '../../app/results/operations.js';
import { strongCommitSummary, type StrongCommitSummary } from '../../app/results/strongCommit.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { Replica } from '../../repo/replica.js';
import type { TextMatch } from '../../tree/versions/textSearch.js';
import { columnWidths, StyledText, type OutputCell, type Style } from '../output.js';
import { firstFew } from '../../core/text/firstFew.js';
import { truncate, visibleWidth } from '../../core/text/width.js';
import type { CommitResult, RunResults } from '../../jobs/triggers/results.js';
import { nonEmpty } from '../../core/collections.js';

export type LogItem = (CommitHeading | CommitSummary | StrongCommitSummary) & {
  /** With `--graph`: heads of other logs that the author had received since the previous commit. */
  readonly deps?: readonly string[];
  /** Only for the text: the run of autosaves that this line stands for. */
  readonly run?: { readonly commits: number; readonly text: string };
  /** For an ordinary commit without a message: what it touched. */
  readonly summary?: string;
  /** For each trigger that watches its files, the first run that has the commit. */
  readonly results?: readonly CommitResult[];
  readonly matches?: readonly Omit<TextMatch, 'node'>[];
  readonly files?: readonly FileDiffResult[];
  readonly stat?: readonly ChangedLineCounts[];
};

const MATCHES_NAMED_MAX = 3;

export function logItemOf(
  replica: Replica,
  { commit, matches }: CommitLogEntry,
  style: Style,
  isForText: boolean,
  runs?: RunResults,
): LogItem {
  const found = {
    ...(matches && { matches: matches.map(({ path, change }) => ({ path, change })) }),
    ...nonEmpty({ results: runs?.of(commit) ?? [] }),
  };
  if ('at' in commit) return { ...strongCommitSummary(replica, commit), ...found };
  const item = { ...(isForText ? commitForText : commitSummary)(replica, commit), ...found };
  const { autosaves } = commit;
  if (autosaves !== undefined) {
    const text = autosavesText(replica, autosaves, { time: style.when, path: style.path });
    return { ...item, run: { commits: autosaves.commits, text } };
  }
  return subjectOf(item) === ''
    ? { ...item, summary: touchedText(replica, commit, style.path, opTextFor(style)) }
    : item;
}

/**
 * The rows of a table, each after its part of the graph. On a plain screen, a message that doesn't fit
 * the window is cut, but not the marks after it.
 */
export function logRows(
  items: readonly LogItem[],
  style: Style,
  showTime: Style['when'] = style.when,
  graph?: readonly string[],
): readonly (readonly OutputCell[])[] {
  const starts = items.map((item, at) => [
    ...(graph === undefined ? [] : [new StyledText(graph[at] ?? '')]),
    ...commitCells(item, authorText(item), style, showTime),
  ]);
  const room = roomAfter(starts, style);
  return items.map((item, at) => {
    const strong =
      item.level === 'strong' && item.decision === undefined
        ? ` (strong${style.isPlain ? '' : ` ${item.index}`})`
        : '';
    const marks =
      strong + resultsText(item) + matchesText(item, style) + voidMark(item).replace(/.+/, ' ($&)');
    const message = cutToWidth(
      messageLine(item, style),
      Math.max(room - visibleWidth(marks), room / 2),
    );
    const text = cutToWidth(message + marks, room);
    return [...starts[at]!, item.valid ? text : style.red(text)];
  });
}

/** In a narrower window, the last column still gets this many characters. */
const LAST_COLUMN_MIN = 16;

/** The width that these first columns of a table leave on a plain screen. Otherwise Infinity. */
export function roomAfter(rows: readonly (readonly StyledText[])[], style: Style): number {
  if (!style.isPlain) return Infinity;
  const left = columnWidths(rows).reduce((room, width) => room - width - 2, style.columns);
  return Math.max(LAST_COLUMN_MIN, left);
}

/** Ends a longer text with `…`. */
export function cutToWidth(text: string, width: number): string {
  return width === Infinity ? text : truncate(escapeTerminal(text), width);
}

/** A plain screen speaks of rights, where scripts get the format's word for them. */
export function opTextFor({ isPlain }: Style): (op: OpResult) => string {
  const plain: Partial<Record<OpResult['op'], string>> = {
    grant: 'gave a right',
    revoke: 'ended a right',
  };
  return (op) => (isPlain ? plain[op.op] : undefined) ?? opText(op);
}

/** The columns with which every list of commits begins. */
export function commitCells(
  { commit, time }: Pick<LogItem, 'commit' | 'time'>,
  author: string,
  style: Style,
  showTime = style.time,
): readonly StyledText[] {
  return [style.yellow(commit.slice(0, 10)), style.dim(showTime(time)), style.cyan(author)];
}

function subjectOf({ msg }: LogItem): string {
  return msg?.split('\n', 1)[0] ?? '';
}

function messageLine(item: LogItem, style: Style): string {
  if (item.level === 'strong') return subjectOf(item) || strongText(item, style);
  const { run, summary, part } = item;
  if (summary === undefined) return run?.text ?? subjectOf(item);
  return part === true ? `(${summary}, a part of the next)` : `(${summary})`;
}

function resultsText({ results = [] }: LogItem): string {
  const texts = results.map(({ job, state }) => `${job} ${state}`);
  return texts.length === 0 ? '' : `  [${texts.join(', ')}]`;
}

function matchesText({ matches }: LogItem, style: Style): string {
  if (matches === undefined) return '';
  const named = matches.map(
    ({ path, change }) => `${change === 'added' ? 'added to' : 'removed from'} ${style.path(path)}`,
  );
  return `  [${firstFew(named, MATCHES_NAMED_MAX)}]`;
}

function strongText({ wrote, ops }: StrongCommitSummary, style: Style): string {
  const [write] = wrote;
  // A write under a token releases its field in the same entry. That is no second change.
  const releases = wrote.filter((one) => one.op === 'release' && wrote.some(isWriteTo(one)));
  const others = ops - releases.length - 1;
  const more = others > 0 ? `, and ${others} more` : '';
  return write === undefined
    ? ''
    : `${write.path ? style.path(write.path) : ''} ${opText(write)}${more}`;
}

function isWriteTo({ path, field }: OpResult): (other: OpResult) => boolean {
  return (other) => other.op === 'field' && other.path === path && other['field'] === field;
}
