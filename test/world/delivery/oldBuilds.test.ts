/** Old builds take little room at an anchor, and stay out of servers and runners. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { noise } from '../../support/noise.js';
import { filesOn } from '../folders/devices.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { startSite } from './site.js';

type Files = Readonly<Record<string, string>>;

/** Compresses to half its size. */
const text = (size: number, seed: number): string => noise(size / 2, seed).toString('hex');
const hashOf = (content: string): string =>
  createHash('sha256').update(content).digest('hex').slice(0, 8);

/** Each build changes every file a little, and renames the scripts. One name is nothing but a hash. */
function filesOfBuild(build: number): Files {
  const script = (size: number, seed: number): string =>
    text(100, 1_000 * seed + build) + text(size, seed) + text(100, 2_000 * seed + build);
  const [app, part] = [script(400_000, 1), script(20_000, 2)];
  const scripts = { [`assets/app.${hashOf(app)}.js`]: app, [`assets/${hashOf(part)}.js`]: part };
  const pages = [3, 4, 5].map((seed) => [
    `${seed}.html`,
    Object.keys(scripts).join() + text(8_000, seed),
  ]);
  return { ...scripts, ...Object.fromEntries(pages) };
}

async function startReleases(world: SimWorld, anchorCount = 1) {
  const site = await startSite(world, anchorCount);
  const deploy = (...words: string[]) =>
    world.machine('ci').ok('deploy', ...words, '--wait', '0', '--ticket', site.ticket);
  const release = (build: number, files = filesOfBuild(build), ...words: string[]) => {
    const dist = join(world.root, `dist-${build}`);
    for (const [path, content] of Object.entries(files)) {
      fs.mkdirSync(dirname(join(dist, path)), { recursive: true });
      fs.writeFileSync(join(dist, path), content);
    }
    return deploy(dist, '--to', 'site', '--build', `${build}`, ...words);
  };
  const releaseAll = async (...builds: number[]): Promise<void> => {
    for (const build of builds) await release(build);
  };
  return { ...site, deploy, release, releaseAll };
}

function chunkFilesOf({ folder }: SimMachine): readonly string[] {
  return fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.parentPath.includes(join('.wn', 'blobs')))
    .map(({ parentPath, name }) => join(parentPath, name));
}

const chunkBytesOf = (machine: SimMachine): number =>
  chunkFilesOf(machine).reduce((sum, file) => sum + fs.statSync(file).size, 0);

const lackedBy = async (machine: SimMachine): Promise<number> =>
  (await machine.ok('stats')).largeFiles?.versionsNotHere ?? 0;

function assertShows({ folder }: Pick<SimMachine, 'folder'>, files: Files): void {
  const hashes = (all: Files) => Object.entries(all).map(([path, one]) => path + hashOf(one));
  const shown = filesOn({ folder: join(folder, 'site') });
  assert.deepEqual(hashes(shown).sort(), hashes(files).sort());
}

describe('the builds that jobs send to an anchor', () => {
  it('take only their differences on each anchor, also under new names', () =>
    inWorld(async (world) => {
      const { desk, release, releaseAll } = await startReleases(world, 3);
      const hosts = ['a1', 'a2', 'a3'].map((name) => world.machine(name));
      await release(1);
      await world.advance(10_000);
      const first = hosts.map(chunkBytesOf);
      await releaseAll(2, 3, 4);
      await world.advance(10_000);
      for (const [at, host] of hosts.entries()) {
        const added = chunkBytesOf(host) - first[at]!;
        assert(first[at]! > 200_000 && added < 3 * 2_500, `${first[at]}, then ${added} more`);
      }
      await desk.ok('sync');
      assertShows(desk, filesOfBuild(4));
      const folder = join(world.root, 'second');
      await desk.ok('restore', '.', '--at', 'live@{2}', '--to', folder);
      assertShows({ folder }, filesOfBuild(2));
    }));

  it('do so for a large file that looks random, and whose chunks are in a list', () =>
    inWorld(async (world) => {
      const { desk, deploy } = await startReleases(world);
      const [dist, host] = [join(world.root, 'dist'), world.machine('a1')];
      const program = (build: number): Buffer =>
        Buffer.concat([noise(50 * build, build), noise(10_000_000, 9), noise(50, build)]);
      fs.mkdirSync(dist);
      for (const build of [1, 2]) {
        fs.writeFileSync(join(dist, 'program'), program(build));
        await deploy(dist, '--to', 'site', '--build', `${build}`);
      }
      assert(chunkBytesOf(host) < 10_020_000, `${chunkBytesOf(host)} bytes`);
      await desk.ok('sync');
      assert(fs.readFileSync(join(desk.folder, 'site/program')).equals(program(2)));
    }));

  it('are not written again when the anchor rests', () =>
    inWorld(async (world) => {
      const { release } = await startReleases(world);
      await release(1);
      await world.advance(10_000);
      await release(2, { ...filesOfBuild(2), 'version.txt': '2' });
      const files = chunkFilesOf(world.machine('a1'));
      await world.advance(10_000);
      assert.deepEqual(chunkFilesOf(world.machine('a1')), files);
    }));

  it('leave no outdated bytes in the index after a rest', () =>
    inWorld(async (world) => {
      const { release } = await startReleases(world);
      const pages = (build: number): Files =>
        Object.fromEntries(
          Array.from({ length: 300 }, (_, at) => [`${at}.html`, `${at} ${build}`]),
        );
      for (const build of [1, 2, 3]) await release(build, pages(build));
      const [index] = fs.globSync(join(world.machine('a1').folder, '**/.wn/index/index.mdb'));
      const { size } = fs.statSync(index!);
      await world.advance(60_000);
      assert(fs.statSync(index!).size < size / 2);
    }));

  it('lose a purged script although the next script is stored on it', () =>
    inWorld(async (world) => {
      const { desk, deploy, addServer } = await startReleases(world);
      const [dist, host] = [join(world.root, 'dist'), world.machine('a1')];
      // Random bytes are stored raw, so a search of the disk finds them.
      const [secret, shared] = [noise(200, 1), noise(40_000, 2)];
      const scripts = { 'a.js': Buffer.concat([secret, shared]), 'b.js': shared };
      for (const [at, [name, content]] of Object.entries(scripts).entries()) {
        fs.rmSync(dist, { recursive: true, force: true });
        fs.mkdirSync(dist);
        fs.writeFileSync(join(dist, name), content);
        await deploy(dist, '--to', 'site', '--build', `${at + 1}`);
      }
      const hasSecret = (): boolean =>
        chunkFilesOf(host).some((file) => fs.readFileSync(file).includes(secret));
      assert.deepEqual([hasSecret(), chunkBytesOf(host) < 41_000], [true, true]);
      await desk.ok('sync');
      await desk.ok('purge', 'site/a.js', '--yes');
      await world.advance(10_000);
      assert.equal(hasSecret(), false);
      const web = await addServer('web');
      assert(fs.readFileSync(join(web.folder, 'site/b.js')).equals(shared));
    }));
});

describe('old builds that an anchor has', () => {
  it('stay out of a new server, until a rollback needs one', () =>
    inWorld(async (world) => {
      const { releaseAll, deploy, addServer } = await startReleases(world);
      await releaseAll(1, 2, 3);
      const web = await addServer('web');
      assertShows(web, filesOfBuild(3));
      await web.ok('reindex');
      await web.ok('sync');
      assert.equal(await lackedBy(web), 10);
      assert.equal((await web.ok('fsck', '--full')).missing, undefined);
      await deploy('--undo', '3');
      assert.match(await web.text('sync'), /\b[1-9] files written/);
      assertShows(web, filesOfBuild(2));
      assert.equal(await lackedBy(web), 5);
    }));

  it('stay out of a server that has missed them', () =>
    inWorld(async (world) => {
      const { releaseAll, addServer } = await startReleases(world);
      await releaseAll(1);
      const web = await addServer('web');
      await releaseAll(2, 3, 4);
      await web.ok('sync');
      assertShows(web, filesOfBuild(4));
      assert.equal(await lackedBy(web), 10);
    }));

  it('come to a server under wn up when its tag names one', () =>
    inWorld(async (world) => {
      const { desk, releaseAll, addServer } = await startReleases(world);
      await releaseAll(1, 2);
      const web = await addServer('web');
      const up = web.start('up', '--foreground', '--listen', '127.0.0.1:6000');
      await world.advance(5_000);
      await desk.ok('sync');
      // Unlike an undo, this leaves the workspace's own files at the later build.
      await desk.ok('tag', '--force', 'live', 'live@{1}', '--wait', '20s');
      assertShows(web, filesOfBuild(1));
      await up.stop();
    }));

  it('come to a new server as far as its release has kept their assets, or has a hot fix', () =>
    inWorld(async (world) => {
      const { desk, release, deploy, addServer } = await startReleases(world);
      await desk.ok('tag', 'canary');
      await desk.ok('sync');
      const page = (build: number): string => `title\n\n\n\nbuild ${build}\n`;
      const files = (build: number): Files => ({ ...filesOfBuild(build), 'i.html': page(build) });
      await release(1, files(1));
      await release(2, files(2), '--keep-assets', 'assets');
      await release(3, files(3), '--tag', 'canary');
      await desk.ok('sync');
      desk.write('site/i.html', page(3).replace('title', 'fixed'));
      await desk.ok('sync', '-m', 'fix');
      await deploy('--with', 'site/i.html', '--build', 'fix');
      assertShows(await addServer('web'), {
        ...files(1),
        ...files(2),
        'i.html': page(2).replace('title', 'fixed'),
      });
    }));

  it('stay out of a runner, which can still undo a release', () =>
    inWorld(async (world) => {
      const { ticket, releaseAll, addServer } = await startReleases(world);
      await releaseAll(1, 2, 3);
      const runner = world.machine('runner');
      await runner.ok('join', ticket, '.', '--as', 'runner');
      assert.equal(await lackedBy(runner), 10);
      await runner.ok('deploy', '--undo', '3', '--wait', '0');
      assertShows(runner, filesOfBuild(2));
      assertShows(await addServer('web'), filesOfBuild(2));
    }));

  it('leave a server with wn gc, except for the release that it had before', () =>
    inWorld(async (world) => {
      const { desk, anchors, release } = await startReleases(world);
      const [web, ticket] = [world.machine('web'), join(world.root, 'web.ticket')];
      await desk.ok('invite', '--act', 'write,execute', '--out', ticket);
      await desk.ok('sync');
      await web.ok('join', ticket, '.', '--config', 'receive.tag=live');
      for (const build of [1, 2, 3, 4]) {
        await release(build);
        if (build !== 3) await web.ok('sync');
      }
      await web.ok('gc', '--old-versions', '0');
      assert.equal(await lackedBy(web), 10);
      await anchors.get('a1')!.stop();
      await web.ok('tag', 'back', 'live@{2}');
      await web.ok('config', 'receive.tag', 'back');
      assertShows(web, filesOfBuild(2));
    }));

  it('leave a server with each wn gc, although the anchor sends deltas on dropped ones', () =>
    inWorld(async (world) => {
      const { release, addServer } = await startReleases(world);
      const web = await addServer('web');
      for (const build of [1, 2, 3, 4, 5]) {
        await release(build);
        await web.ok('sync');
        const { oldVersions } = await web.ok('gc', '--old-versions', '0');
        assert.equal(oldVersions.unconfirmed, 0);
      }
      assert.equal(await lackedBy(web), 15);
    }));

  it('don’t stop a second server that syncs only with the first', () =>
    inWorld(async (world) => {
      const { desk, release, releaseAll, addServer } = await startReleases(world);
      await releaseAll(1, 2);
      const [first, second] = [await addServer('web'), world.machine('behind')];
      const ticket = join(world.root, 'behind.ticket');
      await desk.ok('invite', '--act', 'read', '--via', first.folder, '--out', ticket);
      for (const each of [desk, first]) await each.ok('sync');
      await second.ok('join', ticket, '.', '--config', 'receive.tag=live');
      await release(3);
      for (const server of [first, second]) await server.ok('sync');
      assertShows(second, filesOfBuild(3));
      await second.ok('status', '--check');
    }));

  it('come to a copy that stops following its tag', () =>
    inWorld(async (world) => {
      const { releaseAll, addServer } = await startReleases(world);
      await releaseAll(1, 2);
      const web = await addServer('web');
      const bytes = chunkBytesOf(web);
      await web.ok('config', '--unset', 'receive.tag');
      await web.ok('sync');
      assert(chunkBytesOf(web) > bytes);
      assert.equal((await web.ok('fsck', '--full')).missing, undefined);
      await web.ok('remote', 'remove', web.remotes[0]!.name);
      await web.ok('restore', 'site', '--at', 'live@{1}', '--to', join(world.root, 'old'));
    }));
});
