/**
 * Admins and writers commit, go offline, make conflicts and are revoked, while workers and anchors die.
 * Each commit writes a text that no other has, so a run's folder shows which commits it has got.
 */
import assert from 'node:assert/strict';
import { Seeded } from '../sim/random.js';
import { rounds, SEED } from '../support/seed.js';
import { inWorld } from './load.js';
import { approveAsPrinted, revoke, startTeam, triggerOf, WORKER } from './triggerTeam.js';
import type { SimMachine } from './world.js';

const STEPS = 36;
const ACTIONS = [
  ...['commit', 'commit', 'commit', 'commit', 'offline', 'offline', 'shared', 'shared', 'move'],
  ...['approve', 'approve', 'resolve', 'kill', 'leader', 'revoke'],
];

describe('a trigger among random commits and faults', () => {
  const met = new Set<string>();

  for (let round = 0; round < rounds(30, 3); round++)
    it(`keeps its promises, round ${round}`, () =>
      inWorld(async (world) => {
        const random = new Seeded(SEED + round);
        const { ann, bob, anchors, workers, add, looks } = await startTeam(world, 3, 2);
        const [eve, dan] = [await add('eve', 'write,strong,execute'), await add('dan', 'write')];
        const people = [ann, eve, bob, dan];
        await ann.ok('job', 'submit', '--name', 'ci', '--on', 'src', '--', 'look', '3');
        const { commit: start } = (await ann.ok('log', '-n', '1')).items[0];
        /** By a writer's text, the time from which it may be in a run. */
        const approvedMs = new Map<string, number>();
        const commits: { commit: string; by: SimMachine }[] = [];
        const sync = (machine: SimMachine) => machine.run('sync');

        const write = async (by: SimMachine, path: string, step: number): Promise<void> => {
          const text = `${by.name}${step}`;
          by.write(path, `${text}\n`);
          if (by === bob || by === dan) approvedMs.set(text, Infinity);
          const { exit, result } = await by.run('commit', '-m', text);
          if (exit === 0 && path.startsWith('src/')) commits.push({ commit: result.commit, by });
        };
        const approve = async (): Promise<void> => {
          await sync(ann);
          const { state, unapproved } = await triggerOf(ann);
          met.add(state);
          if (state !== 'unapproved') return;
          for (const id of unapproved) {
            const { msg } = await ann.ok('show', id);
            approvedMs.set(
              msg,
              Math.min(approvedMs.get(msg) ?? Infinity, world.clock.monotonicMs()),
            );
          }
          await approveAsPrinted(ann);
        };
        const resolve = async (): Promise<void> => {
          await sync(ann);
          met.add((await triggerOf(ann)).state);
          if ((await ann.ok('conflicts', '.')).items.length > 0)
            await ann.ok('conflicts', 'src', '--resolve', 'kept');
          await sync(ann);
        };

        for (let step = 0; step < STEPS; step++) {
          const [action, by] = [random.pick(ACTIONS), random.pick(people)];
          if (action === 'commit' || action === 'offline')
            await write(by, `src/${by.name}${step}`, step);
          else if (action === 'shared') await write(by, 'src/app', step);
          else if (action === 'move') {
            await write(bob, `drafts/${step}`, step);
            for (const machine of [bob, ann]) await sync(machine);
            if (ann.has(`drafts/${step}`)) await ann.ok('mv', `drafts/${step}`, `src/moved${step}`);
            await sync(ann);
          } else if (action === 'approve') await approve();
          else if (action === 'resolve') await resolve();
          else if (action === 'kill') {
            const at = random.pick([0, 1]);
            await workers[at]!.kill();
            workers[at] = world.machine(`w${at}`).start(...WORKER);
          } else if (action === 'leader') {
            const { members } = await ann.ok('anchors', 'status');
            const address = members.find(({ state }) => state === 'leader')?.address;
            const at = Math.max(
              0,
              anchors.findIndex((each) => address?.startsWith(each.publicAddress)),
            );
            await anchors[at]!.command.kill();
            await world.advance(random.pick([500, 8_000]));
            anchors[at] = await world.machine(`a${at}`).serveAnchor();
            await world.advance(3_000);
          } else if (people.includes(dan)) {
            await sync(ann);
            await revoke(ann, people.pop()!, '--since', start);
          }
          if (action === 'commit' || action === 'shared') await sync(by);
          await world.advance(random.pick([0, 200, 1_000, 6_000]));
        }
        for (const machine of people) await sync(machine);
        await resolve();
        await approve();
        await world.advance(90_000);
        await sync(ann);

        // No unapproved commit of a writer was ever in a folder.
        for (const { files, startMs } of looks())
          for (const text of Object.values(files!).map((each) => each.trim()))
            assert.ok((approvedMs.get(text) ?? 0) <= startMs, `${text} ran without an approval`);
        // Each commit is in a run, and the last run has the present files.
        const { items } = await ann.ok('log', '-n', '0');
        for (const { commit, by } of commits.filter(({ by }) => people.includes(by)))
          assert.equal(
            items.find((item) => item.commit === commit)?.results?.length,
            1,
            `${by.name}: ${commit}`,
          );
        const present = ann
          .files()
          .filter((path) => path.startsWith('src/') && !path.endsWith('/'));
        assert.deepEqual(
          looks().at(-1)!.files,
          Object.fromEntries(present.map((path) => [path, ann.read(path)])),
        );
        assert.equal((await triggerOf(ann)).state, 'idle');
        // The numbers rise without a gap, one run at a time, and a repeated attempt has the same files.
        const numbers = looks().map(({ env }) => Number(env!['WN_RUN']));
        assert.deepEqual(
          numbers,
          numbers.toSorted((a, b) => a - b),
        );
        for (const attempts of Map.groupBy(looks(), ({ env }) => env!['WN_RUN']).values())
          for (const { files } of attempts) assert.deepEqual(files, attempts[0]!.files);
        // Each run is the first to have some commit. Only the first run, and the one after the revocation, need none.
        const runs = (await ann.ok('job', 'list', '-n', '0')).items.filter(
          ({ job }) => job !== 'ci',
        );
        const firsts = new Set(items.flatMap(({ results = [] }) => results.map(({ job }) => job)));
        const spare = runs.filter(({ job }) => !firsts.has(job));
        const voided = people.includes(dan) ? 0 : 1 + commits.filter(({ by }) => by === dan).length;
        assert.ok(spare.length <= voided, `runs without a new commit: ${JSON.stringify(spare)}`);
        assert.ok(
          runs.every(({ state }) => ['succeeded', 'quarantined'].includes(state)),
          JSON.stringify(runs),
        );
      }));

  it('has met approvals and conflicts', () =>
    assert.ok(met.has('unapproved') && met.has('conflict'), String([...met])));
});
