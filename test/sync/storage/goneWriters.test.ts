/** Merging the folders of writers that are gone, at the moments when it could lose something. */
import assert from 'node:assert/strict';
import { WnError } from '../../../src/core/errors.js';
import type { FileStorage } from '../../../src/core/ports.js';
import { decodeMessage, encodeMessage } from '../../../src/sync/session/frames.js';
import { interleaveSegments } from '../../../src/sync/storage/interleave.js';
import { keyFilesIn, segmentsInListing } from '../../../src/sync/storage/names.js';
import type { Segment } from '../../../src/sync/storage/segment.js';
import { SimBucket } from '../../sim/filestorage.js';
import type { Device } from '../../simulation/device.js';
import { settleFiles, syncFiles } from '../../simulation/storage.js';
import { World } from '../../simulation/world.js';

const YEAR_MS = 365 * 86_400_000;

describe('writers that are gone', function () {
  let world: World;
  let bucket: SimBucket;
  let merger: Device;
  let reader: Device;
  let gone: readonly Device[];

  const changed = (storage: Partial<FileStorage>): FileStorage =>
    Object.assign(bucket.at(), storage);
  const undeletable = (): FileStorage =>
    changed({ delete: () => Promise.reject(new WnError('denied', 'no right to delete')) });
  const write = async (device: Device, name: string, storage = bucket.at()): Promise<void> => {
    device.files.save(name, Buffer.from(name));
    assert.equal((await syncFiles(device, storage))?.error, null);
  };
  const writers = async (): Promise<number> =>
    new Set(segmentsInListing(await bucket.at().list('')).map(({ writer }) => writer)).size;
  /** The reader only pulls, so nobody stores again what a merge has lost. */
  const assertReads = async (names: readonly string[], storage = bucket.at()): Promise<void> => {
    const outcome = await syncFiles(reader, storage, 'pull');
    assert.deepEqual(outcome?.troubles, { gone: 0, damaged: 0, late: 0, locked: 0 });
    for (const name of [...gone.map((each) => each.name), ...names]) {
      assert.notEqual(reader.files.find(name), null, name);
    }
  };

  beforeEach(async () => {
    world = await World.begin(7, 6);
    bucket = new SimBucket();
    await settleFiles(world, bucket);
    [merger, reader, ...gone] = world.devices as [Device, Device, ...Device[]];
    for (const device of gone) await write(device, device.name, undeletable());
    for (const device of world.devices) device.clock.jump(YEAR_MS);
  });

  it('may come back between the merge and the deletion', async () => {
    const storage = changed({
      delete: async (names) => {
        await write(gone[0]!, 'back');
        await bucket.at().delete(names);
      },
    });
    await write(merger, 'merged', storage);
    assert((await writers()) <= 4);
    await assertReads(['back', 'merged']);
  });

  it('may be merged while another device reads them', async () => {
    let merging: Promise<void> | null = null;
    const storage = changed({
      get: async (name) => {
        await (merging ??= write(merger, 'merged'));
        return bucket.at().get(name);
      },
    });
    await assertReads(['merged'], storage);
  });

  it('are merged only once if nobody may delete, and deleted once somebody may', async () => {
    await write(merger, 'one', undeletable());
    const before = await writers();
    await write(merger, 'two', undeletable());
    assert.equal(await writers(), before);
    await write(gone[0]!, 'three');
    assert((await writers()) <= 3);
    await assertReads(['one', 'two', 'three']);
  });

  it('keep the keys file of an earlier version, unless the storage checks deletions', async () => {
    const [{ name, folder } = assert.fail()] = keyFilesIn(await bucket.at().list(''));
    const earlier = `${folder}/${'e'.repeat(32)}/keys`;
    bucket.write(earlier, bucket.files.get(name)!.bytes);
    for (const deletesOnlyAsListed of [false, true]) {
      await world.admit(merger, 7);
      await write(merger, `${deletesOnlyAsListed}`, changed({ deletesOnlyAsListed }));
      assert.equal(bucket.files.has(earlier), !deletesOnlyAsListed);
    }
  });
});

describe('segments of several writers', () => {
  const bytes = (text: string): Uint8Array => Buffer.from(text);
  const part = (time: bigint, text: string, last = true) => ({
    time,
    frame: encodeMessage({ type: 'part', last, bytes: bytes(text) }),
  });
  const entry = (after: number, text: string, last = true) => ({
    time: 0n,
    frame: encodeMessage({ type: 'records', after, last, bytes: bytes(text) }),
  });
  const merged = (...all: Segment['frames'][]): string =>
    interleaveSegments(all.map((frames) => ({ frames, spans: [], strong: null, absent: [] })))
      .frames.map(({ frame }) => decodeMessage(frame) as { bytes: Uint8Array })
      .map((message) => Buffer.from(message.bytes).toString())
      .join(' ');

  it('merge by time, in each writer’s order, with split commits in one piece', () => {
    const ann = [part(1n, 'a1'), part(5n, 'x', false), part(5n, 'a2'), part(2n, 'a3')];
    const ben = [part(3n, 'b1'), part(5n, 'x', false), part(5n, 'b2')];
    assert.equal(merged(ann, ben, ann), 'a1 b1 x a2 a3 x b2');
  });

  it('put the entries of the strong log last, by their index', () => {
    const ann = [entry(4, 'e5', false), entry(4, 'e6'), part(9n, 'a1')];
    assert.equal(merged(ann, [entry(0, 'e1')]), 'a1 e1 e5 e6');
  });
});
