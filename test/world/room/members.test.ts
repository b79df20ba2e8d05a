/** Each member learns that a remote has no room, and no hint erases a file that takes little of it. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { followPurgeHint, found, hasNoise, invite, MB, noise, outputOf } from './support.js';

async function withQuota(world: SimWorld, quota: string) {
  const [host, ann] = [world.machine('a1'), await found(world.machine('ann'))];
  let anchor = await host.serveAnchor();
  const setQuota = async (to: string): Promise<void> => {
    await anchor.stop();
    host.write('root/anchor.json', JSON.stringify({ quota: to }));
    anchor = await host.serveAnchor();
  };
  await setQuota(quota);
  await ann.ok('anchors', 'add', anchor.address);
  return { ann, setQuota };
}

async function add(machine: SimMachine, path: string, bytes: number, seed = path): Promise<void> {
  machine.write(path, noise(seed, bytes));
  await machine.ok('commit', '-m', path);
}

async function noRoomOf(machine: SimMachine): Promise<Json> {
  const { findings } = (await machine.run('doctor')).result;
  return findings.find(({ kind }: Json) => kind === 'no_room');
}

describe('no room at a remote', () => {
  it('is a finding of members that sync or only pull, until the quota is raised', () =>
    inWorld(async (world) => {
      const { ann, setQuota } = await withQuota(world, '1MB');
      const [ben, cy] = [await invite(world, ann, 'ben'), await invite(world, ann, 'cy')];
      await add(ben, 'party.mp4', 2 * MB);
      await ben.partly('sync');
      const cause = /no room for party\.mp4 \(2\.0 MB\), because the workspace’s quota there is 1/;
      for (const [each, command] of [
        [ann, 'sync'],
        [cy, 'pull'],
      ] as const) {
        for (const round of ['first', 'second']) {
          const said = await outputOf(each, 3, command);
          assert.match(said, cause, round);
          assert.doesNotMatch(said, /a copy that has it/);
        }
        assert.match(await each.text('status'), cause);
        assert.doesNotMatch(await each.text('status'), /a copy that has it/);
        assert.match((await noRoomOf(each)).repair, /wn purge party\.mp4 --ignore$/);
      }
      for (const command of ['status', 'doctor']) {
        const { findings } = (await ben.run(command, '--json')).result;
        const ofRemote = findings.filter(({ check }: Json) => check === 'remotes');
        assert.deepEqual(
          ofRemote.map(({ kind }: Json) => kind),
          ['no_room', 'sync_failed'],
        );
        const said = await outputOf(ben, command === 'doctor' ? 4 : 0, command);
        assert.equal(said.match(/no room for party/g)?.length, 1, said);
        assert.doesNotMatch(said, /lacks .* of files/);
      }
      await setQuota('5MB');
      for (const each of [ben, ann]) await each.ok('sync');
      await cy.ok('pull');
      for (const each of [ben, ann, cy]) assert.equal(await noRoomOf(each), undefined);
    }));

  const FILLERS: readonly [string, (ann: SimMachine) => Promise<unknown>, RegExp, string][] = [
    ['a video', (ann) => add(ann, 'a.mp4', 3 * MB), /a\.mp4 \(3\.0 MB\)/, 'a.mp4 --ignore'],
    [
      'a deleted video',
      (ann) => add(ann, 'a.mp4', 3 * MB).then(() => ann.ok('rm', 'a.mp4')),
      /a\.mp4 \(deleted, 3\.0 MB\)/,
      'a.mp4',
    ],
    [
      'old versions',
      async (ann) => {
        for (const seed of ['1', '2', '3']) await add(ann, 'a.psd', MB, seed);
      },
      /a\.psd \(3\.0 MB with its old versions\)/,
      'a.psd --keep',
    ],
    [
      'two videos',
      (ann) => add(ann, 'a.mp4', 1.2 * MB).then(() => add(ann, 'b.mp4', 1.8 * MB)),
      /b\.mp4 \(1\.8 MB\), a\.mp4 \(1\.2 MB\)/,
      'b.mp4 --ignore',
    ],
  ];
  for (const [what, fill, named, purge] of FILLERS) {
    it(`names ${what}, and spares the spreadsheet that no longer fits`, () =>
      inWorld(async (world) => {
        const { ann, setQuota } = await withQuota(world, '9MB');
        await add(ann, 'budget.xlsx', 60_000, 'old');
        await fill(ann);
        await ann.ok('sync');
        await setQuota('3MB');
        await add(ann, 'budget.xlsx', 60_000);
        const said = await outputOf(ann, 3, 'sync');
        assert.match(said, /no room for budget\.xlsx/);
        assert.match((await noRoomOf(ann)).message, named);
        assert.equal(await followPurgeHint(ann, said), `purge ${purge}`);
        await world.advance(2_000);
        await ann.ok('sync', '-m', 'after');
        assert.equal(await noRoomOf(ann), undefined);
        assert.ok(hasNoise(await invite(world, ann, 'ben'), 'budget.xlsx', 60_000));
      }));
  }

  it('names each file that it offers to erase, also among others of its kind', () =>
    inWorld(async (world) => {
      const { ann } = await withQuota(world, '3MB');
      await add(ann, 'fill.pdf', 1.6 * MB);
      for (const path of ['a.pdf', 'b.pdf']) await add(ann, path, 0.35 * MB);
      await ann.ok('sync');
      await add(ann, 'late.pdf', 0.9 * MB);
      await ann.partly('sync');
      const { message, repair } = await noRoomOf(ann);
      assert.match(
        message,
        /goes to fill\.pdf \(1\.6 MB\), late\.pdf \(900.*\), 2 other \.pdf files \(700/,
      );
      assert.match(repair, /erase late\.pdf from the history .*: wn purge late\.pdf --ignore$/);
    }));

  it('offers no purge that would take another file, and follows the folder and renames', () =>
    inWorld(async (world) => {
      const { ann } = await withQuota(world, '1MB');
      await add(ann, 'sub/a.mp4', 2 * MB);
      await ann.partly('sync');
      await ann.ok('mv', 'sub/a.mp4', 'b.mp4');
      const status = ann.startWith({ cwd: join(ann.folder, 'sub'), env: {} }, ['status']);
      await status.wait();
      assert.match(status.output, /wn purge \.\.\/b\.mp4 --ignore/);
      await ann.ok('rm', 'b.mp4');
      await add(ann, 'b.mp4', 1_000);
      assert.doesNotMatch(await outputOf(ann, 3, 'sync'), /wn purge/);
    }));

  it('offers no purge if another program has filled the disk', () =>
    inWorld(async (world) => {
      const [ann, server] = [await found(world.machine('ann')), world.machine('server')];
      const disk = server.useSmallDisk(24 * MB);
      world.network.sshHosts.set('server', server);
      await ann.ok('clone', '.', 'server:server/notes');
      disk.fill(2 * MB);
      await add(ann, 'budget.xlsx', 60_000);
      await ann.run('sync');
      const { message, repair } = await noRoomOf(ann);
      assert.match(message, /^origin has no room for budget\.xlsx .*, because its disk is full$/);
      assert.equal(repair, 'free space there and sync again');
    }));

  it('names a full storage and the file, and not this disk', () =>
    inWorld(async (world) => {
      const [ann, drive] = [await found(world.machine('ann')), world.machine('drive')];
      drive.useSmallDisk(2 * MB);
      mkdirSync(drive.folder, { recursive: true });
      await ann.ok('remote', 'add', 'drive', `file:${drive.folder}`);
      await ann.ok('sync');
      await add(ann, 'a.mp4', 3 * MB);
      const { failure } = await ann.run('sync');
      assert.equal(failure?.code, 'disk_full');
      assert.match(failure.message, /^drive has no room for a\.mp4 \(3\.0 MB\)/);
      await ann.ok('pull');
      await followPurgeHint(ann, await ann.text('status'));
      await ann.ok('sync', '-m', 'after');
      assert.equal(await noRoomOf(ann), undefined);
    }));
});
