/** The folder behind a published link: its modes, what hooks build there, and damage. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { PublishedLink } from '../../src/node/disk/publishedLink.js';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfTwo, type Json, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';

describe('a published folder', function () {
  let desk: Machine;
  let web: Machine;
  let dispose: () => void;
  let link: string;
  let umask: number;

  before(function () {
    needs(this, 'a POSIX shell', 'symlinks', 'file modes');
  });
  beforeEach(async () => {
    umask = process.umask(0o022);
    ({ desk, lap: web, dispose } = await workspaceOfTwo({ a: 'port 80\n', 'd/b': 'b\n' }));
    link = join(desk.root, 'srv/live');
    Object.assign(web.env, { OUT: desk.root, PATH: process.env['PATH'] });
    await desk.ok('tag', 'live');
    await web.ok('sync');
    await web.ok('config', 'receive.tag', 'live');
  });
  afterEach(() => (process.umask(umask), dispose()));

  const at = (path: string): string => join(link, path);
  const read = (path: string): string => fs.readFileSync(at(path), 'utf8');
  const modes = (...paths: string[]): string =>
    paths.map((path) => (fs.statSync(at(path)).mode & 0o777).toString(8)).join(' ');
  const numbers = (): number[] => new PublishedLink(link).names().map((name) => parseInt(name));
  const publish = () => web.ok('config', 'publish.link', link);
  const kinds = async (): Promise<string[]> =>
    (await web.ok('status')).findings.map(({ kind }: Json) => kind);

  function aside(): string[] {
    const folder = join(web.folder, '.wn/aside');
    if (!fs.existsSync(folder)) return [];
    return fs
      .readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => fs.readFileSync(join(parentPath, name), 'utf8'));
  }

  async function release(text: string): Promise<void> {
    desk.write('a', text);
    await desk.ok('commit');
    await desk.ok('tag', '--force', 'live');
  }

  /** Lets the ten minutes of all old folders pass. */
  const age = (): void => void (sharedClock(web).aheadMs += 11 * 60_000);

  it('has the same modes under any umask, also for what hooks build', async () => {
    desk.write('secret', 'x\n');
    fs.chmodSync(join(desk.folder, 'secret'), 0o600);
    await release('port 81\n');
    await web.ok('config', 'hooks.check', 'mkdir checked');
    await web.ok('config', 'hooks.arrived', 'touch built');
    for (const mask of [0o077, 0o000]) {
      process.umask(mask);
      await web.ok('sync');
      await publish();
      const all = modes('..', '../live.states', '.', 'a', 'd', 'secret', 'checked', 'built');
      assert.equal(all, '755 755 755 644 755 600 755 644');
      await release(`umask ${mask}\n`);
    }
  });

  it('opens what an earlier version has closed by its umask', async () => {
    await publish();
    const listFile = `${fs.realpathSync(link)}.json`;
    fs.chmodSync(at('a'), 0o600);
    const old = JSON.parse(fs.readFileSync(listFile, 'utf8')).flatMap(([path, listed]: Json) => {
      if (path === '') return [];
      const stat = fs.statSync(at(path));
      const stamp = stat.isFile() ? `${stat.size} ${stat.mtimeMs} ${stat.mode}` : undefined;
      return [[path, { version: listed.version, stamp }]];
    });
    fs.writeFileSync(listFile, JSON.stringify(old));
    assert.match((await web.run('sync')).notices, /changed or removed a\n/);
    assert.deepEqual([modes('a'), aside()], ['644', []]);
  });

  it('is checked at its final path', async () => {
    await web.ok('config', 'hooks.check', 'echo "$PWD" >where');
    await publish();
    assert.equal(fs.realpathSync(read('where').trim()), fs.realpathSync(link));
  });

  it('never changes through a check that writes to an unchanged file', async () => {
    await publish();
    const before = fs.statSync(at('d/b'));
    await release('port 81\n');
    for (const write of ['echo x >>d/b', ': >d/b; false', 'chmod 600 d/b', 'touch d/b']) {
      await web.run(
        'config',
        'hooks.check',
        `trap 'cat "$OUT/srv/live/d/b" >"$OUT/seen"' EXIT; ${write}`,
      );
      assert.equal((await web.run('sync')).exit, 3, write);
      const { ino, mode, mtimeMs } = fs.statSync(at('d/b'));
      assert.deepEqual([ino, mode, mtimeMs], [before.ino, before.mode, before.mtimeMs], write);
      assert.equal(fs.readFileSync(join(desk.root, 'seen'), 'utf8'), 'b\n', write);
    }
    await web.ok('config', 'hooks.check', 'grep b d/b');
    await web.ok('sync');
    assert.deepEqual(
      [read('a'), fs.statSync(at('d/b')).ino, aside(), await kinds()],
      ['port 81\n', before.ino, [], []],
    );
  });

  const DAMAGE: Record<string, [harm: () => void, saved?: string]> = {
    'a deleted file': [() => fs.rmSync(at('d/b'))],
    'an overwritten file': [() => fs.writeFileSync(at('a'), 'by hand\n'), 'by hand\n'],
    'an edit that keeps size and time': [
      () => {
        const { mtimeMs } = fs.statSync(at('a'));
        const lastWorkMs = fs.statSync(join(web.folder, '.wn/published.json')).mtimeMs;
        do {
          fs.writeFileSync(at('a'), 'port 99\n');
          fs.utimesSync(at('a'), mtimeMs / 1_000, mtimeMs / 1_000);
        } while (fs.statSync(at('a')).ctimeMs <= lastWorkMs);
      },
      'port 99\n',
    ],
    'a closed file': [() => fs.chmodSync(at('a'), 0o600)],
    'a closed top folder': [() => fs.chmodSync(link, 0o700)],
    'a link in place of a file': [() => (fs.rmSync(at('a')), fs.symlinkSync('d/b', at('a')))],
    'a file in place of a folder': [
      () => (fs.rmSync(at('d'), { recursive: true }), fs.writeFileSync(at('d'), 'file\n')),
      'file\n',
    ],
    'the loss of all folders': [() => fs.rmSync(`${link}.states`, { recursive: true })],
  };

  it('is repaired by the next sync, with all that the hooks build', async () => {
    await web.ok('config', 'hooks.check', 'touch checked');
    await web.ok('config', 'hooks.arrived', 'touch built');
    await publish();
    for (const [name, [harm, saved]] of Object.entries(DAMAGE)) {
      harm();
      assert.equal((await web.run('status', '--check')).exit, 4, name);
      await web.ok('sync');
      assert.deepEqual(
        [read('a'), read('d/b'), modes('.', 'a'), fs.readdirSync(link).sort(), aside()],
        ['port 80\n', 'b\n', '755 644', ['a', 'built', 'checked', 'd'], saved ? [saved] : []],
        name,
      );
      fs.rmSync(join(web.folder, '.wn/aside'), { recursive: true, force: true });
      assert.deepEqual(await kinds(), [], name);
    }
  });

  it('is repaired while a newer state is refused, or the tag is gone', async () => {
    await web.ok('config', 'hooks.check', '! grep broken a');
    await publish();
    await release('broken\n');
    for (const name of ['an overwritten file', 'the loss of all folders']) {
      DAMAGE[name]![0]();
      assert.equal((await web.run('sync')).exit, 3);
      assert.equal(read('a'), 'port 80\n', name);
    }
    await desk.ok('tag', '--delete', 'live');
    fs.rmSync(at('a'));
    assert.equal((await web.run('sync')).exit, 3);
    assert.equal(read('a'), 'port 80\n');
  });

  it('stays if only times have changed, or a file was added', async () => {
    await publish();
    fs.utimesSync(at('a'), 1, 1);
    fs.writeFileSync(at('upload'), 'by a service\n');
    await web.ok('sync');
    assert.deepEqual([numbers(), await kinds()], [[1], ['published_added']]);
    await release('port 81\n');
    await web.ok('sync');
    assert.deepEqual(aside(), ['by a service\n']);
  });

  it('takes nothing that a hook builds, changes or removes for an edit or for damage', async () => {
    await web.ok('config', 'hooks.check', 'mkdir cache && touch cache/x && chmod 555 cache');
    await web.ok('config', 'hooks.arrived', 'mkdir out && cp a out && echo 1 >>a && rm d/b');
    await publish();
    for (const text of ['port 81\n', 'port 82\n']) {
      await release(text);
      await web.ok('sync');
      await web.ok('sync');
      assert.equal(read('a'), `${text}1\n`);
    }
    age();
    await web.ok('sync');
    assert.deepEqual([numbers(), aside(), await kinds()], [[2, 3], [], []]);
    assert.equal(fs.readdirSync(`${link}.states`).length, 4);
    for (const name of new PublishedLink(link).names())
      fs.chmodSync(join(`${link}.states`, name, 'cache'), 0o755);
  });

  it('keeps the folder that the service has loaded, and no others, while the hook fails', async () => {
    await publish();
    await web.ok('config', 'hooks.arrived', 'false');
    for (const port of [81, 82, 83, 84]) {
      await release(`port ${port}\n`);
      assert.equal((await web.run('sync')).exit, 3);
    }
    age();
    await web.run('sync');
    assert.deepEqual(numbers(), [1, 4, 5]);
    await web.ok('config', 'hooks.arrived', 'true');
    await web.ok('sync');
    await web.ok('sync');
    assert.deepEqual(numbers(), [4, 5]);
  });

  it('is deleted if a kill has left it unfinished', async () => {
    await publish();
    const unfinished = `${link}.states/000002-abcdefghij`;
    fs.mkdirSync(unfinished);
    fs.writeFileSync(`${unfinished}/half`, 'built by the check');
    fs.writeFileSync(`${unfinished}.new`, '');
    await release('port 81\n');
    await web.ok('sync');
    assert.deepEqual([fs.readdirSync(`${link}.states`).length, aside()], [4, []]);
  });
});
