/** Two machines start from one image, and work before they meet. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { DeviceImage } from './images.js';

async function found(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  for (const path of ['a.md', 'b.md']) ann.write(path, 'Start.\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  return ann;
}

function cloneOf(machine: SimMachine, name = 'clone'): SimMachine {
  const clone = machine.world.machine(name);
  new DeviceImage(machine).restoreOn(clone);
  return clone;
}

describe('clones of a device', () => {
  for (const command of ['sync', 'push']) {
    it(`each get their commit into a storage with one ${command} at the same moment`, () =>
      inWorld(async (world) => {
        const [ann, ben, ticket] = [
          await found(world),
          world.machine('ben'),
          join(world.root, 't'),
        ];
        await ann.ok('remote', 'add', 'origin', 's3://notes/team');
        await ann.ok('invite', '--out', ticket);
        await ben.ok('join', ticket, '.');
        await ann.ok('sync');
        const runners = ['one', 'two', 'three'].map((name) => cloneOf(ann, name));
        for (const runner of runners) {
          runner.write(`${runner.name}.md`, `${runner.name}\n`);
          await runner.ok('commit', '-m', 'result');
        }
        world.network.latencyMs = 2_000;
        const running = runners.map((runner) => runner.start(command));
        for (const each of running) assert.equal((await each.wait()).exit, 0, each.output);
        await ben.ok('sync');
        for (const { name } of runners) assert.equal(ben.read(`${name}.md`), `${name}\n`);
      }));
  }

  for (const [sizes, text] of Object.entries({ equal: 'Two.\n', different: 'A longer line.\n' })) {
    it(`lose nothing if they write one file of a storage at once, with ${sizes} sizes`, () =>
      inWorld(async (world) => {
        const [ann, ben, ticket] = [
          await found(world),
          world.machine('ben'),
          join(world.root, 't'),
        ];
        await ann.ok('remote', 'add', 'origin', 's3://notes/team');
        await ann.ok('invite', '--out', ticket);
        await ben.ok('join', ticket, '.');
        await ann.ok('sync');
        const clone = cloneOf(ann);
        ann.write('a.md', 'Start.\nOne.\n');
        clone.write('b.md', `Start.\n${text}`);
        for (const machine of [ann, clone]) await machine.ok('commit', '-m', 'edit');
        const [bucket] = world.network.buckets;
        const before = bucket!.files;
        await ann.ok('sync');
        // The clone has listed the storage before that upload.
        bucket!.files = before;
        await clone.ok('sync');
        for (let round = 0; round < 2; round++)
          for (const machine of [ann, clone, ben]) await machine.ok('sync');
        for (const machine of [ann, clone, ben])
          assert.equal(
            machine.read('a.md') + machine.read('b.md'),
            `Start.\nOne.\nStart.\n${text}`,
          );
      }));
  }
});
