/** Chunks that are stored as differences: with little room, on a damaged base, and in a backup. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { filesBelow } from '../../support/findSecrets.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';
import { found, invite, MB, noise } from './support.js';

/** Each version changes every chunk a little. */
function version(day: number, bytes: number): Buffer {
  const content = noise('data', bytes);
  for (let at = 500; at < bytes - 9; at += 20_000) content.write(`day ${day}`, at);
  return content;
}

const contentOf = (machine: SimMachine, path: string) =>
  fs.readFileSync(join(machine.folder, path));
const bytesBelow = (folder: string) =>
  filesBelow(folder).reduce((sum, [, { length }]) => sum + length, 0);

async function commitVersion(machine: SimMachine, day: number, bytes: number): Promise<string> {
  machine.write('data.bin', version(day, bytes));
  return (await machine.ok('commit', '--force', '-m', `day ${day}`)).commit;
}

describe('versions that are stored as differences', function () {
  this.timeout(120_000);

  for (const killAfterMs of [null, 20, 60, 150]) {
    it(`lose their purged base with 1.5 MB free${killAfterMs ? `, and a kill after ${killAfterMs} ms` : ''}`, () =>
      inWorld(async (world) => {
        const ann = world.machine('ann');
        const disk = ann.useSmallDisk(60 * MB);
        await found(ann);
        await commitVersion(ann, 1, 6 * MB);
        await commitVersion(ann, 2, 6 * MB);
        ann.write('copy.bin', version(2, 6 * MB));
        await ann.ok('commit', '--force', '-m', 'copy');
        const purge = ['purge', 'data.bin', '--ignore', '--yes'];
        disk.fill(1.5 * MB);
        if (killAfterMs === null) await ann.ok(...purge);
        else {
          const command = ann.start(...purge);
          await world.advance(killAfterMs);
          await command.kill();
          await ann.reboot();
          await ann.run(...purge);
        }
        await ann.ok('gc');
        disk.empty();
        const stored = filesBelow(join(ann.folder, '.wn/blobs'));
        assert.ok(stored.every(([, content]) => !content.includes('day 1')));
        await ann.ok('fsck', '--full');
        ann.remove('copy.bin');
        await ann.ok('restore', 'copy.bin');
        assert.ok(contentOf(ann, 'copy.bin').equals(version(2, 6 * MB)));
      }));
  }

  it('stay whole at an anchor whose base is damaged on its disk, though not in its memory', () =>
    inWorld(async (world) => {
      const [ann, host] = [await found(world.machine('ann')), world.machine('a1')];
      await ann.ok('anchors', 'add', (await host.serveAnchor()).address);
      for (const day of [1, 2]) {
        await commitVersion(ann, day, 2 * MB);
        await ann.ok('sync');
      }
      const packs = fs.readdirSync(host.folder, { recursive: true, encoding: 'utf8' });
      const files = packs
        .filter((name) => name.endsWith('.pack'))
        .map((name) => join(host.folder, name));
      const largest = files.toSorted((a, b) => fs.statSync(b).size - fs.statSync(a).size)[0]!;
      const fd = fs.openSync(largest, 'r+');
      fs.writeSync(fd, Buffer.alloc(100), 0, 100, MB / 2);
      fs.closeSync(fd);
      await commitVersion(ann, 3, 2 * MB);
      await ann.ok('sync');
      const ben = await invite(world, ann, 'ben');
      assert.ok(contentOf(ben, 'data.bin').equals(version(3, 2 * MB)));
    }));

  for (const drops of [false, true]) {
    it(`take little room in a backup${drops ? ', also if they are fetched for it' : ''}`, () =>
      inWorld(async (world) => {
        const ann = await found(world.machine('ann'));
        await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
        const commits: string[] = [];
        for (let day = 0; day < 12; day++) commits.push(await commitVersion(ann, day, 1.2 * MB));
        await ann.ok('sync');
        const copyBytes = bytesBelow(join(ann.folder, '.wn/blobs'));
        if (drops) await ann.ok('gc', '--old-versions', '0s');
        const file = join(world.root, 'backup');
        await ann.ok('backup', file);
        assert.ok(
          fs.statSync(file).size < (drops ? 3.5 : 1.25) * copyBytes,
          `${fs.statSync(file).size} bytes`,
        );
        const ben = world.machine('ben');
        await ben.ok('restore-backup', file, '.');
        await ben.ok('fsck', '--full');
        for (const [day, commit] of commits.entries()) {
          const to = join(world.root, `day-${day}`);
          await ben.ok('restore', 'data.bin', '--at', commit, '--to', to);
          assert.ok(fs.readFileSync(join(to, 'data.bin')).equals(version(day, 1.2 * MB)));
        }
      }));
  }

  it('make a backup exit with 3 if their base is damaged', () =>
    inWorld(async (world) => {
      const ann = await found(world.machine('ann'));
      for (const day of [1, 2]) await commitVersion(ann, day, 1.2 * MB);
      const folder = join(ann.folder, '.wn/blobs');
      const [name, content] = filesBelow(folder).toSorted((a, b) => b[1].length - a[1].length)[0]!;
      content[MB / 2]! ^= 1;
      fs.rmSync(join(folder, name));
      fs.writeFileSync(join(folder, name), content);
      assert.equal((await ann.run('backup', join(world.root, 'backup'))).exit, 3);
    }));
});
