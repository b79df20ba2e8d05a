/** `wn tag --wait` learns what the servers did with a move, by each way that a report can take. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { needs } from '../../support/needs.js';
import { noise } from '../../support/noise.js';
import { snapshot } from '../group/counting.js';
import { inWorld } from '../load.js';
import { CHECK, startSite, verdictOf } from './site.js';

const SHOW = ['--show', 'live', '--wait', '3s'];
const HOUR_MS = 3_600_000;

describe('a wait for the servers', () => {
  before(function () {
    needs(this, 'symlinks');
  });

  it('ends with 4 for a late server, with 3 after one run that fails, and with 0 after the repair', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, commit, job } = await startSite(world, 1);
      const [web1, web2] = [await addServer('web1'), await addServer('web2')];
      await commit('v2');
      const moved = await job('--force', 'live', '--wait', '3s');
      assert.deepEqual(verdictOf(moved), [4, 'web1 waiting -', 'web2 waiting -']);
      const commits = (await desk.ok('sync'), await desk.ok('log', '--all')).items.length;
      await web1.ok('sync');
      setBroken(web2);
      await web2.run('sync');
      const startMs = world.clock.monotonicMs();
      const failed = await job('--show', 'live', '--wait', '1h');
      assert.deepEqual(verdictOf(failed), [3, 'web2 failed hook_failed', 'web1 delivered taken']);
      assert.ok(world.clock.monotonicMs() - startMs < 1_000);
      assert.equal(failed.result.rollback, moved.result.previous);
      setBroken(web2, false);
      await web2.ok('pull');
      assert.equal((await job(...SHOW)).exit, 0);
      assert.equal((await desk.run('tag', ...SHOW)).exit, 0);
      assert.equal((await desk.ok('log', '--all')).items.length, commits);
    }));

  it('ends within a second of the last hook, whichever of three anchors each server follows', () =>
    inWorld(async (world) => {
      const { addServer, commit, job, desk } = await startSite(world, 3);
      for (const n of [1, 2, 3]) {
        const web = await addServer(`web${n}`);
        for (const other of [1, 2, 3]) if (other !== n) world.network.cut(web.name, `a${other}`);
        web.start('sync', '--follow');
      }
      await world.advance(15_000);
      for (const move of [job, (...words) => desk.run('tag', ...words)]) {
        await commit(`at ${world.clock.monotonicMs()}`);
        const startMs = world.clock.monotonicMs();
        assert.equal((await move('--force', 'live', '--wait', '1m')).exit, 0);
        assert.ok(world.clock.monotonicMs() - startMs < 2_000);
        assert.equal(world.machine('web3').read('index.html'), desk.read('index.html'));
      }
      await world.advance(120_000);
      const { servers } = (await job('--show', 'live')).result;
      assert.ok(servers.every(({ heardAgoMs }) => heardAgoMs < 45_000));
    }));

  it('goes on at another anchor if its own dies, and keeps the reports that this one took', () =>
    inWorld(async (world) => {
      const { addServer, commit, startJob, anchors } = await startSite(world, 3);
      const [web1, web2] = [await addServer('web1'), await addServer('web2')];
      await commit('v2');
      const waiting = startJob('--force', 'live', '--wait', '2m');
      await world.advance(2_000);
      for (const other of ['a2', 'a3']) world.network.cut('web1', other);
      await web1.run('sync');
      await world.advance(500);
      await anchors.get('a1')!.command.kill();
      await world.advance(5_000);
      assert.ok(waiting.isRunning);
      await web2.run('sync');
      assert.equal((await waiting.wait()).exit, 0);
    }));

  it('takes no earlier success for a rollback, and ends with 14 if the tag moves on', () =>
    inWorld(async (world) => {
      const { addServer, release, job, startJob } = await startSite(world, 1);
      const web = await addServer('web');
      await release('v2');
      const back = await job('--force', 'live', 'live@{1}', '--wait', '3s');
      assert.deepEqual(verdictOf(back), [4, 'web waiting -']);
      const waiting = startJob('--show', 'live', '--wait', '1m');
      await world.advance(1_000);
      await release('v3');
      await web.ok('sync');
      assert.equal((await waiting.wait()).exit, 14);
    }));

  it('awaits every server after the anchor has lost its reports, also with --max-lag', () =>
    inWorld(async (world) => {
      const { addServer, release, job, anchors } = await startSite(world, 1);
      const [web1] = [await addServer('web1'), await addServer('web2')];
      await anchors.get('a1')!.stop();
      const root = join(world.machine('a1').folder, 'root');
      const hosted = fs.readdirSync(root).find((name) => name.length > 40)!;
      fs.rmSync(join(root, hosted, '.wn/reports'), { recursive: true });
      world.jump(2 * HOUR_MS);
      await world.machine('a1').serveAnchor();
      await release('v2');
      await web1.ok('sync');
      const waited = await job(...SHOW, '--max-lag', '1m');
      assert.deepEqual(verdictOf(waited), [4, 'web2 waiting -', 'web1 delivered taken']);
    }));

  it('skips only servers that were silent, whatever their clocks say', () =>
    inWorld(async (world) => {
      const { addServer, commit, job, startJob } = await startSite(world, 1);
      const [slow, off] = [await addServer('slow'), await addServer('off')];
      off.clock.jump(HOUR_MS);
      await off.run('sync');
      await world.advance(90_000);
      assert.equal(
        (await job('--force', 'live', '-m', 'again', '--wait', '3s', '--max-lag', '1m')).exit,
        4,
      );
      slow.clock.jump(-70_000);
      await slow.ok('sync');
      await commit('v2');
      const waiting = startJob('--force', 'live', '--wait', '10m', '--max-lag', '1m');
      await world.advance(100_000);
      assert.ok(waiting.isRunning);
      await slow.ok('sync');
      assert.deepEqual(verdictOf(await waiting.wait()), [
        0,
        'off silent -',
        'slow delivered taken',
      ]);
    }));

  it('in a copy doesn’t take a server for silent whose report it has had for long', () =>
    inWorld(async (world) => {
      const { desk, addServer, commit } = await startSite(world, 1);
      const [quick, idle] = [await addServer('quick'), await addServer('idle')];
      quick.start('sync', '--follow');
      await desk.ok('tag', '--show', 'live');
      await world.advance(90_000);
      await idle.ok('sync');
      await commit('v2');
      const waited = await desk.run('tag', '--force', 'live', '--wait', '3s', '--max-lag', '1m');
      assert.deepEqual(verdictOf(waited), [4, 'idle waiting -', 'quick delivered taken']);
    }));

  it('hears a server that was restored, and whose clock had been ahead', () =>
    inWorld(async (world) => {
      const { addServer, setBroken, release, job } = await startSite(world, 1);
      const web = await addServer('web');
      const restore = snapshot(web.folder);
      await release('v2');
      web.clock.jump(HOUR_MS);
      await web.run('sync');
      assert.equal((await job(...SHOW)).exit, 0);
      web.clock.jump(-HOUR_MS);
      restore();
      await web.reboot();
      setBroken(web);
      await web.run('sync');
      assert.deepEqual(verdictOf(await job(...SHOW)), [3, 'web failed hook_failed']);
    }));

  it('awaits a server from its join until it stops following or loses its right', () =>
    inWorld(async (world) => {
      const { desk, addServer, release, job } = await startSite(world, 1);
      assert.deepEqual(verdictOf(await job(...SHOW)), [4]);
      const [web1, web2] = [await addServer('web1'), await addServer('web2')];
      await world
        .machine('web3')
        .ok('join', join(world.root, 'web1.ticket'), '.', '--config', 'receive.tag=live');
      await world.machine('reader').ok('join', join(world.root, 'web1.ticket'), '.');
      await world.machine('reader').ok('sync');
      await release('v2');
      await web1.ok('sync');
      const late = await job(...SHOW);
      assert.deepEqual(verdictOf(late), [
        4,
        'web2 waiting -',
        'web3 waiting -',
        'web1 delivered taken',
      ]);
      assert.equal(late.result.unreported, 1);
      await web2.ok('config', 'receive.tag', '--unset');
      await web2.ok('sync');
      await desk.ok('device', 'revoke', 'web3');
      await desk.ok('sync');
      assert.deepEqual(verdictOf(await job(...SHOW)), [0, 'web1 delivered taken']);
      assert.equal((await desk.ok('show', 'index.html', '--at', 'HEAD~1')).body, 'v1\n');
    }));

  it('tells two folders of one device apart, and follows a folder that is moved', () =>
    inWorld(async (world) => {
      const { addServer, release, job } = await startSite(world, 1);
      const web = await addServer('web');
      const [second, moved] = [join(world.root, 'second'), join(world.root, 'moved')];
      await web.ok('clone', '.', second, '--config', 'receive.tag=live');
      await web.ok('-C', second, 'sync');
      await release('v2');
      await web.ok('sync');
      assert.deepEqual(verdictOf(await job(...SHOW)), [4, 'web waiting -', 'web delivered taken']);
      fs.renameSync(second, moved);
      await web.ok('-C', moved, 'sync');
      await web.ok('sync');
      assert.equal((await job(...SHOW)).result.servers.length, 2);
    }));

  it('names why a release failed: a check, an edit in the way, or a full disk', () =>
    inWorld(async (world) => {
      const { desk, addServer, release, job } = await startSite(world, 1);
      const link = `publish.link=${join(world.root, 'link')}`;
      const strict = await addServer('strict', {
        settings: [link, CHECK],
      });
      const edited = await addServer('edited');
      const disk = world.machine('full').useSmallDisk(24_000_000);
      const full = await addServer('full');
      const served = (await desk.ok('tag', '--show', 'live')).state;
      edited.write('index.html', 'mine\n');
      desk.write('video.mp4', noise(3_000_000, 1));
      disk.fill(9_000_000);
      await release('typo');
      for (const web of [strict, edited, full]) await web.run('sync');
      const failed = await job(...SHOW);
      const rows = [
        'edited failed unwritten',
        'full failed disk_full',
        'strict failed check_refused',
      ];
      assert.deepEqual(verdictOf(failed), [3, ...rows]);
      assert.deepEqual(
        failed.result.servers.map(({ serves }) => serves),
        [served, served, served],
      );
    }));

  it('says if the servers have a move that this copy lacks', () =>
    inWorld(async (world) => {
      const { desk, addServer, commit, job } = await startSite(world, 1);
      const web = await addServer('web');
      await commit('v2');
      await job('--force', 'live');
      await web.ok('sync');
      for (const lacksMove of [true, false]) {
        const shown = desk.start('tag', '--show', 'live');
        await shown.wait();
        assert.equal(shown.output.includes('that this copy lacks'), lacksMove, shown.output);
        await desk.ok('sync');
      }
    }));

  it('says if the tag has servers that this copy doesn’t know yet, be they the first or not', () =>
    inWorld(async (world) => {
      const { desk, addServer } = await startSite(world, 1);
      await desk.ok('tag', 'other');
      const show = async (tag: string): Promise<[number, boolean]> => {
        const { result, notices } = await desk.run('tag', '--show', tag);
        return [result.servers.length, /doesn’t know yet.*: wn sync/.test(notices)];
      };
      for (const known of [0, 1]) {
        await addServer(`web${known}`);
        assert.deepEqual(await show('live'), [known, true]);
        assert.deepEqual(await show('other'), [0, false]);
        await desk.ok('sync');
        assert.deepEqual(await show('live'), [known + 1, false]);
      }
    }));

  it('shows a tag without servers soon and without a warning while the remotes are away', () =>
    inWorld(async (world) => {
      const { desk } = await startSite(world, 3);
      for (const anchor of ['a1', 'a2', 'a3']) world.network.cut('desk', anchor);
      const startMs = world.clock.monotonicMs();
      const { exit, notices } = await desk.run('tag', '--show', 'live');
      assert.deepEqual([exit, notices], [0, '']);
      assert.ok(world.clock.monotonicMs() - startMs < 2_500);
    }));

  it('warns a server that joins as a runner, since nobody will wait for it', () =>
    inWorld(async (world) => {
      const { desk } = await startSite(world, 1);
      const ticket = join(world.root, 'web.ticket');
      await desk.ok('invite', '--act', 'read', '--out', ticket);
      await desk.ok('sync');
      const follows = ['--config', 'receive.tag=live'];
      const web = world.machine('web');
      const joining = web.start('join', ticket, '.', '--as', 'web', ...follows);
      await joining.wait();
      assert.match(joining.output, /no release waits for it.*: wn join TICKET \S+ --fresh$/m);
      await web.ok('join', ticket, web.folder, '--fresh');
      await web.ok('sync');
      await desk.ok('sync');
      assert.match(await desk.text('tag', '--show', 'live'), /1 of 1 servers have it/);
    }));

  it('hears of a disk that is too full for the move itself', () =>
    inWorld(async (world) => {
      const { addServer, commit, startJob } = await startSite(world, 1);
      const disk = world.machine('web').useSmallDisk(24_000_000);
      const web = await addServer('web');
      await commit('v2');
      const waiting = startJob('--force', 'live', '--wait', '1m');
      await world.advance(1_000);
      web.remove('.wn/spare.bin');
      disk.fill();
      await web.run('sync');
      assert.deepEqual(verdictOf(await waiting.wait()), [3, 'web failed disk_full']);
    }));

  it('hears through a folder, through a copy that serves, and from a server that gets pushes', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, release } = await startSite(world, 0);
      const middle = join(world.root, 'middle');
      await desk.ok('clone', '.', middle);
      await desk.ok('remote', 'add', 'middle', middle);
      const byFolder = await addServer('web1', { via: middle });
      const { address } = await desk.serve('serve', '--listen', 'desk:5000');
      const byCall = await addServer('web2', { via: address });
      const pushed = await addServer('web3', { via: address });
      const served = await pushed.serve('serve', '--listen', 'web3:5000');
      await desk.ok('remote', 'add', 'web3', served.address);
      const all = [byFolder, byCall, pushed];
      for (const isBroken of [true, false]) {
        for (const web of all) setBroken(web, isBroken);
        await release(`broken: ${isBroken}`);
        for (const web of [byFolder, byCall]) await web.run('sync');
        const rows = all.map(
          ({ name }) => `${name} ${isBroken ? 'failed hook_failed' : 'delivered taken'}`,
        );
        assert.deepEqual(verdictOf(await desk.run('tag', ...SHOW)), [isBroken ? 3 : 0, ...rows]);
      }
    }));

  it('hears at the anchor what a copy has collected from its callers', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, release, job } = await startSite(world, 1);
      const { address } = await desk.serve('serve', '--listen', 'desk:5000');
      world.network.cut('web', 'a1');
      const web = await addServer('web', { via: address });
      setBroken(web);
      await release('v2');
      await web.run('sync');
      await desk.ok('sync');
      assert.deepEqual(verdictOf(await job(...SHOW)), [3, 'web failed hook_failed']);
    }));
});
