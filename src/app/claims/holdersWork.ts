/**
 * Finds what the earlier holders of a claim did under it: their changes at or below the claimed path,
 * and all changes that they made with its token. Other commits of a holder's device don't count,
 * because a person goes on with unrelated work while a command holds the claim.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { requestOfEntry } from '../../consensus/purge/eraseLedger.js';
import { effectsOf } from '../../consensus/strong/outcome.js';
import { claimKey } from '../../core/model/claimMark.js';
import { stampLog, type Hlc, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { STRONG_LOG_ID, type StrongField } from '../../repo/fold/api.js';
import { commitKey, commitOfStamp, commitsOfChange } from '../../repo/history/api.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { sidesOfConflict } from '../../tree/conflicts/conflictSides.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { hasExpired } from '../group/events.js';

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

export class HoldersWork {
  private readonly holds: readonly Hold[];
  private readonly claimedPath: string;
  /** For each commit that was made with a hold's token, the entry that began the hold. */
  private readonly withToken = new Map<string, number>();

  /** `lastRun` is the entry of the claim under which this copy last ran a command, or 0. */
  constructor(
    private readonly replica: Replica,
    private readonly ledger: Ledger,
    claimed: NodeId,
    private readonly lastRun: number,
  ) {
    const { view, fold, history } = replica;
    this.holds = holdsFrom(ledger, claimed, lastRun);
    this.claimedPath = lastKnownPath(view, claimed);
    for (const { entry } of this.holds) {
      for (const last of fold.lateWork.marked(claimKey(entry, claimed), 'change'))
        for (const ref of commitsOfChange(history, last)) this.withToken.set(commitKey(ref), entry);
    }
  }

  /** Whether a holder in another copy has changed the file since this copy's last run. */
  hasChangedElsewhere(node: NodeId, path: string): boolean {
    const { index, history, author, device } = this.replica;
    const later = this.holds.filter(({ entry }) => entry > this.lastRun);
    const others = later.filter(({ owner }) => owner !== device);
    if (this.decidedFields(node).some((field) => this.isHoldersField(field, path, others)))
      return true;
    return index.opRefs(node).some(({ log: number, seq }) => {
      // Goes by the log, because two copies on one machine are one device.
      const log = history.logOfNumber(number);
      return log !== author.writingLog() && this.isHoldersCommit({ log, seq }, path, later);
    });
  }

  /** Whether a holder wrote one of the versions that are in conflict. */
  isSideOf(conflict: Conflict): boolean {
    const { node, path } = conflict;
    const { history } = this.replica;
    return sidesOf(this.replica, conflict).some((at) => {
      if (stampLog(at) === STRONG_LOG_ID) {
        const field = this.decidedFields(node).find((each) => each.at === at);
        return field !== undefined && this.isHoldersField(field, path, this.holds);
      }
      const ref = commitOfStamp(history, at);
      return ref !== null && this.isHoldersCommit(ref, path, this.holds);
    });
  }

  private isHoldersCommit(ref: CommitRef, path: string, holds: readonly Hold[]): boolean {
    const { history } = this.replica;
    const [writer, marked] = [history.log(ref.log)?.dev, this.withToken.get(commitKey(ref))];
    const time = this.isClaimed(path) ? history.record(ref)?.hlc : undefined;
    const isDuring = ({ from, to }: Hold): boolean =>
      time !== undefined && from <= time && time <= (to ?? time);
    return holds.some((hold) => hold.owner === writer && (hold.entry === marked || isDuring(hold)));
  }

  private isHoldersField(field: StrongField, path: string, holds: readonly Hold[]): boolean {
    const { author, index } = field;
    const hold = holds.find(({ entry, end }) => entry < index && index <= end);
    if (hold?.owner !== author) return false;
    if (this.isClaimed(path)) return true;
    const [entry] = this.ledger.entries(index, index + 1, Infinity);
    const expects = (entry && requestOfEntry(entry))?.expects ?? [];
    return expects.some((one) => one.expect === 'token' && one.token === hold.entry);
  }

  private decidedFields(node: NodeId): readonly StrongField[] {
    return [...(this.replica.view.record(node).strong?.fields.values() ?? [])];
  }

  private isClaimed(path: string): boolean {
    return matchesPathFilter(path, [this.claimedPath]);
  }
}

/** The claims on a worknode that have ended, from the entry `first` on. */
export function holdsFrom(ledger: Ledger, node: NodeId, first: number): readonly Hold[] {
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

/** The writes that compete for a file's content. A conflict of names or places has none. */
function sidesOf(replica: Replica, conflict: Conflict): readonly Stamp[] {
  if (['edit', 'name', 'move', 'replace'].includes(conflict.kind)) return [];
  const { shown, hidden } = sidesOfConflict(replica, conflict);
  return conflict.kind === 'delete' ? hidden : [...shown, ...hidden];
}
