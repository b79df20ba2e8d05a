/** A job signs no state that an anchor has made up, so planning gives an anchor no right to release. */
import assert from 'node:assert/strict';
import { messageWithRecord, recordInMessage } from '../../../src/tree/follow/moveRecord.js';
import { hashOfListing } from '../../../src/tree/text/taggedFiles.js';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import { BOTH, filesOfBuild, hasMadeCopy, startJobs } from './jobsAtAnchors.js';
import { partsOfState } from '../../../src/repo/tags/parts.js';
import { keyOfPath } from '../../../src/repo/past/api.js';
import { join } from 'node:path';

type Lie = (plan: Json) => Json;

const OTHER = { type: 'file', hash: 'ab'.repeat(32), isExecutable: false, isPrivate: false };

const withMoves = (plan: Json, change: (move: Json) => Json): Json => ({
  ...plan,
  moves: plan.moves.map((move) => ({ ...move, ...change(move) })),
});

const withRecord =
  (change: object): Lie =>
  (plan) =>
    withMoves(plan, ({ message }) => ({
      message: messageWithRecord('title', { ...recordInMessage(message)!, ...change }),
    }));

/** Changes the new state's listing, and gives the state the id that fits it. */
const withFiles =
  (change: (files: Map<string, Json>) => unknown): Lie =>
  (plan) => {
    const { listings } = plan.evidence;
    const files = new Map<string, Json>(
      listings.find((each) => hashOfListing(each) === plan.moves.at(-1).state.id),
    );
    change(files);
    const evidence = { ...plan.evidence, listings: [...listings, files] };
    return withMoves({ ...plan, evidence }, ({ state }) => ({
      state: { ...state, id: hashOfListing(files) },
    }));
  };

const withShown =
  (change: (move: Json) => Json): Lie =>
  (plan) => ({
    ...plan,
    evidence: {
      ...plan.evidence,
      moves: plan.evidence.moves.map((move) => ({ ...move, ...change(move) })),
    },
  });

/** Changes a byte of the signature, which ends a commit. */
const forged = (payload: Uint8Array): Uint8Array => payload.with(-10, payload.at(-10)! ^ 1);

const LIES_ABOUT_FILES: Record<string, Lie> = {
  'another content in the build': withFiles((files) => files.set('site/index.html', OTHER)),
  'a further file in the build': withFiles((files) => files.set('site/shell.php', OTHER)),
  'a missing file in the build': withFiles((files) => files.delete('site/private/.htaccess')),
  'another mode in the build': withFiles((files) =>
    files.set('site/index.html', { ...files.get('site/index.html'), isExecutable: true }),
  ),
  'another content at another path': withFiles((files) => files.set('conf/auth.conf', OTHER)),
  'a further path': withFiles((files) => files.set('cron', OTHER)),
  'a missing path': withFiles((files) => files.delete('conf/auth.conf')),
  'a missing file of another build': withFiles((files) => files.delete('docs/private/.htaccess')),
  'a listing that has another id': (plan) =>
    withMoves(plan, ({ state }) => ({ state: { ...state, id: OTHER.hash } })),
  'fewer purges': (plan) => withMoves(plan, ({ state }) => ({ state: { ...state, purges: 0 } })),
  'more purges': (plan) => withMoves(plan, ({ state }) => ({ state: { ...state, purges: 9 } })),
  'another tag': (plan) => withMoves(plan, () => ({ tag: 'other' })),
  'a folder that nobody has released': withRecord({ keeps: ['site/uploads'] }),
  'no signed move': (plan) => ({ ...plan, evidence: { ...plan.evidence, moves: [] } }),
  'a forged signature': withShown(({ payloads }) => ({ payloads: payloads.map(forged) })),
  'a move that the group hasn’t decided': withShown(() => ({ receipt: null })),
};

/** A purge, and then builds of two folders. The workspace has a trial that no release has taken. */
async function startAfterPurge(world) {
  const jobs = await startJobs(world, 1);
  const { desk } = jobs;
  desk.write('leak.txt', 'Private.\n');
  await desk.ok('sync', '-m', 'leak');
  await jobs.release(1, ...BOTH);
  let beforePurge: Json;
  jobs.wire.change = (_, answer) => ((beforePurge = answer?.next?.evidence ?? beforePurge), answer);
  await jobs.release(2, ...BOTH);
  jobs.wire.change = null;
  await desk.ok('sync');
  await desk.ok('purge', 'leak.txt', '--yes');
  desk.write('conf/auth.conf', 'allow all\n');
  await desk.ok('sync', '-m', 'trial');
  const afterPurge = await jobs.release(3, ...BOTH);
  assert.deepEqual([afterPurge.answer!.exit, hasMadeCopy(afterPurge)], [0, true]);
  const docs = await jobs.run(filesOfBuild(1), 'dist', '--to', 'docs', '--build', 'd1', ...BOTH);
  assert.deepEqual([docs.answer!.exit, hasMadeCopy(docs)], [0, false]);
  const moves = async (): Promise<string> => {
    await desk.ok('sync');
    return JSON.stringify((await desk.ok('tag')).tags);
  };
  const assertRefused = async (lies: Record<string, Lie>, ...words: string[]): Promise<void> => {
    const before = await moves();
    for (const [name, lie] of Object.entries(lies)) {
      jobs.wire.change = (call, answer) => {
        if (call === 'planReturn' && answer?.moves.length > 0) return lie(answer);
        return answer?.next?.step === 'moves' ? { ...answer, next: lie(answer.next) } : answer;
      };
      const job = await jobs.run(filesOfBuild(4), ...words);
      assert.match(job.answer!.failure?.message ?? '', /planned something else/, name);
      assert.equal(await moves(), before, name);
    }
    jobs.wire.change = null;
    const honest = await jobs.run(filesOfBuild(4), ...words);
    assert.deepEqual([honest.answer!.exit, hasMadeCopy(honest)], [0, false]);
  };
  return { ...jobs, assertRefused, beforePurge };
}

describe('a job refuses the plan of an anchor that lies', () => {
  it('about a build', () =>
    inWorld(async (world) => {
      const { assertRefused, wordsOf } = await startAfterPurge(world);
      const lies = { ...LIES_ABOUT_FILES, 'another name': withRecord({ build: '99' }) };
      await assertRefused(lies, ...wordsOf(4), ...BOTH);
    }));

  it('about a promotion', () =>
    inWorld(async (world) => {
      const { assertRefused, release } = await startAfterPurge(world);
      await release(4, '--tag', 'canary');
      const lies = { ...LIES_ABOUT_FILES, 'a further folder': withRecord({ folders: ['conf'] }) };
      await assertRefused(lies, '--build', '4');
    }));

  it('about an undo', () =>
    inWorld(async (world) => {
      const { assertRefused } = await startAfterPurge(world);
      await assertRefused(LIES_ABOUT_FILES, '--undo', '3', ...BOTH);
    }));

  it('about the way back', () =>
    inWorld(async (world) => {
      const { assertRefused } = await startAfterPurge(world);
      const names = [
        'fewer purges',
        'a listing that has another id',
        'another tag',
        'no signed move',
      ];
      const lies = Object.fromEntries(names.map((name) => [name, LIES_ABOUT_FILES[name]]));
      lies['other moments'] = (plan) =>
        withMoves(plan, ({ state }) => ({ state: { ...state, heads: [] } }));
      await assertRefused(lies, '--undo', 'd1', ...BOTH);
    }));

  it('about the newest move, to hide a purge', () =>
    inWorld(async (world) => {
      const { wire, release, beforePurge, served } = await startAfterPurge(world);
      const [old] = beforePurge.listings.filter((files) => files.has('site/js/1.js'));
      const lie = withFiles((files) => {
        for (const path of [...files.keys()])
          if (!path.startsWith('site/') && !old.has(path)) files.delete(path);
      });
      wire.change = (_, answer) => {
        if (answer?.next?.step !== 'moves') return answer;
        const listings = [...answer.next.evidence.listings, old];
        const next = lie({ ...answer.next, evidence: { ...beforePurge, listings } });
        const withOldCount = ({ state }: Json) => ({ state: { ...state, purges: 0 } });
        return { ...answer, next: withMoves(next, withOldCount) };
      };
      const job = await release(4, ...BOTH);
      assert.deepEqual(
        [job.answer!.exit, job.output.includes('moved canary to build')],
        [14, false],
      );
      assert.equal(served('canary')['site/index.html'], '3\n');
    }));

  it('about the contents that it is to commit', () =>
    inWorld(async (world) => {
      const { wire, release, desk } = await startAfterPurge(world);
      wire.change = (call, answer) => {
        if (call !== 'planFolderReturn') return answer;
        const evidence = { ...answer.commit.evidence, listings: [] };
        return { ...answer, commit: { ...answer.commit, evidence } };
      };
      const job = await release(4, ...BOTH, '--test', 'false');
      assert.match(job.output, /site may still have build 4.*planned something else/);
      await desk.ok('sync');
      assert.equal(desk.read('site/index.html'), '4\n');
    }));

  it('and no later release signs the files of moments that such an anchor has chosen', () =>
    inWorld(async (world) => {
      const { wire, release, run, wordsOf, desk, served } = await startAfterPurge(world);
      // The build's own moment also has the trial.
      wire.change = (_, answer) => {
        if (answer?.next?.step !== 'moves') return answer;
        const next = withMoves(answer.next, ({ state }) => {
          const own = partsOfState(state).find(({ key }) => key === keyOfPath('site'));
          return { state: { ...own!.moment, id: state.id } };
        });
        return { ...answer, next };
      };
      const job = world.machine('job');
      const words = [
        'deploy',
        ...wordsOf(4),
        '--wait',
        '0',
        '--ticket',
        join(world.root, 'ci.ticket'),
      ];
      await job.ok(...words);
      wire.change = null;
      await world.advance(5_000);
      assert.equal(served('live')['conf/auth.conf'], 'deny all\n');
      await desk.ok('sync');
      desk.write('notes.md', 'Notes.\n');
      await desk.ok('sync', '-m', 'notes');
      const fix = await desk.run('deploy', '--with', 'notes.md', '--build', 'fix');
      assert.match(fix.failure!.message, /computes other files/);
      assert.match((await release(5)).answer!.failure!.message, /computes other files/);
      assert.equal((await run({}, '--undo', '4')).answer!.exit, 0);
      assert.equal((await release(5)).answer!.exit, 0);
      assert.equal(served('live')['conf/auth.conf'], 'deny all\n');
    }));
});
