/** Warns before this copy forgets a remote that may have the last copy of something. Calls no remote. */
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { oldVersionsNotHere } from '../../repo/upkeep/api.js';
import { countWithNoun } from '../results/counted.js';
import {
  FETCH_OLD_VERSIONS,
  oldVersionsText,
  omittedContentsText,
} from '../results/oldVersions.js';
import { notice, type Context } from '../workspace/context.js';
import { freeRemoteName } from './learnedRemotes.js';
import { remoteStatuses } from './remotes.js';

export interface WithLastCopyWarning {
  /** Present if the former address may have the last copy of something. Says how to save it. */
  readonly warning?: UserText;
}

/** Runs `change`, which may remove the remote `name` or give it another address. */
export async function withLastCopyWarning<Result extends object>(
  context: Context,
  replica: Replica,
  name: string,
  change: () => Promise<Result>,
): Promise<Result & WithLastCopyWarning> {
  const before = (await remoteStatuses(replica)).find((remote) => remote.name === name);
  const result = await change();
  const { remotes } = replica.config;
  if (before === undefined || remotes.some(({ url }) => url === before.url)) return result;
  const lacking = await lackingHere(replica, before.behind);
  if (lacking.length === 0) return result;
  const again = freeRemoteName(remotes, name);
  const pull = wn('pull', [name], { 'old-versions': true });
  const fromOld = say`${wn('remote add', [again, before.url])} && ${FETCH_OLD_VERSIONS}`;
  // After a move or a rename, the old address is dead.
  const fetch =
    again === name
      ? fromOld
      : say`${pull}; only if the data has stayed at the old address: ${fromOld}`;
  const warning = say`this copy lacks ${lacking.join(', and ')}; unless another copy has all of that, keep the data of ${name}; to fetch from it: ${fetch}`;
  // A new address usually leads to the same data, and the next sync says if it doesn't.
  await (again === name ? warnOfLastCopy : notice)(context, warning);
  return { ...result, warning };
}

/** Ignores `--quiet`, because the user's next step may be to wipe that disk. */
export function warnOfLastCopy(context: Context, warning: UserText): Promise<void> {
  return notice({ ...context, quiet: false }, warning);
}

async function lackingHere(replica: Replica, commits: number): Promise<readonly string[]> {
  const { knownDamage, wanted } = replica;
  if (knownDamage.lacksData) return ['data that damage has destroyed'];
  const versions = await oldVersionsNotHere(replica);
  return [
    commits > 0 ? countWithNoun(commits, 'commit') : [],
    wanted.list(1).length > 0 ? 'the content of some files' : [],
    versions.length > 0 ? oldVersionsText(versions.length, versions) : [],
    (await omittedContentsText(replica)) ?? [],
  ].flat();
}
