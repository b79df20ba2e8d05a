/**
 * A simulated machine that runs a group member. It has its own disk and clock. Its process can
 * start, be killed, lose power in the middle of a write, or be paused. The member, ledger and log
 * are the real code.
 */
import { WnError } from '../../../src/core/errors.js';
import { RAFT_INFLIGHT_MSGS_MAX, RAFT_MSG_BYTES_MAX } from '../../../src/consensus/limits.js';
import { COMMAND_CHECKPOINT_ENTRIES_MIN } from '../../../src/consensus/limits.js';
import type { Clock, Storage } from '../../../src/core/ports.js';
import { RunningMember } from '../../../src/consensus/driver/member.js';
import { MemberRecall } from '../../../src/consensus/driver/recall.js';
import type { MemberOptions } from '../../../src/consensus/driver/options.js';
import type { RaftConfig } from '../../../src/consensus/raft/types.js';
import type { SettledEntry } from '../../../src/consensus/ledger/ledgerIndex.js';
import { Ledger } from '../../../src/consensus/ledger/ledger.js';
import type { MemberId } from '../../../src/consensus/strong/types.js';
import type { SimClock } from '../../sim/clock.js';
import { SimDisk } from '../../sim/disk.js';
import type { Seeded } from '../../sim/random.js';
import type { SimStorage } from '../../sim/storage.js';
import { GENESIS, memberKey } from '../strong/fixtures.js';

export const TICK_MS = 100;

/** A deliberate fault in the product's code that the simulator must detect. */
export interface Mutant {
  /** Wraps the member's disk. */
  readonly storage?: (storage: Storage) => Storage;
  /** Changes the member before it starts working. */
  readonly member?: (member: RunningMember) => void;
}

/** Properties of healthy machines and links. */
export interface Nature {
  /** Longest duration of a write. */
  readonly latencyMs: number;
  /** Size limit of the entries in a Raft message; a single larger entry is still sent. */
  readonly messageBytes: number;
  /** Number of unanswered messages with entries to one member. */
  readonly messagesInflight: number;
}

export const USUAL: Nature = {
  latencyMs: 2,
  messageBytes: RAFT_MSG_BYTES_MAX,
  messagesInflight: RAFT_INFLIGHT_MSGS_MAX,
};

export interface Surroundings extends Pick<MemberOptions, 'send' | 'expire' | 'rng'> {
  readonly nature: Nature;
  readonly mutant: Mutant;
  readonly onStep?: RaftConfig['onStep'];
  /** Called before the member starts working. */
  readonly started: (machine: Machine, member: RunningMember) => void;
  readonly settled: (machine: Machine, settled: readonly SettledEntry[]) => void;
}

export class Machine {
  readonly disk: SimDisk;
  member: RunningMember | null = null;
  /** Runs in place of the member after its write-ahead log has lost records. */
  recall: MemberRecall | null = null;
  ledger: Ledger | null = null;
  /** Set by the fault that damages the write-ahead log. */
  lostVotes = false;
  private walRecords = -1;
  /** The error that made it stop by itself. */
  error: unknown = null;
  /** Errors caused by injected disk faults. */
  readonly excuses = new Set<string>();
  isStarting = false;
  private storage: SimStorage;
  /** Work that waits while the process is paused; null if it runs. */
  private held: (() => void)[] | null = null;

  constructor(
    readonly id: MemberId,
    readonly clock: SimClock,
    random: Seeded,
    private readonly around: Surroundings,
  ) {
    this.disk = new SimDisk({
      random,
      clock: this.processClock(),
      latencyMs: around.nature.latencyMs,
      reorders: true,
    });
    this.storage = this.disk.open();
  }

  /** True from that fault until the ledger again has all that the member may have confirmed. */
  get mayLackVotes(): boolean {
    const floor = this.member?.['log'].floor.index ?? Infinity;
    return (this.lostVotes &&= (this.ledger?.head().index ?? 0) < floor);
  }

  get isDown(): boolean {
    return this.member === null && this.recall === null && !this.isStarting;
  }

  /**
   * Resolves when the member runs or has failed (`error`). Never resolves if the machine is killed
   * first.
   */
  async start(): Promise<void> {
    const { storage, around } = this;
    this.error = null;
    this.isStarting = true;
    const port = around.mutant.storage?.(storage) ?? storage;
    try {
      const ledger = await Ledger.open({ storage: port, genesis: GENESIS, writer: true });
      // Every earlier command with the ledger open would have done this, too.
      if (ledger.unsaved > COMMAND_CHECKPOINT_ENTRIES_MIN) await ledger.checkpoint();
      const options = this.options(ledger, port);
      const startMember = async (): Promise<void> => {
        const member = await RunningMember.start(options);
        around.mutant.member?.(member);
        around.started(this, member);
        this.ledger = ledger;
        this.member = member;
        this.recall = null;
      };
      this.recall = await MemberRecall.ifNeeded(options, startMember);
      await (this.recall?.start() ?? startMember());
      this.isStarting = false;
    } catch (error) {
      // A command that finds the disk full fails, and the user runs it again.
      if (error instanceof WnError && error.code === 'disk_full') this.excuses.add(error.code);
      this.ended(error);
    }
  }

  private options(ledger: Ledger, storage: Storage): MemberOptions {
    const { id, around } = this;
    const process = this.storage;
    return {
      ...{ id, ledger, storage, clock: this.processClock(), rng: around.rng },
      signer: memberKey(id),
      records: { last: () => this.walRecords, note: (count) => (this.walRecords = count) },
      tickMs: TICK_MS,
      send: (to, frame) => {
        if (process === this.storage) around.send(to, frame);
      },
      admits: () => true,
      expire: around.expire,
      raft: {
        maxSizePerMsg: around.nature.messageBytes,
        maxInflightMsgs: around.nature.messagesInflight,
        ...(around.onStep && { onStep: around.onStep }),
      },
      settled: (settled) => around.settled(this, settled),
      failed: (error) => {
        if (process === this.storage) this.ended(error);
      },
    };
  }

  /** Returns the ledger, from the disk if the machine is down. */
  async kept(): Promise<Ledger> {
    if (this.member !== null && this.ledger !== null) return this.ledger;
    return Ledger.open({ storage: this.storage, genesis: GENESIS, writer: false });
  }

  private ended(error: unknown): void {
    this.crash(false);
    this.error = error;
  }

  /** Removes all disk faults. */
  mend(): void {
    this.disk.capacityBytes = Infinity;
    this.disk.latencyMs = this.around.nature.latencyMs;
    this.disk.onWrite = () => undefined;
    this.disk.unplan();
  }

  /** True if an injected disk fault explains why it stopped. */
  get isExcused(): boolean {
    return this.error instanceof WnError && this.excuses.has(this.error.code);
  }

  /** Kills the process, or with `power` the whole machine. */
  crash(power: boolean): void {
    const { member, recall } = this;
    void recall?.stop();
    this.recall = null;
    this.member = null;
    this.isStarting = false;
    this.held = null;
    this.disk.onWrite = () => undefined;
    if (member !== null) void member.stop();
    if (power) this.disk.crash();
    else this.disk.kill(this.storage);
    this.storage = this.disk.open();
  }

  /** Calls `strike` during the n-th write from now. */
  onWrite(n: number, strike: () => void): void {
    let left = n;
    this.disk.onWrite = () => {
      if (--left > 0) return;
      this.disk.onWrite = () => undefined;
      this.clock.after(0, strike);
    };
  }

  /** Pauses the process like SIGSTOP. Incoming work waits until `resume`. */
  pause(): void {
    this.held ??= [];
  }

  resume(): void {
    const held = this.held ?? [];
    this.held = null;
    for (const run of held) run();
  }

  /** Runs `work` now, or after the pause. */
  run(work: () => void): void {
    if (this.held === null) work();
    else this.held.push(work);
  }

  private processClock(): Clock {
    const { clock } = this;
    return {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, run) => clock.after(delayMs, () => this.run(run)),
    };
  }
}
