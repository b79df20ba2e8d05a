/** Checks and applies the settings with which a copy follows a tag, or publishes its states. */
import { basename, dirname, join, resolve } from 'node:path';
import { WnError, rethrowIfBug, messageAndHint } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { unfinished } from '../../core/hints/commandName.js';
import { say, type UserText } from '../../core/phrase.js';
import { pathInside, realPathOf } from '../../node/disk/nativePaths.js';
import { PublishedLink } from '../../node/disk/publishedLink.js';
import { SYSTEM } from '../../node/system/current.js';
import { markFollowing, type SettingName, type SettingValue } from '../../repo/config/api.js';
import { isRunner } from '../../repo/introduction.js';
import { distrustMarkOf } from '../../repo/trustedCommands.js';
import { fetchTaggedBlobs, wantSmallVersionsAgain } from '../remotes/oldVersions.js';
import { unwrittenText } from '../results/committed.js';
import { notice, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { ownDelivery, tryAnnounce } from '../delivery/ownReport.js';
import type { UnwrittenPath } from '../../tree/paths/holds.js';

function runnerIsNoServer({ location }: Repository): UserText {
  const again = wn('join', ['TICKET', location.root], { fresh: true, as: null });
  return say`warning: this copy joined with --as, like a CI job, so no release waits for it or hears of its failures; on a server, join again without --as: ${again}`;
}

/** What is left undone after the settings have changed. */
export interface Delivery {
  readonly unwritten: readonly UnwrittenPath[];
  /** Why the state wasn't published, or the hook failed. */
  readonly failure: WnError | null;
}

/** Null if all is done. */
export function undeliveredText({ unwritten: [first], failure }: Delivery): UserText | null {
  if (first !== undefined) return unwrittenText(first);
  return failure && messageAndHint(failure);
}

/** Changes settings of the copy. Null restores a default. */
export async function storeSettings(
  { replica }: Repository,
  changes: Partial<Record<SettingName, SettingValue | null>>,
): Promise<void> {
  const { storage } = replica.ports;
  if (replica.ports.isBare === true) checkFitsAnchor(changes);
  const tag = changes['receive.tag'];
  await replica.transact(async () => {
    if (tag != null) await markFollowing(storage, true);
    if (tag === null) await wantSmallVersionsAgain(replica);
    await replica.configure((config) => {
      const settings = { ...config.settings };
      for (const [name, value] of Object.entries(changes)) {
        delete settings[distrustMarkOf(name)];
        if (value === null) delete settings[name];
        else settings[name] = value;
      }
      return { ...config, settings };
    });
    if (tag === null) await markFollowing(storage, false);
    if (changes['links.outside'] !== 'keep') return;
    // Updates have passed over these links.
    for (const { node, type } of replica.view.walk())
      if (type === 'symlink') replica.markOutdated(node);
    await replica.flush(null);
  });
}

function checkFitsAnchor(changes: Partial<Record<SettingName, SettingValue | null>>): void {
  const ofFiles = ['receive.without', 'receive.only', 'receive.tag', 'publish.link'] as const;
  const writesFiles = 'receive.materialise' in changes && changes['receive.materialise'] !== false;
  if (!writesFiles && ofFiles.every((name) => changes[name] == null)) return;
  throw new WnError('usage', 'an anchor’s copy keeps all contents, and has no files', {
    safe: 'nothing was changed',
    hint: say`use that setting in a copy of your own: ${unfinished('clone')}`,
  });
}

/** Whether a change of this setting may change the files or the published state. */
export function affectsDelivery(name: SettingName, { arrivals }: Repository): boolean {
  if (['receive.tag', 'receive.conflicts', 'receive.localEdits', 'links.outside'].includes(name))
    return true;
  return arrivals.isPublishing && (name === 'publish.link' || name === 'hooks.check');
}

/** Returns the link's absolute path. `root` is null if the copy's folder isn't known yet. */
export function checkedLinkPath({ cwd }: Context, given: string, root: string | null): string {
  if (!SYSTEM.files.replacesOpenFiles) {
    throw new WnError('usage', 'this system can’t replace a link in one step', {
      safe: 'nothing was changed',
      hint: 'let the service read the copy’s own folder',
    });
  }
  const link = new PublishedLink(resolve(cwd, given));
  link.checkPlace();
  const real = join(realPathOf(dirname(link.path)), basename(link.path));
  const isInside = (folder: string, path: string): boolean => pathInside(folder, path) !== null;
  const top = root === null ? null : realPathOf(root);
  if (top !== null && (isInside(top, real) || isInside(link.path, root ?? ''))) {
    throw new WnError('usage', `${link.path} and the workspace must not contain each other`, {
      hint: say`the link wasn’t set; name a path outside of the workspace: ${wn('config', ['publish.link', 'PATH'])}`,
    });
  }
  return link.path;
}

/** Updates the files, publishes them and runs the hook. */
export async function deliverNow(context: Context, repository: Repository): Promise<Delivery> {
  await repository.flush();
  await fetchTaggedBlobs(context, repository);
  const { unwritten } = await repository.work.updateFiles();
  const failure = await repository.arrivals.settle().catch(rethrowIfBug);
  await tryAnnounce(context, repository);
  if (isRunner(repository.replica) && repository.own.followed.name !== null)
    await notice(context, runnerIsNoServer(repository));
  // The report remembers the releases that this copy took, also before its next sync.
  await ownDelivery(repository);
  await reportStoreOf(repository.replica).saved();
  return { unwritten, failure };
}
