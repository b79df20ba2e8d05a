/** Merging the folders of runners keeps their large files apart, and loses none. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { noise } from '../../support/noise.js';
import { inWorld } from '../load.js';

const BYTES = 300_000;

describe('the merged folders of runners', () => {
  it('have all large files, and a copy that leaves those out downloads none', () =>
    inWorld(async (world) => {
      const [desk, ticket] = [world.machine('desk'), join(world.root, 'ticket')];
      desk.write('a.md', 'a\n');
      await desk.ok('init', '--no-recovery-key');
      await desk.ok('remote', 'add', 'origin', 's3://bucket/state');
      await desk.ok('sync', '-m', 'start');
      await desk.ok('invite', '--act', 'write', '--out', ticket);
      const bucket = world.network.buckets[0]!;
      const large = () => [...bucket.files].filter(([, { bytes }]) => bytes.length >= BYTES);
      for (const n of [1, 2, 3, 4]) {
        const runner = world.machine(`runner${n}`);
        await runner.ok('join', ticket, '.', '--as', 'ci');
        runner.write(`out/${n}.bin`, noise(BYTES, n));
        await runner.ok('sync', '-m', 'build');
        await world.advance(600_000);
      }
      desk.write('a.md', 'b\n');
      await desk.ok('sync', '-m', 'merges');
      assert.equal(large().length, 4);
      assert(new Set(large().map(([name]) => name.split('/')[1])).size <= 2);

      const [small, whole] = [world.machine('small'), world.machine('whole')];
      bucket.gotten.length = 0;
      await small.ok('join', ticket, '.', '--without', 'out');
      await small.ok('sync');
      assert(large().every(([name]) => !bucket.gotten.includes(name)));
      await whole.ok('join', ticket, '.');
      for (const n of [1, 2, 3, 4])
        assert(readFileSync(join(whole.folder, `out/${n}.bin`)).equals(noise(BYTES, n)));
    }));
});
