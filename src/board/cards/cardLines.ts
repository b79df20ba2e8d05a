/** Remembers cards between requests, because reading thousands of files takes seconds. */
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { Entry } from '../../repo/view.js';
import { listConflicts } from '../../tree/conflicts/conflicts.js';
import type { ListedItem } from '../../app/results/listing.js';
import {
  committedSince,
  hasNewRights,
  positionNow,
  type Position,
} from '../../app/live/changes.js';
import { cardLine } from './cardLine.js';
import type { CardLine } from './types.js';

export class CardLines {
  private readonly known = new Map<NodeId, CardLine>();
  private all: readonly Entry[] | null = null;
  private position: Position;
  private conflicted: ReadonlySet<NodeId> = new Set();

  constructor(private readonly replica: Replica) {
    this.position = positionNow(replica);
  }

  /** Forgets the cards that have changed. Call this before a round of `of`. */
  refresh(): void {
    const { replica, position: before } = this;
    this.position = positionNow(replica);
    // A revocation can void old commits. The strong log changes claims and fields.
    if (this.position.strong !== before.strong || hasNewRights(replica, before)) this.forget();
    else {
      for (const { node, change } of committedSince(replica, before.frontier)) {
        this.known.delete(node);
        if (change !== 'modified') this.all = null;
      }
    }
    const conflicts = listConflicts(replica).map((one) =>
      one.kind === 'name' ? [one.node, ...one.others.map(({ node }) => node)] : [one.node],
    );
    this.conflicted = new Set(conflicts.flat());
  }

  /** All files, sorted by path. */
  get entries(): readonly Entry[] {
    return (this.all ??= [...this.replica.view.walk('')].filter(({ type }) => type !== 'folder'));
  }

  private forget(): void {
    this.known.clear();
    this.all = null;
  }

  of(item: ListedItem): CardLine {
    const { node, path } = item.entry;
    const known = this.known.get(node);
    const line = known?.path === path ? known : cardLine(this.replica, item);
    this.known.set(node, line);
    const isBlocked = 'blocked_by' in line.fields && item.blocked;
    const isContested = this.conflicted.has(node);
    if (!isBlocked && !isContested) return line;
    return { ...line, ...(isContested && { conflict: true }), ...(isBlocked && { blocked: true }) };
  }
}
