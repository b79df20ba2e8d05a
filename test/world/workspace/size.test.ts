/** Text takes less space in a repository than in its files, however it has got there. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { filesBelow, findSecrets } from '../../support/findSecrets.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const WORDS = 'the cake for party needs flour sugar and eggs from a shop near our house'.split(' ');
const TEXT_BYTES = 300_000;

function notes(bytesEach: number): readonly (readonly [string, string])[] {
  const random = new Seeded(1);
  return Array.from({ length: TEXT_BYTES / bytesEach }, (_, at) => {
    let text = '';
    while (text.length < bytesEach) text += random.pick(WORDS) + (random.chance(0.1) ? '\n' : ' ');
    return [`${at}.md`, text];
  });
}

function storedFiles({ folder }: SimMachine): readonly string[] {
  return filesBelow(folder)
    .map(([name]) => join(folder, name))
    .filter((path) => !path.endsWith('.md'));
}

/** Counts a file with two names once, as the disk does. */
function assertSmall(machine: SimMachine, share = 0.6): void {
  const stats = storedFiles(machine).map((path) => fs.statSync(path, { bigint: true }));
  const sizes = new Map(stats.map(({ ino, size }) => [ino, Number(size)]));
  const bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  assert.ok(bytes <= share * TEXT_BYTES, `${TEXT_BYTES} bytes of text take ${bytes}`);
}

function flipBit(machine: SimMachine, kind: RegExp): void {
  const file = storedFiles(machine).find((path) => kind.test(path))!;
  const bytes = fs.readFileSync(file);
  bytes[bytes.length >> 1]! ^= 1;
  fs.writeFileSync(file, bytes);
}

function editAll(machine: SimMachine): void {
  for (const [name] of notes(10_000)) machine.write(name, `${machine.read(name)}More.\n`);
}

async function imported(world: SimWorld, files = notes(10_000)): Promise<SimMachine> {
  const ann = world.machine('ann');
  for (const [name, text] of files) ann.write(name, text);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  return ann;
}

async function joined(world: SimWorld, ann: SimMachine): Promise<SimMachine> {
  const [ben, ticket] = [world.machine('ben'), join(world.root, 'ticket')];
  await ann.ok('invite', '--act', 'write', '--via', ann.folder, '--out', ticket);
  await ben.ok('join', ticket, '.');
  return ben;
}

describe('the size of a repository', () => {
  it('is below that of the text after a commit, a join, and a push to a running anchor', () =>
    inWorld(async (world) => {
      const ann = await imported(world);
      assertSmall(ann);
      assertSmall(await joined(world, ann));
      const anchor = world.machine('anchor');
      await ann.ok('anchors', 'add', (await anchor.serveAnchor()).address);
      await ann.ok('sync');
      await world.advance(5_000);
      assertSmall(anchor);
    }));

  it('is as small for one long text, which takes several commits', () =>
    inWorld(async (world) => {
      const text = notes(10_000)
        .map(([, note]) => note)
        .join('😀');
      const ann = await imported(world, [['long.md', text.repeat(3)]]);
      const ben = await joined(world, ann);
      assert.equal(ben.read('long.md'), text.repeat(3));
      for (const machine of [ann, ben]) assertSmall(machine, 3 * 0.4);
    }));

  it('stays small for short notes', () =>
    inWorld(async (world) => assertSmall(await imported(world, notes(1_000)), 1.5)));

  it('stays small for many commits, and wn gc shrinks it further', () =>
    inWorld(async (world) => {
      const ann = await imported(world, []);
      for (const [name, text] of notes(15_000)) {
        ann.write(name, text);
        await ann.ok('commit', '-m', name);
      }
      assertSmall(ann, 1.25);
      await ann.ok('gc');
      assertSmall(ann);
    }));
});

describe('a compressed repository', () => {
  it('changes no file after a flipped bit in the index or in a log, and heals', () =>
    inWorld(async (world) => {
      const ann = await imported(world);
      const ben = await joined(world, ann);
      for (const kind of [/index\.mdb$/, /\.segz$/]) {
        flipBit(ben, kind);
        editAll(ben);
        await ben.ok('sync', '-m', 'edit');
        await ben.ok('fsck', '--full');
      }
      for (const [name, text] of notes(10_000))
        assert.equal(ann.read(name), `${text}More.\nMore.\n`);
    }));

  it('heals and commits in one sync if the only copy of an edited file’s text is damaged', () =>
    inWorld(async (world) => {
      const ann = await imported(world);
      const ben = await joined(world, ann);
      flipBit(ben, /\.segz$/);
      editAll(ben);
      await ben.ok('sync', '-m', 'edit');
      for (const [name, text] of notes(10_000)) assert.equal(ann.read(name), `${text}More.\n`);
    }));

  it('commits the other files while no copy can heal a damaged text', () =>
    inWorld(async (world) => {
      const ann = await imported(world);
      flipBit(ann, /\.segz$/);
      editAll(ann);
      const { exit, result } = await ann.run('commit', '-m', 'edit');
      assert.equal(exit, 3);
      const leftOut: { path: string; why: string }[] = result.refused;
      assert.ok(leftOut.length > 0 && leftOut.length < 10);
      for (const { why } of leftOut) assert.match(why, /its last version is damaged here/);
      assert.equal((await ann.run('status')).result.changes.length, leftOut.length);
      for (const [name, text] of notes(10_000)) assert.equal(ann.read(name), `${text}More.\n`);
    }));

  it('commits moves and deletes of files whose text is damaged, and heals afterwards', () =>
    inWorld(async (world) => {
      const ann = await imported(world);
      const ben = await joined(world, ann);
      flipBit(ben, /\.segz$/);
      const kept = notes(10_000).filter((_, at) => at % 3 !== 0);
      for (const [name] of notes(10_000)) ben.remove(name);
      for (const [name, text] of kept) ben.write(`old/${name}`, text);
      ben.write('new.md', 'Something else.\n');
      await ben.ok('commit', '--force', '-m', 'sort');
      await ben.ok('sync');
      await ben.ok('fsck', '--full');
      for (const [name, text] of kept) assert.equal(ann.read(`old/${name}`), text);
      assert.deepEqual([ann.has('0.md'), ann.has('new.md')], [false, true]);
    }));

  it('keeps nothing of a purged file', () =>
    inWorld(async (world) => {
      const ann = await imported(world, [...notes(10_000), ['key.md', 'SECRET\n'.repeat(100)]]);
      const leaks = (): string[] => findSecrets(filesBelow(ann.folder), /SECRET/);
      assert.match(leaks().sort().join(), /index\/copy-.*index\.mdb.*\.segz/);
      await ann.ok('purge', 'key.md', '--yes');
      assert.deepEqual(leaks(), []);
      assertSmall(ann);
    }));
});
