/** A build replaces its whole folder. So it would take back a hot fix there that its source lacks. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { differingPaths, type ExactFiles } from '../../tree/commit/exactFiles.js';
import { foldersOfRelease, NO_FOLDER } from '../../tree/follow/moveRecord.js';
import { PATHS_NAMED_MAX, type Deployment } from './deployment.js';
import type { ReleaseInForce, Releases } from './releases.js';

/**
 * Throws `conflict` if the build has a file as it was before a hot fix. Warns of any other version,
 * which may well contain the fix.
 */
export async function refuseLostHotFix(
  deployment: Deployment,
  name: string,
  folder: string,
  built: ExactFiles,
): Promise<void> {
  for (const stage of deployment.releases.productions()) {
    const fixes = hotFixesIn(stage, folder, deployment.releases.production);
    if (fixes.length === 0) continue;
    const present = deployment.filesOf(stage.lastGood()!.move.state, folder);
    const replaced = new Set(differingPaths(present, built));
    for (const { build, move, previous, record } of fixes) {
      const before = deployment.filesOf(previous!.move.state, folder);
      const fixed = differingPaths(before, deployment.filesOf(move.state, folder));
      const paths = fixed.filter((path) => replaced.has(path));
      const newer = new Set(differingPaths(before, built));
      // With `--with .`, nobody has chosen these files.
      const lost = record!.with?.includes('') ? [] : paths.filter((path) => !newer.has(path));
      if (lost.length > 0) throw lostFixError(name, build!, stage.production, lost);
      if (paths.length > 0)
        await deployment.warn(
          `build ${name} replaces what the hot fix ${build!} has changed: ${firstFew(paths, PATHS_NAMED_MAX)}`,
        );
    }
  }
}

/** The hot fixes since the stage's last build of the folder. None unless builds go there from `tag`. */
function hotFixesIn(stage: Releases, folder: string, tag: string): readonly ReleaseInForce[] {
  const fixes: ReleaseInForce[] = [];
  for (const release of stage.inForce()) {
    const { record, previous } = release;
    if (record === null) break;
    if (foldersOfRelease(record).includes(folder))
      return record.from === tag || record.tags.includes(tag) ? fixes : [];
    if (record.folder === NO_FOLDER && previous !== null) fixes.push(release);
  }
  return stage.production === tag ? fixes : [];
}

function lostFixError(name: string, fix: string, tag: string, paths: readonly string[]): WnError {
  const message = `build ${name} lacks the hot fix ${fix} of ${firstFew(paths, PATHS_NAMED_MAX)}`;
  return new WnError('conflict', message, {
    safe: `build ${name} wasn’t released, because it would take that back`,
    hint: say`make that change in the build’s source, too; or, to drop the hot fix: ${wn('deploy', { undo: fix, tag: [tag] })}`,
    details: { reason: 'hot_fix' },
  });
}
