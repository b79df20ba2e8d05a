/** The flags with which `wn join` and `wn clone` set the new copy up, and what they do. */
import { relativeWithSlashes } from '../../node/disk/nativePaths.js';
import type { InferredFlags } from '@oclif/core/interfaces';
import { pointHintsAt } from '../../app/workspace/invocation.js';
import { repositoryLocationAt } from '../../app/workspace/location.js';
import { warnOfSyncPrograms } from '../../app/workspace/syncPrograms.js';
import { Flags, type Outcome } from '../command.js';
import { notice, type Context } from '../../app/workspace/context.js';
import {
  applyGivenSettings,
  parseGivenSettings,
  settingsFromStart,
} from '../../app/copies/newCopySettings.js';
import { folderSettings, omitInCopy } from '../../app/copies/omitFolders.js';
import { endingOfCopy, type CopyResult } from '../../app/copies/copyEnding.js';

export const newCopyFlags = {
  only: Flags.string({
    helpValue: 'FOLDER',
    multiple: true,
    description:
      'Write only this folder, and the files in the folders above it. This hides nothing: the copy gets all commits, and may fetch any file.',
  }),
  without: Flags.string({
    helpValue: 'FOLDER',
    multiple: true,
    description:
      'Leave this folder out of the copy, to save space. wn config receive.without --unset brings it back.',
  }),
  config: Flags.string({
    helpValue: 'KEY=VALUE',
    multiple: true,
    description: 'Give the copy this setting of wn config before it gets any file.',
  }),
};

export const serveCommandFlag = Flags.string({
  helpValue: 'PATH',
  description: 'Path of wn on the other machine, if ssh doesn’t find it there.',
});

/** `settings` are for the copy's start. `finish` applies the rest, once the copy exists. */
export function newCopySetup(context: Context, flags: Partial<InferredFlags<typeof newCopyFlags>>) {
  const config = parseGivenSettings(context, flags.config);
  const settings = { ...settingsFromStart(config), ...folderSettings(flags) };
  const finish = async <Copy extends CopyResult & { readonly path: string }>(
    copy: Copy,
  ): Promise<Outcome<Copy>> => {
    pointHintsAt(context, relativeWithSlashes(context.cwd, copy.path));
    const location = repositoryLocationAt(copy.path);
    if (location !== null) await warnOfSyncPrograms(context, location);
    for (const text of await omitInCopy(context, copy.path, flags)) await notice(context, text);
    return endingOfCopy(copy, await applyGivenSettings(context, copy.path, config));
  };
  return { settings, finish };
}
