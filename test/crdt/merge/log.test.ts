/** In a log, each addition stays, also beside an equal one. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { Seeded } from '../../sim/random.js';
import { Device } from '../text/storedDocument.js';

function devicesWith(name: string, base: string, count: number, rules?: number): Device[] {
  const devices = [...'abc'.slice(0, count)].map((log) => new Device(log, 5, rules, name));
  devices[0]!.save(base, 0);
  for (const device of devices) {
    device.isLog = true;
    device.take(devices[0]!.ops);
  }
  return devices;
}

function merged(name: string, base: string, earlier: string, later = earlier): string[] {
  const [ann, ben] = devicesWith(name, base, 2) as [Device, Device];
  ann.save(earlier, 1);
  ben.save(later, 2);
  ann.take(ben.ops);
  return [ann.document.text(), ...ann.document.clashes().map(({ lost }) => lost)];
}

describe('the merge of a log', () => {
  it('keeps equal entries, with or without a last line end, and in a JSON array', () => {
    assert.deepEqual(merged('l.csv', 'a,1\n', 'a,1\nb,2\n'), ['a,1\nb,2\nb,2\n']);
    assert.deepEqual(merged('l.csv', 'a,1', 'a,1\nb,2'), ['a,1\nb,2\nb,2']);
    assert.deepEqual(merged('l.json', '[\n1\n]\n', '[\n1,\n2\n]\n'), ['[\n1,\n2,\n2\n]\n']);
  });

  it('makes one correction of two equal ones, and lists different ones', () => {
    assert.deepEqual(merged('l', 'a\nb\n', 'A\nb\nc\n'), ['A\nb\nc\nc\n']);
    assert.deepEqual(merged('l', 'a\nb\n', 'X\nb\nc\n', 'Y\nb\nc\n'), ['Y\nb\nc\nc\n', 'X\n']);
  });

  it('lists a footnote with two texts, but lets keys repeat', () => {
    assert.equal(merged('l.md', 'a\n', 'a\n[^1]: tea\n', 'a\n[^1]: jam\n').length, 2);
    assert.equal(merged('l.log', 'a\n', 'a\nINFO: tea\n', 'a\nINFO: jam\n').length, 1);
  });

  it('still merges cells, and copies no line that both sides moved', () => {
    assert.deepEqual(merged('l.csv', 'n,a,b\nx,1,2\n', 'n,a,b\nx,3,2\n', 'n,a,b\nx,1,4\n'), [
      'n,a,b\nx,3,4\n',
    ]);
    assert.deepEqual(merged('l', 'c\na\nb\n', 'a\nb\nc\n'), ['a\nb\nc\n']);
  });

  for (let seed = 1; seed <= Number(process.env['LOG_RUNS'] ?? 6); seed += 1) {
    it(`has each entry whole after three devices synced at random, seed ${seed}`, () => {
      const random = new Seeded(seed);
      const devices = devicesWith('cash.ledger', '; cash\n', 3);
      const entries = ['; cash\n'];
      for (let seq = 1; seq <= 30; seq += 1) {
        const device = devices[random.int(0, 2)]!;
        device.take(devices[random.int(0, 2)]!.ops);
        entries.push(`Tea\n  food ${random.int(1, 2)}\n  cash\n`);
        device.save(device.document.text() + entries.at(-1)!, seq);
      }
      for (const device of devices) {
        for (const { ops } of devices) device.take(ops);
        assert.deepEqual(
          device.document
            .text()
            .split(/(?=Tea)/)
            .sort(),
          entries.toSorted(),
        );
        assert.deepEqual(device.document.clashes(), []);
      }
    });
  }
});

describe('the merge of a union', () => {
  /** A space stands for a line end. */
  function united(base: string, earlier: string, later: string, name = 'a.conf'): string {
    const [first, ...sides] = [base, earlier, later].map((text) =>
      `${text} `.replaceAll(' ', '\n'),
    );
    const [ann, ben] = devicesWith(name, first!, 2, MERGE_RULES.fewest) as [Device, Device];
    for (const [at, device] of [ann, ben].entries()) {
      device.isUnion = true;
      device.save(sides[at]!, at + 1);
    }
    ann.take(ben.ops);
    assert.deepEqual(ann.document.clashes(), []);
    return ann.document.text().replaceAll('\n', ' ').trim();
  }

  it('keeps the lines once that both sides have added at one place', () => {
    for (const name of ['a.conf', 'CHANGELOG.md', 'a.log']) {
      assert.equal(united('a z', 'a x z', 'a x z', name), 'a x z');
      assert.equal(united('a m z', 'b a x m z', 'a x m z c', name), 'b a x m z c');
      assert.equal(united('a z', 'a x z', 'a x b z', name), 'a x b z');
      assert.equal(united('a z', 'a x b y z', 'a x c y z', name), 'a x c b y z');
      assert.equal(united('a z', 'b x z', 'a x z', name), 'b x z');
    }
  });

  it('keeps all other additions, and each new block whole', () => {
    assert.match(united('a z', 'a b z', 'a c z'), /^a (?:b c|c b) z$/);
    assert.equal(united('a z', 'x a z', 'a z x'), 'x a z x');
    assert.equal(united('a', 'a b{ x }', 'a c{ y }'), 'a c{ y } b{ x }');
  });
});
