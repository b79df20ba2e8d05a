/**
 * Three people delete, move and fill folders at the same time, at random. The result must depend
 * only on the set of commits and on which of them are live, on every device and for every past
 * moment.
 */
import assert from 'node:assert/strict';
import type { CommitId } from '../../src/core/model/ids.js';
import { frontierNow, commitsNewestFirst, type Frontier } from '../../src/repo/history/frontier.js';
import { stateAtFrontier } from '../../src/repo/past/past.js';
import { checkAgreement, settle } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { overrule } from '../simulation/judgement.js';
import { Ledger } from '../simulation/ledger.js';
import { itemsBelow } from '../simulation/user.js';
import { checkScratch } from '../simulation/verdicts.js';
import { checkReplay } from '../simulation/replay.js';
import { World } from '../simulation/world.js';
import { rounds } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

const SEEDS = rounds(4);
const STEPS = 40;
const DEPTH_MAX = 4;

interface Snapshot {
  readonly frontier: Frontier;
  readonly hash: string;
}

/** A random action of one person on folders and files. */
function act({ random }: World, { files, name }: Device, step: number): void {
  const items = itemsBelow(files.find(''), '');
  const folders = items.filter(({ node }) => node.kind === 'folder').map(({ path }) => path);
  const folder = folders.length === 0 ? null : random.pick(folders);
  const kind = random.float();
  if (folder === null || (kind < 0.3 && folders.length < 8)) {
    const parent = folder !== null && folder.split('/').length < DEPTH_MAX ? `${folder}/` : '';
    files.save(`${parent}${name}${step}/a`, `a ${name} ${step}\n`);
    files.save(`${parent}${name}${step}/b`, `b ${name} ${step}\n`);
  } else if (kind < 0.5) {
    files.save(`${folder}/${name}${step}`, `new ${name} ${step}\n`);
  } else if (kind < 0.75) {
    const target = random.pick(['', ...folders.map((path) => `${path}/`)]);
    if (!target.startsWith(`${folder}/`)) files.move(folder, `${target}${name}${step}`);
  } else {
    files.rm(folder);
  }
}

async function liveThrough(seed: number, snapshots: Snapshot[]): Promise<World> {
  const world = await World.begin(seed, 3);
  const { random } = world;
  for (let step = 0; step < STEPS; step++) {
    world.passTime();
    const device = random.pick(world.devices);
    act(world, device, step);
    if (random.chance(0.6)) await device.work.commit({ message: null });
    if (random.chance(0.3))
      await world.sync(device, random.pick(world.devices.filter((each) => each !== device)));
    const { history, view } = device.replica;
    snapshots.push({ frontier: frontierNow(history), hash: view.hash() });
  }
  await settle(world);
  return world;
}

/** Ann moved a folder that Bea deleted. The folder stays, with the file in it. */
async function keptFolder(): Promise<readonly [World, Device, Device]> {
  const world = await World.begin(1, 2);
  const [ann, bea] = [world.device(0), world.device(1)];
  ann.files.save('d/a', 'text\n');
  await settle(world);
  ann.files.move('d', 'e');
  bea.files.rm('d');
  await settle(world);
  assert.deepEqual(Object.keys(bea.files.all()), ['e/a']);
  return [world, ann, bea];
}

describe('deletes of folders', function () {
  varyThresholds();

  it('leave what was in a folder where it has gone since', async () => {
    const [world, ann, bea] = await keptFolder();
    bea.files.move('e/a', 'a');
    bea.files.rm('e');
    await settle(world);
    assert.deepEqual(Object.keys(ann.files.all()), ['a']);
  });

  it('take what was in a folder with it, if a version that showed none of that deletes it', async () => {
    const [world, ann] = await keptFolder();
    const { view } = ann.replica;
    const folder = view.entry('e')?.node ?? '';
    await ann.work.change(null, (draft) => draft.add({ op: 'delete', node: folder }));
    await settle(world);
    assert.deepEqual(ann.files.all(), {});
  });

  for (let seed = 1; seed <= SEEDS; seed++) {
    it(`come to one tree, and to what was seen at each moment (seed ${seed})`, async () => {
      const snapshots: Snapshot[] = [];
      const world = await liveThrough(seed, snapshots);
      await checkAgreement(world, new Ledger());
      for (const [step, { frontier, hash }] of snapshots.entries())
        assert.equal(
          stateAtFrontier(world.first.replica, frontier).view.hash(),
          hash,
          `at step ${step}`,
        );
      checkReplay(world.first.replica);
    });

    it(`count as far as they and what undid them live (seed ${seed})`, async () => {
      const { first, random } = await liveThrough(seed, []);
      const { replica } = first;
      const all = [...commitsNewestFirst(replica.history, frontierNow(replica.history))];
      const commits = all.filter(({ record }) => record.id !== replica.ws);
      const voided = new Set<CommitId>();
      overrule(replica, voided);
      for (let round = 0; round < 8; round++) {
        const { log, seq, record } = random.pick(commits);
        const live = voided.delete(record.id);
        if (!live) voided.add(record.id);
        await replica.transact(async () => {
          Array.from(replica.fold.setLive([{ log, seq, live }]));
          await replica.flush(null);
        });
        await checkScratch(first, voided);
      }
      checkReplay(replica);
    });
  }
});
