/** A relay whose mailboxes and pipes are full. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { greetRelay } from '../../../src/app/remotes/connect/dialRelay.js';
import { realWorld } from '../../../src/node/world/world.js';
import { signerFromSeed } from '../../../src/core/model/crypto.js';
import {
  MAILBOX_BYTES_MAX,
  MAILBOX_ITEM_BYTES_MAX,
  RELAY_SESSIONS_PER_KEY_MAX,
} from '../../../src/core/limits.js';
import {
  registerAsListener,
  waitForIncomingCall,
  callListener,
} from '../../../src/sync/relay/client.js';
import { openMailbox } from '../../../src/sync/relay/mailClient.js';
import { listenerName } from '../../../src/sync/relay/proof.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { portOf, serveThrough, startRelay, type Daemon } from '../product/relayed.js';
import { eventually } from '../../support/anchor.js';
import { descriptorsOf, peakOf } from '../../support/usage.js';
import { Honest } from './honest.js';
import { MEMORY_MAX } from './stage.js';
import { assertMemoryBelow } from '../../support/measured.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('wn relay, filled up', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let relay: Daemon;
  let served: Daemon;
  let lap: Device;

  before(async () => {
    folder = scratch();
    const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    relay = await startRelay(join(folder, 'home-relay'));
    served = await serveThrough(desk, relay.address);
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', served.address, '--out', ticket]);
    lap = new InProcessDevice(join(folder, 'lap'), 'lap');
    await lap.in(folder).json(['join', ticket, lap.root]);
  });
  after(() => {
    for (const { child } of [served, relay]) child.kill('SIGKILL');
    discard(folder);
  });

  const call = (): ReturnType<typeof greetRelay> =>
    greetRelay(realWorld.network, {
      host: '127.0.0.1',
      port: portOf(relay.address),
      tls: false,
      webSocket: false,
    });
  const told = (why: RegExp): Promise<boolean> =>
    eventually(`a line that says ${String(why)}`, () => why.test(relay.log()));

  it('keeps as much mail as a box takes, and pipes as many calls as a key may make', async () => {
    const pid = relay.child.pid ?? -1;
    const before = descriptorsOf(pid);
    const honest = new Honest(lap);

    const mail = await call();
    const box = await openMailbox(mail, signerFromSeed(randomBytes(32)));
    const item = randomBytes(MAILBOX_ITEM_BYTES_MAX);
    for (let kept = 0; kept < MAILBOX_BYTES_MAX; kept += item.byteLength) await box.put(item);
    await assert.rejects(box.put(item), /mailbox there is full/);
    await told(/"why":"mailbox full"/);

    const listener = await call();
    const own = signerFromSeed(randomBytes(32));
    await registerAsListener(listener, own);
    const caller = signerFromSeed(randomBytes(32));
    const calls = Array.from({ length: RELAY_SESSIONS_PER_KEY_MAX + 1 }, async () => {
      const greeted = await call();
      void callListener(greeted, caller, listenerName(own.publicKey)).catch(() => undefined);
      return greeted;
    });
    for (let at = 0; at < RELAY_SESSIONS_PER_KEY_MAX; at++)
      await waitForIncomingCall(listener.connection);
    await told(/"why":"sessions of a key"/);
    const most = descriptorsOf(pid);
    const text = await honest.finish();
    for (const { connection } of [mail, listener, ...(await Promise.all(calls))])
      connection.close();
    await eventually('as many descriptors as before', () => descriptorsOf(pid) <= before + 2);

    const peak = peakOf(pid);
    console.log(`      at most ${Math.round(peak / 2 ** 20)} MiB, ${most} descriptors; ${text}`);
    assertMemoryBelow(peak, MEMORY_MAX, `${peak} bytes`);
    const onDisk = fs
      .readdirSync(join(folder, 'home-relay/relay'), { recursive: true, encoding: 'utf8' })
      .map((path) => fs.statSync(join(folder, 'home-relay/relay', path)))
      .reduce((sum, stat) => sum + (stat.isFile() ? stat.size : 0), 0);
    assert.equal(onDisk, MAILBOX_BYTES_MAX);
  });
});
