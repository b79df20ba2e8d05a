/** Uncommitted changes in Git's short format. The first column is the staged state, so it is blank. */
import { posix } from 'node:path';
import type { RemoteStatus } from '../../app/remotes/remotes.js';
import type { WorkDirStatus } from '../../tree/scan/uncommitted.js';
import { byPath } from '../../tree/paths/names.js';
import type { TextOutput } from '../output.js';
import { isKeptOutByRule } from '../../tree/paths/holds.js';

const MARKS = { added: '??', modified: ' M', deleted: ' D', moved: 'R ' } as const;

export interface ShortStatusOptions {
  /** Paths are relative to this folder of the workspace. */
  readonly from: string;
  /** Git's two letters for each path with a conflict. */
  readonly conflicts: ReadonlyMap<string, string>;
  readonly showsBranch: boolean;
  readonly showsNew: boolean;
  readonly showsIgnored: boolean;
  /** For `-z`: NUL ends each entry, nothing is quoted, and a move has its old path last. */
  readonly endsWithNul: boolean;
  readonly kinds: ReadonlyMap<string, 'folder' | 'committed' | 'new'>;
}

type ShortStatus = Pick<WorkDirStatus, 'changes' | 'refused' | 'ignored'> & {
  readonly remotes: readonly RemoteStatus[];
};

export function renderShortStatus(
  { changes, refused, ignored = [], remotes }: ShortStatus,
  options: ShortStatusOptions,
  out: TextOutput,
): void {
  const { from: folder, conflicts, showsBranch, showsNew, endsWithNul, kinds } = options;
  if (showsBranch && endsWithNul) out.raw(`${branchLine(remotes)}\0`);
  else if (showsBranch) out.line(branchLine(remotes));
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
  const listed = new Set([...changes.map(({ path }) => path), ...conflicts.keys()]);
  // Git lists files. A folder gets a line only if no file in it does.
  const rows = changes
    .filter(({ path }) => !filled.has(path) && !conflicts.has(path))
    .map(({ path, change, from }) => ({ mark: MARKS[change], path, from }));
  const unmerged = [...conflicts].map(([path, mark]) => ({ mark, path, from: undefined }));
  const all = conflicts.size === 0 ? rows : [...rows, ...unmerged].sort(byPath);
  for (const { mark, path, from } of all) print(mark, path, from);
  for (const { path } of refused.filter((held) => !isKeptOutByRule(held)))
    if (!listed.has(path))
      print(MARKS[kinds.get(path) === 'committed' ? 'modified' : 'added'], path);
  if (options.showsIgnored) for (const { path } of ignored) print('!!', path);
}

/**
 * `## main...origin/main [ahead 1, behind 2]`, as of the last sync. Learned remotes pass commits on to
 * each other, so the one that is least behind stands for them all.
 */
function branchLine(remotes: readonly RemoteStatus[]): string {
  const first = remotes.find(({ name }) => name === 'origin') ?? remotes[0];
  if (first === undefined) return '## main';
  const alike = first.learned ? remotes.filter(({ learned }) => learned) : [first];
  const { name, ahead, behind } = alike.reduce((a, b) => (b.ahead < a.ahead ? b : a), first);
  const counts = [
    ...(ahead > 0 ? [`ahead ${ahead}`] : []),
    ...(behind > 0 ? [`behind ${behind}`] : []),
  ];
  return `## main...${name}/main${counts.length > 0 ? ` [${counts.join(', ')}]` : ''}`;
}
