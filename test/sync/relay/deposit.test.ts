/** Tests mail between two replicas that are never online together. Anything lost must be sent again. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { hash } from '../../../src/core/model/crypto.js';
import { WnError } from '../../../src/core/errors.js';
import { MAILBOX_ITEM_BYTES_MIN, MAILBOX_KEPT_MS } from '../../../src/core/limits.js';
import { importBundle } from '../../../src/sync/bundle.js';
import { MailboxStore, type MailAnswer, type MailRequest } from '../../../src/sync/relay/boxes.js';
import { importMailDeposits } from '../../../src/sync/relay/collect.js';
import {
  depositMail,
  bundleForMailbox,
  NOTHING_DEPOSITED,
  type MailSenderState,
} from '../../../src/sync/relay/deposit.js';
import type { MailboxClient, MailboxSession } from '../../../src/sync/relay/mailClient.js';
import { deriveMailboxKeys, sealDepositPart } from '../../../src/sync/relay/seal.js';
import { SimDisk } from '../../sim/disk.js';
import { Seeded, SimRng } from '../../sim/random.js';
import type { MemoryStore } from '../memory-store.js';
import { workspaceOf } from '../workspace.js';

const HALF_MIB = 524_288;
const chunks = (count: number, first: number): readonly Uint8Array[] =>
  Array.from({ length: count }, (_, n) => new Uint8Array(200_000).fill(first + n));
const seedOf = (name: string): Uint8Array => hash('wn/node/1', Buffer.from(name));

describe('mail for a device that is away', () => {
  const rng = new SimRng(3);
  let desk: MemoryStore;
  let lap: MemoryStore;
  let boxes: MailboxStore;
  let memory: MailSenderState;
  let nowMs: number;
  /** Number of requests that the relay answers before the connection breaks. */
  let answers: number;
  /** If true, the connection breaks after the relay has stored an item but before it confirms that. */
  let isCutBehindPut: boolean;
  let fetched: number;
  /** Items that each device's process remembers as useless. */
  const useless = { desk: new Map<string, string>(), lap: new Map<string, string>() };

  const newRelay = (): void => {
    boxes = new MailboxStore(new SimDisk({ random: new Seeded(1) }).open(), rng);
  };
  beforeEach(() => {
    const [a, b] = workspaceOf(['desk', 'lap']);
    assert.ok(a && b);
    [desk, lap] = [a, b];
    lap.commit();
    newRelay();
    memory = { known: [], left: NOTHING_DEPOSITED };
    [nowMs, answers, isCutBehindPut, fetched] = [0, Infinity, false, 0];
    for (const ids of Object.values(useless)) ids.clear();
  });

  function endOf(name: 'desk' | 'lap'): MailboxSession {
    const mailbox = deriveMailboxKeys(seedOf(name), lap.device, desk.device, lap.workspace);
    assert.ok(mailbox);
    const ask = async (request: MailRequest): Promise<MailAnswer> => {
      if (answers-- <= 0) throw new WnError('unreachable', 'the line broke');
      const answer = await boxes.answer('cc'.repeat(32), request, nowMs);
      if (isCutBehindPut && request.type === 'put') {
        throw new WnError('unreachable', 'the line broke');
      }
      return answer;
    };
    const open: MailboxClient = {
      async put(bytes) {
        const answer = await ask({ type: 'put', bytes });
        assert.ok(answer.type === 'stored', 'nothing is put where it does not fit');
        return answer.item;
      },
      async list() {
        const answer = await ask({ type: 'list' });
        return answer.type === 'items' ? answer.items : [];
      },
      async get(item) {
        fetched += 1;
        const answer = await ask({ type: 'get', item });
        return answer.type === 'item' ? answer.bytes : null;
      },
      async acknowledge(item) {
        await ask({ type: 'ack', item });
      },
    };
    return { mailbox, seed: seedOf(name), open, useless: useless[name] };
  }

  const leave = (): Promise<boolean> =>
    depositMail(endOf('lap'), memory, {
      have: lap.have(),
      bundle: (since) => bundleForMailbox(lap, since),
      keep: async (now) => void (memory = now),
      nowMs,
      rng,
    });
  const take = (by = desk): Promise<number> => importMailDeposits(by, endOf('desk'), rng);
  const lying = async (): Promise<number> =>
    (await endOf('lap').open.list()).reduce((sum, { bytes }) => sum + bytes, 0);
  const inStep = (): void => assert.deepEqual(desk.contents(), lap.contents());

  it('arrives, is confirmed, and is not sent twice', async () => {
    lap.commit(new Uint8Array(HALF_MIB));
    assert.equal(await leave(), true);
    const before = await lying();
    assert.equal(await leave(), true, 'it lies there still');
    assert.equal(await lying(), before);
    lap.commit();
    assert.equal(await leave(), true);
    assert.ok((await lying()) < before + HALF_MIB, 'only what was new came to it');
    assert.equal(await take(), 3);
    inStep();
    assert.equal(await leave(), false, 'the reader has said that it lacks nothing');
    lap.commit();
    await leave();
    assert.ok((await lying()) < HALF_MIB);
    await take();
    inStep();
  });

  it('comes again where the relay has lost it', async () => {
    await leave();
    newRelay();
    lap.commit();
    assert.equal(await leave(), true);
    await take();
    inStep();
  });

  it('comes again before a part of it expires', async () => {
    for (; nowMs <= 2 * MAILBOX_KEPT_MS; nowMs += MAILBOX_KEPT_MS / 7) {
      lap.commit();
      await leave();
    }
    await take();
    inStep();
  });

  it('comes again where a copy of the device has taken it', async () => {
    await leave();
    const copy = desk.twin();
    await take(copy);
    lap.commit();
    assert.equal(await leave(), true);
    assert.equal(await take(), 0, 'it goes on from what the copy holds');
    assert.ok((await lying()) > 0, 'and is not thrown away');
    assert.equal(await leave(), true);
    await take();
    inStep();
  });

  it('is fetched again only where it may be of use by now', async () => {
    await leave();
    const copy = desk.twin();
    await take(copy);
    useless.desk.clear();
    lap.commit();
    await leave();
    await take();
    fetched = 0;
    desk.commit();
    assert.equal(await take(), 0);
    assert.equal(fetched, 0, 'what this device writes itself makes it no better');
    await importBundle(Readable.from([await bundleForMailbox(copy, [])]), desk);
    assert.equal(await take(), 1, 'what it builds on has come otherwise');
  });

  it('is fetched once by a sender that does not know it', async () => {
    const { mailbox, open } = endOf('lap');
    const part = { deposit: new Uint8Array(16), index: 0, count: 2, bytes: new Uint8Array(10) };
    await open.put(sealDepositPart(mailbox, part, rng));
    await leave();
    await leave();
    assert.equal(fetched, 1);
  });

  it('is what it was where it grows beyond the mailbox, and goes on when that is taken', async () => {
    lap.commitChunks(chunks(40, 0));
    await leave();
    lap.commitChunks(chunks(50, 100));
    const full = { code: 'unreachable', details: { reason: 'full' } };
    await assert.rejects(leave(), full);
    assert.equal(await take(), 2);
    assert.equal(await leave(), true);
    assert.equal(await take(), 1);
    inStep();
  });

  it('leaves nothing in the way where the line breaks, wherever it does', async () => {
    lap.commitChunks(chunks(3, 0));
    for (let n = 0; n < 12; n++) {
      answers = n;
      await leave().catch((error: unknown) => assert.match(String(error), /the line broke/));
    }
    answers = Infinity;
    assert.equal(await leave(), true);
    assert.ok((await lying()) < 2 * HALF_MIB);
    await take();
    inStep();
    assert.equal(desk.blobsWanted(1).length, 0);
  });

  it('is rid of parts that the sender was never told are there', async () => {
    lap.commitChunks(chunks(3, 0));
    isCutBehindPut = true;
    await assert.rejects(leave(), /the line broke/);
    isCutBehindPut = false;
    await leave();
    await take();
    inStep();
    assert.equal(await lying(), MAILBOX_ITEM_BYTES_MIN, 'a receipt');
  });

  it('is rid of what can never be read, whatever a member puts there', async () => {
    const { mailbox, open } = endOf('lap');
    const part = { deposit: new Uint8Array(16), bytes: new Uint8Array(10) };
    await open.put(sealDepositPart(mailbox, { ...part, index: 5, count: 6 }, rng));
    await open.put(sealDepositPart(mailbox, { ...part, index: 0, count: 1 }, rng));
    assert.equal(await take(), 0);
    assert.equal(await lying(), MAILBOX_ITEM_BYTES_MIN, 'a receipt');
    await leave();
    await take();
    inStep();
  });
});
