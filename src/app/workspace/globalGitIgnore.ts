/**
 * Outside of a Git checkout, the user's global Git ignore file doesn't apply: it differs between
 * devices, and is written for source code. But it may name private files, so wn warns of those.
 */
import { orNull } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { unusedGlobalIgnoreFile } from '../../node/workDir/gitRules.js';
import { filesNamedBy } from '../../tree/scan/namedByRules.js';
import { warnEvenIfQuiet, type Context } from './context.js';

const SHOWN_MAX = 5;

/** Warns despite `--quiet`, so that cron mails it. `when` says whether the commit is being made. */
export async function warnOfGloballyIgnored(
  context: Context,
  { root, dir }: { readonly root: string; readonly dir: WorkDir },
  newFiles: readonly string[],
  when: 'before' | 'during',
): Promise<void> {
  if (newFiles.length === 0) return;
  // A warning must not fail a commit, for example if the file can't be read.
  const global = orNull(() => unusedGlobalIgnoreFile(root, context.env));
  const named = global === null ? [] : filesNamedBy(dir, global, newFiles);
  if (global === null || named.length === 0) return;
  const [file, own] = [global.file, `${root}/.wnignore`].map(shellQuoteIfNeeded);
  const more = named.length - SHOWN_MAX;
  const shown = named.slice(0, SHOWN_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
  const takes = when === 'before' ? 'the first commit will take' : 'this commit takes';
  const lines = [
    `warning: ${takes} ${shown}, although your global Git ignore file names ${named.length === 1 ? 'it' : 'them'}`,
    `to keep such files on this device: (echo; cat ${file}) >> ${own}`,
    ...(when === 'before'
      ? []
      : [say`to erase a committed file from the history, see: ${wn('help', ['purge'])}`]),
  ];
  for (const line of lines) await warnEvenIfQuiet(context, line);
}
