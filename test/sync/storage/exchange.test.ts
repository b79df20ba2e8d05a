/** Devices that reach each other through a storage, on simulated machines. */
import assert from 'node:assert/strict';
import {
  STORED_FILE_REUPLOAD_AFTER_MS,
  STORED_SMALL_SEGMENTS_MAX,
} from '../../../src/core/limits.js';
import { segmentsInListing } from '../../../src/sync/storage/names.js';
import { withoutSupersededSegments } from '../../../src/sync/storage/survey.js';
import { SimBucket } from '../../sim/filestorage.js';
import type { Device } from '../../simulation/device.js';
import { settleFiles, syncFiles } from '../../simulation/storage.js';
import { World } from '../../simulation/world.js';
import { noise } from '../../support/noise.js';

const NO_TROUBLES = { gone: 0, damaged: 0, late: 0, locked: 0 };

describe('an exchange with a storage', function () {
  let world: World;
  let bucket: SimBucket;
  let ann: Device;
  let bea: Device;

  beforeEach(async () => {
    world = await World.begin(7, 2);
    bucket = new SimBucket();
    [ann, bea] = [world.device(0), world.device(1)];
    await settleFiles(world, bucket);
  });

  const edit = async (device: Device, text: string): Promise<void> => {
    world.passTime();
    device.files.save('a.md', Buffer.from(text));
    await syncFiles(device, bucket.at());
  };
  const read = ({ files }: Device): string =>
    Buffer.from(
      (files.find('a.md') as { content: { bytes: Uint8Array } }).content.bytes,
    ).toString();

  it('makes one request if there is nothing to do', async () => {
    for (const device of world.devices) {
      const before = bucket.requests;
      const outcome = await syncFiles(device, bucket.at());
      assert.deepEqual(outcome?.troubles, NO_TROUBLES);
      assert.equal(bucket.requests - before, 1, device.name);
    }
  });

  it('merges old segments, so that a new copy needs few requests', async () => {
    const first = bucket.requests;
    for (let at = 0; at < 100; at++) await edit(ann, `${at}\n`);
    // Each edit is a list and a write. Merging adds a write and a deletion, and reads nothing.
    assert(bucket.requests - first <= 250, `${bucket.requests - first} requests`);
    const listed = segmentsInListing(await bucket.at().list(''));
    const whole = withoutSupersededSegments(listed);
    assert(whole.length <= STORED_SMALL_SEGMENTS_MAX + 2, `${whole.length} segments`);
    assert(listed.length <= 3 * STORED_SMALL_SEGMENTS_MAX, `${listed.length} files`);
    const before = bucket.requests;
    await syncFiles(bea, bucket.at());
    assert.equal(read(bea), '99\n');
    assert(bucket.requests - before <= whole.length + 4, `${bucket.requests - before} requests`);
  });

  it('stores again what an old state lacks, once, and changes no file here', async () => {
    const old = bucket.files;
    await edit(ann, 'new\n');
    await syncFiles(bea, bucket.at());
    bucket.files = old;
    const healed = [];
    for (const device of world.devices) {
      const outcome = await syncFiles(device, bucket.at());
      assert.deepEqual(outcome?.troubles, NO_TROUBLES);
      assert.equal(read(device), 'new\n');
      healed.push(outcome?.healed);
    }
    assert.deepEqual(healed, [1, 0]);
  });

  it('waits an hour before a large upload to a folder whose files may only be late', async () => {
    ann.files.save('film.mp4', noise(9_000_000, 1));
    await syncFiles(ann, bucket.at());
    for (const { name, size } of await bucket.at().list(''))
      if (size > 100_000) bucket.write(name, null);
    const sync = () => syncFiles(ann, bucket.at(), 'sync', { isCarried: true });
    const { files } = bucket;
    const gone = (await sync())?.troubles.gone ?? 0;
    assert(gone > 0);
    assert.equal(bucket.files, files);
    ann.clock.jump(STORED_FILE_REUPLOAD_AFTER_MS);
    assert.equal((await sync())?.healed, gone);
  });

  it('stores the chunks of a segment again that stays away', async () => {
    const film = noise(1_200_000, 1);
    ann.files.save('film.mp4', film);
    await syncFiles(ann, bucket.at());
    const large = (await bucket.at().list('')).find(({ size }) => size > film.length);
    bucket.write(large!.name, null);
    await syncFiles(bea, bucket.at());
    assert.equal(bea.files.find('film.mp4'), null);
    for (const device of [ann, bea]) await syncFiles(device, bucket.at());
    assert.notEqual(bea.files.find('film.mp4'), null);
  });

  it('stores again what stays away, also for others', async () => {
    await edit(ann, 'new\n');
    await syncFiles(bea, bucket.at());
    const [newest = ''] = [...bucket.files.keys()].slice(-1);
    bucket.write(newest, null);
    assert.equal((await syncFiles(bea, bucket.at()))?.healed, 1);
    const cid = await world.admit(ann, 7);
    await settleFiles(world, bucket);
    assert.equal(read(cid), 'new\n');
  });

  it('fills a storage that was emptied', async () => {
    await edit(ann, 'new\n');
    bucket.files = new Map();
    await syncFiles(ann, bucket.at());
    const cid = await world.admit(ann, 7);
    await settleFiles(world, bucket);
    assert.equal(read(cid), 'new\n');
  });

  it('pushes without taking anything in, and pulls without writing', async () => {
    await edit(ann, 'new\n');
    bea.files.save('b.md', Buffer.from('b\n'));
    const pushed = await syncFiles(bea, bucket.at(), 'push');
    assert.deepEqual([pushed?.sent, pushed?.added], [1, 0]);
    assert(bea.files.find('a.md') === null || read(bea) !== 'new\n');
    const files = bucket.files;
    assert.equal((await syncFiles(bea, bucket.at(), 'pull'))?.added, 1);
    assert.equal(read(bea), 'new\n');
    assert.equal(bucket.files, files);
  });
});
