import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { getStaticTOMLValue, parseTOML } from 'toml-eslint-parser';
import { parse as parseYaml, stringify } from 'yaml';
import type { Clash, TextMergeResult } from '../../../src/crdt/merge/common/merged.js';
import { printToml } from './printToml.js';
import { textsIn, unordered, versions, type Data } from './data.js';
import { rounds } from '../../support/seed.js';
import { mergeData } from './inOrder.js';

const RUNS = {
  seed: Number(process.env['SEED'] ?? 7),
  numRuns: Number(process.env['FUZZ'] ?? rounds(100)),
};

interface Format {
  readonly path: string;
  /** Several notations for the same data. */
  readonly printers: readonly ((data: Data) => string)[];
  readonly parse: (text: string) => unknown;
}

const FORMATS: readonly Format[] = [
  {
    path: 'a.json',
    printers: [undefined, 2, 4, '\t'].map((space) => (data) => JSON.stringify(data, null, space)),
    parse: JSON.parse,
  },
  {
    path: 'a.yaml',
    printers: [
      {},
      { indent: 4 },
      { indentSeq: false },
      { defaultStringType: 'QUOTE_DOUBLE' as const },
      { collectionStyle: 'flow' as const },
    ].map((options) => (data) => stringify(data, options)),
    parse: parseYaml,
  },
  ...[true, false].map((hasTables): Format => ({
    path: hasTables ? 'tables.toml' : 'inline.toml',
    printers: [(data) => printToml(data, hasTables)],
    parse: (text) => getStaticTOMLValue(parseTOML(text)),
  })),
];

for (const { path, printers, parse: read } of FORMATS) {
  const printer = fc.constantFrom(...printers);

  /** Three versions as text, either with different formatting or all with the same. */
  const texts = fc
    .record({ data: versions, print: fc.tuple(printer, printer, printer), isOne: fc.boolean() })
    .map(({ data, print: [of, one, other], isOne }) => ({
      ...data,
      texts: [
        of(data.base),
        (isOne ? of : one)(data.earlier),
        (isOne ? of : other)(data.later),
      ] as const,
    }));

  const merge = (base: string, earlier: string, later: string): TextMergeResult => {
    const merged = mergeData(path, base, earlier, later);
    // If only one side still writes a list as tables, the merge is done by lines.
    fc.pre(merged !== null || path !== 'tables.toml');
    assert.ok(merged !== null);
    return merged;
  };

  const withLost = ({ text }: TextMergeResult, clashes: readonly Clash[]): string =>
    clashes.reduceRight(
      (result, { range: [start, end], lost }) => result.slice(0, start) + lost + result.slice(end),
      text,
    );

  const parse = (text: string): Data => read(text) as Data;

  describe(`merging ${path}, whatever two people do to it`, () => {
    it('a version that only one side changed stands byte for byte', async () => {
      await fc.assert(
        fc.property(texts, ({ texts: [base, one, other] }) => {
          assert.deepEqual(merge(base, one, base), { text: one, clashes: [] });
          assert.deepEqual(merge(base, base, other), { text: other, clashes: [] });
          assert.deepEqual(merge(base, one, one), { text: one, clashes: [] });
        }),
        RUNS,
      );
    });

    it('the result can be read, with any of the lost versions in it, too', async () => {
      await fc.assert(
        fc.property(texts, ({ texts }) => {
          const merged = merge(...texts);
          parse(merged.text);
          for (const clash of merged.clashes) parse(withLost(merged, [clash]));
          parse(withLost(merged, merged.clashes));
        }),
        RUNS,
      );
    });

    it('each change is in the text or in a clash, and nothing that nobody wrote', async () => {
      await fc.assert(
        fc.property(texts, ({ base, earlier, later, texts }) => {
          const merged = merge(...texts);
          const before = new Set(textsIn(base));
          const sides = [earlier, later].map((data) => new Set(textsIn(data)));
          const told = merged.text + merged.clashes.map(({ lost }) => lost).join('\n');
          for (const word of sides.flatMap((side) => [...side])) {
            if (!before.has(word)) assert.ok(told.includes(word), `${word} is gone`);
          }
          const shown = textsIn(parse(merged.text));
          assert.equal(new Set(shown).size, shown.length, 'something is there twice');
          for (const word of shown) assert.ok(sides.some((side) => side.has(word)));
          if (merged.clashes.length > 0) return;
          for (const word of before) {
            const isKept = sides.every((side) => side.has(word));
            assert.equal(shown.includes(word), isKept, `${word}: wrongly there or wrongly gone`);
          }
        }),
        RUNS,
      );
    });

    it('which side is later matters only for clashes and order', async () => {
      await fc.assert(
        fc.property(texts, ({ texts: [base, one, other] }) => {
          const [merged, swapped] = [merge(base, one, other), merge(base, other, one)];
          if (merged.clashes.length + swapped.clashes.length > 0) return;
          assert.equal(unordered(parse(merged.text)), unordered(parse(swapped.text)));
        }),
        RUNS,
      );
    });
  });
}
