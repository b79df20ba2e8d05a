/** Lists changed files in rows such as `M idea.md  +1`, for a sync and its dry run. */
import type { ChangedLineCounts } from '../../app/history/changes.js';
import type { ConflictedFile } from '../../app/results/notices.js';
import { paddingFor, visibleWidth } from '../../core/text/width.js';
import type { TextOutput } from '../output.js';

const LETTERS = { added: 'A', modified: 'M', deleted: 'D', moved: 'R' } as const;
/** A longer path doesn't push the other rows to the right. */
const PATH_COLUMN_MAX = 32;

export interface FileRow {
  readonly path: string;
  /** For a row without `counts`. */
  readonly change?: ChangedLineCounts['change'];
  /** Absent if the lines weren't counted, or the file looks as before. */
  readonly counts?: ChangedLineCounts | undefined;
  readonly conflict?: ConflictedFile | undefined;
  readonly remark?: string | undefined;
}

export function renderFileRows(rows: readonly FileRow[], out: TextOutput): void {
  const { style } = out;
  const nameOf = ({ path, counts }: FileRow): string =>
    (counts?.from === undefined ? '' : `${style.path(counts.from)} -> `) + style.path(path);
  const width = rows
    .map((row) => visibleWidth(nameOf(row)))
    .reduce((most, each) => (each > PATH_COLUMN_MAX ? most : Math.max(most, each)), 0);
  for (const row of rows) {
    const { counts, conflict, remark } = row;
    const mark = conflict ? style.red('!') : LETTERS[counts?.change ?? row.change ?? 'modified'];
    const parts = conflict ? [conflictText(conflict)] : [countsText(counts), remark ?? ''];
    const rest = parts.filter((part) => part !== '').join('  ');
    const name = nameOf(row);
    if (rest === '') out.line`  ${mark} ${name}`;
    else out.prose`  ${mark} ${name}${paddingFor(name, width)}  ${rest}`;
  }
}

function countsText(counts: ChangedLineCounts | undefined): string {
  if (counts === undefined || counts.change === 'deleted') return '';
  const { added, removed, fields, change } = counts;
  return [
    added > 0 ? `+${added}` : [],
    removed > 0 ? `-${removed}` : [],
    change === 'added' || fields.length === 0 ? [] : fields.join(', '),
  ]
    .flat()
    .join(' ');
}

function conflictText({ kind, field, line }: ConflictedFile): string {
  switch (kind) {
    case 'text':
      return line === undefined ? 'both changed it' : `both changed line ${line}`;
    case 'field':
    case 'type':
      return `both changed ${field}`;
    case 'body':
      return 'both changed it';
    case 'delete':
    case 'edit':
      return 'one changed it, another deleted it';
    case 'name':
      return 'both made a file of this name';
    case 'move':
      return 'both moved it';
    case 'replace':
      return 'one edited it, another replaced it';
    case 'late':
      return 'changed after its claim had ended';
  }
}
