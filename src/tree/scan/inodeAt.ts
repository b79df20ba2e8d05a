/** Identifies a file that isn't committed, so that a record finds it again after a move. */
import { orNull } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { baseName } from '../paths/names.js';

/** Inodes are reused, so the time of birth must match too, or the name where there is none. */
export function inodeAt(dir: WorkDir, path: string): { readonly inode?: string } {
  const stat = orNull(() => dir.stat(path));
  if (stat === null) return {};
  const hasBirth = stat.birthtimeMs > 0 && stat.ino > 0;
  return { inode: `${stat.ino} ${hasBirth ? stat.birthtimeMs : baseName(path)}` };
}
