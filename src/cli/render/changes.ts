/** Shows changes of files, and a commit with its changes, for `wn log`, `wn diff` and `wn show`. */
import { authorText } from '../../app/results/authorship.js';
import type { ChangedLineCounts } from '../../app/history/changes.js';
import { countWithNoun } from '../../app/results/counted.js';
import { fileDiffResult } from '../../app/results/fileDiff.js';
import type { ShownCommit } from '../../app/history/shownCommit.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { wn } from '../../core/hints/commandLine.js';
import type { FileComparison } from '../../tree/history/compare.js';
import type { TextOutput } from '../output.js';
import type { ChangeView, PatchView } from './changeView.js';
import { movedPathText, renderFileDiff, renderFileHeading } from './fileDiff.js';
import { voidMark } from '../../app/results/commit.js';
import { renderGitPatch } from './gitPatch.js';
import { cutToWidth, opTextFor } from './logLine.js';
import { visibleWidth } from '../../core/text/width.js';

export const CHANGE_LETTERS = { added: 'A', modified: 'M', deleted: 'D', moved: 'R' } as const;

export function renderCommit(shown: ShownCommit, view: ChangeView, out: TextOutput): void {
  const { style } = out;
  const { run, ops, stat = [], changes = [] } = shown;
  const name = shown.commit.slice(0, 10);
  out.line`${style.yellow(style.isPlain ? name : shown.commit)}${voidMark(shown) && style.red(`  ${voidMark(shown)}`)}`;
  out.line`${authorText(shown)}, ${(style.isPlain ? style.when : style.exactTime)(shown.time)}`;
  if (shown.level === 'strong') out.line(style.isPlain ? 'strong' : `strong, entry ${shown.index}`);
  const message = run === undefined ? shown.msg : `${run}\nfor the last save alone, add --each`;
  if (message !== null) {
    out.line();
    for (const line of message.trimEnd().split('\n')) out.prose`    ${line}`;
  }
  if (!view.patch && view.list === null) return;
  out.line();
  const hasDiff = stat.length + changes.length > 0;
  const untold = ops.filter(({ op, path }) => !hasDiff || (path === undefined && op !== 'seen'));
  out.table(
    untold.map((op) => [op.path === undefined ? '' : style.path(op.path), opTextFor(style)(op)]),
  );
  renderChanges(shown, view, out);
  if (shown.valid || shown.files === undefined) return;
  out.line();
  for (const file of shown.files) renderFileDiff(file, out);
  out.line();
  if (shown.adopted === true) out.line('void because of a revoked right, but adopted since');
  else
    out.prose`void because of a revoked right; to bring it back: ${wn('quarantine adopt', [name])}`;
}

interface CountsAndChanges {
  readonly stat?: readonly ChangedLineCounts[];
  readonly changes?: readonly FileComparison[];
}

/** Prints the list and the patch, as far as the view asks for them. */
export function renderChanges(
  { stat = [], changes = [] }: CountsAndChanges,
  view: ChangeView,
  out: TextOutput,
): void {
  if (stat.length > 0) renderList(stat, view, out);
  if (view.patch) for (const change of changes) renderFileChange(change, view, out);
}

/** A terminal gets a diff to read, and a file or a pipe gets a patch for `git apply`. */
export function renderFileChange(change: FileComparison, view: PatchView, out: TextOutput): void {
  const file = fileDiffResult(change.diff);
  if (view.isTty) return renderFileDiff(file, out, view.words);
  renderFileHeading(file, out);
  renderGitPatch(change, view, out);
}

/** All but `--stat` print what Git prints, because scripts read them. */
function renderList(
  files: readonly ChangedLineCounts[],
  { list, endsWithNull }: ChangeView,
  out: TextOutput,
): void {
  if (list === 'stat') return renderLineCounts(files, out);
  if (list === 'shortstat') return out.line(totalsText(files));
  const isExact = endsWithNull && !out.style.isTerminal;
  const [between, end] = endsWithNull ? ['\0', '\0'] : ['\t', '\n'];
  const nameOf = (path: string): string => (isExact ? path : escapeTerminal(out.style.path(path)));
  for (const { path, from, change, added, removed, binary } of files) {
    const names = (from === undefined ? [path] : [from, path]).map(nameOf);
    if (list === 'name-only') out.raw(nameOf(path) + end);
    else if (list === 'name-status')
      out.raw([CHANGE_LETTERS[change], ...names].join(between) + end);
    else if (list === 'numstat') {
      const moved =
        endsWithNull && from !== undefined ? `\0${names.join('\0')}` : names.join(' => ');
      out.raw(`${binary ? '-\t-' : `${added}\t${removed}`}\t${moved}${end}`);
    }
  }
}

/** Git's last line of `--stat`. */
export function totalsText(files: readonly ChangedLineCounts[]): string {
  const sum = (key: 'added' | 'removed'): number => files.reduce((all, file) => all + file[key], 0);
  const parts = [
    ` ${countWithNoun(files.length, 'file')} changed`,
    sum('added') > 0 ? `${countWithNoun(sum('added'), 'insertion')}(+)` : [],
    sum('removed') > 0 ? `${countWithNoun(sum('removed'), 'deletion')}(-)` : [],
  ];
  return parts.flat().join(', ');
}

/** The room for the kind of change, the numbers, and the gaps between the columns. */
const COUNTS_COLUMNS = 28;

const ATTRIBUTE_WORDS = {
  type: 'type',
  executable: 'mode',
  private: 'mode',
  eol: 'line ends',
  bom: 'byte order mark',
} as const;

/** `+0 -0` would say that nothing has changed. Null if the counts say what did. */
function textInPlaceOfCounts(file: ChangedLineCounts): string | null {
  const { added, removed, fields, binary, attributes } = file;
  if (binary) return 'binary';
  if (attributes === undefined || added + removed + fields.length > 0) return null;
  return [...new Set(attributes.map((name) => ATTRIBUTE_WORDS[name]))].join(', ');
}

function renderLineCounts(files: readonly ChangedLineCounts[], out: TextOutput): void {
  const { style } = out;
  const room = style.isPlain ? style.columns - COUNTS_COLUMNS : Infinity;
  const rows = files.map((file) => ({ ...file, name: movedPathText(file, style) }));
  // A path stays whole, for copying. A long one gets its own table, so that it pushes no other row.
  const tables = [
    rows.filter(({ name }) => visibleWidth(name) <= room),
    ...rows.filter(({ name }) => visibleWidth(name) > room).map((row) => [row]),
  ];
  for (const table of tables) {
    const width = table.reduce((most, { name }) => Math.max(most, visibleWidth(name)), 0);
    out.table(
      table.map((file) => {
        const { name, change, added, removed, fields } = file;
        const instead = textInPlaceOfCounts(file);
        const counts = [style.green(`+${added}`), style.red(`-${removed}`)];
        const last = cutToWidth(fields.join(', '), room - width);
        return [`  ${change}`, name, ...(instead === null ? [...counts, last] : ['', '', instead])];
      }),
    );
  }
}
