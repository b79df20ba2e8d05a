/**
 * The record of the paths that automatic commits have held. Nobody watches those commits, so
 * `wn status` and the conflicts file report from here. The next run learns from it which holds are new.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { adviceOf, orNull } from '../../core/errors.js';
import { printText } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { HOLDS, type HeldPath, type HoldReason } from '../paths/holds.js';
import { matchesPathFilter } from '../paths/names.js';
import { compareWithDisk } from '../write/onDisk.js';
import type { TrackedFolder } from '../write/plan.js';
import type { NodeId } from '../../core/model/ids.js';
import type { DetectedMoves } from '../scan/moves.js';

const RECORD_PATH = 'tree/holds.json';

/** All times are those of runs, on the wall clock. */
export interface RecordedHold {
  readonly path: string;
  /** Present for a committed file, whose hold follows a colleague's rename. */
  readonly node?: NodeId | undefined;
  /** Present for a committed file at a new path, whose hold follows the user's further renames. */
  readonly movedNode?: NodeId | undefined;
  readonly reason: HoldReason;
  /** Why the path is held, without a hint. */
  readonly message: string;
  /** The run that first held the path. The holds of one run have the same value. */
  readonly runMs: number;
  /** Since when the path is held for this reason. */
  readonly sinceMs: number;
  /** The run that found the file with `stamp`. */
  readonly editedMs: number;
  /** The file's time and size. Null if it is gone. */
  readonly stamp: string | null;
  /** True for an edit of committed code or settings, for which other edits wait. */
  readonly isCause?: boolean;
  readonly isSilent?: boolean;
  /** For `waits_for_edit`: the `runMs` of its causes, and the paths that commit it. */
  readonly awaits?: readonly number[];
  readonly names?: readonly string[];
  /** For `strong_renamed`: the strong file. */
  readonly of?: string;
}

export function readHoldRecord(storage: Storage): readonly RecordedHold[] {
  return readJsonList(storage, RECORD_PATH);
}

/** Without the paths that are as committed again. It needs no scan, so `wn up` can poll it. */
export function lastingHolds({ replica, dir, state }: TrackedFolder): readonly RecordedHold[] {
  const holds = readHoldRecord(replica.ports.storage).map((hold) => ({
    ...hold,
    path: (hold.node && state.entryOf(hold.node)?.path) ?? hold.path,
  }));
  return holds.filter(({ path, reason }) => {
    const entry = state.entries.get(path);
    // A path that can't be examined, as on a disk that is away, is still held.
    if (entry === undefined) return orNull(() => dir.stat(path) === null) !== true;
    if (entry.type === 'folder') return true;
    return reason !== 'strong_renamed' && orNull(() => compareWithDisk(dir, entry).is) !== 'same';
  });
}

export function isSilentAt({ reason, sinceMs }: RecordedHold, nowMs: number): boolean {
  return nowMs - sinceMs < HOLDS[reason].silentMs;
}

/** The holds of one commit, beside those of the earlier ones. Needs the lock. */
export class HoldsOfRun {
  readonly nowMs: number;
  readonly earlier: ReadonlyMap<string, RecordedHold>;
  private moved: DetectedMoves['moved'] = new Map();
  /** The earlier holds whose files have left their paths, by worknode and by stamp. */
  private readonly vanished = new Map<string | undefined, RecordedHold>();
  private readonly noted = new Map<string, RecordedHold>();

  /** `under` are the paths that the commit scans. */
  constructor(
    private readonly places: TrackedFolder,
    private readonly under: readonly string[] | undefined,
  ) {
    this.nowMs = places.replica.ports.clock.wallMs();
    this.earlier = new Map(lastingHolds(places).map((hold) => [hold.path, hold]));
  }

  /** The earlier holds about which this commit learns nothing. */
  get unscanned(): readonly RecordedHold[] {
    return [...this.earlier.values()].filter(({ path }) => !matchesPathFilter(path, this.under));
  }

  /** Otherwise a renamed file would begin a new run, and the edits that wait for it would go out. */
  followRenames({ moved }: DetectedMoves): void {
    this.moved = moved;
    for (const hold of readHoldRecord(this.places.replica.ports.storage)) {
      if (hold.stamp === null || this.stampOf(hold.path) !== null) continue;
      this.vanished.set(hold.movedNode ?? hold.node, hold).set(hold.stamp, hold);
    }
  }

  /** The earlier hold of the file that is at this path now. The scan finds no move of a file that it refuses. */
  earlierOf(path: string): RecordedHold | undefined {
    const known = this.earlier.get(path);
    if (known !== undefined || this.vanished.size === 0) return known;
    const key = this.moved.get(path)?.node ?? this.stampOf(path);
    return key === null ? undefined : this.vanished.get(key);
  }

  /** True if no earlier run has held the file as it is now. */
  isNewEdit(path: string): boolean {
    const before = this.earlierOf(path);
    return before === undefined || before.stamp !== this.stampOf(path);
  }

  /** The first reason of a path counts. */
  note(held: HeldPath, more?: Partial<RecordedHold>): RecordedHold {
    return this.noted.getOrInsertComputed(held.path, (path) => {
      const { nowMs } = this;
      const [{ reason }, before, stamp] = [held, this.earlierOf(path), this.stampOf(path)];
      const hold = {
        path,
        node: this.places.state.entries.get(path)?.node,
        movedNode: this.moved.get(path)?.node,
        reason,
        message: printText(adviceOf(held.why).message),
        runMs: before?.runMs ?? nowMs,
        // The clock may have been set back.
        sinceMs: before?.reason === reason ? Math.min(before.sinceMs, nowMs) : nowMs,
        editedMs: before?.stamp === stamp ? Math.min(before.editedMs, nowMs) : nowMs,
        stamp,
      };
      return { ...hold, ...(isSilentAt(hold, nowMs) && { isSilent: true }), ...more };
    });
  }

  /** Records what an automatic commit has left out. Returns the part of it that isn't silent. */
  async store(refused: readonly HeldPath[]): Promise<readonly HeldPath[]> {
    await this.write([...new Set(refused.map((held) => this.note(held)))]);
    return refused.filter((held) => this.note(held).isSilent !== true);
  }

  /** For a commit that the user has typed, which adds no holds: ends all but those that it repeats. */
  endAllBut(refused: readonly HeldPath[]): Promise<void> {
    return this.write([...new Set(refused.flatMap(({ path }) => this.earlier.get(path) ?? []))]);
  }

  private write(holds: readonly RecordedHold[]): Promise<void> {
    const all = new Map([...this.unscanned, ...holds].map((hold) => [hold.path, hold]));
    return writeJsonList(this.places.replica.ports.storage, RECORD_PATH, [...all.values()]);
  }

  private stampOf(path: string): string | null {
    const stat = orNull(() => this.places.dir.stat(path));
    return stat && `${stat.mtimeMs} ${stat.size}`;
  }
}
