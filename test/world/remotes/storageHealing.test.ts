/** Devices heal a storage whose files are damaged or missing. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { SimBucket } from '../../sim/filestorage.js';
import { noise } from '../../support/noise.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const DAY_MS = 86_400_000;
const HEALED = /healed origin: stored the data of 1 damaged or missing file there again/;

/** None changes the file's tag, as on a disk that rots. */
const FAULTS = {
  flipped: (bytes: Uint8Array) =>
    bytes.map((byte, at) => (at === bytes.length - 20 ? ~byte : byte)),
  cut: (bytes: Uint8Array) => bytes.slice(0, bytes.length >> 1),
  missing: () => null,
};

function damage(bucket: SimBucket, name: string, fault: keyof typeof FAULTS): void {
  const file = bucket.files.get(name)!;
  const bytes = FAULTS[fault](file.bytes);
  if (fault === 'flipped')
    bucket.files = new Map(bucket.files).set(name, { ...file, bytes: bytes! });
  else bucket.write(name, bytes);
}

async function setUp(world: SimWorld, decides = false) {
  const [ann, ticket] = [world.machine('ann'), join(world.root, 'ticket')];
  ann.write('lock.md', 'The lock.\n');
  ann.write('large.txt', Buffer.from(noise(40_000, 1)).toString('hex'));
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('remote', 'add', 'origin', 's3://notes/team?endpoint=https://storage');
  await ann.ok('sync', '-m', 'start');
  if (decides) await ann.ok('anchors', 'add', 'origin');
  await ann.ok('invite', '--act', 'write,strong', '--expires', '365d', '--out', ticket);
  await ann.ok('sync');
  const bucket = world.network.buckets[0]!;
  const named = (pattern: RegExp) => [...bucket.files.keys()].filter((name) => pattern.test(name));
  const joined = async (name: string): Promise<SimMachine> => {
    const machine = world.machine(name);
    await machine.ok('join', ticket, '.', '--as', 'ci');
    assert.equal(machine.read('large.txt'), ann.read('large.txt'));
    return machine;
  };
  return { ann, bucket, ticket, named, joined };
}

async function noteOfSync(machine: SimMachine): Promise<string> {
  return (await machine.ok('sync')).note ?? '';
}

async function count(machine: SimMachine): Promise<number> {
  await machine.ok('set', 'lock.md', 'build++', '--strong');
  return Number(/build: (\d+)/.exec(machine.read('lock.md'))?.[1]);
}

describe('a storage with a bad file', function () {
  for (const [kind, pattern] of Object.entries({ segment: /0{8}-0{8}$/, 'keys file': /keys$/ })) {
    for (const fault of ['flipped', 'cut', 'missing'] as const) {
      it(`is healed by the next sync after a ${fault} ${kind} has stopped a new device`, () =>
        inWorld(async (world) => {
          const { ann, bucket, ticket, named, joined } = await setUp(world);
          damage(bucket, named(pattern).at(-1)!, fault);
          const { exit, failure } = await world.machine('ben').run('join', ticket, '.');
          assert.notEqual(exit, 0);
          assert.doesNotMatch(failure!.message, /accept-loss/);
          if (kind === 'segment' && fault !== 'missing')
            assert.notEqual((await ann.run('doctor')).exit, 0);
          assert.match(await noteOfSync(ann), HEALED);
          assert.equal(await noteOfSync(ann), '');
          assert.deepEqual(named(/damaged$/), []);
          await joined('cat');
        }));
    }
  }

  it('is read once in a month by a timer, and never again by a runner', () =>
    inWorld(async (world) => {
      const { ann, bucket, named, joined } = await setUp(world);
      const runner = await joined('runner');
      await ann.ok('sync');
      damage(bucket, named(/0{8}-0{8}$/)[0]!, 'flipped');
      const [before, notes] = [bucket.requesters.length, [] as string[]];
      for (let day = 0; day < 30; day += 3) {
        await world.advance(3 * DAY_MS);
        notes.push(await noteOfSync(ann));
        await runner.ok('pull');
      }
      assert.equal(notes.filter((note) => HEALED.test(note)).length, 1);
      const requestsOf = (name: string) =>
        bucket.requesters.slice(before).filter((each) => each === name);
      assert.ok(requestsOf('ann').length <= 25, `${requestsOf('ann').length} requests`);
      // One listing for each pull, and the two segments that the healing has written.
      assert.ok(requestsOf('runner').length <= 12, `${requestsOf('runner').length} requests`);
    }));

  it('shows in the metrics from the pull that finds it until the sync that heals it', () =>
    inWorld(async (world) => {
      const { ann, bucket, named } = await setUp(world);
      const metrics = async () => (await ann.run('stats', '--prometheus')).text;
      damage(bucket, named(/0{8}-0{8}$/)[0]!, 'missing');
      await ann.ok('pull');
      assert.match(await metrics(), /^wn_problems.*check="disk".* 1$/m);
      assert.match((await ann.run('doctor')).text, /origin: 1 file there is damaged or missing/);
      await ann.ok('sync', 'origin');
      assert.match(await metrics(), /^wn_problems.*check="disk".* 0$/m);
    }));

  it('keeps a file whose data no device has, until somebody accepts the loss', () =>
    inWorld(async (world) => {
      const { ann, bucket, named, joined } = await setUp(world);
      const runner = await joined('runner');
      runner.write('result.txt', 'Passed.\n');
      const before = named(/\d$/);
      await runner.ok('sync', '-m', 'result');
      const name = named(/\d$/).findLast((each) => !before.includes(each))!;
      damage(bucket, name, 'cut');
      assert.match(
        (await ann.start('sync').wait()).failure?.message ?? '',
        /wn fsck --repair --accept-loss/,
      );
      assert.ok(bucket.files.has(name));
      const { lost } = await ann.ok('fsck', '--repair', '--accept-loss');
      assert.deepEqual(lost, ['deleted 1 damaged file in origin']);
      assert.equal(await noteOfSync(ann), '');
    }));

  for (const [which, at] of Object.entries({ first: 0, older: -2, newest: -1 })) {
    for (const fault of ['cut', 'missing'] as const) {
      it(`gets its ${fault} ${which} slot back, with the commits in it`, () =>
        inWorld(async (world) => {
          const { ann, bucket, named, joined } = await setUp(world, true);
          for (const text of ['One.\n', 'Two.\n']) {
            await ann.ok('claim', 'lock.md');
            ann.write('note.md', text);
            await ann.ok('commit');
            await count(ann);
            await ann.ok('release', 'lock.md');
          }
          ann.write('note.md', 'Three.\n');
          await ann.ok('commit');
          await count(ann);
          damage(
            bucket,
            named(/\/log-/)
              .sort()
              .at(at)!,
            fault,
          );
          assert.match(await noteOfSync(ann), HEALED);
          const ben = await joined('ben');
          assert.equal(ben.read('note.md'), 'Three.\n');
          assert.deepEqual([await count(ben), await count(ann)], [4, 5]);
        }));
    }
  }

  it('gives a new device all commits, although the first ones are now in the last segment', () =>
    inWorld(async (world) => {
      const { ann, bucket, named, joined } = await setUp(world, true);
      const [[first], ben] = [named(/0{8}-0{8}$/), await joined('ben')];
      for (const round of ['One.\n', 'Two.\n']) {
        for (const machine of [ben, ann]) {
          machine.write(`${machine.name}.md`, round);
          await machine.ok('sync', '-m', 'edit');
        }
      }
      damage(bucket, first!, 'missing');
      await count(ann);
      assert.match(await noteOfSync(ann), HEALED);
      ben.write('ben.md', 'Three.\n');
      await ben.ok('sync', '-m', 'edit');
      assert.equal((await joined('cat')).read('ben.md'), 'Three.\n');
    }));

  it('gets no slots back after a rollback, since another copy may know later ones', () =>
    inWorld(async (world) => {
      const { ann, bucket, joined } = await setUp(world, true);
      const [ben, older] = [await joined('ben'), bucket.files];
      for (const machine of [ann, ann, ben]) await count(machine);
      bucket.files = older;
      for (let round = 0; round < 2; round++) await ann.run('sync');
      const { failure } = await ann.run('set', 'lock.md', 'build++', '--strong');
      assert.match(failure?.message ?? '', /has lost decisions/);
    }));
});
