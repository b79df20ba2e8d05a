/** Tests several sessions of one process on one replica, with slow frames and writes. */
import assert from 'node:assert/strict';
import { advertisedLogHeads } from '../../src/repo/runs.js';
import { commitOfStamp } from '../../src/repo/history/frontier.js';
import type { Replica } from '../../src/repo/replica.js';
import { runSync, type SyncReport } from '../../src/sync/driver.js';
import { CheckpointStore } from '../../src/sync/checkpointStore.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { SharedReplica } from '../../src/sync/shared.js';
import type { Storage } from '../../src/core/ports.js';
import { SimLine } from '../sim/channel.js';
import type { SimClock } from '../sim/clock.js';
import { SimRng, type Seeded } from '../sim/random.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';
import { openReplica, reindexReplica } from '../../src/repo/openReplica.js';
import { varyThresholds } from '../support/thresholds.js';

const REMOTES = 3;
const COMMITS_MAX = 6;
const LATENCY_MS = 40;
const WRITE_MS_MAX = 60;

/** Slows down writes, so that frames arrive meanwhile. */
function slow(storage: Storage, clock: SimClock, random: Seeded): Storage {
  return new Proxy(storage, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== 'function') return value;
      if (name !== 'append' && name !== 'appendAll') return value.bind(target) as unknown;
      return async (...args: unknown[]): Promise<void> => {
        await clock.sleep(random.int(1, WRITE_MS_MAX));
        await (Reflect.apply(value, target, args) as Promise<void>);
      };
    },
  });
}

async function commitSome(device: Device, random: Seeded): Promise<void> {
  for (let nth = random.int(1, COMMITS_MAX); nth > 0; nth--) {
    const text = `${device.name} ${nth}\n`.repeat(random.int(1, 2_000));
    device.files.save(random.chance(0.3) ? 'shared.md' : `${device.name}.md`, Buffer.from(text));
    device.clock.jump(random.int(1, 2_000));
    await device.work.commit({ message: null });
  }
}

interface Met {
  readonly world: World;
  readonly near: Device;
  readonly reports: readonly SyncReport[];
}

/** Syncs one device with all others at the same time. Afterwards its disk is fast again. */
async function meetAll(seed: number, cutChance: number): Promise<Met> {
  const world = await World.begin(seed, 1 + REMOTES);
  const { clock, random, first: near } = world;
  for (const device of world.devices) await commitSome(device, random);
  const storage = slow(near.ports.storage, clock, random.fork());
  await near.replica.close();
  near.run(await openReplica({ ...near.ports, storage }));
  const shared = new SharedReplica(near.replica, clock);
  const ports = { clock, rng: new SimRng(random.fork()) };
  const reports: SyncReport[] = [];
  const sessions = world.devices.slice(1).map(async (far) => {
    const devices = [near.replica.device, far.replica.device] as const;
    const latencyMs = random.int(0, LATENCY_MS);
    const line = new SimLine({ clock, random: random.fork(), latencyMs, cutChance, devices });
    const kept = new CheckpointStore(storage, (peer) => `remotes/peers/${peer}`);
    const [report] = await Promise.all([
      shared.read(() =>
        runSync(shared.store(kept), shared.channel(line.a), ports, { mode: 'sync' }),
      ),
      runSync(new ReplicaStore(far.replica), line.b, ports, { mode: 'answer' }),
    ]);
    reports.push(report);
  });
  const all = Promise.all(sessions);
  await clock.runUntil(() => reports.length === REMOTES);
  await all;
  await near.reopen();
  return { world, near, reports };
}

const heads = (replica: Replica): readonly string[] =>
  advertisedLogHeads(replica.history)
    .map(({ dev, epoch, seq, head }) => `${dev} ${epoch} ${seq} ${head}`)
    .sort();

describe('many sessions over one replica', function () {
  varyThresholds();

  for (const seed of firstSeeds([1, 2, 3, 4, 5, 6, 7, 8])) {
    it(`take in all that each remote holds (seed ${seed})`, async () => {
      const { world, near, reports } = await meetAll(seed, 0);
      for (const { error, rejected } of reports) assert.deepEqual([error, rejected], [null, []]);
      for (const far of world.devices.slice(1)) {
        await world.sync(near, far);
        assert.deepEqual(heads(far.replica), heads(near.replica), far.name);
      }
      const rebuilt = await reindexReplica(near.spare());
      assert.deepEqual(heads(rebuilt), heads(near.replica), 'the logs on disk');
      assert.equal(rebuilt.view.hash(), near.replica.view.hash(), 'the view of the logs on disk');
    });
  }

  for (const seed of firstSeeds([11, 12, 13, 14])) {
    it(`lose nothing where lines are cut (seed ${seed})`, async () => {
      const { world, near, reports } = await meetAll(seed, 0.1);
      for (const { error } of reports) assert.ok(error === null || error.code === 'unreachable');
      const rebuilt = await reindexReplica(near.spare());
      assert.deepEqual(heads(rebuilt), heads(near.replica), 'the logs on disk');
      for (const far of world.devices.slice(1)) await world.sync(near, far);
      for (const far of world.devices.slice(1)) await world.sync(near, far);
      for (const far of world.devices) {
        assert.deepEqual(heads(far.replica), heads(near.replica), far.name);
      }
    });
  }
});

describe('a shared replica beside another process', () => {
  it('reads files and their history from the same moment, and tells of them', async () => {
    const world = await World.begin(1, 1);
    const { first: device, clock } = world;
    const reader = await openReplica(device.ports);
    const shared = new SharedReplica(reader, clock);
    let told = 0;
    shared.listen(() => (told += 1));
    for (let nth = 1; nth <= 3; nth++) {
      device.files.save(`${nth}.md`, Buffer.from('a note\n'));
      const { commit } = await device.work.commit({ message: null });
      const made = await shared.read(() => {
        const { node } = reader.view.entry(`${nth}.md`)!;
        return commitOfStamp(reader.history, reader.view.record(node).created!.at);
      });
      assert.equal(made?.seq, commit!.header.seq);
    }
    assert.deepEqual([await shared.poll(), told], [true, 1]);
    assert.deepEqual([await shared.poll(), told], [false, 1]);
  });
});
