/** Backups of a copy that leaves old versions to its remotes. */
import assert from 'node:assert/strict';
import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { sample } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { found, invite, MB, noise, outputOf } from './support.js';

/** The first version is so long that a chunk lists its chunks. */
const VERSIONS = [noise('first', 12 * MB), noise('second', 2 * MB), noise('third', 2 * MB)];
const SOURCES = ['storage', 'folder'];

async function commitVersions(machine: SimMachine): Promise<string[]> {
  const commits: string[] = [];
  for (const version of VERSIONS) {
    machine.write('film.mp4', version);
    commits.push((await machine.ok('commit', '-m', 'cut')).commit);
  }
  return commits;
}

/** Ben has only the newest version, and no room for the others. */
async function smallLaptop(world: SimWorld, source: string) {
  const ann = await found(world.machine('ann'));
  const commits = await commitVersions(ann);
  const disk = world.machine('ben').useSmallDisk(24 * MB);
  const usb = join(world.root, 'usb');
  await ann.ok('remote', 'add', 'usb', `file:${usb}`);
  await ann.ok('sync');
  const ben = await invite(world, ann, 'ben');
  const remote = source === 'storage' ? usb : ann.folder;
  if (source === 'folder') await ben.ok('remote', 'set-url', 'origin', remote);
  return { ben, disk, commits, unplug: () => renameSync(remote, `${remote}.away`) };
}

describe('a backup of a copy without old versions', () => {
  for (const source of sample(SOURCES, (each) => each === 'folder')) {
    it(`takes them from a ${source}, and needs no room for them in the copy`, () =>
      inWorld(async (world) => {
        const { ben, disk, commits, unplug } = await smallLaptop(world, source);
        const file = join(world.root, 'backup');
        const before = disk.freeBytes;
        assert.ok((await ben.ok('bundle', join(world.root, 'bundle'))).bytes > 16 * MB);
        assert.ok(before - disk.freeBytes < 200_000);
        disk.fill(MB);
        await ben.ok('backup', file);
        unplug();
        const trial = world.machine('trial');
        assert.doesNotMatch(await outputOf(trial, 0, 'restore-backup', file, '.'), /lacks/);
        assert.match(await trial.text('fsck', '--full'), /^whole/);
        for (const at of [0, 1]) {
          const to = join(world.root, `version${at}`);
          await trial.ok('restore', 'film.mp4', '--at', commits[at]!, '--to', to);
          assert.ok(readFileSync(join(to, 'film.mp4')).equals(VERSIONS[at]!));
        }
      }));
  }

  for (const source of sample(SOURCES, (each) => each === 'storage')) {
    it(`takes them from a ${source} after a pull that had no room for them`, () =>
      inWorld(async (world) => {
        const { ben, disk, commits, unplug } = await smallLaptop(world, source);
        disk.fill(8 * MB);
        const exit = source === 'storage' ? 1 : 3;
        assert.match(await outputOf(ben, exit, 'pull', '--old-versions'), /disk is (too )?full/);
        const file = join(world.root, 'backup');
        const before = disk.freeBytes;
        assert.equal((await ben.ok('backup', file)).missing, 0);
        assert.ok(before - disk.freeBytes < 200_000);
        unplug();
        assert.match(
          await outputOf(ben, 3, 'backup', `${file}2`),
          /missing here and in the backup/,
        );
        const trial = world.machine('trial');
        await trial.ok('restore-backup', file, '.');
        assert.match(await trial.text('fsck', '--full'), /^whole/);
        const to = join(world.root, 'first');
        await trial.ok('restore', 'film.mp4', '--at', commits[0]!, '--to', to);
        assert.ok(readFileSync(join(to, 'film.mp4')).equals(VERSIONS[0]!));
      }));
  }

  it('fails the manual’s check if it lacks them', () =>
    inWorld(async (world) => {
      const { ben, unplug } = await smallLaptop(world, 'storage');
      const file = join(world.root, 'backup');
      unplug();
      assert.match(await outputOf(ben, 3, 'backup', file), /lacks 2 old versions/);
      const trial = world.machine('trial');
      const warning = await outputOf(trial, 0, 'restore-backup', '-q', file, '.');
      assert.match(warning, /the backup is incomplete: it lacks 2 old versions/);
      assert.match(await trial.text('fsck', '--full'), /^no damage.*\n.*2 old versions/);
    }));
});
