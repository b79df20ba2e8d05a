/** The next job removes the temporary copy and key of a job that was killed. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import { setUp } from './places.js';

describe('the folder of a job with a temporary copy', () => {
  it('goes with the next job once its own is killed, and no other folder does', () =>
    inWorld(async (world) => {
      const { desk, start, ok } = await setUp(world, 'bucket');
      const [temp, before] = [join(world.root, 'temp'), process.env['TMPDIR']];
      const others = ['wn-runner-older/home', 'wn-runner-starting'];
      for (const folder of others) fs.mkdirSync(join(temp, folder), { recursive: true });
      fs.writeFileSync(join(temp, 'wn-runner-starting/job.lock'), '');
      process.env['TMPDIR'] = temp;
      try {
        const killed = start('claim', 'deploy.md', '--', 'sleep', '600');
        await world.until(() => world.kernel.children.length === 1);
        const running = start('claim', 'counters.md', '--', 'sleep', '60');
        await world.until(() => world.kernel.children.length === 2);
        assert.equal(fs.readdirSync(temp).length, 4);
        await killed.kill();
        await ok('show', 'counters.md');
        assert.equal(fs.readdirSync(temp).length, 3);
        assert.equal((await running.wait()).exit, 0, running.output);
        assert.deepEqual(fs.readdirSync(temp).sort(), ['wn-runner-older', 'wn-runner-starting']);
        await desk.ok('claim', 'counters.md');
      } finally {
        if (before === undefined) delete process.env['TMPDIR'];
        else process.env['TMPDIR'] = before;
      }
    }));
});
