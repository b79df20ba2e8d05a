/** The paths at which two states differ, by all that a tag says about a path. Reads only what has changed. */
import { possiblyDifferingNodes, type StateAtMoment } from '../../repo/past/api.js';
import type { ViewEntry } from '../../repo/view.js';
import { isSameFile } from '../commit/exactFiles.js';
import { fileFactsOf } from '../text/taggedFiles.js';

export interface PathChange {
  readonly path: string;
  readonly before: ViewEntry | null;
  readonly after: ViewEntry | null;
  /** True if another worknode has taken the place of an equal one. */
  readonly isEqual: boolean;
}

/** Sorted by path. May leave out what isn't at or below `under`. */
export function changedPaths(
  from: StateAtMoment,
  to: StateAtMoment,
  under?: readonly string[],
): readonly PathChange[] {
  const paths = new Set<string>();
  for (const node of possiblyDifferingNodes(from.source, from, to, under)) {
    const [before, after] = [from.view.entryOf(node), to.view.entryOf(node)];
    for (const [{ view }, entry] of [[from, before] as const, [to, after] as const]) {
      if (entry === null) continue;
      paths.add(entry.path);
      if (entry.type === 'folder' && before?.path !== after?.path)
        for (const { path } of view.walk(entry.path)) paths.add(path);
    }
  }
  return [...paths].sort().flatMap((path) => {
    const [before, after] = [from.view.entry(path), to.view.entry(path)];
    const isEqual =
      before !== null &&
      after !== null &&
      isSameFile(fileFactsOf(from, before), fileFactsOf(to, after));
    return isEqual && before.node === after.node ? [] : { path, before, after, isEqual };
  });
}

/** False if the change only concerns a folder, or the identity of a file. */
export function changesFile({ before, after, isEqual }: PathChange): boolean {
  return !isEqual && [before, after].some((entry) => entry !== null && entry.type !== 'folder');
}
