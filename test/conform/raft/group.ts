/**
 * The members of a scripted case, with their messages. Everything waits until the
 * script asks for it. A member's state machine appends the data that it applies.
 */
import { EMPTY_CONF } from '../../../src/consensus/raft/confChange.js';
import { decodeConfChange } from '../../../src/consensus/raft/confCodec.js';
import { MemoryStorage } from '../../consensus/raft/memory.js';
import { NO_BYTES } from '../../../src/consensus/raft/messages.js';
import { RaftNode } from '../../../src/consensus/raft/node.js';
import {
  type RaftConfig,
  type RaftEntry,
  type HardState,
  type RaftId,
  type Message,
  type MessageType,
  type Snapshot,
  type StepResult,
} from '../../../src/consensus/raft/types.js';
import { concat } from '../../../src/core/bytes.js';
import { describeMessage, describeReady } from './describe.js';
import { Output } from './output.js';

/** etcd's defaults in these cases: no limits, and none of the options that the product always uses. */
const DEFAULTS = {
  electionTick: 3,
  heartbeatTick: 1,
  maxSizePerMsg: Infinity,
  maxCommittedSizePerReady: Infinity,
  maxUncommittedSize: Infinity,
  maxInflightMsgs: 2 ** 31 - 1,
  maxInflightBytes: Infinity,
  preVote: false,
  checkQuorum: false,
} as const;

export const EMPTY_SNAPSHOT: Snapshot = {
  metadata: { index: 0, term: 0, confState: EMPTY_CONF },
  data: NO_BYTES,
};

export type Options = Partial<Omit<RaftConfig, 'id' | 'storage' | 'random'>>;

/** Thrown if a case needs a feature that this Raft doesn't have. */
export class Unsupported extends Error {}

export interface Member {
  readonly id: RaftId;
  readonly node: RaftNode;
  readonly storage: MemoryStorage;
  /** The state after each applied entry. The last one is sent as a snapshot. */
  readonly history: Snapshot[];
}

export interface Recipient {
  readonly id: RaftId;
  readonly drop: boolean;
}

export class Group {
  readonly output = new Output();
  readonly members: Member[] = [];
  messages: Message[] = [];

  member(id: RaftId): Member {
    const member = this.members[id - 1];
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }

  add(options: Options, snapshot: Snapshot): void {
    const id = this.members.length + 1;
    const storage = new MemoryStorage();
    const history = [snapshot];
    if (snapshot !== EMPTY_SNAPSHOT) storage.applySnapshot(snapshot);
    storage.snapshot = () => history.at(-1) ?? EMPTY_SNAPSHOT;
    const node = new RaftNode({
      ...DEFAULTS,
      ...options,
      id,
      storage,
      random: () => 0,
    });
    this.members.push({ id, node, storage, history });
  }

  processReady(member: Member): void {
    const { node } = member;
    const ready = node.ready();
    this.output.write(describeReady(ready));
    storeWork(member, ready.hardState, ready.entries, ready.snapshot);
    applyWork(member, ready.committedEntries);
    this.messages.push(...ready.messages);
    node.advance();
  }

  waitingFor(id: RaftId, type?: MessageType): readonly Message[] {
    return this.messages.filter(
      (message) => message.to === id && (type === undefined || message.type === type),
    );
  }

  /** Delivers or drops the waiting messages and returns their number. */
  deliver(recipients: readonly Recipient[], type?: MessageType): number {
    let count = 0;
    for (const recipient of recipients) {
      const waiting = new Set(this.waitingFor(recipient.id, type));
      this.messages = this.messages.filter((message) => !waiting.has(message));
      count += waiting.size;
      for (const message of waiting) {
        this.output.write(`${recipient.drop ? 'dropped: ' : ''}${describeMessage(message)}\n`);
        if (recipient.drop) continue;
        const refused = refusalOf(this.member(recipient.id).node.step(message));
        if (refused !== null) this.output.write(`${refused}\n`);
      }
    }
    return count;
  }

  /** Repeats until `members` have nothing left to do. */
  stabilize(members: readonly Member[]): void {
    for (let busy = true; busy;) {
      busy = false;
      const each = (
        title: string,
        waits: (m: Member) => boolean,
        run: (m: Member) => void,
      ): void => {
        for (const member of members.filter(waits)) {
          this.output.write(`> ${member.id} ${title}\n`);
          run(member);
          busy = true;
        }
      };
      const indented = (run: () => void): void => this.output.indented(run);
      each(
        'handling Ready',
        (m) => m.node.hasReady(),
        (m) => indented(() => this.processReady(m)),
      );
      each(
        'receiving messages',
        ({ id }) => this.waitingFor(id).length > 0,
        ({ id }) => indented(() => void this.deliver([{ id, drop: false }])),
      );
    }
  }
}

/** Returns etcd's error text for a step that changed nothing. */
export function refusalOf(result: StepResult): string | null {
  switch (result) {
    case 'ok':
      return null;
    case 'unknownMember':
      return 'raft: cannot step as peer not found';
    default:
      return 'raft proposal dropped';
  }
}

function storeWork(
  { storage }: Member,
  hardState: HardState | null,
  entries: readonly RaftEntry[],
  snapshot: Snapshot | null,
): void {
  if (hardState !== null) storage.setHardState(hardState);
  if (snapshot !== null) storage.applySnapshot(snapshot);
  else storage.append(entries);
}

function applyWork({ node, history }: Member, entries: readonly RaftEntry[]): void {
  for (const { index, term, type, data } of entries) {
    const before = history.at(-1) ?? EMPTY_SNAPSHOT;
    const change = type === 'confChange' ? decodeConfChange(data) : null;
    const confState = change === null ? before.metadata.confState : node.applyConfChange(change);
    const update = change === null ? data : change.context;
    history.push({ metadata: { index, term, confState }, data: concat([before.data, update]) });
  }
}
