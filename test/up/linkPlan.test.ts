/** Whom `wn up` links to: the group stays connected, with few links and at a flat idle cost. */
import assert from 'node:assert/strict';
import { FULLY_LINKED_MAX } from '../../src/app/up/mesh/rings.js';
import { Seeded } from '../sim/random.js';
import { rounds, SEED } from '../support/seed.js';
import { MeshModel, type ModelDevice } from './meshModel.js';

const MINUTE_MS = 60_000;
const OFFICE = { networks: ['office'] };

const degrees = (mesh: MeshModel): number[] => mesh.running.map(({ links }) => links.size);

async function startOneByOne(mesh: MeshModel, devices: readonly ModelDevice[]): Promise<void> {
  for (const device of devices) {
    mesh.start(device);
    await mesh.clock.advance(500);
  }
  await mesh.clock.advance(MINUTE_MS / 4);
}

describe('the links of wn up', () => {
  it('join each to each in a small group, however many members are absent', async () => {
    const mesh = new MeshModel(new Seeded(SEED));
    mesh.add(300);
    await startOneByOne(mesh, mesh.add(FULLY_LINKED_MAX, OFFICE));
    assert.deepEqual(new Set(degrees(mesh)), new Set([FULLY_LINKED_MAX - 1]));
  });

  for (const count of [20, 50]) {
    it(`are at most four for each of ${count} devices in one network`, async () => {
      const mesh = new MeshModel(new Seeded(SEED));
      await startOneByOne(mesh, mesh.add(count, OFFICE));
      assert.equal(mesh.parts('links'), 1);
      assert.equal(Math.max(...degrees(mesh)), 4);
    });
  }

  for (const onlyDialsOut of [false, true]) {
    it(`lead from all to the device that decides${onlyDialsOut ? ' and takes no calls' : ''}`, async () => {
      const mesh = new MeshModel(new Seeded(SEED));
      const desk = mesh.add(1, { ...OFFICE, decides: true, onlyDialsOut });
      await startOneByOne(mesh, [...desk, ...mesh.add(19, OFFICE)]);
      assert.equal(desk[0]!.links.size, 19);
      assert.equal(Math.max(...degrees(mesh).slice(1)), 3);
    });
  }

  it('find the one device in the DHT among 300 absent members', async () => {
    const mesh = new MeshModel(new Seeded(SEED));
    mesh.add(300);
    await startOneByOne(mesh, mesh.add(2, { usesDht: true }));
    await mesh.clock.advance(1.5 * MINUTE_MS);
    assert.equal(mesh.parts('links'), 1);
  });

  it('never dial a finished CI job', async () => {
    const mesh = new MeshModel(new Seeded(SEED));
    mesh.add(500, { isRunner: true });
    const pair = mesh.add(2, { usesDht: true });
    await startOneByOne(mesh, pair.slice(1));
    assert.ok(pair[1]!.dials <= 2);
  });

  for (const absent of [100, 2_000]) {
    it(`cost an idle device six dials a minute with ${absent} absent members`, async () => {
      const mesh = new MeshModel(new Seeded(SEED));
      mesh.add(absent);
      const [own] = mesh.add(1, { usesDht: true }) as [ModelDevice];
      mesh.start(own);
      await mesh.clock.advance(10 * MINUTE_MS);
      const before = own.dials;
      await mesh.clock.advance(10 * MINUTE_MS);
      assert.ok(Math.abs(own.dials - before - 60) <= 1, `${own.dials - before} dials`);
    });
  }

  it('connect all that can be connected, while devices of all kinds come and go', async () => {
    for (let seed = SEED; seed < SEED + rounds(90); seed++) {
      const random = new Seeded(seed);
      const mesh = new MeshModel(random);
      const [inDht, inTwo, odd] = [random.pick([0, 0.1, 1]), random.pick([0, 0.1]), random.float()];
      const places = ['a', 'b', 'c', 'home'].slice(0, random.int(1, 4));
      mesh.add(random.pick([0, 40]));
      const devices = Array.from({ length: random.int(2, 36) }).flatMap(() =>
        mesh.add(1, {
          networks: random
            .shuffle(places)
            .slice(0, random.chance(inTwo) ? 2 : 1)
            .filter((place) => place !== 'home'),
          usesDht: random.chance(inDht),
          onlyDialsOut: random.chance(odd / 2),
          isEarlier: random.chance(odd / 3),
        }),
      );
      for (const share of [0.8, 0.3, 0.3]) {
        for (const device of devices.filter(() => random.chance(share))) {
          if (device.plan === null) mesh.start(device);
          else mesh.stop(device);
          await mesh.clock.advance(random.int(0, 2_000));
        }
        await mesh.clock.advance(MINUTE_MS);
        // Only a search finds a device that has come back elsewhere and dials nobody.
        for (let minutes = 0; minutes < 30; minutes++) {
          if (mesh.parts('links') === mesh.parts('possible links')) break;
          await mesh.clock.advance(MINUTE_MS);
        }
        assert.equal(mesh.parts('links'), mesh.parts('possible links'), `seed ${seed}`);
      }
    }
  });
});
