/** Two devices with a folder each, which rclone keeps equal through a third one, as with a cloud. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { skip, whyNo } from '../../support/skip.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const PARTY = '# Party\n\n- Ann brings cake\n';

describe('a folder that rclone carries', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let lap: Device;

  before(function () {
    const why = whyNo('rclone', 'version', 'it from conda-forge');
    if (why !== null) skip(this, why);
  });

  beforeEach(async () => {
    folder = scratch();
    writeFileSync(join(folder, 'rclone.conf'), '');
    for (const name of ['desk', 'lap', 'cloud']) mkdirSync(join(folder, `drive-${name}`));
    desk = new InProcessDevice(join(folder, 'desk'), 'desk', folder);
    lap = new InProcessDevice(join(folder, 'lap'), 'lap', folder);
    desk.write('party.md', PARTY);
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['remote', 'add', 'origin', `file:${drive('desk')}`]);
    await desk.json(['sync', '-m', 'import']);
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--out', ticket]);
    for (const name of ['desk', 'lap']) carry(name, '--resync');
    await lap.in(folder).json(['join', ticket, lap.root, '--via', `file:${drive('lap')}`]);
  });
  afterEach(() => discard(folder));

  const drive = (name: string): string => join(folder, `drive-${name}`);

  const rclone = (...words: readonly string[]): ChildProcess =>
    spawn('rclone', ['--config', join(folder, 'rclone.conf'), ...words], { stdio: 'ignore' });

  /** Takes the changes of a device's folder to the cloud, and those of others back. */
  function carry(name: string, ...flags: readonly string[]): void {
    const state = ['--config', join(folder, 'rclone.conf'), '--workdir', join(folder, 'state')];
    // Merging replaces most of the files, which rclone takes for an accident.
    const all = [...state, '--max-delete', '100', ...flags];
    execFileSync('rclone', ['bisync', drive(name), drive('cloud'), ...all], {
      stdio: 'pipe',
    });
  }

  /** What the user learns of the storage. */
  async function sync(device: Device): Promise<string> {
    const { result } = await device.json(['sync', '-m', 'x']);
    const note = result?.['note'];
    return typeof note === 'string' ? note : '';
  }

  it('keeps two devices in step, also once old files are merged', async () => {
    for (let day = 1; day <= 10; day++) {
      desk.write('desk.md', `${day}\n`);
      lap.write('lap.md', `${day}\n`);
      for (const device of [desk, lap]) {
        assert.equal(await sync(device), '');
        carry(device.name);
      }
    }
    for (const device of [desk, lap]) {
      carry(device.name);
      assert.equal(await sync(device), '');
    }
    for (const { root } of [desk, lap]) {
      assert.equal(readFileSync(join(root, 'desk.md'), 'utf8'), '10\n');
      assert.equal(readFileSync(join(root, 'lap.md'), 'utf8'), '10\n');
    }
    const files = readdirSync(drive('cloud'), { recursive: true }) as string[];
    assert(
      files.some((path) => /\/00000\d{3}-0000000[1-9]$/.test(path)),
      files.join(),
    );
  });

  /** Stops the copy in the middle of a picture, after a later edit has arrived. Returns why the sync fails. */
  async function breakOffIn(picture: Buffer): Promise<string> {
    desk.write('picture.bin', picture);
    await sync(desk);
    desk.write('party.md', `${PARTY}- Ben brings lamps\n`);
    await sync(desk);
    const order = ['--check-first', '--order-by', 'name,descending', '--transfers', '1'];
    const slowly = [...order, '--inplace', '--bwlimit', `${picture.length / 12_500}k`];
    const child = rclone('copy', drive('desk'), drive('lap'), ...slowly);
    await isPartlyThere(largest(drive('desk')), picture.length);
    const gone = once(child, 'exit');
    child.kill('SIGKILL');
    await gone;
    return lap.refuses(['sync'], 3, 'partly');
  }

  async function bringsTheRest(picture: Buffer): Promise<void> {
    carry('desk');
    carry('lap', '--resync', '--resync-mode', 'path2');
    assert.equal(await sync(lap), '');
    assert(readFileSync(join(lap.root, 'picture.bin')).equals(picture));
    assert.match(readFileSync(join(lap.root, 'party.md'), 'utf8'), /lamps/);
  }

  it('may bring the newest files first, and break off in the middle of another', async () => {
    const picture = randomBytes(250_000);
    const why = await breakOffIn(picture);
    assert.match(why, /1 file there can’t be opened.*1 file there can’t be used/);
    assert.equal(readFileSync(join(lap.root, 'party.md'), 'utf8'), PARTY);
    await bringsTheRest(picture);
  });

  it('may break off in a picture that is stored apart from its commit', async () => {
    const picture = randomBytes(700_000);
    assert.match(await breakOffIn(picture), /the newest content of picture\.bin is not here yet/);
    assert.match(readFileSync(join(lap.root, 'party.md'), 'utf8'), /lamps/);
    await bringsTheRest(picture);
  });

  function largest(root: string): string {
    const paths = readdirSync(root, { recursive: true }) as string[];
    const size = (path: string): number => statSync(join(root, path)).size;
    return paths.reduce((a, b) => (size(b) > size(a) ? b : a));
  }

  async function isPartlyThere(path: string, bytes: number): Promise<void> {
    const target = join(drive('lap'), path);
    while (!existsSync(target) || statSync(target).size === 0) await pause(10);
    assert(statSync(target).size < bytes);
  }
});
