/**
 * `wn init` on two machines makes two workspaces, which can never sync. The way out is that one
 * folder gives up its history, and joins the other workspace with its files.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import type { FileStorage } from '../../core/ports.js';
import { wn, elsewhere } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { keyFilesIn, workspaceFolderName } from '../../sync/storage/names.js';
import { notice, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

/** How `wn clone` reaches a workspace. */
export interface CloneSource {
  readonly address: string;
  readonly grant?: boolean;
}

/** `source` is null if the other workspace needs a ticket. */
export function mergeIntoOtherHint(root: string, source: CloneSource | null): UserText {
  const command =
    source === null
      ? wn('join', ['TICKET', root], { fresh: true })
      : wn('clone', [source.address, root], { grant: source.grant, fresh: true });
  return say`each ${commandName('init')} makes a separate workspace; to merge your files into the other one: ${elsewhere(command)}`;
}

/**
 * Several workspaces may share a storage, so both sides of two `wn init` would sync without an error,
 * and never meet. Call this after a copy's first exchange with the storage.
 */
export async function warnOfOtherWorkspaces(
  context: Context,
  { replica, location }: Repository,
  remote: string,
  storage: FileStorage,
): Promise<void> {
  if (replica.authority.genesis()?.creator !== replica.device) return;
  // The login may reach only this workspace's folder.
  const files = await storage.list('').catch(rethrowIfBug);
  if (files instanceof WnError) return;
  const own = `${workspaceFolderName(replica.ws)}/`;
  if (keyFilesIn(files).every(({ name }) => name.startsWith(own))) return;
  await notice(
    context,
    say`warning: ${remote} also holds another workspace, whose files won’t come here; ${mergeIntoOtherHint(location.root, null)}`,
  );
}
