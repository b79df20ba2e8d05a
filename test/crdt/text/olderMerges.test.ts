/** What the merge of an older program loses is listed as a clash. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { meeting, stateOf } from './meeting.js';
import { Device } from './storedDocument.js';

const { characters, units, sentences, checked, cautious } = MERGE_RULES;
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

describe('a note that gets front matter while its text is edited', () => {
  const { fewest, frontMatter } = MERGE_RULES;
  const [FRONT, OLD, EDITED] = [
    '---\nowner: ann\n---\n',
    'Call Cem.\n',
    'Call Cem today.\nMilk.\n',
  ];
  const met = (...rules: number[]): Device =>
    meeting('n.md', [OLD, FRONT + OLD, EDITED], rules)[0]!;

  it('merges cleanly among newer programs', () => {
    assert.deepEqual(stateOf(met(frontMatter, frontMatter)), [FRONT + EDITED]);
  });

  it('keeps the text and the conflict of 0.5 if that has made one of the changes', () => {
    const stored = stateOf(met(fewest, fewest));
    assert.equal(stored.length, 2);
    for (const rules of [
      [fewest, frontMatter],
      [frontMatter, fewest],
    ])
      assert.deepEqual(stateOf(met(...rules)), stored);
  });

  it('keeps them, too, if 0.5 edits its own merge of two newer changes', () => {
    const [seen, expected] = [frontMatter, fewest].map((rules) => {
      const old = new Device('c', 2, fewest, 'n.md');
      old.take(met(rules, rules).ops);
      old.editOwnMerge((text) => `${text}\nLast.\n`, 3);
      return stateOf(old);
    });
    assert.deepEqual(seen, expected);
    assert.equal(seen!.length, 2);
  });
});

describe('a note whose last sentence is deleted while the one before is reworded', () => {
  const { frontMatter, placed } = MERGE_RULES;
  const texts = ['Go on Monday. Joe drives.', 'Go on Friday. Joe drives.', 'Go on Monday.'];
  const [base, ...sides] = texts.map((text) => `${text}\n\nBring a coat.\n`);
  const met = (...rules: number[]): Device => meeting('n.md', [base!, ...sides], rules)[0]!;

  it('keeps its paragraphs among newer programs', () => {
    assert.deepEqual(stateOf(met(placed, placed)), ['Go on Friday.\n\nBring a coat.\n']);
  });

  it('keeps the text of 0.6 if that has made one of the changes', () => {
    for (const rules of [
      [frontMatter, frontMatter],
      [frontMatter, placed],
      [placed, frontMatter],
    ])
      assert.deepEqual(stateOf(met(...rules)), ['Go on Friday. \nBring a coat.\n']);
  });
});

describe('two admins who add a line at one place of a configuration', () => {
  const [BASE, NO, YES] = ['Port 22\nA 1\nB 1\n', 'Login no\n', 'Login yes\n'];

  /** Each device but the last adds a line. The last device receives them all. */
  function server(rules: readonly number[], lines = [NO, YES], isLog = false): Device {
    const devices = rules.map((each, at) => new Device('abcd'[at]!, 1, each, 'sshd_config'));
    devices[0]!.isLog = isLog;
    devices[0]!.save(BASE, 0);
    for (const device of devices) device.take(devices[0]!.ops);
    lines.forEach((line, at) => devices[at]!.save(BASE + line, 1 + at));
    for (const { ops } of devices) devices.at(-1)!.take(ops);
    return devices.at(-1)!;
  }

  it('get a conflict, which stays while another line is edited', () => {
    const device = server([cautious, cautious, cautious]);
    assert.equal(device.document.text(), BASE + YES);
    device.save(device.document.text().replace('22', '2222'), 3);
    assert.deepEqual(listed(device), [[YES, NO]]);
  });

  it('keep both lines in a log, and in a history that an earlier release wrote', () => {
    for (const device of [
      server([cautious, cautious, cautious], [NO, YES], true),
      server([checked, checked, cautious]),
    ]) {
      assert.deepEqual(listed(device), []);
      assert.equal(device.document.text().length, (BASE + NO + YES).length);
    }
  });

  it('see the merge of an older program that made a change, with each own version listed', () => {
    const device = server([checked, cautious, cautious]);
    assert.deepEqual(listed(device).sort(), [
      [YES + NO, NO],
      [YES + NO, YES],
    ]);
  });

  it('see the same after an older program has edited its merge', () => {
    const device = server([cautious, cautious, checked]);
    device.editOwnMerge((text) => text.replace('22', '2222'), 3);
    assert.deepEqual(listed(device).sort(), [
      [YES + NO, NO],
      [YES + NO, YES],
    ]);
  });

  it('find both hidden lines listed if a third admin adds some, too', () => {
    const third = 'Banner a\nLogin never\nBanner b\n';
    const device = server([cautious, cautious, cautious, cautious], [NO, YES, third]);
    assert.deepEqual(listed(device).sort(), [
      [third, NO],
      [third, YES],
    ]);
  });

  it('get a conflict although one has the line of the other in another place', () => {
    const [ann, ben] = ['a', 'b'].map((log) => new Device(log, 1, cautious, 'site'));
    ann!.save(BASE, 0);
    ben!.take(ann!.ops);
    ann!.save(BASE + NO, 1);
    ben!.save(NO + BASE, 2);
    ben!.save(NO + BASE + YES, 3);
    ben!.take(ann!.ops);
    assert.deepEqual(listed(ben!), [[YES, NO]]);
  });
});
