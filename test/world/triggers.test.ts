/** Triggers on an ordinary day. `triggers.property.test.ts` crosses them with faults. */
import assert from 'node:assert/strict';
import { setThresholds } from '../support/assignable.mjs';
import { inWorld } from './load.js';
import type { SimMachine } from './world.js';
import {
  approveAsPrinted,
  BUCKET,
  commitAndSync,
  GIT_HOST,
  revoke,
  startTeam,
  triggerOf,
} from './triggerTeam.js';

const CI = ['job', 'submit', '--name', 'ci', '--on', 'src', '--on', 'Makefile'];
const LOOK = ['--', 'look', '1'];
const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];

async function onScreen(machine: SimMachine, ...line: string[]): Promise<string> {
  const terminal = { hasStdout: true, answers: [] };
  return (await machine.startWith({ cwd: machine.folder, env: {}, terminal }, line).wait()).text;
}

describe('a trigger', () => {
  for (const decider of [1, BUCKET, GIT_HOST])
    it(`runs once for each state of its paths, with two workers and ${decider === 1 ? 'an anchor' : decider}`, () =>
      inWorld(async (world) => {
        const { ann, looks, settle } = await startTeam(world, decider, 2);
        await ann.ok(...CI, ...LOOK);
        await settle();
        await commitAndSync(ann, 'notes.md', 'More notes\n');
        await settle();
        const commit = await commitAndSync(ann, 'src/app', 'two\n');
        await settle();
        assert.deepEqual(
          looks().map(({ files, env }) => [files, env!['WN_RUN']]),
          [
            [{ Makefile: 'test:\n', 'src/app': 'one\n' }, '1'],
            [{ Makefile: 'test:\n', 'src/app': 'two\n' }, '2'],
          ],
        );
        assert.equal(looks()[1]!.env!['WN_REVISION'], commit.slice(0, 10));
        assert.match(
          await ann.text('status'),
          /trigger ci: ci-2 has succeeded; the next run waits for a change of src, Makefile/,
        );
      }));

  it('has its due run created and run by one `wn worker --once`', () =>
    inWorld(async (world) => {
      const { ann } = await startTeam(world, 1, 0);
      await ann.ok(...CI, '--', 'true');
      for (const number of [1, 2, 3]) {
        await commitAndSync(ann, 'src/app', `${number}\n`);
        assert.match(await ann.text('worker', '--once'), RegExp(`ci-${number} .*succeeded`));
      }
    }));

  it('marks a large commit only if it has changed a watched file', () =>
    inWorld(async (world) => {
      const { ann, settle } = await startTeam(world);
      await ann.ok(...CI, '--', 'true');
      await settle();
      for (const [message, ...folders] of [
        ['beside', 'docs'],
        ['inside', 'docs', 'src'],
        ['beside many', 'docs'],
      ]) {
        for (const folder of folders)
          for (let n = 0; n < (folder === 'src' ? 400 : 150); n++)
            ann.write(`${folder}/${n}.txt`, `${message} ${n}\n`);
        await ann.ok('sync', '-m', message!);
        await settle();
      }
      await commitAndSync(ann, 'src/app', 'two\n');
      await settle();
      const { items } = await ann.ok('log', '-n', '0');
      const results = (message: string) => items.find(({ msg }) => msg === message).results;
      assert.deepEqual(['beside', 'inside', 'beside many'].map(results), [
        undefined,
        [{ job: 'ci-2', state: 'succeeded' }],
        undefined,
      ]);
    }));

  it('marks each commit with its first run, and hides the records of runs at a terminal', () =>
    inWorld(async (world) => {
      const { ann, settle } = await startTeam(world);
      await ann.ok(...CI, '--', 'test', '!', '-e', 'src/broken');
      await settle();
      await commitAndSync(ann, 'src/broken', 'bad\n');
      await settle();
      await commitAndSync(ann, 'notes.md', 'elsewhere\n');
      ann.remove('src/broken');
      await ann.ok('sync', '-m', 'repair');
      await settle();
      const { items } = await ann.ok('log', '-n', '0');
      const results = (message: string) => items.find(({ msg }) => msg === message).results;
      assert.deepEqual(results('start'), [{ job: 'ci-1', state: 'succeeded' }]);
      assert.deepEqual(results('write bad'), [{ job: 'ci-2', state: 'failed' }]);
      assert.equal(results('write elsewhere'), undefined);
      assert.deepEqual(results('repair'), [{ job: 'ci-3', state: 'succeeded' }]);
      const screen = await onScreen(ann, 'log');
      assert.match(screen.split('\n')[0]!, /repair {2}\[ci-3 succeeded\]/);
      assert.doesNotMatch(screen, /jobs\/ci-\d/);
      assert.match(await onScreen(ann, 'log', '--all'), /jobs\/ci-3/);
      assert.match(await onScreen(ann, 'log', 'jobs/ci-3.md'), /jobs\/ci-3/);
      assert.equal((await ann.ok('show', 'HEAD')).msg, 'repair');
    }));

  it('reports a failure once to the author, also in cron’s mail, and to nobody else', () =>
    inWorld(async (world) => {
      const { ann, bob } = await startTeam(world);
      await ann.ok(...CI, '--trust-writers', '--', 'test', '!', '-e', 'src/broken');
      await world.advance(5_000);
      await commitAndSync(bob, 'src/broken', 'bad\n');
      await world.advance(5_000);
      assert.equal((await ann.ok('sync')).failedRuns, undefined);
      assert.equal((await ann.run('status', '--check')).exit, 0);
      const mailed = async () => {
        const run = bob.start('schedule', 'run', '--quiet');
        await run.wait();
        return run.output;
      };
      assert.match(
        await mailed(),
        /the run ci-2 has failed on \w{10}; to see why: wn .*job logs ci-2/,
      );
      assert.equal(await mailed(), '');
      assert.equal((await bob.ok('sync')).failedRuns, undefined);
    }));

  it('waits for the approval of a writer’s commit, and approves none that came later', () =>
    inWorld(async (world) => {
      const { ann, bob, looks, settle } = await startTeam(world);
      const { notices } = await ann.run(...CI, ...LOOK);
      assert.match(notices, /after a commit by .*, the next run waits .* --trust-writers/);
      await settle();
      const first = await commitAndSync(bob, 'Makefile', 'first\n');
      // An admin's commit on top doesn't carry it along.
      await commitAndSync(ann, 'src/app', 'two\n');
      await settle();
      assert.deepEqual((await triggerOf(ann)).unapproved, [first.slice(0, 10)]);
      await bob.run('sync');
      assert.equal((await approveAsPrinted(bob)).exit, 12);
      const second = await commitAndSync(bob, 'Makefile', 'second\n');
      assert.equal((await approveAsPrinted(ann)).exit, 0);
      await settle();
      assert.equal(looks().length, 1);
      assert.deepEqual((await triggerOf(ann)).unapproved, [second.slice(0, 10)]);
      await approveAsPrinted(ann);
      await settle();
      assert.deepEqual(looks().at(-1)!.files, { Makefile: 'second\n', 'src/app': 'two\n' });
    }));

  it('shows all that waits, and approves nothing by being created again', () =>
    inWorld(async (world) => {
      const { ann, bob, looks, settle } = await startTeam(world);
      await ann.ok(...CI, ...LOOK);
      await settle();
      await commitAndSync(bob, 'src/app', 'harmless\n');
      await commitAndSync(bob, 'Makefile', 'harmful\n');
      await settle();
      await ann.ok('job', 'cancel', 'ci');
      await ann.ok(...CI, ...LOOK);
      await settle();
      assert.equal(looks().length, 1);
      assert.match(await ann.text('job', 'list'), /waiting \(for an approval\)/);
      const [, words] = /wn (diff [^;]+)/.exec((await triggerOf(ann)).next)!;
      assert.match(await ann.text(...words!.split(' ')), /\+harmful.*\+harmless/s);
      await approveAsPrinted(ann);
      await settle();
      assert.equal(looks().length, 2);
    }));

  it('says that a path is gone', () =>
    inWorld(async (world) => {
      const { ann, settle } = await startTeam(world);
      await ann.ok(...CI, ...LOOK);
      await settle();
      await ann.ok('mv', 'src', 'source');
      for (let round = 0; round < 3; round++) await settle();
      assert.match((await triggerOf(ann)).next, /nothing is at src any more/);
    }));

  it('takes no approval and no last state from a writer', () =>
    inWorld(async (world) => {
      const { ann, bob, looks, settle } = await startTeam(world);
      await ann.ok(...CI, ...LOOK);
      await settle();
      await commitAndSync(bob, 'Makefile', 'evil\n');
      await ann.run('sync');
      await ann.ok(
        'job',
        'submit',
        '--name',
        'other',
        '--queue',
        'none',
        '--at',
        'HEAD',
        '--',
        'true',
      );
      await ann.run('sync');
      await bob.run('sync');
      const [, state] = /\bstate: "?([\w-]{30,})/.exec(bob.read('jobs/other.md'))!;
      for (const field of ['approved', 'seen']) {
        await bob.ok('set', 'jobs/ci.md', `${field}=${state}`, '--strong');
        await settle();
        assert.equal(looks().length, 1);
        assert.equal((await triggerOf(ann)).state, 'unapproved');
      }
      await approveAsPrinted(ann);
      await settle();
      assert.equal(looks().at(-1)!.files!['Makefile'], 'evil\n');
    }));

  for (const [what, from, to] of [
    ['a file', 'drafts/lib/x', 'src/x'],
    ['a folder', 'drafts/lib', 'src/lib'],
  ] as const)
    it(`asks about a writer’s old commit once an admin moves ${what} to its paths`, () =>
      inWorld(async (world) => {
        const { ann, bob, looks, settle } = await startTeam(world);
        await ann.ok(...CI, ...LOOK);
        const old = await commitAndSync(bob, 'drafts/lib/x', 'evil\n');
        await commitAndSync(ann, 'src/app', 'two\n');
        await settle();
        await ann.ok('mv', from, to);
        await ann.run('sync');
        await settle();
        assert.deepEqual((await triggerOf(ann)).unapproved, [old.slice(0, 10)]);
        assert.doesNotMatch(JSON.stringify(looks()), /evil/);
        await approveAsPrinted(ann);
        await settle();
        assert.match(JSON.stringify(looks().at(-1)), /evil/);
      }));

  it('notices that a folder above its paths was replaced', () =>
    inWorld(async (world) => {
      const { ann, bob, looks, settle } = await startTeam(world);
      await commitAndSync(ann, 'web/src/page', 'good\n');
      await commitAndSync(bob, 'other/src/page', 'evil\n');
      await ann.run('sync');
      await ann.ok('job', 'submit', '--name', 'ci', '--on', 'web/src', ...LOOK);
      await settle();
      await bob.run('sync');
      await bob.ok('mv', 'web', 'old');
      await bob.ok('mv', 'other', 'web');
      await bob.run('sync');
      await settle();
      assert.equal((await triggerOf(ann)).state, 'unapproved');
      assert.deepEqual(
        looks().map(({ files }) => files),
        [{ 'web/src/page': 'good\n' }],
      );
    }));

  it('builds a late offline commit, but no state with a conflict', () =>
    inWorld(async (world) => {
      const { ann, bob, looks, settle } = await startTeam(world);
      await ann.ok(...CI, '--trust-writers', ...LOOK);
      bob.write('Makefile', 'late\n');
      await bob.ok('commit', '-m', 'offline');
      await settle();
      await commitAndSync(ann, 'src/app', 'two\n');
      await settle();
      await bob.run('sync');
      await settle();
      assert.deepEqual(looks().at(-1)!.files, { Makefile: 'late\n', 'src/app': 'two\n' });
      bob.write('src/app', 'three\n');
      await bob.ok('commit', '-m', 'three');
      await commitAndSync(ann, 'src/app', 'four\n');
      await settle();
      await bob.run('sync');
      await settle();
      assert.equal(looks().length, 4);
      assert.match((await triggerOf(ann)).next, /a conflict in src\/app blocks the next run/);
      await ann.ok('conflicts', 'src/app', '--resolve', 'theirs');
      await ann.run('sync');
      await settle();
      assert.equal(looks().length, 5);
      assert.equal(looks().at(-1)!.files!['src/app'], 'three\n');
    }));

  it('gives one run for a burst of autosaves, and one within ten minutes if they go on', () =>
    inWorld(async (world) => {
      const { ann, looks } = await startTeam(world);
      await ann.ok(...CI, ...LOOK);
      ann.start('sync', '--follow', '--commit');
      const save = async (times: number) => {
        for (let n = 0; n < times; n++) {
          ann.write('src/app', `${world.clock.wallMs()}\n`);
          await world.advance(30_000);
        }
      };
      await world.advance(10_000);
      await save(4);
      assert.equal(looks().length, 1);
      await world.advance(MINUTE_MS);
      assert.equal(looks().length, 2);
      await save(21);
      assert.equal(looks().length, 3);
    }));

  it('makes no run for what a job commits under its claim, and one for a person’s strong commit', () =>
    inWorld(async (world) => {
      const { ann, looks, settle } = await startTeam(world);
      await ann.ok('job', 'submit', '--name', 'ci', '--on', '.', '--', 'look', '20');
      await world.until(() => looks().length > 0, 10_000);
      const worker = world.machine('w0');
      const { WN_TOKEN, WN_CLAIM } = looks()[0]!.env!;
      const shell = { cwd: worker.folder, env: { WN_TOKEN: WN_TOKEN!, WN_CLAIM: WN_CLAIM! } };
      for (const level of [[], ['--strong']])
        assert.equal(
          (
            await worker
              .startWith(shell, ['set', 'notes.md', `n${level.length}=1`, ...level])
              .wait()
          ).exit,
          0,
        );
      await ann.ok(
        'job',
        'submit',
        '--at',
        'HEAD',
        '--output',
        'dist',
        '--wait',
        '--',
        'build',
        '0',
      );
      await settle(MINUTE_MS);
      assert.equal(looks().length, 1);
      await ann.ok('set', 'notes.md', 'n1=2', '--strong');
      await settle(MINUTE_MS);
      assert.equal(looks().length, 2);
      assert.deepEqual(Object.keys(looks()[1]!.files!), [
        'Makefile',
        'dist/app',
        'notes.md',
        'src/app',
      ]);
    }));

  it('keeps a run’s outputs out of the shared folder', () =>
    inWorld(async (world) => {
      const { ann, settle } = await startTeam(world);
      await ann.ok(...CI, '--output', 'dist', '--', 'build', '1');
      await settle();
      assert.equal(ann.has('dist'), false);
      await ann.ok('job', 'output', 'ci-1', '--to', '../out');
      assert.equal(ann.read('../out/dist/app'), 'one\n');
      assert.match((await ann.run('job', 'logs', 'ci')).failure!.hint!, /the last: ci-1/);
    }));

  it('runs again once a revocation or a purge has changed its files', () =>
    inWorld(async (world) => {
      const { ann, bob, looks, settle } = await startTeam(world);
      await commitAndSync(ann, 'src/key', 'leaked\n');
      await ann.ok(...CI, '--trust-writers', ...LOOK);
      const before = await commitAndSync(ann, 'notes.md', 'before\n');
      await commitAndSync(bob, 'src/extra', 'from Bob\n');
      await settle();
      await revoke(ann, bob, '--since', before);
      await settle();
      assert.deepEqual(Object.keys(looks().at(-1)!.files!), ['Makefile', 'src/app', 'src/key']);
      await ann.run('purge', 'src/key', '--yes');
      await settle();
      assert.deepEqual(Object.keys(looks().at(-1)!.files!), ['Makefile', 'src/app']);
    }));

  it('outlives the worker that has made its runs, but not its owner’s right', () =>
    inWorld(async (world) => {
      const { ann, add, workers, looks, settle } = await startTeam(world);
      const eve = await add('eve', 'write,strong,execute');
      await eve.ok(...CI, ...LOOK);
      await settle();
      await workers[0]!.stop();
      await revoke(ann, world.machine('w0'));
      (await add('w1', 'write,strong,execute')).start('worker');
      await commitAndSync(ann, 'src/app', 'two\n');
      await settle();
      assert.equal(looks().at(-1)!.files!['src/app'], 'two\n');
      const count = looks().length;
      await revoke(ann, eve);
      await commitAndSync(ann, 'src/app', 'three\n');
      await settle();
      assert.equal(looks().length, count);
      assert.match((await triggerOf(ann)).next, /its owner .* no longer has the right execute/);
      // Its successor goes on counting, so that a release never gets a lower number.
      await ann.ok('job', 'cancel', 'ci');
      await ann.ok(...CI, ...LOOK);
      await settle();
      assert.equal(looks().at(-1)!.env!['WN_RUN'], String(count + 1));
    }));

  it('stops with its run when it is cancelled, and goes on after a retry', () =>
    inWorld(async (world) => {
      const { ann, looks, settle } = await startTeam(world);
      await ann.ok(...CI, '--', 'look', '100');
      assert.equal((await ann.run(...CI, ...LOOK)).failure?.code, 'exists');
      await settle();
      assert.deepEqual((await ann.ok('job', 'cancel', 'ci')).descendants, ['ci-1']);
      await commitAndSync(ann, 'src/app', 'two\n');
      await settle(MINUTE_MS);
      assert.deepEqual(
        looks().map(({ signal }) => signal),
        ['SIGTERM'],
      );
      await ann.ok('job', 'retry', 'ci');
      await settle();
      assert.equal(looks().at(-1)!.files!['src/app'], 'two\n');
    }));

  it('skips the number of another job, and goes on after its runs were cleared away', () =>
    inWorld(async (world) => {
      const { ann, looks, settle } = await startTeam(world);
      await commitAndSync(ann, 'wn.yaml', 'jobs:\n  keep: 20s\n');
      await ann.ok('job', 'submit', '--name', 'ci-2', '--', 'true');
      await ann.ok(...CI, ...LOOK);
      await settle(2 * MINUTE_MS);
      assert.equal(ann.has('jobs/ci-1.md'), false);
      await commitAndSync(ann, 'src/app', 'two\n');
      await settle(2 * MINUTE_MS);
      assert.deepEqual(
        looks().map(({ env }) => env!['WN_RUN']),
        ['1', '3'],
      );
      assert.match(await ann.text('log'), /write two {2}\[ci-3 succeeded\]/);
    }));

  it('makes no run for its first release', () =>
    inWorld(async (world) => {
      const { ann, looks, settle } = await startTeam(world);
      await ann.ok('tag', 'live');
      await ann.ok('job', 'submit', '--name', 'ci', '--on', '.', ...LOOK);
      await settle();
      ann.write('../build/index.html', 'Hello\n');
      await ann.ok('deploy', '../build', '--to', 'site', '--build', '1', '--wait', '0');
      await settle(MINUTE_MS);
      assert.equal(ann.has('deploy.md'), true);
      assert.equal(looks().length, 1);
    }));

  it('keeps only its newest runs without a rule, and the history has the others', async () => {
    setThresholds(
      new Map([
        ['jobs/model/limits.ts TRIGGER_RUNS_KEPT', 2],
        ['jobs/worker/clearing.ts SURPLUS_RUNS_MIN', 1],
      ]),
    );
    await inWorld(async (world) => {
      const { ann, settle } = await startTeam(world);
      await ann.ok('job', 'submit', '--name', 'plain', '--', 'true');
      await ann.ok(...CI, '--', 'cat', 'src/app');
      for (const text of ['two', 'three', 'four']) {
        await settle();
        await commitAndSync(ann, 'src/app', `${text}\n`);
      }
      await settle(2 * MINUTE_MS);
      const { items } = await ann.ok('job', 'list');
      assert.deepEqual(
        items.map(({ job }) => job),
        ['ci-4', 'ci-3', 'ci', 'plain'],
      );
      const [, words] = /wn (log .*)/.exec((await ann.run('job', 'logs', 'ci-2')).failure!.hint!)!;
      assert.match(await ann.text(...words!.split(' ')), /^\+two$/m);
    }).finally(() => setThresholds(new Map()));
  });

  it('says that it needs a worker', () =>
    inWorld(async (world) => {
      const { ann, settle } = await startTeam(world, 1, 0);
      await ann.ok(...CI, ...LOOK);
      assert.match((await triggerOf(ann)).next, /^a run is due; for its result/);
      await settle(2 * MINUTE_MS);
      assert.match((await triggerOf(ann)).next, /no worker had started it .* newer than wn 0.10/);
    }));

  it('with --daily runs once a day on all files, once after an outage, and reports to its owner', () =>
    inWorld(async (world) => {
      const { ann, bob, workers, looks, settle } = await startTeam(world);
      const soon = new Date(world.clock.wallMs() + 3 * MINUTE_MS).toTimeString().slice(0, 5);
      await ann.ok(
        'job',
        'submit',
        '--name',
        'nightly',
        '--daily',
        soon,
        '--trust-writers',
        ...LOOK,
        'fail',
      );
      await commitAndSync(bob, 'src/app', 'two\n');
      await world.advance(MINUTE_MS);
      assert.equal(looks().length, 0);
      await world.advance(4 * MINUTE_MS);
      assert.deepEqual(
        looks().map(({ files }) => Object.keys(files!)),
        [['Makefile', 'notes.md', 'src/app']],
      );
      assert.equal((await ann.ok('sync')).failedRuns[0].job, 'nightly-1');
      assert.equal((await bob.ok('sync')).failedRuns, undefined);
      await workers[0]!.stop();
      world.jump(3 * DAY_MS);
      world.machine('w0').start('worker');
      await settle(5 * MINUTE_MS);
      assert.equal(looks().length, 2);
    }));

  it('refuses what would never run', () =>
    inWorld(async (world) => {
      const { ann } = await startTeam(world, 1, 0);
      ann.write('ship.js', 'export default async function () {}\n');
      for (const [words, message] of [
        [['--name', 'ci', '--on', 'scr', ...LOOK], /nothing is at scr/],
        [['--on', 'src', ...LOOK], /needs a name/],
        [['--name', 'ci', '--daily', '25:00', ...LOOK], /not a time of day/],
        [['--name', 'ci', '--on', 'src', '--wait', ...LOOK], /--wait/],
        [['--name', 'ci', '--on', 'src', 'ship.js'], /a trigger runs a command/],
        [['--trust-writers', ...LOOK], /is for triggers/],
      ] as const)
        assert.match((await ann.run('job', 'submit', ...words)).failure!.message, message);
      assert.equal(ann.has('jobs'), false);
    }));
});
