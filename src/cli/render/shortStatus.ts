/** Uncommitted changes in Git's short format. The first column is the staged state, so it is blank. */
import { posix } from 'node:path';
import type { WorkDirStatus } from '../../tree/scan/uncommitted.js';
import type { TextOutput } from '../output.js';

const MARKS = { added: '??', modified: ' M', deleted: ' D', moved: 'R ' } as const;

export interface ShortStatusOptions {
  /** Paths are relative to this folder of the workspace. */
  readonly from: string;
  readonly showsNew: boolean;
  readonly showsIgnored: boolean;
  /** For `-z`: NUL ends each entry, nothing is quoted, and a move has its old path last. */
  readonly endsWithNul: boolean;
  readonly kinds: ReadonlyMap<string, 'folder' | 'committed' | 'new'>;
}

export function renderShortStatus(
  { changes, refused, ignored = [] }: Pick<WorkDirStatus, 'changes' | 'refused' | 'ignored'>,
  { from: folder, showsNew, showsIgnored, endsWithNul, kinds }: ShortStatusOptions,
  out: TextOutput,
): void {
  const shown = (path: string): string => {
    const relative = posix.relative(`/${folder}`, `/${path}`) || '.';
    const name = kinds.get(path) === 'folder' ? `${relative}/` : relative;
    return !endsWithNul && /[\s"\\\p{Cc}]/u.test(name) ? JSON.stringify(name) : name;
  };
  const print = (mark: string, path: string, from?: string): void => {
    if (mark === MARKS.added && !showsNew) return;
    const paths = (from === undefined ? [path] : [from, path]).map(shown);
    if (endsWithNul) out.raw(`${mark} ${paths.reverse().join('\0')}\0`);
    else out.line`${mark} ${paths.join(' -> ')}`;
  };
  const filled = new Set(changes.map(({ path }) => posix.dirname(path)));
  const listed = new Set(changes.map(({ path }) => path));
  // Git lists files. A folder gets a line only if no file in it does.
  for (const { path, change, from } of changes)
    if (!filled.has(path)) print(MARKS[change], path, from);
  for (const { path } of refused)
    if (!listed.has(path))
      print(MARKS[kinds.get(path) === 'committed' ? 'modified' : 'added'], path);
  if (showsIgnored) for (const { path } of ignored) print('!!', path);
}
