/** Opens a folder of the user's with Git's rules, and for a copy also with that copy's settings. */
import { followedTagName, settingOf } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { copyUmaskIn } from '../../tree/snapshot/copyUmask.js';
import { formerOwnershipIn } from '../../tree/snapshot/owners.js';
import type { Context } from './context.js';
import { gitIgnoresCase, gitSettingsAt } from '../../node/workDir/gitRules.js';
import { outerIgnoreRules } from '../../node/workDir/outerRules.js';
import { openWorkDir, type WorkDirOptions } from '../../node/workDir/workDir.js';

export function openFolder(
  { env, umask }: Context,
  root: string,
  options?: WorkDirOptions,
): ReturnType<typeof openWorkDir> {
  return openWorkDir(root, {
    umask,
    outerRules: () => outerIgnoreRules(root, env),
    gitSettings: gitSettingsAt(root, env),
    rulesIgnoreCase: (onDisk) => gitIgnoresCase(root, env, onDisk),
    ...options,
  });
}

export function folderOptionsOf(replica: Replica, context?: Context): WorkDirOptions {
  return {
    readsPrivacy: () => settingOf(replica.config, 'commit.privateBit'),
    keepsOutsideLinks: () => settingOf(replica.config, 'links.outside') === 'keep',
    commitsFiles: () => followedTagName(replica.config) === null && replica.author.mayChange,
    // The stored umask stands in for the user's, which a terminal has itself.
    ...(context?.interactive !== true && { copyUmask: copyUmaskIn(replica.ports.storage) }),
    formerOwnership: formerOwnershipIn(replica.ports.storage),
  };
}
