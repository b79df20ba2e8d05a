/**
 * The writer lock, held by one process at a time. The operating system releases it when that
 * process ends. Never hold it while waiting for the network.
 */
import { utf8 } from '../core/bytes.js';
import { WnError } from '../core/errors.js';
import type { Path } from '../core/ports.js';
import { sleep } from '../core/retry.js';
import type { ReplicaStatePorts } from './replicaState.js';

type Ports = Pick<ReplicaStatePorts, 'storage' | 'clock' | 'progress' | 'room'>;

const LOCK_PATH = 'lock';
/** The first pause and the longest. Most writers are done within a few milliseconds. */
const [RETRY_MS_MIN, RETRY_MS_MAX] = [1, 20];
/**
 * Each pause is this fraction of the time waited so far. That bounds the delay that polling adds.
 */
const RETRY_SHARE = 1 / 8;
/**
 * After waiting this long, a process polls with the shortest pause again. A busy worker frees the
 * lock only for moments, so a process with long pauses would starve.
 */
const PATIENCE_MS = 500;

/** While the holder of the lock rebuilds the index, this file has the number of folded commits. */
const REBUILD_PATH = 'index/rebuilding';
/** A rebuild that reports no progress for this long was stopped, as by Ctrl-Z. */
const REBUILD_STALL_MS = 60_000;
const REBUILD_POLL_MS = 100;

/** Makes other processes wait for the lock beyond their time-out. Null ends that. */
export function reportRebuild({ storage }: Ports, commits: number | null): Promise<void> {
  if (commits === null) return storage.remove(REBUILD_PATH);
  return storage.replace(REBUILD_PATH, utf8(`${commits}`), false);
}

/**
 * Waits for the lock and returns the function that releases it. Throws `busy` after `timeoutMs`. The
 * time of a rebuild doesn't count, unless `timeoutMs` is 0.
 */
export async function waitForLock(
  { storage, clock, progress, room }: Ports,
  timeoutMs: number,
  path: Path = LOCK_PATH,
): Promise<() => void> {
  let start = clock.monotonicMs();
  let rebuild = { commits: '', sinceMs: start };
  for (;;) {
    const release = await storage.lock(path);
    if (release !== null) return (room?.updateSpareFile(), release);
    const report = path === LOCK_PATH && timeoutMs > 0 ? storage.readSync(REBUILD_PATH) : null;
    if (report !== null) {
      const [commits, nowMs] = [Buffer.from(report).toString(), clock.monotonicMs()];
      if (commits !== rebuild.commits) rebuild = { commits, sinceMs: nowMs };
      if (nowMs - rebuild.sinceMs < REBUILD_STALL_MS) {
        await progress?.step('waiting while another wn process is indexing', Number(commits));
        await sleep(clock, REBUILD_POLL_MS);
        start = clock.monotonicMs();
        continue;
      }
    }
    const waitedMs = clock.monotonicMs() - start;
    const shareMs = waitedMs > PATIENCE_MS ? 0 : Math.floor(waitedMs * RETRY_SHARE);
    const pauseMs = Math.min(Math.max(shareMs, RETRY_MS_MIN), RETRY_MS_MAX);
    if (waitedMs >= timeoutMs) {
      throw new WnError('busy', 'another wn process is writing to this copy', {
        safe: 'nothing was changed',
        hint: 'run the command again, or wait longer: --lock-timeout 30s',
      });
    }
    await sleep(clock, pauseMs);
  }
}

/** Runs `work` as the only writing process. */
export async function withWriterLock<T>(
  ports: Ports,
  timeoutMs: number,
  work: () => Promise<T>,
): Promise<T> {
  const release = await waitForLock(ports, timeoutMs);
  try {
    return await work();
  } finally {
    release();
  }
}

/** The lock, shared by concurrent tasks of one process. The last one to finish releases it. */
export class InProcessSharedLock {
  private holders = 0;
  private taking: Promise<() => void> | null = null;
  private free: (() => void) | null = null;

  constructor(private readonly ports: Ports) {}

  get isHeld(): boolean {
    return this.free !== null;
  }

  /**
   * Returns true for the task that took the lock, and false if another one held it already. Throws
   * `busy`.
   */
  async hold(timeoutMs: number): Promise<boolean> {
    this.holders += 1;
    const isFirst = this.holders === 1;
    if (isFirst) this.taking = waitForLock(this.ports, timeoutMs);
    try {
      this.free = await this.taking;
    } catch (error) {
      this.letGo();
      throw error;
    }
    return isFirst;
  }

  letGo(): void {
    this.holders -= 1;
    if (this.holders === 0) this.release();
  }

  /** Releases the lock even if tasks still hold it. */
  release(): void {
    this.free?.();
    this.free = null;
    this.taking = null;
  }
}
