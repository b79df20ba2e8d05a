/** Who sees that a server has failed, and where a rollback goes then. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { needs } from '../../support/needs.js';
import { noise } from '../../support/noise.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';
import { CHECK, startSite } from './site.js';

async function failedAt({ world, name }: SimMachine): Promise<number> {
  const page = await world.network.statusPage(name, '/metrics');
  return Number(/^wn_anchor_findings{.*kind="unwritten_elsewhere"} (\d+)$/m.exec(page)![1]);
}

describe('a server that has failed', () => {
  before(function () {
    needs(this, 'symlinks');
  });

  it('shows in status, doctor, a sync and each anchor’s metrics, but fails no other server', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, release } = await startSite(world, 3);
      const [web1, web2] = [await addServer('web1'), await addServer('web2')];
      const seen = async () => {
        await world.advance(1_000);
        const { exit } = await desk.run('sync', '--fail-on-undelivered');
        const anchors = ['a1', 'a2', 'a3'].map((name) => world.machine(name));
        const counts = await Promise.all(anchors.map(failedAt));
        return [exit, (await desk.run('status', '--check')).exit, ...counts];
      };
      setBroken(web2);
      const state = (await release('v2')).slice(0, 10);
      await web2.run('sync');
      assert.deepEqual(await seen(), [4, 4, 1, 1, 1]);
      const line = new RegExp(`web2 failed at release ${state} of live: hooks.arrived failed`);
      assert.match(await desk.text('status'), line);
      assert.match((await desk.run('doctor')).text, line);
      assert.match(await web2.text('status'), new RegExp(`failed at release ${state} of live`));

      await web1.ok('tag', '--show', 'live');
      const run = await web1.run('schedule', 'run', '--quiet');
      assert.deepEqual([run.exit, run.text + run.notices], [0, '']);
      await web1.ok('status', '--check');

      setBroken(web2, false);
      await release('v3');
      assert.deepEqual(await seen(), [0, 4, 1, 1, 1]);
      await web2.ok('sync');
      assert.deepEqual(await seen(), [0, 0, 0, 0, 0]);
    }));

  it('mails each release that it refuses once, by name', () =>
    inWorld(async (world) => {
      const { addServer, setBroken, release } = await startSite(world, 1);
      const link = `publish.link=${join(world.root, 'link')}`;
      const web = await addServer('web', { settings: [link, CHECK] });
      const mail = async () => {
        const { text, notices, failure } = await web.run('schedule', 'run', '--quiet');
        return text + notices + (failure?.message ?? '');
      };
      setBroken(web);
      for (const text of ['v2', 'v3', 'typo']) {
        const state = (await release(text)).slice(0, 10);
        assert.match(await mail(), new RegExp(`(failed at|switched to) release ${state} of live`));
        assert.equal(await mail(), '');
      }
    }));

  for (const [kind, settings] of Object.entries({
    'follows a tag': () => [],
    'publishes a tag': (link: string) => [link],
    'publishes its newest files': (link: string) => [link, 'receive.tag='],
  }))
    for (const freeBytes of [9_000_000, 0])
      it(`names a disk with ${freeBytes} free bytes as full in its mail, if it ${kind}`, () =>
        inWorld(async (world) => {
          const { desk, addServer, release } = await startSite(world, 1);
          const disk = world.machine('web').useSmallDisk(24_000_000);
          const link = `publish.link=${join(world.root, 'link')}`;
          const web = await addServer('web', { settings: settings(link) });
          desk.write('video.mp4', noise(3_000_000, 1));
          await release('v2');
          disk.fill(freeBytes);
          const run = await web.run('schedule', 'run', '--quiet', '--tolerate', '1d');
          const mail = run.text + run.notices + (run.failure?.message ?? '');
          assert.match(mail, /disk is (too )?full/);
          assert.doesNotMatch(mail, /with a copy that has it/);
        }));

  it('that calls a copy shows there in one line, and with its paths', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, release } = await startSite(world, 0);
      const { address } = await desk.serve('serve', '--listen', 'desk:5000');
      const web = await addServer('web', { via: address });
      const statusAfter = async (text: string) => {
        await release(text);
        await web.run('sync');
        await world.advance(1_000);
        return desk.ok('status');
      };
      setBroken(web);
      const { findings, elsewhere } = await statusAfter('v2');
      assert.match(findings.map(({ message }) => message).join('\n'), /^web failed at release .*$/);
      assert.equal(elsewhere[0].failure, 'hooks.arrived has failed');
      web.write('index.html', 'mine\n');
      assert.match((await statusAfter('v3')).findings[0].message, /^web couldn’t write index.html/);
    }));

  it('costs the other servers no download', () =>
    inWorld(async (world) => {
      const { addServer, setBroken, release } = await startSite(world, 1);
      const [web1, web2] = [await addServer('web1'), await addServer('web2')];
      setBroken(web2);
      await release('v2');
      await web2.run('sync');
      await web1.ok('sync');
      assert.equal(readdirSync(join(web1.folder, '.wn/reports')).length, 1);
    }));

  it('is seen behind an anchor also if it follows no tag', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, commit } = await startSite(world, 1);
      const web = await addServer('web', { settings: ['receive.tag='] });
      setBroken(web);
      await commit('v2');
      await web.run('sync');
      const { exit, failure } = await desk.run('sync', '--fail-on-undelivered');
      assert.equal(exit, 4);
      assert.match(failure!.message, /^web failed at the newest files: hooks.arrived failed/);
      await web.ok('config', 'hooks.arrived', '--unset');
      await web.ok('sync');
      await desk.ok('sync', '--fail-on-undelivered');
    }));

  it('makes a move to the refused state warn, and the hint go to what the servers took', () =>
    inWorld(async (world) => {
      const { desk, addServer, setBroken, release, job } = await startSite(world, 1);
      const link = `publish.link=${join(world.root, 'link')}`;
      const web = await addServer('web', {
        settings: [link, CHECK],
      });
      const ship = async (text: string) =>
        [await release(text), await web.run('sync')][0] as string;
      const good = await ship('good');
      await ship('typo');
      setBroken(web);
      await ship('harmful');
      assert.equal((await job('--show', 'live', '--wait', '1m')).result.rollback, good);
      const hint = `web refused this state before.*wn tag --force live ${good.slice(0, 10)}`;
      assert.match((await job('--force', 'live', 'live@{1}', '-q')).notices, new RegExp(hint));
      await desk.ok('sync');
      const back = await desk.run('tag', '--force', 'live', 'live@{1}');
      assert.deepEqual(back.result.refused, { refusedBy: ['web'], rollback: good });
      await desk.ok('sync');
      assert.equal((await job('--force', 'live', good.slice(0, 10))).notices, '');
    }));
});
