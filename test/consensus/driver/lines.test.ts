/** Tests questions to a group over a line, including invalid messages and missing rights. */
import assert from 'node:assert/strict';
import { encodeCanonical } from '../../../src/core/encoding/canonical.js';
import { hlcFromMs } from '../../../src/core/model/hlc.js';
import { WnError, type ErrorCode } from '../../../src/core/errors.js';
import { STRONG_RPC_IDLE_MS } from '../../../src/consensus/limits.js';
import type { SecureChannel } from '../../../src/core/ports.js';
import { checkAdmissible } from '../../../src/consensus/driver/proposals.js';
import { serveRpc } from '../../../src/consensus/driver/rpcServer.js';
import { RpcClient } from '../../../src/consensus/driver/rpcClient.js';
import type { Decider, GroupStatus } from '../../../src/consensus/driver/decider.js';
import {
  decodeReply,
  decodeCall,
  encodeReply,
  encodeCall,
  type RpcReply,
  type RpcCall,
} from '../../../src/consensus/driver/rpcMessages.js';
import { encodeLedgerRecord } from '../../../src/consensus/ledger/records.js';
import { encodeRequest, signRequests } from '../../../src/consensus/strong/request.js';
import type {
  Attestation,
  FreshnessInquiry,
  Request,
  SignedRequest,
} from '../../../src/consensus/strong/types.js';
import { inMemoryChannelPair } from '../../../src/sync/inProcess.js';
import { seededRng, settle, TestClock } from '../../sync/channels.js';
import {
  A,
  ALICE,
  CREATOR,
  GROUP,
  memberOf,
  NOW_MS,
  request,
  set,
  TestLog,
} from '../strong/fixtures.js';

const TERMS = { timeoutMs: 900, hops: 2 };
const STATUS: GroupStatus = {
  group: GROUP.id,
  term: 3,
  leader: memberOf(1).device,
  commit: 7,
  members: [{ device: memberOf(1).device, address: '', role: 'voter', state: 'leads' }],
};

function signed(change: Partial<Request> = {}, who = ALICE): SignedRequest {
  const [one] = signRequests([encodeRequest(request(who, [set(A, 'x')], change))], who.key);
  assert.ok(one !== undefined);
  return one;
}

const INQUIRY: FreshnessInquiry = { nonce: 'told by phone', node: A };
const WORDS: readonly Attestation[] = [
  { member: 1, configuration: 0, index: 7, last: 4, sig: new Uint8Array(64) },
];

const QUESTIONS: readonly RpcCall[] = [
  { ask: 'submit', ...TERMS, requests: [signed(), signed()] },
  { ask: 'refresh', ...TERMS },
  { ask: 'after', index: 5 },
  { ask: 'status', ...TERMS },
  { ask: 'attest', ...TERMS, ...INQUIRY },
];
const ANSWERS: readonly RpcReply[] = [
  { say: 'reached', index: 9 },
  { say: 'records', last: true, records: [new Uint8Array(3), new Uint8Array()] },
  { say: 'state', ...STATUS },
  { say: 'refused', code: 'no_quorum', text: 'nobody' },
  { say: 'attested', attestations: WORDS },
];

const CALL = { timeoutMs: 1_000, hops: 2 };

class Host implements Decider {
  readonly asked: unknown[] = [];
  fault: ErrorCode | null = null;
  held: readonly Uint8Array[] = [];
  wait: Promise<void> = Promise.resolve();

  async submit(requests: readonly SignedRequest[], terms: unknown): Promise<number> {
    this.asked.push(['submit', requests.length, terms]);
    await this.wait;
    if (this.fault !== null) throw new WnError(this.fault, '/home/somebody/secret');
    return 42;
  }

  refresh(terms: unknown): Promise<number> {
    this.asked.push(['refresh', terms]);
    return Promise.resolve(43);
  }

  waitForEntry(): Promise<void> {
    return this.wait;
  }

  waitInQueue(): Promise<never> {
    return Promise.reject(new Error('not asked'));
  }

  records(): Promise<readonly Uint8Array[]> {
    return Promise.resolve(this.held);
  }

  status(): Promise<GroupStatus> {
    return Promise.resolve(STATUS);
  }

  attest(inquiry: FreshnessInquiry): Promise<readonly Attestation[]> {
    this.asked.push(inquiry);
    return Promise.resolve(WORDS);
  }
}

describe('a group asked over a line', () => {
  let clock: TestClock;
  let host: Host;
  let far: SecureChannel;
  let line: RpcClient;
  let answering: Promise<void>;
  let mayAsk: boolean;
  beforeEach(() => {
    clock = new TestClock();
    host = new Host();
    const [near, other] = inMemoryChannelPair();
    far = other;
    line = new RpcClient(near, clock);
    mayAsk = true;
    answering = serveRpc(far, host, clock, () => Promise.resolve(mayAsk));
    answering.catch(() => undefined);
  });

  it('answers one question after the other, and leaves no timer behind', async () => {
    assert.equal(await line.submit([signed()], CALL), 42);
    assert.equal(await line.refresh(CALL), 43);
    assert.deepEqual(await line.status(CALL), STATUS);
    assert.deepEqual(await line.attest(INQUIRY, CALL), WORDS);
    assert.deepEqual(host.asked, [['submit', 1, TERMS], ['refresh', TERMS], INQUIRY]);
    await line.close();
    await answering;
    assert.equal(clock.pending, 0);
  });

  it('hands out records of any length, whole and in order', async () => {
    const chance = seededRng(3);
    host.held = Array.from({ length: 40 }, (_, at) => chance.bytes(1 + at * 6_000));
    const records = await line.records(0, CALL);
    assert.deepEqual(records.map(Buffer.from), host.held.map(Buffer.from));
    host.held = [];
    assert.deepEqual(await line.records(0, CALL), []);
  });

  it('tells what surely came to nothing from what may count all the same', async () => {
    for (const [fault, code] of [
      ['no_quorum', 'no_quorum'],
      ['denied', 'denied'],
      ['unknown_outcome', 'unknown_outcome'],
      ['disk_full', 'unknown_outcome'],
    ] as const) {
      host.fault = fault;
      await assert.rejects(line.submit([signed()], CALL), (error: WnError) => {
        assert.equal(error.code, code);
        assert.doesNotMatch(`${error.message}${String(error.cause)}`, /secret/);
        return true;
      });
    }
    host.fault = null;
    assert.equal(await line.submit([signed()], CALL), 42, 'the line goes on');
  });

  it('never calls failed what was sent and not answered, and asks nothing more there', async () => {
    host.wait = new Promise(() => undefined);
    const late = line.submit([signed()], CALL);
    await settle();
    clock.advance(1_000);
    await assert.rejects(late, { code: 'unknown_outcome' });
    await assert.rejects(line.submit([signed()], CALL), { code: 'unreachable' });
  });

  it('is left by the answerer when nobody asks any more', async () => {
    await line.refresh(CALL);
    await settle();
    clock.advance(STRONG_RPC_IDLE_MS);
    await answering;
    await assert.rejects(line.refresh(CALL), { code: 'unreachable' });
  });

  it('reads back what it writes', () => {
    for (const question of QUESTIONS) {
      const bytes = encodeCall(question);
      assert.deepEqual(encodeCall(decodeCall(bytes)), bytes);
    }
    for (const answer of ANSWERS) {
      const bytes = encodeReply(answer);
      assert.deepEqual(encodeReply(decodeReply(bytes)), bytes);
    }
  });

  it('takes anything for a message or for `invalid`, and nothing else', () => {
    const chance = seededRng(Number(process.env['SEED'] ?? 11));
    const all = [...QUESTIONS.map(encodeCall), ...ANSWERS.map(encodeReply)];
    let refused = 0;
    for (let round = 0; round < 4_000; round++) {
      const bytes = Uint8Array.from(all[round % all.length] ?? []);
      for (let times = chance.below(4); times >= 0; times--) {
        bytes[chance.below(bytes.byteLength)] = chance.below(256);
      }
      const cut = chance.below(4) === 0 ? bytes.subarray(0, chance.below(bytes.byteLength)) : bytes;
      for (const decode of [decodeCall, decodeReply]) {
        try {
          decode(cut);
        } catch (error) {
          assert.ok(error instanceof WnError && error.code === 'invalid', String(error));
          refused += 1;
        }
      }
    }
    assert.ok(refused > 4_000);
    const many = encodeCanonical([0, 1, 1, Array.from({ length: 100_000 }, () => '')]);
    assert.throws(() => decodeCall(many), /too many items/);
  });

  it('hangs up on who loses the right while the line is open', async () => {
    assert.equal(await line.submit([signed()], CALL), 42);
    mayAsk = false;
    await assert.rejects(line.submit([signed()], CALL));
    await answering;
    assert.deepEqual(host.asked, [['submit', 1, TERMS]]);
  });

  it('gives who has lost the right the records up to the own request, and no later ones', async () => {
    host.held = [41, 42, 43].map((index) => {
      const certificate = {
        configuration: 0,
        term: 1,
        index,
        root: new Uint8Array(32),
        signatures: [],
      };
      return encodeLedgerRecord({ record: 'certificate', certificate });
    });
    assert.equal(await line.submit([signed()], CALL), 42);
    mayAsk = false;
    assert.equal((await line.records(40, CALL)).length, 2);
    await assert.rejects(line.records(42, CALL));
  });

  it('cuts off who sends rubbish', async () => {
    const [near, other] = inMemoryChannelPair();
    const answered = serveRpc(other, host, clock, () => Promise.resolve(true));
    await near.send(Uint8Array.of(1, 255, 255));
    await assert.rejects(answered, { code: 'invalid' });
    for await (const frame of near.frames()) assert.fail(`an answer: ${frame.byteLength} bytes`);
  });
});

describe('what is worth an entry', () => {
  const log = new TestLog();
  const check = (one: SignedRequest): void => checkAdmissible(log.state, one, NOW_MS);

  it('is what may come to count, whoever wins', () => {
    check(signed());
    check(signed({ expects: [{ expect: 'index', node: A, path: ['status'], index: 99 }] }));
  });

  it('is nothing that nobody signed, without a right, of another group or time', () => {
    const good = signed();
    const forged = { ...good, sig: Uint8Array.from(good.sig).fill(7) };
    const cap = { cap: CREATOR.cap.id, caps: [] };
    for (const bad of [forged, signed(cap), signed({ group: 'ab'.repeat(32) })]) {
      assert.throws(() => check(bad), { code: 'denied' });
    }
    const early = signed({ hlc: hlcFromMs(NOW_MS + 3_600_000) });
    assert.throws(() => check(early), { code: 'clock' });
    const rubbish = { ...good, bytes: Uint8Array.of(1, 2, 3) };
    assert.throws(() => check(rubbish), { code: 'denied' });
  });
});
