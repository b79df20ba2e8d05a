import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { OP_GROUP_OPS_TARGET } from '../../src/core/limits.js';
import { USUAL_OPS_MAX } from '../../src/crdt/text/checkpoint.js';
import { declarationOf } from './assignable.mjs';
import { drawThresholds, withThresholds } from './thresholds.js';
import { DERIVED, KEPT_REAL, THRESHOLDS } from './thresholdTable.mjs';

const SOURCE = join(import.meta.dirname, '../../src');
/** The code that stores and syncs files. */
const FOLDERS = /^(core|crdt(?!\/merge)|repo|tree|sync|consensus|node\/(disk|index|workDir))\//;
const LIKE_A_THRESHOLD =
  /CACHE|KEPT|BATCH|_PER_|_TARGET|AT_ONCE|AT_A_TIME|TOGETHER|PIECE|WINDOW|MEMORY|INLINE|BULK|SMALL_|LARGE_/;

const sources = new Map(
  readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => [path.replaceAll('\\', '/'), readFileSync(join(SOURCE, path), 'utf8')]),
);
const rows = Object.entries(THRESHOLDS).flatMap(([file, ranges]) =>
  Object.entries(ranges).map(([name, range]) => ({ file, name, range, key: `${file} ${name}` })),
);
const keptReal = Object.values(KEPT_REAL).flatMap((files) =>
  Object.entries(files).flatMap(([file, names]) =>
    names.split(' ').map((name) => `${file} ${name}`),
  ),
);

describe('the table of thresholds', () => {
  it('names only constants of the source', () => {
    const missing = [...rows.map(({ key }) => key), ...keptReal].filter((key) => {
      const [file = '', name] = key.split(' ');
      return !declarationOf(name).test(sources.get(file) ?? '');
    });
    assert.deepEqual(missing, [], 'correct these in test/support/thresholdTable.mjs');
  });

  it('has each constant that is named like a threshold, or says why it keeps its value', () => {
    const known = new Set([...rows.map(({ key }) => key), ...keptReal]);
    const unknown = [...sources]
      .filter(([file]) => FOLDERS.test(file))
      .flatMap(([file, text]) =>
        Array.from(text.matchAll(/^(?:export )?const ([A-Z_]+) = \d/gm), ([, name]) => name!)
          .filter(
            (name) =>
              LIKE_A_THRESHOLD.test(name) && !/_MS(_|$)|^(RELAY|ANCHOR|MAILBOX|LAN)_/.test(name),
          )
          .map((name) => `${file} ${name}`),
      )
      .filter((key) => !known.has(key));
    assert.deepEqual(unknown, [], 'add these to test/support/thresholdTable.mjs');
  });

  it('has each constant that a module computes from a threshold while it loads', () => {
    const stale = [...sources].flatMap(([file, text]) => {
      const visible = rows.filter(
        (row) =>
          row.file === file || new RegExp(`^import \\{[^}]*\\b${row.name}\\b`, 'm').test(text),
      );
      // The part of a declaration before its first function runs only once.
      return Array.from(
        text.matchAll(/^(?:export )?(?:const|let) (\w+)[^=]*=((?:[^;=]|=(?!>))*)/gm),
      )
        .filter(([, , value]) =>
          visible.some(({ name }) => new RegExp(`\\b${name}\\b`).test(value!)),
        )
        .filter(([, name]) => THRESHOLDS[file]?.[name] !== DERIVED)
        .map(([, name]) => `${file} ${name}`);
    });
    assert.deepEqual(stale, [], 'mark these as DERIVED in test/support/thresholdTable.mjs');
  });
});

describe('drawn thresholds', () => {
  const GROUP_OPS = 'core/limits.ts OP_GROUP_OPS_TARGET';
  const seeds = Array.from({ length: 60 }, (_, seed) => seed);
  const seedWith = (key: string): number => seeds.find((seed) => drawThresholds(seed).has(key))!;

  it('are within their ranges, and each is small for some seeds and real for others', () => {
    const draws = seeds.map(drawThresholds);
    for (const { key, range } of rows.filter(({ range }) => range !== DERIVED)) {
      const values = draws.flatMap((draw) => draw.get(key) ?? []);
      assert.ok(values.length > 0 && values.length < seeds.length, key);
      assert.ok(Math.min(...values) >= range[0] && Math.max(...values) <= range[1], key);
    }
    assert.ok(draws.some(({ size }) => size === 0));
  });

  it('reach the program, and the constants that it derives from them', async () => {
    const key = 'crdt/text/checkpoint.ts RECENT_OPS';
    const small = drawThresholds(seedWith(key)).get(key)!;
    const seen = await withThresholds(seedWith(key), () => USUAL_OPS_MAX);
    assert.equal(seen, 4 * small);
  });

  it('are in the message of a failure, and end with it', async () => {
    const [real, seed] = [OP_GROUP_OPS_TARGET, seedWith(GROUP_OPS)];
    await assert.rejects(
      withThresholds(seed, () => assert.fail('wrong')),
      new RegExp(`wrong\n.*${GROUP_OPS}=${drawThresholds(seed).get(GROUP_OPS)},`),
    );
    assert.equal(OP_GROUP_OPS_TARGET, real);
  });
});
