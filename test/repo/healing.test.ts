/** A copy finds damage in its logs and chunks, and an ordinary exchange heals it. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import { examineDamage } from '../../src/repo/upkeep/heal.js';
import { UpkeepBudget } from '../../src/repo/upkeep/budget.js';
import { readScrubState, scrub, SCRUB_INTERVAL_MS } from '../../src/repo/upkeep/scrub.js';
import { logFolder } from '../../src/repo/log/segment.js';
import type { Replica } from '../../src/repo/replica.js';
import { runsMissingFromPeer } from '../../src/repo/runs.js';
import { fsck } from '../../src/repo/upkeep/checkAndRepair.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { Seeded } from '../sim/random.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { openReplica, reindexReplica } from '../../src/repo/openReplica.js';

const PHOTO = new Seeded(1).bytes(400_000);
const ICON = new Seeded(2).bytes(17_000);

async function commit(device: Device, path: string, content: string | Uint8Array = `${path}\n`) {
  device.files.save(path, content);
  await device.work.commit({ message: null });
}

/** Ann's log has a sealed segment and a tail. All devices have everything. */
async function synced(count = 2) {
  const world = await World.begin(4, count);
  const [ann, bea] = [world.device(0), world.device(1)];
  await commit(ann, 'photo.bin', PHOTO);
  await commit(ann, 'icon.bin', ICON);
  for (const log of await ann.replica.store.logs()) await ann.replica.store.seal(log, 1);
  for (const name of ['one', 'two', 'three', 'four']) await commit(ann, `${name}.md`);
  for (let at = 1; at < count; at++) await world.sync(ann, world.device(at));
  return { world, ann, bea };
}

/** The largest of the chunk files, or of the segments of the founder's log, that match. */
async function fileOf({ ports, replica, disk }: Device, kind: RegExp): Promise<string> {
  const folders = ['blobs', logFolder(replica.genesis!.header)];
  const files = (await Promise.all(folders.map((each) => ports.storage.list(each)))).flat();
  const size = (file: string): number => disk.bytes(file)!.byteLength;
  return files.filter((file) => kind.test(file)).sort((a, b) => size(b) - size(a))[0]!;
}

const FAULTS: Record<string, (device: Device, file: string) => unknown> = {
  'a flipped bit': ({ disk }, file) => disk.flipBit(file, 4 * disk.bytes(file)!.byteLength),
  'a damaged head': ({ disk }, file) => disk.flipBit(file, 8 * 18),
  'a cut': ({ disk, ports }, file) => ports.storage.truncate(file, disk.bytes(file)!.length >> 1),
  'a removal': ({ ports }, file) => ports.storage.remove(file),
};
const KINDS = {
  tail: /\.seg$/,
  'sealed segment': /\.segz$/,
  pack: /packs/,
  'single chunk': /^blobs\/..\//,
};

async function check({ replica }: Device): Promise<void> {
  await scrub(replica, {
    budget: new UpkeepBudget('server'),
    isForced: true,
    inTurn: async (read) => read(),
  });
  await examineDamage(replica);
}

async function assertWhole(device: Device, view: string): Promise<void> {
  assert.equal(device.replica.knownDamage.isAny, false);
  assert.deepEqual((await fsck(device.replica, { full: true })).problems, []);
  assert.deepEqual(device.replica.wanted.list(1), []);
  await device.reindex();
  assert.equal(device.replica.view.hash(), view);
}

async function rebuildToHeal(device: Device): Promise<void> {
  await device.replica.close();
  device.run(await reindexReplica({ ...device.ports, heals: true }));
}

function flipCommit({ replica, disk }: Device, file: string, fromEnd: number): void {
  const { log } = replica.genesis!;
  const seq = replica.history.log(log)!.stored.seq - fromEnd;
  disk.flipBit(file, 8 * (replica.history.record({ log, seq })!.position.offset + 20));
}

describe('damage that the index has survived', () => {
  for (const [kind, pattern] of Object.entries(KINDS)) {
    it(`heals in a ${kind}, whichever side calls`, async () => {
      const { world, ann, bea } = await synced();
      const view = ann.replica.view.hash();
      for (const [index, [fault, apply]] of Object.entries(FAULTS).entries()) {
        for (const log of kind === 'sealed segment' ? await ann.replica.store.logs() : [])
          await ann.replica.store.seal(log, 1);
        await apply(ann, await fileOf(ann, pattern));
        await check(ann);
        await (index % 2 === 0 ? world.sync(ann, bea) : world.sync(bea, ann));
        assert.equal(ann.replica.knownDamage.state.healings?.count, index + 1, fault);
        await assertWhole(ann, view);
      }
    });
  }

  it('keeps the unsent commits after the damage, and goes on after a cut', async () => {
    const { world, ann, bea } = await synced();
    const tail = await fileOf(ann, KINDS.tail);
    await FAULTS['a cut']!(ann, tail);
    await commit(ann, 'unsent.md');
    await examineDamage(ann.replica);
    await world.sync(ann, bea);
    assert.notEqual(bea.replica.view.entry('unsent.md'), null);
    await assertWhole(ann, bea.replica.view.hash());
  });

  for (const fault of ['a cut', 'a removal']) {
    it(`waits for no later commit, if the logs are read again after ${fault} of a tail`, async () => {
      const { world, ann, bea } = await synced();
      await ann.replica.close();
      const replica = await openReplica({ ...ann.ports, heals: true });
      ann.run(replica);
      await FAULTS[fault]!(ann, await fileOf(ann, KINDS.tail));
      await replica.transact(() => replica.foldMissing());
      await examineDamage(replica);
      assert.equal(replica.knownDamage.lacksCommits, true);
      await world.sync(ann, bea);
      await assertWhole(ann, bea.replica.view.hash());
    });
  }

  it('heals although the peer has kept other signatures', async () => {
    const { world, ann, bea } = await synced();
    flipCommit(ann, await fileOf(ann, KINDS.tail), 2);
    await check(ann);
    const { log } = ann.replica.genesis!;
    const at = { log, seq: ann.replica.history.log(log)!.stored.seq - 2 };
    assert.equal(ann.replica.history.record(at)?.signed, true);
    await world.sync(ann, bea);
    assert.equal(ann.replica.history.record(at)?.signed, false);
    await commit(ann, 'later.md');
    await world.sync(ann, bea);
    await assertWhole(ann, bea.replica.view.hash());
  });

  it('heals between two copies that have lost different commits of one log', async () => {
    const { world, ann, bea } = await synced();
    for (const name of ['five', 'six', 'seven']) {
      await commit(ann, `${name}.md`);
      await world.sync(ann, bea);
    }
    flipCommit(ann, await fileOf(ann, KINDS.tail), 2);
    flipCommit(bea, await fileOf(bea, KINDS.tail), 1);
    await Promise.all([check(ann), check(bea)]);
    for (const _ of [1, 2]) await world.sync(ann, bea);
    const view = ann.replica.view.hash();
    for (const device of [ann, bea]) await assertWhole(device, view);
  });

  it('heals a pending commit, which every writer tries to read', async () => {
    const { world, ann, bea } = await synced(3);
    const cem = world.device(2);
    await commit(cem, 'first.md');
    await world.sync(cem, ann);
    await commit(ann, 'second.md');
    const store = new ReplicaStore(bea.replica);
    const runs = [...runsMissingFromPeer(ann.replica, store.have())];
    assert.equal((await store.ingest(runs.slice(-1))).pending, 1);
    flipCommit(bea, await fileOf(bea, KINDS.tail), 0);
    await bea.reopen();
    await check(bea);
    await world.sync(bea, ann);
    await assertWhole(bea, ann.replica.view.hash());
  });

  it('takes no commit but the lost one', async () => {
    const { ann, bea } = await synced();
    flipCommit(ann, await fileOf(ann, KINDS.tail), 0);
    await check(ann);
    const store = new ReplicaStore(ann.replica);
    const forged = [...runsMissingFromPeer(bea.replica, store.have())].map((run) => ({
      ...run,
      payloads: run.payloads.map((bytes) => {
        return Buffer.from(Buffer.from(bytes).toString('latin1').replace('four', 'evil'), 'latin1');
      }),
    }));
    await store.ingest(forged);
    assert.equal(ann.replica.knownDamage.state.segments.length, 1);
  });

  it('sends no damaged chunk, and restores it from the working file', async () => {
    const { world, ann, bea } = await synced();
    await commit(ann, 'film.bin', new Seeded(3).bytes(900_000));
    FAULTS['a flipped bit']!(ann, await fileOf(ann, KINDS.pack));
    await world.sync(ann, bea);
    assert.equal(bea.replica.wanted.list(9).length, 1);
    await examineDamage(ann.replica, ann.work.dir);
    await world.sync(ann, bea);
    for (const device of [ann, bea]) await assertWhole(device, ann.replica.view.hash());
  });

  for (const kind of ['tail', 'pack'] as const) {
    it(`loses nothing in a ${kind} if the process is killed at any step`, async () => {
      for (let step = 1; ; step++) {
        const { world, ann, bea } = await synced();
        FAULTS['a flipped bit']!(ann, await fileOf(ann, KINDS[kind]));
        const killed = new Promise<true>((resolve) => ann.fuse.arm(step, () => resolve(true)));
        const healing = check(ann).then(async () => {
          const store = new ReplicaStore(ann.replica);
          await store.ingest([...runsMissingFromPeer(bea.replica, store.have())]);
        });
        if (
          !(await Promise.race([
            killed,
            healing.then(
              () => false,
              () => true,
            ),
          ]))
        ) {
          assert.ok(step > 5);
          break;
        }
        ann.kill();
        ann.restart();
        ann.run(await openReplica({ ...ann.ports, heals: true }));
        await check(ann);
        await world.sync(ann, bea);
        await assertWhole(ann, bea.replica.view.hash());
      }
    });
  }
});

describe('damage that a rebuild of the index meets', () => {
  const isDamage = (error: unknown) => error instanceof WnError && error.code === 'damage';

  for (const [kind, fault] of [
    ['tail', 'a flipped bit'],
    ['tail', 'a damaged head'],
    ...Object.keys(FAULTS).map((each) => ['sealed segment', each]),
  ] as [keyof typeof KINDS, string][]) {
    it(`heals after ${fault} in a ${kind}, with the commits that no peer has`, async () => {
      const { world, ann, bea } = await synced();
      await commit(ann, 'unsent.md');
      const view = ann.replica.view.hash();
      await FAULTS[fault]!(ann, await fileOf(ann, KINDS[kind]));
      await rebuildToHeal(ann);
      await assert.rejects(ann.work.commit({ message: null }), isDamage);
      assert.equal((await ann.work.updateFiles()).removed, 0);
      for (const _ of [1, 2]) await world.sync(ann, bea);
      await examineDamage(ann.replica);
      assert.equal(bea.replica.view.hash(), view);
      await assertWhole(ann, view);
      assert.equal((await ann.work.commit({ message: null })).commit, null);
    });
  }

  it('keeps the file of a last commit that no peer has', async () => {
    const { ann } = await synced();
    await commit(ann, 'unsent.md');
    flipCommit(ann, await fileOf(ann, KINDS.tail), 0);
    await rebuildToHeal(ann);
    assert.equal(ann.replica.knownDamage.isHistoryCut, true);
    assert.equal((await ann.work.updateFiles()).removed, 0);
  });

  it('stays, if the peer has less than this copy had', async () => {
    const { world, ann, bea } = await synced();
    for (const name of ['five', 'six']) await commit(ann, `${name}.md`);
    flipCommit(ann, await fileOf(ann, KINDS.tail), 1);
    await rebuildToHeal(ann);
    await world.sync(ann, bea);
    assert.equal(ann.replica.knownDamage.isHistoryCut, true);
  });
});

describe('the slow reading', () => {
  it('reads a large copy in slices, at most once an hour, and all of it within a month', async () => {
    const { first: ann } = await World.begin(1, 1);
    const { storage, clock } = ann.ports;
    for (let at = 0; at < 1_000; at++)
      await storage.replace(`blobs/00/${String(at).padStart(64, '0')}`, Uint8Array.of(1));
    const read = new Set<string>();
    let nowMs = clock.wallMs();
    const replica = Object.create(ann.replica, {
      ports: { value: { ...ann.ports, clock: { wallMs: () => nowMs, monotonicMs: () => 0 } } },
      knownDamage: { value: { suspect: (file: string) => read.add(file) } },
    }) as Replica;
    const slice = async (afterMs: number): Promise<number> => {
      nowMs += afterMs;
      await scrub(replica, { budget: new UpkeepBudget('server'), inTurn: async (work) => work() });
      return read.size;
    };
    assert.equal(await slice(0), 128);
    assert.equal(await slice(SCRUB_INTERVAL_MS - 1), 128);
    assert.equal(await slice(14 * 24 * SCRUB_INTERVAL_MS), 128 + 502);
    assert.equal(readScrubState(storage)?.passMs, null);
    assert.equal(await slice(14 * 24 * SCRUB_INTERVAL_MS), 1_000);
    assert.equal(readScrubState(storage)?.passMs, nowMs);
  });
});
