/** A tag names the same files on every copy, whatever happens to the history afterwards. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { filesOn, shareFolder } from '../folders/devices.js';
import { DeviceImage } from '../folders/images.js';
import { inWorld } from '../load.js';
import { binaryWith } from '../purge/secrets.js';
import type { SimMachine } from '../world.js';

let folders = 0;

/** Also checks the files against the tag's hash. */
async function filesOfTag(machine: SimMachine, name: string): Promise<Record<string, string>> {
  const folder = join(machine.world.root, `tagged-${(folders += 1)}`);
  await machine.ok('restore', '.', '--at', name, '--to', folder);
  return filesOn({ folder });
}

async function save(machine: SimMachine, path: string, text: string): Promise<void> {
  machine.write(path, text);
  await machine.ok('commit');
}

async function changeAtRandom(machine: SimMachine, random: Seeded, step: number): Promise<void> {
  const paths = Object.keys(filesOn(machine)).filter((path) => path !== 'keep.txt');
  const [path, folder] = [paths.length > 0 && random.pick(paths), random.pick(['a', 'b', 'a/c'])];
  const kind = path === false ? 'new' : random.pick(['new', 'edit', 'edit', 'rm', 'mv', 'folder']);
  if (path === false || kind === 'new') machine.write(`${folder}/${step}.md`, `New ${step}.\n`);
  else if (kind === 'edit') machine.write(path, `${machine.read(path)}\nLine ${step}.\n`);
  else if (kind === 'rm') machine.remove(random.pick([path, path, path.split('/')[0]!]));
  else if (kind === 'mv') await machine.ok('mv', path, `${step}.md`);
  else if (existsSync(join(machine.folder, folder))) await machine.ok('mv', folder, `d${step}`);
  await machine.ok('commit');
}

describe('the files of a tag', function () {
  for (const seed of [1, 2]) {
    it(`survive merges and a revocation that reaches back (seed ${seed})`, () =>
      inWorld(async (world) => {
        const [desk, ben] = [world.machine('desk'), world.machine('ben')];
        const random = new Seeded(seed);
        for (const path of ['keep.txt', 'a/1.md', 'a/c/2.md', 'b/3.md']) desk.write(path, 'One.\n');
        await shareFolder(world, 'folder', [ben]);
        const tagged = new Map<string, Record<string, string>>();
        const tag = async (name: string): Promise<void> => {
          await desk.ok('tag', name, '@');
          tagged.set(name, filesOn(desk));
        };
        await ben.ok('sync');
        await tag('start');
        for (let step = 10; step < 26; step++) {
          await changeAtRandom(step % 2 === 0 ? ben : desk, random, step);
          if (step % 4 === 0) await ben.ok('sync');
          if (step % 4 === 1) await tag(`v${step}`);
        }
        await desk.ok('device', 'revoke', 'ben', '--since', 'start');
        await tag('after');
        assert.ok((await desk.ok('tag', '--show', 'v25')).revoked > 0);
        for (const [name, files] of tagged) assert.deepEqual(await filesOfTag(desk, name), files);
      }));
  }

  it('survive the repair of a fork, which moves their commits to another log', () =>
    inWorld(async (world) => {
      const [desk, ben] = [world.machine('desk'), world.machine('ben')];
      desk.write('a.md', 'One.\n');
      await shareFolder(world, 'bucket', [ben]);
      const image = new DeviceImage(desk);
      await save(desk, 'lost.md', 'Before the rollback.\n');
      await desk.ok('tag', 'before');
      const before = filesOn(desk);
      await desk.ok('sync');
      image.restoreOn(desk);
      await save(desk, 'new.md', 'After the rollback.\n');
      const { commit } = await desk.ok('tag', 'after');
      const after = filesOn(desk);
      await desk.ok('sync');
      await ben.ok('sync');
      assert.notEqual((await ben.ok('tag', '--show', 'after')).commit, commit);
      assert.deepEqual(await filesOfTag(ben, 'before'), before);
      for (const machine of [desk, ben])
        assert.deepEqual(await filesOfTag(machine, 'after'), after);
    }));

  for (const isSent of [false, true]) {
    it(`survive a clock that was ahead, if the originals were ${isSent ? '' : 'not '}sent`, () =>
      inWorld(async (world) => {
        const [desk, ben] = [world.machine('desk'), world.machine('ben')];
        desk.write('a.md', 'One.\n');
        await shareFolder(world, 'bucket', [ben]);
        desk.clock.jump(7_200_000);
        await save(desk, 'a.md', 'One.\nTwo.\n');
        const { commit } = await desk.ok('tag', 'v1');
        const files = filesOn(desk);
        if (isSent) await desk.run('sync');
        desk.clock.jump(-7_200_000);
        await save(desk, 'b.md', 'Later.\n');
        assert.notEqual((await desk.ok('tag', '--show', 'v1')).commit, commit);
        await desk.ok('sync');
        await world.advance(7_300_000);
        await ben.ok('sync');
        for (const machine of [desk, ben]) assert.deepEqual(await filesOfTag(machine, 'v1'), files);
      }));
  }

  it('are the same for a runner, and for a copy that leaves a folder out', () =>
    inWorld(async (world) => {
      const [desk, ci, small] = ['desk', 'ci', 'small'].map((name) => world.machine(name));
      desk!.write('a.md', 'One.\n');
      await shareFolder(world, 'anchor', []);
      desk!.write('media/large.bin', binaryWith('large', 1_200_000));
      await desk!.ok('commit', '--force');
      const { state } = await desk!.ok('tag', 'v1');
      const ticket = join(world.root, 'ticket');
      await desk!.ok('invite', '--act', 'write,strong,execute', '--out', ticket);
      await desk!.ok('sync');
      await small!.ok('join', ticket, '.', '--without', 'media');
      assert.equal((await small!.ok('tag', '--show', 'v1')).missing, 1);
      assert.equal((await small!.ok('tag', 'v2')).state, state);

      await ci!.ok('join', ticket, '.', '--as', 'ci');
      assert.equal((await ci!.ok('tag', 'live', '--strong')).state, state);
      await ci!.ok('leave');
      await desk!.ok('sync');
      assert.deepEqual(await filesOfTag(desk!, 'live'), filesOn(desk!));
    }));

  it('go to only one of two devices that move it through the group at once', () =>
    inWorld(async (world) => {
      const [desk, ben] = [world.machine('desk'), world.machine('ben')];
      desk.write('a.md', 'One.\n');
      await shareFolder(world, 'anchor', []);
      await desk.ok('tag', 'live', '--strong');
      await desk.ok('invite', '--act', 'write,strong,execute', '--out', '../ticket');
      await desk.ok('sync');
      await ben.ok('join', '../ticket', '.');
      for (const machine of [desk, ben]) await save(machine, `${machine.name}.md`, 'Mine.\n');
      world.network.latencyMs = 100;
      const moves = [desk, ben].map((machine) => machine.start('tag', '--force', 'live'));
      const answers = [await moves[0]!.wait(), await moves[1]!.wait()];
      assert.deepEqual(answers.map(({ exit }) => exit).sort(), [0, 14]);
      const { state } = answers.find(({ exit }) => exit === 0)!.result;
      for (const machine of [desk, ben, desk]) await machine.ok('sync');
      for (const machine of [desk, ben]) {
        const [tag] = (await machine.ok('tag')).items;
        assert.deepEqual([tag.state, tag.rivals], [state, []]);
      }
    }));
});
