/**
 * Decides when changed paths are committed. A plain save goes at once, by itself. Whatever may be
 * half of something waits until it is quiet: a missing or empty file may be a save in progress or
 * part of a move, and many changes at once may be an accident that only a full scan can judge.
 */
import type { Clock } from '../../core/ports.js';
import { TokenBucket, type Rate } from '../../sync/tokenBucket.js';

/** What is at a changed path now. */
export type ChangeKind =
  | 'ignored'
  /** A tracked file with new content. */
  | 'saved'
  /** The same with another inode: a save by renaming, or a file that has taken the name. */
  | 'replaced'
  | 'new'
  /** A file that a program is probably still writing. */
  | 'unfinished'
  /** A missing file, a folder or an ignore file. Only a full scan can tell what it means. */
  | 'tree';

/** The time without notifications after which a path is committed. */
const QUIET_MS: Readonly<Record<Exclude<ChangeKind, 'ignored'>, number>> = {
  saved: 2,
  replaced: 2,
  new: 10,
  unfinished: 500,
  tree: 300,
};
/** The wait for a missing file whose next version seems to be ready under a temporary name. */
export const HALF_SAVED_MS = 5_000;
/** A path that never gets quiet is committed after this time. */
const WAIT_MS_MAX = 10_000;
/** More changed files than this at once are a burst. */
const NAMED_PATHS_MAX = 16;
/** More paths than this, ignored ones included, are a burst too. The system may have lost some. */
const NOTED_PATHS_MAX = 1_000;
/** A file that changes faster than this for long, such as a log, counts as unfinished. */
const SAVE_RATE: Rate = { perSecond: 2, burst: 200 };

interface ChangeTimes {
  readonly firstMs: number;
  lastMs: number;
}

export interface DueChanges {
  /** The files to commit now, or `all` for a full scan. */
  readonly paths: readonly string[] | 'all';
  /** The time until more is due. */
  readonly waitMs: number;
}

export class SaveQueue {
  private readonly pending = new Map<string, ChangeTimes>();
  private burst: ChangeTimes | null = null;
  private readonly rates = new Map<string, TokenBucket>();
  private readonly busyPaths = new Set<string>();

  constructor(
    private readonly clock: Clock,
    private readonly quietMsMin: number,
  ) {}

  get isEmpty(): boolean {
    return this.pending.size === 0 && this.burst === null;
  }

  /** Takes a notification. Returns the time after which `takeDue` should be called. */
  note(path: string): number {
    const nowMs = this.clock.monotonicMs();
    const times = this.burst ?? this.pending.get(path);
    if (times !== undefined) times.lastMs = nowMs;
    else this.pending.set(path, { firstMs: nowMs, lastMs: nowMs });
    if (this.pending.size > NOTED_PATHS_MAX) this.beginBurst();
    return this.burst === null ? QUIET_MS.saved : QUIET_MS.tree;
  }

  /** `isHalfSaved` may list a folder, so it is only asked just before a scan. */
  takeDue(
    kindOf: (path: string) => ChangeKind,
    isHalfSaved: (path: string) => boolean = () => false,
  ): DueChanges {
    const files = new Map<string, { kind: ChangeKind; waitMs: number }>();
    const treeWaitsMs: number[] = [];
    const changes = [...this.pending].map(([path, times]) => ({ path, times, kind: kindOf(path) }));
    // The file that had the name may be at the other path now, as after a swap.
    const mayBeRename =
      changes.filter(({ kind }) => kind !== 'ignored' && kind !== 'saved').length > 1;
    for (const { path, times, kind } of changes) {
      if (kind === 'ignored') this.pending.delete(path);
      else if (kind === 'tree' || (kind === 'replaced' && mayBeRename))
        treeWaitsMs.push(this.waitMs(times, 'tree'));
      else {
        const waitMs = this.waitMs(times, this.busyPaths.has(path) ? 'unfinished' : kind);
        files.set(path, { kind, waitMs });
      }
    }
    if (this.pending.size > NAMED_PATHS_MAX) this.beginBurst();
    if (this.burst !== null) return this.takeAllAfter(this.waitMs(this.burst, 'tree'));
    let treeWaitMs = treeWaitsMs.length === 0 ? Infinity : Math.max(...treeWaitsMs);
    // A scan now would commit the file's delete, and the saved version would begin a new history.
    for (const { path, times, kind } of treeWaitMs <= 0 ? changes : []) {
      const leftMs = times.firstMs + HALF_SAVED_MS - this.clock.monotonicMs();
      if (kind === 'tree' && leftMs > treeWaitMs && isHalfSaved(path)) treeWaitMs = leftMs;
    }
    if (treeWaitMs <= 0) return this.takeAllAfter(0);
    // A file that isn't tracked may be a missing one under a new name, so it waits for the scan.
    const alone = [...files].filter(([, { kind }]) => kind === 'saved' || treeWaitMs === Infinity);
    const paths = alone.filter(([, { waitMs }]) => waitMs <= 0).map(([path]) => path);
    for (const path of paths) this.take(path);
    const waitsMs = alone.map(([, { waitMs }]) => waitMs).filter((waitMs) => waitMs > 0);
    return { paths, waitMs: Math.min(treeWaitMs, ...waitsMs) };
  }

  private takeAllAfter(waitMs: number): DueChanges {
    if (waitMs > 0) return { paths: [], waitMs };
    this.pending.clear();
    this.burst = null;
    return { paths: 'all', waitMs: Infinity };
  }

  private take(path: string): void {
    this.pending.delete(path);
    for (const [other, rate] of this.rates) {
      if (!rate.isFull) continue;
      this.rates.delete(other);
      this.busyPaths.delete(other);
    }
    const rate = this.rates.get(path) ?? new TokenBucket(this.clock, SAVE_RATE);
    this.rates.set(path, rate);
    if (!rate.tryTake(1)) this.busyPaths.add(path);
  }

  private beginBurst(): void {
    const times = [...this.pending.values()];
    this.burst = {
      firstMs: Math.min(...times.map(({ firstMs }) => firstMs)),
      lastMs: Math.max(...times.map(({ lastMs }) => lastMs)),
    };
    this.pending.clear();
  }

  private waitMs({ firstMs, lastMs }: ChangeTimes, kind: keyof typeof QUIET_MS): number {
    const quietMs = Math.max(QUIET_MS[kind], this.quietMsMin);
    return Math.min(lastMs + quietMs, firstMs + WAIT_MS_MAX) - this.clock.monotonicMs();
  }
}
