/** Conflicts that a size limit or an older program causes say so. */
import assert from 'node:assert/strict';
import { conflictResult } from '../../src/app/results/conflict.js';
import { utf8 } from '../../src/core/bytes.js';
import { TEXT_BYTES_MAX } from '../../src/core/limits.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { fileHash } from '../../src/tree/text/renderFile.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const PATH = 'stock.csv';

async function save({ files, work, clock }: Device, text: string): Promise<void> {
  clock.jump(2_000);
  files.save(PATH, utf8(text));
  await work.commit({ message: null });
}

async function afterMerge(base: string, earlier: string, later: string): Promise<Device> {
  const world = await World.begin(1, 2);
  const [ann, ben] = [world.device(0), world.device(1)];
  await save(ann, base);
  await world.sync(ben, ann);
  await save(ann, earlier);
  ben.clock.jump(ann.clock.wallMs() - ben.clock.wallMs());
  await save(ben, later);
  await world.sync(ben, ann);
  await ann.work.updateFiles();
  await ann.reopen();
  return ann;
}

function reasons({ replica }: Device): string {
  return listConflicts(replica)
    .map((conflict) => conflictResult(replica, conflict).reason)
    .join();
}

describe('the reason of a conflict', function () {
  it('names the size above which a file doesn’t merge', async () => {
    const ann = await afterMerge('a\n', 'b\n', `a\n${'x'.repeat(TEXT_BYTES_MAX)}`);
    assert.equal(reasons(ann), 'a file above 4 MiB doesn’t merge');
  });

  it('names the number of rows above which a table is one conflict', async () => {
    const table = (price: number): string =>
      `item,shelf,price\n${Array.from({ length: 201 }, (_, at) => `item${at},s${at},${price}\n`).join('')}`;
    assert.match(reasons(await afterMerge(table(1), table(2), table(3))), /200 rows/);
  });

  it('names an older program whose merge the user edited before an upgrade', async () => {
    const row = (cells: string): string => `item,count,price\nnail,${cells}\n`;
    const ann = await afterMerge(row('1,10'), row('555,10'), row('1,999'));
    await ann.work.transact(async (state) => {
      const put = [{ ...state.entries.get(PATH)!, hash: fileHash(utf8(row('1,999'))) }];
      await ann.replica.flush(null, [state.record({ put, removed: [] }, null)]);
    });
    await save(ann, `${row('1,999')}bolt,2,20\n`);
    assert.equal(ann.files.text(PATH), `${row('1,999')}bolt,2,20\n`);
    assert.match(reasons(ann), /^an older wn merged/);
  });
});
