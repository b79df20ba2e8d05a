/** A commit's line in `wn log`. */
import { authorText } from '../../app/results/authorship.js';
import { autosavesText } from '../../app/results/autosaves.js';
import { touchedText, type ChangedLineCounts } from '../../app/history/changes.js';
import { commitSummary, type CommitSummary } from '../../app/results/commit.js';
import type { CommitLogEntry } from '../../app/history/commitLog.js';
import type { FileDiffResult } from '../../app/results/fileDiff.js';
import { opText, type OpResult } from '../../app/results/operations.js';
import { strongCommitSummary, type StrongCommitSummary } from '../../app/results/strongCommit.js';
import type { Replica } from '../../repo/replica.js';
import type { TextMatch } from '../../tree/versions/textSearch.js';
import type { OutputCell, Style } from '../output.js';
import { firstFew } from '../../app/results/counted.js';

export type LogItem = (CommitSummary | StrongCommitSummary) & {
  /** With `--graph`: heads of other logs that the author had received since the previous commit. */
  readonly deps?: readonly string[];
  /** Only for the text: the run of autosaves that this line stands for. */
  readonly run?: { readonly commits: number; readonly text: string };
  /** For an ordinary commit without a message: what it touched. */
  readonly summary?: string;
  readonly matches?: readonly Omit<TextMatch, 'node'>[];
  readonly files?: readonly FileDiffResult[];
  readonly stat?: readonly ChangedLineCounts[];
};

const MATCHES_NAMED_MAX = 3;

export function logItemOf(
  replica: Replica,
  { commit, matches }: CommitLogEntry,
  { time }: Style,
): LogItem {
  const found = matches && { matches: matches.map(({ path, change }) => ({ path, change })) };
  if ('at' in commit) return { ...strongCommitSummary(replica, commit), ...found };
  const item = { ...commitSummary(replica, commit), ...found };
  const { autosaves } = commit;
  if (autosaves !== undefined)
    return {
      ...item,
      run: { commits: autosaves.commits, text: autosavesText(replica, autosaves, time) },
    };
  return subjectOf(item) === '' ? { ...item, summary: touchedText(replica, commit) } : item;
}

export function logLineCells(item: LogItem, style: Style): readonly OutputCell[] {
  const text = messageLine(item) + matchesText(item);
  return [
    ...commitCells(item, authorText(item), style),
    item.valid ? text : style.red(`${text} (void)`),
  ];
}

/** The columns with which every list of commits begins. */
export function commitCells(
  { commit, time }: Pick<LogItem, 'commit' | 'time'>,
  author: string,
  style: Style,
): readonly OutputCell[] {
  return [style.yellow(commit.slice(0, 10)), style.dim(style.time(time)), style.cyan(author)];
}

function subjectOf({ msg }: LogItem): string {
  return msg?.split('\n', 1)[0] ?? '';
}

function messageLine(item: LogItem): string {
  if (item.level === 'strong') return strongText(item, subjectOf(item));
  const { run, summary, part } = item;
  if (summary === undefined) return run?.text ?? subjectOf(item);
  return part === true ? `(${summary}, a part of the next)` : `(${summary})`;
}

function matchesText({ matches }: LogItem): string {
  if (matches === undefined) return '';
  const named = matches.map(
    ({ path, change }) => `${change === 'added' ? 'added to' : 'removed from'} ${path}`,
  );
  return `  [${firstFew(named, MATCHES_NAMED_MAX)}]`;
}

function strongText({ index, wrote, ops }: StrongCommitSummary, message: string): string {
  const [write] = wrote;
  // A write under a token releases its field in the same entry. That is no second change.
  const releases = wrote.filter((one) => one.op === 'release' && wrote.some(isWriteTo(one)));
  const others = ops - releases.length - 1;
  const more = others > 0 ? `, and ${others} more` : '';
  const what = write === undefined ? '' : `${write.path ?? ''} ${opText(write)}${more}`;
  return `${message === '' ? what : message} (strong ${index})`;
}

function isWriteTo({ path, field }: OpResult): (other: OpResult) => boolean {
  return (other) => other.op === 'field' && other.path === path && other['field'] === field;
}
