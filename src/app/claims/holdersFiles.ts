/**
 * Keeps a claim's command from starting on other files than the last holder's. `earlierWork.ts` has
 * brought that holder's commits, but a merge may have mixed them with what a killed run left here.
 */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { listConflicts } from '../../tree/conflicts/conflicts.js';
import { conflictsInProgramFiles } from '../../tree/conflicts/programConflicts.js';
import { unwrittenPaths } from '../../tree/write/upToDate.js';
import type { ConsensusClient } from '../group/client.js';
import { claimOn } from '../group/requests/claimsHere.js';
import { openConflictsText } from '../results/openConflicts.js';
import { warnEvenIfQuiet } from '../workspace/context.js';
import { conflictsOfClaim } from './claimConflicts.js';
import {
  COMMAND_NOT_RUN,
  hiddenWorkError,
  hidingConflictError,
  HOLDERS_WORK,
} from './hiddenWork.js';
import { HoldersWork } from './holdersWork.js';
import { skipTask } from './skippedTasks.js';

/**
 * Throws `conflict` or `failed`. An uncommitted edit is an obstacle only if a holder has changed that
 * file elsewhere since this copy's last command. Warns of conflicts that are no obstacle.
 */
export async function checkHoldersFiles(
  group: ConsensusClient,
  node: NodeId,
  uncommitted: readonly string[],
): Promise<void> {
  const { context, repository } = group;
  const { replica } = repository;
  const lastRun = replica.note(`last run ${node}`);
  const fault = await findFault(group, node, lastRun.number() ?? 0, uncommitted);
  if (fault !== null) {
    // Otherwise a loop over `--next` would meet the same task again and again.
    await skipTask(repository, node);
    throw fault;
  }
  await group.write(() => Promise.resolve(lastRun.write(claimOn(replica, node)?.entry ?? 0)));
  const open = conflictsInProgramFiles(replica).map(({ path }) => path);
  if (open.length > 0)
    await warnEvenIfQuiet(context, say`wn: ${openConflictsText(repository, open)}`);
}

async function findFault(
  group: ConsensusClient,
  claimed: NodeId,
  lastRun: number,
  uncommitted: readonly string[],
): Promise<WnError | null> {
  const { replica, work } = group.repository;
  const state = await work.treeState();
  const conflicts = listConflicts(replica);
  const unwritten = unwrittenPaths(replica, state, work.dir).filter((at) => state.entries.has(at));
  if (uncommitted.length + conflicts.length + unwritten.length === 0) return null;
  const ledger = await group.ledger();
  const holders = new HoldersWork(replica, ledger, claimed, lastRun);
  const isOthersWork = (path: string): boolean => {
    const node = (state.entries.get(path) ?? replica.view.entry(path))?.node;
    return node !== undefined && holders.hasChangedElsewhere(node, path);
  };
  const edited = uncommitted.filter(isOthersWork);
  if (edited.length > 0) return hiddenWorkError(group.repository, edited, COMMAND_NOT_RUN);
  const { hiding } = conflictsOfClaim(replica, ledger, claimed, lastRun);
  if (hiding !== null) return hidingConflictError(group.repository, hiding, COMMAND_NOT_RUN);
  const behind = unwritten.find(isOthersWork);
  if (behind === undefined) return null;
  const awaited = work.heldFiles(state).conflictAt(behind);
  if (awaited !== undefined) return hidingConflictError(group.repository, awaited, COMMAND_NOT_RUN);
  return new WnError('failed', `${behind} doesn’t show ${HOLDERS_WORK} yet`, {
    hint: say`${COMMAND_NOT_RUN}; ${wn('status')} says why; fix that, then claim again`,
  });
}
