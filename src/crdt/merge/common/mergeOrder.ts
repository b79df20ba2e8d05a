/**
 * Merges the order of rows, columns or blocks. An item that one side moved gets that side's
 * position, and the later move counts if both moved it. A new item follows the item before it.
 */
import { pushTo } from '../../../core/collections.js';
import { commonSubsequencePairs } from './bestPairs.js';
import type { ThreeWay } from './merged.js';

/**
 * The versions list only items that the result has, each at most once. `isJoined` says whether an
 * item continues the list or paragraph above it, rather than beginning another after a blank line.
 */
export function mergeOrder<Item>(
  { base, earlier, later }: ThreeWay<readonly Item[]>,
  isJoined: (item: Item) => boolean = () => true,
): readonly Item[] {
  const known = new Set(base);
  const old = mergeMoves({
    base,
    earlier: earlier.filter((item) => known.has(item)),
    later: later.filter((item) => known.has(item)),
  });
  const inLater = new Set(later);
  const isOld = (item: Item): boolean => known.has(item);
  const ofEarlier = runsAfter(earlier, isOld, (item) => !inLater.has(item));
  const ofLater = runsAfter(later, isOld, () => true);
  keepAtEnd(ofEarlier, earlier.filter(isOld), old, isJoined);
  keepAtEnd(ofLater, later.filter(isOld), old, isJoined);
  return [null, ...old].flatMap((item) => {
    const [one, other] = [ofEarlier.get(item) ?? [], ofLater.get(item) ?? []];
    // The later side's items come first, unless they would separate the others from their list.
    const isFirst = one.length > 0 && other.length > 0 && isJoined(one[0]!) && !isJoined(other[0]!);
    return [
      ...(item === null ? [] : [item]),
      ...(isFirst ? one : other),
      ...(isFirst ? other : one),
    ];
  });
}

/** The items of both lists that a side has moved past others. */
function movedItems<Item>(base: readonly Item[], side: readonly Item[]): ReadonlySet<Item> {
  const positions = new Map(base.map((item, at) => [item, at]));
  const shared = side.filter((item) => positions.has(item));
  const order = Int32Array.from(shared, (item) => positions.get(item)!);
  const moved = new Set(shared);
  for (const [, at] of commonSubsequencePairs(order.toSorted(), order)) moved.delete(shared[at]!);
  return moved;
}

function mergeMoves<Item>({ base, earlier, later }: ThreeWay<readonly Item[]>): readonly Item[] {
  const [byEarlier, byLater] = [movedItems(base, earlier), movedItems(base, later)];
  const inLater = new Set(later);
  const isPlaced = (item: Item): boolean =>
    !inLater.has(item) || (byEarlier.has(item) && !byLater.has(item));
  const runs = runsAfter(earlier, (item) => !isPlaced(item) && !byLater.has(item), isPlaced);
  return [
    ...(runs.get(null) ?? []),
    ...later.flatMap((item) => (isPlaced(item) ? [] : [item, ...(runs.get(item) ?? [])])),
  ];
}

type Runs<Item> = Map<Item | null, Item[]>;

/** Groups the items that `isWanted` accepts by the anchor before them; null before the first. */
function runsAfter<Item>(
  items: readonly Item[],
  isAnchor: (item: Item) => boolean,
  isWanted: (item: Item) => boolean,
): Runs<Item> {
  const runs: Runs<Item> = new Map();
  let anchor: Item | null = null;
  for (const item of items) {
    if (isAnchor(item)) anchor = item;
    else if (isWanted(item)) pushTo(runs, anchor, item);
  }
  return runs;
}

/**
 * Items that were appended to a list stay at its end if the other side has sorted it, above what
 * follows the list in both orders, such as a row of totals.
 */
function keepAtEnd<Item>(
  runs: Runs<Item>,
  own: readonly Item[],
  order: readonly Item[],
  isJoined: (item: Item) => boolean,
): void {
  let below = 0;
  while (below < own.length && own.at(-1 - below) === order.at(-1 - below)) below += 1;
  const last = own.at(-1 - below);
  const appended = last === undefined ? undefined : runs.get(last);
  if (last === undefined || appended === undefined) return;
  const isInList = (item: Item): boolean => isJoined(item) || !isJoined(appended[0]!);
  let end = order.indexOf(last);
  while (end + 1 < order.length - below && isInList(order[end + 1]!)) end += 1;
  runs.delete(last);
  runs.set(order[end]!, [...(runs.get(order[end]!) ?? []), ...appended]);
}
