/** Shows the files and lines of a new commit on a terminal. */
import type { ChangedLineCounts } from '../../app/history/changes.js';
import { FILES_COUNTED_MAX, type CommittedFiles } from '../../app/history/committedFiles.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { OutputCell, Style, TextOutput } from '../output.js';
import { wn } from '../../core/hints/commandLine.js';

export function renderCommittedFiles(
  commit: string,
  files: CommittedFiles,
  out: TextOutput,
  inConflict: readonly string[] = [],
): void {
  const { named, unchanged, more, isCut } = files;
  const id = commit.slice(0, 10);
  const summary =
    files.changed === 0 && inConflict.length > 0
      ? `${countWithNoun(inConflict.length, 'file')} in conflict again`
      : summaryOf(files);
  out.line`${out.style.yellow(id)} ${summary}`;
  out.table([
    ...named.map((file) => rowOf(file, out.style)),
    ...unchanged.map((path) => [
      inConflict.includes(path) ? '  conflict' : '  unchanged',
      out.style.path(path),
    ]),
  ]);
  if (more > 0 || isCut)
    out.line`  … and ${isCut ? 'many' : more} more: ${wn('show', [id], { stat: true })}`;
}

/** Sums up lines only if those of all files are counted. */
function summaryOf({ named, unchanged, changed, more, isCut }: CommittedFiles): string {
  if (isCut) return `more than ${FILES_COUNTED_MAX} files and folders changed`;
  if (changed > named.length) return `${changed} files changed`;
  if (named.length === 0 && unchanged.length > 0)
    return `${countWithNoun(unchanged.length + more, 'file')} confirmed`;
  const folders = named.filter(isFolder).length;
  const added = named.reduce((sum, file) => sum + file.added, 0);
  const removed = named.reduce((sum, file) => sum + file.removed, 0);
  const what = [
    ...(named.length > folders ? [countWithNoun(named.length - folders, 'file')] : []),
    ...(folders > 0 ? [countWithNoun(folders, 'folder')] : []),
  ];
  return [
    `${what.join(' and ') || 'no file'} changed`,
    ...(added > 0 ? [`${countWithNoun(added, 'line')} added`] : []),
    ...(removed > 0 ? [`${countWithNoun(removed, 'line')} removed`] : []),
  ].join(', ');
}

function rowOf(file: ChangedLineCounts, style: Style): readonly OutputCell[] {
  const { path, change, from, added, removed, fields, binary } = file;
  const paths = from === undefined ? [path] : [from, path];
  const start = [`  ${change}`, paths.map(style.path).join(' -> ')];
  if (binary === true || added + removed + fields.length === 0) return start;
  return [...start, style.green(`+${added}`), style.red(`-${removed}`), fields.join(', ')];
}

function isFolder({ path }: ChangedLineCounts): boolean {
  return path.endsWith('/');
}
