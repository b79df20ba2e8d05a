/** `--expect` without a path, and the report of a replaced decision, in a copy and on each route of a job. */
import assert from 'node:assert/strict';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import { setUp } from './places.js';

describe('a booking that a sync has brought', () => {
  for (const route of ['copy', 'anchor', 'storage'] as const) {
    it(`is kept by --expect, and named if it is replaced (${route})`, () =>
      inWorld(async (world) => {
        const place = await setUp(world, route === 'storage' ? 'bucket' : 1);
        const { desk } = place;
        desk.write('rooms/README.md', 'Book a room.\n');
        await desk.ok('sync', '-m', 'rooms');
        const booked = ['owner=ann', 'color=#fff', 'n=1', 'floor=2', '--strong'];
        const { replaced: first } = await desk.ok('set', 'rooms', ...booked);
        assert.equal(first, undefined);
        await desk.ok('sync');
        const set = (...argv: string[]): Promise<Json> =>
          (route === 'copy' ? desk : place).run('set', ...argv, '--strong');

        for (const path of ['rooms', 'rooms/README.md']) {
          for (const condition of ['owner=nobody', 'owner=', 'color=#000', 'owner@999']) {
            const { exit } = await set(path, 'owner=ben', '--expect', condition);
            assert.equal(exit, 14, `${path} ${condition}`);
          }
        }
        assert.equal((await set('rooms', 'owner=ben', '--expect', 'owner')).exit, 2);

        const conditions = ['owner=ann', 'color=#fff', 'counters.md#build=0'];
        const flags = conditions.flatMap((condition) => ['--expect', condition]);
        const { exit, result } = await set('rooms', 'owner=ben', 'color=#fff', 'n++', ...flags);
        assert.equal(exit, 0);
        const named = ({ field, value, deviceName }: Json) => [field, value, deviceName];
        assert.deepEqual(result.replaced.map(named), [['owner', 'ann', 'desk']]);
        const removed = await set('rooms', 'floor=');
        assert.deepEqual(removed.result.replaced.map(named), [['floor', 2, 'desk']]);
      }));

    it(`can be made if the field is empty, but never by a comparison (${route})`, () =>
      inWorld(async (world) => {
        const place = await setUp(world, route === 'storage' ? 'bucket' : 1);
        const { desk } = place;
        desk.write('room.md', '---\na:\nb: ""\nc: []\nzero: 0\nflag: false\n---\n');
        await desk.ok('sync', '-m', 'room');
        const exitOf = async (assignments: string, conditions = ''): Promise<number> => {
          const flags = conditions.match(/\S+/g)?.flatMap((each) => ['--expect', each]) ?? [];
          const argv = ['room.md', ...assignments.split(' '), '--strong', ...flags];
          return (await (route === 'copy' ? desk : place).run('set', ...argv)).exit;
        };
        for (const each of ['a!=', 'zero<=1', 'room.md#zero>=0'])
          assert.equal(await exitOf('a=1', each), 2, each);
        for (const each of ['zero=', 'flag=null', 'a=""'])
          assert.equal(await exitOf('a=1', each), 14, each);
        // The group owns the fields from the second round on.
        for (const empty of ['a= b=null c= d=null', 'a=null b= c=null d=']) {
          assert.equal(await exitOf('a=x!=y b=1 c=[1] d=1', empty), 0, empty);
          assert.equal(await exitOf('a=2', empty), 14, empty);
          assert.equal(await exitOf('a=null b="" c=[] d=', 'a=x!=y'), 0);
        }
      }));
  }
});
