/** The commands that subscribe to a live workspace, on virtual time and without file notifications. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const TASK = '---\nstatus: todo\n---\nBake a cake.\n';

async function workspace(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('t.md', TASK);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  return ann;
}

/** Ann serves her workspace, and Ben has joined it. */
async function served(world: SimWorld): Promise<readonly [ann: SimMachine, ben: SimMachine]> {
  const [ann, ben] = [await workspace(world), world.machine('ben')];
  const { address } = await ann.serve('serve', '--listen', 'ann:5000');
  const ticket = join(world.root, 'ticket');
  await ann.ok('invite', '--act', 'write,strong,execute', '--via', address, '--out', ticket);
  await ben.ok('join', ticket, '.');
  return [ann, ben];
}

async function commitFile(machine: SimMachine, path: string): Promise<void> {
  machine.write(path, 'text\n');
  await machine.ok('commit', '-m', path);
}

function count(text: string, part: string): number {
  return text.split(part).length - 1;
}

describe('wn watch', () => {
  it('reports each commit of another process once, within 200 ms', () =>
    inWorld(async (world) => {
      const ann = await workspace(world);
      const watch = ann.start('watch');
      await world.advance(1_000);
      for (const path of ['a.md', 'b.md', 'c.md']) await commitFile(ann, path);
      await world.advance(200);
      const expected = 'a.md: added (ann)\nb.md: added (ann)\nc.md: added (ann)\n';
      assert.equal(watch.stdout, expected);
      await world.advance(5_000);
      assert.equal(watch.stdout, expected);
    }));

  it('ends at its time-out', () =>
    inWorld(async (world) => {
      const watch = (await workspace(world)).start('watch', '--timeout', '7s');
      assert.equal((await watch.wait()).exit, 4);
      assert.equal(Math.round((watch.endMs! - watch.startMs) / 100), 70);
    }));

  it('offers a task when its lease ends', () =>
    inWorld(async (world) => {
      const ann = await workspace(world);
      await ann.ok('claim', 't.md', '--for', '10s');
      const watch = ann.start('watch', 'ready', '--once');
      await world.advance(9_000);
      assert.equal(watch.stdout, '');
      await watch.wait(3_000);
      assert.match(watch.stdout, /^t\.md: /);
    }));

  it('has written a decision to the file when it reports the decision', () =>
    inWorld(async (world) => {
      const [ann, ben] = await served(world);
      const watch = ben.start('watch', 't.md', '--once');
      await world.advance(500);
      await ann.ok('set', 't.md', 'status=done', '--strong');
      await world.until(() => watch.stdout !== '', 2_000);
      assert.match(ben.read('t.md'), /status: done/);
    }));
});

describe('wn sync --follow', () => {
  it('brings commits to the other disk within 300 ms, in both directions', () =>
    inWorld(async (world) => {
      const [ann, ben] = await served(world);
      ben.start('sync', '--follow');
      await world.advance(2_000);
      for (const [from, to] of [
        [ann, ben],
        [ben, ann],
      ] as const) {
        await commitFile(from, `${from.name}.md`);
        await world.until(() => to.has(`${from.name}.md`), 300);
      }
    }));

  it('reports a problem once for each outage, and catches up after it', () =>
    inWorld(async (world) => {
      const [ann, ben] = await served(world);
      const follow = ben.start('sync', '--follow', '--json');
      for (const path of ['a.md', 'b.md']) {
        await world.advance(2_000);
        const before = follow.stdout.length;
        world.network.cut('ann', 'ben');
        await commitFile(ann, path);
        await world.advance(240_000);
        const lines = follow.stdout.slice(before).trimEnd().split('\n');
        assert.ok(
          lines.every((line) => /"error":"/.test(line)),
          follow.stdout,
        );
        assert.deepEqual(lines, [...new Set(lines)]);
        world.network.heal();
        await world.until(() => ben.has(path), 60_000);
      }
    }));
});

describe('a worker', () => {
  it('starts a job of another process within 200 ms, and shows that in the job’s file', () =>
    inWorld(async (world) => {
      const ann = await workspace(world);
      ann.start('worker');
      await world.advance(3_000);
      await ann.ok('job', 'submit', '--name', 'nap', '--', 'sleep', '5');
      await world.advance(200);
      assert.match(ann.read('jobs/nap.md'), /state: running/);
      await world.advance(5_100);
      assert.match(ann.read('jobs/nap.md'), /state: succeeded/);
    }));

  it('tries a failed job again when that is due', () =>
    inWorld(async (world) => {
      const ann = await workspace(world);
      const worker = ann.start('worker', '--json');
      await ann.ok('job', 'submit', '--retries', '2', '--', 'false');
      const startsMs: number[] = [];
      for (const attempt of [1, 2, 3]) {
        await world.until(() => count(worker.stdout, '"running"') === attempt, 10_000);
        startsMs.push(world.clock.monotonicMs());
      }
      const pausesMs = startsMs
        .slice(1)
        .map((ms, at) => Math.round((ms - startsMs[at]!) / 100) * 100);
      assert.deepEqual(pausesMs, [1_000, 4_000]);
    }));

  it('runs a job for a submitter on another machine, who waits for it', () =>
    inWorld(async (world) => {
      const [ann, ben] = await served(world);
      ann.start('worker');
      await ben.start('job', 'submit', '--name', 'hi', '--wait', '--', 'echo', 'hello').wait(3_000);
      assert.equal(await ben.text('job', 'logs', 'hi'), 'hello\n');
      assert.match(ben.read('jobs/hi.md'), /state: succeeded/);
    }));

  it('wakes a running script when the file that it waits for is committed', () =>
    inWorld(async (world) => {
      const ann = await workspace(world);
      ann.write(
        'wait.js',
        `export default (job) =>
          Promise.all([job.run(['sleep', '30']), job.waitFor('inbox/').then(() => job.run(['true']))]);`,
      );
      ann.start('worker');
      await ann.ok('job', 'submit', 'wait.js');
      await world.advance(5_000);
      assert.equal(world.kernel.children.length, 1);
      await commitFile(ann, 'inbox/a.md');
      await world.until(() => world.kernel.children.length === 2, 200);
    }));
});
