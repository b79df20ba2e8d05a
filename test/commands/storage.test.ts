/** `file:` remotes: plain folders that another program carries between devices. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne, type Workspace } from './machine.js';
import { copyFolder } from '../conform/tempdir.js';

const PARTY = '# Party\n\n- Ann brings cake\n';

describe('a folder as storage', () => {
  let desk: Machine;
  let dispose: Workspace['dispose'];
  let drive: string;
  let ticket: string;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'party.md': PARTY }));
    drive = join(desk.root, 'drive');
    ticket = join(desk.root, 'ticket');
    await desk.ok('remote', 'add', 'drive', `file:${drive}`);
    await sync(desk);
  });
  afterEach(() => dispose());

  async function joined(name = 'lap'): Promise<Machine> {
    if (!fs.existsSync(ticket)) await desk.ok('invite', '--out', ticket);
    const lap = new Machine(desk.root, name);
    await lap.ok('join', ticket, lap.folder);
    return lap;
  }

  /** Commits and syncs. */
  const sync = (device: Machine): Promise<{ note?: string }> => device.ok('sync', '-m', 'x');

  /** Commits and syncs with exit 3, and returns the reason. */
  async function syncPartly(device: Machine): Promise<string> {
    const { exit, failure } = await device.run('sync', '-m', 'x');
    assert.equal(exit, 3);
    return failure?.message ?? '';
  }

  const files = (): string[] =>
    (fs.readdirSync(drive, { recursive: true }) as string[])
      .map((path) => path.replaceAll('\\', '/'))
      .filter((path) => fs.statSync(join(drive, path)).isFile())
      .sort();

  it('keeps two devices in step, with edits on both sides and large files', async () => {
    const lap = await joined();
    assert.equal(lap.read('party.md'), PARTY);
    const picture = Buffer.alloc(700_000, 'no power of two');
    lap.write('picture.bin', picture);
    lap.write('party.md', `${PARTY}- Ben brings lamps\n`);
    await sync(lap);
    desk.write('party.md', PARTY.replace('cake', 'two cakes'));
    await sync(desk);
    await sync(lap);
    const merged = '# Party\n\n- Ann brings two cakes\n- Ben brings lamps\n';
    for (const device of [desk, lap]) {
      assert.equal(device.read('party.md'), merged);
      assert(fs.readFileSync(join(device.folder, 'picture.bin')).equals(picture));
      assert.match(await device.text('status'), /: synced/);
    }
  });

  it('comes through a carrier that brings files late, in any order and in parts', async () => {
    await desk.ok('invite', '--out', ticket);
    const far = join(desk.root, 'far');
    copyFolder(drive, far);
    const lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder, '--via', `file:${far}`);
    for (const text of ['one\n', 'two\n', 'three\n']) {
      desk.write('a.md', text);
      await sync(desk);
    }
    const fresh = files().filter(
      (path) => !path.endsWith('keys') && !fs.existsSync(join(far, path)),
    );
    assert.equal(fresh.length, 3);
    for (const path of fresh.reverse()) {
      const [from, to] = [join(drive, path), join(far, path)];
      fs.writeFileSync(to, fs.readFileSync(from).subarray(0, 200));
      assert.match(await syncPartly(lap), /can.t be opened/);
      assert(!lap.has('a.md'));
      fs.copyFileSync(from, to);
      if (path === fresh.at(-1)) await sync(lap);
      else assert.match(await syncPartly(lap), /files are missing/);
    }
    assert.equal(lap.read('a.md'), 'three\n');
    assert.equal((await sync(lap)).note, undefined);
    copyFolder(far, drive);
    assert.equal((await sync(desk)).note, undefined);
  });

  it('shows neither names nor contents', async () => {
    await joined();
    for (const path of files()) {
      assert.match(path, /^[0-9a-f]{32}\/[0-9a-f]{32}\/(keys|\d{8}-\d{8})$/);
      const bytes = fs.readFileSync(join(drive, path)).toString('latin1');
      // Encrypted bytes contain a shorter word by chance.
      assert.doesNotMatch(bytes, /party|Ann br|desk/i);
    }
  });

  it('lets a device of the workspace clone, and nobody else', async () => {
    const lap = await joined();
    const second = join(desk.root, 'second');
    await lap.ok('clone', `file:${drive}`, second);
    assert.equal(fs.readFileSync(join(second, 'party.md'), 'utf8'), PARTY);
    const stranger = new Machine(desk.root, 'stranger');
    const { failure } = await stranger.run('clone', `file:${drive}`, stranger.folder);
    assert.equal(failure?.code, 'denied');
    assert.match(failure.hint ?? '', /wn invite/);
    assert(!stranger.has('.'), 'nothing is left');
  });

  it('locks out a device whose right was ended', async () => {
    const lap = await joined();
    const eve = await joined('eve');
    await sync(desk);
    await desk.ok('device', 'revoke', 'eve');
    desk.write('secret.md', 'surprise\n');
    await sync(desk);
    await eve.run('sync');
    assert(!eve.has('secret.md'));
    await sync(lap);
    assert.equal(lap.read('secret.md'), 'surprise\n');
  });

  it('tells a revoked device that it can’t read everything, and how to come back', async () => {
    const eve = await joined('eve');
    await sync(desk);
    await desk.ok('device', 'revoke', 'eve');
    desk.write('news.md', 'news\n');
    await sync(desk);
    assert.match(await syncPartly(eve), /without a newer key.*may have been revoked/);
    assert.equal((await eve.run('push')).exit, 3);
    fs.renameSync(drive, `${drive}-away`);
    fs.writeFileSync(drive, '');
    assert.notEqual((await eve.run('sync')).exit, 0);
    fs.rmSync(drive);
    fs.renameSync(`${drive}-away`, drive);
    assert.match(await eve.text('status'), /origin: this device can’t read part of it since/);
    assert.equal((await eve.run('status', '--check')).exit, 4);
    await eve.ok('status', '--check', '--max-lag', '1d');
    await eve.ok('schedule', 'run', '--tolerate', '1d');
    const { exit, failure } = await eve.run('schedule', 'run', '--quiet');
    assert.equal(exit, 3);
    assert.match(failure?.message ?? '', /may have been revoked/);
    assert.match(await eve.text('status'), /may have been revoked.*wn request/);
    await desk.ok('cap', 'grant', (await eve.ok('request')).request);
    await sync(desk);
    await sync(eve);
    assert.equal(eve.read('news.md'), 'news\n');
    assert.match(await eve.text('status'), /origin: synced/);
  });

  it('tells a member that lacks a key for a while how to get it', async () => {
    const lap = await joined();
    await joined('eve');
    await sync(desk);
    await sync(lap);
    // The desk makes a new key. Its file for the members arrives later than the commits.
    const before = files();
    await desk.ok('device', 'revoke', 'eve');
    await sync(desk);
    const fresh = files()
      .filter((path) => path.endsWith('keys') && !before.includes(path))
      .map((path) => [join(drive, path), fs.readFileSync(join(drive, path))] as const);
    for (const [path] of fresh) fs.rmSync(path);
    await syncPartly(lap);
    assert.match(await lap.text('status'), /can’t read part.*wn sync on another device, then here/);
    for (const [path, bytes] of fresh) fs.writeFileSync(path, bytes);
    await sync(desk);
    await sync(lap);
    assert.match(await lap.text('status'), /origin: synced/);
    await lap.ok('schedule', 'run');
  });

  it('decides nothing, and says so to who wants a strong commit', async () => {
    const lap = await joined();
    lap.write('a.md', 'a\n');
    const { exit, failure } = await lap.run('commit', '--strong', '-m', 'x');
    assert.equal(exit, 13);
    assert.match(failure?.message ?? '', /origin only keeps files/);
    assert.match(failure?.hint ?? '', /wn remote add/);
  });

  it('is a copy if a workspace is in it, and needs its disk', async () => {
    await desk.ok('clone', '.', join(desk.root, 'stick'));
    assert.equal(
      (await desk.ok('remote', 'add', 'stick', `file:${desk.root}/stick`)).url,
      join(desk.root, 'stick'),
    );
    fs.renameSync(drive, `${drive}-unplugged`);
    const { failure } = await desk.run('sync', 'drive');
    assert.equal(failure?.code, 'unreachable');
    assert(!fs.existsSync(drive));
    fs.renameSync(`${drive}-unplugged`, drive);
    await desk.ok('sync', 'drive');
    const missing = await desk.run('remote', 'add', 'other', `file:${desk.root}/no/folder`);
    assert.equal(missing.failure?.code, 'not_found');
  });

  it('says which files were deleted, swapped or damaged, and changes nothing', async () => {
    const lap = await joined();
    for (const text of ['one\n', 'two\n', 'three\n']) {
      desk.write('a.md', text);
      await sync(desk);
    }
    await sync(lap);
    const before = fs.mkdtempSync(join(desk.root, 'before-'));
    copyFolder(drive, before);
    const segments = files().filter((path) => !path.endsWith('keys'));
    const [first = '', second = ''] = segments;

    fs.rmSync(join(drive, first));
    assert.match((await sync(lap)).note ?? '', /^healed origin: stored the data of 1 /);
    copyFolder(before, drive);

    const known = files();
    desk.write('a.md', 'four\n');
    await sync(desk);
    const added = join(drive, files().find((path) => !known.includes(path)) ?? '');
    const good = fs.readFileSync(added);
    for (const bad of [
      fs.readFileSync(join(drive, second)),
      good.subarray(0, 100),
      good.fill(7, 200, 201),
    ]) {
      fs.writeFileSync(added, bad);
      assert.match(await syncPartly(lap), /1 file there can.t be opened/);
      assert.equal(lap.read('a.md'), 'three\n');
    }
  });
});
