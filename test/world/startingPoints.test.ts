/** Runners that begin at a starting point, and the starting points that they must not use. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { signerFromSeed } from '../../src/core/model/crypto.js';
import { encodeRecord, readRecord } from '../../src/core/model/frame.js';
import { nodeDeflate } from '../../src/node/deflate.js';
import { loadOrCreateDeviceKey } from '../../src/node/home.js';
import {
  itemsOfPiece,
  PieceWriter,
  verifyStartingPoint,
} from '../../src/repo/startingPoint/pieces.js';
import { SimRng } from '../sim/random.js';
import { filesBelow } from '../support/findSecrets.js';
import { inWorld } from './load.js';
import { assertCopiesAgree, binaryWith, secretsIn } from './purge/secrets.js';
import type { SimMachine, SimWorld } from './world.js';

const PLACES = ['bucket', 'anchor'] as const;

async function setUp(
  world: SimWorld,
  place: (typeof PLACES)[number],
  { ownerSyncs = true, isLarge = false } = {},
) {
  const desk = world.machine('desk');
  desk.write('number.md', '---\nbuild: 0\n---\n');
  desk.write('small.bin', binaryWith('first', 40_000));
  if (isLarge) {
    desk.write('large.bin', binaryWith('large', 1_200_000));
    desk.write('long.txt', 'A text that needs several items.\n'.repeat(8_000));
  }
  desk.write('private.md', 'SECRET-text\n');
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('commit', '--force', '-m', 'start');
  desk.write('small.bin', binaryWith('second', 40_000));
  await desk.ok('commit', '-m', 'a second version');
  const server = world.machine('a1');
  if (place === 'anchor') await desk.ok('anchors', 'add', (await server.serveAnchor()).address);
  else {
    await desk.ok('remote', 'add', 'origin', 's3://bucket/state');
    await desk.ok('sync');
    await desk.ok('anchors', 'add', 'origin');
  }
  const invite = async (by: SimMachine, name: string, act = 'write,strong') => {
    const ticket = join(world.root, `${name}.ticket`);
    const { cap } = await by.ok('invite', '--act', act, '--out', ticket);
    await by.ok('sync');
    return { ticket, cap };
  };
  const ci = await invite(desk, 'ci');
  /** Returns the runner, and whether it began at a starting point. */
  const joined = async (name: string, flags = ['--as', 'ci'], ticket = ci.ticket) => {
    const runner = world.machine(name);
    const joining = runner.startWith({ cwd: runner.folder, env: { WN_LOG: 'debug' } }, [
      'join',
      ticket,
      '.',
      ...flags,
    ]);
    assert.equal((await joining.wait()).exit, 0, joining.output);
    return { runner, hasSkipped: joining.stderr.includes('began at the starting point') };
  };
  const build = async (name: string) => {
    const { runner, hasSkipped } = await joined(name);
    const { values } = await runner.ok('set', 'number.md', 'build++', '--strong');
    runner.write(`builds/${name}.txt`, `${values.build}\n`);
    await runner.ok('sync', '-m', name);
    return { runner, hasSkipped, number: values.build };
  };
  // Only a second runner shows that the jobs join.
  const { runner: earlier } = await joined('earlier');
  earlier.write('builds/earlier.txt', '');
  await earlier.ok('sync', '-m', 'earlier');
  earlier.emptyFolder();
  assert.equal((await build('first')).hasSkipped, false);
  if (ownerSyncs) await desk.ok('sync');
  /** The files that hold a starting point, with functions that replace them. */
  const stored = (): (readonly [Uint8Array, (bytes: Uint8Array) => void])[] => {
    if (place === 'anchor')
      return filesBelow(world.root)
        .filter(([path]) => path.endsWith('starting-point'))
        .map(([path, bytes]) => [bytes, (now) => writeFileSync(join(world.root, path), now)]);
    const { files } = world.network.buckets[0]!;
    const home = [...files.keys()].find((name) => name.endsWith('keys'))!.split('/')[0]!;
    return [...files]
      .filter(([name]) => !name.startsWith(home) && /\d{8}-\d{8}$/.test(name))
      .map(([, { bytes }]) => [Uint8Array.from(bytes), (now) => bytes.set(now)]);
  };
  return { desk, invite, joined, build, stored };
}

for (const place of PLACES) {
  describe(`a starting point at ${place === 'anchor' ? 'an anchor' : 'a bucket'}`, function () {
    it('gives runners the state of a full fold, and only runners', () =>
      inWorld(async (world) => {
        const { desk, build, joined } = await setUp(world, place, { isLarge: true });
        const [second, third] = [await build('second'), await build('third')];
        assert.deepEqual([second.hasSkipped, third.hasSkipped, third.number], [true, true, 3]);
        // The first version of small.bin stays where it is.
        assert.equal((await third.runner.ok('stats')).largeFiles.versionsNotHere, 1);
        await desk.ok('sync');
        for (const file of ['small.bin', 'large.bin', 'long.txt', 'builds/second.txt'])
          assert.deepEqual(
            readFileSync(join(third.runner.folder, file)),
            readFileSync(join(desk.folder, file)),
          );
        const person = await joined('ben', []);
        assert.equal(person.hasSkipped, false);
        for (const machine of [third.runner, desk]) await machine.ok('sync');
        await assertCopiesAgree(desk, third.runner, person.runner);
        await third.runner.reboot();
        await assertCopiesAgree(desk, third.runner);
      }));

    it('comes from wn up, too', () =>
      inWorld(async (world) => {
        const { desk, build } = await setUp(world, place, { ownerSyncs: false });
        await desk.serve('up', '--foreground', '--listen', '127.0.0.1:6000');
        await world.advance(310_000);
        const { hasSkipped, number } = await build('second');
        assert.deepEqual([hasSkipped, number], [true, 2]);
      }));

    it('is left alone if it is damaged', () =>
      inWorld(async (world) => {
        const { build, stored } = await setUp(world, place);
        const [[bytes, replace]] = stored() as [ReturnType<typeof stored>[0]];
        replace(Uint8Array.from(bytes).fill(7, bytes.length - 50, bytes.length - 40));
        const { hasSkipped, number } = await build('second');
        assert.deepEqual([hasSkipped, number], [false, 2]);
      }));

    it('ends with a revocation, until the owner makes another', () =>
      inWorld(async (world) => {
        const { desk, build, invite, joined } = await setUp(world, place);
        const admin = (
          await joined('ben', [], (await invite(desk, 'ben', 'write,delegate')).ticket)
        ).runner;
        await admin.ok('cap', 'revoke', (await invite(admin, 'other', 'read')).cap);
        await admin.ok('sync');
        assert.equal((await build('second')).hasSkipped, false);
        await desk.ok('sync');
        assert.equal((await build('third')).hasSkipped, true);
      }));

    it('ends with a purge, and the next one has nothing of the secret', () =>
      inWorld(async (world) => {
        const { desk, build, stored } = await setUp(world, place);
        world.machine('first').emptyFolder();
        await desk.ok('purge', 'private.md', '--yes');
        await world.advance(5_000);
        assert.deepEqual(stored(), []);
        await desk.ok('sync');
        const { runner, hasSkipped } = await build('second');
        assert.deepEqual([hasSkipped, secretsIn(world)], [true, []]);
        await desk.ok('sync');
        await assertCopiesAgree(desk, runner);
      }));

    it('is not trusted by a runner whose ticket doesn’t descend from its signer', () =>
      inWorld(async (world) => {
        const { desk, invite, joined, build } = await setUp(world, place);
        const all = 'write,delegate,admin,strong,execute,vote,purge';
        const ben = (await joined('ben', [], (await invite(desk, 'ben', all)).ticket)).runner;
        const { ticket } = await invite(ben, 'own');
        const own = (await joined('own', ['--as', 'ci'], ticket)).runner;
        await own.ok('set', 'number.md', 'build++', '--strong');
        own.write('own.txt', 'own\n');
        await own.ok('sync', '-m', 'own');
        const other = (await joined('other', ['--as', 'ci'], ticket)).runner;
        other.write('other.txt', 'other\n');
        await other.ok('sync', '-m', 'other');
        await ben.ok('sync');
        assert.equal((await joined('next', ['--as', 'ci'], ticket)).hasSkipped, true);
        assert.equal((await build('second')).hasSkipped, false);
      }));
  });
}

describe('a bucket whose starting points can’t be reached', () => {
  function cutOff(world: SimWorld) {
    const bucket = world.network.buckets[0]!;
    const home = [...bucket.files.keys()].find((name) => name.endsWith('keys'))!.split('/')[0]!;
    bucket.cutsListing = (prefix) => prefix !== '' && !prefix.startsWith(home);
    return () => (bucket.cutsListing = () => false);
  }

  it('gets a starting point at the next sync', () =>
    inWorld(async (world) => {
      const { desk, build, stored } = await setUp(world, 'bucket', { ownerSyncs: false });
      const heal = cutOff(world);
      await desk.ok('sync');
      assert.deepEqual(stored(), []);
      heal();
      await desk.ok('sync');
      assert.equal((await build('second')).hasSkipped, true);
    }));

  it('still takes commits after a revocation', () =>
    inWorld(async (world) => {
      const { desk, invite, joined } = await setUp(world, 'bucket');
      const { cap } = await invite(desk, 'other', 'read');
      cutOff(world);
      await desk.ok('cap', 'revoke', cap);
      await desk.run('sync');
      desk.write('late.md', 'late\n');
      assert.equal((await desk.run('sync', '-m', 'late')).failure?.code, 'unreachable');
      assert.equal((await joined('ben', [])).runner.read('late.md'), 'late\n');
    }));
});

describe('a starting point with the owner’s signature', () => {
  it('is not used if it has a foreign file, or lacks the logs or the ledger', () =>
    inWorld(async (world) => {
      const { desk, joined, stored } = await setUp(world, 'anchor');
      const [[file, replace]] = stored() as [ReturnType<typeof stored>[0]];
      const point = [];
      for (let read = readRecord(file, 0); read.ok; read = readRecord(file, read.next))
        point.push(read.payload);
      const items = point.slice(1).flatMap((piece) => itemsOfPiece(piece, nodeDeflate));
      const { seed } = await loadOrCreateDeviceKey(desk.home, { rng: new SimRng(world.random) });
      const contents = {
        whole: items,
        foreign: [...items, { ...items[0]!, name: '../planted' }],
        nologs: items.filter(({ name }) => !name.startsWith('logs/')),
        noledger: items.filter(({ name }) => !name.startsWith('strong/')),
      };
      for (const [name, content] of Object.entries(contents)) {
        const writer = new PieceWriter(nodeDeflate);
        for (const item of content) await writer.add(item);
        const signed = await writer.sign(verifyStartingPoint(point), signerFromSeed(seed));
        replace(Buffer.concat(signed.map(encodeRecord)));
        const { runner, hasSkipped } = await joined(name);
        assert.deepEqual([hasSkipped, runner.has('planted')], [name === 'whole', false], name);
        await assertCopiesAgree(desk, runner);
      }
    }));
});

describe('a runner that is killed while it loads a starting point', () => {
  it('gets the whole workspace with the same command', () =>
    inWorld(async (world) => {
      const { desk, joined } = await setUp(world, 'anchor', { isLarge: true });
      const runner = world.machine('second');
      const joining = runner.start('join', join(world.root, 'ci.ticket'), '.', '--as', 'ci');
      await world.until(() => runner.has('.wn/index/loading') && runner.has('.wn/logs'));
      await joining.kill();
      await joined('second');
      assert.equal(runner.read('long.txt'), desk.read('long.txt'));
      await assertCopiesAgree(desk, runner);
    }));
});
