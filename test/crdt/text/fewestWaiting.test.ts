/** A conflicted file shows the version that makes the fewest lines wait, and only a decision closes the conflict. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { mergeFile } from '../../../src/crdt/merge/mergeFile.js';
import { Seeded } from '../../sim/random.js';
import { meeting, stateOf } from './meeting.js';
import { Device } from './storedDocument.js';

const { whole, fewest } = MERGE_RULES;

/** One setting for each digit, with comments between them. */
function settings(values: string): string {
  return Array.from(values, (value, at) => `k${at}: v${value}\n`).join('# next\n');
}

/** As `stateOf`, with the text as its digits. */
function brief(device: Device): readonly string[] {
  const [text, ...clashes] = stateOf(device);
  return [text!.match(/(?<=v)\d/g)!.join(''), ...clashes.map((each) => each.replace(/k\d: /g, ''))];
}

function met(values: readonly string[], rules: readonly number[] = [], path = 'a.conf'): Device[] {
  return meeting(path, ['00000', ...values].map(settings), rules);
}

describe('a file for programs with a conflict', () => {
  it('makes nothing wait if one side has changed only the disputed place', () => {
    for (const path of ['a.conf', 'a.sh', 'a.yaml']) {
      assert.deepEqual(brief(met(['11100', '20000'], [], path)[0]!), [
        '11100',
        'conflict b: v1 > v2',
      ]);
      assert.deepEqual(brief(met(['20000', '11100'], [], path)[0]!), [
        '11100',
        'conflict a: v1 > v2',
      ]);
    }
  });

  it('is the later version if equally many lines wait', () => {
    assert.equal(brief(met(['11000', '20002'])[0]!)[0], '20002');
  });

  it('is the version of a third author whose changes are the most', () => {
    assert.deepEqual(brief(met(['00111', '20000', '30000'])[0]!), [
      '00111',
      'conflict b: v0 > v2',
      'parked c: v0 > v3',
    ]);
  });

  it('is the version that a count of the undisputed lines chooses, in any order of arrival', () => {
    const random = new Seeded(1);
    for (let round = 0; round < 30; round++) {
      // All three dispute the first setting. Each of the others has at most one author.
      const owners = Array.from({ length: 9 }, () => random.int(0, 3));
      const values = [1, 2, 3].map((n) => n + owners.map((by) => (by === n ? n : 0)).join(''));
      const devices = meeting('a.conf', ['0'.repeat(10), ...values].map(settings));
      const changed = (each: string): number => each.replaceAll('0', '').length;
      const wanted = values.reduce((best, each) => (changed(each) >= changed(best) ? each : best));
      devices[2]!.take(devices[1]!.ops);
      devices[2]!.take(devices[0]!.ops);
      assert.equal(brief(devices[0]!)[0], wanted, values.join());
      assert.deepEqual(brief(devices[2]!), brief(devices[0]!));
    }
  });

  it('has only the disputed line in its conflict with merge: lines, too', () => {
    const [base, earlier, later] = ['000', '111', '020'].map((values) =>
      settings(values).replaceAll('# next', ''),
    ) as [string, string, string];
    const { clashes } = mergeFile('a.conf', { base, earlier, later }, fewest, { byLines: true });
    assert.deepEqual(
      clashes.map(({ lost }) => lost),
      ['k1: v1\n'],
    );
  });
});

describe('a program with the mark 6', () => {
  const LISTED = ['conflict a: v2 > v1', 'parked a: v0 > v1', 'parked a: v0 > v1'];

  it('makes all devices show the later version if it wrote one side', () => {
    assert.deepEqual(brief(met(['11100', '20000'], [whole, fewest])[0]!), ['20000', ...LISTED]);
    assert.equal(brief(met(['11100', '20000', '00003'], [fewest, fewest, whole])[0]!)[0], '20000');
  });

  it('drops nothing by an edit of the version that it shows', () => {
    const [ann] = met(['11100', '20000']);
    const old = new Device('c', 2, whole, 'a.conf');
    old.take(ann!.ops);
    old.editOwnMerge((shown) => shown.replace('k4: v0', 'k4: v4'), 3);
    ann!.take(old.ops);
    assert.deepEqual(brief(ann!), ['20004', ...LISTED]);
  });

  it('drops nothing if it has taken a newer program’s edit for a decision', () => {
    const [ann, ben] = met(['11100', '20020']);
    ann!.save(settings('11101'), 3);
    const old = new Device('c', 2, whole, 'a.conf');
    old.take(ben!.ops);
    old.save(`# top\n# of all\n${settings('20020')}`, 4);
    old.take(ann!.ops);
    old.save(`# top\n# of all\n${settings('11101')}`, 5, true, { isSettling: true, rules: 0 });
    old.save(`# end\n# of all\n${settings('11101')}`, 6);
    for (const line of ['k0: v2', 'k3: v2']) assert.ok(stateOf(old).join().includes(line), line);
  });
});

describe('an undo or a restore', () => {
  const OPEN = ['20022', 'conflict a: v2 > v1', 'parked a: v0 > v1'];

  function benInConflict(): Device {
    const [ann, ben] = met(['11000', '20022']);
    ben!.take(ann!.ops);
    return ben!;
  }

  it('lists again what a decision or an edit has closed, also after many checkpoints', () => {
    for (const resolves of ['all', undefined] as const) {
      const ben = benInConflict();
      ben.save(settings(resolves ? '11022' : '30022'), 3, true, { resolves });
      const undoes = ben.document.heads();
      for (let seq = 4; seq < 12; seq++) {
        ben.reopen();
        ben.save(ben.document.text().replace(/k4: v\d/, `k4: v${seq % 2}`), seq);
      }
      ben.save(settings('20022'), 12, true, { undoes });
      assert.deepEqual(brief(ben), OPEN);
    }
  });

  it('ignores an op that isn’t in its past', () => {
    const [ann, ben] = met(['11000', '20022']);
    const cy = new Device('c', 2, fewest, 'a.conf');
    cy.take(ann!.ops);
    cy.save(settings('11022'), 3, true, { resolves: 'all' });
    ben!.take(ann!.ops);
    ben!.save(settings('21022'), 4, true, { resolves: 'all' });
    ben!.take(cy.ops);
    cy.save(settings('11023'), 5, true, { undoes: ben!.versions.at(-1) });
    ben!.take(cy.ops);
    assert.deepEqual(ben!.document.clashesAt(cy.document.heads()), []);
  });

  it('keeps the other side listed, unless the file has its version', () => {
    const afterSaving = (values: string, mark: object): readonly string[] => {
      const ben = benInConflict();
      ben.save(settings(values), 3, true, mark);
      return brief(ben);
    };
    const listed = ['00000', 'conflict a: v0 > v1', 'parked a: v0 > v1'];
    assert.deepEqual(afterSaving('00000', { isRestore: true }), listed);
    assert.deepEqual(afterSaving('00000', { undoes: [] }), listed);
    assert.deepEqual(afterSaving('11000', { undoes: [] }), ['11000']);
  });

  it('lists the version of a rival that a restore has taken out of the file', () => {
    const [ann] = met(['10000', '20000']);
    ann!.save(settings('10000'), 3, true, { isRestore: true });
    assert.deepEqual(brief(ann!), ['10000', 'conflict b: v1 > v2']);
  });
});
