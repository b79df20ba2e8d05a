/** A job's build at anchors that have no room for it. */
import assert from 'node:assert/strict';
import { noise } from '../../support/noise.js';
import { inWorld } from '../load.js';
import { BOTH, filesOfBuild, hasMadeCopy, saidBy, startJobs } from './jobsAtAnchors.js';

/** Takes 2 MB, compressed. */
const LARGE = noise(2_000_000, 1).toString('hex');

async function startWithQuota(world, full: readonly string[]) {
  const jobs = await startJobs(world);
  await jobs.release(1, ...BOTH);
  const setQuota = async (quota: string): Promise<void> => {
    for (const name of full) {
      const host = world.machine(name);
      await jobs.anchors.get(name)!.stop();
      const settings = host.has('root/anchor.json')
        ? JSON.parse(host.read('root/anchor.json'))
        : {};
      host.write('root/anchor.json', JSON.stringify({ ...settings, quota }));
      jobs.anchors.set(name, await host.serveAnchor());
    }
    await world.advance(20_000);
  };
  const release = (content: string) =>
    jobs.run({ ...filesOfBuild(2), 'large.txt': content }, ...jobs.wordsOf(2), ...BOTH);
  await setQuota('2MB');
  return { ...jobs, setQuota, release };
}

describe('a build that is over the quota', () => {
  it('of all anchors is refused before its commit, and passes once it fits', () =>
    inWorld(async (world) => {
      const { desk, release, setQuota, served } = await startWithQuota(world, ['a1', 'a2', 'a3']);
      const refused = await release(LARGE);
      assert.equal(refused.answer!.failure!.code, 'disk_full');
      assert.match(saidBy(refused), /quota is 2\.0 MB\nhint: nothing was changed; .*raise/);
      await desk.ok('sync');
      assert.doesNotMatch(await desk.text('log'), /build 2/);
      await setQuota('20MB');
      assert.equal((await release(LARGE)).answer!.exit, 0);
      assert(served('live')['site/large.txt'] === LARGE);
    }));

  it('of the servers’ anchor reaches them from the others', () =>
    inWorld(async (world) => {
      const { release, served } = await startWithQuota(world, ['a1']);
      const job = await release(LARGE);
      assert.deepEqual([job.answer!.exit, hasMadeCopy(job)], [0, false], saidBy(job));
      assert(served('live')['site/large.txt'] === LARGE);
    }));

  it('of a majority moves no tag, and leaves the workspace again', () =>
    inWorld(async (world) => {
      const { desk, release } = await startWithQuota(world, ['a2', 'a3']);
      const job = await release(LARGE);
      assert.equal(job.answer!.failure!.code, 'disk_full', saidBy(job));
      assert.doesNotMatch(saidBy(job), /moved|nothing was changed/);
      await desk.run('sync');
      assert.deepEqual([desk.has('site/large.txt'), desk.read('site/index.html')], [false, '1\n']);
    }));

  it('only before compression passes', () =>
    inWorld(async (world) => {
      const { release } = await startWithQuota(world, ['a1', 'a2', 'a3']);
      const rows = Array.from(
        { length: 60_000 },
        (_, at) => `${at % 1_000},a row of an export, like all others\n`,
      );
      const job = await release(rows.join(''));
      assert.equal(job.answer!.exit, 0, saidBy(job));
    }));
});
