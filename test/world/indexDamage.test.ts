/** A large index is checked as it is read, so its damage can show at any step of a command. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

/** The number of moments at which each command meets the damage. */
const MOMENTS = 6;
const NEVER = 1e9;

async function setUp(world: SimWorld): Promise<[SimMachine, SimMachine]> {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  await ann.ok('init', '--no-recovery-key');
  ann.write('count.md', '---\nbuild: 0\n---\n');
  ann.write('log.md', 'Payments\n');
  await ann.ok('commit', '-m', 'start');
  await ann.ok('invite', '--via', ann.folder, '--out', join(world.root, 'ticket'));
  await ben.ok('join', join(world.root, 'ticket'), '.');
  return [ann, ben];
}

/** Counts how often the command uses the index. Then runs it with damage at moments spread over that. */
async function atEachMoment(
  machine: SimMachine,
  round: (number: number, run: SimMachine['run']) => Promise<void>,
): Promise<void> {
  const { indexUsesLeft } = machine.world.kernel;
  let uses = 0;
  let repairs = 0;
  for (let number = 0; number <= MOMENTS + 1; number++) {
    const isCounting = number < 2;
    await round(number, async (...argv) => {
      indexUsesLeft.set(
        machine.name,
        isCounting ? NEVER : Math.floor((uses * (number - 2)) / MOMENTS),
      );
      const answer = await machine.run(...argv);
      if (isCounting) uses = NEVER - indexUsesLeft.get(machine.name)!;
      if (!indexUsesLeft.delete(machine.name)) repairs += 1;
      return answer;
    });
  }
  assert.ok(repairs > MOMENTS / 2, `only ${repairs} runs met the damage`);
  await machine.ok('fsck', '--full');
}

describe('an index that is damaged during a command', function () {
  this.timeout(240_000);

  it('lets a commit and a sync end, with each line once', () =>
    inWorld(async (world) => {
      const [ann, ben] = await setUp(world);
      const lines = ['Payments'];
      for (const argv of [['commit'], ['sync', '-m', 'paid']]) {
        await atEachMoment(ben, async (number, run) => {
          const line = `Paid ${lines.length}.`;
          lines.push(line);
          ben.write('log.md', `${ben.read('log.md')}${line}\n`);
          await ann.ok('set', 'count.md', `build=${lines.length}`);
          const { exit, notices } = await run(...argv);
          assert.equal(exit, 0, `round ${number}: ${notices}`);
          assert.deepEqual((await ben.ok('status')).changes, []);
        });
      }
      for (const each of [ann, ben]) assert.equal(each.read('log.md'), `${lines.join('\n')}\n`);
      assert.equal(ben.read('count.md'), ann.read('count.md'));
    }));

  it('keeps the notices of the commit when a sync runs twice', () =>
    inWorld(async (world) => {
      const [, ben] = await setUp(world);
      ben.write(
        'wn.yaml',
        'types:\n  task: { match: "task*", fields: { status: { values: [done] } } }\n',
      );
      await ben.ok('commit');
      ben.write('id_rsa', '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmU\n');
      await atEachMoment(ben, async (number, run) => {
        ben.write(`task${number}.md`, `---\nstatus: typo${number}\n---\n`);
        const { exit, text } = await run('sync', '-m', 'task');
        assert.equal(exit, 3);
        assert.equal(
          text.match(new RegExp(`task${number}\\.md: .*typo`, 'g'))?.length,
          1,
          `round ${number}: ${text}`,
        );
      });
    }));

  it('lets a reading command print its whole answer once', () =>
    inWorld(async (world) => {
      const [ann] = await setUp(world);
      for (const argv of [['log'], ['list'], ['show', 'count.md'], ['status']]) {
        const { text } = await ann.run(...argv);
        await atEachMoment(ann, async (_number, run) => {
          assert.equal((await run(...argv)).text, text);
        });
      }
    }));

  for (const flags of [[], ['--strong']]) {
    it(`counts once for each wn set ${['build++', ...flags].join(' ')}`, () =>
      inWorld(async (world) => {
        const [ann] = await setUp(world);
        const count = async (): Promise<number> => {
          await ann.ok('commit');
          return Number(/build: (\d+)/.exec(ann.read('count.md'))![1]);
        };
        await atEachMoment(ann, async (number, run) => {
          const before = await count();
          const { exit } = await run('set', 'count.md', 'build++', ...flags);
          const added = (await count()) - before;
          assert.deepEqual([exit, added], [0, 1], `round ${number}`);
        });
      }));
  }

  it('doesn’t stop an anchor', () =>
    inWorld(async (world) => {
      const [ann] = await setUp(world);
      const anchor = world.machine('anchor');
      const { address, command } = await anchor.serveAnchor();
      await ann.ok('anchors', 'add', address);
      for (const uses of [0, 5, 20]) {
        world.kernel.indexUsesLeft.set('anchor', uses);
        // The session that meets the damage may fail.
        await ann.run('set', 'count.md', `build=${uses}`, '--strong');
        await ann.run('sync');
        assert.ok(!world.kernel.indexUsesLeft.has('anchor'));
        await ann.ok('set', 'count.md', 'build++', '--strong');
        await ann.ok('sync');
      }
      assert.ok(command.isRunning);
    }));
});
