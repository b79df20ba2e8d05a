/**
 * Records and sends the message of a strong commit. The strong log has no messages, so an ordinary
 * commit holds it. That commit names the decision's entry, and so can't go with the request.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import { isDeviceRefused } from '../../core/retry.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import type { OpSink } from '../../repo/draft.js';
import type { StrongCommitInfo, WorkCopy } from '../../tree/commit/workCopy.js';
import type { ConsensusClient } from '../group/client.js';
import { voterRemotes } from '../group/contacts.js';
import {
  needsMessageCommit,
  pendingRequestPath,
  type StrongCommitMessage,
} from '../group/pendingRequests.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { notice } from '../workspace/context.js';

/**
 * The new commit's past also records what the author had seen, for earlier versions of wn, which know
 * no marks. So if the write overrules others, the commit is made even without a message.
 *
 * Until then only the stored request has the message, so this removes the request afterwards.
 */
export async function recordStrongCommitMessage(
  group: ConsensusClient,
  stored: StrongCommitMessage,
  { index, request }: StrongCommitInfo,
): Promise<void> {
  if (!needsMessageCommit(stored)) return;
  const { message } = stored;
  const commit = await commitMessageOfEntry(group, message, index);
  await group.repository.replica.ports.storage.remove(pendingRequestPath(request));
  if (commit !== null && message !== null) await sendToDecider(group, commit);
}

/** Null if a sync has made that commit already, or a command that was killed afterwards. */
export function commitMessageOfEntry(
  group: ConsensusClient,
  message: string | null,
  index: number,
): Promise<Commit | null> {
  const { own, replica } = group.repository;
  return group.write(() =>
    commitAfterDecision(own, message, (draft) => {
      if (replica.strong.history.messageCommit(index) === null) draft.add({ op: 'seen', index });
    }),
  );
}

/** Null if this device can't commit now. */
export async function commitAfterDecision(
  work: WorkCopy,
  message: string | null,
  fill: (draft: OpSink) => void,
): Promise<Commit | null> {
  try {
    return (await work.change(message, fill, { skipsCheck: true })).commit;
  } catch (error) {
    // The group has already accepted the strong commit, so a refusal here must not fail the
    // command. This commit can fail while the log waits for its time, or because this device's
    // right has ended.
    if (!isDeviceRefused(error)) throw error;
    return null;
  }
}

/** Others have the decision at once, and the copy of a CI job may never sync again. */
export async function sendToDecider(
  group: ConsensusClient,
  { log, header }: Commit,
  unsent = 'its message isn’t',
): Promise<void> {
  const commits = new Map([[log, header.seq]]);
  const deciders = await decidersElsewhere(group);
  for (const remote of deciders) {
    const delivery = group.route.carrier.deliver(remote, commits, STRONG_TIMEOUT_MS);
    if ((await delivery.catch(rethrowIfBug)) === undefined) return;
  }
  if (deciders.length > 0)
    await notice(group.context, say`the change is decided, but ${unsent} sent yet: ${wn('sync')}`);
}

/** None if this copy decides alone: then a sync takes the decision and the message together. */
async function decidersElsewhere(group: ConsensusClient): Promise<readonly Remote[]> {
  const { repository, route } = group;
  // A guest has no connections. Its host syncs for it.
  if (repository.hostDecider !== null) return [];
  const asked = decidingRemoteOf(repository) ?? route.remote.lastDecider;
  if (asked) return [asked];
  return voterRemotes(repository, (await route.copy.open()).state.configuration);
}
