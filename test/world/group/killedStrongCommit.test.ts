/** A strong commit is killed at each step, and `wn commit --resume` finishes it. */
import assert from 'node:assert/strict';
import type { Json } from '../../commands/machine.js';
import { ALL_ROUNDS } from '../../support/seed.js';
import { inWorld } from '../load.js';

describe('a strong commit that is killed and resumed', () => {
  it('has its message once, if it counts', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      ann.write('n.md', '---\nn: 0\n---\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit', '-m', 'import');
      const count = (message: string) => ann.start('set', 'n.md', 'n++', '--strong', '-m', message);
      await count('first').wait();

      const counted = ['import', 'first'];
      for (let step = 1, hasEnded = false; !hasEnded; step += ALL_ROUNDS ? 1 : 3) {
        const command = count(`step ${step}`);
        await world.until(() => !command.isRunning || command.process.events >= step);
        hasEnded = !command.isRunning;
        await command.kill();
        await ann.ok('commit', '--resume');
        await ann.ok('commit');
        if (ann.read('n.md').includes(`n: ${counted.length}\n`)) counted.push(`step ${step}`);
        assert.equal((await ann.ok('status')).unsettled, 0);
      }
      const { items } = await ann.ok('log', '-n', '1000');
      const messages = items.flatMap(({ msg }: Json) => msg ?? []);
      assert.deepEqual(messages.reverse(), counted);
      assert.ok(counted.length > 4, `only ${counted.length} commits`);
    }));
});
