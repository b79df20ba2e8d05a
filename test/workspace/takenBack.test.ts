/** A server whose check refuses the way back doesn't keep the build that was taken back. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfTwo, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';

/** Builds a file, and refuses a state without a site, and all states while `closed` exists. */
const CHECK = 'test -d site && test ! -e "$OUT/closed" && cp site/page built';

describe('a published build that is taken back', function () {
  let desk: Machine;
  let web: Machine;
  let dispose: () => void;
  let link: string;

  before(function () {
    needs(this, 'a POSIX shell', 'symlinks');
  });
  beforeEach(async () => {
    ({ desk, lap: web, dispose } = await workspaceOfTwo({ notes: 'notes\n' }));
    link = join(desk.root, 'srv/live');
    Object.assign(web.env, { OUT: desk.root, PATH: process.env['PATH'] });
    await desk.ok('tag', 'live');
    await web.ok('sync');
    await web.ok('config', 'receive.tag', 'live');
    await web.ok('config', 'hooks.check', CHECK);
    await web.ok('config', 'hooks.arrived', 'echo "[$WN_BUILD]" $(ls) >"$OUT/loaded"');
    await web.run('config', 'publish.link', link);
  });
  afterEach(() => dispose());

  const read = (path: string): string => fs.readFileSync(join(desk.root, path), 'utf8').trim();
  const served = (): string | null => (fs.existsSync(link) ? read('srv/live/built') : null);
  const close = (): void => fs.writeFileSync(join(desk.root, 'closed'), '');
  const undo = (build: string) => desk.ok('deploy', '--undo', build, '--wait', '0');
  const refuses = async (): Promise<string> => {
    const { exit, notices } = await web.run('sync');
    assert.equal(exit, 3);
    return notices;
  };

  async function release(build: string): Promise<void> {
    fs.mkdirSync(join(desk.root, 'dist'), { recursive: true });
    fs.writeFileSync(join(desk.root, 'dist/page'), build);
    await desk.ok(
      'deploy',
      join(desk.root, 'dist'),
      '--to',
      'site',
      '--build',
      build,
      '--wait',
      '0',
    );
  }

  async function serve(...builds: string[]): Promise<void> {
    for (const build of builds) {
      await release(build);
      await web.ok('sync');
      assert.equal(served(), build);
    }
  }

  /** The state that the server reports. */
  async function reported(): Promise<string | null> {
    await web.run('sync');
    return (await desk.run('tag', '--show', 'live')).result.servers[0].serves;
  }

  it('loses its link and its folder on a server that had nothing else, each time', async () => {
    for (const build of ['1', '2']) {
      await serve(build);
      fs.writeFileSync(join(link, 'upload'), build);
      await undo(build);
      assert.match(await refuses(), /has removed that link/);
      assert.doesNotMatch(await refuses(), /taken back/);
      assert.deepEqual([served(), read('loaded'), await reported()], [null, '[]', null]);
      assert.deepEqual(fs.readdirSync(`${link}.states`), ['000000-0000000000']);
    }
    const aside = fs.globSync('.wn/aside/*/upload', { cwd: web.folder });
    assert.equal(aside.length, 2);
    await serve('3');
  });

  it('gives way to the folder from before, also much later and after a repair', async () => {
    await serve('1');
    const [folder, state] = [fs.realpathSync(link), await reported()];
    await serve('2');
    fs.rmSync(join(link, 'notes'));
    await web.ok('sync');
    sharedClock(web).aheadMs += 11 * 60_000;
    await web.ok('sync');
    close();
    await undo('2');
    await web.ok('sync');
    assert.deepEqual([fs.realpathSync(link), await reported()], [folder, state]);
    assert.equal(read('loaded'), '[1] built deploy.md notes site');
  });

  it('gives way to what this server had, if it has refused the good release, too', async () => {
    await serve('1');
    const state = await reported();
    await web.ok('config', 'hooks.check', `test "$WN_BUILD" != 2 && ${CHECK}`);
    await release('2');
    await refuses();
    await serve('3');
    await undo('3');
    // The earlier folder is damaged, so the server writes it again.
    fs.rmSync(fs.globSync(`${link}.states/000001-*/site/page`)[0]!);
    assert.match(await refuses(), /leads to the state before it again/);
    assert.deepEqual([served(), read('srv/live/site/page'), await reported()], ['1', '1', state]);
  });

  it('never comes back, also if the server has missed the move back', async () => {
    await serve('1', '2');
    await undo('2');
    await serve('3');
    await undo('3');
    await release('4');
    close();
    await refuses();
    assert.equal(served(), '1');
    await undo('4');
    await undo('1');
    await refuses();
    assert.equal(served(), null);
  });

  it('goes, too, if a kill has kept it out of the record', async () => {
    const record = join(web.folder, '.wn/published.json');
    const before = fs.readFileSync(record);
    await serve('1');
    fs.writeFileSync(record, before);
    await undo('1');
    await refuses();
    assert.equal(served(), null);
  });

  it('stays with a warning if the state before it can’t be published again', async () => {
    await serve('1', '2');
    fs.rmSync(fs.globSync(`${link}.states/000001-*/site/page`)[0]!);
    close();
    await undo('2');
    assert.match(await refuses(), /may still be served: hooks.check refused/);
    assert.equal(served(), '2');
  });

  it('is no reason to drop a good build for a refused release, or for a move by hand', async () => {
    await serve('1');
    close();
    await release('2');
    await refuses();
    await undo('2');
    await web.ok('sync');
    await desk.ok('tag', '--force', 'live', 'live@{3}');
    await refuses();
    assert.equal(served(), '1');
  });
});
