/** Checks of a damaged log without an index, when its acknowledged end is unknown. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import type { Commit } from '../../src/core/model/commit.js';
import { fsck, gc, repairFromPeer } from '../../src/repo/upkeep/checkAndRepair.js';
import type { CommitRef } from '../../src/repo/history/history.js';
import { segmentPath } from '../../src/repo/log/segment.js';
import { Replica } from '../../src/repo/replica.js';
import { SimKeyValue } from '../sim/keyvalue.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

/** A repository with some commits in two segments, the first of them sealed. */
async function repository(): Promise<{ device: Device; segments: readonly string[] }> {
  const { first: device } = await World.begin(1, 1);
  for (const [index, text] of ['one\n', 'two\n', 'three\n', 'four\n'].entries()) {
    device.files.save('a.md', text);
    await device.work.commit({ message: null });
    const [log] = await device.replica.store.logs();
    assert(log !== undefined);
    if (index === 1) await device.replica.store.seal(log, 1);
  }
  return { device, segments: await device.ports.storage.list('logs') };
}

/** Flips one bit of a file and returns the files that a check then reports. */
async function namedAfterFlip(
  device: Device,
  file: string,
  at: number,
): Promise<readonly string[]> {
  device.disk.flipBit(file, 8 * at);
  const index = new SimKeyValue();
  const ports = { ...device.ports, openIndex: () => Promise.resolve(index) };
  await assert.rejects(
    Replica.reindex(ports, 0),
    (error) => error instanceof WnError && error.code === 'damage',
  );
  const replica = await Replica.reindex(ports, 0, true);
  const { problems } = await fsck(replica, { full: true });
  return problems.map((problem) => problem.file);
}

describe('a check without an index', () => {
  it('calls the last commit damaged, not torn', async () => {
    const { device, segments } = await repository();
    const tail = segments.find((file) => file.endsWith('.seg')) ?? '';
    const bytes = device.disk.bytes(tail)?.byteLength ?? 0;
    assert.deepEqual(await namedAfterFlip(device, tail, bytes - 20), [tail]);
  });

  it('names the damaged segment, and none behind it', async () => {
    const { device, segments } = await repository();
    const sealed = segments.find((file) => file.endsWith('.segz')) ?? '';
    assert.deepEqual(await namedAfterFlip(device, sealed, 30), [sealed]);
  });
});

describe('mending from a peer, which may lack the newest commits', () => {
  /**
   * Three commits that the peer has and two that it lacks. The middle of the first file is damaged.
   */
  async function damaged(
    isSealed: boolean,
  ): Promise<{ ann: Device; peer: Replica; before: string }> {
    const world = await World.begin(4, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    const commit = async (text: string): Promise<void> => {
      ann.files.save(`${text}.md`, `${text}\n`);
      await ann.work.commit({ message: null });
    };
    for (const text of ['one', 'two', 'three']) await commit(text);
    const [log] = await ann.replica.store.logs();
    assert(log !== undefined);
    const sent = (await ann.ports.storage.size(segmentPath(log, 0, 'tail'))) ?? 0;
    await world.sync(ann, bea);
    for (const text of ['four', 'five']) await commit(text);
    const before = ann.replica.view.hash();
    if (isSealed) await ann.replica.store.seal(log, 1);
    const file = segmentPath(log, 0, isSealed ? 'sealed' : 'tail');
    ann.disk.flipBit(
      file,
      8 * (isSealed ? (ann.disk.bytes(file)?.byteLength ?? 0) - 20 : sent - 20),
    );
    return { ann, peer: bea.replica, before };
  }

  it('mends the head of a file, whose commits all stand whole behind it', async () => {
    const world = await World.begin(5, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save('a.md', 'a\n');
    await ann.work.commit({ message: null });
    await world.sync(ann, bea);
    const [log] = await ann.replica.store.logs();
    assert(log !== undefined);
    const file = segmentPath(log, 0, 'tail');
    ann.disk.flipBit(file, 8 * 9);
    const { problems } = await fsck(ann.replica, { full: true });
    assert.deepEqual(await repairFromPeer(ann.replica, bea.replica, problems), [file]);
  });

  it('keeps what stands behind the damage', async () => {
    const { ann, peer, before } = await damaged(false);
    const { problems } = await fsck(ann.replica, { full: false });
    assert.equal((await repairFromPeer(ann.replica, peer, problems)).length, 1);
    await ann.reindex();
    assert.equal(ann.replica.view.hash(), before);
    assert.equal((await fsck(ann.replica, { full: true })).ok, true);
  });

  for (const isSealed of [false, true]) {
    const kind = isSealed ? 'a sealed segment' : 'a tail';
    it(`leaves ${kind} as it is where no index tells what stood there`, async () => {
      const { ann, peer } = await damaged(isSealed);
      const index = new SimKeyValue();
      const ports = { ...ann.ports, openIndex: () => Promise.resolve(index) };
      const replica = await Replica.reindex(ports, 0, true);
      const { problems } = await fsck(replica, { full: false });
      assert.equal(problems.length, 1);
      assert.deepEqual(await repairFromPeer(replica, peer, problems), []);
    });
  }
});

describe('mending from a peer that lies', () => {
  it('takes nothing that its author never signed, where no index knows better', async () => {
    const world = await World.begin(5, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save('a.md', 'one\n');
    await ann.work.commit({ message: null });
    await world.sync(ann, bea);
    const [log] = await ann.replica.store.logs();
    assert(log !== undefined);
    const file = segmentPath(log, 0, 'tail');
    ann.disk.flipBit(file, 8 * ((ann.disk.bytes(file)?.byteLength ?? 0) - 20));
    const { history } = bea.replica;
    const forge = (at: CommitRef): Commit => {
      const commit = history.commit(at);
      return {
        ...commit,
        header: { ...commit.header, hlc: commit.header.hlc + 1n },
        sig: new Uint8Array(64),
      };
    };
    const lying = Object.create(bea.replica, {
      history: { value: Object.create(history, { commit: { value: forge } }) },
    }) as Replica;
    const index = new SimKeyValue();
    const ports = { ...ann.ports, openIndex: () => Promise.resolve(index) };
    const replica = await Replica.reindex(ports, 0, true);
    const { problems } = await fsck(replica, { full: false });
    assert.deepEqual(await repairFromPeer(replica, lying, problems), []);
    assert.deepEqual(await repairFromPeer(replica, bea.replica, problems), [file]);
  });
});

describe('what is kept of replaced files', () => {
  it('goes by age, and beyond its bytes the oldest first', async () => {
    const { first: device } = await World.begin(1, 1);
    const { storage, clock } = device.ports;
    const nowMs = clock.wallMs();
    const save = (agoMs: number, bytes: number): Promise<void> =>
      storage.replace(`tree/saved/${nowMs - agoMs}-ab`, new Uint8Array(bytes));
    for (const [agoMs, bytes] of [
      [5_000, 1],
      [3_000, 40],
      [2_000, 50],
      [1_000, 50],
    ] as const) {
      await save(agoMs, bytes);
    }
    await gc(device.replica, 1, 4_000, 100);
    const left = (await storage.list('tree/saved')).map((file) => nowMs - parseInt(file.slice(11)));
    assert.deepEqual(left, [2_000, 1_000]);
  });
});
