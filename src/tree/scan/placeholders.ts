/**
 * iCloud's placeholders. Up to macOS 13, iCloud frees disk space by replacing a file `NAME` with a
 * small file `.NAME.icloud`. The user hasn't deleted the file, and it returns with a download.
 */
import { adviceText, orNull } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { baseName, joinPath, parentPath, whyUnsafeName } from '../paths/names.js';

export const ICLOUD_ADVICE = {
  message: 'its content is only in iCloud',
  repair: 'in the Finder, choose Download Now',
};
export const ONLY_IN_ICLOUD = adviceText(ICLOUD_ADVICE);

/** The name of the file that a placeholder stands for. Null if `name` isn't a placeholder's. */
export function nameBehindPlaceholder(name: string): string | null {
  const original = /^\.(.+)\.icloud$/.exec(name)?.[1];
  return original === undefined || whyUnsafeName(original) !== null ? null : original;
}

/**
 * Whether a placeholder stands for a missing path, or for a missing folder above it. iCloud replaces
 * a document that is a folder as a whole.
 */
export function isOnlyInICloud(dir: WorkDir, path: string): boolean {
  const kindAt = (at: string) => orNull(() => dir.stat(at))?.kind;
  for (let at = path; at !== '' && kindAt(at) === undefined; at = parentPath(at)) {
    if (kindAt(joinPath(parentPath(at), `.${baseName(at)}.icloud`)) === 'file') return true;
  }
  return false;
}
