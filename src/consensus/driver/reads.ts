/**
 * Open linearizable reads (ReadIndex), told apart by random contexts (Ongaro's thesis, §6.4). A
 * read is asked again when the leader changes or a message was lost.
 */
import { fromHex, toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { Clock, Rng } from '../../core/ports.js';
import { RAFT_ELECTION_TICKS } from '../limits.js';
import { NONE, type Index, type RaftId } from '../raft/types.js';

interface Read {
  readonly resolve: () => void;
  readonly reject: (error: WnError) => void;
  readonly cancel: () => void;
  /** The ledger must reach this index first; null until a majority has confirmed the leader. */
  index: Index | null;
}

const CONTEXT_BYTES = 16;
type ContextKey = string;

export class PendingReads {
  private readonly open = new Map<ContextKey, Read>();
  /** New reads that haven't been passed to Raft yet. */
  private fresh: ContextKey[] = [];
  private leader: RaftId = NONE;
  private ticks = 0;

  constructor(private readonly rng: Rng) {}

  ask(clock: Pick<Clock, 'after'>, timeoutMs: number): Promise<void> {
    const key = toHex(this.rng.bytes(CONTEXT_BYTES));
    this.fresh.push(key);
    return new Promise<void>((resolve, reject) => {
      const cancel = clock.after(timeoutMs, () => this.end(key)?.reject(noQuorumError()));
      this.open.set(key, { resolve, reject, cancel, index: null });
    });
  }

  /**
   * Returns the contexts of the reads to pass to Raft now: the new reads, or all unconfirmed ones
   * after a change of leader or an election timeout. `ticks` have passed since the last call.
   */
  due(leader: RaftId, ticks: number): readonly Uint8Array[] {
    const { fresh } = this;
    this.fresh = [];
    this.ticks += ticks;
    const isSame = leader === this.leader && this.ticks < RAFT_ELECTION_TICKS;
    if (leader === NONE || isSame) return fresh.map(fromHex);
    [this.leader, this.ticks] = [leader, 0];
    return [...this.open].filter(([, { index }]) => index === null).map(([key]) => fromHex(key));
  }

  /**
   * Records that a majority confirmed the leader. The read completes once the ledger reaches
   * `index`.
   */
  confirmed(context: Uint8Array, index: Index): void {
    const read = this.open.get(toHex(context));
    if (read !== undefined) read.index = index;
  }

  /** True if a confirmed read waits for the ledger. */
  get isWaiting(): boolean {
    return [...this.open.values()].some(({ index }) => index !== null);
  }

  /** Completes reads after the ledger reached `index`. */
  applied(index: Index): void {
    for (const [key, read] of this.open) {
      if (read.index !== null && read.index <= index) this.end(key)?.resolve();
    }
  }

  fail(context: Uint8Array, error: WnError): void {
    this.end(toHex(context))?.reject(error);
  }

  private end(key: ContextKey): Read | undefined {
    const read = this.open.get(key);
    this.open.delete(key);
    read?.cancel();
    return read;
  }
}

export function noQuorumError(): WnError {
  return new WnError('no_quorum', 'no majority of the group can be reached', {
    hint: 'you can still read this copy and make ordinary commits; try again later',
  });
}
