/** Front matter written by `wn` means the same to other programs: readers of YAML 1.1 and 1.2. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { parseDate } from '../../../src/tree/fields/dates.js';
import { flowText, formatYamlKey } from '../../../src/tree/fields/yamlText.js';
import { skip } from '../../support/skip.js';
import { strings } from '../../tree/gen.js';

const WORDS = [
  ...[
    'y',
    'Y',
    'yes',
    'Yes',
    'YES',
    'n',
    'No',
    'NO',
    'on',
    'Off',
    'TRUE',
    'False',
    'null',
    'Null',
    '~',
    '',
  ],
  ...[
    '<<',
    '=',
    '01234',
    '1.10',
    '1_000',
    '1,000',
    '+4712345678',
    '0o17',
    '0x1F',
    '0b101',
    '1e3',
    'E330',
    '.',
    '1.5e+3',
  ],
  ...[
    '.5',
    '5.',
    '-7',
    '-1.50',
    '.inf',
    '-.INF',
    '.NaN',
    '12:30',
    '12:30:00',
    '190:20:30.15',
    '685.230_15e+03',
  ],
  ...[
    '2026-13-45',
    '2026-02-30 10:00:00',
    '1.2.3',
    '10:30am',
    '2026',
    '007',
    '9007199254740993',
    '- x',
    '@me',
  ],
  ...[
    ' x',
    'x ',
    'a: b',
    'a #b',
    'a:',
    '#1',
    '!x',
    '&x',
    '*x',
    '%x',
    '`x`',
    '[x',
    '{x',
    '|',
    '>',
    '?',
    '"',
    "'",
  ],
  ...[
    'it’s 5 o’clock',
    'https://a.b/c?d#e',
    '漢字',
    '😀',
    'two\nlines',
    'tab\there',
    '---',
    '...',
    'C:\\x',
  ],
];
const numeric = fc.string({
  unit: fc.constantFrom(...'0123456789_.,:+-xobeEinfaTZ '),
  maxLength: 12,
});
const texts = fc.oneof(fc.constantFrom(...WORDS), numeric, strings);

/** Dates are strings to `wn` and written plain, since other programs expect them so. */
const isDate = (text: string): boolean => /^\d{4}-/.test(text) && parseDate(text) !== null;

/** Every string as a value, as a key, and in a list. */
function document(values: readonly string[]): string {
  const lines = values.flatMap((value, at) => [
    `- v: ${flowText(value)}`,
    `  l: ${flowText([value, at])}`,
    `  m: ${flowText(new Map([[value, at]]))}`,
    `- ${formatYamlKey(value)}: ${at}`,
  ]);
  return `- values\n${lines.join('\n')}\n`;
}

const expected = (values: readonly string[]): unknown => [
  'values',
  ...values.flatMap((value, at) => [
    { v: value, l: [value, at], m: { [value]: at } },
    { [value]: at },
  ]),
];

describe('tree/yaml-text, as other programs read it', () => {
  for (const version of ['1.1', '1.2'] as const) {
    it(`keeps every string a string in YAML ${version}`, async () => {
      await fc.assert(
        fc.property(fc.array(texts, { maxLength: 20 }), (all) => {
          const values = all.filter((value) => value !== '__proto__' && !isDate(value));
          assert.deepEqual(parse(document(values), { version, merge: true }), expected(values));
        }),
        { numRuns: 150 },
      );
      assert.deepEqual(parse(document(WORDS), { version, merge: true }), expected(WORDS));
    });
  }

  it('keeps every string a string in PyYAML', async function () {
    const script =
      'import json, sys, yaml\nfor text in json.load(sys.stdin): print(json.dumps(yaml.safe_load(text)))';
    const known = spawnSync('python3', ['-c', 'import yaml']);
    if (known.status !== 0) skip(this, 'PyYAML is not installed');
    const samples = await fc.sample(fc.array(texts, { maxLength: 20 }), { numRuns: 150, seed: 7 });
    // PyYAML treats half of a surrogate pair as an error everywhere.
    const sets = [WORDS, ...samples].map((all) =>
      all.filter((value) => !/\p{Surrogate}/u.test(value) && !isDate(value)),
    );
    const { stdout, stderr } = spawnSync('python3', ['-c', script], {
      input: JSON.stringify(sets.map(document)),
      encoding: 'utf8',
    });
    const read = stdout.split('\n').map((line) => JSON.parse(line || 'null') as unknown);
    assert.equal(stderr, '');
    for (const [at, values] of sets.entries()) assert.deepEqual(read[at], expected(values));
  });
});
