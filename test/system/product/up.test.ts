/** Two processes of `wn up` with the system's real notifications, on loopback. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { parseId } from '../../../src/core/model/ids.js';
import { signerFromSeed } from '../../../src/core/model/crypto.js';
import { sleep } from '../../../src/core/retry.js';
import { TEMP_PREFIX } from '../../../src/node/disk/durable.js';
import { nodeClock } from '../../../src/node/clock.js';
import { nodeNetwork } from '../../../src/node/world/network.js';
import { decodeMessage, encodeMessage, SYNC_VERSIONS } from '../../../src/sync/session/frames.js';
import { eventually, textOf } from '../../support/anchor.js';
import {
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
  type Device,
} from '../../support/device.js';
import { targetOf } from '../../support/hostileMember.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip } from '../../support/skip.js';
import { startServer, type RunningServer } from '../support/privateDht.js';
import { SmallDisk } from '../support/smalldisk.js';

/** Shorter than the time to the first routine scan, so that only a notification can explain it. */
const NOTIFIED_MS = 12_000;
/** `wn up` commits the first step of a save by itself if the second is 300 ms late. */
const ONE_SAVE_MS = 250;

type SaveStep = (text: string) => void;

describe('wn up', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let disk: SmallDisk | null = null;
  let a: Device;
  let b: Device;
  let upA: RunningServer;
  let upB: RunningServer;

  const up = (device: Device) =>
    startServer(device.with({ WN_LOG: 'debug' }), [
      'up',
      '--foreground',
      '--listen',
      '127.0.0.1:0',
    ]);
  const inA = (path: string): string => join(a.root, path);
  const arrives = (path: string, text: string, at = b, limitMs = NOTIFIED_MS) =>
    eventually(`${path} with ${text}`, () => textOf(join(at.root, path)) === text, limitMs);
  const saved = (path: string, text: string) => (a.write(path, text), arrives(path, text));
  const idOf = async (path: string) => (await b.json(['show', path])).result!.id;

  /**
   * Saves `n.md` in two steps, and checks that it stays the same file. Saves again if a busy machine
   * has delayed the second step so long that the steps count as two changes.
   */
  async function savedInSteps(how: string, first: SaveStep, second: SaveStep) {
    for (let count = 1; ; count++) {
      const [id, text] = [await idOf('n.md'), `${how}, save ${count}.\n`];
      const startMs = performance.now();
      first(text);
      await sleep(nodeClock, 50);
      second(text);
      const tookMs = performance.now() - startMs;
      await arrives('n.md', text);
      if (tookMs < ONE_SAVE_MS) return assert.equal(await idOf('n.md'), id, how);
    }
  }

  before(async () => {
    folder = scratch();
    if (process.getuid?.() === 0) disk = new SmallDisk(join(folder, 'b'), 32);
    [a, b] = await twoDevices(folder, InProcessDevice);
    upA = await up(a);
    await b.json(['remote', 'add', 'origin', upA.ready['address']!]);
    upB = await up(b);
    await eventually('a link', async () => textOf(inA('.wn/remotes/links')).includes('["'));
  });
  after(async () => {
    await Promise.all([upA?.stop(), upB?.stop()]);
    disk?.close();
    discard(folder);
  });

  it('takes each editor’s way to save for an edit of the same file', async () => {
    await saved('n.md', 'First.\n');
    await savedInSteps(
      'Renamed into place',
      (text) => a.write('.n.md.x7Kq', text),
      () => fs.renameSync(inA('.n.md.x7Kq'), inA('n.md')),
    );
    await savedInSteps(
      'After a backup',
      () => fs.renameSync(inA('n.md'), inA('n.md~')),
      (text) => a.write('n.md', text),
    );
    const id = await idOf('n.md');
    fs.renameSync(inA('n.md'), inA('m.md'));
    await arrives('m.md', textOf(inA('m.md')));
    assert.equal(await idOf('m.md'), id);
    // A moved file is written under its new name before the old one is removed.
    await eventually('no old name', () => !fs.existsSync(join(b.root, 'n.md')));
    const names = fs.readdirSync(b.root).filter((name) => !name.startsWith(TEMP_PREFIX));
    assert.deepEqual(names.sort(), ['.wn', 'a.md', 'm.md']);
    assert.match(upA.log(), /scanned n\.md: [1-9]/);
  });

  it('watches a tree that was moved in, moved on, or replaced', async () => {
    fs.mkdirSync(join(folder, 'tree/deep'), { recursive: true });
    fs.writeFileSync(join(folder, 'tree/deep/t.md'), 'Outside.\n');
    fs.renameSync(join(folder, 'tree'), inA('tree'));
    await arrives('tree/deep/t.md', 'Outside.\n');
    await saved('tree/deep/t.md', 'Inside.\n');
    fs.renameSync(inA('tree'), inA('moved'));
    await arrives('moved/deep/t.md', 'Inside.\n');
    await saved('moved/deep/t.md', 'Moved.\n');
    fs.rmSync(inA('moved'), { recursive: true });
    await saved('moved/deep/t.md', 'Replaced.\n');
    await sleep(nodeClock, 700);
    await saved('moved/deep/t.md', 'Still watched.\n');
    b.write('moved/deep/t.md', 'From a folder that arrived.\n');
    await arrives('moved/deep/t.md', 'From a folder that arrived.\n', a);
  });

  it('holds back the deletion of most files, while other saves go on', async () => {
    for (let number = 0; number < 40; number++) a.write(`many/${number}.md`, `Note ${number}.\n`);
    await arrives('many/39.md', 'Note 39.\n');
    fs.rmSync(inA('many'), { recursive: true });
    await eventually('held back', () => upA.log().includes(' commit --allow-mass-change'));
    await saved('m.md', 'Meanwhile.\n');
    assert.equal(fs.readdirSync(join(b.root, 'many')).length, 40);
    await a.json(['commit', '--allow-mass-change']);
    await eventually('the deletion', () => !fs.existsSync(join(b.root, 'many')));
  });

  it('goes on after wn reindex, and never writes by the old index', async () => {
    await a.json(['reindex']);
    await a.json(['set', 'a.md', 'status=done']);
    await saved('m.md', 'After the new index.\n');
    // Both commits may arrive together, and their files are written in any order.
    await eventually('the field', () => textOf(join(b.root, 'a.md')).includes('status: done'));
    await a.json(['fsck']);
  });

  it('refuses a stranger alike, whether the workspace is here or not', async () => {
    const address = upA.ready['address']!;
    const seed = randomBytes(32);
    const answers = [];
    for (const workspace of [parseId(address.split('/').at(-1)!), 'f'.repeat(64)]) {
      for (const mode of ['follow', 'link'] as const) {
        const { channel } = await nodeNetwork.dial(
          { host: '127.0.0.1', ...targetOf(address) },
          seed,
        );
        const { publicKey: device } = signerFromSeed(seed);
        const rest = {
          versions: SYNC_VERSIONS,
          credential: Uint8Array.of(0x80),
          nonce: randomBytes(16),
        };
        await channel.send(encodeMessage({ type: 'hello', workspace, device, mode, ...rest }));
        for await (const frame of channel.frames()) answers.push(decodeMessage(frame));
        await channel.close();
      }
    }
    assert.deepEqual(answers, Array(4).fill({ ...answers[0], type: 'error', code: 'denied' }));
  });

  it('goes on after a full disk, in both directions', async function () {
    if (disk === null) skip(this, 'needs root');
    b.write('.wnignore', 'ballast\n');
    b.write('own.md', 'Before.\n');
    await arrives('own.md', 'Before.\n', a);
    disk.fill();
    fs.writeFileSync(join(b.root, 'own.md'), 'During.\n', { flag: 'r+' });
    const text = `${randomBytes(30_000).toString('hex')}\n`;
    a.write('large.md', text);
    await eventually('a full disk', () => /disk is full|no space/i.test(upB.log()));
    assert.match(JSON.stringify((await b.json(['status'])).result!.problems), /disk is full/);
    disk.empty();
    await arrives('large.md', text, b, 60_000);
    await arrives('own.md', 'During.\n', a, 60_000);
  });

  it('scans every second where the system has no watches left', async function () {
    const limited = 'echo 2 > /proc/sys/user/max_inotify_watches && exec "$@"';
    const launcher = ['unshare', '--map-root-user', 'sh', '-c', limited, 'sh'];
    if (spawnSync(launcher[0]!, [...launcher.slice(1), 'true']).status !== 0)
      skip(this, 'needs user namespaces');
    await upB.stop();
    upB = await up(b.startedBy(launcher));
    for (const text of ['Unwatched.\n', 'Unwatched again.\n']) {
      b.write('moved/deep/t.md', text);
      await arrives('moved/deep/t.md', text, a);
    }
  });
});
