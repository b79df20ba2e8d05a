/** For deletes, names and moves, `mine` keeps the present state, even if this device wanted the other. */
import { wn, workspacePath, type PathArgument } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { ConflictResult } from '../results/conflict.js';

export const KEPT_BY_MINE: readonly ConflictResult['kind'][] = ['delete', 'edit', 'name', 'move'];

/** Null unless `mine` decides one of these conflicts against what `device` did. */
export function mineAgainstOwnChange(
  conflicts: readonly ConflictResult[],
  device: string,
): UserText | null {
  for (const { kind, path, lost } of conflicts) {
    const own = lost.find(({ by }) => by === device);
    const next = own && howToRepeat(kind, workspacePath(path), String(own.value));
    if (next)
      return say`for deletes and moves, mine keeps the present state, so ${path} stays as it is; ${next}`;
  }
  return null;
}

function howToRepeat(
  kind: ConflictResult['kind'],
  path: PathArgument,
  to: string,
): UserText | null {
  if (kind === 'delete') return say`to delete it: ${wn('rm', [path])}`;
  return kind === 'move' ? say`to move it: ${wn('mv', [path, workspacePath(to)])}` : null;
}
