/** Which reports a copy takes, and which it passes on to whom. */
import assert from 'node:assert/strict';
import { placeOn } from '../../src/app/delivery/place.js';
import { concat, fromHex } from '../../src/core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../src/core/encoding/canonical.js';
import { hash } from '../../src/core/model/crypto.js';
import { ReportExchange } from '../../src/sync/reports/exchange.js';
import { decodeReport, REPORT_BYTES_MAX, signReport } from '../../src/sync/reports/format.js';
import { PLACES_PER_DEVICE_MAX, ReportStore } from '../../src/sync/reports/store.js';
import { decodeMessage, REPORTS_PER_MESSAGE_MAX } from '../../src/sync/session/frames.js';
import { signerNamed } from './workspace.js';

const WS = 'ab'.repeat(32);
const keyOf = (name) => signerNamed(name).publicKey;

function reportOf(name, serial, more = {}, { signer = name, ws = WS } = {}) {
  const move = { commit: '11'.repeat(32), state: '22'.repeat(32) };
  const fields = { device: keyOf(name), place: '00'.repeat(8), serial, tag: 'live', move };
  const report = { ...fields, outcome: 'taken', serves: move.state, tried: [], ...more };
  return signReport(ws, report, signerNamed(signer));
}

/** A copy in which everybody but `strangers` has a right. Copies with the same `files` share a disk. */
function copy({ files = new Map(), strangers = new Set(), isBare = true } = {}) {
  const time = { nowMs: 1_000_000, wallAheadMs: 5_000_000 };
  const clock = { monotonicMs: () => time.nowMs, wallMs: () => time.nowMs + time.wallAheadMs };
  const touched: string[] = [];
  const storage = {
    readSync: (path) => (touched.push(path), files.get(path) ?? null),
    replace: async (path, bytes) => void (touched.push(path), files.set(path, bytes)),
    list: async () => [...files.keys()],
  };
  const capsOf = (device) => (strangers.has(device) ? [] : [{}]);
  const authority = { capsInForce: capsOf, deviceOf: (device) => ({ caps: capsOf(device) }) };
  const store = new ReportStore({ ws: WS, authority, ports: { clock, storage, isBare } } as never);
  const take = ({ bytes }, { from = 'relay', ageMs = 0 } = {}) =>
    store.take({ bytes, ageMs, from: keyOf(from), isFromCaller: false });
  const serials = async () => (await store.all()).map(({ report }) => report.serial);
  const session = async (wanted, { follows = false, own = undefined } = {}) => {
    const exchange = new ReportExchange({ store, clock, isDialler: true, wanted, own } as never);
    const first = await exchange.begin({ device: keyOf('relay'), follows });
    return Object.assign(exchange, { first });
  };
  return { store, take, serials, session, time, touched, files };
}

const messagesIn = (frames) => frames.map((frame) => decodeMessage(frame));
const reportsIn = (frames) =>
  messagesIn(frames).flatMap(({ reports = [] }) => reports.map(({ bytes }) => decodeReport(bytes)));

/** What `answerer` sends when `asker` asks. */
async function answerTo(asker, wanted, answerer, follows = false) {
  const [question] = messagesIn(await (await asker.session(wanted)).question());
  const session = await answerer.session(null, { follows });
  return { session, sent: reportsIn(await session.take(question, () => undefined)) };
}

/** Signs a body that this version wouldn't write. */
function withChangedBody(name, change) {
  const body = encodeCanonical(
    change([...decodeCanonical(reportOf(name, 1).bytes.subarray(0, -64))]),
  );
  return { bytes: concat([body, signerNamed(name).sign(hash('wn/report/1', fromHex(WS), body))]) };
}

describe('a server’s place', () => {
  // With another formula, each server would get a second row at its upgrade.
  it('is the hash that docs/design/format.md defines', () => {
    const repository = { location: { root: '/no-such-folder/site' } };
    assert.equal(placeOn('machine-1', repository), '0ebd2de78f4bdfc8');
    assert.equal(placeOn(null, repository), '8e0f5dff4c2689c9');
  });
});

describe('a report', () => {
  it('is dropped if another key has signed it, if it was changed, or if it is of another workspace', async () => {
    const { take, serials } = copy();
    const changed = Uint8Array.from(reportOf('web', 1, { outcome: 'hook_failed' }).bytes);
    changed.set(reportOf('web', 1).bytes.subarray(0, -64));
    assert.equal(take(reportOf('web', 1, {}, { signer: 'relay' })), 'forged');
    assert.equal(take({ bytes: changed }), 'forged');
    assert.equal(take(reportOf('web', 1, {}, { ws: 'cd'.repeat(32) })), 'forged');
    assert.deepEqual(await serials(), []);
  });

  it('is dropped if a newer one is here, and doesn’t make its server seem heard', async () => {
    const { take, store, time } = copy();
    take(reportOf('web', 5, { outcome: 'hook_failed' }));
    const before = await store.all();
    time.nowMs += 60_000;
    assert.equal(take(reportOf('web', 4)), 'old');
    assert.deepEqual(await store.all(), before);
  });

  it('with the serial of another counts on all copies or on none', async () => {
    const both = [reportOf('web', 1), reportOf('web', 1, { outcome: 'unwritten' })];
    const [first, second] = [copy(), copy()];
    for (const each of both) first.take(each);
    for (const each of both.toReversed()) second.take(each);
    assert.deepEqual(await first.store.all(), await second.store.all());
  });

  it('of a device without a right is taken only from that device', () => {
    const { take } = copy({ strangers: new Set([keyOf('web')]) });
    assert.equal(take(reportOf('web', 1)), 'stranger');
    assert.equal(take(reportOf('web', 1), { from: 'web' }), 'taken');
  });

  it('is taken up to its limit of size, with the fields and failures of later versions', async () => {
    const padded = (length) =>
      withChangedBody('web', (parts) => [...parts.with(5, 99), new Uint8Array(length)]);
    const room = REPORT_BYTES_MAX - (padded(300).bytes.length - 300);
    const { take, store } = copy();
    assert.equal(take(padded(room + 1)), 'malformed');
    assert.equal(take(padded(room)), 'taken');
    assert.equal((await store.all())[0].report.outcome, 'failed');
  });

  it('is dropped if it is cut short, or if its tag could steer a terminal', () => {
    const { take } = copy();
    const { bytes } = reportOf('web', 1);
    for (let length = 0; length < bytes.length; length++)
      assert.equal(take({ bytes: bytes.subarray(0, length) }), 'malformed');
    assert.equal(take(reportOf('web', 1, { tag: '\x1b[2J' })), 'malformed');
  });

  it('is dropped if its device has too many places already', () => {
    const { take } = copy();
    const at = (n) => reportOf('web', 1, { place: n.toString(16).padStart(16, '0') });
    for (let n = 0; n < PLACES_PER_DEVICE_MAX; n++) assert.equal(take(at(n)), 'taken');
    assert.equal(take(at(PLACES_PER_DEVICE_MAX)), 'surplus');
  });

  it('keeps its age when the wall clock jumps, and gets no younger by going in circles', async () => {
    const { take, store, time } = copy();
    take(reportOf('web', 1), { ageMs: 30_000 });
    const [{ heardMs }] = await store.all();
    time.wallAheadMs += 7_200_000;
    take(reportOf('web', 1), { ageMs: 28_000 });
    take(reportOf('web', 2), { ageMs: 900_000 });
    assert.deepEqual([(await store.all())[0].heardMs, heardMs], [970_000, 970_000]);
  });

  it('costs a new process one file, among any number of servers', async () => {
    const hub = copy({ isBare: false });
    for (let n = 0; n < 50; n++) hub.take(reportOf(`web${n}`, 1));
    await hub.store.saved();
    const next = copy({ files: hub.files, isBare: false });
    assert.equal(next.take(reportOf('web7', 2)), 'taken');
    await next.store.saved();
    assert.deepEqual(new Set(next.touched), new Set([`reports/${keyOf('web7')}`]));
    assert.equal((await hub.serials())[7], 2);
  });

  it('returns after its file was damaged', async () => {
    const { take, serials } = copy({
      files: new Map([[`reports/${keyOf('web')}`, Uint8Array.of(1)]]),
    });
    assert.deepEqual(await serials(), []);
    take(reportOf('web', 1));
    assert.deepEqual(await serials(), [1]);
  });
});

describe('a session', () => {
  it('sends a waiter only the reports that it lacks, in messages of any number', async () => {
    const [anchor, waiter] = [copy(), copy()];
    for (let n = 0; n <= REPORTS_PER_MESSAGE_MAX; n++) anchor.take(reportOf(`web${n}`, 1));
    const { sent } = await answerTo(waiter, 'all', anchor);
    assert.equal(sent.length, REPORTS_PER_MESSAGE_MAX + 1);
    for (const each of sent) waiter.take(each);
    anchor.take(reportOf('web3', 2));
    assert.deepEqual(
      (await answerTo(waiter, 'all', anchor)).sent,
      [reportOf('web3', 2)].map(({ bytes }) => decodeReport(bytes)),
    );
  });

  it('sends a waiter a report again if its server was heard since', async () => {
    const [anchor, waiter] = [copy(), copy()];
    waiter.take(reportOf('web', 1), { ageMs: 600_000 });
    anchor.take(reportOf('web', 1), { ageMs: 1_000 });
    assert.equal((await answerTo(waiter, 'all', anchor)).sent.length, 1);
  });

  it('sends other copies each failure once, and the report that ends it', async () => {
    const [anchor, laptop] = [copy(), copy()];
    const fetch = async () => {
      const { sent } = await answerTo(laptop, 'failures', anchor);
      return sent.map((each) => (laptop.take(each), each.serial));
    };
    anchor.take(reportOf('web1', 1));
    anchor.take(reportOf('web2', 2, { outcome: 'disk_full' }));
    assert.deepEqual([await fetch(), await fetch()], [[2], []]);
    anchor.take(reportOf('web2', 3));
    assert.deepEqual([await fetch(), await fetch()], [[3], []]);
  });

  it('keeps only the newest report of a server for a follower that doesn’t read', async () => {
    const anchor = copy();
    const { session } = await answerTo(copy(), 'all', anchor, true);
    for (let serial = 1; serial <= 20; serial++) anchor.take(reportOf('web', serial));
    assert.deepEqual(
      reportsIn([session.nextFrame()]).map(({ serial }) => serial),
      [20],
    );
    assert.equal(session.nextFrame(), undefined);
  });

  it('takes a report once a commit has introduced its server, and none after a forgery', async () => {
    const strangers = new Set([keyOf('new')]);
    const anchor = copy({ strangers });
    const session = await anchor.session(null);
    const receive = (...all) =>
      session.take(
        { type: 'reports', reports: all.map(({ bytes }) => ({ bytes, ageMs: 0 })) },
        String,
      );
    await receive(reportOf('new', 1));
    strangers.clear();
    session.retryStrangers();
    await receive(reportOf('web', 2, {}, { signer: 'relay' }), reportOf('web', 3));
    assert.deepEqual(await anchor.serials(), [1]);
  });
});
