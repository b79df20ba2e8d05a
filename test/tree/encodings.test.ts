/**
 * Files that one person saves whole, in another encoding, while another changes the same place of
 * their text. `mergeForms.test.ts` has the changes that merge.
 */
import assert from 'node:assert/strict';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { resolveConflicts } from '../../src/tree/conflicts/resolve.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const latin1 = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const asText = (value: unknown): string =>
  typeof value === 'string' ? value : Buffer.from(value as Uint8Array).toString('latin1');

async function commit(world: World, { work }: Device): Promise<void> {
  world.passTime();
  await work.commit({ message: null });
  world.passTime();
}

/** The contents in a file's conflicts: the one that shows, and the ones that lost. */
function sides({ replica }: Device): readonly string[] {
  return listConflicts(replica).flatMap((conflict) => {
    assert(conflict.kind === 'body');
    const { value, losers } = conflict.field;
    return [value, ...losers.map((loser) => loser.value)].map(asText);
  });
}

describe('tree, where a file changes its encoding', () => {
  let world: World;
  let ann: Device;
  let bea: Device;

  async function begin(content: string | Uint8Array): Promise<void> {
    world = await World.begin(1, 2);
    [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save('n.txt', content);
    await commit(world, ann);
    await world.sync(bea, ann);
    world.passTime();
  }

  async function bothCommit(order: readonly Device[]): Promise<void> {
    for (const device of order) await commit(world, device);
    await world.sync(bea, ann);
    world.passTime();
    assert.deepEqual(bea.files.all(), ann.files.all());
  }

  async function settle(take: 'mine' | 'theirs'): Promise<string> {
    const wish = { path: 'n.txt', matches: () => true, choice: { take } };
    await resolveConflicts(bea.work, wish, bea.work);
    await world.sync(bea, ann);
    assert.deepEqual(bea.files.all(), ann.files.all());
    for (const { replica } of [ann, bea]) assert.deepEqual(listConflicts(replica), []);
    const node = bea.files.find('n.txt');
    return Buffer.from(node?.content.bytes ?? []).toString('latin1');
  }

  for (const first of ['ann', 'bea']) {
    const order = (): readonly Device[] => (first === 'ann' ? [ann, bea] : [bea, ann]);

    it(`lists what was typed while it became a whole (${first} first)`, async () => {
      for (const take of ['mine', 'theirs'] as const) {
        await begin('caf\u00e9\nold\n');
        ann.files.overwrite('n.txt', latin1('caf\u00e9\n'));
        bea.files.overwrite('n.txt', 'caf\u00e9\ntyped\n');
        await bothCommit(order());
        assert.deepEqual(sides(bea), ['caf\u00e9\n', 'caf\u00e9\ntyped\n']);
        assert.deepEqual(sides(ann), sides(bea));
        // The conversion clashes with nothing, so either answer keeps it.
        assert.equal(await settle(take), take === 'mine' ? 'caf\u00e9\ntyped\n' : 'caf\u00e9\n');
      }
    });

    it(`lists the whole that was written while it became text (${first} first)`, async () => {
      for (const take of ['mine', 'theirs'] as const) {
        await begin(latin1('caf\u00e9\nold\n'));
        ann.files.overwrite('n.txt', 'caf\u00e9\n');
        bea.files.overwrite('n.txt', latin1('caf\u00e9\ntyped\n'));
        await bothCommit(order());
        assert.deepEqual(sides(bea), ['caf\u00e9\n', 'caf\u00e9\ntyped\n']);
        assert.deepEqual(sides(ann), sides(bea));
        const wanted = take === 'mine' ? 'caf\u00e9\ntyped\n' : 'caf\u00e9\n';
        assert.equal(await settle(take), Buffer.from(wanted).toString('latin1'));
      }
    });
  }

  const [old, plain, typed] = ['caf\u00e9\nold\n', 'caf\u00e9\n', 'caf\u00e9\ntyped\n'];
  for (const [what, before, first, second, mine = second] of [
    ['whole that was written before a text arrived', latin1(old), plain, latin1(typed), typed],
    ['text that was typed before a whole arrived', old, latin1(plain), typed, latin1(typed)],
    ['text that arrived before a whole was committed', old, typed, latin1(plain)],
    ['text of a whole that was written anew', latin1(old), typed, latin1('x\u00e9\n')],
  ] as const) {
    it(`lists the ${what}`, async () => {
      await begin(before);
      ann.files.overwrite('n.txt', first);
      bea.files.overwrite('n.txt', second);
      await commit(world, ann);
      await world.sync(bea, ann);
      await commit(world, bea);
      await world.sync(bea, ann);
      assert.deepEqual(bea.files.all(), ann.files.all());
      const both = [first, second].map((side) => (typeof side === 'string' ? side : asText(side)));
      assert.deepEqual([...sides(bea)].sort(), both.sort());
      assert.deepEqual(sides(ann), sides(bea));
      assert.equal(await settle('mine'), Buffer.from(mine).toString('latin1'));
    });
  }

  it('lists nothing where who changed it had seen all', async () => {
    await begin('one\n');
    for (const content of [latin1('caf\u00e9\n'), 'caf\u00e9\n', latin1('caf\u00e9 2\n')]) {
      for (const device of [bea, ann]) {
        device.files.overwrite('n.txt', content);
        await commit(world, device);
        await world.sync(bea, ann);
        assert.deepEqual(listConflicts(ann.replica), []);
      }
    }
  });
});
