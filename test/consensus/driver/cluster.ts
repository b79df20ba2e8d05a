/**
 * A consensus group on simulated machines with a shared timeline and network. `watcher.ts` checks
 * it after every event. `faults.ts` has the faults.
 */
import { hlcFromMs } from '../../../src/core/model/hlc.js';
import type { RunningMember } from '../../../src/consensus/driver/member.js';
import type { SettledEntry } from '../../../src/consensus/ledger/ledgerIndex.js';
import type { ExpiredClaim } from '../../../src/consensus/driver/leases.js';
import { encodeRequest, signRequests } from '../../../src/consensus/strong/request.js';
import type {
  Action,
  MemberId,
  Request,
  SignedRequest,
} from '../../../src/consensus/strong/types.js';
import type { RaftConfig } from '../../../src/consensus/raft/types.js';
import { SimClock } from '../../sim/clock.js';
import { Seeded, SimRng } from '../../sim/random.js';
import { add, CREATOR, memberOf, request, voter, type Who } from '../strong/fixtures.js';
import { Machine, TICK_MS, USUAL, type Mutant, type Nature } from './machine.js';
import { Network } from './network.js';
import { Watcher } from './watcher.js';

export interface ClusterOptions {
  readonly nature?: Nature;
  readonly mutant?: Mutant;
  readonly onStep?: RaftConfig['onStep'];
  /** Returns false to drop a frame that has arrived. */
  readonly passes?: (frame: Uint8Array, to: Machine) => boolean;
}

export class Cluster {
  readonly clock = new SimClock();
  readonly machines = new Map<MemberId, Machine>();
  readonly random: Seeded;
  readonly network: Network;
  readonly watcher = new Watcher(this.machines);

  constructor(
    readonly seed: number,
    private readonly options: ClusterOptions = {},
  ) {
    this.random = new Seeded(seed);
    this.network = new Network(this.clock, this.random.fork());
    this.clock.watch(() => this.watcher.look());
  }

  /** Starts a group of one and grows it to `count` voters. */
  static async begin(seed: number, count: number, options?: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(seed, options);
    await cluster.start(1);
    await cluster.leads(1);
    for (let id = 2; id <= count; id++) {
      await cluster.start(id);
      await cluster.done(1, [{ action: 'configure', changes: [add(id)] }]);
      await cluster.clock.advance(TICK_MS * 10);
      await cluster.done(1, [{ action: 'configure', changes: [{ change: 'promote', id }] }]);
    }
    return cluster;
  }

  machine(id: MemberId): Machine {
    const known = this.machines.get(id);
    if (known !== undefined) return known;
    const machine = new Machine(id, this.clock.machine(0), this.random.fork(), {
      nature: this.options.nature ?? USUAL,
      mutant: this.options.mutant ?? {},
      ...(this.options.onStep && { onStep: this.options.onStep }),
      rng: new SimRng(this.random.fork()),
      send: (to, frame) => this.carry(id, to.id, frame),
      expire: (expired) => [this.expiry(id, expired)],
      started: (which, member) => this.watcher.watch(which, member),
      settled: (which, settled) => this.watcher.settled(which, settled),
    });
    this.machines.set(id, machine);
    return machine;
  }

  member(id: MemberId): RunningMember {
    const { member } = this.machine(id);
    if (member === null) throw new Error(`member ${id} is down`);
    return member;
  }

  /** Resolves once the member runs. Throws the error if it fails to start. */
  async start(id: MemberId): Promise<void> {
    const machine = this.machine(id);
    void machine.start();
    await this.clock.runUntil(() => !machine.isStarting);
    if (machine.error !== null) {
      throw new Error(`member ${id} does not start`, { cause: machine.error });
    }
  }

  crash(id: MemberId, power: boolean): void {
    this.machine(id).crash(power);
  }

  private carry(from: MemberId, to: MemberId, frame: Uint8Array): void {
    this.network.carry(from, to, () => {
      const machine = this.machines.get(to);
      if (machine === undefined || this.options.passes?.(frame, machine) === false) return;
      machine.run(() => (machine.member ?? machine.recall)?.receive(frame, memberOf(from)));
    });
  }

  /** Creates a signed request. */
  signed(who: Who, actions: readonly Action[], change: Partial<Request> = {}): SignedRequest {
    const made = request(who, actions, {
      hlc: hlcFromMs(this.clock.wallMs()),
      nonce: this.random.bytes(16),
      ...change,
    });
    const [signed] = signRequests([encodeRequest(made)], who.key);
    if (signed === undefined) throw new Error('nothing signed');
    return signed;
  }

  private expiry(id: MemberId, expired: readonly ExpiredClaim[]): SignedRequest {
    const hlc = hlcFromMs(this.machine(id).clock.wallMs());
    const actions = expired.map((claim) => ({ action: 'expire', ...claim }) as const);
    const transactions = actions.map(() => ({ actions: 1, expects: 0 }));
    return this.signed(voter(id), actions, { hlc, transactions });
  }

  /** Submits a request at a member and waits for the answer. */
  async ask(id: MemberId, signed: SignedRequest, timeoutMs = 20_000): Promise<SettledEntry> {
    const [answer] = this.member(id).submit([signed], timeoutMs);
    if (answer === undefined) throw new Error('nothing asked');
    return this.until(answer);
  }

  /** Advances time until `promise` is settled. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let ended = false;
    const watched = promise.finally(() => (ended = true));
    watched.catch(() => undefined);
    await this.clock.runUntil(() => ended);
    return watched;
  }

  async done(id: MemberId, actions: readonly Action[], who = CREATOR): Promise<SettledEntry> {
    const settled = await this.ask(id, this.signed(who, actions));
    if (settled.outcome.outcome !== 'accepted') {
      throw new Error(`entry ${settled.index}: ${JSON.stringify(settled.outcome)}`);
    }
    return settled;
  }

  async leads(id: MemberId): Promise<void> {
    await this.clock.runUntil(() => this.machines.get(id)?.member?.isLeader === true);
  }

  /** Waits for a leader and returns it. */
  async leader(limitMs?: number): Promise<RunningMember> {
    const find = (): RunningMember | undefined =>
      [...this.machines.values()]
        .map(({ member }) => member)
        .find((one) => one?.isLeader === true) ?? undefined;
    await this.clock.runUntil(() => find() !== undefined, limitMs);
    return find() as RunningMember;
  }
}
