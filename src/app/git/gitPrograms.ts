/**
 * Reads Git's settings that name a program. Git may take them from a file in the workspace, through
 * `include.path` or a link from the home folder. Any member could then choose what runs here.
 */
import { pathInside, realPathOrNull } from '../../node/disk/nativePaths.js';
import type { GitConfig, GitSetting } from '../../node/storage/git/gitConfig.js';

/** The setting's file, relative to the workspace. Null if it is outside, or in a folder that never syncs. */
export function syncedFileOf({ file }: GitSetting, root: string): string | null {
  if (file === null) return null;
  const inside = [file, realPathOrNull(file) ?? file].map((each) => pathInside(root, each));
  return inside.find((path) => path !== null && !path.split('/').includes('.git')) ?? null;
}

/** The setting that Git would use for a key such as `difftool.meld.cmd`. */
export function settingInForce({ settings }: GitConfig, key: string): GitSetting | undefined {
  return settings.findLast((each) => keyOf(each) === key);
}

export function keyOf({ section, subsection, name }: GitSetting): string {
  return subsection === null ? `${section}.${name}` : `${section}.${subsection}.${name}`;
}
