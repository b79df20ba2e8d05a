/** A copy on a USB stick, with an imitated file system (`support/stick.cjs`). */
import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';

const FAT = join(import.meta.dirname, '../support/stick.cjs');

describe('a copy on a USB stick', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let stick: Device;

  beforeEach(async () => {
    folder = scratch();
    mkdirSync(join(folder, 'stick'));
    const env = { STICK_ROOT: join(folder, 'stick'), NODE_OPTIONS: `--require ${FAT}` };
    desk = new Device(join(folder, 'desk'), 'desk', folder, env);
    mkdirSync(desk.root);
    desk.write('a.md', 'one\n');
    desk.write('run.sh', '#!/bin/sh\n');
    chmodSync(join(desk.root, 'run.sh'), 0o755);
    await desk.json(['init']);
    await desk.json(['commit']);
    stick = desk.in(join(folder, 'stick/notes'));
  });
  afterEach(() => discard(folder));

  const clone = (): Promise<unknown> => desk.json(['clone', '.', stick.root]);
  const changes = async (device: Device): Promise<unknown> =>
    (await device.json(['status'])).result?.['changes'];

  it('is made, has nothing to commit, and is synced through', async () => {
    const { stdout } = await desk.run(['clone', '.', stick.root]);
    assert.match(stdout, /anybody who has it can read everything/);
    assert.deepEqual(await changes(stick), []);
    desk.write('b.md', 'new\n');
    await desk.json(['commit']);
    await desk.json(['remote', 'add', 'stick', stick.root]);
    await desk.json(['sync']);
    assert.equal(readFileSync(join(stick.root, 'b.md'), 'utf8'), 'new\n');
    stick.write('a.md', 'two\n');
    await stick.json(['commit']);
    await desk.json(['sync']);
    assert.equal(readFileSync(join(desk.root, 'a.md'), 'utf8'), 'two\n');
    assert.equal(statSync(join(desk.root, 'run.sh')).mode & 0o111, 0o111, 'still a program');
    assert.equal(statSync(join(desk.root, 'a.md')).mode & 0o111, 0, 'still none');
    assert.deepEqual(await changes(stick), []);
  });

  it('sees edits of equal length within the step of its times', async () => {
    await clone();
    for (const text of ['two\n', 'six\n', 'ten\n']) {
      stick.write('a.md', text);
      assert.notEqual((await stick.json(['commit'])).result?.['commit'], null, text);
    }
  });

  it('names what it has no room for, and has all else', async () => {
    desk.write('why?.md', 'why\n');
    symlinkSync('a.md', join(desk.root, 'link'));
    await desk.json(['commit']);
    const backup = join(folder, 'backup');
    await desk.json(['backup', backup]);
    for (const line of [
      ['clone', '.', stick.root],
      ['restore-backup', backup, `${stick.root}-restored`],
    ]) {
      assert.match((await desk.run(line)).stdout, /^! link can’t .*\n! why\?\.md can’t /m);
    }
    assert.equal(readFileSync(join(stick.root, 'a.md'), 'utf8'), 'one\n');
    const { result } = await stick.json(['pull'], 3);
    assert.deepEqual(result?.['unwritten'], [
      { path: 'link', reason: 'disk_error', why: 'the disk keeps no links' },
      { path: 'why?.md', reason: 'disk_error', why: 'the file system takes no such name' },
    ]);
    stick.write('a.md', 'two\n');
    await stick.json(['commit'], 3);
  });

  it('is only read where no lock keeps others out, and makes no index there', async () => {
    await clone();
    const drive = stick.with({ STICK_TYPE: '0x6969' });
    rmSync(join(stick.root, '.wn/index'), { recursive: true });
    const { items } = (await drive.json(['list'])).result as { items: { path: string }[] };
    assert.deepEqual(
      items.map(({ path }) => path),
      ['a.md', 'run.sh'],
    );
    drive.write('a.md', 'two\n');
    assert.equal((await drive.json(['status'])).result?.['clean'], false);
    const text = await drive.refuses(['commit'], 11, 'busy');
    assert.match(text, /locks on a network drive .NFS. are not reliable.*\n.*wn clone/s);
    assert.deepEqual(readdirSync(join(stick.root, '.wn')).includes('index'), false);
    const lap = new Device(join(folder, 'lap'), 'desk', folder, drive.env);
    await desk.with(drive.env).json(['clone', stick.root, lap.root]);
    assert.equal(readFileSync(join(lap.root, 'a.md'), 'utf8'), 'one\n');
    await desk.with(drive.env).refuses(['clone', '.', `${stick.root}2`], 11, 'busy');
    assert.equal(existsSync(`${stick.root}2`), false);
  });

  it('gets no key of its own, which whoever has the stick could read', async () => {
    const text = await desk.refuses(['clone', '.', stick.root, '--as', 'bot'], 1, 'unsafe_mode');
    assert.match(text, /its disk has no rights/);
  });
});
