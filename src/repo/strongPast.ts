/**
 * Computes the strong log's state at an earlier moment. The moment includes the entries before the
 * first one that was requested after its time. It also includes all entries that the commits of its
 * frontier declare as seen.
 */
import type { Hlc } from '../core/model/hlc.js';
import type { NodeId } from '../core/model/ids.js';
import type { StrongChange } from '../core/model/strong.js';
import { strongIndexSeenAt } from './fold/seen.js';
import { applyStrongChanges, type StrongNode } from './fold/strong.js';
import type { Frontier } from './history/frontier.js';
import type { ReplicaState } from './replicaState.js';

export interface Moment {
  readonly frontier: Frontier;
  /** The last time that is included. */
  readonly time: Hlc;
  /** The strong commit that names the moment. The strong log is included up to its entry. */
  readonly strong: { readonly index: number } | null;
}

/** Earlier states of the worknodes that the strong log has changed since. All others are as now. */
export type EarlierStrongState = ReadonlyMap<NodeId, StrongNode | null>;

export async function strongStateAtMoment(
  replica: ReplicaState,
  moment: Moment,
): Promise<EarlierStrongState> {
  const { genesis, strong, ports, tables, history } = replica;
  if (genesis === null || strong.index === 0) return new Map();
  const { changes } = await ports.strong(0, genesis);
  let index = moment.strong?.index ?? lastStrongIndexAtTime(changes, moment.time);
  for (const [log, seq] of moment.frontier) {
    index = Math.max(index, strongIndexSeenAt(tables, history, { log, seq }));
  }
  return strongStateAtIndex(changes, index);
}

/**
 * The index of the last entry such that it and all entries before it were requested by `time`; 0 if
 * there is none.
 */
export function lastStrongIndexAtTime(changes: readonly StrongChange[], time: Hlc): number {
  const later = changes.findIndex(({ hlc }) => hlc > time);
  return (later === -1 ? changes : changes.slice(0, later)).at(-1)?.index ?? 0;
}

export function strongStateAtIndex(
  changes: readonly StrongChange[],
  index: number,
): EarlierStrongState {
  const then = new Map<NodeId, StrongNode | null>();
  for (const { index: at, effects } of changes) {
    if (at > index) for (const { node } of effects) then.set(node, null);
  }
  const before = changes.filter(({ index: at }) => at <= index);
  for (const [node, strong] of applyStrongChanges(before, () => null))
    if (then.has(node)) then.set(node, strong);
  return then;
}
