/**
 * The claims that each worker process of this copy holds. If a process dies, another worker here
 * releases its claims at once, and reports the results that it had stored but not reported. Workers
 * elsewhere have to wait until the leases end.
 *
 * The claims are in the index: it survives a process, and after a power cut the leases end by
 * themselves.
 */
import { utf8 } from '../../core/bytes.js';
import type { FoldedClaim } from '../../repo/fold/strong.js';
import { sleep } from '../../core/retry.js';
import { key, type Key } from '../../repo/index/tables.js';
import type { Replica } from '../../repo/replica.js';
import { endOfClaim } from '../../app/group/events.js';
import { fieldOf, findJob, nameOfJob, type FoundJob } from '../client/load.js';
import { rethrowIfBug } from '../../app/workspace/failure.js';
import { openLedger } from '../../app/workspace/ledger.js';

/** Locks that tell which workers are alive. */
const FOLDER = 'workers';
const WORKERS_MAX = 1_000;

export type HeldClaim = Pick<FoldedClaim, 'token' | 'entry'>;

export class HeldClaims {
  private readonly claims = new Set<HeldClaim>();
  private saving: Promise<void> | null = null;

  private constructor(
    private readonly replica: Replica,
    private readonly place: number,
    private readonly release: () => void,
    /** Claims of dead processes that still have to be taken over. */
    private inherited: readonly HeldClaim[],
  ) {}

  /** Takes the first free place. The operating system frees it when this process ends. */
  static async open(replica: Replica): Promise<HeldClaims> {
    for (let place = 1; place <= WORKERS_MAX; place++) {
      const release = await replica.ports.storage.lock(lockOf(place));
      if (release === null) continue;
      return new HeldClaims(replica, place, release, claimsAt(replica, place));
    }
    throw new Error(`bug: more than ${WORKERS_MAX} workers`);
  }

  /** The claims that processes of this copy held when they died. Returns each only once. */
  async orphaned(): Promise<readonly HeldClaim[]> {
    const { storage } = this.replica.ports;
    const left = [...this.inherited];
    this.inherited = [];
    if (left.length > 0) write(this.replica, this.place, [...this.claims]);
    for (const lock of await storage.list(FOLDER)) {
      const place = Number(/(\d+)\.lock$/.exec(lock)?.[1]);
      const release = place === this.place ? null : await storage.lock(lock);
      if (release === null) continue;
      try {
        const claims = claimsAt(this.replica, place);
        left.push(...claims);
        // Each write wakes the idle workers of this copy.
        if (claims.length > 0) write(this.replica, place, []);
      } finally {
        release();
      }
    }
    return left;
  }

  /** Makes `orphaned` return a claim again, here or in the next worker. */
  putBack(claim: HeldClaim): Promise<void> {
    this.inherited = [...this.inherited, claim];
    return this.save();
  }

  add(claim: HeldClaim): Promise<void> {
    this.claims.add(claim);
    return this.save();
  }

  remove(claim: HeldClaim): Promise<void> {
    this.claims.delete(claim);
    return this.save();
  }

  close(): void {
    write(this.replica, this.place, this.inherited);
    this.release();
  }

  /** Jobs that begin or end together share one write. A failed write must not stop a job. */
  private save(): Promise<void> {
    this.saving ??= sleep(this.replica.ports.clock, 0)
      .then(() => {
        this.saving = null;
        write(this.replica, this.place, [...this.claims, ...this.inherited]);
      })
      .catch((error: unknown) => void rethrowIfBug(error));
    return this.saving;
  }
}

/**
 * The result that a worker stored when it released the claim of this entry. Null if the claim ended
 * in another way, or if the job has gone on since.
 */
export async function resultOfClaim(
  replica: Replica,
  entry: number,
): Promise<{
  readonly found: FoundJob;
  readonly result: Readonly<Record<string, unknown>>;
} | null> {
  const end = endOfClaim(await openLedger(replica), entry);
  const name = end === null ? null : nameOfJob(replica, end.node);
  const found = name === null ? null : findJob(replica, name);
  if (found === null || found.decidedAt !== end?.index) return null;
  const [exit, reason] = ['exit', 'reason'].map((key) => fieldOf(replica, found.node, key));
  return { found, result: { state: found.job.state, exit, reason } };
}

/** Earlier versions stored only tokens. Their workers' results count as reported. */
type Stored = readonly [place: string, tokens: readonly number[], entries?: readonly number[]];

function lockOf(place: number): string {
  return `${FOLDER}/${place}.lock`;
}

function keyOf(place: number): Key {
  return key.meta(`worker ${place}`);
}

function write({ ports, tables }: Replica, place: number, claims: readonly HeldClaim[]): void {
  const [tokens, entries] = [claims.map(({ token }) => token), claims.map(({ entry }) => entry)];
  const stored: Stored = [ports.placeMark, tokens, entries];
  tables.mark(keyOf(place), utf8(JSON.stringify(stored)));
}

/** None if the index came with a copy of the folder, since the original's worker may be alive. */
function claimsAt({ ports, tables }: Replica, at: number): readonly HeldClaim[] {
  const bytes = tables.get(keyOf(at));
  if (bytes === undefined) return [];
  const [place, tokens, entries] = JSON.parse(Buffer.from(bytes).toString()) as Stored;
  if (place !== ports.placeMark) return [];
  return tokens.map((token, n) => ({ token, entry: entries?.[n] ?? Infinity }));
}
