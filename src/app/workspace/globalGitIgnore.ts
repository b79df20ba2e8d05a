/**
 * Outside of a Git checkout, the user's global Git ignore file doesn't apply: it differs between
 * devices, and is written for source code. But it may name private files, so those wait for an answer.
 */
import { orNull } from '../../core/errors.js';
import { shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { unusedGlobalIgnoreFile } from '../../node/workDir/gitRules.js';
import { pathsNamedBy, type PathWithType } from '../../tree/scan/namedByRules.js';
import type { Context } from './context.js';
import { heldPath, type HeldPath } from '../../tree/paths/holds.js';

export function globallyIgnored(
  { env }: Context,
  { root, dir }: { readonly root: string; readonly dir: WorkDir },
  paths: readonly PathWithType[],
): readonly HeldPath[] {
  // A file that can't be read names nothing.
  const global = orNull(() => unusedGlobalIgnoreFile(root, env));
  if (global === null) return [];
  const [file, own] = [global.file, `${root}/.wnignore`].map(shellQuoteIfNeeded);
  const repairOf = (path: string): UserText =>
    say`${wn('commit', [workspacePath(path)])} takes it; to keep all such files on this device: ${shell`(echo; cat ${file!}) >> ${own!}`}`;
  return pathsNamedBy(dir, global, paths).map((path) =>
    heldPath('global_ignore', path, {
      message: 'your global Git ignore file names it',
      repair: repairOf(path),
    }),
  );
}
