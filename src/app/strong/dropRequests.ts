/** `wn commit --drop`: forgets stored requests that the group hasn't decided, and with paths pending commits. */
import { requestId } from '../../consensus/strong/request.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { ConsensusClient } from '../group/client.js';
import { pendingRequestPath, pendingRequests } from '../group/pendingRequests.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { findPendingCommits } from '../../tree/commit/pendingFiles.js';
import { strongChangesAmong } from '../../tree/conflicts/strongChanges.js';
import { foldersAboveAny, isAtOrBelow, matchesPathFilter } from '../../tree/paths/names.js';
import { movesAmong } from '../../tree/scan/renames.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import { listOpenCommits } from './openCommits.js';
import { endPendingCommit } from './whilePending.js';
import { waitingForOthers } from '../../tree/commit/heldEdits.js';

export interface DropResult {
  readonly dropped: number;
  /** False if the group couldn't say whether it has one of them. */
  readonly isConfirmed: boolean;
}

export interface DroppedCommits extends DropResult {
  readonly commits: readonly {
    readonly message: string | null;
    readonly files: readonly string[];
  }[];
  /** Those of the files that automatic commits will send. */
  readonly toSend: readonly string[];
}

/** Drops each whole pending commit with a file at these paths, and its requests. Throws `not_found`. */
export async function dropPendingCommits(
  group: ConsensusClient,
  under: readonly string[] | undefined,
  timeoutMs: number,
): Promise<DroppedCommits> {
  const { repository } = group;
  const { own, replica } = repository;
  // Imports what an earlier version has stored.
  await own.updateFiles();
  const { changes } = await own.status();
  const places = { replica, dir: own.dir, state: await own.treeState() };
  const isNamed = ({ path, from = path }: UncommittedChange): boolean =>
    matchesPathFilter(path, under) || matchesPathFilter(from, under);
  const found = (await findPendingCommits(places, () => changes)).filter(
    (one) =>
      one.changes.some(isNamed) ||
      one.commit.files.some(({ path }) => matchesPathFilter(path, under)),
  );
  const ids = new Set(found.map(({ commit }) => commit.id));
  const open = (await listOpenCommits(repository, changes)).filter(({ pending }) =>
    ids.has(pending.id),
  );
  if (ids.size === 0) {
    throw new WnError(
      'not_found',
      `no pending commit has ${firstFew((under ?? ['']).map((path) => path || '.'))}`,
      {
        safe: 'nothing was changed',
        hint: say`to see the pending commits: ${wn('status')}`,
      },
    );
  }
  const requests = await dropPendingRequests(group, timeoutMs, ids);
  for (const id of ids) await endPendingCommit(group, id);
  const { needStrong } = await strongChangesAmong(own, changes);
  const isChanged = new Set(changes.map(({ path }) => path));
  const moves = new Map(movesAmong(changes).map(({ path, from }) => [path, from]));
  const recorded = (path: string): string => moves.get(path) ?? path;
  const causes = needStrong.map((each) => ({ ...each, path: recorded(each.path) }));
  const held = new Set([
    ...causes.map(({ path }) => path),
    ...waitingForOthers(places, causes, [...isChanged].map(recorded)),
  ]);
  const waiting = new Set([...isChanged].filter((path) => held.has(recorded(path))));
  // The rename of a folder waits for each file in it.
  for (const folder of foldersAboveAny(waiting)) if (moves.has(folder)) waiting.add(folder);
  return {
    ...requests,
    commits: open.map(({ pending: { message }, files }) => ({ message, files })),
    toSend: [...new Set(open.flatMap(({ files }) => files))].filter(
      (path) => isChanged.has(path) && !isAtOrBelow(path, waiting),
    ),
  };
}

/** Drops all, or those of the pending commits. Throws `conflict` instead if the group has accepted one. */
export async function dropPendingRequests(
  group: ConsensusClient,
  timeoutMs: number,
  ofCommits?: ReadonlySet<string>,
): Promise<DropResult> {
  const { storage } = group.repository.replica.ports;
  const all = (await pendingRequests(storage)).filter(
    ({ pendingId = '' }) => ofCommits?.has(pendingId) !== false,
  );
  let [accepted, isConfirmed] = [0, true];
  for (const { signed } of all) {
    const answer = await group.answered(signed, timeoutMs).catch(rethrowIfBug);
    isConfirmed = !(answer instanceof WnError);
    if (answer instanceof WnError) break;
    if (answer?.outcome.outcome === 'accepted') accepted += 1;
  }
  if (accepted > 0) {
    throw new WnError('conflict', `the group has accepted ${countWithNoun(accepted, 'request')}`, {
      safe: 'nothing was dropped',
      hint: say`to finish: ${wn('commit', { resume: true })}`,
    });
  }
  for (const { signed } of all) await storage.remove(pendingRequestPath(requestId(signed.bytes)));
  return { dropped: all.length, isConfirmed };
}
