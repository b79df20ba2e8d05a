/** An anchor whose disk or quota is too small for what a member sends, and what its operator can do. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import type { SimWorld } from '../world.js';
import { followPurgeHint, found, hasNoise, invite, MB, noise, outputOf } from './support.js';
import { Export } from '../../support/exports.js';

async function twoWorkspaces(world: SimWorld, settings: object = {}) {
  const host = world.machine('a1');
  const disk = host.useSmallDisk(24 * MB);
  const [ann, cat] = [await found(world.machine('ann')), await found(world.machine('cat'))];
  const owners = [(await ann.ok('id')).device, (await cat.ok('id')).device];
  await (await host.serveAnchor()).stop();
  host.write('root/anchor.json', JSON.stringify({ owners, ...settings }));
  const anchor = await host.serveAnchor();
  for (const each of [ann, cat]) await each.ok('anchors', 'add', anchor.address);
  return { host, disk, anchor, ann, cat };
}

const NUMBER = ['set', 't.md', 'n++', '--strong'];

describe('an anchor with too little room', () => {
  it('takes whole files up to its reserve, names the others, and goes on deciding', () =>
    inWorld(async (world) => {
      const { disk, ann, cat } = await twoWorkspaces(world);
      const ben = await invite(world, ann, 'ben');
      ann.write('videos/short.mp4', noise('videos/short.mp4', 12 * MB));
      ann.write('videos/long.mp4', noise('videos/long.mp4', 13 * MB));
      ann.write('note.md', 'a note\n');
      const said = await outputOf(ann, 3, 'sync', '-m', 'videos');
      assert.match(said, /no room for videos\/long\.mp4 \(13\.0 MB\), because its disk is full/);
      assert.ok(disk.freeBytes > 9 * MB, 'a part of the long video was stored');
      await ann.ok('pull');
      assert.match(await ann.text('status'), /no room for videos\/long\.mp4/);

      cat.write('scan.pdf', noise('scan.pdf', 200_000));
      await cat.ok('sync', '-m', 'scan');
      for (const each of [ann, cat]) await each.ok(...NUMBER);
      ben.write('ben.md', 'text\n');
      await ben.ok('commit', '-m', 'more');
      await ben.ok('push');
      await ben.partly('sync');
      assert.ok(hasNoise(ben, 'videos/short.mp4', 12 * MB) && ben.has('note.md'));

      assert.equal(await followPurgeHint(ann, said), 'purge videos/long.mp4 --ignore');
      for (const each of [ann, ben, ann]) await each.ok('sync', '-m', 'after');
      assert.ok(hasNoise(ann, 'videos/long.mp4', 13 * MB));
      assert.doesNotMatch(await ann.text('status'), /room/);
      await ann.ok('device', 'revoke', 'ben');
    }));

  it('counts the compressed size of an export against its quota', () =>
    inWorld(async (world) => {
      const { ann } = await twoWorkspaces(world, { quota: '4MB' });
      const data = new Export(1, 5 * MB);
      for (let day = 0; day < 4; day++) {
        ann.write('export.csv', data.change());
        await ann.ok('commit', '--force', '-m', 'export');
        if (day >= 2) await ann.ok('sync');
      }
      const ben = await invite(world, ann, 'ben');
      assert.ok(ben.read('export.csv') === data.bytes.toString());
    }));

  it('keeps the originals on every device when a purge with --ignore frees its space', () =>
    inWorld(async (world) => {
      const { disk, ann } = await twoWorkspaces(world);
      const ben = await invite(world, ann, 'ben');
      const paths = ['videos/a b.mp4', 'videos/[1].mp4', 'c.mp4'];
      for (const path of paths) ann.write(path, noise(path, 3 * MB));
      await ann.ok('sync', '-m', 'videos');
      await ben.ok('sync');
      await ann.ok('purge', ...paths, '--ignore', '--yes');
      for (const each of [ben, ann, ben]) await each.ok('sync', '-m', 'after');
      for (const each of [ann, ben])
        for (const path of paths) assert.ok(hasNoise(each, path, 3 * MB), `${each.name}: ${path}`);
      await world.advance(2_000);
      assert.ok(disk.freeBytes > 21 * MB);
    }));

  it('holds a workspace to its quota, and takes the files once the quota is raised', () =>
    inWorld(async (world) => {
      const { host, anchor, ann, cat } = await twoWorkspaces(world, { quota: '3MB' });
      for (const path of ['videos/1.mp4', 'videos/2.mp4']) ann.write(path, noise(path, 4 * MB));
      const said = await outputOf(ann, 3, 'sync', '-m', 'videos');
      assert.match(said, /quota there is 3\.0 MB.*wn purge videos --ignore/s);
      cat.write('photo.jpg', noise('photo.jpg', 2 * MB));
      await cat.ok('sync', '-m', 'photo');
      const { workspaces } = await host.ok('anchor', 'list', '--root', 'root');
      const [ofCat, ofAnn] = workspaces;
      assert.deepEqual([ofCat.name, ofAnn.name, ofCat.quotaBytes], ['cat', 'ann', 3 * MB]);
      assert.ok(ofCat.bytes > 2 * MB && ofAnn.bytes < MB);

      await anchor.stop();
      const quotas = { [ofAnn.workspace]: '9MB' };
      host.write('root/anchor.json', JSON.stringify({ quota: '1MB', quotas }));
      await host.serveAnchor();
      await ann.ok('sync');
      assert.ok(hasNoise(await invite(world, ann, 'ben'), 'videos/2.mp4', 4 * MB));
      // Over its quota, a workspace still decides, and can purge.
      await cat.ok(...NUMBER);
      await cat.ok('purge', 'photo.jpg', '--yes');
    }));

  it('sends a device that may not purge to an owner, whose purge ends the refusal', () =>
    inWorld(async (world) => {
      const { ann } = await twoWorkspaces(world, { quota: '3MB' });
      const ben = await invite(world, ann, 'ben');
      ben.write('videos/1.mp4', noise('videos/1.mp4', 4 * MB));
      const said = await outputOf(ben, 3, 'sync', '-m', 'video');
      assert.match(said, /may not purge, have an owner sync .*: wn purge videos --ignore/);
      await ann.run('sync');
      await ann.ok('purge', 'videos', '--ignore', '--yes');
      await ben.ok('sync');
      assert.ok(hasNoise(ben, 'videos/1.mp4', 4 * MB));
    }));

  it('takes an edit of a large file by the size of the edit, and names old versions as such', () =>
    inWorld(async (world) => {
      const { ann } = await twoWorkspaces(world, { quota: '14MB' });
      const content = noise('film.mp4', 12 * MB);
      ann.write('film.mp4', content);
      await ann.ok('sync', '-m', 'film');
      ann.write('film.mp4', Buffer.concat([content, noise('end', 100_000)]));
      await ann.ok('sync', '-m', 'edit');
      ann.write('film.mp4', noise('other', 5 * MB));
      await ann.ok('commit', '-m', 'another');
      ann.write('film.mp4', noise('film.mp4', 100_000));
      const said = await outputOf(ann, 3, 'sync', '-m', 'short');
      assert.equal(await followPurgeHint(ann, said), 'purge film.mp4 --keep');
      await ann.ok('sync');
      assert.ok(hasNoise(await invite(world, ann, 'ben'), 'film.mp4', 100_000));
    }));

  it('stops many small files and long texts, too, and each sender can purge them', () =>
    inWorld(async (world) => {
      const { host, ann, cat } = await twoWorkspaces(world, { quota: '2MB' });
      for (let n = 0; n < 30; n++) ann.write(`photos/${n}.jpg`, noise(`photos/${n}.jpg`, 100_000));
      cat.write(
        'log.txt',
        noise('log', 1.5 * MB)
          .toString('base64')
          .replace(/.{70}/g, '$&\n'),
      );
      await cat.ok('commit', 'log.txt', '--force', '-m', 'log');
      const said = [
        await outputOf(ann, 3, 'sync', '-m', 'photos'),
        await outputOf(cat, 15, 'sync'),
      ];
      const { workspaces } = await host.ok('anchor', 'list', '--root', 'root');
      for (const { bytes } of workspaces) assert.ok(bytes < 2.1 * MB, `${bytes} bytes`);
      for (const [at, each] of [ann, cat].entries()) {
        await followPurgeHint(each, said[at]!);
        await each.ok('sync', '-m', 'after');
        await each.ok(...NUMBER);
      }
      assert.ok(hasNoise(ann, 'photos/29.jpg', 100_000) && cat.has('log.txt'));
    }));

  it('gives a strong commit the exit code 3 if its content doesn’t fit', () =>
    inWorld(async (world) => {
      const { ann } = await twoWorkspaces(world, { quota: '1MB' });
      ann.write('a.mp4', noise('a.mp4', 2 * MB));
      const said = await outputOf(ann, 3, 'commit', 'a.mp4', '--strong', '-m', 'video');
      assert.match(said, /is decided, but .* no room for a\.mp4/);
    }));

  it('tells a follower, and fetches the file by itself once there is room', () =>
    inWorld(async (world) => {
      const { host, disk, ann } = await twoWorkspaces(world);
      disk.fill(7 * MB);
      const follower = ann.start('sync', '--follow');
      await world.advance(3_000);
      ann.write('a.mp4', noise('a.mp4', 3 * MB));
      await ann.ok('commit', '-m', 'video');
      await world.advance(60_000);
      assert.match(follower.output, /no room for a\.mp4/);
      assert.match(await ann.text('status'), /no room for a\.mp4/);
      disk.empty();
      await world.advance(60_000);
      assert.doesNotMatch(await ann.text('status'), /no room/);
      assert.ok((await host.ok('anchor', 'list', '--root', 'root')).workspaces[0].bytes > 3 * MB);
    }));

  it('is a finding under wn up, until the file is purged', () =>
    inWorld(async (world) => {
      const { ann } = await twoWorkspaces(world, { quota: '1MB' });
      const { command } = await ann.serve('up', '--foreground', '--listen', '127.0.0.1:5000');
      await world.advance(3_000);
      ann.write('a.mp4', noise('a.mp4', 2 * MB));
      await ann.ok('commit', '-m', 'video');
      await world.advance(70_000);
      assert.equal(command.output.match(/no room for a\.mp4/g)?.length, 1, command.output);
      const status = await ann.text('status');
      assert.equal(status.match(/no room for/g)?.length, 1, status);
      await followPurgeHint(ann, status);
      await world.advance(40_000);
      assert.doesNotMatch(await ann.text('status'), /no room/);
    }));

  it('leaves a file to the other anchors, which still get it', () =>
    inWorld(async (world) => {
      const { ann } = await twoWorkspaces(world, { quota: '1MB' });
      for (const name of ['a2', 'a3'])
        await ann.ok('anchors', 'add', (await world.machine(name).serveAnchor()).address);
      await ann.ok('sync');
      await world.advance(3_000);
      ann.write('a.mp4', noise('a.mp4', 2 * MB));
      await ann.ok('sync', '-m', 'video');
      await world.advance(3_000);
      for (const name of ['a2', 'a3']) {
        const { workspaces } = await world.machine(name).ok('anchor', 'list', '--root', 'root');
        assert.ok(workspaces[0].bytes > 2 * MB, name);
      }
    }));

  for (const hasCommit of [false, true]) {
    it(`isn’t called in sync while only a server has a file${hasCommit ? ', and the anchors its commit' : ''}`, () =>
      inWorld(async (world) => {
        const [ann, server] = [await found(world.machine('ann')), world.machine('server')];
        world.network.sshHosts.set('server', server);
        await ann.ok('clone', '.', 'server:notes');
        for (const name of ['a1', 'a2', 'a3']) {
          const host = world.machine(name);
          await (await host.serveAnchor()).stop();
          host.write('root/anchor.json', JSON.stringify({ quota: '1MB' }));
          await ann.ok('anchors', 'add', (await host.serveAnchor()).address);
        }
        await ann.ok('sync');
        const ben = await invite(world, ann, 'ben');
        await ben.ok('remote', 'add', 'server', 'server:notes');
        for (const each of [ben, ann, ben]) await each.ok('sync');
        ann.write('film.mp4', noise('film.mp4', 2 * MB));
        await ann.ok('commit', '-m', 'film');
        await ann.run('push', ...(hasCommit ? [] : ['origin']));
        await world.advance(3_000);

        const atTerminal = { cwd: ben.folder, env: {}, terminal: { hasStdout: true, answers: [] } };
        for (const round of ['first', 'second']) {
          const sync = ben.startWith(atTerminal, ['sync']);
          await sync.wait();
          const said = sync.output.replace(/\s+/g, ' ');
          assert.match(said, /no room for film\.mp4/, round);
          assert.match(said, /In sync with [^.]*\. Partly synced with 3 anchors\./, round);
        }
        const { findings } = (await ben.run('doctor')).result;
        const { message, repair } = findings.find(({ kind }: Json) => kind === 'no_room');
        assert.match(message, /no room for film\.mp4 .* is 1\.0 MB$/);
        assert.match(repair, /^have the quota raised and sync again; or /);
        await followPurgeHint(ann, repair);
        for (const each of [ann, ben, ann, ben]) await each.ok('sync', '-m', 'after');
        assert.doesNotMatch(await ben.text('status'), /room/);
      }));
  }

  it('restarts, decides and purges after another program has filled the disk', () =>
    inWorld(async (world) => {
      const { host, disk, ann, cat } = await twoWorkspaces(world);
      ann.write('a.mp4', noise('a.mp4', 8 * MB));
      await ann.ok('sync', '-m', 'video');
      disk.fill();
      await cat.ok(...NUMBER);
      await host.reboot();
      await host.serveAnchor();
      await cat.ok(...NUMBER);
      await ann.ok('purge', 'a.mp4', '--ignore', '--yes');
      await world.advance(2_000);
      assert.ok(disk.freeBytes > 6 * MB);
    }));
});

describe('an anchor’s operator', () => {
  for (const isRunning of [true, false]) {
    it(`removes a workspace from a full disk while the anchor ${isRunning ? 'runs' : 'is off'}`, () =>
      inWorld(async (world) => {
        const { host, disk, anchor, ann, cat } = await twoWorkspaces(world);
        ann.write('a.mp4', noise('a.mp4', 8 * MB));
        await ann.ok('sync', '-m', 'video');
        ann.start('sync', '--follow');
        await world.advance(2_000);
        disk.fill();
        if (!isRunning) await anchor.stop();
        const remove = ['anchor', 'remove', 'ann', '--root', 'root'];
        assert.match(await outputOf(host, 2, ...remove), /only copy.*anchors remove.*--yes/s);
        const startMs = world.clock.monotonicMs();
        const { path } = await host.ok(...remove, '--yes');
        assert.ok(world.clock.monotonicMs() - startMs < 12_000, 'something held the workspace');
        await outputOf(host, 1, ...remove, '--yes');
        const running = isRunning ? anchor : await host.serveAnchor();
        await cat.ok(...NUMBER);
        await world.advance(120_000);
        assert.ok(!existsSync(path) && disk.freeBytes > 6 * MB);
        assert.ok(!readdirSync(join(host.folder, 'root')).join().includes('removed'));
        assert.doesNotMatch(running.command.stderr, /"failed"/);
        await outputOf(ann, 12, 'sync');
      }));
  }

  it('hands the anchor to a new owner, while it runs', () =>
    inWorld(async (world) => {
      const host = world.machine('a1');
      const { address } = await host.serveAnchor();
      const [ann, cat] = [await found(world.machine('ann')), await found(world.machine('cat'))];
      const owner = (...words: string[]) => ['anchor', 'owner', ...words, '--root', 'root'];
      await ann.ok('anchors', 'add', address);
      assert.deepEqual((await host.ok(...owner())).owners, [(await ann.ok('id')).device]);
      assert.match(await outputOf(cat, 12, 'anchors', 'add', address), /wn anchor owner/);
      await outputOf(host, 2, ...owner('cat'));
      await host.ok(...owner((await cat.ok('id')).device));
      await cat.ok('anchors', 'add', address);
      await ann.ok(...NUMBER);
    }));
});
