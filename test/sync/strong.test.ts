/** Tests the exchange of the strong log, including peers that don't support it. */
import assert from 'node:assert/strict';
import { hashHex } from '../../src/core/model/crypto.js';
import { WnError } from '../../src/core/errors.js';
import type { Succession } from '../../src/core/model/successions.js';
import type { StrongRecordBatch } from '../../src/repo/strong/api.js';
import { runSync } from '../../src/sync/driver.js';
import { importBundle, writeBundle } from '../../src/sync/bundle.js';
import { encodeMessage } from '../../src/sync/session/frames.js';
import type { StrongLogStore } from '../../src/sync/session/store.js';
import { exchange, linked, said, seededRng, settle, TestClock } from './channels.js';
import type { MemoryStore } from './memory-store.js';
import { workspaceOf } from './workspace.js';

/** A log whose entries are their own index, padded to a size chosen by the test. */
class Log implements StrongLogStore {
  readonly asked: number[] = [];
  fault: WnError | null = null;
  batch = 3;
  bytes = 10;

  recovered: readonly Succession[] = [];
  /** Called when received entries replace some of its own. */
  taken: (() => void) | null = null;
  /** Called after new entries, to change the store. */
  come = (): void => undefined;

  constructor(public held: number | null) {}

  index(): number | null {
    return this.held;
  }

  successions(): readonly Succession[] {
    return this.recovered;
  }

  read(after: number): Promise<StrongRecordBatch> {
    this.asked.push(after);
    const count = Math.min(this.batch, (this.held ?? 0) - after);
    const entry = (at: number): Uint8Array => Buffer.alloc(this.bytes).fill(after + at + 1);
    const records = Array.from({ length: count }, (_, at) => entry(at));
    return Promise.resolve({ records, upTo: after + count });
  }

  take(after: number, records: readonly Uint8Array[]): Promise<{ count: number; upTo: number }> {
    if (this.fault !== null) return Promise.reject(this.fault);
    assert.ok(records.every((record, at) => record[0] === after + at + 1));
    const upTo = after + records.length;
    const before = this.taken === null ? (this.held ?? 0) : after;
    this.taken?.();
    this.come();
    this.held = Math.max(before, upTo);
    return Promise.resolve({ count: this.held - before, upTo });
  }
}

function pair(): readonly [MemoryStore, MemoryStore] {
  const [a, b] = workspaceOf(['a', 'b']);
  assert.ok(a !== undefined && b !== undefined);
  a.commit();
  return [a, b];
}

describe('the strong log beside an exchange', () => {
  it('comes to both sides, whoever holds more and whoever calls, in batches', async () => {
    for (const mode of ['push', 'pull', 'sync'] as const) {
      for (const [here, there] of [
        [10, 0],
        [0, 10],
        [4, 7],
        [5, 5],
      ] as const) {
        const [a, b] = pair();
        const [ours, theirs] = [new Log(here), new Log(there)];
        a.strong = ours;
        b.strong = theirs;
        const { near, far } = await exchange(a, b, mode);
        assert.deepEqual([near.error, far.error], [null, null]);
        assert.deepEqual([ours.held, theirs.held], Array(2).fill(Math.max(here, there)), mode);
      }
    }
  });

  it('comes with the chunks that it refers to, in the same exchange', async () => {
    const chunks = Array.from({ length: 7 }, (_, at) => Buffer.alloc(200_000, at));
    const named = chunks.map((bytes) => ({ hash: hashHex('wn/blob/1', bytes), bytes }));
    for (const mode of ['push', 'pull', 'sync'] as const) {
      for (const isNew of [true, false]) {
        const [a, b] = pair();
        if (!isNew) await exchange(a, b);
        const [knows, learns] = mode === 'pull' ? [b, a] : [a, b];
        await knows.writeBlobs(named);
        knows.strong = new Log(10);
        const theirs = new Log(0);
        learns.strong = theirs;
        theirs.come = () => learns.want(named.map(({ hash }) => hash));
        const { near, far } = await exchange(a, b, mode);
        assert.deepEqual([near.error, far.error, theirs.held], [null, null, 10]);
        assert.deepEqual([learns.chunks.size, learns.blobsWanted(9)], [7, []], mode);
      }
    }
  });

  it('comes from two at once, and cuts neither short, whoever of them has the chunks', async () => {
    for (const holder of [0, 1]) {
      const [a, ...others] = workspaceOf(['a', 'b', 'c']);
      assert.ok(a !== undefined);
      const ours = new Log(0);
      a.strong = ours;
      const bytes = Buffer.of(7);
      const hash = hashHex('wn/blob/1', bytes);
      ours.come = () => a.want([hash]);
      await others[holder]?.writeBlobs([{ hash, bytes }]);
      for (const other of others) other.strong = new Log(10);
      const both = await Promise.all(others.map((other) => exchange(a, other)));
      const errors = both.flatMap(({ near, far }) => [near.error, far.error]);
      assert.deepEqual([errors, ours.held], [[null, null, null, null], 10]);
      assert.deepEqual(a.blobsWanted(1), []);
    }
  });

  it('ends well if another peer brings a longer log meanwhile', async () => {
    for (const mode of ['push', 'pull', 'sync'] as const) {
      const [a, b] = pair();
      await exchange(a, b);
      const [ours, theirs] = [new Log(2), new Log(5)];
      const take = ours.take.bind(ours);
      ours.take = (after, records) => {
        ours.held = 8;
        return take(after, records);
      };
      [a.strong, b.strong] = [ours, theirs];
      const { near, far } = await exchange(a, b, mode);
      assert.deepEqual([near.error, far.error, ours.held], [null, null, 8], mode);
    }
  });

  it('begins where both agree, where one side’s group was recovered without the other’s tail', async () => {
    const recovered = [{ index: 5, group: 'ab'.repeat(32), chosen: false }];
    for (const mode of ['push', 'pull'] as const) {
      const [a, b] = pair();
      const [ours, theirs] = [new Log(7), new Log(9)];
      ours.recovered = recovered;
      theirs.taken = () => (theirs.recovered = recovered);
      a.strong = ours;
      b.strong = theirs;
      const { near, far } = await exchange(a, b, mode);
      assert.deepEqual([near.error, far.error], [null, null]);
      assert.deepEqual([ours.asked, theirs.asked], [[4], []]);
      assert.equal(theirs.held, 7);
    }
  });

  it('travels in pieces where an entry is longer than a frame', async () => {
    const [a, b] = pair();
    const ours = new Log(3);
    ours.bytes = 300_000;
    const theirs = new Log(0);
    a.strong = ours;
    b.strong = theirs;
    assert.equal((await exchange(a, b, 'push')).near.error, null);
    assert.equal(theirs.held, 3);
  });

  it('is no concern of a peer from before, which is asked for nothing and sent nothing', async () => {
    for (const [old, young] of [
      [0, 1],
      [1, 0],
    ] as const) {
      const both = pair();
      const log = new Log(5);
      const one = both[young];
      assert.ok(one !== undefined && both[old] !== undefined);
      one.strong = log;
      const { near, far, passed } = await exchange(...both);
      assert.deepEqual([near.error, far.error], [null, null]);
      assert.deepEqual(log.asked, []);
      const types = [...said(passed, 'near'), ...said(passed, 'far')];
      assert.ok(
        types.filter((type) => type === 'ledger').length === 1 && !types.includes('records'),
      );
    }
  });

  it('ends the session of who sends what is forged; who is busy gets it the next time', async () => {
    const [a, b] = pair();
    a.strong = new Log(5);
    const theirs = new Log(0);
    b.strong = theirs;
    theirs.fault = new WnError('invalid', 'a certificate among them is forged');
    const { near, far } = await exchange(a, b, 'push');
    assert.match(String(near.error), /forged/);
    assert.equal(far.error?.code, 'invalid');
    theirs.fault = new WnError('busy', 'a voter is at work');
    assert.equal((await exchange(a, b, 'push')).near.error, null);
    assert.equal(theirs.held, 0);
  });

  it('fails the session if the disk doesn’t take it', async () => {
    const [a, b] = pair();
    a.strong = new Log(5);
    const theirs = new Log(0);
    b.strong = theirs;
    theirs.fault = new WnError('disk_full', 'no room on /home/bob/secret');
    const { near, far } = await exchange(a, b, 'push');
    assert.equal(far.error?.code, 'disk_full');
    assert.match(String(near.error), /its disk is full/);
    assert.doesNotMatch(String(near.error), /bob/);
    theirs.fault = new WnError('unreadable', 'the disk failed');
    assert.match(String((await exchange(a, b, 'push')).near.error), /its store failed/);
  });

  it('waits until there is a history to check it by', async () => {
    const [a, b] = pair();
    a.strong = new Log(5);
    const theirs = new Log(null);
    b.strong = theirs;
    const { ingest } = b;
    b.ingest = async (runs) => {
      const result = await ingest.call(b, runs);
      theirs.held ??= 0;
      return result;
    };
    assert.equal((await exchange(a, b, 'push')).near.error, null);
    assert.equal(theirs.held, 5);
  });

  it('is passed on at once where a session stays', async () => {
    const [a, b] = pair();
    const [ours, theirs] = [new Log(2), new Log(2)];
    a.strong = ours;
    b.strong = theirs;
    const ports = { clock: new TestClock(), rng: seededRng(5) };
    const link = linked();
    let [tell, hear] = [(): void => undefined, (): void => undefined];
    const stop = new AbortController();
    const live = { listen: (heard: () => void) => ((tell = heard), () => undefined) };
    const other = { listen: (heard: () => void) => ((hear = heard), () => undefined) };
    const sessions = [
      runSync(a, link.near, ports, { mode: 'follow', live, signal: stop.signal }),
      runSync(b, link.far, ports, { mode: 'answer', live: other }),
    ];
    await settle();
    ours.held = 9;
    tell();
    await settle(100);
    assert.equal(theirs.held, 9);
    const bytes = Buffer.of(7);
    const hash = hashHex('wn/blob/1', bytes);
    await a.writeBlobs([{ hash, bytes }]);
    b.want([hash]);
    hear();
    await settle(100);
    assert.deepEqual(b.blobsWanted(1), []);
    stop.abort();
    await Promise.all(sessions);
  });

  it('is no place for records that nobody can read', async () => {
    const [a, b] = pair();
    b.strong = new Log(0);
    const frame = encodeMessage({
      type: 'records',
      after: 0,
      last: true,
      bytes: Buffer.alloc(20, 9),
    });
    const { far } = await exchange(a, b, 'push', {
      meddle: (sent, number) => (number === 1 ? [sent, frame] : sent),
    });
    assert.match(String(far.error), /can’t be read/);
  });
});

describe('the strong log in a bundle', () => {
  it('is there whole, and is taken in behind the commits; an old reader passes it over', async () => {
    const [a, b] = pair();
    const theirs = new Log(0);
    theirs.bytes = 200_000;
    a.strong = new Log(7);
    const parts: Uint8Array[] = [];
    for await (const part of writeBundle(a, [])) parts.push(part);
    const [old] = pair().slice(1);
    assert.ok(old !== undefined);
    assert.equal((await importBundle(asStream(parts), old)).commits, 1);
    b.strong = theirs;
    await importBundle(asStream(parts), b);
    assert.equal(theirs.held, 7);
  });
});

async function* asStream(parts: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* parts;
}
