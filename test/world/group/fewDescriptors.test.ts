/** An anchor runs out of file descriptors at each step of its work, and goes on once it has some. */
import assert from 'node:assert/strict';
import { ALL_ROUNDS } from '../../support/seed.js';
import { inWorld } from '../load.js';

describe('an anchor that was short of file descriptors', function () {
  it('stores and decides again, and has lost nothing', () =>
    inWorld(async (world) => {
      const [ann, ben] = [world.machine('ann'), world.machine('ben')];
      ann.write('t.md', '---\nn: 0\n---\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit', '-m', 'import');
      const anchor = await world.machine('anchor').serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      const { process } = anchor.command;
      const readiness = () => world.network.statusPage('anchor', '/readyz');
      const drawn: number[] = [];
      let opens = 0;
      for (let hasFailed = true; hasFailed; opens += ALL_ROUNDS ? 1 : 1 + (opens % 3)) {
        ann.write('photo.bin', `\0${opens} `.repeat(30_000));
        process.opensLeft = opens;
        await ann.run('sync', '-m', 'photo');
        if (opens === 0) assert.equal(await readiness(), 'too many files are open\n');
        await ann.run('set', 't.md', 'n++', '--strong');
        hasFailed = process.opensLeft < 0;
        process.opensLeft = Infinity;
        await world.advance(11_000);
        assert.equal(await readiness(), 'ready\n');
        await ann.ok('sync');
        drawn.push((await ann.ok('set', 't.md', 'n++', '--strong')).values.n);
      }
      assert.ok(opens > 5, 'the anchor opens files for that work');
      assert.equal(new Set(drawn).size, drawn.length);
      await ann.ok('invite', '--out', `${world.root}/ticket`);
      await ann.ok('sync');
      await ben.ok('join', `${world.root}/ticket`, '.');
      assert.deepEqual(ben.read('photo.bin'), ann.read('photo.bin'));
      assert.doesNotMatch(anchor.command.output, /damaged|disk failed/);
    }));
});

describe('an anchor that holds a copy and has no vote', function () {
  it('isn’t ready after a failed fsync, since it stores nothing more', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      await ann.ok('init', '--no-recovery-key');
      const anchor = await world.machine('anchor').serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      await ann.ok('anchors', 'add', '.');
      await world.advance(20_000);
      anchor.command.process.setDiskFault('fsync EIO');
      ann.write('a.md', 'a\n');
      assert.notEqual((await ann.run('sync', '-m', 'a')).exit, 0);
      anchor.command.process.setDiskFault(null);
      await world.advance(120_000);
      assert.equal(await world.network.statusPage('anchor', '/readyz'), 'the disk has failed\n');
    }));
});
