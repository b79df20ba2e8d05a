/** A conflict of a field stays listed, with both values, whatever else is done to the file. */
import assert from 'node:assert/strict';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { moveWorknode } from '../../src/tree/commit/edit.js';
import { setFields } from '../../src/tree/commit/setFields.js';
import { resolveConflicts } from '../../src/tree/conflicts/resolve.js';
import { undo } from '../../src/tree/history/undo.js';
import { parseAssignment } from '../../src/tree/fields/assignments.js';
import { settle } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const NOTE = `---
title: A note
status: todo
owner: ann
tags: [home, garden]
---
one

two
`;

type Act = (device: Device, world: World) => Promise<void> | void;

function edit(pattern: RegExp, replacement: string): (device: Device) => void {
  return ({ files }) => {
    const before = files.text('n.md') ?? '';
    assert.match(before, pattern);
    files.overwrite('n.md', before.replace(pattern, replacement));
  };
}

function wnSet(...assignments: readonly string[]): Act {
  return async ({ work }) => {
    await setFields(
      work,
      { path: 'n.md', assignments: assignments.map(parseAssignment), message: null },
      work,
    );
  };
}

const ACTS: Readonly<Record<string, Act>> = {
  'an edit of the text': edit(/^one$/m, 'one and a half'),
  'an edit of the line above': edit(/^title: .*/m, 'title: Another'),
  'an edit of the line below': edit(/^owner: .*/m, 'owner: bea'),
  'a new line around it': edit(/^(status: .*)$/m, 'new: 1\n$1\nnewer: 2'),
  'a comment behind it': edit(/^(status: \w+)$/m, '$1 # why'),
  'quotes around it': edit(/^status: (\w+)$/m, 'status: "$1"'),
  'another place in the front matter': edit(/^(status: .*\n)([^]*?)^---/m, '$2$1---'),
  'an edit of a list': edit(/home/, 'house'),
  'other line ends': edit(/\n/g, '\r\n'),
  'wn set of another field': wnSet('owner=cid'),
  'wn set of a list': wnSet('tags+=new'),
  'a new name': ({ work }) =>
    moveWorknode(work, { from: 'n.md', to: 'm.md', message: null }, work) as Promise<never>,
  'an undo of something else': async (device, world) => {
    await wnSet('owner=cid')(device, world);
    world.passTime();
    await undo(device.work, null);
  },
  'a decision that is taken back': async ({ work }, world) => {
    const everything = { path: '', matches: () => true };
    await resolveConflicts(work, { ...everything, choice: { take: 'theirs' } }, work);
    world.passTime();
    await undo(work, null);
  },
  'front matter that is broken for a while': async (device, world) => {
    edit(/^title: .*/m, 'title: "A')(device);
    await device.work.commit({ message: null });
    world.passTime();
    edit(/^title: .*/m, 'title: A')(device);
  },
};

describe('tree/conflicts: a field in conflict', function () {
  for (const [what, act] of Object.entries(ACTS)) {
    for (const who of [0, 1, 2]) {
      it(`stays so after ${what}, by ${['the winner', 'the loser', 'another'][who]}`, async () => {
        const world = await World.begin(1, 3);
        const [ann, bea, cid] = [world.device(0), world.device(1), world.device(2)];
        ann.files.save('n.md', NOTE);
        await settle(world);
        await wnSet('status=doing')(bea, world);
        for (const { clock } of world.devices) clock.jump(90_000);
        await wnSet('status=done')(ann, world);
        await settle(world);
        const before = listConflicts(cid.replica);
        assert.equal(before.length, 1);
        world.passTime();
        await act(world.device(who), world);
        await settle(world);
        for (const { replica, name } of world.devices) {
          const found = listConflicts(replica).map((conflict) => {
            assert(conflict.kind === 'field');
            const { value, losers } = conflict.field;
            return [value, ...losers.map((loser) => loser.value)];
          });
          assert.deepEqual(found, [['done', 'doing']], name);
        }
      });
    }
  }

  it('is listed again when a decision between a list and a word is taken back', async () => {
    const world = await World.begin(1, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save('n.md', NOTE);
    await settle(world);
    await wnSet('label=one')(ann, world);
    await settle(world);
    await wnSet('label=two')(bea, world);
    for (const { clock } of world.devices) clock.jump(90_000);
    await wnSet('label+=three')(ann, world);
    await settle(world);
    const sides = ({ replica }: Device): unknown =>
      listConflicts(replica).map((conflict) => {
        assert(conflict.kind === 'type');
        return [conflict.field.value, ...conflict.field.losers.map(({ value }) => value)];
      });
    const before = sides(ann);
    assert.deepEqual(before, [[['one', 'three'], 'two']]);
    for (const take of ['mine', 'theirs'] as const) {
      const everything = { path: '', matches: () => true };
      await resolveConflicts(ann.work, { ...everything, choice: { take } }, ann.work);
      assert.deepEqual(sides(ann), []);
      world.passTime();
      await undo(ann.work, null);
      await settle(world);
      for (const device of world.devices) assert.deepEqual(sides(device), before, take);
    }
  });
});

describe('tree/conflicts: a conflict in a text', () => {
  it('comes back with the undo of an edit that decided it, if that edit took several ops', async () => {
    const world = await World.begin(1, 2);
    const { files, work, replica } = world.first;
    const note = (day: string): string => `The party is on ${day}.\n\nGuests:\n\n`;
    files.save('party.md', note('Monday'));
    await settle(world);
    for (const [at, day] of ['Friday', 'Sunday'].entries()) {
      world.device(at).files.overwrite('party.md', note(day));
      await world.device(at).work.commit({ message: null });
    }
    await settle(world);
    const open = listConflicts(replica);
    assert.equal(open.length, 1);
    const guests = Array.from({ length: 20_000 }, (_, n) => `- guest ${n}\n`).join('');
    files.overwrite('party.md', note('Tuesday') + guests);
    await work.commit({ message: null });
    assert.deepEqual(listConflicts(replica), []);
    await undo(work, null);
    assert.deepEqual(listConflicts(replica), open);
  });
});
