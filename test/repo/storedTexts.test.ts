/** The index points into the log for imported texts. Each must read as the text itself. */
import assert from 'node:assert/strict';
import type { TextRun } from '../../src/core/model/op.js';
import { key } from '../../src/repo/index/tables.js';
import type { Replica } from '../../src/repo/replica.js';
import { World } from '../simulation/world.js';
import { SEED } from '../support/seed.js';

const LONG = 'a😀b\n'.repeat(12_000);
const POINTS = 4 * 12_000;
const LICENCE = 'No warranty.\n'.repeat(100);

/** The runs of each op, the text that they make, and whether the index should only point to it. */
const FILES: readonly (readonly [readonly TextRun[], string, boolean | 'patch'])[] = [
  [[[0, 'Short.']], 'Short.', false],
  [[[0, `${LICENCE}One.`]], `${LICENCE}One.`, true],
  [[[0, `${LICENCE}Two.`]], `${LICENCE}Two.`, true],
  [
    [
      [0, LONG],
      [POINTS, LONG],
      [2 * POINTS, 'End.'],
    ],
    `${LONG}${LONG}End.`,
    true,
  ],
  [
    [
      [0, LONG],
      [POINTS - 1, '!'],
    ],
    `${LONG.slice(0, -1)}!\n`,
    'patch',
  ],
  [
    [
      [0, LONG],
      [POINTS + 1, 'Beyond the end.'],
    ],
    LONG,
    'patch',
  ],
  [
    [
      [0, 'Edit.'],
      [0, `${LICENCE}Three.`],
    ],
    `${LICENCE}Three.Edit.`,
    false,
  ],
  // The search stops at the edit above, which begins in the same way.
  [[[0, `${LICENCE}Four.`]], `${LICENCE}Four.`, false],
];

/** A text becomes a patch with the next copy of the index. */
function checkTexts({ view, tables }: Replica, isCopied = false): void {
  for (const [at, [, text, isInLog]] of FILES.entries()) {
    const { node } = view.entry(`${at}.txt`)!;
    assert.equal(view.text(node), text, `text ${at}`);
    const row = tables.get(key.text(node, view.record(node).document!.origin))!;
    assert.equal(row.length < text.length, isInLog === 'patch' ? isCopied : isInLog, `row ${at}`);
  }
}

describe('texts that stay in the log', () => {
  it('read the same before they are written, afterwards, on a peer and after a rebuild', async () => {
    const world = await World.begin(SEED, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    const { replica } = ann;
    await replica.transact(async () => {
      const draft = await replica.author.draft(null);
      for (const [at, [runs]] of FILES.entries()) {
        const node = draft.create(replica.root, `${at}.txt`, 'file');
        for (const run of runs)
          draft.add({ op: 'text', node, base: null, runs: [run], tombstones: false });
      }
      replica.author.commit(draft);
      replica.fold.save();
      checkTexts(replica);
      await replica.flush(ann.signer);
    });
    await world.sync(bea, ann);
    for (const device of [ann, bea]) checkTexts(device.replica);
    await bea.reindex();
    bea.replica.store.payload = () => assert.fail('a text must be read without its whole commit');
    checkTexts(bea.replica, true);
  });
});
