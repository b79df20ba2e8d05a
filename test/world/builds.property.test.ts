/**
 * Two workers build and test random states, and are killed now and then. `dist` always has one state's
 * build, and no build fails, and each test reads the build that it has waited for.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Seeded } from '../sim/random.js';
import { rounds, SEED } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';
import { startSimFleet, WORKER } from './fleet.js';
import { filesOn } from './folders/devices.js';
import { inWorld } from './load.js';

const STEPS = 14;
const NAMES = ['a', 'b'];
const DIST = NAMES.map((name) => `dist/${name}`);

describe('builds of random states', () => {
  for (let round = 0; round < rounds(20, 2); round++)
    it(`never mix, round ${round}`, () =>
      inWorld(async (world) => {
        const random = new Seeded(SEED + round);
        const { ann, workers, submit } = await startSimFleet(world, 1, 2, {});
        /** What each tag's build has. Few values, so that states share the versions of some files. */
        const states: string[] = [];
        const builds = new Map<string, number>();
        const commitState = async (): Promise<void> => {
          const texts = NAMES.map((name) => `${name}${random.pick([1, 2, 3])}\n`);
          NAMES.forEach((name, at) => ann.write(`src/${name}`, texts[at]!));
          ann.write('serial', `${states.length}\n`);
          await ann.ok('commit');
          await ann.ok('tag', `s${states.length}`);
          states.push(texts.join(''));
        };
        const dist = (): string =>
          DIST.map((path) => (ann.has(path) ? ann.read(path) : '')).join('');
        const assertUnmixed = async (): Promise<void> => {
          await ann.run('sync');
          const built = [...builds.values()].map((state) => states[state]);
          assert.ok(dist() === '' || built.includes(dist()), `dist has ${dist()}`);
          assert.deepEqual((await ann.ok('conflicts', '.')).items, []);
        };

        await commitState();
        for (let step = 0; step < STEPS; step++) {
          const action = random.pick(['edit', 'edit', 'build', 'build', 'build', 'kill']);
          if (action === 'edit') await commitState();
          else if (action === 'kill') {
            const at = random.pick([0, 1]);
            await workers[at]!.kill();
            workers[at] = world.machine(`w${at}`).start(...WORKER);
          } else {
            const state = Math.max(0, states.length - random.pick([1, 1, 2]));
            const [name, at] = [`build${step}`, ['--at', `s${state}`]];
            builds.set(name, state);
            await submit(
              name,
              ...at,
              '--output',
              'dist',
              '--',
              'build',
              random.pick(['0', '1', '1', '3']),
            );
            await submit(`test${step}`, '--at', '@', '--after', name, '--', 'cat', ...DIST);
          }
          await world.advance(random.pick([0, 0, 500, 1_000, 2_000]));
          await assertUnmixed();
        }
        await world.advance(60_000);
        await assertUnmixed();

        const kept: number[] = [];
        for (const [name, state] of builds) {
          const job = await ann.ok('job', 'show', name);
          if (job.state === 'quarantined') continue;
          assert.equal(job.state, 'succeeded', job.reason);
          kept.push(state);
          const test = await ann.ok('job', 'show', name.replace('build', 'test'));
          if (test.state === 'quarantined') continue;
          assert.equal(ann.read(test.outputs.at(-1).path), states[state], name);
        }
        assert.equal(dist(), states[Math.max(...kept)]);
        assert.equal(Math.max(...kept), Math.max(...builds.values()));
      }));
});

type Files = Record<string, string>;

const below = (files: Files, folder: string): Files =>
  Object.fromEntries(Object.entries(files).filter(([path]) => path.startsWith(`${folder}/`)));
const builtFrom = (files: Files, folder: string): Files =>
  Object.fromEntries(
    Object.entries(below(files, folder)).map(([path, text]) => [path.replace('src', 'dist'), text]),
  );

describe('the output of each job in overlapping pipelines', () => {
  const seen = new Set<string>();
  varyThresholds();

  for (let round = 0; round < rounds(20, 3); round++)
    it(`is what its command has left, round ${round}`, () =>
      inWorld(async (world) => {
        const random = new Seeded(SEED + round);
        const { ann, submit } = await startSimFleet(world, 1, 2, {});
        const SIDES = ['linux', 'mac'];
        for (const side of SIDES) ann.write(`src/${side}/app`, 'start\n');
        ann.write('dist/CNAME', 'example.org\n');
        /** By the job's name, what its command leaves. */
        const wanted = new Map<string, Files>();
        let lastSources: Files = {};
        for (let step = 0; step < 8; step++) {
          await ann.run('sync');
          const source = `src/${random.pick(SIDES)}/${random.pick(['a', 'b', 'deep/c'])}`;
          if (ann.has(source)) ann.remove(source);
          else ann.write(source, `${random.pick([1, 2])}\n`);
          ann.write('serial', `${step}\n`);
          await ann.ok('commit');
          await ann.ok('tag', `s${step}`, '@');
          const files = filesOn(ann);
          const kind =
            step === 7
              ? 'clean'
              : random.pick(['clean', 'dirty', 'matrix', 'dirty matrix', 'fail']);
          const isClean = !kind.startsWith('dirty');
          const names = (kind.endsWith('matrix') ? SIDES : ['']).map((side) => [
            `build${step}${side}`,
            side,
          ]);
          const inTest = {};
          for (const [name, side] of names) {
            const words = [
              ...(isClean ? ['clean'] : []),
              ...(kind === 'fail' ? ['fail'] : []),
              `only=${side}`,
            ];
            const seconds = random.pick(['0', '1', '3']);
            await submit(
              name,
              '--at',
              `s${step}`,
              '--output',
              'dist',
              '--',
              'build',
              seconds,
              ...words,
            );
            const built = builtFrom(files, side === '' ? 'src' : `src/${side}`);
            wanted.set(name, { ...(isClean ? {} : below(files, 'dist')), ...built });
            Object.assign(inTest, built);
          }
          const after = names.flatMap(([name]) => ['--after', name]);
          const paths = Object.keys(inTest).sort();
          if (kind !== 'fail')
            await submit(`test${step}`, '--at', 'HEAD', ...after, '--', 'cat', 'serial', ...paths);
          wanted.set(`test${step}`, {
            printed: [`${step}\n`, ...paths.map((path) => inTest[path])].join(''),
          });
          seen.add(kind);
          lastSources = files;
          await world.advance(random.pick([0, 1_000, 6_000]));
        }
        await world.advance(60_000);
        await ann.run('sync');
        for (const { job: name, state } of (await ann.ok('job', 'list', '--limit', '0')).items) {
          if (name.startsWith('test'))
            assert.equal(await ann.text('job', 'logs', name), wanted.get(name)!.printed, name);
          if (!name.startsWith('build')) continue;
          const folder = join(world.root, `out-${name}`);
          if (state === 'failed') {
            const { reason } = await ann.ok('job', 'show', name);
            assert.match(reason, /the command failed/, name);
            assert.equal((await ann.run('job', 'output', name, '--to', folder)).exit, 1);
          }
          await ann.ok(
            'job',
            'output',
            name,
            '--to',
            folder,
            ...(state === 'failed' ? ['--failed'] : []),
          );
          assert.deepEqual(filesOn({ folder }), wanted.get(name), name);
          seen.add(state);
          if (/didn’t commit/.test(await ann.text('job', 'logs', name))) seen.add('in a record');
        }
        assert.deepEqual(below(filesOn(ann), 'dist'), {
          ...builtFrom(lastSources, 'src'),
          'dist/CNAME': 'example.org\n',
        });
      }));

  it('and meets each kind of job', () => {
    const kinds = [
      'clean',
      'dirty',
      'matrix',
      'dirty matrix',
      'fail',
      'failed',
      'succeeded',
      'in a record',
    ];
    assert.deepEqual(
      kinds.filter((kind) => !seen.has(kind)),
      [],
    );
  });
});
