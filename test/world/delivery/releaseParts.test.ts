/** A release that leaves changes out keeps its meaning for each command, whatever happens to the history. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { filesOn, shareFolder } from '../folders/devices.js';
import { DeviceImage } from '../folders/images.js';
import { inWorld } from '../load.js';
import { secretsIn } from '../purge/secrets.js';
import type { SimMachine, SimWorld } from '../world.js';

let folders = 0;

/** Also checks the files against the tag's hash. */
async function filesOfLive(machine: SimMachine): Promise<Record<string, string>> {
  const folder = join(machine.world.root, `tagged-${(folders += 1)}`);
  await machine.ok('restore', '.', '--at', 'live', '--to', folder);
  const { 'deploy.md': _lock, ...files } = filesOn({ folder });
  return files;
}

async function save(machine: SimMachine, path: string, text: string): Promise<void> {
  machine.write(path, text);
  await machine.ok('sync', '-m', text.trim());
}

function release(desk: SimMachine, build: number, ...words: string[]) {
  const dist = join(desk.world.root, 'dist');
  fs.mkdirSync(dist, { recursive: true });
  fs.writeFileSync(join(dist, 'index.html'), `${build}\n`);
  return desk.ok(
    'deploy',
    dist,
    '--to',
    'site',
    '--build',
    `${build}`,
    '--wait',
    '0',
    '--yes',
    ...words,
  );
}

/** Ben's trial in `auth.conf` is committed, and build 1 has left it out. */
async function withTrial(world: SimWorld): Promise<readonly [SimMachine, SimMachine]> {
  const [desk, ben] = [world.machine('desk'), world.machine('ben')];
  desk.write('auth.conf', 'deny\n');
  await shareFolder(world, 'anchor', [ben]);
  await desk.ok('tag', 'live');
  await save(ben, 'auth.conf', 'allow\n');
  await release(desk, 1);
  await ben.ok('sync');
  return [desk, ben];
}

const LIVE = { 'auth.conf': 'deny\n', 'site/index.html': '1\n' };

describe('a release with parts', () => {
  it('counts only the revoked commits that it shows', () =>
    inWorld(async (world) => {
      const [desk, ben] = await withTrial(world);
      await save(ben, 'port.conf', '80\n');
      await release(desk, 2, '--with', 'port.conf');
      await desk.ok('device', 'revoke', 'ben', '--since', 'live@{2}');
      assert.equal(desk.has('port.conf'), false);
      assert.deepEqual(await filesOfLive(desk), {
        ...LIVE,
        'port.conf': '80\n',
        'site/index.html': '2\n',
      });
      const { revoked, unreleased } = await desk.ok('tag', '--show', 'live');
      assert.deepEqual(
        [revoked, unreleased],
        [1, { changed: [], deleted: ['port.conf'], added: [] }],
      );
    }));

  it('loses a purged file with its name, and later releases are checked again', () =>
    inWorld(async (world) => {
      const [desk, ben] = await withTrial(world);
      await save(desk, 'SECRET-name.conf', 'text\n');
      await release(desk, 2, '--with', 'SECRET-name.conf');
      await desk.ok('purge', 'SECRET-name.conf', '--yes');
      for (const each of [desk, ben]) await each.ok('sync');
      assert.deepEqual(await filesOfLive(ben), { ...LIVE, 'site/index.html': '2\n' });
      assert.equal((await ben.ok('tag', '--show', 'live')).purged, true);
      await release(desk, 3);
      assert.equal((await desk.ok('tag', '--show', 'live')).purged, false);
      assert.deepEqual(await filesOfLive(desk), { ...LIVE, 'site/index.html': '3\n' });
      await world.advance(5_000);
      assert.deepEqual(secretsIn(world), []);
    }));

  it('keeps a file that a purge keeps, and still leaves the trial out', () =>
    inWorld(async (world) => {
      const [desk] = await withTrial(world);
      await desk.ok('purge', 'site/index.html', '--keep', '--yes');
      assert.deepEqual(await filesOfLive(desk), LIVE);
      await save(desk, 'port.conf', '80\n');
      await desk.ok('deploy', '--with', 'port.conf', '--build', 'fix', '--wait', '0');
      assert.deepEqual(await filesOfLive(desk), { ...LIVE, 'port.conf': '80\n' });
    }));

  it('survives the repair of a fork', () =>
    inWorld(async (world) => {
      const [desk, ben] = await withTrial(world);
      const image = new DeviceImage(ben);
      await save(ben, 'port.conf', '80\n');
      await release(desk, 2, '--with', 'port.conf');
      image.restoreOn(ben);
      ben.write('new.md', 'After the rollback.\n');
      await ben.ok('commit');
      for (const each of [ben, desk]) await each.ok('sync');
      assert.equal(desk.has('new.md'), true);
      for (const each of [ben, desk])
        assert.deepEqual(await filesOfLive(each), {
          ...LIVE,
          'port.conf': '80\n',
          'site/index.html': '2\n',
        });
    }));

  it('is what a job at that tag runs on', () =>
    inWorld(async (world) => {
      const [desk] = await withTrial(world);
      await desk.ok(
        'job',
        'submit',
        '--key',
        'look',
        '--at',
        'live',
        '--',
        'cat',
        'auth.conf',
        'site/index.html',
      );
      await desk.ok('worker', '--once');
      assert.equal(await desk.text('job', 'logs', 'look'), 'deny\n1\n');
    }));

  it('takes a folder’s unchanged files out and in when the folder moves', () =>
    inWorld(async (world) => {
      const [desk] = await withTrial(world);
      await save(desk, 'conf/sub/a.conf', 'a\n');
      await release(desk, 2, '--with', 'conf');
      fs.renameSync(join(desk.folder, 'conf/sub'), join(desk.folder, 'attic'));
      await desk.ok('commit');
      await release(desk, 3, '--with', 'conf');
      const changes = () => desk.text('diff', 'live@{1}', 'live', '--name-status');
      assert.equal(await changes(), 'D\tconf/sub/a.conf\nM\tsite/index.html\n');
      await release(desk, 4, '--with', 'attic');
      assert.equal(await changes(), 'A\tattic/a.conf\nM\tsite/index.html\n');
    }));

  it('takes no more room after many releases and hot fixes', () =>
    inWorld(async (world) => {
      const [desk] = await withTrial(world);
      const sizes = [];
      for (let build = 2; build <= 12; build++) {
        await save(desk, `conf/${build % 2}.conf`, `${build}\n`);
        await release(desk, build, '--with', `conf/${build % 2}.conf`);
        await desk.ok('job', 'submit', '--key', `at-${build}`, '--at', 'live', '--', 'true');
        sizes.push(/state: (\S+)/.exec(desk.read(`jobs/at-${build}.md`))![1]!.length);
      }
      assert.ok(sizes.at(-1)! <= sizes[1]! + 8, sizes.join());
    }));
});
