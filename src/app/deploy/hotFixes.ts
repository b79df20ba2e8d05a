/** A build replaces its whole folder. So it would take back a hot fix there that its source lacks. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { differingPaths, type ExactFiles } from '../../tree/commit/exactFiles.js';
import { foldersOfRelease, NO_FOLDER } from '../../tree/follow/moveRecord.js';
import { PATHS_NAMED_MAX, type Planner } from './planner.js';
import type { ReleaseInForce, Releases, GoodRelease } from './releases.js';
import { ownFilesOf } from './nestedFolders.js';

/**
 * Throws `conflict` if the build has a file as it was before a hot fix. Warns of any other version,
 * which may well contain the fix.
 */
export function refuseLostHotFix(
  planner: Planner,
  name: string,
  folder: string,
  files: ExactFiles,
  keeps: readonly string[] | undefined,
): void {
  const built = ownFilesOf(files, keeps);
  const filesOf = ({ move }: GoodRelease): ExactFiles =>
    ownFilesOf(planner.filesOf(move.state, folder), keeps);
  for (const stage of planner.releases.productions()) {
    const fixes = hotFixesIn(stage, folder, planner.releases.production);
    if (fixes.length === 0) continue;
    const replaced = new Set(differingPaths(filesOf(stage.lastGood()!), built));
    for (const fix of fixes) {
      const { build, previous, record } = fix;
      const [before, after] = [filesOf(previous!), filesOf(fix)];
      const paths = differingPaths(before, after).filter((path) => replaced.has(path));
      const newer = new Set(differingPaths(before, built));
      // A new version of the page that the fix has changed may name the added script by another hash.
      const hasNewVersion = paths.some(
        (path) => newer.has(path) && [before, after, built].every((each) => each.has(path)),
      );
      const isLost = (path: string): boolean =>
        !newer.has(path) && (before.has(path) || !hasNewVersion);
      // With `--with .`, nobody has chosen these files.
      const lost = record!.with?.includes('') ? [] : paths.filter(isLost);
      if (lost.length > 0) throw lostFixError(name, build!, stage.production, lost);
      if (paths.length > 0)
        planner.warn(
          `build ${name} replaces what the hot fix ${build!} has changed: ${firstFew(paths, PATHS_NAMED_MAX)}`,
        );
    }
  }
}

/** The hot fixes since the stage's last build of the folder. None unless builds go there from `tag`. */
function hotFixesIn(stage: Releases, folder: string, tag: string): readonly ReleaseInForce[] {
  if (!stage.mayHave(`folder ${NO_FOLDER}`)) return [];
  if (stage.production !== tag && !stage.mayHave(`folder ${folder}`)) return [];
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
