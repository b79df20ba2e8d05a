/** Waits while servers come and go. The judge keeps its own list, and reads the servers' files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { rounds, SEED } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';
import { startSite, verdictOf } from './site.js';

const SHOW = ['--show', 'live', '--wait', '2s'];
const CHANGES = ['add', 'clone', 're-image', 'discard', 'end ticket'];

describe('the list of servers', () => {
  for (let seed = SEED; seed < SEED + rounds(10, 2); seed++) {
    it(`fails a wait exactly while a listed server lacks the release, with seed ${seed}`, () =>
      inWorld(
        async (world) => {
          const random = new Seeded(seed);
          const { desk, release, job, skipTime } = await startSite(world, 1);
          let [ticket, count] = [join(world.root, 'web.ticket'), 0];
          await desk.ok(
            'member',
            'add',
            'web',
            '--ci',
            '--role',
            'reader',
            '--yes',
            '--out',
            ticket,
          );
          const running = new Set<SimMachine>();
          const add = async (web = world.machine(`web${++count}`)): Promise<void> => {
            await web.ok('join', ticket, '.', '--config', 'receive.tag=live');
            await web.ok('sync');
            running.add(web);
          };
          for (let n = 0; n < 2; n++) await add();
          for (const left = [...CHANGES]; left.length > 0;) {
            const [change, web] = [random.pick(left), random.pick([...running])];
            left.splice(left.indexOf(change), 1);
            if (change === 'add') await add();
            if (change === 'clone') {
              const clone = world.machine(`web${++count}`);
              for (const part of ['home', 'folder'])
                fs.cpSync(web[part], clone[part], { recursive: true });
              await clone.ok('sync');
              running.add(clone);
            }
            if (change === 're-image') {
              for (const part of [web.home, web.folder]) fs.rmSync(part, { recursive: true });
              fs.mkdirSync(web.folder, { recursive: true });
              await add(web);
            }
            if (change === 'discard') running.delete(web);
            if (change === 'end ticket') {
              await desk.ok('member', 'invite', 'web', '--out', (ticket += '.new'));
              await desk.ok('member', 'set', 'web', '--end-old-secrets');
            }
            await skipTime(2 * 3_600_000);
            await release(change);
            for (const each of running) await each.run('sync');
            const stale = [...running].filter((each) => each.read('index.html') !== `${change}\n`);
            const gone = Number(change === 'discard' || change === 're-image');
            const waited = await job(...SHOW);
            const said = waited.failure?.message ?? '';
            assert.equal(waited.exit, gone + stale.length > 0 ? 4 : 0, `${change}: ${said}`);
            assert.equal(waited.result.servers.length, running.size + gone, `${change}: ${said}`);
            if (gone) await desk.ok(.../wn (tag live --forget [\w@]+)/.exec(said)![1]!.split(' '));
            for (const each of stale) {
              assert.match(said, /wn join TICKET.*--forget/);
              await each.ok('join', ticket);
              await each.ok('sync');
            }
            assert.equal((await job(...SHOW)).exit, 0, change);
            for (const each of running) assert.equal(each.read('index.html'), `${change}\n`);
          }
          await desk.ok('member', 'remove', 'web');
          assert.deepEqual(verdictOf(await job(...SHOW)), [4]);
        },
        { seed },
      ));
  }

  it('takes a server back when it reports, and lets no reader take one off', () =>
    inWorld(async (world) => {
      const { desk, addServer, job } = await startSite(world, 1);
      const web = await addServer('web');
      assert.equal((await web.run('tag', 'live', '--forget', 'web')).failure?.code, 'denied');
      await desk.ok('tag', 'live', '--forget', 'web');
      assert.deepEqual(verdictOf(await job(...SHOW)), [4]);
      await web.ok('sync');
      assert.deepEqual(verdictOf(await job(...SHOW)), [0, 'web delivered taken']);
    }));

  it('keeps a server whose ticket has expired, unless --max-lag skips it', () =>
    inWorld(async (world) => {
      const { desk, addServer, release, job } = await startSite(world, 1);
      const [web, ticket] = [await addServer('web'), join(world.root, 'short.ticket')];
      await desk.ok('invite', '--act', 'read', '--expires', '1h', '--out', ticket);
      await world.machine('old').ok('join', ticket, '.', '--config', 'receive.tag=live');
      await world.machine('old').ok('sync');
      world.jump(2 * 3_600_000);
      await release('v2');
      await web.ok('sync');
      const waited = await job(...SHOW);
      assert.deepEqual(verdictOf(waited), [4, 'old waiting -', 'web delivered taken']);
      assert.ok(waited.result.servers[0].endedAgoMs > 0);
      assert.equal((await job(...SHOW, '--max-lag', '10m')).exit, 0);
    }));
});
