/** No job waits for ever: neither for a failed job, nor for a submitter that has gone. */
import assert from 'node:assert/strict';
import { inWorld } from './load.js';
import { BUCKET, commitAndSync, startTeam } from './triggerTeam.js';
import type { SimMachine } from './world.js';

async function statesOn(machine: SimMachine) {
  const { items } = await machine.ok('job', 'list');
  return Object.fromEntries(items.map(({ job, state }) => [job, state]));
}

describe('a job whose --after has failed', () => {
  for (const decider of [1, BUCKET])
    it(`is cancelled in any queue, and comes back with the retry, with ${decider === 1 ? 'an anchor' : 'a bucket'}`, () =>
      inWorld(async (world) => {
        const { ann, settle } = await startTeam(world, decider);
        await commitAndSync(ann, 'broken', 'yes\n');
        const submit = (name: string, ...words: string[]) =>
          ann.ok('job', 'submit', '--name', name, ...words);
        await submit('build', '--', 'test', '!', '-e', 'broken');
        await submit('lint', '--', 'false');
        await submit('test', '--after', 'build', '--', 'true');
        await submit('ship', '--after', 'test', '--queue', 'nobody', '--', 'true');
        await submit('both', '--after', 'build', '--after', 'lint', '--', 'true');
        await submit('unwanted', '--after', 'build', '--', 'true');
        await ann.run('sync');
        await settle();
        const cancelled = {
          test: 'cancelled',
          ship: 'cancelled',
          both: 'cancelled',
          unwanted: 'cancelled',
        };
        assert.deepEqual(await statesOn(ann), { build: 'failed', lint: 'failed', ...cancelled });
        assert.equal((await ann.ok('job', 'show', 'test')).reason, 'build has failed');
        assert.equal((await ann.ok('job', 'show', 'ship')).reason, 'test was cancelled');

        await ann.ok('job', 'cancel', 'unwanted');
        ann.remove('broken');
        await ann.ok('sync', '-m', 'repair');
        assert.deepEqual((await ann.ok('job', 'retry', 'build')).followers, ['test', 'ship']);
        await settle();
        assert.deepEqual(await statesOn(ann), {
          ...{ ...cancelled, build: 'succeeded', lint: 'failed' },
          ...{ test: 'succeeded', ship: 'queued' },
        });
        assert.equal((await ann.ok('job', 'show', 'test')).reason, undefined);
      }));

  it('comes back although the copy that retries has never seen it', () =>
    inWorld(async (world) => {
      const { ann, add, settle } = await startTeam(world);
      const eve = await add('eve', 'write,strong,execute');
      await ann.run('job', 'submit', '--name', 'build', '--wait', '--', 'false');
      await eve.run('sync');
      const { failure } = await eve.run(
        'job',
        'submit',
        '--name',
        'test',
        '--after',
        'build',
        '--wait',
        '--',
        'true',
      );
      assert.equal(failure?.message, 'test: cancelled, build has failed');
      assert.deepEqual((await ann.ok('job', 'retry', 'build')).followers, ['test']);
      await settle();
      assert.equal((await statesOn(ann))['test'], 'cancelled');
    }));
});

describe('a signal to wn job submit --wait', () => {
  const WAIT = ['job', 'submit', '--wait'];

  it('cancels the job if there is no terminal, unless it has a key', () =>
    inWorld(async (world) => {
      const { ann, looks, settle } = await startTeam(world);
      const messages: string[] = [];
      for (const [at, words] of [
        ['--name', 'plain'],
        ['--key', 'keyed'],
      ].entries()) {
        const waiting = ann.start(...WAIT, ...words, '--', 'look', '1000');
        await world.until(() => looks().length > at, 10_000);
        messages.push((await waiting.stop()).failure?.hint ?? '');
      }
      await settle();
      assert.deepEqual(await statesOn(ann), { plain: 'cancelled', keyed: 'running' });
      assert.equal(messages[0], 'plain was cancelled');
    }));
});
