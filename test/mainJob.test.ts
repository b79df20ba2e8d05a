/** What `wn` is for, once each, so that the fast tier shows it. The long tier has the variants. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { splitWords } from '../src/core/text/shellWords.js';
import { workspaceOfTwo } from './commands/machine.js';
import { needs } from './support/needs.js';
import { ROOT } from './support/program.js';
import { inWorld } from './world/load.js';
import { setUp } from './world/runner/places.js';
import type { SimWorld } from './world/world.js';

async function twoDevices(world: SimWorld, anchors: number) {
  const { desk, job } = await setUp(world, anchors);
  const lap = world.machine('lap');
  lap.write('../lap.ticket', job.env.WN_TICKET!);
  await lap.ok('join', '../lap.ticket', '.');
  return [desk, lap] as const;
}

describe('the main job', () => {
  it('syncs the edits that two devices have made apart', () =>
    inWorld(async (world) => {
      const [desk, lap] = await twoDevices(world, 1);
      desk.write('deploy.md', 'Above.\n\nThe lock.\n');
      lap.write('deploy.md', 'The lock.\n\nBelow.\n');
      for (const device of [desk, lap]) await device.ok('commit', '-m', 'edit');
      for (const device of [desk, lap, desk]) await device.ok('sync');
      for (const device of [desk, lap])
        assert.equal(device.read('deploy.md'), 'Above.\n\nThe lock.\n\nBelow.\n');
    }));

  it('lets one of two strong commits win their race at three anchors', () =>
    inWorld(async (world) => {
      const devices = await twoDevices(world, 3);
      const textOf = (name: string) => `---\nbuild: 0\nowner: ${name}\n---\n`;
      for (const device of devices) device.write('counters.md', textOf(device.name));
      const racers = devices.map((device) => device.start('commit', '--strong', '-m', 'mine'));
      const exits: number[] = [];
      for (const racer of racers) exits.push((await racer.wait()).exit);
      assert.deepEqual(exits.toSorted(), [0, 14]);
      const [winner, loser] = [devices[exits.indexOf(0)]!, devices[exits.indexOf(14)]!];
      assert.equal(loser.read('counters.md'), textOf(loser.name), 'the loser keeps its edit');
      await loser.ok('restore', 'counters.md', '--discard');
      for (const device of devices) await device.ok('sync');
      for (const device of devices) assert.equal(device.read('counters.md'), textOf(winner.name));
    }));

  it('installs a schedule whose line in the crontab syncs both ways', async function () {
    needs(this, 'a POSIX shell');
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'One.\n' });
    // A scheduled run takes its variables into the process.
    const variables = { ...process.env };
    try {
      const [bin, table] = [join(lap.root, 'bin'), join(lap.root, 'table')];
      const crontab = `#!/bin/sh\n[ "$1" = - ] && exec /bin/cat > '${table}'\nexec /bin/cat '${table}'\n`;
      fs.mkdirSync(bin);
      fs.writeFileSync(join(bin, 'crontab'), crontab, { mode: 0o755 });
      fs.writeFileSync(table, '');
      Object.assign(lap.env, { PATH: bin, XDG_CONFIG_HOME: join(lap.root, 'config') });
      await lap.ok('schedule', '--using', 'cron', '--commit');
      desk.write('a.md', 'Two.\n');
      await desk.ok('commit', '-m', 'edit');
      lap.write('b.md', 'Saved.\n');
      await lap.ok(...splitWords(/ (-C .*) --jitter /.exec(fs.readFileSync(table, 'utf8'))![1]!));
      assert.deepEqual([lap.read('a.md'), desk.read('b.md')], ['Two.\n', 'Saved.\n']);
    } finally {
      Object.assign(process.env, variables);
      dispose();
    }
  });

  it('gives two jobs of the guide’s CI recipe their own numbers, and the lock in turn', () =>
    inWorld(async (world) => {
      const { desk, job } = await setUp(world, 3);
      const page = fs.readFileSync(join(ROOT, 'docs/guide/ci.md'), 'utf8');
      const recipe = /^```yaml\n.*?^```$/ms.exec(page)![0];
      const [draw, record, deploy] = recipe.match(/(?<=\bwn )(set|new|claim) [^)\n]*/g)!;
      /** Runs the line in two jobs at once, and returns what they print. */
      const inBoth = async (line: string, builds = ['', '']) => {
        const commands = builds.map((build) => {
          const filled = line.replace('$BUILD', build).replace(/\$\w+/, 'c0ffee');
          return job.start(...splitWords(filled.replace('./deploy.sh', 'sleep 30')));
        });
        for (const each of commands) assert.equal((await each.wait()).exit, 0, each.output);
        return commands.map(({ stdout }) => stdout.trim());
      };
      const builds = await inBoth(draw);
      assert.deepEqual(builds.toSorted(), ['1', '2']);
      await inBoth(record!, builds);
      await inBoth(deploy!);
      const [first, second] = world.kernel.children;
      assert.ok(first!.endMs! <= second!.startMs, 'both jobs deployed at once');
      await desk.ok('sync');
      assert.match(desk.read('counters.md'), /^build: 2$/m);
      for (const build of builds) assert.match(desk.read(`builds/${build}.txt`), /^c0ffee$/m);
    }));
});
