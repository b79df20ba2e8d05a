/** Fixed keys, short helpers for requests and entries, and a log that can certify itself. */
import { utf8 } from '../../../src/core/bytes.js';
import type { Signer } from '../../../src/core/model/crypto.js';
import { hash } from '../../../src/core/model/crypto.js';
import { hlcFromMs } from '../../../src/core/model/hlc.js';
import type { NodeId } from '../../../src/core/model/ids.js';
import type { FieldPath } from '../../../src/core/model/op.js';
import { encodeCap, type SignedCap } from '../../../src/caps/cap.js';
import { RIGHT_BITS, parseRights } from '../../../src/caps/acts.js';
import { signVote } from '../../../src/consensus/strong/certificate.js';
import { encodeEntryData } from '../../../src/consensus/strong/entry.js';
import { evaluate, initialState, type Evaluation } from '../../../src/consensus/strong/evaluate.js';
import { genesisOf, groupFromGenesis } from '../../../src/consensus/strong/group.js';
import { rootOf } from '../../../src/consensus/strong/merkle.js';
import {
  createdNodeId,
  encodeRequest,
  signRequests,
} from '../../../src/consensus/strong/request.js';
import type { Ledger } from '../../../src/consensus/ledger/ledger.js';
import { encodeLedgerRecord } from '../../../src/consensus/ledger/records.js';
import type { StrongState } from '../../../src/consensus/strong/state.js';
import type {
  Action,
  EncodedSignedCap,
  Certificate,
  MembershipChange,
  StrongEntryType,
  Expectation,
  CreationStep,
  Member,
  MemberId,
  EntryOutcome,
  Request,
  StrongEntry,
} from '../../../src/consensus/strong/types.js';
import {
  alice,
  bob,
  creator,
  forge,
  genesis as genesisCommit,
  keyOf,
  NOW_MS,
  ROOT,
  ROOT_CAP,
} from '../../caps/fixtures.js';

export { alice, bob, creator, NOW_MS, ROOT, ROOT_CAP };
export const GENESIS = genesisOf(genesisCommit);
export const GROUP = groupFromGenesis(GENESIS);

export const STRONG = parseRights('write,strong');
export const ALICE_CAP = forge(ROOT_CAP, creator, alice, { act: STRONG });
export const BOB_CAP = forge(ROOT_CAP, creator, bob, { act: STRONG });

/** Returns a member's key; member 1 is the founder. */
export function memberKey(id: MemberId): Signer {
  const key = memberKeys.get(id) ?? keyOf(`member ${id}`);
  memberKeys.set(id, key);
  return key;
}

const memberKeys = new Map<MemberId, Signer>([[1, creator]]);

export function memberOf(id: MemberId): Member {
  const seat = id.toString(16).padStart(16, '0');
  const device = memberKey(id).publicKey;
  return id === 1
    ? { id, device, seat: GENESIS.seat, address: '' }
    : { id, device, seat, address: `wn://member-${id}` };
}

export function carried(...caps: readonly SignedCap[]): readonly EncodedSignedCap[] {
  return caps.map(({ cap, sig }) => ({
    cap: Uint8Array.from(encodeCap(cap)),
    sig: Uint8Array.from(sig ?? []),
  }));
}

const voters = new Map<MemberId, Who>();

/** Returns a member with the right to vote, as an author of requests. */
export function voter(id: MemberId): Who {
  if (id === 1) return CREATOR;
  const key = memberKey(id);
  const known = voters.get(id) ?? {
    key,
    cap: forge(ROOT_CAP, creator, key, { act: RIGHT_BITS.vote | RIGHT_BITS.read }),
  };
  voters.set(id, known);
  return known;
}

/** Returns the change that adds a member. */
export function add(id: MemberId): MembershipChange {
  return { change: 'add', member: memberOf(id), caps: carried(voter(id).cap) };
}

let nonces = 0;

/** Returns 16 bytes that are new in this run. */
export function nextNonce(): Uint8Array {
  return Uint8Array.from(hash('wn/file/1', utf8(`nonce ${nonces++}`)).subarray(0, 16));
}

export interface Who {
  readonly key: Signer;
  readonly cap: SignedCap;
}

export const CREATOR: Who = { key: creator, cap: ROOT_CAP };
export const ALICE: Who = { key: alice, cap: ALICE_CAP };
export const BOB: Who = { key: bob, cap: BOB_CAP };

/** Returns a worknode below the root, with the proof of its location. */
export function worknode(name: string): { readonly id: NodeId; readonly steps: [CreationStep] } {
  const salt = Uint8Array.from(hash('wn/file/1', utf8(name)).subarray(0, 16));
  const step = { device: creator.publicKey, salt, index: 0 };
  const author = { author: creator.publicKey, nonce: salt };
  return { id: createdNodeId(author, 0, ROOT), steps: [step] };
}

export const NODES = ['a', 'b', 'c'].map(worknode);
export const [A, B, C] = NODES.map(({ id }) => id) as [NodeId, NodeId, NodeId];

export function request(
  who: Who,
  actions: readonly Action[],
  change: Partial<Request> = {},
): Request {
  return {
    group: GROUP.id,
    author: who.key.publicKey,
    cap: who.cap.id,
    caps: who.cap.sig === null ? [] : carried(who.cap),
    hlc: hlcFromMs(NOW_MS),
    nonce: nextNonce(),
    creationSteps: NODES.map(({ steps }) => steps),
    actions,
    expects: [],
    ...change,
  };
}

export const set = (
  node: NodeId,
  value: string | number,
  path: FieldPath = ['status'],
): Action => ({
  action: 'set',
  node,
  path,
  type: 0,
  value,
});

/** A log whose entries are evaluated and can be certified. */
export class TestLog {
  state: StrongState;
  readonly entries: { readonly entry: StrongEntry; readonly evaluation: Evaluation }[] = [];
  term = 1;
  timeMs = NOW_MS;
  /** The configuration that certifies the last entry. */
  voters: StrongState['configuration'];

  constructor() {
    this.state = initialState(GROUP);
    this.voters = this.state.configuration;
  }

  /** Appends an entry with any data. */
  append(data: Uint8Array, type: StrongEntryType = 'normal'): Evaluation {
    const entry = { index: this.state.index + 1, term: this.term, type, data };
    this.voters = this.state.configuration;
    const evaluation = evaluate(this.state, entry);
    this.state = evaluation.state;
    this.entries.push({ entry, evaluation });
    return evaluation;
  }

  data(who: Who, made: Request): Uint8Array {
    const [signed] = signRequests([encodeRequest(made)], who.key);
    if (signed === undefined) throw new Error('nothing was signed');
    return encodeEntryData(this.timeMs, signed);
  }

  /** Appends an entry with one request. */
  ask(who: Who, actions: readonly Action[], change: Partial<Request> = {}): EntryOutcome {
    const group = this.state.group.id;
    const made = request(who, actions, { group, hlc: hlcFromMs(this.timeMs), ...change });
    const type = actions.some(({ action }) => action === 'configure') ? 'confChange' : 'normal';
    return this.append(this.data(who, made), type).outcome;
  }

  expecting(
    who: Who,
    actions: readonly Action[],
    ...expects: readonly Expectation[]
  ): EntryOutcome {
    return this.ask(who, actions, { expects });
  }

  /** Changes the configuration through a joint one, like Raft. */
  configure(...changes: readonly MembershipChange[]): void {
    this.beginChange(...changes);
    this.endChange();
  }

  beginChange(...changes: readonly MembershipChange[]): void {
    this.ask(CREATOR, [{ action: 'configure', changes }]);
  }

  endChange(): void {
    this.append(new Uint8Array(0), 'confChange');
  }

  /** Continues after a recovered ledger. */
  follow(ledger: Ledger): void {
    const { index, term, configuration } = ledger.state;
    const [entry] = ledger.entries(index, index + 1, Infinity);
    if (entry === undefined) throw new Error('an empty ledger');
    this.entries.length = index - 1;
    this.entries.push({ entry, evaluation: evaluate(this.before(index), entry) });
    [this.state, this.term, this.voters] = [ledger.state, term, configuration];
  }

  private before(index: number): StrongState {
    return this.entries[index - 2]?.evaluation.state ?? initialState(GROUP);
  }

  /** Returns a certificate of the last entry, signed by the given members or all voters. */
  certificate(signers?: readonly MemberId[], change: Partial<Certificate> = {}): Certificate {
    const { voters, outgoing } = this.voters;
    const all = [...new Set([...voters, ...outgoing].map(({ id }) => id))];
    const ballot = {
      configuration: this.voters.index,
      term: this.term,
      index: this.state.index,
      root: rootOf(this.state.tree),
    };
    const signatures = [...(signers ?? all)]
      .sort((a, b) => a - b)
      .map((member) => {
        const { sig } = signVote(
          this.state.group.id,
          this.voters,
          member,
          ballot,
          memberKey(member),
        );
        return { member, sig };
      });
    return { ...ballot, signatures, ...change };
  }
}

/** Returns the records of entries from `from` on, followed by a certificate. */
export function payloads(log: TestLog, from = 0, certificate = log.certificate()): Uint8Array[] {
  return [
    ...log.entries.slice(from).map(({ entry }) => encodeLedgerRecord({ record: 'entry', entry })),
    encodeLedgerRecord({ record: 'certificate', certificate }),
  ];
}

/** Returns an outcome as one word. */
export function word(outcome: EntryOutcome): string {
  if (outcome.outcome === 'rejected') return outcome.reason;
  return outcome.outcome;
}
