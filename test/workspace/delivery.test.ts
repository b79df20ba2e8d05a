/** Copies that follow a tag and publish by a link. The scenarios have the usual cases. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { PublishedLink } from '../../src/node/disk/publishedLink.js';
import { View } from '../../src/repo/view.js';
import { WorkCopy } from '../../src/tree/commit/workCopy.js';
import { Machine, workspaceOfTwo, type Json } from '../commands/machine.js';
import { needs } from '../support/needs.js';
import { Browser } from '../support/browser.js';

/** Each path with its type, the mode bits that wn keeps, and its content. */
function snapshot(folder: string, below = ''): string[] {
  return fs.readdirSync(join(folder, below)).flatMap((name) => {
    const path = join(below, name);
    if (path === '.wn') return [];
    const stat = fs.lstatSync(join(folder, path));
    if (stat.isSymbolicLink()) return `${path} -> ${fs.readlinkSync(join(folder, path))}`;
    const mode = `${stat.mode & 0o100 ? 'x' : ''}${stat.mode & 0o077 ? '' : 'private'}`;
    if (stat.isDirectory()) return [`${path}/ ${mode}`, ...snapshot(folder, path)];
    return `${path} ${mode}: ${fs.readFileSync(join(folder, path), 'latin1')}`;
  });
}

describe('delivery to a server', function () {
  let desk: Machine;
  let web: Machine;
  let dispose: () => void;
  let link: string;

  before(function () {
    needs(this, 'a POSIX shell', 'symlinks', 'file modes');
  });
  beforeEach(async () => {
    ({
      desk,
      lap: web,
      dispose,
    } = await workspaceOfTwo({ 'a.conf': 'port 80\n', 'd/b.conf': 'b\n' }));
    link = join(desk.root, 'live');
    Object.assign(web.env, { OUT: desk.root, PATH: process.env['PATH'] });
    await desk.ok('tag', 'live');
    await web.ok('sync');
    await web.ok('config', 'receive.tag', 'live');
    await web.ok('config', 'publish.link', link);
  });
  afterEach(() => dispose());

  const at = (path: string): string => join(desk.folder, path);
  const published = (path: string): string => fs.readFileSync(join(link, path), 'utf8');
  const kinds = async (machine: Machine): Promise<string[]> =>
    (await machine.ok('status')).findings.map(({ kind }: Json) => kind);

  async function release(files: Record<string, string | Uint8Array>): Promise<void> {
    for (const [path, content] of Object.entries(files)) desk.write(path, content);
    await desk.ok('commit', '--force');
    await desk.ok('tag', '--force', 'live');
  }

  it('reads no file of the tag in an idle run, and still repairs what was changed', async () => {
    const pages = Array.from({ length: 40 }, (_, n) => [`pages/${n}.html`, `Page ${n}.\n`]);
    await release(Object.fromEntries(pages));
    const contentsRead = async (): Promise<number> => {
      const reads = mock.method(View.prototype, 'content').mock;
      await web.ok('schedule', 'run').finally(() => reads.restore());
      return reads.callCount();
    };
    assert.ok((await contentsRead()) >= pages.length);
    assert.ok((await contentsRead()) < 5);
    fs.rmSync(join(link, 'pages/1.html'));
    fs.writeFileSync(join(link, 'pages/2.html'), 'Defaced.\n');
    await web.ok('schedule', 'run');
    assert.deepEqual(
      [published('pages/1.html'), published('pages/2.html')],
      ['Page 1.\n', 'Page 2.\n'],
    );
  });

  it('fetches the large files of a deleted folder for a rollback, in the same run', async () => {
    await release({ 'media/a/film.bin': Buffer.alloc(1_100_000, 1) });
    fs.rmSync(at('media'), { recursive: true });
    await release({});
    const [late, ticket] = [new Machine(desk.root, 'late'), join(desk.root, 'late.ticket')];
    await desk.ok('invite', '--act', 'read', '--via', desk.folder, '--out', ticket);
    await late.ok('join', ticket, late.folder, '--config', 'receive.tag=live');
    await desk.ok('tag', '--force', 'live', 'live@{1}');
    await late.ok('sync');
    assert.equal(fs.statSync(join(late.folder, 'media/a/film.bin')).size, 1_100_000);
  });

  it('goes from any tagged state to any other, and commits nothing', async () => {
    const changes: (() => void)[] = [
      () => (desk.write('a.conf', 'port 443\n'), desk.write('d/e/t.md', '---\nn: 1\n---\nText.\n')),
      () => (fs.renameSync(at('d'), at('moved')), fs.chmodSync(at('a.conf'), 0o755)),
      () => fs.renameSync(at('moved/e/t.md'), at('moved/e/t.txt')),
      () => (desk.remove('a.conf'), desk.write('a.conf/in', Uint8Array.of(0, 1))),
      () => (fs.symlinkSync('moved/b.conf', at('l')), fs.chmodSync(at('moved'), 0o700)),
      () => (desk.remove('moved'), desk.remove('l'), desk.write('d/b.conf', 'another b\n')),
    ];
    const states = [snapshot(desk.folder)];
    await desk.ok('tag', 'v0');
    // Sends the commit that says which tag the copy follows.
    await web.ok('sync');
    for (const change of changes) {
      change();
      await desk.ok('commit', '--allow-mass-change');
      await desk.ok('tag', `v${states.push(snapshot(desk.folder)) - 1}`);
    }
    for (const [step, version] of [6, 0, 3, 1, 5, 2, 4, 3, 6, 5, 0, 2].entries()) {
      await desk.ok('tag', '--force', 'live', `v${version}`);
      if (step === 4) await web.ok('reindex');
      const { commit } = await web.ok('commit');
      const { remotes } = await web.ok('sync', '--commit');
      assert.deepEqual([commit, remotes[0].sent], [null, 0]);
      assert.deepEqual(snapshot(web.folder), states[version], `the folder at v${version}`);
      assert.deepEqual(snapshot(link), states[version], `the link at v${version}`);
      assert.deepEqual(await kinds(web), []);
    }
    await web.ok('config', 'receive.tag', '--unset');
    assert.deepEqual([snapshot(web.folder), snapshot(link)], [states[6], states[6]]);
    assert.equal((await web.ok('commit')).commit, null);
  });

  it('tells others that its hook has failed, also at the board, and nothing of what it printed', async () => {
    await web.ok('config', 'hooks.arrived', 'echo the door code is $((4700 + 11))x; false');
    await release({ 'a.conf': 'port 443\n' });
    assert.match((await web.run('sync')).failure!.message, /4711x/);
    const { exit, result } = await desk.run('tag', '--show', 'live', '--wait', '1m');
    assert.deepEqual([exit, result.servers[0].outcome], [3, 'hook_failed']);
    const board = await desk.serve('board', '--no-open');
    const browser = await Browser.signedIn(board.address);
    const { items } = await browser.get<Json>('api/trouble').finally(() => board.stop());
    assert.match(items[0].text, /failed at release \w+ of live: hooks.arrived failed/);
    for (const name of fs.readdirSync(desk.folder, { recursive: true, encoding: 'utf8' }))
      assert.ok(!fs.statSync(at(name)).isFile() || !fs.readFileSync(at(name)).includes('4711x'));
  });

  it('takes no older file for an edit after the record of the folder is lost', async () => {
    desk.remove('d');
    desk.write('a.conf', 'port 443\n');
    await desk.ok('commit');
    await web.ok('sync');
    web.remove('.wn/tree');
    assert.deepEqual((await web.ok('status')).changes, []);
    await web.ok('config', 'receive.tag', '--unset');
    assert.equal((await web.ok('commit')).commit, null);
    assert.deepEqual(snapshot(web.folder), snapshot(desk.folder));
  });

  it('suggests no commit for a local edit', async () => {
    web.write('a.conf', 'by hand\n');
    const { text } = await web.run('doctor');
    assert.match(text, /1 change not committed/);
    assert.doesNotMatch(text, /sync --commit/);
  });

  it('locks earlier versions out for as long as it follows a tag', async () => {
    assert.equal(web.read('.wn/format'), 'wn repository 1\nfollows a tag\n');
    await web.ok('config', 'receive.tag', '--unset');
    assert.equal(web.read('.wn/format'), 'wn repository 1\n');
  });

  it('keeps the link while the check refuses, and runs the hook only after a switch', async () => {
    await web.ok('config', 'hooks.check', 'test ! -e "$OUT/strict" && ! grep broken a.conf');
    await web.ok(
      'config',
      'hooks.arrived',
      `{ tr '\\0' ' '; cat "$OUT/live/a.conf"; } >>"$OUT/runs"`,
    );
    await desk.ok('remote', 'add', 'web', web.folder);
    Object.assign(desk.env, web.env);
    await release({ 'a.conf': 'broken\n' });
    const { exit, failure } = await web.run('sync');
    assert.equal(exit, 3);
    assert.match(
      failure!.message,
      /live wasn’t switched to release \w{10} of live: hooks\.check refused .*: broken; /,
    );
    assert.deepEqual([published('a.conf'), await kinds(web)], ['port 80\n', ['unpublished']]);
    assert.match((await desk.run('sync')).text, /at web, the new state wasn’t published/);

    fs.writeFileSync(join(desk.root, 'strict'), '');
    await release({ 'a.conf': 'port 443\n', '$(touch x)': '' });
    assert.equal((await web.run('sync')).exit, 3);
    fs.rmSync(join(desk.root, 'strict'));
    await web.ok('sync');
    assert.equal(fs.readFileSync(join(desk.root, 'runs'), 'utf8'), '$(touch x) a.conf port 443\n');
    assert.deepEqual(
      [fs.readdirSync(link).sort(), await kinds(web)],
      [['$(touch x)', 'a.conf', 'd'], []],
    );
  });

  it('clears away what a killed run has left at any step', async () => {
    const states = `${link}.states`;
    fs.mkdirSync(join(states, '000002-abcdefghij.new/d'), { recursive: true });
    fs.writeFileSync(join(states, '000002-abcdefghij.json'), '[');
    fs.symlinkSync('nowhere', join(states, '.wn-tmp-link'));
    fs.writeFileSync(join(states, 'README'), 'Not by wn.\n');
    web.write('.wn/published.json', '{"key');
    await release({ 'a.conf': 'port 443\n' });
    await web.ok('sync');
    assert.deepEqual(snapshot(link), snapshot(desk.folder));
    const names = fs.readdirSync(states).map((name) => name.replace(/-\w{10}/, ''));
    assert.deepEqual(names.sort(), ['000001', '000001.json', '000002', '000002.json', 'README']);
  });

  it('publishes nothing that the check has changed', async () => {
    await web.ok('config', 'hooks.check', 'echo more >> a.conf');
    await release({ 'a.conf': 'port 443\n' });
    const { exit, failure } = await web.run('sync');
    assert.deepEqual([exit, published('a.conf')], [3, 'port 80\n']);
    assert.match(failure!.message, /a\.conf was changed while hooks\.check ran/);
    await web.ok('config', 'hooks.check', 'touch new.pid');
    assert.equal(published('a.conf'), 'port 443\n');
  });

  it('runs the hook after a switch that changes only a folder, and names a file that became one', async () => {
    await web.ok('config', 'hooks.arrived', 'cat >>"$OUT/runs"');
    fs.chmodSync(at('d'), 0o700);
    await release({});
    await web.ok('sync');
    assert.equal(fs.readFileSync(join(desk.root, 'runs'), 'utf8'), 'd\0');
    desk.remove('a.conf');
    await release({ 'a.conf/in': 'port 80\n' });
    await web.ok('sync');
    assert.equal(fs.readFileSync(join(desk.root, 'runs'), 'utf8'), 'd\0a.conf\0a.conf/in\0');
  });

  it('sees that a process uses an old folder', async function () {
    needs(this, 'Linux');
    const fd = fs.openSync(join(link, 'a.conf'), 'r');
    await release({ 'a.conf': 'port 443\n' });
    await web.ok('sync');
    const folders = new PublishedLink(link);
    assert.deepEqual(folders.inUse(folders.names()), folders.names().slice(0, 1));
    fs.closeSync(fd);
    assert.deepEqual(folders.inUse(folders.names()), []);
  });

  it('fetches an old version of a large file that the tag names', async () => {
    const large = (byte: number): Buffer => Buffer.alloc(1_200_000, Uint8Array.of(0, byte));
    await release({ 'big.bin': large(1) });
    await release({ 'big.bin': large(2) });
    desk.write('big.bin', large(3));
    await desk.ok('commit');
    const [ticket, late] = [join(desk.root, 'second'), new Machine(desk.root, 'late')];
    await desk.ok('invite', '--act', 'read', '--via', desk.folder, '--out', ticket);
    await late.ok('join', ticket, late.folder, '--config', 'receive.tag=live');
    const held = (): Buffer => fs.readFileSync(join(late.folder, 'big.bin'));
    assert.ok(held().equals(large(2)));
    await desk.ok('tag', '--force', 'live', 'live@{1}');
    await late.ok('pull');
    assert.ok(held().equals(large(1)));
  });

  it('deletes no file of the user with the old folders, and no purged file stays', async () => {
    const first = fs.realpathSync(link);
    fs.mkdirSync(`${link}.states/000001-backup`);
    fs.writeFileSync(join(first, 'early'), 'before the switch');
    await release({ 'leak.conf': 'hunter2\n' });
    await web.ok('sync');
    fs.writeFileSync(join(first, 'late'), 'after the switch');
    await web.ok('config', 'hooks.check', 'false');
    await desk.ok('purge', 'leak.conf', '--yes');
    assert.equal((await web.run('sync')).exit, 3);
    await web.ok('config', 'hooks.check', '--unset');
    const aside = snapshot(join(web.folder, '.wn/aside')).flatMap(
      (line) => line.split(': ')[1] ?? [],
    );
    assert.deepEqual(aside.sort(), ['after the switch', 'before the switch']);
    assert.deepEqual([first, `${link}.states/000001-backup`].map(fs.existsSync), [false, true]);
    assert.doesNotMatch(snapshot(`${link}.states`).join(), /leak/);
  });

  it('says "erased" only once no published folder has the purged file', async () => {
    const leftOnWeb = async (): Promise<string> =>
      (await web.run('purge', '--status')).result.left.join('\n');
    const isReported = async (): Promise<boolean> => {
      for (const each of [web, web, desk]) await each.run('sync');
      return (await desk.run('purge', '--status')).result.devices.every(
        ({ erased }: Json) => erased,
      );
    };
    await release({ 'leak.conf': 'hunter2\n' });
    await web.ok('sync');
    await web.ok('config', 'publish.link', `${link}-2`);
    await web.ok('sync');
    fs.appendFileSync(join(`${link}-2`, 'leak.conf'), 'an edit\n');
    await web.run('config', 'hooks.check', 'false');
    await desk.ok('purge', 'leak.conf', '--yes');
    await web.run('sync');
    assert.match(
      await leftOnWeb(),
      /live-2\.states; .*switched.*live\.states; delete that folder/s,
    );
    await web.ok('config', 'hooks.check', '--unset');
    fs.rmSync(`${link}.states`, { recursive: true });
    await web.ok('sync');
    assert.match(await leftOnWeb(), /^your version .*aside.*leak\.conf$/);
    assert.equal(await isReported(), false);
    fs.rmSync(join(web.folder, '.wn/aside'), { recursive: true });
    assert.equal(await isReported(), true);
    assert.doesNotMatch(snapshot(`${link}-2.states`).join(), /hunter2/);
  });

  it('keeps a file of purge --keep in each tag that had it, and releases nothing else', async () => {
    await release({ 'd/auth.conf': 'deny all;\n# hunter2\n', 'a.conf': 'v2\n' });
    await desk.ok('tag', 'v2');
    await release({ 'a.conf': 'v3\n' });
    await web.ok('sync');
    desk.write('a.conf', 'not released\n');
    desk.write('d/draft.conf', 'not released\n');
    await desk.ok('commit');
    desk.write('d/auth.conf', 'deny all;\n');
    assert.deepEqual((await desk.ok('purge', 'd', '--keep', '--yes')).tags, ['live', 'v2']);
    desk.write('d/auth.conf', 'allow all;\n');
    await desk.ok('commit');
    const expect = async (version: string, more: readonly string[]): Promise<void> => {
      await web.ok('sync');
      const files = [`a.conf : ${version}\n`, 'd/ x', ...more, 'd/b.conf : b\n'];
      assert.deepEqual([snapshot(link), snapshot(web.folder)], [files, files]);
    };
    await expect('v3', ['d/auth.conf : deny all;\n']);
    assert.doesNotMatch(snapshot(`${link}.states`).join(), /hunter2/);
    await desk.ok('tag', '--force', 'live', 'live@{1}');
    await expect('v2', ['d/auth.conf : deny all;\n']);

    desk.write('d/auth.conf', 'deny most;\n');
    await desk.ok('purge', 'd/auth.conf', '--keep', '--yes');
    await web.ok('reindex');
    await expect('v2', ['d/auth.conf : deny most;\n']);
    await desk.ok('tag', '--force', 'live', 'live@{3}');
    await expect('port 80', []);
  });

  it('keeps large and moved files in a tag, and brings back none that it lacked', async () => {
    await release({ 'd/big.bin': new Uint8Array(300_000).fill(1), 'd/t.md': '---\nn: 1\n---\n' });
    desk.remove('d/b.conf');
    await release({});
    desk.write('d/b.conf', 'made again\n');
    await desk.ok('commit');
    await desk.ok('set', 'd/t.md', 'n=2', '--strong');
    fs.mkdirSync(at('new'));
    await desk.ok('commit');
    await desk.ok('mv', 'd', 'new/e');
    await desk.ok('purge', 'new/e', '--keep', '--yes');
    await desk.ok('set', 'new/e/t.md', 'n=3', '--strong');
    await web.ok('sync');
    assert.deepEqual(fs.readdirSync(link).sort(), ['a.conf', 'new']);
    assert.deepEqual(fs.readdirSync(join(link, 'new/e')).sort(), ['big.bin', 't.md']);
    assert.equal(published('new/e/t.md'), '---\nn: 2\n---\n');
    assert.equal(published('new/e/big.bin').length, 300_000);
  });

  for (const follows of ['a tag', 'the newest files']) {
    it(`has a kept file at each moment of a purge, if it follows ${follows}`, async () => {
      if (follows !== 'a tag') await web.ok('config', 'receive.tag', '--unset');
      desk.write('a.conf', 'port 443\n');
      const commit = Reflect.get(WorkCopy.prototype, 'commit');
      let between: Json;
      WorkCopy.prototype.commit = async function (options) {
        if (options.message === 'keep after a purge') {
          const { exit } = await web.run('sync');
          between = [exit, published('a.conf'), web.read('a.conf')];
        }
        return commit.call(this, options);
      };
      await desk.ok('purge', 'a.conf', '--keep', '--yes').finally(() => {
        WorkCopy.prototype.commit = commit;
      });
      assert.deepEqual(between, [3, 'port 80\n', 'port 80\n']);
      await web.ok('sync');
      assert.deepEqual([published('a.conf'), web.read('a.conf')], ['port 443\n', 'port 443\n']);
    });
  }

  it('stops purge --keep if a tag would lose a file that is deleted by now', async () => {
    await desk.ok('rm', 'd/b.conf');
    const { exit, failure } = await desk.run('purge', 'd', '--keep', '--yes');
    assert.deepEqual([exit, /the tag live has d\/b.conf/.test(failure!.message)], [14, true]);
    await desk.ok('restore', 'd/b.conf');
    await desk.ok('purge', 'd', '--keep', '--yes');
    await web.ok('sync');
    assert.equal(published('d/b.conf'), 'b\n');
  });

  it('takes a purged file out of all folders', async () => {
    await release({ 'leak.conf': 'hunter2\n' });
    await web.ok('sync');
    await release({ 'a.conf': 'port 443\n' });
    await web.ok('sync');
    assert.deepEqual((await desk.ok('purge', 'leak.conf', '--yes')).tags, ['live']);
    await web.ok('sync');
    assert.deepEqual(snapshot(link), snapshot(desk.folder));
    assert.doesNotMatch([...snapshot(`${link}.states`), ...snapshot(web.folder)].join(), /leak/);
  });
});
