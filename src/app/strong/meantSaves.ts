/**
 * Chooses the saved files that a strong commit without a path decides. A strong commit binds what it
 * writes, so a note that it took by mistake would stop syncing.
 */
import type { WnError } from '../../core/errors.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import { nameTheFilesError, refuseManyUnnamed, type SavedFile } from './openSaves.js';
import { firstFew } from '../../core/text/firstFew.js';

const PATHS_SHOWN_MAX = 3;

export interface SaveCandidate extends SavedFile {
  /** True if the saves changed only the text of a note, which seldom needs a decision. */
  readonly isProseEdit: boolean;
}

/**
 * The user means the last change: what is uncommitted, or else the last save. `recent` has the file
 * that was saved last first. Throws `usage` if another save may be meant just as well.
 */
export function meantSaves<File extends SaveCandidate>(
  draft: Pick<StrongDraft, 'size' | 'writesTo'>,
  recent: readonly File[],
): readonly File[] {
  if (draft.size > 0) return recent.filter(({ node }) => draft.writesTo(node));
  const [last, ...earlier] = recent;
  if (last === undefined) return [];
  const together = recent.filter(({ saves }) => saves.at(-1)?.seq === last.saves.at(-1)?.seq);
  refuseManyUnnamed(together);
  const isClear =
    together.length === 1 && (!last.isProseEdit || earlier.every((file) => file.isProseEdit));
  if (isClear) return [last];
  throw unclearError(recent.toSorted((a, b) => Number(a.isProseEdit) - Number(b.isProseEdit)));
}

function unclearError(files: readonly SavedFile[]): WnError {
  const paths = files.map(({ path }) => path);
  const what = `several files were committed for you: ${firstFew(paths, PATHS_SHOWN_MAX)}`;
  return nameTheFilesError(what, 'one', paths.slice(0, 1));
}
