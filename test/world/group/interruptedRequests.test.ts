/** A command is killed at each step, and only syncs follow. `settled-by-sync.txt` has the repeats. */
import assert from 'node:assert/strict';
import type { Json } from '../../commands/machine.js';
import { ALL_ROUNDS } from '../../support/seed.js';
import { inWorld } from '../load.js';

describe('a sync after a killed strong commit', () => {
  it('sends the message of an accepted one, and keeps its number for wn commit --resume', () =>
    inWorld(async (world) => {
      const [ann, ben] = [world.machine('ann'), world.machine('ben')];
      ann.write('n.md', '---\nn: 0\n---\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit', '-m', 'import');
      await ann.ok('invite', '--act', 'write,strong', '--via', ann.folder, '--out', '../ticket');
      await ben.ok('join', '../ticket', '.');
      await ben.ok('set', 'n.md', 'n++', '--strong', '-m', 'first');

      const counted = ['import', 'join', 'first'];
      let settled = 0;
      for (let step = 1, hasEnded = false; !hasEnded; step += ALL_ROUNDS ? 1 : 7) {
        const command = ben.start('set', 'n.md', 'n++', '--strong', '-m', `step ${step}`);
        await world.until(() => !command.isRunning || command.process.events >= step);
        hasEnded = !command.isRunning;
        await command.kill();
        const { exit, notices } = await ben.run('sync');
        assert.equal(exit, 0);
        const n = counted.length - 1;
        if (!ben.read('n.md').includes(`n: ${n}\n`)) {
          await ben.ok('commit', '--drop');
          continue;
        }
        counted.push(`step ${step}`);
        await ben.ok('status', '--check');
        const { items } = await ann.ok('log', '-n', '1000');
        assert.deepEqual(items.flatMap(({ msg }: Json) => msg ?? []).reverse(), counted);
        if (notices === '') continue;
        settled += 1;
        assert.match(
          notices,
          /accepted the interrupted strong commit of n\.md.*wn commit --resume/,
        );
        assert.deepEqual((await ben.ok('commit', '--resume')).values, { n });
      }
      assert.ok(settled > 0, 'no kill came between the decision and its message');
    }));
});
