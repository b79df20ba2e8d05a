/**
 * The claims that each worker process of this copy holds. If a process dies, another worker here
 * releases its claims at once, and reports the results that it had stored but not reported. Workers
 * elsewhere have to wait until the leases end.
 *
 * The claims are in the index: it survives a process, and after a power cut the leases end by
 * themselves.
 */
import { utf8 } from '../../core/bytes.js';
import type { FoldedClaim } from '../../repo/fold/api.js';
import { sleep } from '../../core/retry.js';
import type { Replica } from '../../repo/replica.js';
import { findClaimEndEntry } from '../../app/group/events.js';
import { readJobField, findJob, jobNameOfNode, type LoadedJob } from '../client/load.js';
import { WORKER_LOCKS_FOLDER } from '../client/skippedJobs.js';
import { rethrowIfBug } from '../../core/errors.js';
import { openLedger } from '../../app/workspace/ledger.js';

const WORKERS_MAX = 1_000;

export type WorkerClaim = Pick<FoldedClaim, 'token' | 'entry'>;

export class WorkerClaimRegistry {
  private readonly claims = new Set<WorkerClaim>();
  private saving: Promise<void> | null = null;

  private constructor(
    private readonly replica: Replica,
    private readonly number: number,
    private readonly release: () => void,
    /** Claims of dead processes that still have to be taken over. */
    private inherited: readonly WorkerClaim[],
  ) {}

  /**
   * Takes the first free worker number, by its lock. The system frees the lock when this process
   * ends.
   */
  static async open(replica: Replica): Promise<WorkerClaimRegistry> {
    for (let number = 1; number <= WORKERS_MAX; number++) {
      const release = await replica.ports.storage.lock(lockOf(number));
      if (release === null) continue;
      return new WorkerClaimRegistry(replica, number, release, claimsAt(replica, number));
    }
    throw new Error(`bug: all ${WORKERS_MAX} worker locks of this copy are held`);
  }

  /** The claims that processes of this copy held when they died. Returns each only once. */
  async orphaned(): Promise<readonly WorkerClaim[]> {
    const { storage } = this.replica.ports;
    const orphans = [...this.inherited];
    this.inherited = [];
    if (orphans.length > 0) write(this.replica, this.number, [...this.claims]);
    for (const lock of await storage.list(WORKER_LOCKS_FOLDER)) {
      const number = Number(/(\d+)\.lock$/.exec(lock)?.[1]);
      const release = number === this.number ? null : await storage.lock(lock);
      if (release === null) continue;
      try {
        const claims = claimsAt(this.replica, number);
        orphans.push(...claims);
        // Skips needless writes, because each makes the other processes of this copy poll.
        if (claims.length > 0) write(this.replica, number, []);
      } finally {
        release();
      }
    }
    return orphans;
  }

  /** Makes `orphaned` return a claim again, here or in the next worker. */
  putBack(claim: WorkerClaim): Promise<void> {
    this.inherited = [...this.inherited, claim];
    return this.save();
  }

  add(claim: WorkerClaim): Promise<void> {
    this.claims.add(claim);
    return this.save();
  }

  remove(claim: WorkerClaim): Promise<void> {
    this.claims.delete(claim);
    return this.save();
  }

  close(): void {
    write(this.replica, this.number, this.inherited);
    this.release();
  }

  /**
   * Saves the claims, with one write for simultaneous changes. Ignores a failure, so jobs go on.
   */
  private save(): Promise<void> {
    this.saving ??= sleep(this.replica.ports.clock, 0)
      .then(() => {
        this.saving = null;
        write(this.replica, this.number, [...this.claims, ...this.inherited]);
      })
      .catch((error: unknown) => void rethrowIfBug(error));
    return this.saving;
  }
}

/**
 * The result that a worker stored when it released the claim of this entry. Null if the claim ended
 * in another way, or if the job has changed since.
 */
export async function jobResultOfReleasedClaim(
  replica: Replica,
  entry: number,
): Promise<{
  readonly found: LoadedJob;
  readonly result: Readonly<Record<string, unknown>>;
} | null> {
  const end = findClaimEndEntry(await openLedger(replica), entry);
  const name = end === null ? null : jobNameOfNode(replica, end.node);
  const found = name === null ? null : findJob(replica, name);
  if (found === null || found.decidedAt !== end?.index) return null;
  const [exit, reason] = ['exit', 'reason'].map((key) => readJobField(replica, found.node, key));
  return { found, result: { state: found.job.state, exit, reason } };
}

/**
 * A worker's claims in the index. Older versions stored no `entries`; their results count as
 * reported.
 */
type Stored = readonly [copy: string, tokens: readonly number[], entries?: readonly number[]];

function lockOf(number: number): string {
  return `${WORKER_LOCKS_FOLDER}/${number}.lock`;
}

function noteOf(replica: Replica, number: number): ReturnType<Replica['note']> {
  return replica.note(`worker ${number}`, { untilReboot: true });
}

function write(replica: Replica, number: number, claims: readonly WorkerClaim[]): void {
  const [tokens, entries] = [claims.map(({ token }) => token), claims.map(({ entry }) => entry)];
  const stored: Stored = [replica.ports.placeMark, tokens, entries];
  noteOf(replica, number).write(utf8(JSON.stringify(stored)));
}

/**
 * The stored claims of worker `number`. Empty if this folder is a copy of another, because the
 * original's worker may still hold them.
 */
function claimsAt(replica: Replica, number: number): readonly WorkerClaim[] {
  const bytes = noteOf(replica, number).get();
  if (bytes === null) return [];
  const [copy, tokens, entries] = JSON.parse(Buffer.from(bytes).toString()) as Stored;
  if (copy !== replica.ports.placeMark) return [];
  return tokens.map((token, n) => ({ token, entry: entries?.[n] ?? Infinity }));
}
