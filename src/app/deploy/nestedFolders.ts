/** A folder that has releases of its own, such as `site/blog`, doesn't belong to the builds of `site`. */
import { orNull, WnError } from '../../core/errors.js';
import { corrected, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { ExactFiles } from '../../tree/commit/exactFiles.js';
import {
  foldersOfRelease,
  type ReleasedPaths,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import { openState } from '../../tree/text/taggedFiles.js';
import { namesInProse } from '../results/inWords.js';
import type { Releases } from './releases.js';

/** The folders inside `folder` that another build has on any production. Sorted. */
export function nestedFolders(
  replica: Replica,
  releases: Releases,
  folder: string,
): readonly string[] {
  const all = releases.productions().flatMap((stage) => {
    const nested = releasedInside(stage, folder);
    const state =
      nested.length > 0 && orNull(() => openState(replica, stage.lastGood()!.move.state));
    return nested.filter((path) => state && state.view.entry(path) !== null);
  });
  return [...new Set(all)].sort();
}

/** Reads back to the last build of `folder`, whose record has the earlier ones. */
function releasedInside(stage: Releases, folder: string): readonly string[] {
  const found: string[] = [];
  const later: ReleaseRecord[] = [];
  for (const { record } of stage.mayHave(`inside ${folder}`) ? stage.inForce() : []) {
    if (record === null || foldersOfRelease(record).length === 0) continue;
    const isLast = replacesFolder(record, folder);
    for (const path of [...foldersOfRelease(record), ...(isLast ? (record.keeps ?? []) : [])]) {
      const isInside = path !== folder && matchesPathFilter(path, [folder]);
      if (isInside && !later.some((each) => replacesFolder(each, path))) found.push(path);
    }
    if (isLast) break;
    later.push(record);
  }
  return found;
}

/** Whether a release has replaced a folder by its build. */
export function replacesFolder(record: ReleasedPaths, path: string): boolean {
  const keeps = (record.keeps ?? []).filter((kept) => matchesPathFilter(path, [kept]));
  return foldersOfRelease(record).some(
    (folder) =>
      matchesPathFilter(path, [folder]) && !keeps.some((kept) => kept.startsWith(`${folder}/`)),
  );
}

/** Leaves out the kept folders, and the folders above them, which no build may delete. */
export function ownFilesOf(files: ExactFiles, keeps: readonly string[] = []): ExactFiles {
  if (keeps.length === 0) return files;
  return new Map(files.entries().filter(([path]) => !overlapsPathFilter(path, keeps)));
}

/** Throws `conflict` if a build has files in the way of folders that it must keep. */
export function refuseOthersFolders(
  { name, takesOver }: { readonly name: string; readonly takesOver: readonly string[] },
  built: ExactFiles,
  keeps: readonly string[],
): void {
  const files = [...built].flatMap(([path, { type }]) => (type === 'folder' ? [] : path));
  const taken = keeps.filter((kept) => files.some((path) => overlapsPathFilter(path, [kept])));
  if (taken.length === 0) return;
  const flags = { 'take-over': [...takesOver, ...taken].map(workspacePath) };
  const has = taken.length === 1 ? 'has releases of its own' : 'have releases of their own';
  throw new WnError('conflict', `build ${name} has files in ${namesInProse(taken)}, which ${has}`, {
    safe: 'nothing was changed',
    hint: say`take those files out of the build; or, to replace all that is there: ${corrected('deploy', { flags })}`,
    details: { reason: 'nested_folder' },
  });
}
