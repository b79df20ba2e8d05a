/** Warns before `wn init` takes the home folder, a whole disk, or a folder inside or above another workspace. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { orNull, rethrowIfBug, tryOr, WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { userHomeFolder } from '../../node/home.js';
import { pathInside, realPathOf } from '../../node/disk/nativePaths.js';
import { gitFolder } from '../../node/workDir/gitCheckout.js';
import { presentPath } from '../../tree/paths/typedPath.js';
import { surveyFolder } from '../../tree/scan/survey.js';
import { unsyncedTest } from '../../tree/scan/unsynced.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { findRepositoryOrNull, locationInGitFolder } from '../workspace/location.js';
import { openFolder } from '../workspace/openFolder.js';
import { withRepositoryAt, type Repository } from '../workspace/repository.js';

/** Null for a folder that people mean. The others they take by forgetting a `cd`. */
export function describeWideFolder({ env }: Context, root: string): string | null {
  const real = realPathOf(root);
  if (real === realPathOf(userHomeFolder(env))) return 'your home folder';
  const [own, above] = [real, dirname(real)].map((path) => tryOr(null, () => statSync(path).dev));
  return dirname(real) === real || (own !== null && own !== above) ? 'the top of a disk' : null;
}

/** Asks at a terminal, unless `isConfirmed`. Throws `interrupted` after a no. */
export async function confirmPlace(
  context: Context,
  root: string,
  isConfirmed: boolean,
): Promise<void> {
  const wide = isConfirmed || !context.interactive ? null : describeWideFolder(context, root);
  const text = `${root} is ${wide}. Make a workspace of everything in it`;
  if (wide !== null && !(await context.prompter.confirm(context, { text, flag: '--yes' }))) {
    throw new WnError('interrupted', 'nothing was changed', {
      hint: say`name the folder that you mean: ${wn('init', [asTyped('FOLDER')])}`,
    });
  }
  const warnings = [
    await outerWarning(context, realPathOf(root)),
    innerWarning(context, root),
  ].filter((warning) => warning !== null);
  for (const warning of warnings) await warnEvenIfQuiet(context, `warning: ${warning}`);
  if (warnings.length === 0 || isConfirmed || !context.interactive) return;
  const question = { text: 'Make a separate workspace', flag: '--yes' };
  if (await context.prompter.confirm(context, question)) return;
  throw new WnError('interrupted', 'nothing was changed');
}

async function outerWarning(context: Context, root: string): Promise<string | null> {
  const outer = tryOr(null, () => findRepositoryOrNull(dirname(root), {}));
  const folder = outer && pathInside(outer.root, root);
  if (outer === null || folder === null) return null;
  // The outer workspace may be damaged, or another user's. That is no reason to fail.
  const files = await withRepositoryAt(context, outer, async (opened) =>
    syncedFiles(opened, folder),
  ).catch(rethrowIfBug);
  const effect =
    files instanceof WnError || files.length === 0
      ? 'won’t sync the files in that folder'
      : `will stop syncing ${countWithNoun(files.length, 'file')}: ${firstFew(files)}`;
  return `${folder} is inside the workspace ${outer.root}, which ${effect}`;
}

function syncedFiles({ own, replica }: Repository, folder: string): readonly string[] {
  const isUnsynced = unsyncedTest(own.dir);
  return [...replica.view.walk(presentPath(own, folder))]
    .filter((entry) => entry.type !== 'folder' && !isUnsynced(entry))
    .map(({ path }) => path);
}

function innerWarning(context: Context, root: string): string | null {
  if (!existsSync(root)) return null;
  const folders = orNull(() => surveyFolder(openFolder(context, root)))?.folders ?? [];
  const inner = folders.flatMap((path) => tryOr(null, () => workspaceIn(join(root, path))) ?? []);
  if (inner.length === 0) return null;
  return `the new workspace won’t sync the files of ${countWithNoun(inner.length, 'workspace')} inside it: ${firstFew(inner.sort())}`;
}

/** The folder itself if it is a workspace. For a Git checkout, the workspace in it. */
function workspaceIn(folder: string): string | null {
  if (existsSync(join(folder, '.wn'))) return folder;
  const git = gitFolder(folder);
  return git === null ? null : (locationInGitFolder(folder, git)?.root ?? null);
}
