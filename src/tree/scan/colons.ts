/**
 * Leaves out new names with a colon, which Windows can't write. With `--force` they are committed,
 * and a device that can't write such a file lists it.
 */
import {
  baseName,
  isBelowAnyFolder,
  type SkippedPath,
  isAtOrBelow,
  skippedPath,
} from '../paths/names.js';
import type { Findings } from './moves.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

/** A commit sees a rename only if it is given both paths. */
function refusal(path: string, from: string | undefined): SkippedPath {
  const command = wn('commit', [from ?? [], path].flat().map(workspacePath), { force: true });
  const message = 'the name holds a colon, which Windows doesn’t allow';
  const repair = say`rename it, or ${command} takes it for the other systems, or .wnignore leaves it out for good`;
  return { ...skippedPath(path, { message, repair }), guard: 'colon' };
}

export function withoutNewColons(
  { found, moves }: Findings,
  meant?: ReadonlySet<string>,
): Findings {
  const isNewName = (path: string): boolean =>
    baseName(path) !== baseName(moves.moved.get(path)?.path ?? '') && meant?.has(path) !== true;
  const named = new Set(
    found.added
      .filter(({ isAtKnownPath }) => isAtKnownPath !== true)
      .map(({ path }) => path)
      .filter((path) => baseName(path).includes(':') && isNewName(path)),
  );
  if (named.size === 0) return { found, moves };
  const isLeftOut = (path: string): boolean => isAtOrBelow(path, named);
  const refused = [...named]
    .filter((path) => !isBelowAnyFolder(path, named))
    .map((path) => refusal(path, moves.moved.get(path)?.path));
  return {
    found: {
      ...found,
      added: found.added.filter(({ path }) => !isLeftOut(path)),
      refused: [...found.refused, ...refused],
    },
    moves: { ...moves, moved: new Map([...moves.moved].filter(([to]) => !isLeftOut(to))) },
  };
}
