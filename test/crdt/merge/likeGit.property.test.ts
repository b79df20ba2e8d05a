/** With `merge: lines`, a result without conflicts is that of `git merge-file`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NEWEST_MERGE_RULES } from '../../../src/core/model/op.js';
import { Seeded } from '../../sim/random.js';
import { firstSeeds } from '../../support/seed.js';
import { Device } from '../text/storedDocument.js';

/** Repeated lines allow several diffs, of which Git takes one. */
function randomLine(random: Seeded, repeatChance: number): string {
  return random.chance(repeatChance)
    ? random.pick(['\n', 'end\n', '  - a\n'])
    : `k${random.int(0, 999)}: 1\n`;
}

function changed(
  random: Seeded,
  lines: readonly string[],
  repeatChance: number,
): readonly string[] {
  let result = lines;
  for (let left = random.int(1, 2); left > 0; left--) {
    const added = Array.from({ length: random.int(0, 2) }, () =>
      random.chance(0.2) ? random.pick(lines) : randomLine(random, repeatChance),
    );
    result = result.toSpliced(random.int(0, result.length), random.int(0, 2), ...added);
  }
  return result;
}

describe('merge: lines', () => {
  let folder: string;
  before(() => (folder = fs.mkdtempSync(join(tmpdir(), 'wn-like-git-'))));
  after(() => fs.rmSync(folder, { recursive: true }));

  /** Null for a conflict. */
  function mergedByGit(
    ...texts: readonly [one: string, base: string, other: string]
  ): string | null {
    const files = texts.map((_, at) => join(folder, String(at)));
    for (const [at, file] of files.entries()) fs.writeFileSync(file, texts[at]!);
    const { status, stdout, error } = spawnSync('git', ['merge-file', '-p', ...files], {
      encoding: 'utf8',
    });
    assert.ifError(error);
    return status === 0 ? stdout : null;
  }

  for (const seed of firstSeeds([1, 2, 3])) {
    it(`gives Git’s result, or one author’s version and a conflict (seed ${seed})`, () => {
      const random = new Seeded(seed);
      let merged = 0;
      for (let round = 0; round < 60; round++) {
        const repeatChance = random.pick([0, 0.3, 0.7]);
        const old = Array.from({ length: random.int(6, 30) }, () =>
          randomLine(random, repeatChance),
        );
        const path = random.pick(['a.yml', 'a.md', 'a.csv', 'a.out', '.gitignore']);
        const isOpen = random.chance(0.2);
        const print = (lines: readonly string[]): string =>
          lines.join('').slice(0, isOpen ? -1 : undefined);
        const logs = ['a', 'b', 'c'].slice(0, random.int(2, 3));
        const devices = logs.map((log) => new Device(log, 100, NEWEST_MERGE_RULES, path));
        const first = devices[0]!;
        first.save(print(old), 0);
        const texts = devices.map((device, at) => {
          device.take(first.ops.slice(0, 1));
          device.byLines = true;
          device.save(print(changed(random, old, repeatChance)), at + 1);
          return device.document.text();
        });
        for (const { ops } of devices) first.take(ops);
        const text = first.document.text();
        if (first.document.clashes().length > 0) assert.ok(texts.includes(text), `round ${round}`);
        else {
          const byGit = texts
            .slice(1)
            .reduce(
              (all: string | null, next) => all && mergedByGit(all, print(old), next),
              texts[0]!,
            );
          assert.equal(text, byGit, JSON.stringify([print(old), texts]));
          merged += 1;
        }
      }
      assert.ok(merged >= 8, `only ${merged} merged`);
    });
  }
});
