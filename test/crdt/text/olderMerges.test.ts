/** What the merge of an older program loses is listed as a clash. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { Device } from './storedDocument.js';

const { characters, units, sentences, checked } = MERGE_RULES;
const STOCK = 'item,count,price\nnail,1,10\nscrew,4,15\n';
const CELLS = [STOCK.replace(',1,', ',555,'), STOCK.replace(',10', ',999')] as const;

/** A third device, after it has received a concurrent save from each of two others. */
function receiver(rules: readonly number[], saves: readonly string[], isLog = false): Device {
  const [ann, ben, cem] = rules.map((each, at) => new Device('abc'[at]!, 1, each, 'stock.csv'));
  ann!.isLog = isLog;
  ann!.save(STOCK, 0);
  ben!.take(ann!.ops);
  ann!.save(saves[0]!, 1);
  ben!.save(saves[1]!, 2);
  for (const { ops } of [ann!, ben!]) cem!.take(ops);
  return cem!;
}

function listed({ document }: Device): string[][] {
  return document.clashes().map(({ range, lost }) => [document.text().slice(...range), lost]);
}

describe('a device with an older program', () => {
  const editScrews = (text: string): string => text.replace('screw,4', 'screw,5');

  it('leaves a clash where its edit makes a coarser merge final', () => {
    const old = receiver([checked, checked, units], CELLS);
    assert.deepEqual(listed(old), []);
    old.editOwnMerge(editScrews, 3);
    old.reopen();
    old.editOwnMerge((text) => `${text}bolt,2,20\n`, 4);
    assert.deepEqual(listed(old), [['nail,1,999\n', 'nail,555,999\n']]);
  });

  it('leaves none if it merges alike, or if its user has typed the newer result', () => {
    const alike = receiver([checked, checked, sentences], CELLS);
    alike.editOwnMerge((text) => text.replace('555', '556'), 3);
    const repaired = receiver([checked, checked, units], CELLS);
    repaired.editOwnMerge((text) => text.replace(',1,', ',555,'), 3);
    assert.deepEqual([listed(alike), listed(repaired)], [[], []]);
  });

  it('keeps both versions of a clash that it has never shown', () => {
    const prices = [',15', ',20'].map((price) => STOCK.replace(',10', price));
    const old = receiver([checked, checked, characters], prices);
    old.editOwnMerge(editScrews, 3);
    assert.deepEqual(
      listed(old)
        .map(([, lost]) => lost)
        .sort(),
      ['nail,1,15\n', 'nail,1,20\n'],
    );
  });

  it('leaves a clash where its own version makes all devices merge by its rules', () => {
    const paid = `${STOCK}bolt,2,20\n`;
    assert.deepEqual(listed(receiver([checked, sentences, checked], [paid, paid], true)), [
      ['', 'bolt,2,20\n'],
    ]);
    assert.equal(listed(receiver([checked, units, checked], CELLS)).length, 1);
  });

  it('adds no clash to a history that earlier releases wrote', () => {
    const old = receiver([sentences, sentences, units], CELLS);
    old.editOwnMerge(editScrews, 3);
    assert.deepEqual(listed(old), []);
  });
});
