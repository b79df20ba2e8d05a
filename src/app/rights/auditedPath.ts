/** Finds the worknodes that a path meant in a period, also if they have moved or gone since. */
import type { RightName } from '../../caps/acts.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { hlcFromMs, hlcMs, stamp, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { frontierAtTime } from '../../repo/history/api.js';
import { stateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { View } from '../../repo/view.js';
import { FormerPaths, placementsOf } from '../../tree/paths/formerPath.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { foldersAbove } from '../../node/disk/paths.js';

/** Both ends belong to the period. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface AuditedPath {
  /**
   * `there`: something was at the path in the period. `otherPath` says where it is now, if elsewhere.
   * `elsewhere`: what has the path now, or had it last, was at `otherPath` then.
   * `nothing`: neither existed, so the question is who could create it.
   */
  readonly found: 'there' | 'elsewhere' | 'nothing';
  readonly otherPath?: string;
  /** With all that was inside a folder. */
  readonly nodes: readonly NodeId[];
  readonly acts: readonly RightName[];
  readonly creationChains: readonly (readonly NodeId[])[];
  /** A right that is limited to one of these worknodes covers at least a part of the path. */
  readonly scopes: ReadonlySet<NodeId>;
}

/** Throws `not_found` if nothing ever had the path. */
export async function findAuditedPath(
  replica: Replica,
  path: string,
  period: Period,
): Promise<AuditedPath> {
  const { view } = replica;
  const [start, end] = [await viewAt(replica, period.fromMs), await viewAt(replica, period.toMs)];
  const nodesAt = (at: string): readonly NodeId[] =>
    at === '' ? [view.root] : [start, end].flatMap((then) => then.entry(at)?.united ?? []);
  const existed = (node: NodeId): boolean =>
    start.record(node).shown ||
    end.record(node).shown ||
    isWithin(view.record(node).created?.at, period);
  const former = new FormerPaths(replica);
  const between = [stampAt(period.fromMs), stampAt(period.toMs + 1)] as const;
  const there = [
    ...new Set([...nodesAt(path), ...former.between(path, ...between).filter(existed)]),
  ];
  const answer = (found: AuditedPath['found'], tops: readonly NodeId[], otherPath: string) => {
    const nodes = withContents(replica, tops, [start, end], period);
    const isFolder = tops.some((node) => view.typeOf(node) === 'folder');
    const acts: readonly RightName[] = isFolder
      ? ['write', 'create', 'delete']
      : ['write', 'delete'];
    return {
      found,
      ...(otherPath !== path && { otherPath }),
      nodes,
      acts,
      ...chainsOf(replica, nodes),
    };
  };
  if (there.length > 0)
    return answer('there', there, path === '' ? path : lastKnownPath(view, there[0]!));
  const latest = view.entry(path)?.node ?? former.at(path).at(-1);
  if (latest === undefined) {
    throw new WnError('not_found', `nothing is or was at ${path} in this workspace`, {
      hint: say`to see who could create it, name its folder; for deleted files, see ${wn('list', { deleted: true })}`,
    });
  }
  if (existed(latest)) return answer('elsewhere', [latest], lastKnownPath(end, latest));
  const above = ['', ...foldersAbove(path)].reverse();
  const folders = above
    .map((at) => nodesAt(at).filter((node) => view.typeOf(node) === 'folder'))
    .find((nodes) => nodes.length > 0);
  return { found: 'nothing', nodes: [], acts: ['create'], ...chainsOf(replica, folders ?? []) };
}

async function viewAt(replica: Replica, ms: number): Promise<View> {
  const time = hlcFromMs(ms + 1) - 1n;
  const frontier = frontierAtTime(replica.history, time);
  return (await stateAtMoment(replica, { frontier, time, strong: null })).view;
}

/** Adds what was in these folders at either end of the period, or came into them in between. */
function withContents(
  replica: Replica,
  tops: readonly NodeId[],
  views: readonly View[],
  period: Period,
): readonly NodeId[] {
  const { view, index } = replica;
  const inside = new Set(tops);
  const isInside = (node: NodeId): boolean =>
    views.some((then) => {
      const { shown, placed } = then.record(node);
      return shown && placed !== null && inside.has(placed.parent);
    }) ||
    placementsOf(replica, node, view.record(node)).some(
      ({ parent, at }) => inside.has(parent) && isWithin(at, period),
    );
  const ever = [...index.nodesEverBelow(tops, (node) => view.typeOf(node) === 'folder')];
  // A moved worknode may be listed before the folder that it was in.
  for (let before = 0; inside.size > before;) {
    before = inside.size;
    for (const node of ever) if (!inside.has(node) && isInside(node)) inside.add(node);
  }
  return [...inside];
}

function chainsOf(
  { authority }: Replica,
  nodes: readonly NodeId[],
): Pick<AuditedPath, 'creationChains' | 'scopes'> {
  const creationChains = nodes
    .map((node) => authority.creationChainOf(node))
    .filter((chain) => chain !== null);
  return { creationChains, scopes: new Set(creationChains.flat()) };
}

function isWithin(at: Stamp | undefined, { fromMs, toMs }: Period): boolean {
  const ms = at === undefined ? -1 : hlcMs(stampTime(at));
  return ms >= fromMs && ms <= toMs;
}

function stampAt(ms: number): Stamp {
  return stamp(hlcFromMs(ms), '0'.repeat(32));
}
