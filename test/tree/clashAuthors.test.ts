/** Who has deleted the text of a conflict, and what it costs to find out. */
import assert from 'node:assert/strict';
import { countConflicts } from '../../src/tree/conflicts/conflicts.js';
import { textClashes } from '../../src/tree/conflicts/textClashes.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const LINE = 'Dana brings the cake.\n';
const note = (count: number, line: string): string =>
  `Guests: ${count}\n\nWe meet at noon.\n\nFood\n${line}That is all.\n\nThe end.\n`;

/** Ben deletes a line that Ann edits. If `isPassedOn`, Cy has the delete, and edits another line. */
async function conflictAfter(saves: number, isPassedOn: boolean) {
  const world = await World.begin(1, 3);
  const [ann, ben, cy] = [0, 1, 2].map((at) => world.device(at));
  const save = async (who: Device, text: string): Promise<void> => {
    for (const { clock } of world.devices) clock.jump(600_000);
    who.files.save('note.md', Buffer.from(text));
    await who.work.commit({ message: 'edit' });
  };
  const sync = async (one: Device, other: Device): Promise<void> => {
    await world.sync(one, other);
    for (const { work } of [one, other]) await work.updateFiles();
  };
  for (let count = 1; count <= saves; count++) await save(cy, note(count, LINE));
  for (const who of [ann, ben]) await sync(who, cy);
  await save(ben, note(saves, ''));
  if (isPassedOn) {
    await sync(ben, cy);
    await save(cy, note(0, ''));
  }
  await save(ann, note(saves, 'Dana brings the pie.\n'));
  await sync(ann, isPassedOn ? cy : ben);
  const { replica } = ann;
  const [{ clash }] = textClashes(replica, replica.view.entry('note.md').node);
  const named = clash.lost === '' ? clash.lostBy : clash.keptBy;
  return { replica, isBensDelete: named.log === ben.replica.author.log };
}

describe('the author of a deletion in a conflict', () => {
  for (const saves of [2, 60])
    it(`isn’t a third person who has only passed it on, after ${saves} saves`, async () => {
      assert.ok((await conflictAfter(saves, true)).isBensDelete);
    });

  it('is found without reading the file’s history', async () => {
    const { replica, isBensDelete } = await conflictAfter(60, false);
    const { groups } = replica.fold;
    const op = groups.op.bind(groups);
    let reads = 0;
    groups.op = (...place) => (reads++, op(...place));
    assert.deepEqual([isBensDelete, countConflicts(replica), reads], [true, 1, 0]);
  });
});
