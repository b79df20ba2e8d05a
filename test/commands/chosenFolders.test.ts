/** Copies with `--only`, and contents that no remote stores because it leaves their folder out. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { noise } from '../support/noise.js';
import { Machine, workspaceOfOne, type Workspace } from './machine.js';

const FILES = {
  'top.conf': 'top\n',
  'sites/list.md': 'list\n',
  'sites/shop/index.html': 'shop\n',
  'sites/shop/key.txt': 'swordfish\n',
  'sites/blog/post.html': 'post\n',
  'hr/pay.csv': 'pay\n',
};
const CHOSEN = ['sites/list.md', 'sites/shop/index.html', 'sites/shop/key.txt', 'top.conf'];

describe('a copy of chosen folders', () => {
  let desk: Machine;
  let dispose: Workspace['dispose'];

  beforeEach(async () => void ({ desk, dispose } = await workspaceOfOne(FILES)));
  afterEach(() => dispose());

  async function copy(name: string, ...flags: string[]): Promise<Machine> {
    const [machine, ticket] = [new Machine(desk.root, name), join(desk.root, `${name}.ticket`)];
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
    await machine.ok('join', ticket, machine.folder, ...flags);
    return machine;
  }
  const findingsOf = async (machine: Machine) =>
    (await machine.ok('status')).findings.map(({ kind }) => kind);

  it('has them and the files above them, and locks earlier versions out meanwhile', async () => {
    const lap = await copy('lap', '--only', './sites/shop/');
    assert.deepEqual(lap.files(), CHOSEN);
    assert.match(lap.read('.wn/format'), /\nhas chosen folders\n$/);
    const { only, without } = await lap.ok('status', '--check');
    assert.deepEqual([only, without.toSorted()], [['sites/shop'], ['hr', 'sites/blog']]);
    assert.match(await lap.text('show', 'hr/pay.csv'), /\npay\n/);

    await lap.ok('config', 'receive.only', 'hr');
    assert.deepEqual(lap.files(), ['hr/pay.csv', 'top.conf']);
    await lap.ok('config', 'receive.only', '--unset');
    await lap.ok('sync', '--commit');
    assert.deepEqual([lap.files(), desk.files()], Array(2).fill(Object.keys(FILES).sort()));
    assert.doesNotMatch(lap.read('.wn/format'), /chosen/);
  });

  it('keeps a file that is made elsewhere on its disk, and says so', async () => {
    const lap = await copy('lap', '--only', 'sites/shop');
    lap.write('drafts/new.md', 'mine\n');
    const { refused } = await lap.partly('commit');
    assert.deepEqual(
      refused.map(({ path, reason }) => [path, reason]),
      [['drafts', 'omitted_folder']],
    );
    assert.match(refused[0].why, /wn config receive\.only --unset/);
    assert.equal(lap.read('drafts/new.md'), 'mine\n');
  });

  it('deletes no other folder with the folder above', async () => {
    const lap = await copy('lap', '--only', 'sites/shop');
    assert.equal((await lap.run('rm', '-r', 'sites')).failure?.code, 'exists');
    lap.remove('sites');
    await lap.ok('commit', '--force');
    await lap.ok('sync');
    assert.deepEqual(desk.files(), ['hr/pay.csv', 'sites/blog/post.html', 'top.conf']);
  });

  it('names a folder that was renamed, and keeps uncommitted files', async () => {
    const lap = await copy('lap', '--only', 'sites/shop');
    lap.write('sites/shop/index.html', 'edited\n');
    lap.write('sites/shop/new.html', 'new\n');
    await desk.ok('mv', 'sites/shop', 'sites/store');
    const { text, notices } = await lap.run('pull');
    assert.match(text + notices, /has no folder sites\/shop/);
    assert.deepEqual(
      lap
        .files()
        .map((path) => lap.read(path))
        .sort(),
      ['edited\n', 'list\n', 'new\n', 'top\n'],
    );
    assert((await findingsOf(lap)).includes('missing_folder'));
  });

  for (const tag of [[], ['--config', 'receive.tag=live']]) {
    it(`keeps what it publishes while the folder is gone, and still erases ${tag.join(' ')}`, async () => {
      const link = join(desk.root, 'live');
      await desk.ok('tag', 'live');
      const web = await copy(
        'web',
        '--only',
        'sites/shop',
        '--config',
        `publish.link=${link}`,
        ...tag,
      );
      const published = () => fs.readdirSync(join(link, 'sites/shop')).sort();
      await desk.ok('mv', 'sites/shop', 'sites/store');
      await desk.ok('tag', '--force', 'live');
      await web.partly('sync');
      assert.deepEqual(published(), ['index.html', 'key.txt']);

      await desk.run('purge', 'sites/store/key.txt', '--yes');
      await web.partly('sync');
      assert.deepEqual(published(), ['index.html']);
      const all = fs.readdirSync(desk.root, { recursive: true, encoding: 'utf8' });
      assert.deepEqual(
        all.filter((path) => path.endsWith('key.txt')),
        [],
      );

      await desk.ok('mv', 'sites/store', 'sites/shop');
      await desk.ok('tag', '--force', 'live');
      await web.ok('sync');
      await web.ok('status', '--check');
    });
  }

  it('restores nothing if a left-out file would have to change', async () => {
    const lap = await copy('lap', '--only', 'sites/shop');
    const { value: before } = await lap.ok('rev-parse', 'HEAD');
    desk.write('top.conf', 'second\n');
    desk.write('hr/new.csv', 'new\n');
    await desk.ok('commit');
    await lap.ok('pull');
    assert.match(
      (await lap.run('restore', '.', '--at', before, '--exact')).failure?.message ?? '',
      /leaves out hr/,
    );
    desk.write('hr/pay.csv', 'more\n');
    await desk.ok('commit');
    await lap.ok('pull');
    for (const flag of ['--at', '--source'])
      assert.match(
        (await lap.run('restore', '.', flag, before)).failure?.message ?? '',
        /leaves out hr/,
      );
    assert.equal(lap.read('top.conf'), 'second\n');
    await lap.ok('restore', 'top.conf', '--at', before);
    assert.equal(lap.read('top.conf'), 'top\n');
  });

  describe('as the only remote', () => {
    let lap: Machine;
    let other: Machine;
    beforeEach(async () => {
      [lap, other] = [await copy('lap'), await copy('other')];
      await desk.ok('config', 'receive.without', 'hr');
      lap.write('sites/shop/logo.jpg', noise(100_000, 1));
      await lap.ok('sync', '--commit');
      lap.write('hr/talk.mp4', noise(2_000_000, 2));
      const { gaps } = await lap.partly('sync', '--commit');
      assert.match(
        gaps[0].message,
        /^only this device has the content of hr\/talk\.mp4, because origin/,
      );
    });

    it('leaves its author failing until it takes the content', async () => {
      await lap.partly('sync');
      await lap.partly('push');
      await lap.ok('pull');
      assert.notEqual((await lap.run('status', '--check')).exit, 0);
      assert.notEqual((await lap.run('doctor')).exit, 0);
      await desk.run('config', 'receive.without', '--unset');
      await lap.ok('sync');
      await lap.ok('status', '--check');
      assert(desk.has('hr/talk.mp4'));
    });

    it('is enough once a storage has the content, also while that is away', async () => {
      await lap.ok('remote', 'add', 'drive', `file:${join(desk.root, 'drive')}`);
      await lap.ok('sync');
      await lap.ok('sync', 'origin');
      assert.deepEqual(await findingsOf(lap), []);
    });

    it('is enough once another device has fetched the content', async () => {
      await other.ok('remote', 'add', 'lap', lap.folder);
      await other.ok('pull', 'lap');
      await lap.ok('sync');
    });

    it('fails the scheduled sync of a device that can’t get the content', async () => {
      await other.partly('schedule', 'run', '--tolerate', '1d');
    });

    it('is enough once the file is deleted', async () => {
      await lap.ok('rm', 'hr/talk.mp4');
      await lap.ok('sync');
    });
  });
});
