/**
 * Deadlines of claims, kept only by the leader on its monotonic clock; wall clocks are never
 * compared. A new leader doesn't know how long a lease has run, so every claim gets its full time
 * again and none ends early (Gray and Cheriton 1989). A group with a single voter stores its
 * deadlines on disk. The clock starts again when the machine restarts, and stored deadlines are
 * then ignored.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { list, record, text, uint } from '../../core/encoding/codec.js';
import { equalBytes } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import { NODE_ID_CODEC } from '../strong/actions.js';
import type { StrongState, LedgerClaim } from '../strong/state.js';
import type { Effect, ClaimEntryIndex } from '../strong/types.js';

interface Deadline extends Omit<ExpiredClaim, 'node'> {
  /** On this process's monotonic clock. */
  readonly endsMs: number;
}

type Lease = Pick<LedgerClaim, 'token' | 'renewal' | 'leaseMs'>;

/** An expired claim, as named in an `expire` action. */
export interface ExpiredClaim {
  readonly node: NodeId;
  readonly token: ClaimEntryIndex;
  readonly renewal: number;
}

const STORED_LEASES = record('leases', {
  boot: text('boot'),
  deadlines: list(
    'leases',
    record('lease', {
      node: NODE_ID_CODEC,
      token: uint('token'),
      renewal: uint('count of renewals'),
      endsMs: uint('end of a lease'),
    }),
  ),
});

export class LeaseDeadlines {
  private constructor(private readonly deadlines: Map<NodeId, Deadline>) {}

  /** Starts every lease again, for a new leader or after a restart of the machine. */
  static restarted(state: StrongState, nowMs: number): LeaseDeadlines {
    const leases = new LeaseDeadlines(new Map());
    for (const [node, claim] of state.nodes.claims()) leases.start(node, claim, nowMs);
    return leases;
  }

  /**
   * Restores deadlines stored by `encode` during the same boot. Claims changed since then start
   * again, and so does everything after a restart of the machine.
   */
  static restored(
    bytes: Uint8Array | null,
    state: StrongState,
    boot: string,
    nowMs: number,
  ): LeaseDeadlines {
    const leases = LeaseDeadlines.restarted(state, nowMs);
    if (bytes === null) return leases;
    const stored = STORED_LEASES.decode(decodeCanonical(bytes));
    if (stored.boot !== boot) return leases;
    for (const { node, ...deadline } of stored.deadlines) {
      const now = leases.deadlines.get(node);
      // Within one boot the clock never goes back, so a deadline beyond a full lease isn't valid.
      if (now?.token !== deadline.token || now.renewal !== deadline.renewal) continue;
      if (deadline.endsMs <= now.endsMs) leases.deadlines.set(node, deadline);
    }
    return leases;
  }

  /** Updates deadlines after an accepted entry. */
  observe(effects: readonly Effect[], nowMs: number): void {
    for (const effect of effects) {
      if (effect.effect === 'claimed') this.start(effect.node, effect, nowMs);
      else if (effect.effect === 'ended') this.deadlines.delete(effect.node);
    }
  }

  private start(node: NodeId, { token, renewal, leaseMs }: Lease, nowMs: number): void {
    this.deadlines.set(node, { token, renewal, endsMs: Math.ceil(nowMs + leaseMs) });
  }

  /** Returns expired claims, the earliest deadline first. */
  due(nowMs: number): ExpiredClaim[] {
    return [...this.deadlines]
      .filter(([, { endsMs }]) => endsMs <= nowMs)
      .sort(([, a], [, b]) => a.endsMs - b.endsMs)
      .map(([node, { token, renewal }]) => ({ node, token, renewal }));
  }

  /** The earliest deadline after `nowMs`; `Infinity` without one. */
  nextEndMs(nowMs: number): number {
    const later = [...this.deadlines.values()].filter(({ endsMs }) => endsMs > nowMs);
    return later.reduce((least, { endsMs }) => Math.min(least, endsMs), Infinity);
  }

  /** True if `stored` has these deadlines. Without any claim, nothing has to be stored. */
  isStoredIn(stored: Uint8Array | null, boot: string): boolean {
    if (stored === null) return this.deadlines.size === 0;
    return equalBytes(stored, this.encode(boot));
  }

  /** Encodes the deadlines for `restored`. `boot` identifies the machine's current boot. */
  encode(boot: string): Uint8Array {
    const deadlines = [...this.deadlines]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([node, deadline]) => ({ node, ...deadline }));
    return encodeCanonical(STORED_LEASES.encode({ boot, deadlines }));
  }
}
