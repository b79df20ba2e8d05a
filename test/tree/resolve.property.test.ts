import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { stampLog } from '../../src/core/model/hlc.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { resolveConflicts } from '../../src/tree/conflicts/resolve.js';
import { settle } from '../simulation/agreement.js';
import { takeStep } from '../simulation/converge.js';
import { Ledger } from '../simulation/ledger.js';
import { User } from '../simulation/user.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

const SEEDS = firstSeeds([21, 22, 23, 24, 25, 26, 27, 28]);
const STEPS = 40;

async function withConflicts(seed: number): Promise<World> {
  const world = await World.begin(seed, 3);
  const ledger = new Ledger();
  const users = new Map(world.devices.map((device) => [device, new User(device, ledger)]));
  for (let step = 0; step < STEPS; step++) {
    world.passTime();
    await takeStep(world, users);
  }
  await settle(world);
  return world;
}

const everything = { path: '', matches: () => true };

describe('tree/conflicts, on histories at random', function () {
  varyThresholds();

  const kinds = new Set<string>();

  for (const seed of SEEDS) {
    it(`are the same on all devices, and gone on all once one has settled them (seed ${seed})`, async () => {
      const world = await withConflicts(seed);
      const [one, ...others] = world.devices.map(({ replica }) => listConflicts(replica));
      for (const other of others) assert.deepEqual(other, one);
      if (one === undefined || one.length === 0) return;
      for (const { kind } of one) kinds.add(kind);
      const { work, replica } = world.first;
      const written = one.flatMap((conflict) => {
        if (!('field' in conflict) || typeof conflict.field.path[0] !== 'string') return [];
        const { node, field } = conflict;
        const isOwn = ({ at }: { at: string }): boolean =>
          replica.history.log(stampLog(at))?.dev === replica.device;
        return [{ node, field, own: [field, ...field.losers].find(isOwn) ?? field }];
      });
      const take = seed % 2 === 0 ? 'mine' : 'theirs';
      const { resolved, remaining } = await resolveConflicts(
        work,
        { ...everything, choice: { take } },
        work,
      );
      assert.deepEqual([resolved, remaining], [one.length, 0]);
      for (const { node, field, own } of written) {
        const { value } = replica.view.fields(node).get(field.path.join('.')) ?? {};
        const isKept = isDeepStrictEqual(value, own.value);
        assert.equal(isKept, take === 'mine', `${field.path.join('.')} on ${world.first.name}`);
      }
      await settle(world);
      for (const device of world.devices) {
        assert.deepEqual(listConflicts(device.replica), [], device.name);
        assert.equal(device.replica.view.hash(), replica.view.hash(), device.name);
      }
    });
  }

  it('were of several kinds', () => {
    assert.ok(kinds.size >= 2, [...kinds].join());
  });
});
