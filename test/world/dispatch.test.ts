/** Workers that get their jobs from the anchor that leads, and don't follow the log. */
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startSimFleet, WORKER } from './fleet.js';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

const SCRIPTS = {
  'nap.js': `export default async (job) => { job.log('before'); await job.sleep('1m'); job.log('after'); };`,
  'busy.js': `export default (job) => Promise.all([job.run(['sleep', '20']), job.ask('Go?').then((a) => job.log(a))]);`,
  'due.js': `export default (job) => job.waitFor('opens<0s');`,
  'tree.js': `export default (job, { depth }) =>
    depth > 0 ? job.submit('tree.js', { input: { depth: depth - 1 } }) : job.run(['sleep', '600']);`,
  'late.js': `export default (job) => job.submit(['true'], { after: 'due' });`,
  'quick.js': 'export default () => 1;',
  'step.js': `export default (job) => job.run(['sleep', '10']);`,
  'read.js': `export default async (job) => (await job.read('read.js')).path + (await job.read('nap.js')).path;`,
  'all.js': `export default async (job) => [
    (await job.waitFor('go/')).length, await job.ask('Go?'), await job.submit(['echo', 'child']).then(() => 1),
  ];`,
};

const OWN_FILE_ONLY = ['--env', 'WN_JOB_FILES=own'];

const fleet = (world: SimWorld, anchors: number, workers: number) =>
  startSimFleet(world, anchors, workers, SCRIPTS);

const has = ({ folder }: SimMachine, path: string): boolean => existsSync(join(folder, path));

describe('workers of an anchor', function () {
  it('run jobs without fetching them, and hand in their output over one connection', () =>
    inWorld(async (world) => {
      const { ann, workers, count, submit, until } = await fleet(world, 1, 2);
      const dials = count(/dialing/g);
      await submit('plain', ...OWN_FILE_ONLY, '--', 'echo', 'output');
      await submit('nap', 'nap.js');
      await ann.ok('job', 'submit', '--queue', 'other', '--name', 'foreign', '--', 'true');
      await until('nap (1): succeeded');
      await ann.ok('sync');
      assert.equal(count(/plain \(1\): succeeded/g), 1);
      assert.equal(readFileSync(join(ann.folder, 'jobs/plain.1.txt'), 'utf8'), 'output\n');
      assert.equal(readFileSync(join(ann.folder, 'jobs/nap.1.txt'), 'utf8'), 'before\nafter\n');
      assert.equal(count(/dialing/g), dials);
      for (const { machine } of workers) assert.ok(!has(machine, 'jobs/nap.md'));

      const { machine } = workers[0]!;
      assert.equal((await machine.ok('job', 'show', 'nap')).state, 'succeeded');
      assert.ok(has(machine, 'jobs/foreign.md'), 'a command in the folder has fetched the jobs');
    }));

  it('fetch the other jobs for each command that hasn’t opted out', () =>
    inWorld(async (world) => {
      const { workers, submit, until } = await fleet(world, 1, 1);
      for (const [name, ...words] of [
        ['plain', '--', 'true'],
        ['step', 'step.js'],
      ] as const) {
        await submit(`before-${name}`, '--queue', 'other', '--', 'true');
        await submit(name, ...words);
        await until(`${name} (1): succeeded`);
        assert.ok(has(workers[0]!.machine, `jobs/before-${name}.md`), name);
      }
    }));

  it('start no command whose claim has ended during that fetch', () =>
    inWorld(async (world) => {
      const { submit, until } = await fleet(world, 1, 1);
      await submit('step', 'step.js');
      await until('step (1): running');
      world.network.cut('w0', 'a0');
      await world.advance(60_000);
      assert.deepEqual(world.kernel.children, []);
    }));

  it('give each command the file of its job, and keep what the command adds to it', () =>
    inWorld(async (world) => {
      const { ann, anchors, workers, count, submit, until } = await fleet(world, 1, 1);
      const { machine } = workers[0]!;
      const dials = count(/dialing/g);
      await submit('own', ...OWN_FILE_ONLY, '--', 'sleep', '10');
      await submit('step', 'step.js', ...OWN_FILE_ONLY);
      await world.advance(1_000);
      assert.equal(count(/dialing/g), dials);
      await ann.ok('sync');
      for (const path of ['jobs/own.md', 'jobs/step.md'])
        assert.equal(machine.read(path), ann.read(path));
      await until('step (1): succeeded');

      appendFileSync(join(machine.folder, 'jobs/own.md'), 'A note.\n');
      world.network.cut(machine.name, anchors[0]!.command.machine.name);
      assert.match(JSON.stringify(await machine.run('commit')), /its job has not arrived/);
      world.network.heal();
      await machine.ok('commit');
      await machine.ok('sync');
      await ann.ok('sync');
      assert.match(ann.read('jobs/own.md'), /state: succeeded[^]*A note\.\n$/);
      assert.equal(machine.read('jobs/step.md'), ann.read('jobs/step.md'));
      assert.equal((await ann.ok('job', 'list')).items.length, 3);

      await ann.ok('job', 'submit', '--name', 'edited', ...OWN_FILE_ONLY, '--', 'sleep', '10');
      await ann.ok('set', 'jobs/edited.md', 'ticket=7');
      await ann.ok('sync');
      await until('edited (1): running');
      await world.advance(100);
      assert.match(machine.read('jobs/edited.md'), /state: running\nticket: 7/);
    }));

  it('get changed files, and what a job depends on', () =>
    inWorld(async (world) => {
      const { ann, workers, count, submit, until } = await fleet(world, 1, 2);
      await submit('all', 'all.js');
      await submit('last', '--after', 'all', '--', 'true');
      await until('all (1): waiting');
      await ann.ok('new', 'go/now.md');
      await ann.ok('sync');
      await world.until(() => count(/all \(1\): waiting/g) === 2, 10_000);
      await world.advance(1_000);
      for (const { machine } of workers) assert.ok(has(machine, 'go/now.md'));
      await ann.ok('sync');
      await ann.ok('job', 'answer', 'all', 'yes');
      await ann.ok('sync');
      await until('last (1): succeeded');
      await ann.ok('sync');
      assert.deepEqual((await ann.ok('job', 'show', 'all')).result, [1, true, 1]);
    }));

  it('don’t append to the output of a deleted job, and hear of an answer during a step', () =>
    inWorld(async (world) => {
      const { ann, count, submit } = await fleet(world, 1, 1);
      for (const [at, word] of ['old', 'new'].entries()) {
        await submit('same', ...OWN_FILE_ONLY, '--', 'echo', word);
        await world.until(() => count(/same \(1\): succeeded/g) > at, 10_000);
        await ann.ok('sync');
        assert.equal(ann.read('jobs/same.1.txt'), `${word}\n`);
        await ann.ok('rm', '--strong', 'jobs/same.md');
        await ann.ok('rm', 'jobs/same.1.txt');
      }
      await submit('busy', 'busy.js');
      await world.advance(1_000);
      await ann.ok('sync');
      await ann.ok('job', 'answer', 'busy', 'onwards');
      await ann.ok('sync');
      await world.advance(6_000);
      await ann.ok('sync');
      assert.equal(ann.read('jobs/busy.1.txt'), 'onwards\n');
    }));

  it('renew all claims with one request, and stop a cancelled job at once', () =>
    inWorld(async (world) => {
      const { ann, count, submit, until } = await fleet(world, 1, 1);
      await submit('one', '--', 'sleep', '600');
      await world.advance(700);
      await submit('two', '--', 'sleep', '600');
      await until('two (1): running');
      const before = count(/decision/g);
      await world.advance(19_000);
      // A claim is renewed after a third of its usable 5.6 s, so two claims would need 20 requests.
      assert.ok(count(/decision/g) - before <= 14, `${count(/decision/g) - before} requests`);
      await ann.ok('sync');
      await ann.ok('job', 'cancel', 'one');
      await world.until(() => count(/one \(1\): cancelled/g) === 1, 500);
    }));

  it('record a last read with the result, and a slow step with a renewal', () =>
    inWorld(async (world) => {
      const { ann, workers, count, submit, until } = await fleet(world, 1, 1);
      const { machine } = workers[0]!;
      await workers.pop()!.stop();
      const shell = { cwd: machine.folder, env: { WN_LOG: 'debug' } };
      workers.push(machine.startWith(shell, ['worker']));
      await submit('read', 'read.js');
      await until('read (1): succeeded');
      assert.equal(count(/decision/g), 3, 'the claim, the first step, and the result');
      await submit('step', 'step.js', ...OWN_FILE_ONLY);
      await until('step (1): succeeded');
      // Without the renewal at 5 s, the worker would send one at 7 s.
      assert.equal(
        count(/decision/g),
        3 + 4,
        'the claim, the step’s start and end, and the result',
      );
      await ann.ok('sync');
      const { result, steps } = await ann.ok('job', 'show', 'read');
      assert.deepEqual([result, steps.length], ['read.jsnap.js', 2]);
    }));

  it('get the next job with the answer to a result, and give it back if they stop', () =>
    inWorld(async (world) => {
      const { ann, workers, count, submit } = await fleet(world, 1, 1);
      const { machine } = workers[0]!;
      await workers.pop()!.stop();
      for (const name of ['a', 'b', 'c', 'd']) await submit(name, 'quick.js');
      const tripMs = 400;
      world.network.roundTripMs.set('w0', tripMs);
      workers.push(machine.start('worker'));
      await world.until(() => count(/succeeded/g) === 1);
      await world.until(() => count(/running/g) === 2, 1.5 * tripMs);
      // The result is on its way, with the request for the next job.
      await world.advance(tripMs / 2);
      await workers[0]!.stop();
      assert.deepEqual([count(/\): running/g), count(/succeeded/g)], [2, 2]);
      workers.push(machine.start('worker'));
      await world.until(() => count(/\(1\): succeeded/g) === 4);
      await ann.ok('sync');
      assert.equal((await ann.ok('job', 'show', 'c')).attempt, 1);
    }));

  it('fetch nothing that they have skipped when they start, even if the leader is slow', () =>
    inWorld(async (world) => {
      const { workers, submit, until } = await fleet(world, 1, 1);
      const { machine } = workers[0]!;
      for (let n = 0; n < 5; n++) await submit(`early${n}`, 'read.js');
      await until('early4 (1): succeeded');
      await workers.pop()!.stop();
      world.network.cut('w0', 'a0');
      const before = world.network.receivedBytes.get('w0')!;
      workers.push(machine.start(...WORKER));
      await world.advance(7_000);
      world.network.heal();
      await world.advance(20_000);
      const bytes = world.network.receivedBytes.get('w0')! - before;
      assert.ok(bytes < 5_000, `${bytes} bytes`);
      assert.ok(!has(machine, 'jobs/early0.md'));
      await submit('late', 'read.js');
      await until('late (1): succeeded');
    }));

  it('wake a script at the time in a file, and end the descendants of a stopped one', () =>
    inWorld(async (world) => {
      const { ann, count, submit, until } = await fleet(world, 1, 2);
      await submit('due', 'due.js');
      await submit('late', 'late.js');
      await submit('slow', 'tree.js', '--timeout', '3s', '--input', 'depth=1');
      await until('slow-1-1 (1): cancelled');
      await until('slow (1): failed');
      await ann.ok('sync');
      // Earlier versions cancel a job without its descendants.
      await ann.ok('set', '--strong', 'jobs/late.md', 'state=cancelled');
      await until('late-1-1 (0): cancelled');
      const startedMs = Date.parse((await ann.ok('job', 'show', 'due')).started);
      await ann.ok(
        'new',
        'soon.md',
        '--set',
        `opens=${new Date(startedMs + 10_000).toISOString()}`,
      );
      await ann.ok('sync');
      await world.advance(2_000);
      assert.equal(count(/due \(1\): running/g), 1);
      await until('due (1): succeeded');
    }));

  it('keep their jobs when the leader is killed, and lose them when they are cut off', () =>
    inWorld(async (world) => {
      const { ann, anchors, leader, workers, count, submit, until } = await fleet(world, 3, 2);
      const first = anchors[await leader()]!;
      const { items } = await ann.ok('remote', 'list');
      const follower = items.find(
        ({ url }: { url: string }) => !url.startsWith(first.publicAddress),
      );
      await ann.ok('job', 'submit', '--name', 'kept', '--', 'sleep', '10');
      await ann.ok('push', follower.name);
      await until('kept (1): running');
      await first.command.kill();
      await until('kept (1): succeeded');

      await submit('cut', '--', 'sleep', '20');
      await until('cut (1): running');
      const runner = workers.find(({ stdout }) => stdout.includes('cut (1): running'))!;
      for (const { command } of anchors)
        world.network.cut(runner.machine.name, command.machine.name);
      await until('cut (2): succeeded');
      const [lost, again] = world.kernel.children.filter(({ argv }) => argv[1] === '20');
      assert.ok(lost!.endMs! < again!.startMs, 'the first command has ended before the second');
      world.network.heal();
      await until('cut (1): lost');
      await workers.find((worker) => worker !== runner)!.stop();
      await submit('back', '--', 'true');
      await until('back (1): succeeded');
      assert.equal(count(/\): succeeded/g), 3);
    }));

  it('don’t all fetch the history when many jobs need it at once', () =>
    inWorld(async (world) => {
      const { ann, workers, count, submit, until } = await fleet(world, 1, 10);
      await submit('gate', ...OWN_FILE_ONLY, '--', 'sleep', '5');
      for (let n = 0; n < 10; n++)
        await ann.ok('job', 'submit', '--name', `next${n}`, '--after', 'gate', '--', 'sleep', '1');
      await ann.ok('sync');
      await until('gate (1): succeeded');
      await world.until(() => count(/next\d \(1\): succeeded/g) === 10, 120_000);
      const used = workers.filter(({ stdout }) => stdout.includes('next'));
      assert.ok(used.length <= 8, `${used.length} workers`);
    }));

  it('choose jobs themselves once no anchor decides', () =>
    inWorld(async (world) => {
      const { ann, anchors, submit, until, workers } = await fleet(world, 1, 1);
      const { address } = await ann.serve('serve', '--listen', 'ann:6000');
      const { machine } = workers[0]!;
      await workers.pop()!.stop();
      await machine.ok('remote', 'add', 'ann', address);
      workers.push(machine.start('worker'));
      await world.advance(1_000);
      await anchors[0]!.command.kill();
      await ann.ok('anchors', 'recover');
      await submit('own', '--', 'true');
      await until('own (1): succeeded');
    }));
});
