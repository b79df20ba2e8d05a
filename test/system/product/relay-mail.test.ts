/** The relay when things go wrong: absent peers, a killed relay, hostile callers. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import {
  RELAY_PENDING_PER_ADDRESS_MAX,
  MAILBOX_ITEM_BYTES_MAX,
  MAILBOX_ITEM_BYTES_MIN,
} from '../../../src/core/limits.js';
import { encodeRecord, RELAY_RECORD_KIND, RELAY_MAGIC } from '../../../src/sync/relay/wire.js';
import { untilMet } from '../soak/relay.js';
import { eventually } from '../../support/anchor.js';
import { skip } from '../../support/skip.js';
import { wiretap } from '../support/wiretap.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { ConnectingDevice } from '../../support/inProcessDevice.js';
import { portOf, serveThrough, startRelay, type Daemon } from './relayed.js';
import { assertMemoryBelow } from '../../support/measured.js';

/** A sync is cut at this point: after its greetings, and far from its end. */
const CUT_BYTES = 65_536;
const SECRET = 'Das liest nur, wer es lesen soll.';

describe('wn relay, in trouble', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let relay: Daemon;
  let served: Daemon;
  let desk: Device;
  let lap: Device;

  const listen = async (port = 0): Promise<void> => {
    relay = await startRelay(join(folder, 'home-relay'), `127.0.0.1:${port}`);
  };
  before(async () => {
    folder = scratch();
    await listen();
    desk = new ConnectingDevice(join(folder, 'desk'), 'desk');
    lap = new ConnectingDevice(join(folder, 'lap'), 'lap');
    fs.mkdirSync(desk.root);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    served = await serveThrough(desk, relay.address);
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', served.address, '--out', ticket]);
    await lap.in(folder).json(['join', ticket, lap.root]);
    lap.write('b.md', 'lap\n');
    await lap.json(['commit']);
    await lap.json(['sync']);
  });
  after(() => {
    for (const daemon of [served, relay]) daemon.child.kill('SIGKILL');
    discard(folder);
  });

  it('keeps what a device that is away lacks, sealed, and hands it over when it is back', async () => {
    assert.equal(await served.stop('SIGTERM'), 0);
    lap.write('geheim.md', `${SECRET}\n`);
    await lap.json(['commit']);
    const { result } = await lap.json(['push']);
    const [remote] = result?.['remotes'] as readonly Record<string, unknown>[];
    assert.equal(remote?.['mailbox'], true);
    const boxes = join(folder, 'home-relay/relay');
    const kept = fs
      .readdirSync(boxes, { recursive: true, encoding: 'utf8' })
      .filter((path) => /\/\d/.test(path));
    assert.equal(kept.length, 1);
    const item = fs.readFileSync(join(boxes, kept[0] ?? ''));
    assert.ok(item.byteLength <= MAILBOX_ITEM_BYTES_MAX);
    for (const secret of [SECRET, 'geheim.md', 'wn-bundle']) assert.ok(!item.includes(secret));
    // The item was acknowledged, so a killed relay still has it.
    await relay.stop('SIGKILL');
    await listen(portOf(relay.address));
    served = await serveThrough(desk, relay.address);
    assert.equal(fs.readFileSync(join(desk.root, 'geheim.md'), 'utf8'), `${SECRET}\n`);
    const [receipt, ...others] = fs
      .readdirSync(boxes, { recursive: true, encoding: 'utf8' })
      .filter((path) => /\/\d/.test(path));
    assert.deepEqual(others, []);
    assert.notEqual(receipt, kept[0], 'what was taken in is gone from the box');
    assert.equal(fs.statSync(join(boxes, receipt ?? '')).size, MAILBOX_ITEM_BYTES_MIN);
  });

  it('may be killed amid a sync: nothing is lost, and the next sync completes', async () => {
    const tap = await wiretap(portOf(relay.address));
    try {
      const through = served.address.replace(/:\d+\//, `:${tap.port}/`);
      await lap.json(['remote', 'add', 'tapped', through]);
      lap.write('kill.bin', randomBytes(8 * CUT_BYTES));
      await lap.json(['commit']);
      const cutOff = tap.passed(CUT_BYTES);
      const cut = lap.run(['--json', 'sync', 'tapped']);
      await cutOff;
      await relay.stop('SIGKILL');
      assert.equal((await cut).status, 15);
      await listen(portOf(relay.address));
      await untilMet(lap);
      const content = fs.readFileSync(join(lap.root, 'kill.bin'));
      const there = join(desk.root, 'kill.bin');
      // The file may have come by mail, and desk may still be writing it.
      await eventually('it is there', () => fs.existsSync(there));
      assert.ok(content.equals(fs.readFileSync(there)));
    } finally {
      await lap.json(['remote', 'remove', 'tapped']);
      tap.close();
    }
  });

  it('delays nobody else where it does not answer', async () => {
    const mute = createServer().listen(0, '127.0.0.1');
    await once(mute, 'listening');
    const called = once(mute, 'connection') as Promise<[Socket]>;
    const { port } = mute.address() as AddressInfo;
    const away = served.address.replace(/:\d+\//, `:${port}/`);
    await lap.json(['remote', 'add', 'mute', away]);
    lap.write('meanwhile.md', 'others get it while one waits for the relay\n');
    await lap.json(['commit']);
    const sync = lap.run(['--json', 'sync']);
    await eventually('the other has it', () => fs.existsSync(join(desk.root, 'meanwhile.md')));
    const [waiting] = await called;
    assert.ok(!waiting.destroyed, 'the relay that says nothing is still waited for');
    mute.on('connection', (socket) => socket.destroy());
    waiting.destroy();
    assert.equal((await sync).status, 3);
    mute.close();
    await lap.json(['remote', 'remove', 'mute']);
  });

  it('waits once for a relay that does not answer', async () => {
    let calls = 0;
    const mute = createServer((socket) => {
      calls += 1;
      socket.on('error', () => undefined).resume();
    });
    await once(mute.listen(0, '127.0.0.1'), 'listening');
    const { port } = mute.address() as AddressInfo;
    const away = served.address.replace(/^.*:\d+\//, `wn+relay+ws://127.0.0.1:${port}/`);
    try {
      await lap.json(['remote', 'add', 'frozen', away]);
      const text = await lap.refuses(['sync', 'frozen'], 15, 'unreachable');
      assert.match(text, /no WebSocket to a relay/);
      assert.equal(calls, 1);
    } finally {
      await lap.json(['remote', 'remove', 'frozen']);
      mute.close();
    }
  });

  describe('under attack', () => {
    const attackers: Socket[] = [];
    afterEach(async () => {
      for (const socket of attackers.splice(0)) socket.destroy();
    });

    async function attack(...pieces: readonly Uint8Array[]): Promise<Socket> {
      const socket = connect({ port: portOf(relay.address), host: '127.0.0.1' });
      attackers.push(socket);
      socket.on('error', () => undefined);
      await once(socket, 'connect');
      for (const piece of pieces) socket.write(piece);
      return socket.resume();
    }

    async function refused(why: string): Promise<void> {
      const text = `"why":"${why}`;
      while (!relay.log().includes(text)) await once(relay.child.stderr, 'data');
    }

    for (const [what, why, pieces] of [
      ['another protocol', 'not the protocol', [Buffer.from('SSH-2.0-OpenSSH_9.6\r\n')]],
      [
        'a huge length',
        'a record of kind 3',
        [RELAY_MAGIC, Uint8Array.of(RELAY_RECORD_KIND.join, 255, 255, 255)],
      ],
      ['a record out of turn', 'record 7', [RELAY_MAGIC, encodeRecord(RELAY_RECORD_KIND.list)]],
      [
        'a false proof',
        'bad proof',
        [RELAY_MAGIC, encodeRecord(RELAY_RECORD_KIND.box, new Uint8Array(96))],
      ],
      [
        'a guessed token',
        'no such token',
        [RELAY_MAGIC, encodeRecord(RELAY_RECORD_KIND.join, new Uint8Array(32))],
      ],
      ['a slow drip', 'no proof in time', [RELAY_MAGIC.subarray(0, 3)]],
    ] as const) {
      it(`refuses ${what}, says why in its log, and serves others meanwhile`, async () => {
        const socket = await attack(...pieces);
        const closed = once(socket, 'close');
        await lap.json(['sync']);
        await refused(why);
        await closed;
      });
    }

    it('refuses a flood from one address, with memory and descriptors bounded', async function () {
      const status = (): string => fs.readFileSync(`/proc/${relay.child.pid}/status`, 'utf8');
      if (!fs.existsSync('/proc/self/status')) skip(this, 'no /proc to look into');
      const rss = (): number => Number(/VmRSS:\s+(\d+)/.exec(status())?.[1]) / 1024;
      const before = rss();
      for (let n = 0; n < 2 * RELAY_PENDING_PER_ADDRESS_MAX; n++) await attack(RELAY_MAGIC);
      await refused('pending of an address');
      const open = fs.readdirSync(`/proc/${relay.child.pid}/fd`).length;
      assert.ok(open < RELAY_PENDING_PER_ADDRESS_MAX + 64, `${open} descriptors`);
      assertMemoryBelow(rss() - before, 64, `${before} MB became ${rss()} MB`);
      assert.ok(relay.log().length < 1_000_000);
    });
  });
});
