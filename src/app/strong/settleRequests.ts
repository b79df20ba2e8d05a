/**
 * Lets a sync settle the requests that interrupted commands have left. It sends none of them again:
 * only the user may ask again for a change that the group hasn't made.
 */
import { PENDING_REQUESTS_FOLDER } from '../../consensus/limits.js';
import { failedExpectation } from '../../consensus/strong/expectations.js';
import { decodeRequest, requestId } from '../../consensus/strong/request.js';
import type { Action, Request } from '../../consensus/strong/types.js';
import { utf8 } from '../../core/bytes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Replica } from '../../repo/replica.js';
import { joinPath } from '../../tree/paths/names.js';
import { storedPendingCommits } from '../../tree/race/pendingCommits.js';
import { ConsensusClient } from '../group/client.js';
import {
  isSettledBySync,
  needsMessageCommit,
  pendingRequestPath,
  pendingRequests,
  SETTLED_REQUESTS_FOLDER,
  settledRequestPath,
  storedRequests,
  wasForLostGroup,
  type PendingRequest,
} from '../group/pendingRequests.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { commitMessageOfEntry } from './strongMessage.js';
import { endPendingCommit } from './whilePending.js';
import { commitMovesOfAccepted } from './renamedFiles.js';

/** For this long, `wn commit --resume` still reports the outcome of a settled request. */
const OUTCOME_KEPT_MS = 24 * 3_600_000;
/** Short, so that a sync without a network still ends soon. */
const ANSWER_WAIT_MS = 3_000;

/** Names each request even under cron, since `wn status` no longer will. After a failure, the next sync tries again. */
export async function settleRequestsAfterExchange(
  context: Context,
  repository: Repository,
): Promise<void> {
  if (!(await hasRequests(repository.replica.ports.storage))) return;
  const group = new ConsensusClient(context, repository);
  await fetchAnswers(group).catch(rethrowIfBug);
  const notes = await settleRequests(group).catch(rethrowIfBug);
  for (const note of notes instanceof WnError ? [] : notes) await warnEvenIfQuiet(context, note);
}

/** A command may have been killed while it ran the only voter, whose last decision no exchange brings. */
async function fetchAnswers(group: ConsensusClient): Promise<void> {
  const open = await pendingRequests(group.repository.replica.ports.storage);
  const ledger = await group.ledger();
  if (open.every(({ signed }) => ledger.answered(signed) !== null)) return;
  await group.refresh(ANSWER_WAIT_MS);
  await group.updateFiles();
}

export async function hasRequests(storage: Storage): Promise<boolean> {
  const folders = [PENDING_REQUESTS_FOLDER, SETTLED_REQUESTS_FOLDER];
  return (await Promise.all(folders.map((folder) => storage.list(folder)))).flat().length > 0;
}

/** Returns a note for each request that it has settled. */
export async function settleRequests(group: ConsensusClient): Promise<readonly UserText[]> {
  const { storage, clock } = group.repository.replica.ports;
  const notes: UserText[] = [];
  for (const stored of await storedRequests(storage)) {
    if (isSettledBySync(storage, stored)) continue;
    const note = await settle(group, stored);
    if (note === null) continue;
    const path = settledRequestPath(requestId(stored.signed.bytes));
    if (await storage.create(path, utf8(String(clock.wallMs())))) notes.push(note);
  }
  for (const path of await storage.list(SETTLED_REQUESTS_FOLDER)) {
    const settledMs = Number(Buffer.from(storage.readSync(path) ?? []).toString());
    if (clock.wallMs() - settledMs < OUTCOME_KEPT_MS) continue;
    await storage.remove(pendingRequestPath(path.slice(SETTLED_REQUESTS_FOLDER.length + 1)));
    await storage.remove(path);
  }
  return notes;
}

/** Does what the request's command had left to do, and returns the note. Null while the request is open. */
async function settle(group: ConsensusClient, stored: PendingRequest): Promise<UserText | null> {
  const { replica } = group.repository;
  const { signed, purpose, message, pendingId, isAfterCommit } = stored;
  const request = decodeRequest(signed.bytes);
  const ledger = await group.ledger();
  // A damaged ledger may have lost the answer. A voter's ledger may have one that the view lacks.
  if (ledger.state.index !== replica.strong.index) return null;
  const answer = ledger.answered(signed);
  const hasFailed = failedExpectation(ledger.state.nodes, request.expects) !== null;
  const paths = firstFew([...new Set(request.actions.flatMap((one) => pathsOf(replica, one)))]);
  const name = `the interrupted ${purpose === 'claim' ? 'claim' : 'strong commit'}${paths && ` of ${paths}`}`;
  if (answer?.outcome.outcome === 'accepted') {
    await group.updateFiles();
    if (pendingId !== undefined) {
      await commitMovesOfAccepted(group, pendingId, message);
      await endPendingCommit(group, pendingId);
    }
    if (needsMessageCommit(stored)) await commitMessageOfEntry(group, message, answer.index);
    return say`the group has accepted ${name}; for its result: ${wn('commit', { resume: true })}`;
  }
  const effect = isAfterCommit === true ? 'its fields weren’t written' : 'it changed nothing';
  if (answer !== null) return `the group has refused ${name}, so ${effect}`;
  if (await wasForLostGroup(group, signed))
    return `the group was recovered before it decided on ${name}, so ${effect}`;
  if (hasFailed || (await wasRepeatedHere(replica, stored, request)))
    return `a later change has replaced ${name}, so ${effect}`;
  return null;
}

/**
 * Finds the repeats that no expectation shows: a later claim, or an ordinary commit that has taken the
 * files of the request's pending commit.
 */
async function wasRepeatedHere(
  replica: Replica,
  { purpose, pendingId }: PendingRequest,
  { actions, hlc }: Request,
): Promise<boolean> {
  const { device, history, index, strong, view, ports } = replica;
  const paths = actions.flatMap((one) => pathsOf(replica, one));
  const nodes = paths.flatMap((path) => view.entry(path)?.node ?? []);
  if (purpose === 'claim') {
    const after = strong.history.indexAtTime(hlc);
    const wasClaimed = (node: NodeId): boolean =>
      [...strong.history.changesOf(node, Infinity, after)].some(
        (change) =>
          change.author === device &&
          change.hlc > hlc &&
          change.effects.some(({ effect }) => effect === 'claimed'),
      );
    return after !== Infinity && nodes.some(wasClaimed);
  }
  if (pendingId === undefined) return false;
  if ((await storedPendingCommits(ports.storage)).some(({ id }) => id === pendingId)) return false;
  return nodes.some((node) => {
    for (const { time, log } of index.newestOpRefs(node)) {
      if (time <= hlc) break;
      if (history.log(history.logOfNumber(log))?.dev === device) return true;
    }
    return false;
  });
}

/** None for a placeholder, or a deleted file. */
function pathsOf({ view }: Replica, action: Action): readonly string[] {
  if (action.action === 'create') {
    const folder = view.pathOf(action.parent);
    return folder === null ? [] : [joinPath(folder, action.name)];
  }
  const nodes = 'nodes' in action ? action.nodes : 'node' in action ? [action.node] : [];
  return nodes.flatMap((node) => view.pathOf(node) ?? []);
}
