/**
 * Two workers build and test random states, and are killed now and then. `dist` always has one state's
 * build, and each test reads the build that it has waited for.
 */
import assert from 'node:assert/strict';
import { Seeded } from '../sim/random.js';
import { rounds, SEED } from '../support/seed.js';
import { startSimFleet, WORKER } from './fleet.js';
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
            await submit(`test${step}`, '--at', 'HEAD', '--after', name, '--', 'cat', ...DIST);
          }
          await world.advance(random.pick([0, 0, 500, 1_000, 2_000]));
          await assertUnmixed();
        }
        await world.advance(60_000);
        await assertUnmixed();

        const kept: number[] = [];
        for (const [name, state] of builds) {
          const job = await ann.ok('job', 'show', name);
          if (job.state === 'failed') assert.match(job.reason, /build\d+ has built a later state/);
          if (job.state !== 'succeeded') continue;
          kept.push(state);
          const test = await ann.ok('job', 'show', name.replace('build', 'test'));
          if (test.state === 'quarantined') continue;
          assert.equal(ann.read(test.outputs.at(-1).path), states[state], name);
        }
        assert.equal(dist(), states[Math.max(...kept)]);
        assert.equal(Math.max(...kept), Math.max(...builds.values()));
      }));
});
