/**
 * Simulated clients of a group under faults: they write, claim, renew and read, and submit again
 * without an answer. Checks that answers are final and linearizable, and that no claim ends early.
 */
import assert from 'node:assert/strict';
import type { SettledEntry } from '../../../src/consensus/ledger/ledgerIndex.js';
import { requestId } from '../../../src/consensus/strong/request.js';
import type {
  Action,
  RejectionReason,
  RequestId,
  SignedRequest,
  ClaimEntryIndex,
} from '../../../src/consensus/strong/types.js';
import type { NodeId } from '../../../src/core/model/ids.js';
import type { Seeded } from '../../sim/random.js';
import { A, ALICE, B, BOB, C, CREATOR, set, type Who } from '../strong/fixtures.js';
import type { Cluster } from './cluster.js';
import type { Machine } from './machine.js';

const NODES = [A, B, C];
const TIMEOUT_MS = 5_000;
const LEASES_MS = [1_000, 3_000, 10_000];
/** Reasons for which a request isn't remembered, so that a repeat may get another answer. */
const PASSING: ReadonlySet<RejectionReason> = new Set(['stale', 'ahead', 'time']);

interface Asked {
  readonly signed: SignedRequest;
  readonly id: RequestId;
  readonly sentMs: number;
  /** The latest answered entry when this request was first submitted. */
  readonly after: number;
}

interface Lease {
  readonly token: ClaimEntryIndex;
  readonly leaseMs: number;
  readonly sentMs: number;
}

export class Clients {
  /** Index of the entry that answered each request. */
  readonly answered = new Map<RequestId, number>();
  unknown = 0;
  reads = 0;
  private readonly asked = new Map<RequestId, Asked>();
  private readonly open: Asked[] = [];
  private readonly leases = new Map<NodeId, Lease>();
  private latest = 0;
  /** A wrong answer, reported by the next `check`. */
  private fault: Error | null = null;

  constructor(
    private readonly cluster: Cluster,
    private readonly random: Seeded,
  ) {
    cluster.watcher.onSettled = (settled) => this.settled(settled);
  }

  /** Lets a random client do something at this machine. Returns a description. */
  act(machine: Machine): string | null {
    const { random } = this;
    if (machine.member === null) return null;
    const kind = random.float();
    if (kind < 0.15) return this.read(machine);
    if (kind < 0.35 && this.open.length > 0) {
      this.submit(machine, random.pick(this.open));
      return 'asks again';
    }
    const count = random.pick([1, 1, 1, 3]);
    for (let made = 0; made < count; made++) this.write(machine);
    return `${count} requests`;
  }

  private write(machine: Machine): void {
    const { random } = this;
    const who = random.pick([CREATOR, ALICE, BOB]);
    if (random.chance(0.8)) {
      const value = random.chance(0.05) ? 'x'.repeat(random.int(1_000, 20_000)) : random.int(0, 9);
      this.ask(machine, who, [set(random.pick(NODES), value)]);
    } else {
      this.ask(machine, who, [this.claiming()]);
    }
  }

  private claiming(): Action {
    const { random } = this;
    const leaseMs = random.pick(LEASES_MS);
    const node = random.pick(NODES);
    const held = this.leases.get(node);
    if (held === undefined) return { action: 'claim', nodes: [node], leaseMs };
    return { action: 'renew', node, token: held.token, leaseMs };
  }

  private ask(machine: Machine, who: Who, actions: readonly Action[]): void {
    const signed = this.cluster.signed(who, actions);
    const sentMs = this.cluster.clock.monotonicMs();
    const asked = { signed, id: requestId(signed.bytes), sentMs, after: this.latest };
    this.asked.set(asked.id, asked);
    this.submit(machine, asked);
  }

  private submit({ member }: Machine, asked: Asked): void {
    const [answer] = member?.submit([asked.signed], TIMEOUT_MS) ?? [];
    answer?.then(
      (settled) => this.guard(() => this.told(asked, settled)),
      () => {
        this.unknown += 1;
        if (!this.open.includes(asked)) this.open.push(asked);
      },
    );
  }

  private told(asked: Asked, { request, index, outcome }: SettledEntry): void {
    assert.equal(request, asked.id, 'an answer to another request');
    if (outcome.outcome === 'rejected' && PASSING.has(outcome.reason)) return;
    const before = this.answered.get(asked.id);
    assert.equal(index, before ?? index, 'one request, two entries');
    assert(index > asked.after, `answered by entry ${index}, asked behind ${asked.after}`);
    this.answered.set(asked.id, index);
    this.latest = Math.max(this.latest, index);
    const at = this.open.indexOf(asked);
    if (at >= 0) this.open.splice(at, 1);
  }

  private read({ member, ledger }: Machine): string {
    const { latest } = this;
    member?.read(TIMEOUT_MS).then(
      () =>
        this.guard(() => {
          const held = ledger?.head().index ?? 0;
          assert(held >= latest, `a read sees ${held} entries, ${latest} were answered before`);
          this.reads += 1;
        }),
      () => undefined,
    );
    return 'reads';
  }

  /** Tracks claims; called once for each entry, in order. */
  private settled({ request, outcome }: SettledEntry): void {
    if (outcome.outcome !== 'accepted' || request === null) return;
    const asked = this.asked.get(request);
    for (const effect of outcome.effects) {
      if (effect.effect === 'claimed' && asked !== undefined) {
        const { token, leaseMs } = effect;
        this.leases.set(effect.node, { token, leaseMs, sentMs: asked.sentMs });
      } else if (effect.effect === 'ended') {
        const held = this.leases.get(effect.node);
        const ranMs = this.cluster.clock.monotonicMs() - (held?.sentMs ?? -Infinity);
        assert(ranMs >= (held?.leaseMs ?? 0), `a claim ended after ${ranMs} ms`);
        this.leases.delete(effect.node);
      }
    }
  }

  private guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.fault ??= error instanceof Error ? error : new Error(String(error));
    }
  }

  /** Throws if a client got a wrong answer. */
  check(): void {
    if (this.fault !== null) throw this.fault;
  }

  /** Checks that every answered entry is in all ledgers that reach its index, and in at least one. */
  async checkKept(): Promise<void> {
    this.check();
    const machines = [...this.cluster.machines.values()];
    const ledgers = await Promise.all(machines.map((machine) => machine.kept()));
    for (const [request, index] of this.answered) {
      const there = ledgers.filter((ledger) => ledger.head().index >= index);
      const isKept = there.every((ledger) => ledger.settled(index).request === request);
      assert(isKept && there.length > 0, `entry ${index} was answered, and is lost`);
    }
  }
}
