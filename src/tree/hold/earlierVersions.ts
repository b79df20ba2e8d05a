/**
 * A new copy has no version of a held file to keep. So it gets what a copy would have kept that synced
 * just before the conflict: the held files as they were before the commit that opened it.
 */
import { stampTime, type Hlc } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import { frontierAtTime, includes, withoutHalfChanges } from '../../repo/history/api.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { stateAtMomentSync, type StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { hasConflict } from '../conflicts/conflicts.js';
import { sidesOfConflict } from '../conflicts/conflictSides.js';
import { lateConflicts } from '../conflicts/lateWork.js';
import { isProgramFile } from '../text/programContent.js';
import { replicaShowing } from '../follow/followedTag.js';
import { NOTHING_HELD } from '../write/held.js';
import { materialise } from '../write/materialise.js';
import { statIfReadable } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { isUpToDate } from '../write/upToDate.js';
import { filesOfState, nodesOfChange, nodesToHold, type Dispute } from './disputes.js';

/** Only adds missing files. Returns their number. Call it under the writer lock. */
export async function writeEarlierVersions(
  input: WritePlanInput,
  disputes: readonly Dispute[],
): Promise<number> {
  const { replica } = input;
  // Commits that this update has made must be in the log before the past is folded.
  await replica.flush(null);
  const oldestFirst = disputes
    .map((dispute) => ({ dispute, time: lastTimeBefore(replica, dispute) }))
    .sort((a, b) => Number(a.time - b.time));
  const ofOlderDisputes = new Set<NodeId>();
  let written = 0;
  for (const { dispute, time } of oldestFirst) {
    const earlier = stateAtTime(replica, time);
    const nodes = nodesOfDispute(replica, dispute, earlier).filter((n) => !ofOlderDisputes.has(n));
    for (const node of nodes) ofOlderDisputes.add(node);
    written += await addMissing({ ...input, replica: replicaShowing(replica, earlier) }, nodes);
  }
  return written;
}

/** The time from which both sides of a conflict existed. */
function openingTime(replica: Replica, { conflicts }: Dispute): Hlc {
  const openings = conflicts.flatMap((conflict) => {
    const { shown, hidden } = sidesOfConflict(replica, conflict);
    const firsts = [shown, hidden].flatMap((side) => side.toSorted().slice(0, 1));
    return firsts.sort().slice(-1);
  });
  return openings.length === 0 ? 1n : stampTime(openings.sort()[0]!);
}

/**
 * The last time at which none of the dispute's code and settings had a conflict. That may be before
 * `openingTime`: a conflict names only the last edit of each side, and others may have ended since.
 */
function lastTimeBefore(replica: Replica, dispute: Dispute): Hlc {
  let time = openingTime(replica, dispute) - 1n;
  for (;;) {
    const earlier = stateAtTime(replica, time);
    const then = replicaShowing(replica, earlier);
    // An earlier state still lists today's late work.
    const conflicted = nodesOfDispute(replica, dispute, earlier).filter(
      (node) =>
        hasConflict(then, node) &&
        isProgramFile(replica, node) &&
        lateConflicts(replica, [node]).length === 0,
    );
    const lastChange = conflicted
      .flatMap((node) => [...liveOpLocationsOnNode(replica, node)])
      .flatMap(({ ref }) => (includes(earlier.frontier, ref) ? replica.history.stampOf(ref) : []))
      .sort()
      .at(-1);
    if (lastChange === undefined) return time;
    time = stampTime(lastChange) - 1n;
  }
}

function stateAtTime(replica: Replica, time: Hlc): StateAtMoment {
  const frontier = withoutHalfChanges(replica.history, frontierAtTime(replica.history, time));
  return stateAtMomentSync(replica, { frontier, time, strong: null });
}

/** Includes the other files of the side that came first, which a copy of that time had already. */
function nodesOfDispute(replica: Replica, dispute: Dispute, earlier: StateAtMoment): NodeId[] {
  const held = nodesToHold(replica, [dispute], filesOfState(replica, earlier));
  const changed = dispute.commits.flatMap((ref) => [...nodesOfChange(replica, ref)]);
  return [...new Set([...held.keys(), ...changed])];
}

/**
 * `input` shows the earlier state. Writes nothing if the folder has one of `nodes` in another version,
 * because the added files wouldn't fit that version.
 */
async function addMissing(input: WritePlanInput, nodes: readonly NodeId[]): Promise<number> {
  const { replica, state, dir } = input;
  const omitted = new OmittedFolders(replica);
  const missing = new Set<NodeId>();
  for (const node of nodes) {
    const [known, entry] = [state.entryOf(node), replica.view.entryOf(node)];
    if (known !== undefined) {
      if (known.path !== entry?.path || !isUpToDate(replica, known)) return 0;
    } else if (entry !== null && !omitted.has(entry) && statIfReadable(dir, entry.path) === null)
      missing.add(node);
  }
  missing.delete(replica.root);
  if (missing.size === 0) return 0;
  // The loop also visits the folders that it adds.
  for (const node of missing) {
    const folder = replica.view.record(node).placed?.parent ?? replica.root;
    if (folder !== replica.root && state.pathOf(folder) === null) missing.add(folder);
  }
  // The marks bring the newest versions once the conflict is decided.
  for (const node of missing) replica.markOutdated(node);
  await replica.flush(null);
  const others = new Set(replica.dirtyNodes().filter((node) => !missing.has(node)));
  return (await materialise({ ...input, isExact: true }, { ...NOTHING_HELD, nodes: others }))
    .written;
}
