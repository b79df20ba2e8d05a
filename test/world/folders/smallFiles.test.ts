/** Damage in the small files of `.wn`, which no other copy has. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

/** In whole seconds, which `utimes` sets exactly. */
const TIME = 1_700_000_000;

async function setUp(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('a.md', 'One.\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('remote', 'add', 'origin', 's3://notes/team0');
  utimesSync(join(ann.folder, '.wn/config'), TIME, TIME);
  await ann.ok('sync', '-m', 'start');
  return ann;
}

function change(ann: SimMachine, file: string, edit: (text: string) => string, time = TIME): void {
  const path = join(ann.folder, '.wn', file);
  const before = readFileSync(path, 'utf8');
  assert.notEqual(edit(before), before);
  writeFileSync(path, edit(before));
  utimesSync(path, time, time);
}

describe('a damaged small file', function () {
  it('config: is restored if flipped, cut or gone, and an edit of one bit stays', () =>
    inWorld(async (world) => {
      const ann = await setUp(world);
      const good = ann.read('.wn/config');
      const flip = (text: string) => text.replace('team0', 'team1');
      for (const harm of [
        () => change(ann, 'config', flip),
        () => change(ann, 'config', (text) => text.slice(0, 100)),
        () => rmSync(join(ann.folder, '.wn/config')),
      ]) {
        harm();
        assert.match((await ann.ok('sync')).note, /healed damage in this copy: the file config/);
        assert.deepEqual([ann.read('.wn/config'), world.network.buckets.length], [good, 1]);
        utimesSync(join(ann.folder, '.wn/config'), TIME, TIME);
        assert.equal((await ann.ok('sync')).note, undefined);
      }
      change(ann, 'config', flip, TIME + 1);
      await ann.ok('sync');
      assert.deepEqual([ann.read('.wn/config'), world.network.buckets.length], [flip(good), 2]);
    }));

  it('place and the state of a remote: no changed value counts', () =>
    inWorld(async (world) => {
      const ann = await setUp(world);
      change(ann, 'place', (text) => text.replace(/"epoch":"./, '"epoch":"`'));
      // With this span, the storage would seem to have the next commits already.
      change(ann, 'remotes/origin.storage', (text) => text.replace(/"to":\d/, '"to":9'));
      ann.write('a.md', 'Two.\n');
      assert.match((await ann.ok('sync', '-m', 'two')).note, /the file place/);
      assert.doesNotMatch(ann.read('.wn/remotes/origin.storage'), /"to":9/);
      const [ben, ticket] = [world.machine('ben'), join(world.root, 'ticket')];
      await ann.ok('invite', '--out', ticket);
      await ben.ok('join', ticket, '.');
      assert.equal(ben.read('a.md'), 'Two.\n');
    }));
});
