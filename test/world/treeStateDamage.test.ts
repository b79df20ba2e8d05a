/** The record of the working directory is old, cut, missing or changed, while files have new edits. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';
import { copyFolder } from '../conform/tempdir.js';

const append = (machine: SimMachine, path: string, line: string): void =>
  machine.write(path, `${machine.read(path)}${line}\n`);
const treeOf = ({ folder }: SimMachine): string => join(folder, '.wn/tree');

const INDEX = ['../index', '../index-writes'];
const BACKED_UP = ['.', ...INDEX];

/** Returns the devices, and a copy of ben's record from before most of the history. */
async function setUp(world: SimWorld) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  const [ticket, older] = [join(world.root, 'ticket'), join(world.root, 'older/tree')];
  await ann.ok('init', '--no-recovery-key');
  ann.write('log.md', 'Payments\n');
  ann.write('task.md', '---\nstatus: todo\n---\nPay the bills.\n');
  ann.write('old/moved.md', 'This one moves.\n');
  ann.write('gone.md', 'This one goes.\n');
  ann.write('photo.bin', Uint8Array.of(0, 1));
  await ann.ok('commit', '-m', 'start');
  await ann.ok('invite', '--via', ann.folder, '--out', ticket);
  await ben.ok('join', ticket, '.');
  await ben.ok('gc');
  for (const name of BACKED_UP) copyFolder(join(treeOf(ben), name), join(older, name));
  append(ann, 'log.md', 'Paid Ann.');
  ann.write('new/new.md', 'First line of a new file.\n');
  ann.write('photo.bin', Uint8Array.of(0, 2));
  await ann.ok('commit');
  await ann.ok('mv', 'old/moved.md', 'moved.md');
  await ann.ok('rm', 'gone.md');
  await ann.ok('set', 'task.md', 'status=done');
  await ben.ok('sync');
  await ben.ok('gc');
  for (const line of ['Paid Ben.', 'Paid Cem.']) {
    append(ben, 'log.md', line);
    await ben.ok('sync', '-m', line);
  }
  return { ann, ben, older };
}

function change(file: string, how: (bytes: Buffer, middle: number) => unknown): void {
  const bytes = fs.readFileSync(file);
  const changed = how(bytes, bytes.length >> 1);
  fs.writeFileSync(file, changed instanceof Buffer ? changed : bytes);
}

function putBack(tree: string, older: string, names = ['.']): void {
  for (const name of names) {
    fs.rmSync(join(tree, name), { recursive: true });
    copyFolder(join(older, name), join(tree, name));
  }
}

const FAULTS: Record<string, (tree: string, older: string, ben: SimMachine) => unknown> = {
  'is old': (tree, older) => putBack(tree, older),
  'is as old as the index': (tree, older) => putBack(tree, older, BACKED_UP),
  'is newer than the index': (tree, older) => putBack(tree, older, INDEX),
  'is old after a reboot': (tree, older, ben) => (putBack(tree, older), ben.reboot()),
  'has an old snapshot': (tree, older) => fs.cpSync(`${older}/state`, `${tree}/state`),
  'has no journal': (tree) => fs.rmSync(`${tree}/journal`),
  'has a cut journal': (tree) => change(`${tree}/journal`, (bytes, at) => bytes.subarray(0, at)),
  'has a flipped bit in a path': (tree) =>
    change(`${tree}/state`, (bytes) => (bytes[bytes.indexOf('task.md')]! ^= 1)),
  'is gone with the index': (tree) =>
    [tree, `${tree}/../index`].reverse().forEach((each) => fs.rmSync(each, { recursive: true })),
};

describe('a record of the working directory that', function () {
  for (const [name, damage] of Object.entries(FAULTS)) {
    it(`${name} doubles and loses no line`, () =>
      inWorld(async (world) => {
        const { ann, ben, older } = await setUp(world);
        ann.write('log.md', ann.read('log.md').replace('Payments', 'All payments'));
        await ann.ok('commit');
        await damage(treeOf(ben), older, ben);
        for (const path of ['log.md', 'task.md', 'new/new.md', 'moved.md'])
          append(ben, path, 'Last.');
        await ben.ok('sync', '-m', 'last');
        for (const each of [ann, ben]) {
          const paths = fs.readdirSync(each.folder, { recursive: true, encoding: 'utf8' });
          const files = paths.filter((path) => /^[^.].*\./.test(path));
          assert.deepEqual(
            Object.fromEntries(files.map((path) => [path.replace('\\', '/'), each.read(path)])),
            {
              'log.md': 'All payments\nPaid Ann.\nPaid Ben.\nPaid Cem.\nLast.\n',
              'task.md': '---\nstatus: done\n---\nPay the bills.\nLast.\n',
              'new/new.md': 'First line of a new file.\nLast.\n',
              'moved.md': 'This one moves.\nLast.\n',
              'photo.bin': '\0\x02',
            },
          );
        }
        assert.deepEqual((await ben.ok('status')).changes, []);
        assert.equal((await ben.run('conflicts')).text, (await ann.run('conflicts')).text);
      }));
  }

  it('is whole lets a pull go on with an index that is older than the logs', () =>
    inWorld(async (world) => {
      const { ann, ben, older } = await setUp(world);
      await ann.ok('set', 'task.md', 'status=paid');
      putBack(treeOf(ben), older, INDEX);
      await ben.ok('pull');
      for (const path of ['log.md', 'task.md']) assert.equal(ben.read(path), ann.read(path));
    }));

  it('is old lets a correction of the newest line replace it', () =>
    inWorld(async (world) => {
      const { ann, ben, older } = await setUp(world);
      putBack(treeOf(ben), older);
      ben.write('log.md', ben.read('log.md').replace('Paid Cem.', 'Paid Cem twice.'));
      await ben.ok('sync', '-m', 'correct');
      assert.equal(ann.read('log.md'), 'Payments\nPaid Ann.\nPaid Ben.\nPaid Cem twice.\n');
    }));

  it('is whole after a reboot takes no shorter version for that of a rewritten file', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      ann.write('moved.md', 'Sold.\n');
      await ann.ok('commit');
      ben.write('moved.md', 'Given away.\n');
      await ben.run('pull');
      assert.equal(ben.read('moved.md'), 'Given away.\n');
      fs.rmSync(join(treeOf(ben), '../index'), { recursive: true });
      await ben.reboot();
      await ben.run('sync', '-m', 'mine');
      assert.match((await ann.run('conflicts')).text, /Sold\./);
    }));

  it('is gone takes no place in the middle of a commit for the version of a shortened file', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      // A text op has up to 65,536 characters, so the first one ends near line 3,600.
      const lines = Array.from({ length: 6_000 }, (_, at) => `Payment no. ${10_000 + at}\n`);
      ben.write('long.md', lines.join(''));
      await ben.ok('sync', '-m', 'long');
      FAULTS['is gone with the index']!(treeOf(ben), '', ben);
      const shortened = lines.slice(0, 3_500).join('');
      ben.write('long.md', shortened);
      await ben.ok('sync', '-m', 'shorter');
      for (const each of [ann, ben]) assert.equal(each.read('long.md').length, shortened.length);
    }));

  it('is as old as the files takes back no later commit', () =>
    inWorld(async (world) => {
      const { ann, ben, older } = await setUp(world);
      putBack(treeOf(ben), older);
      ben.write('log.md', 'Payments\n');
      ben.write('task.md', '---\nstatus: todo\n---\nPay the bills.\nLast.\n');
      ben.write('photo.bin', Uint8Array.of(0, 1));
      fs.rmSync(join(ben.folder, 'new'), { recursive: true });
      assert.match((await ben.run('status')).notices, /rebuilt the record/);
      await ben.ok('sync', '-m', 'last');
      for (const each of [ann, ben]) {
        assert.equal(each.read('log.md'), 'Payments\nPaid Ann.\nPaid Ben.\nPaid Cem.\n');
        assert.equal(each.read('task.md'), '---\nstatus: done\n---\nPay the bills.\nLast.\n');
        assert.equal(each.read('photo.bin'), '\0\x02');
        assert.ok(each.has('new/new.md'));
      }
    }));
});
