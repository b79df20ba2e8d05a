/** Releases that anchors plan: the same as in a copy, also if the anchor dies or the job is cancelled. */
import assert from 'node:assert/strict';
import { UNKNOWN_CALL_TEXT } from '../../../src/app/runnerHost/calls.js';
import { WnError } from '../../../src/core/errors.js';
import { Seeded } from '../../sim/random.js';
import { ALL_ROUNDS, rounds, SEED } from '../../support/seed.js';
import { filesOn } from '../folders/devices.js';
import { inWorld } from '../load.js';
import type { SimCommand, SimWorld } from '../world.js';
import { BOTH, filesOfBuild, hasMadeCopy, saidBy, startJobs, TAGS } from './jobsAtAnchors.js';

const FOLDERS = ['site', 'site/blog', 'www/docs'];
/** In each group, a later job needs the earlier ones. */
const GROUPS = [
  ['canary', 'other', 'promotion'],
  ['both', 'other', 'undo of an earlier build'],
  ['both', 'undo'],
  ['failure'],
  ['late'],
];

/** Returns all that users can see of each job. Anchors that know no plans make the job take a copy. */
async function playJobs(world: SimWorld, random: Seeded, inCopy: boolean, planned: Set<string>) {
  const jobs = await startJobs(world);
  const { desk, wire } = jobs;
  const unknown = new WnError('invalid', UNKNOWN_CALL_TEXT);
  if (inCopy) wire.change = (call, answer) => (call === 'planTurn' ? unknown : answer);
  const seen: unknown[] = [];
  const built: { name: string; folder: string }[] = [];
  const kinds = [...FOLDERS.map(() => 'other'), ...random.shuffle(GROUPS).flat()];
  for (const [at, kind] of kinds.entries()) {
    const build = at + 1;
    if (random.int(0, 2) === 0) {
      desk.write(random.pick(['conf/auth.conf', `notes/${build}.md`]), `trial ${build}\n`);
      await desk.ok('sync', '-m', 'trial');
    }
    const others = FOLDERS.filter((each) => kind !== 'other' || each !== built.at(-1)?.folder);
    const folder = FOLDERS[at] ?? random.pick(others);
    const name = `${kind === 'late' ? 0 : build}`;
    const assets = random.int(0, 2) === 0 ? ['--keep-assets', 'js'] : [];
    const release = ['dist', '--to', folder, '--build', name, ...assets];
    const words = {
      canary: [...release, '--tag', 'canary'],
      promotion: ['--build', built.at(-2)?.name ?? ''],
      failure: [...release, ...BOTH, '--test', random.pick(['false', 'test $WN_TAG = canary'])],
      undo: ['--undo', built.at(-1)?.name ?? '', ...BOTH],
      'undo of an earlier build': ['--undo', built.at(-2)?.name ?? '', ...BOTH],
    }[kind] ?? [...release, ...BOTH];
    const job = await jobs.run(filesOfBuild(build), ...words);
    const { exit, result } = job.answer!;
    if (exit === 0 && words[0] === 'dist') built.push({ name, folder });
    assert(!inCopy || hasMadeCopy(job));
    if (!hasMadeCopy(job)) {
      planned.add(`${kind} ${exit}`);
      for (const text of ['which keeps its later', 'canary keeps', 'not released'])
        if (job.output.includes(text)) planned.add(text);
      if (assets.length > 0 && exit === 0 && words[0] === 'dist' && build > FOLDERS.length)
        planned.add('assets');
    }
    await desk.ok('sync');
    const tags = result?.tags.map(({ servers: _, ...tag }) => tag);
    const files = [...TAGS.map(jobs.served), filesOn(desk)];
    seen.push({ words, exit, said: saidBy(job), result: { ...result, tags }, files });
  }
  await desk.ok('fsck');
  assert.equal((await desk.ok('conflicts')).total, 0);
  return seen;
}

describe('three anchors plan the same releases as a copy', function () {
  this.timeout(600_000);
  const planned = new Set<string>();

  for (let seed = SEED; seed < SEED + rounds(24, 2); seed++) {
    it(`with seed ${seed}`, async () => {
      const play = (inCopy: boolean) =>
        inWorld((world) => playJobs(world, new Seeded(seed), inCopy, planned), { seed });
      assert.deepEqual(await play(false), await play(true));
    });
  }

  it('and need no copy for any kind of job', () => {
    const wanted = ['both 0', 'canary 0', 'promotion 0', 'failure 3', 'undo 0', 'late 14'];
    const more = ['assets', 'which keeps its later', 'canary keeps', 'not released'];
    assert.deepEqual(
      [...wanted, ...more].filter((each) => !planned.has(each)),
      [],
    );
  });
});

type Jobs = Awaited<ReturnType<typeof startJobs>>;

/** A job makes about 60 calls. A quick run takes the first and the last one of each kind. */
function stepsAmong(calls: readonly string[]): readonly number[] {
  const isEdge = (call: string, at: number) =>
    at === calls.indexOf(call) || at === calls.lastIndexOf(call);
  return calls.flatMap((call, at) => (ALL_ROUNDS || isEdge(call, at) ? at + 1 : []));
}

/** Runs a job for each of its calls, and lets `strike` happen soon after that call is sent. */
async function atEachCall(
  world: SimWorld,
  jobs: Jobs,
  start: () => Promise<SimCommand> | SimCommand,
  strike: (job: SimCommand, anchor: string) => Promise<unknown> | void,
  judge: (job: SimCommand) => Promise<void>,
): Promise<void> {
  const random = new Seeded(SEED);
  const first = await start();
  jobs.wire.calls = [];
  await first.wait();
  await judge(first);
  assert(jobs.wire.calls.length > 10 && !hasMadeCopy(first));
  for (const step of stepsAmong(jobs.wire.calls)) {
    const job = await start();
    let [calls, victim, about] = [0, '', ''];
    jobs.wire.onCall = (call, anchor) => {
      if (++calls === step) [victim, about] = [anchor, `${call}, call ${step}`];
    };
    await world.until(() => victim !== '' || !job.isRunning);
    jobs.wire.onCall = null;
    // A job may need a call less than the first one.
    victim ||= 'a1';
    const { process } = jobs.anchors.get(victim)!.command;
    const [events, sinceMs] = [
      process.events + random.pick([0, 2, 8, 30]),
      world.clock.monotonicMs(),
    ];
    await world.until(() => process.events >= events || world.clock.monotonicMs() > sinceMs + 50);
    await strike(job, victim);
    await job.wait();
    await judge(job).catch((cause: unknown) => {
      throw new Error(`at ${about}: ${String(cause)}\n${saidBy(job)}`, { cause });
    });
  }
}

describe('a release that anchors plan', function () {
  this.timeout(900_000);
  const siteOf = (files: Record<string, string>) =>
    Object.fromEntries(
      Object.entries(files).flatMap(([path, text]) =>
        path.startsWith('site/') ? [[path.slice('site/'.length), text]] : [],
      ),
    );
  const assertBuild = async (jobs: Jobs, build: number, assets = {}): Promise<void> => {
    await jobs.desk.ok('sync');
    assert.deepEqual(siteOf(filesOn(jobs.desk)), filesOfBuild(build));
    for (const tag of TAGS)
      assert.deepEqual(siteOf(jobs.served(tag)), { ...filesOfBuild(build), ...assets });
  };

  for (const kind of ['release', 'failure', 'promotion', 'undo']) {
    it(`goes on at another anchor, at each step of ${kind === 'undo' ? 'an' : 'a'} ${kind}`, () =>
      inWorld(async (world) => {
        const jobs = await startJobs(world);
        let [build, dead] = [1, ''];
        await jobs.release(build, ...BOTH);
        const start = async (): Promise<SimCommand> => {
          const words = [...jobs.wordsOf(++build), ...BOTH];
          if (kind === 'release')
            return jobs.start(filesOfBuild(build), ...words, '--keep-assets', 'js');
          if (kind === 'failure')
            return jobs.start(filesOfBuild(build), ...words, '--test', 'false');
          await jobs.release(build, ...(kind === 'undo' ? BOTH : ['--tag', 'canary']));
          const named = kind === 'undo' ? ['--undo', `${build}`, ...BOTH] : ['--build', `${build}`];
          return jobs.start({}, ...named);
        };
        const kill = (_: SimCommand, anchor: string) =>
          jobs.anchors.get((dead = anchor))!.command.kill();
        await atEachCall(world, jobs, start, kill, async (job) => {
          assert.deepEqual(
            [job.answer!.exit, hasMadeCopy(job)],
            [kind === 'failure' ? 3 : 0, false],
          );
          if (dead !== '') jobs.anchors.set(dead, await world.machine(dead).serveAnchor());
          const kept = kind === 'release' ? { [`js/${build - 1}.js`]: `run(${build - 1});\n` } : {};
          await assertBuild(jobs, kind === 'failure' || kind === 'undo' ? 1 : build, kept);
        });
        await jobs.desk.ok('fsck');
      }));
  }

  it('leaves the last good build everywhere, if the job is cancelled at any step', () =>
    inWorld(async (world) => {
      const jobs = await startJobs(world);
      let [build, good] = [1, 1];
      await jobs.release(build, ...BOTH);
      const start = () => jobs.start(filesOfBuild(++build), ...jobs.wordsOf(build), ...BOTH);
      const exits = new Set<number>();
      const cancel = (job: SimCommand): void => job.interrupt();
      await atEachCall(world, jobs, start, cancel, async (job) => {
        const { exit } = job.answer!;
        exits.add(exit);
        if (exit === 0) good = build;
        await world.advance(5_000);
        await assertBuild(jobs, good);
      });
      assert.deepEqual([...exits].sort(), [0, 130]);
    }));
});
