/** A file for programs shows one author's version while it has a conflict, and the other changes wait. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { Seeded } from '../../sim/random.js';
import { meeting as meetingByRules, stateOf } from './meeting.js';
import { Device } from './storedDocument.js';

const { cautious, whole } = MERGE_RULES;
const SCRIPT = 'DIR=/tmp\necho\ndate\nrm $DIR\n';
const [RENAMED, MOVED] = [SCRIPT.replaceAll('DIR', 'WORK'), SCRIPT.replace('tmp', 'var')];

function meeting(
  path: string,
  texts: readonly string[],
  rules: readonly number[] = [whole, whole, whole],
): Device[] {
  return meetingByRules(path, texts, rules);
}

describe('a file for programs with a conflict, under the mark 6', () => {
  const [conflict, parked] = ['conflict a: DIR=/var > WORK=/tmp', 'parked a: rm $DIR > rm $WORK'];

  it('is the later version, and lists each change of the other', () => {
    const [ann] = meeting('a.sh', [SCRIPT, RENAMED, MOVED]);
    assert.deepEqual(stateOf(ann!), [MOVED, conflict, parked]);
  });

  it('holds back a third author’s change, too', () => {
    const [ann] = meeting('a.sh', [
      SCRIPT,
      RENAMED,
      MOVED,
      SCRIPT.replace('echo\ndate\n', 'echo\nls\ndate\n'),
    ]);
    assert.deepEqual(stateOf(ann!), [MOVED, conflict, parked, 'parked c:  > ls']);
  });

  it('keeps equal changes at several places apart', () => {
    const base = 'a\n1\nb\n2\na\n3\nb\n';
    const [ann] = meeting('a.sh', [base, base.replace(/[ab]/g, '$&$&'), base.replaceAll('a', 'x')]);
    ann!.save(`top\n\n${ann!.document.text()}`, 5);
    assert.deepEqual(stateOf(ann!).slice(1), [
      'conflict a: x > aa',
      'conflict a: x > aa',
      'parked a: b > bb',
      'parked a: b > bb',
    ]);
  });

  it('keeps what waits through edits of the conflict, and of its own lines', () => {
    const [ann] = meeting('a.sh', [SCRIPT, RENAMED, MOVED]);
    const save = (from: string, to: string, seq: number): readonly string[] => {
      ann!.save(ann!.document.text().replace(from, to), seq);
      return stateOf(ann!).slice(1);
    };
    assert.deepEqual(save('$DIR\n', '$DIR\nexit\n', 3), [conflict, parked]);
    assert.deepEqual(save('var', 'srv', 4), ['left a: rm $DIR > rm $WORK']);
    assert.deepEqual(save('rm', 'rm -r', 5), ['contested a: rm -r $DIR > rm $WORK']);
    assert.deepEqual(save('-r', '-f', 6), ['contested a: rm -f $DIR > rm $WORK']);
    assert.deepEqual(save('-f $DIR', '$WORK', 7), []);
  });

  it('lists the conflict with what waits if somebody rewrites the file', () => {
    const afterSaving = (...texts: string[]): readonly string[] => {
      const [ann] = meeting('a.sh', [SCRIPT, RENAMED, MOVED]);
      for (const [at, text] of texts.entries()) ann!.save(text, 3 + at);
      return stateOf(ann!).slice(1);
    };
    const all = [`contested a: exec other > ${RENAMED.trim()}`];
    assert.deepEqual(afterSaving('exec other\n'), all);
    assert.deepEqual(afterSaving(MOVED.replace('rm', 'ls'), 'exec other\n'), all);
    assert.deepEqual(afterSaving('cd\necho\ndate\nls\n'), [
      'contested a: cd > WORK=/tmp',
      'contested a: ls > rm $WORK',
    ]);
    assert.deepEqual(afterSaving(RENAMED.replace('tmp', 'var')), []);
  });

  it('doesn’t get what waits by a merge with the edit that typed over the conflict', () => {
    const [ann, ben] = meeting('a.sh', [SCRIPT, RENAMED, MOVED]);
    ben!.take(ann!.ops);
    ann!.save(MOVED.replace('var', 'srv'), 3);
    ben!.save(MOVED.replace('echo\ndate', 'echo\nls\ndate'), 4);
    ann!.take(ben!.ops);
    assert.deepEqual(stateOf(ann!), [
      MOVED.replace('var', 'srv'),
      'left a: rm $DIR > rm $WORK',
      'parked b:  > ls',
    ]);
  });

  it('gives a waiting key the comma that it needs after an edit', () => {
    const json = (...lines: string[]): string => `{\n${lines.join(',\n')}\n}\n`;
    const [ann] = meeting('a.json', [
      json('"a": 0', '"b": 0'),
      json('"a": 1', '"b": 5'),
      json('"a": 2', '"b": 0'),
    ]);
    ann!.save(json('"a": 2', '"b": 0', '"c": 0'), 3);
    assert.deepEqual(stateOf(ann!).slice(1), ['conflict a: 2 > 1', 'parked a: "b": 0, > "b": 5,']);
  });

  it('has one author’s row in a table, and the other rows merged', () => {
    const table = (one: string, two: string): string => `sku,price,unit,stock\n${one}\n${two}\n`;
    const base = table('A,10,EUR,1', 'B,20,EUR,1');
    const sides = [table('A,1600,JPY,1', 'B,21,EUR,1'), table('A,12,EUR,1', 'B,20,EUR,1')];
    for (const third of [[], [table('A,10,EUR,7', 'B,20,EUR,1')]]) {
      const [ann] = meeting('a.csv', [base, ...sides, ...third]);
      const [text, ...clashes] = stateOf(ann!);
      assert.equal(text, table('A,12,EUR,1', 'B,21,EUR,1'));
      assert.equal(clashes[1], `parked a: A,12,EUR,1 > A,12,JPY,${third.length > 0 ? 7 : 1}`);
    }
  });

  it('isn’t a note or a notebook, which show the changes of both', () => {
    for (const path of ['a.md', 'a.ipynb']) {
      const [ann] = meeting(path, [SCRIPT, RENAMED.replace('tmp', 'opt'), MOVED]);
      assert.match(ann!.document.text(), /var[^]*\$WORK/, path);
    }
  });

  it('merges as before if an older program wrote one side', () => {
    const [ann] = meeting('a.sh', [SCRIPT, RENAMED, MOVED], [cautious, whole]);
    assert.deepEqual(stateOf(ann!), [MOVED.replace('$DIR', '$WORK'), conflict]);
  });

  it('has nothing waiting once an older program has edited its own merge', () => {
    const [ann] = meeting('a.sh', [SCRIPT, RENAMED, MOVED]);
    const old = new Device('c', 2, cautious, 'a.sh');
    old.take(ann!.ops);
    old.editOwnMerge((shown) => shown.replace('date', 'ls'), 3);
    ann!.take(old.ops);
    assert.deepEqual(stateOf(ann!), ['DIR=/var\necho\nls\nrm $WORK\n', conflict]);
  });
});

describe('lines that three devices append', () => {
  for (const path of ['backup.out', 'runs.csv', 'runs.jsonl']) {
    it(`all stay in ${path}, in whichever order they arrive`, () => {
      const random = new Seeded(1);
      const line = (seq: number): string =>
        path.endsWith('l') ? `{"id":${seq >> 1},"n":${seq}}\n` : `${seq >> 1},went well,${seq}\n`;
      const devices = meetingByRules(path, Array(4).fill('id,what,n\n'));
      for (let seq = 10; seq < 50; seq++) {
        const device = random.pick(devices);
        if (random.bool()) device.take(random.pick(devices).ops);
        device.save(device.document.text() + line(seq), seq);
      }
      for (const { ops } of devices) devices[0]!.take(ops);
      const wanted = Array.from({ length: 40 }, (_, at) => line(at + 10));
      assert.deepEqual(
        devices[0]!.document
          .text()
          .split(/(?<=\n)/)
          .slice(1)
          .sort(),
        wanted.sort(),
      );
    });
  }
});
