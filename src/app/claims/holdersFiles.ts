/**
 * Keeps a claim's command from starting on other files than the last holder's. `earlierWork.ts` has
 * brought that holder's commits, but a merge may have mixed them with what a killed run left here.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import { WnError } from '../../core/errors.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import type { Replica } from '../../repo/replica.js';
import { listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { unwrittenPaths } from '../../tree/write/upToDate.js';
import type { ConsensusClient } from '../group/client.js';
import { hasExpired } from '../group/events.js';
import { claimOn } from '../group/requests/claimsHere.js';
import { skipTask } from './skippedTasks.js';

/** An earlier claim. The times are by its owner's clock, as are those of its commits. */
interface Hold {
  /** The entries that began and ended it. */
  readonly entry: number;
  readonly end: number;
  readonly owner: DeviceId;
  readonly from: Hlc;
  /** Null if the owner didn't release the claim, and so may have committed its work later. */
  readonly to: Hlc | null;
}

const CONTENT_CONFLICTS: readonly Conflict['kind'][] = [
  'text',
  'field',
  'type',
  'body',
  'delete',
  'late',
];

/**
 * Throws `conflict` or `failed`. What this copy's own last command has left is no obstacle, as long
 * as nobody else has held the claim since: those are the last holder's files.
 */
export async function checkHoldersFiles(
  group: ConsensusClient,
  node: NodeId,
  uncommitted: readonly string[],
): Promise<void> {
  const { repository } = group;
  const { replica } = repository;
  const lastRun = replica.note(`last run ${node}`);
  const fault = await findFault(group, node, lastRun.number() ?? 0, uncommitted);
  if (fault === null)
    return group.write(() => Promise.resolve(lastRun.write(claimOn(replica, node)?.entry ?? 0)));
  // Otherwise a loop over `--next` would meet the same task again and again.
  await skipTask(repository, node);
  throw fault;
}

async function findFault(
  group: ConsensusClient,
  claimed: NodeId,
  lastRun: number,
  uncommitted: readonly string[],
): Promise<WnError | null> {
  const { replica, work } = group.repository;
  const state = await work.treeState();
  const conflicts = listConflicts(replica).filter(({ kind }) => CONTENT_CONFLICTS.includes(kind));
  const unwritten = unwrittenPaths(replica, state, work.dir).filter((at) => state.entries.has(at));
  if (uncommitted.length + conflicts.length + unwritten.length === 0) return null;
  const holds = holdsFrom(await group.ledger(), claimed, lastRun);
  const later = holds.filter(({ entry }) => entry > lastRun);
  const nodeAt = (path: string): NodeId | undefined =>
    (state.entries.get(path) ?? replica.view.entry(path))?.node;
  const isOthersWork = (path: string): boolean => {
    const node = nodeAt(path);
    return node !== undefined && wasChangedUnder(replica, node, later, 'elsewhere');
  };
  const top = later.some(({ owner }) => owner !== replica.device) && replica.view.pathOf(claimed);
  const isClaimed = (path: string): boolean =>
    typeof top === 'string' && matchesPathFilter(path, [top]) && nodeAt(path) !== undefined;
  const edited = uncommitted.find((path) => isClaimed(path) || isOthersWork(path));
  if (edited !== undefined) {
    const path = pathAsShellArgument(edited);
    return new WnError('conflict', `your uncommitted change to ${edited} hides ${WORK}`, {
      hint: `the command wasn’t run; to drop that change: wn restore ${path}; to keep it: wn commit ${path}; then claim again`,
    });
  }
  const conflict = conflicts.find(({ node }) => wasChangedUnder(replica, node, holds, 'anywhere'));
  if (conflict !== undefined) {
    return new WnError('conflict', `a conflict in ${conflict.path} may hide ${WORK}`, {
      hint: `the command wasn’t run; resolve the conflict first: wn conflicts ${pathAsShellArgument(conflict.path)}`,
    });
  }
  const behind = unwritten.find(isOthersWork);
  if (behind === undefined) return null;
  return new WnError('failed', `${behind} doesn’t show ${WORK} yet`, {
    hint: 'the command wasn’t run; wn status says why; fix that, then claim again',
  });
}

const WORK = 'the work of an earlier holder';

/** The claims on a worknode that have ended, from the entry `first` on. */
function holdsFrom(ledger: Ledger, node: NodeId, first: number): readonly Hold[] {
  const ended: Hold[] = [];
  let open: Omit<Hold, 'end' | 'to'> | null = null;
  for (const { index: entry, author, hlc, outcome } of ledger.effects(Math.max(0, first - 1))) {
    for (const effect of effectsOf(outcome)) {
      if (effect.effect === 'claimed' && effect.node === node && effect.renewal === 0)
        open = { entry, owner: effect.owner, from: hlc ?? 0n };
      if (effect.effect !== 'ended' || effect.token !== open?.entry) continue;
      const isReleased = author === open.owner && !hasExpired(ledger, entry);
      ended.push({ ...open, end: entry, to: isReleased ? hlc : null });
    }
  }
  return ended;
}

/** Goes by the log, not the device, because two copies on one machine are one device. */
function wasChangedUnder(
  { view, index, history, author, device }: Replica,
  node: NodeId,
  holds: readonly Hold[],
  where: 'elsewhere' | 'anywhere',
): boolean {
  const isHeldBy = (writer: DeviceId | undefined, time: Hlc): boolean =>
    holds.some(({ owner, from, to }) => owner === writer && from <= time && time <= (to ?? time));
  const decided = [...(view.record(node).strong?.fields.values() ?? [])];
  const hasDecided = ({ owner, entry, end }: Hold): boolean =>
    decided.some((one) => one.author === owner && entry < one.index && one.index < end);
  if (holds.some((hold) => hold.owner !== device && hasDecided(hold))) return true;
  return index.opRefs(node).some(({ log: number, time }) => {
    const log = history.logOfNumber(number);
    if (where === 'elsewhere' && log === author.writingLog()) return false;
    return isHeldBy(history.log(log)?.dev, time);
  });
}
