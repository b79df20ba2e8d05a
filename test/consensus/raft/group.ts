/**
 * A Raft group in memory, with storage that survives crashes. Messages move only when a test says
 * so. After every step of a member, these invariants are checked (thesis, Figure 3.2): election
 * safety, leader completeness and state machine safety. A read must also see everything that was
 * committed when it was requested.
 */
import assert from 'node:assert/strict';
import { EMPTY_CONF } from '../../../src/consensus/raft/confChange.js';
import { decodeConfChange } from '../../../src/consensus/raft/confCodec.js';
import { MemoryStorage } from './memory.js';
import { mayPrecedePersistence, NO_BYTES } from '../../../src/consensus/raft/messages.js';
import { RaftNode } from '../../../src/consensus/raft/node.js';
import {
  type RaftConfig,
  type ConfState,
  type RaftEntry,
  type Index,
  type RaftId,
  type Message,
  type Ready,
  type Snapshot,
  type Term,
} from '../../../src/consensus/raft/types.js';
import { toHex, utf8 } from '../../../src/core/bytes.js';
import { Seeded } from '../../sim/random.js';

export type Options = Partial<Omit<RaftConfig, 'id' | 'storage' | 'random'>>;

/** The points in the handling of a `Ready` at which a member can crash. */
export type Stage = 'taken' | 'sent early' | 'stored' | 'sent' | 'applied';
export const STAGES: readonly Stage[] = ['taken', 'sent early', 'stored', 'sent', 'applied'];

export class Member {
  readonly id: RaftId;
  readonly storage = new MemoryStorage();
  node: RaftNode;
  applied: Index;
  #confState: ConfState;

  constructor(id: RaftId, start: Snapshot, options: Options, random: Seeded) {
    this.id = id;
    if (start.metadata.index > 0) this.storage.applySnapshot(start);
    this.applied = start.metadata.index;
    this.#confState = start.metadata.confState;
    const stored = this.storage.snapshot.bind(this.storage);
    this.storage.snapshot = () => {
      if (this.applied > stored().metadata.index) {
        this.storage.createSnapshot(this.applied, this.#confState, NO_BYTES);
      }
      return stored();
    };
    this.node = this.start(options, random);
  }

  /** Starts the member as after a crash: stored data is there, work in progress is lost. */
  start(options: Options, random: Seeded): RaftNode {
    const { index, confState } = MemoryStorage.prototype.snapshot.call(this.storage).metadata;
    this.applied = index;
    this.#confState = confState;
    this.node = new RaftNode({
      electionTick: 10,
      heartbeatTick: 1,
      ...options,
      id: this.id,
      storage: this.storage,
      applied: index,
      random: (below) => random.int(0, below - 1),
    });
    return this.node;
  }

  get role(): string {
    return this.node.raft.role;
  }

  get term(): Term {
    return this.node.raft.term;
  }

  get committed(): Index {
    return this.node.raft.log.committed;
  }

  /** Returns `term:data` of every entry in the log. */
  entries(): readonly string[] {
    const { log } = this.node.raft;
    return (log.entries(log.firstIndex(), Infinity) ?? []).map(shown);
  }

  store({ hardState, entries, snapshot }: Pick<Ready, 'hardState' | 'entries' | 'snapshot'>): void {
    if (hardState !== null) this.storage.setHardState(hardState);
    if (snapshot !== null) {
      this.storage.applySnapshot(snapshot);
      this.applied = snapshot.metadata.index;
      this.#confState = snapshot.metadata.confState;
    } else {
      this.storage.append(entries);
    }
  }

  apply(entries: readonly RaftEntry[]): void {
    for (const { index, type, data } of entries) {
      assert.equal(index, this.applied + 1, `member ${this.id} applies in order`);
      if (type === 'confChange') {
        this.#confState = this.node.applyConfChange(decodeConfChange(data));
      }
      this.applied = index;
    }
  }
}

function shown({ term, type, data }: RaftEntry): string {
  return `${term}:${type === 'confChange' ? toHex(data) : Buffer.from(data).toString()}`;
}

export function conf(voters: readonly RaftId[], learners: readonly RaftId[] = []): ConfState {
  return { ...EMPTY_CONF, voters, learners };
}

export class Group {
  readonly members = new Map<RaftId, Member>();
  readonly random: Seeded;
  wire: Message[] = [];
  /** Delivers, changes or drops (null) a message. */
  carry: (message: Message) => Message | null = (message) => message;
  readonly #options: Options;
  readonly #leaders = new Map<Term, RaftId>();
  readonly #committed = new Map<Index, string>();
  #committedTo: Index = 1;
  readonly #checkedTo = new Map<RaftId, Index>();
  /** By context: the commit index when the read was requested. */
  readonly #reads = new Map<string, Index>();
  readsServed = 0;

  constructor(confState: ConfState, options: Options = {}, seed = 1) {
    this.#options = options;
    this.random = new Seeded(seed);
    const start = { metadata: { index: 1, term: 1, confState }, data: NO_BYTES };
    for (const id of [...confState.voters, ...confState.learners]) this.add(id, start);
  }

  /** Adds a member. Without `start`, it knows nothing, not even its group. */
  add(id: RaftId, start?: Snapshot): Member {
    const nothing = { metadata: { index: 0, term: 0, confState: EMPTY_CONF }, data: NO_BYTES };
    const member = new Member(id, start ?? nothing, this.#options, this.random);
    this.members.set(id, member);
    return member;
  }

  member(id: RaftId): Member {
    const member = this.members.get(id);
    assert.ok(member, `no member ${id}`);
    return member;
  }

  get all(): readonly Member[] {
    return [...this.members.values()];
  }

  /** The leader of the latest term. */
  get leader(): Member | undefined {
    return this.all.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term)[0];
  }

  crash(member: Member): void {
    member.start(this.#options, this.random);
    this.#checkedTo.delete(member.id);
    this.check(member);
  }

  read(member: Member): void {
    const context = `read ${this.#reads.size}`;
    this.#reads.set(context, this.#committedTo);
    member.node.readIndex(utf8(context));
  }

  /** Handles one `Ready` in the documented order. With `stage`, the member crashes at that point. */
  processReady(member: Member, stage?: Stage): void {
    const ready = member.node.ready();
    const steps: Record<Stage, () => void> = {
      taken: () => this.#takeReads(ready),
      'sent early': () => void this.wire.push(...ready.messages.filter(mayPrecedePersistence)),
      stored: () => member.store(ready),
      sent: () => void this.wire.push(...ready.messages.filter((m) => !mayPrecedePersistence(m))),
      applied: () => member.apply(ready.committedEntries),
    };
    for (const at of STAGES) {
      if (at === stage) return this.crash(member);
      steps[at]();
    }
    member.node.advance();
    this.check(member);
  }

  #takeReads({ readStates }: Ready): void {
    for (const { index, context } of readStates) {
      const asked = this.#reads.get(Buffer.from(context).toString()) ?? Infinity;
      assert.ok(index >= asked, `a read at ${index} misses what was committed up to ${asked}`);
      this.readsServed++;
    }
  }

  /** Delivers a message, unless the wire drops it or the receiver doesn't exist. */
  deliver(message: Message): void {
    const to = this.members.get(message.to);
    const carried = this.carry(message);
    if (to === undefined || carried === null) return;
    to.node.step(carried);
    this.check(to);
  }

  /** Blocks all links for which `link` returns false. */
  cut(link: (from: RaftId, to: RaftId) => boolean): void {
    this.carry = (message) => (link(message.from, message.to) ? message : null);
  }

  /** Blocks all messages from and to `id`. */
  isolate(id: RaftId): void {
    this.cut((from, to) => from !== id && to !== id);
  }

  /** Delivers all messages, and those that result from them, until none are left. */
  settle(rounds = 1_000): void {
    for (let round = 0; round < rounds; round++) {
      for (const member of this.all) {
        while (member.node.hasReady()) this.processReady(member);
      }
      if (this.wire.length === 0) return;
      const wire = this.wire;
      this.wire = [];
      for (const message of wire) this.deliver(message);
    }
    assert.fail('the group does not come to rest');
  }

  /** Advances all clocks by a tick and handles everything that follows, `count` times. */
  tick(count = 1): void {
    for (let n = 0; n < count; n++) {
      for (const member of this.all) {
        member.node.tick();
        this.check(member);
      }
      this.settle();
    }
  }

  elect(id: RaftId): Member {
    const member = this.member(id);
    member.node.campaign();
    this.settle();
    assert.equal(member.role, 'leader', `member ${id} leads`);
    return member;
  }

  check(member: Member): void {
    const { role, term, log } = member.node.raft;
    if (role === 'leader' && this.#leaders.get(term) !== member.id) {
      assert.equal(this.#leaders.get(term), undefined, `one leader in term ${term}`);
      this.#leaders.set(term, member.id);
      this.#checkComplete(member);
    }
    const first = Math.max(this.#checkedTo.get(member.id) ?? 1, log.firstIndex() - 1) + 1;
    const entries = first > log.committed ? [] : log.slice(first, log.committed + 1, Infinity);
    for (const entry of entries ?? []) {
      const known = this.#committed.get(entry.index);
      const own = shown(entry);
      assert.equal(own, known ?? own, `entry ${entry.index}, committed at member ${member.id}`);
      this.#committed.set(entry.index, own);
    }
    this.#checkedTo.set(member.id, log.committed);
    this.#committedTo = Math.max(this.#committedTo, log.committed);
  }

  /** Checks that a leader has everything that was ever committed. */
  #checkComplete({ id, node }: Member): void {
    const { log } = node.raft;
    for (const [index, text] of this.#committed) {
      const term = log.term(index);
      if (index < log.firstIndex()) continue;
      assert.equal(`${term}:`, `${text.split(':')[0]}:`, `leader ${id} has entry ${index}`);
    }
  }

  /** Checks that logs with a common entry are identical before it. */
  checkLogsMatch(): void {
    for (const a of this.all) for (const b of this.all) if (a.id < b.id) checkMatch(a, b);
  }
}

function checkMatch(a: Member, b: Member): void {
  const [logA, logB] = [a.node.raft.log, b.node.raft.log];
  const first = Math.max(logA.firstIndex(), logB.firstIndex());
  let same = Math.min(logA.lastIndex(), logB.lastIndex());
  while (same >= first && logA.term(same) !== logB.term(same)) same--;
  if (same < first) return;
  const upTo = (log: typeof logA): readonly string[] =>
    (log.slice(first, same + 1, Infinity) ?? []).map(shown);
  assert.deepEqual(upTo(logA), upTo(logB), `logs of ${a.id} and ${b.id} up to ${same}`);
}
