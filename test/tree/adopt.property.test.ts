/** If a device worked alone, adopting its revoked changes gives the workspace that it had. */
import assert from 'node:assert/strict';
import { commitsInRange } from '../../src/repo/history/api.js';
import { stateWithVerdicts, type FoldedState } from '../../src/repo/past/past.js';
import { setFields } from '../../src/tree/commit/setFields.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { parseAssignment } from '../../src/tree/fields/assignments.js';
import { adoptRevokedChanges } from '../../src/tree/history/adopt.js';
import { quarantineOf } from '../../src/tree/history/adoptions.js';
import type { AdmissionVerdict } from '../../src/sync/session/store.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { checkAtRest, checkFromScratch, settle, treeOf } from '../simulation/agreement.js';
import { takeStep } from '../simulation/converge.js';
import type { Device } from '../simulation/device.js';
import { Ledger } from '../simulation/ledger.js';
import { User } from '../simulation/user.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

const SEEDS = firstSeeds([21, 22, 23, 24, 25, 26]);
const STEPS = 24;

/** Admits devices without rights, since their work must arrive somehow. */
class OpenStore extends ReplicaStore {
  override admit(): AdmissionVerdict {
    return { ok: true };
  }
}

/** Ignores which of two worknodes of one name shows under it: the one that counted first does. */
function worknodes({ view }: FoldedState): unknown {
  const nodes = [...view.walk()].flatMap(({ united }) => united).sort();
  return nodes.map((node) => {
    const { placed } = view.record(node);
    const fields = [...view.fields(node)].map(([name, { value }]) => [name, value]);
    return [node, placed?.parent, placed?.name, view.content(node), fields];
  });
}

const hashOf = ({ replica }: Device): string => replica.view.hash();

/** The first device revokes another one's rights, and then gets its work. */
async function revoke(world: World, { replica }: Device): Promise<void> {
  const { first } = world;
  const [cap] = first.replica.authority.deviceOf(replica.device).caps;
  assert(cap !== undefined);
  await first.work.change(null, (draft) => {
    draft.add({ op: 'revoke', cap, cut: null, spared: [] });
  });
  await world.exchange(new OpenStore(first.replica), new OpenStore(replica), first.clock);
}

/**
 * Two devices agree. Then the second one works, and the first revokes its rights without knowing of
 * that work. `alone`: the first does nothing meanwhile.
 */
async function loseWork(seed: number, alone = true): Promise<{ world: World; hashes: string[] }> {
  const world = await World.begin(seed, 2);
  const ledger = new Ledger();
  const users = new Map(world.devices.map((device) => [device, new User(device, ledger)]));
  for (let step = 0; step < STEPS; step++) {
    world.passTime();
    await takeStep(world, users);
  }
  const [first, second] = [world.first, world.device(1)];
  second.files.save('second.txt', 'A device is known by what it writes.\n');
  await settle(world);
  const hashes = [hashOf(first)];
  for (let step = 0; step < STEPS; step++) {
    world.passTime();
    await users.get(second)?.act();
    hashes.push(hashOf(second));
    await second.work.commit({ message: null });
    hashes.push(hashOf(second));
    if (alone) continue;
    await users.get(first)?.act();
    await first.work.commit({ message: null });
  }
  await revoke(world, second);
  if (alone) assert.equal(hashOf(first), hashes[0]);
  return { world, hashes };
}

describe('tree/adopt, on histories at random', function () {
  varyThresholds();

  for (const seed of SEEDS) {
    it(`brings all back at once (seed ${seed})`, async () => {
      const { world, hashes } = await loseWork(seed);
      const { first } = world;
      const { notAdopted, left } = await adoptRevokedChanges(first.work, ({ waiting }) => waiting);
      assert.deepEqual([notAdopted, left], [[], []]);
      assert.equal(hashOf(first), hashes.at(-1));
      assert.deepEqual(treeOf(first.files), treeOf(world.device(1).files));
      await checkAtRest(first);
      await checkFromScratch(first);
    });

    it(`brings one after the other back (seed ${seed})`, async () => {
      const { world, hashes } = await loseWork(seed);
      const { first } = world;
      let count = 0;
      for (let left = 1; left > 0; count++) {
        world.passTime();
        const { notAdopted } = await adoptRevokedChanges(first.work, ({ waiting }) => {
          left = waiting.length - 1;
          return waiting.slice(-1);
        });
        assert.deepEqual(notAdopted, [], `change ${count}`);
        assert.ok(hashes.includes(hashOf(first)), `change ${count}`);
      }
      assert.equal(hashOf(first), hashes.at(-1));
    });

    it(`merges with what others did meanwhile, as if it had counted (seed ${seed})`, async () => {
      const { first } = (await loseWork(seed, false)).world;
      const { waiting } = quarantineOf(first.replica);
      const merged = worknodes(
        stateWithVerdicts(first.replica, waiting.flatMap(commitsInRange), []),
      );
      const { notAdopted } = await adoptRevokedChanges(first.work, () => waiting);
      if (notAdopted.length === 0) assert.deepEqual(worknodes(first.replica), merged);
      assert.deepEqual(quarantineOf(first.replica).waiting, []);
      await checkAtRest(first);
      await checkFromScratch(first);
    });
  }
});

describe('tree/adopt', () => {
  it('leaves a conflict open if a number was counted up', async () => {
    const world = await World.begin(1, 3);
    const { first } = world;
    // A device is known by what it writes.
    world.device(1).files.save('a.md', '---\nvotes: 10\n---\n');
    await settle(world);
    for (const [index, assignment] of ['votes=50', 'votes++', 'votes=60'].entries()) {
      const { work } = world.device(index);
      const assignments = [parseAssignment(assignment)];
      await setFields(work, { path: 'a.md', assignments, message: null }, work);
    }
    await world.sync(first, world.device(2));
    await revoke(world, world.device(1));
    const before = listConflicts(first.replica);
    assert.equal(before.length, 1);
    const { notAdopted } = await adoptRevokedChanges(first.work, ({ waiting }) => waiting);
    assert.equal(notAdopted.length, 1);
    assert.deepEqual(listConflicts(first.replica), before);
  });
});
