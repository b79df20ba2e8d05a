import assert from 'node:assert/strict';
import { DATA_DEPTH_MAX, DATA_YAML_CHARS_MAX } from '../../../src/core/limits.js';
import { isValidData } from '../../../src/crdt/merge/data/mergeData.js';
import { lines, mergeOf } from './cases.js';
import { mergeData } from './inOrder.js';

const merge = mergeOf('a.yml');

const WORKFLOW = lines(
  'name: CI',
  'on:',
  '  push:',
  '    branches: [main]',
  '',
  '# What runs',
  'jobs:',
  '  test:',
  '    runs-on: ubuntu-latest',
  '    steps:',
  '      - uses: actions/checkout@v4',
  '      - uses: actions/setup-node@v4 # any',
  '        with:',
  '          node-version: 20',
  '      - run: |',
  '          npm ci',
  '          npm test',
);

describe('merging YAML', () => {
  it('changes of different keys are both there, also in one line', () => {
    const later = WORKFLOW.replace('setup-node@v4', 'setup-node@v5').replace('[main]', '[main, b]');
    assert.equal(
      merge(WORKFLOW, WORKFLOW.replace('20', '22').replace('[main]', '[main, a]'), later),
      later.replace('20', '22').replace('[main, b]', '[main, b, a]'),
    );
  });

  it('two who append to one list both get their elements', () => {
    const [one, other] = ['      - run: npm run lint\n', '      - run: npm run build\n'];
    assert.equal(merge(WORKFLOW, WORKFLOW + one, WORKFLOW + other), WORKFLOW + other + one);
    assert.equal(merge('- a', '- a\n- b', '- a\n- c'), '- a\n- c\n- b');
  });

  it('of one key that both changed the later value stands', () => {
    assert.equal(
      merge(WORKFLOW, WORKFLOW.replace('20', '22'), WORKFLOW.replace('20', '24')),
      WORKFLOW.replace('20', '[24|22]'),
    );
    const script = '|\n          npm ci\n          npm test';
    assert.equal(
      merge(WORKFLOW, WORKFLOW.replace('npm ci', 'npm i'), WORKFLOW.replace('npm ci', 'yarn')),
      WORKFLOW.replace(
        script,
        `[${script.replace('npm ci', 'yarn')}|${script.replace('npm ci', 'npm i')}]`,
      ),
    );
  });

  it('a key that one deleted and the other changed is a clash', () => {
    const [base, changed, deleted] = ['a: 1\nb: 2\nc: 3\n', 'a: 1\nb: 4\nc: 3\n', 'a: 1\nc: 3\n'];
    assert.equal(merge(base, changed, deleted), 'a: 1\n[|b: 4\n]c: 3\n');
    assert.equal(merge(base, deleted, changed), 'a: 1\n[b: 4\n|]c: 3\n');
  });

  it('one side indents the file in another way, the other one changes it', () => {
    const wider = (text: string): string => text.replace(/^ +/gm, '$&$&');
    const service = '  db:\n    image: postgres\n    ports:\n      - "1:1"\n';
    const base = 'services:\n  web:\n    image: nginx\n';
    assert.equal(
      merge(base, wider(base), `${base.replace('nginx', 'nginx:2')}${service}`),
      `${wider(base).replace('nginx', 'nginx:2')}${service.replace(/^ {2}/gm, '    ')}`,
    );
  });

  it('comments, quotes, anchors and empty lines stay', () => {
    const base = lines('# License', '', '# One', 'a: &x "1"', '', "b: '2' # two", 'c:', '  <<: *x');
    const earlier = base.replace('# One\na: &x "1"', 'a: &x "1"');
    const later = base.replace("'2'", "'3'").replace('c:', 'd: *x\nc:');
    assert.equal(merge(base, earlier, later), later.replace('# One\n', ''));
    const twice = merge(base, `${base}  e: 1\n`, `${base}  f: "1"\n`);
    assert.equal(twice, `${base}  f: "1"\n  e: 1\n`);
  });

  it('a list that both emptied is an empty list', () => {
    const list = (...items: readonly string[]): string =>
      lines('a:', ...items.map((item) => `  - ${item}`), 'b: 1');
    assert.equal(merge(list('x', 'y'), list('x'), list('y')), 'a: []\nb: 1\n');
  });

  it('several documents, one, and none', () => {
    assert.equal(
      merge('a: 1\n---\nb: 2\n', 'a: 5\n---\nb: 2\n', 'a: 1\n---\nb: 3\n---\nc: 4\n'),
      'a: 5\n---\nb: 3\n---\nc: 4\n',
    );
    assert.equal(merge('', 'a: 1\n', 'b: 2\n'), 'b: 2\na: 1\n');
    assert.equal(merge('---\na: 1\n', '---\na: 2\n', '---\na: 1\nb: 2\n'), '---\na: 2\nb: 2\n');
  });

  it('a text and the number that looks like it are not the same', () => {
    assert.equal(merge('a: 1\nb: x\n', 'a: "1"\nb: "x"\n', 'a: 2\nb: y\n'), 'a: [2|"1"]\nb: y\n');
  });

  it('is only for YAML with each key once, and not for very large texts', () => {
    assert.ok(isValidData('a.yaml', 'a: [1, b: 2]\n') && isValidData('a.yaml', ''));
    for (const text of ['a: [1', 'a: b: c', 'a: 1\na: 2\n', 'a:\n  b: 1\n c: 2\n', 'a: *x']) {
      assert.ok(!isValidData('a.yaml', text), text);
    }
    const merged = (text: string) => mergeData('a.yaml', text, `${text} `, `${text}\n`);
    assert.equal(merged('a: [1'), null);
    const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
    assert.notEqual(merged(nested(DATA_DEPTH_MAX - 1)), null);
    assert.equal(merged(nested(DATA_DEPTH_MAX + 1)), null);
    assert.equal(merged(nested(100_000)), null);
    const long = (length: number): string => 'a'.repeat(length - 1);
    assert.notEqual(merged(long(DATA_YAML_CHARS_MAX)), null);
    assert.equal(merged(long(DATA_YAML_CHARS_MAX + 1)), null);
  });
});
