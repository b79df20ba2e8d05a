/** A full copy and partial ones make, edit, move and delete files, also across the borders of their parts. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { Seeded } from '../sim/random.js';
import { noise } from '../support/noise.js';
import { rounds, SEED } from '../support/seed.js';
import { Machine, workspaceOfOne } from './machine.js';

const STEPS = 25;
const NAMES = ['a', 'b', 'c'];
const ONLY = ['a/b', 'c/a/c'];
/** Inside a commit, a blob, and a blob whose old versions a copy may skip. */
const SIZES = [0, 0, 0, 40_000, 1_100_000];

const isWithin = (path: string, folder: string) => `${path}/`.startsWith(`${folder}/`);
const isChosen = (path: string) =>
  !path.includes('/') ||
  ONLY.some((folder) => isWithin(path, folder) || isWithin(folder, dirname(path)));

function contentsOf(machine: Machine, has: (path: string) => boolean = () => true) {
  const paths = machine.files().filter(has);
  return Object.fromEntries(paths.map((path) => [path, machine.read(path).slice(0, 8)]));
}

function foldersOf({ folder }: Machine): string[] {
  const paths = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return paths
    .filter((path) => !path.startsWith('.wn') && fs.statSync(join(folder, path)).isDirectory())
    .sort();
}

describe('partial copies', () => {
  for (let seed = SEED; seed < SEED + rounds(9); seed++) {
    it(`equal their part of the full copy, and lose no file (seed ${seed})`, async function () {
      this.timeout(300_000);
      const random = new Seeded(seed);
      const start = { 'a/b/1.txt': 'file-001', 'c/a/c/2.txt': 'file-002', 'b/a/3.txt': 'file-003' };
      const { desk, dispose } = await workspaceOfOne(start);
      const alive = new Set(Object.values(start));
      const copy = async (name: string, ...flags: string[]) => {
        const [machine, ticket] = [new Machine(desk.root, name), join(desk.root, `${name}.ticket`)];
        await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
        await machine.ok('join', ticket, machine.folder, ...flags);
        return machine;
      };
      const anyFolder = () =>
        Array.from({ length: random.int(1, 3) }, () => random.pick(NAMES)).join('/');
      try {
        await desk.ok('tag', 'live');
        const only = ONLY.flatMap((folder) => ['--only', folder]);
        const chosen = await copy('chosen', ...only);
        const without = await copy('without', '--without', 'b');
        const server = await copy('server', ...only, '--config', 'receive.tag=live');
        const hasWithout = async () => {
          const { without: folders = [] } = await without.ok('status');
          return (path: string) =>
            !folders.some((folder: string) => isWithin(dirname(path), folder));
        };

        for (let step = 10; step < 10 + STEPS; step++) {
          const machine = random.pick([desk, desk, chosen, without]);
          const has =
            machine === chosen ? isChosen : machine === without ? await hasWithout() : () => true;
          const [files, folders] = [machine.files(), foldersOf(machine)];
          const kind = random.pick([
            'make',
            'make',
            'move',
            'move folder',
            'move folder',
            'delete',
          ]);
          const [to, file] = [anyFolder(), files.length > 0 ? random.pick(files) : null];
          const made = `${to}/${step}.bin`;
          let moved: { from: string; to: string } | null = null;
          if (kind === 'make' && has(made)) {
            machine.write(
              made,
              Buffer.concat([Buffer.from(`file-0${step}`), noise(random.pick(SIZES), step)]),
            );
            alive.add(`file-0${step}`);
          } else if (kind === 'move' && file !== null) moved = { from: file, to: made };
          else if (kind === 'delete' && file !== null) {
            alive.delete(machine.read(file).slice(0, 8));
            machine.remove(file);
          } else if (kind === 'move folder' && folders.length > 0) {
            const from = random.pick(folders);
            if (!desk.has(to) && !isWithin(to, from)) moved = { from, to };
          }
          if (moved !== null) machine.rename(moved.from, moved.to);
          const what = `step ${step}: ${kind} on ${machine.name}`;
          // A move into a folder that the copy leaves out may stay uncommitted, and is then taken back.
          if ((await machine.run('commit', '--force')).exit !== 0) {
            assert(machine !== desk && moved !== null, what);
            machine.rename(moved.to, moved.from);
            await machine.ok('commit', '--force');
          }
          for (const each of [machine, chosen, without]) if (each !== desk) await each.ok('sync');

          assert.deepEqual(Object.values(contentsOf(desk)).sort(), [...alive].sort(), what);
          assert.deepEqual(contentsOf(chosen), contentsOf(desk, isChosen), what);
          assert.deepEqual(contentsOf(without), contentsOf(desk, await hasWithout()), what);

          const before = contentsOf(server);
          await server.run('sync');
          assert.deepEqual(contentsOf(server), before, what);
          if (random.chance(0.5)) continue;
          await desk.ok('tag', '--force', 'live');
          const isWhole = ONLY.every((folder) => desk.has(folder));
          assert.equal((await server.run('sync')).exit, isWhole ? 0 : 3, what);
          assert.deepEqual(contentsOf(server), isWhole ? contentsOf(desk, isChosen) : before, what);
          for (const folder of ONLY) fs.mkdirSync(join(desk.folder, folder), { recursive: true });
          await desk.ok('commit');
          for (const each of [chosen, without]) await each.ok('sync');
        }
      } finally {
        dispose();
      }
    });
  }
});
