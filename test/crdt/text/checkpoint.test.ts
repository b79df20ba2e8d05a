/**
 * Checkpoints must change nothing but the cost. Devices edit a few lines, so that they often meet at
 * one place, and get each other's ops late. CHECKPOINT_RUNS=500 runs more histories.
 */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { TextDocument } from '../../../src/crdt/text/document.js';
import { ConcurrentText } from '../../../src/crdt/text/merged.js';
import { Seeded } from '../../sim/random.js';
import { Device, NAME } from './storedDocument.js';

const RUNS = Number(process.env['CHECKPOINT_RUNS'] ?? 4);

const below = (random: Seeded, end: number): number => random.int(0, end - 1);

function edited(text: string, random: Seeded, seq: number): string {
  const lines = text.split('\n');
  const at = below(random, lines.length);
  const kind = below(random, lines.length > 8 ? 5 : 4);
  if (kind === 0) lines.splice(at, 0, `Line ${seq} 🙂.`);
  else if (kind === 1) lines[at] += ` More ${seq}.`;
  else if (kind === 2) lines[at] = `Now ${seq}.`;
  else if (kind === 3) lines.push(`End ${seq}.`);
  else lines.splice(at, 3);
  return lines.join('\n');
}

function play(seed: number): void {
  const random = new Seeded(seed);
  // Every fourth history has void ops. In turn, no program, one or all merge by characters.
  const hasVoid = seed % 4 === 0;
  const devices = ['b', 'a', 'c'].slice(0, 2 + below(random, 2)).map((log, at) => {
    const isOld = seed % 3 === 0 || (seed % 3 === 2 && at === 0);
    return new Device(log, 1 + below(random, 9), isOld ? MERGE_RULES.characters : undefined);
  });
  const pick = (): Device => devices[below(random, devices.length)]!;
  for (let seq = 1; seq <= 80; seq += 1) {
    const [device, other] = [pick(), pick()];
    const late = below(random, 4);
    if (below(random, 3) > 0) device.take(other.ops.slice(0, other.ops.length - late));
    if (below(random, 4) === 0) device.reopen();
    if (seq % 10 === 0) assertAsWithoutCheckpoints(device, random);
    const isVoid = hasVoid && seq > 30 && below(random, 15) === 0;
    const edit = (text: string): string => edited(text, random, seq);
    if (seed % 3 === 2 && !hasVoid) device.editOwnMerge(edit, seq);
    else device.save(edit(device.document.text()), seq, !isVoid);
  }
}

function assertAsWithoutCheckpoints({ document, ops, versions }: Device, random: Seeded): void {
  const whole = TextDocument.open({ name: NAME, history: () => ops });
  const stateOf = (one: TextDocument) => ({
    text: one.text(),
    fullText: one.fullText(),
    clashes: one.clashes(),
    edit: one.edited(one.heads(), [[0, '>']]),
  });
  assert.deepEqual(stateOf(document), stateOf(whole));
  const earlier = versions.at(-1 - below(random, 12)) ?? [];
  assert.equal(document.textAt(earlier), whole.textAt(earlier));
}

describe('checkpoints of a text', function () {
  this.timeout(Math.max(20_000, RUNS * 2_000));

  for (let seed = 1; seed <= RUNS; seed += 1) {
    it(`give the results of the whole history, seed ${seed}`, () => play(seed));
  }

  it('keep a merge for the next process, and drop a late edit once a save has merged it', () => {
    const [desk, lap] = [new Device('a', 8), new Device('b', 8)];
    desk.save('Week 0.\n\nEnd.\n', 0);
    lap.take(desk.ops);
    lap.save('No week.\n\nEnd.\n', 1);
    for (let seq = 2; seq <= 200; seq += 1) desk.save(`Week ${seq}.\n\nEnd.\n`, seq);
    desk.take(lap.ops);
    const { document } = desk;
    assert.equal(document.clashes().length, 1);
    assert.ok(document.isCheckpointDue(1));
    assert.ok(document.checkpoint().ops.length > 200);
    assert.ok(!document.isCheckpointDue(0));
    desk.save(`${document.text()}More.\n`, 201);
    assert.ok(document.isCheckpointDue(1));
    assert.ok(document.checkpoint().ops.length < 8);
    assertAsWithoutCheckpoints(desk, new Seeded(1));
  });

  for (const [stored, everyOps] of [
    ['no checkpoint', 1_000],
    ['an old checkpoint', 30],
  ] as const) {
    it(`merge only the last of many large linear edits after ${stored}`, () => {
      const desk = new Device('a', everyOps);
      desk.save('Line.\n'.repeat(400), 0);
      for (let seq = 1; seq < 59; seq += 1) {
        const runs = Array.from({ length: 300 }, (_, at) => [at * (6 + seq), 'x'] as const);
        desk.add({
          ...desk.ops[0]!,
          seq,
          time: BigInt(2 * seq),
          base: desk.document.heads(),
          runs,
        });
      }
      for (const late of [1, 7, 50]) {
        const [lap, both] = [new Device('b', 1_000), new Device('c', everyOps)];
        lap.take(desk.ops.slice(0, -late));
        lap.save(`Late.${lap.document.text()}`, 100);
        both.take(desk.ops);
        both.reopen();
        const { add } = ConcurrentText.prototype;
        let merged = 0;
        ConcurrentText.prototype.add = function (op) {
          return ((merged += 1), add.call(this, op));
        };
        try {
          both.document.add(lap.ops.at(-1)!);
        } finally {
          ConcurrentText.prototype.add = add;
        }
        both.ops.push(lap.ops.at(-1)!);
        assert.equal(merged < 20, late < 20, `${merged} ops merged for one that is ${late} late`);
        assertAsWithoutCheckpoints(both, new Seeded(late));
      }
    });
  }

  for (const [how, lateSaves] of [
    ['take turns', 0],
    ['each save before they get the other’s last save', 1],
    ['get each other’s saves five saves late', 5],
  ] as const) {
    it(`keep the cost of an edit flat if two devices ${how}`, () => {
      const devices = [new Device('a', 8), new Device('b', 8)] as const;
      const lines = Array.from({ length: 20 }, (_, at) => `Line ${at}.`);
      devices[0].save(lines.join('\n'), 0);
      const sent = [devices[0].ops.slice()];
      let mostRead = 0;
      for (let seq = 1; seq <= 160; seq += 1) {
        const device = devices[seq % 2]!;
        device.opsRead = 0;
        device.reopen();
        device.take(sent.at(-1 - 2 * lateSaves) ?? sent[0]!);
        const text = device.document.text().split('\n');
        device.save(text.with(seq % 20, `Saved ${seq}.`).join('\n'), seq);
        sent.push(device.ops.slice(-60));
        if (seq > 100) mostRead = Math.max(mostRead, device.opsRead);
      }
      assert.ok(mostRead <= 40, `an edit read ${mostRead} ops`);
      const { length } = devices[0].checkpoints[0]!.json;
      assert.ok(length < 16_000, `a checkpoint takes ${length} bytes`);
    });
  }
});
