/** Counts the committed files of a workspace. */
import type { Replica } from '../../repo/replica.js';

export function countFiles(view: Replica['view'], folder = ''): number {
  return (view.children(folder) ?? []).reduce(
    (sum, { type, path }) => sum + (type === 'folder' ? countFiles(view, path) : 1),
    0,
  );
}
