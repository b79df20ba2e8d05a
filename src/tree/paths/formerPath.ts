/**
 * Finds worknodes by a path that they had before they, or a folder above them, were renamed. A
 * deleted worknode keeps its last path (`lastPath.ts`), so it isn't covered here.
 */
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Placement } from '../../crdt/tree.js';
import { liveOpsExceptText, type NodeRecord } from '../../repo/fold/api.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import { splitPath } from './names.js';

/** The time during which a worknode had one parent and name, from one stamp to the next. */
interface PlacementInterval {
  readonly node: NodeId;
  readonly since: Stamp;
  readonly until: Stamp;
}

/** Sort before and after every stamp, since stamps are hex digits. */
const [FIRST, LAST] = ['', '~'];

/** The first query reads the whole tree, and the operations on every worknode that was moved. */
export class FormerPaths {
  /** By parent and name. */
  private stays: ReadonlyMap<string, readonly PlacementInterval[]> | null = null;

  constructor(private readonly replica: ReplicaState) {}

  /** Worknodes that had this path below a folder; the last to leave it comes last. */
  at(path: string, folder: NodeId = this.replica.root): readonly NodeId[] {
    return [...new Set(this.intervalsAt(path, folder).map(({ node }) => node))];
  }

  /** Worknodes that had this path at some time between two stamps; the first to leave it comes first. */
  between(path: string, from: Stamp, to: Stamp): readonly NodeId[] {
    return this.intervalsAt(path, this.replica.root)
      .filter(({ since, until }) => since < to && until > from)
      .map(({ node }) => node);
  }

  private intervalsAt(path: string, folder: NodeId): readonly PlacementInterval[] {
    this.stays ??= placementIntervals(this.replica);
    let there: readonly PlacementInterval[] = [{ node: folder, since: FIRST, until: LAST }];
    for (const name of splitPath(path)) {
      there = there.flatMap((above) =>
        (this.stays?.get(placeOf(above.node, name)) ?? []).flatMap((stay) => overlap(above, stay)),
      );
    }
    return [...there].sort((a, b) => (a.until < b.until ? -1 : 1));
  }
}

function placementIntervals(
  replica: ReplicaState,
): ReadonlyMap<string, readonly PlacementInterval[]> {
  const stays = [...replica.index.records()].flatMap(([node, record]) => {
    const placements = placementsOf(replica, node, record);
    return placements.map(({ parent, name, at: since }, index) => {
      const until = placements[index + 1]?.at ?? LAST;
      return { node, since, until, place: placeOf(parent, name) };
    });
  });
  return Map.groupBy(stays, ({ place }) => place);
}

function placeOf(parent: NodeId, name: string): string {
  return `${parent}/${name}`;
}

/** The placements of a worknode, oldest first. */
export function placementsOf(
  replica: ReplicaState,
  node: NodeId,
  { created, placed }: NodeRecord,
): readonly Placement[] {
  if (created === null) return [];
  if (placed === null || placed.at === created.at) return [created];
  const moves = [...liveOpsExceptText(replica, node)].flatMap(({ op, at }) =>
    op.op === 'place' ? [{ parent: op.parent, name: op.name, at }] : [],
  );
  return [created, ...moves];
}

/** The part of an interval during which the parent folder was at the wanted path, too. */
function overlap(
  folder: PlacementInterval,
  { node, since, until }: PlacementInterval,
): readonly PlacementInterval[] {
  const from = since > folder.since ? since : folder.since;
  const to = until < folder.until ? until : folder.until;
  return from < to ? [{ node, since: from, until: to }] : [];
}
