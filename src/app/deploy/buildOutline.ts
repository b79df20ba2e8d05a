/** What planning needs to know of a build. A job sends that much to an anchor. */
import { fromUtf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { ExactFiles } from '../../tree/commit/exactFiles.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { unsyncedTestOfRules } from '../../tree/scan/unsynced.js';
import { renderNode } from '../../tree/text/renderFile.js';

const PATHS_NAMED_MAX = 5;

export interface BuildOutline {
  /** The build's folder as the user has typed it, and its path in the workspace. */
  readonly source: { readonly dir: string; readonly folder: string };
  /** By their paths in the workspace. A folder comes before its entries. */
  readonly files: ExactFiles;
  /** The text of a `.wnignore` among `files`. */
  rulesAt(path: string): string;
  rulesIgnoreCase(): boolean;
}

/** Servers obey the `.wnignore` files of the release, and those of the build. Throws `invalid`. */
export function refuseIgnored(build: BuildOutline, release: FoldedState): void {
  const { source, files } = build;
  const readRules = (path: string): string | undefined => {
    if (matchesPathFilter(path, [source.folder]))
      return files.get(path)?.type === 'file' ? build.rulesAt(path) : undefined;
    const entry = release.view.entry(path);
    const shown = entry && renderNode(release, entry.node, path);
    const bytes = shown?.type === 'file' ? shown.read() : null;
    return bytes === null ? undefined : fromUtf8(bytes);
  };
  const isIgnored = unsyncedTestOfRules(build, readRules);
  const ignored = [...files].flatMap(([path, { type }]) =>
    type !== 'folder' && isIgnored({ path, type }) ? path : [],
  );
  if (ignored.length === 0) return;
  const names = firstFew(ignored, PATHS_NAMED_MAX);
  throw new WnError('invalid', `servers wouldn’t write what a .wnignore names: ${names}`, {
    safe: 'nothing was changed',
    hint: 'take those files out of the build; or take their rule out of .wnignore, commit that, and name that file with --with',
  });
}
