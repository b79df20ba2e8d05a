/** The past is the same with the shortcuts that a long history takes. */
import assert from 'node:assert/strict';
import type { NodeId } from '../../src/core/model/ids.js';
import { frontierNow, type Frontier } from '../../src/repo/history/frontier.js';
import { key } from '../../src/repo/index/tables.js';
import { stateAtFrontier, stateWithVerdicts } from '../../src/repo/past/past.js';
import type { View } from '../../src/repo/view.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

const STEPS = 70;

/** The hash of the files, and all that the fold knows of the page's content. */
function factsOf(view: View, page: NodeId) {
  const { touches, updated, rewrites, conflict } = view.record(page);
  return { hash: view.hash(), touches: new Map(touches), updated, rewrites, conflict };
}

/** Bytes that aren't text, so each version is a write of one field. */
const whole = (text: string): Buffer => Buffer.from(`\0${text}`);

async function build({ files, work, name }: Device, step: number, drops: boolean): Promise<void> {
  files.save('page.bin', whole(`${name} ${step}`));
  const old = Object.keys(files.all()).filter((path) => path.startsWith(`assets/${name}`));
  for (const path of drops ? old : []) files.rm(path);
  const script = step % 3 === 0 ? `${name}${step}/app.js` : `${name}${step}.js`;
  files.save(`assets/${script}`, whole(`script ${step}`));
  await work.commit({ message: `build ${step}` });
}

async function begin(seed: number): Promise<{ world: World; page: NodeId }> {
  const world = await World.begin(seed, 2);
  await build(world.first, 0, false);
  await world.sync(world.device(1), world.first);
  return { world, page: world.first.replica.view.entry('page.bin')!.node };
}

describe('the past of a file that is replaced again and again', () => {
  varyThresholds();

  for (const seed of firstSeeds([1, 2, 3])) {
    it(`is what each device saw, although writes arrive late (seed ${seed})`, async () => {
      const { world, page } = await begin(seed);
      const { random, devices } = world;
      const seen: (readonly [Frontier, unknown])[] = [];
      for (let step = 1; step < STEPS; step++) {
        world.passTime();
        // Late writes remove checkpoints, so the last steps have none.
        const isCalm = step > STEPS - 6;
        const device = world.device(Number(random.chance(0.3)));
        await build(device, step, random.chance(0.7));
        if (isCalm || random.chance(0.15)) await world.sync(devices[0]!, devices[1]!);
        seen.push([frontierNow(device.replica.history), factsOf(device.replica.view, page)]);
      }
      await world.sync(devices[0]!, devices[1]!);
      for (const { replica } of devices) {
        const rows = replica.tables.suffixes(key.table('recordCheckpoint') + page).length;
        assert.ok(rows > 0 && rows <= Math.log2(STEPS) + 1, `${rows} checkpoints`);
        for (const [step, [frontier, facts]] of seen.entries())
          assert.deepEqual(
            factsOf(stateAtFrontier(replica, frontier).view, page),
            facts,
            `${step}`,
          );
      }
    });
  }

  it('has no write that is void, or that a tag counts as void', async () => {
    const { world, page } = await begin(1);
    const [ann, ben] = [world.first, world.device(1)];
    world.passTime();
    await build(ben, 1, true);
    await world.sync(ann, ben);
    const log = ben.replica.author.log!;
    const ofBen = { log, seq: ann.replica.view.record(page).touches.get(log)! };
    const frontiers: Frontier[] = [];
    for (let step = 2; step < 14; step++) {
      world.passTime();
      await build(ann, step, true);
      frontiers.push(frontierNow(ann.replica.history));
    }
    const { replica, work } = ann;
    const hasBen = ({ view }: { view: View }): boolean => view.record(page).touches.has(log);
    const then = frontiers.at(-2)!;
    const verdicts = { live: [], dead: [ofBen] };
    assert.deepEqual(
      [
        stateAtFrontier(replica, then),
        stateAtFrontier(replica, then, 0, { verdicts }),
        stateWithVerdicts(replica, [], [ofBen]),
      ].map(hasBen),
      [true, false, false],
    );
    const cap = replica.history.commit(ofBen).header.cap!;
    await work.change(null, (draft) => draft.add({ op: 'revoke', cap, cut: [], spared: [] }));
    assert.deepEqual([replica, stateAtFrontier(replica, then)].map(hasBen), [false, false]);
  });
});
