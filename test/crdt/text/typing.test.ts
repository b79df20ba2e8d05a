/**
 * Two people type into one text while each other's edits arrive late, so that each merges a version
 * that the other has already left behind. TYPING_RUNS=200 runs more histories.
 */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { PAIRING_WORD_LIST } from '../../../src/sync/pairing/words.js';
import { Seeded } from '../../sim/random.js';
import { Device } from './storedDocument.js';

const RUNS = Number(process.env['TYPING_RUNS'] ?? 3);

const WAYS: Record<string, (lines: string[], sentence: string, random: Seeded) => void> = {
  'at the ends of paragraphs': (lines, sentence, random) => {
    const ends = [...lines.keys()].filter((at) => at > 0 && lines[at] !== '' && !lines[at + 1]);
    const at = random.pick(ends.slice(-3));
    lines[at] += (lines[at]!.length > 300 ? '\n\n' : ' ') + sentence;
  },
  'at the end': (lines, sentence) => lines.splice(-1, 0, sentence),
  'in a list': (lines, sentence, random) =>
    lines.splice(random.int(3, lines.length - 1), 0, `- ${sentence}`),
};

describe('typing with late arrivals', () => {
  for (const [way, type] of Object.entries(WAYS)) {
    for (let seed = 1; seed <= RUNS; seed++) {
      it(`keeps each sentence once, or in a conflict: ${way}, seed ${seed}`, () => {
        const random = new Seeded(seed);
        const devices = ['a', 'b'].map((log) => new Device(log, 8, MERGE_RULES.checked));
        const [ann, ben] = devices as [Device, Device];
        ann.save('# Notes\n\nIt begins.\n', 1);
        ben.take(ann.ops);
        const typed: string[] = [];
        // Typing at the place of a conflict decides it, so each one is noted when it shows.
        let inConflicts = '';
        for (let seq = 2; seq < 40; seq++) {
          const [device, other] = random.bool() ? [ann, ben] : [ben, ann];
          const sentBefore = seq - random.int(0, 5);
          if (random.chance(0.7)) device.take(other.ops.filter((op) => op.seq < sentBefore));
          inConflicts += JSON.stringify(device.document.clashes());
          const words = Array.from({ length: 5 }, () => random.pick(PAIRING_WORD_LIST));
          typed.push(`Ann ${words.join(' ')}.`);
          const lines = device.document.text().split('\n');
          type(lines, typed.at(-1)!, random);
          device.save(lines.join('\n'), seq);
        }
        ann.take(ben.ops);
        ben.take(ann.ops);
        const text = ann.document.text();
        assert.equal(ben.document.text(), text);
        inConflicts += JSON.stringify(ann.document.clashes());
        for (const sentence of typed) {
          const count = text.split(sentence).length - 1;
          const isKept = count === 1 || (count === 0 && inConflicts.includes(sentence));
          assert.ok(isKept, `${count} times: ${sentence}\n${text}`);
        }
      });
    }
  }
});
