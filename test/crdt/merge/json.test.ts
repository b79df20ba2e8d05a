import assert from 'node:assert/strict';
import {
  DATA_CHARS_MAX,
  DATA_COMPARISONS_MAX,
  DATA_DEPTH_MAX,
  DATA_VALUES_MAX,
} from '../../../src/core/limits.js';
import { isValidData } from '../../../src/crdt/merge/data/mergeData.js';
import { lines, mergeOf } from './cases.js';
import { mergeData } from './inOrder.js';

const merge = mergeOf('a.json');

describe('merging JSON', () => {
  it('changes of different keys are both there, also in one line', () => {
    assert.equal(
      merge('{"a":1,"b":2}', '{"a":1,"b":2,"c":3}', '{"a":5,"b":2,"d":4}'),
      '{"a":5,"b":2,"d":4,"c":3}',
    );
    assert.equal(
      merge('{"a": {"b": 1, "c": 2}}', '{"a": {"b": 3, "c": 2}}', '{"a": {"b": 1, "c": 4}}'),
      '{"a": {"b": 3, "c": 4}}',
    );
  });

  it('of one key that both changed the later value stands', () => {
    assert.equal(merge('{"a": 250}', '{"a": 375}', '{"a": 400}'), '{"a": [400|375]}');
    assert.equal(merge('{"a": {"b": 1}}', '{"a": {"b": 2}}', '{"a": 3}'), '{"a": [3|{"b": 2}]}');
    assert.equal(merge('{}', '{"a": 1}', '{"a": 2}'), '{"a": [2|1]}');
  });

  it('a key that one deleted and the other changed is a clash, commas included', () => {
    const [both, first, last] = ['{"a": 1, "b": 2}', '{"a": 3, "b": 2}', '{"a": 1, "b": 3}'];
    assert.equal(merge(both, first, '{"b": 2}'), '{[|"a": 3, ]"b": 2}');
    assert.equal(merge(both, '{"b": 2}', first), '{["a": 3, |]"b": 2}');
    assert.equal(merge(both, last, '{"a": 1}'), '{"a": 1[|, "b": 3]}');
    assert.equal(merge(both, '{"a": 1}', last), '{"a": 1[, "b": 3|]}');
    assert.equal(merge('{"a": 1}', '{}', '{"a": 2}'), '{["a": 2|]}');
  });

  it('two who append to one list both get their elements', () => {
    const list = (...names: readonly string[]): string =>
      lines('[', names.map((name) => `  {\n    "name": "${name}"\n  }`).join(',\n'), ']');
    assert.equal(merge(list('a'), list('a', 'b'), list('a', 'c')), list('a', 'c', 'b'));
    assert.equal(merge(list('a'), list('a', 'b', 'c'), list('a', 'b')), list('a', 'b', 'c'));
    assert.equal(merge('{"a":[]}', '{"a":["b"]}', '{"a":["c"]}'), '{"a":["c","b"]}');
  });

  it('of what two add in one place the later comes first, but a sorted list stays sorted', () => {
    assert.equal(
      merge('["z", "x"]', '["z", "x", "a"]', '["z", "x", "b", "c"]'),
      '["z", "x", "b", "c", "a"]',
    );
    const packages = (...names: readonly string[]): string =>
      lines('{', names.map((name) => `  "${name}": "1"`).join(',\n'), '}');
    assert.equal(
      merge(packages('a', 'c', 'z'), packages('a', 'c', 'x', 'z'), packages('a', 'c', 'm', 'z')),
      packages('a', 'c', 'm', 'x', 'z'),
    );
  });

  it('an element that one moved carries the edit of the other', () => {
    const task = (id: number, text: string): string => `  {"id": ${id}, "text": "${text}"}`;
    const tasks = (...all: readonly string[]): string => lines('[', all.join(',\n'), ']');
    const [one, two, three] = [task(1, 'a'), task(2, 'b'), task(3, 'c')];
    assert.equal(
      merge(tasks(one, two, three), tasks(three, one, two), tasks(one, two, task(3, 'new'))),
      tasks(task(3, 'new'), one, two),
    );
  });

  it('both moved an element, to different places: the lists are a clash', () => {
    assert.equal(merge('[1,2,3,4,5]', '[5,1,2,3,4]', '[1,5,2,3,4]'), '[[1,5,2,3,4]|[5,1,2,3,4]]');
  });

  it('an element without a name is the same one after an edit', () => {
    const [base, deeper] = ['[{"x": 1, "y": 2}, {"x": 3, "y": 4}]', '[[1, 2], [3, 4]]'];
    assert.equal(
      merge(base, base.replace('1', '7'), base.replace('2', '8')),
      '[{"x": 7, "y": 8}, {"x": 3, "y": 4}]',
    );
    assert.equal(
      merge(deeper, deeper.replace('1', '7'), deeper.replace('2', '8')),
      '[[7, 8], [3, 4]]',
    );
  });

  it('two new objects under one key are one if they agree, and a clash if not', () => {
    assert.equal(
      merge('{}', '{"a":{"b":1,"c":2}}', '{"a":{"b":1,"d":3}}'),
      '{"a":{"b":1,"d":3,"c":2}}',
    );
    assert.equal(
      merge('{}', '{"a":{"type":"x","r":2}}', '{"a":{"type":"y","w":3}}'),
      '{"a":[{"type":"y","w":3}|{"type":"x","r":2}]}',
    );
  });

  it('one side formats the file, the other one changes it', () => {
    const data = { a: 1, b: { c: 2 } };
    const changed = { a: 1, b: { c: 3, d: { e: 4 } }, f: [5] };
    const print = (value: unknown, space?: number): string => JSON.stringify(value, null, space);
    assert.equal(merge(print(data, 2), print(data, 4), print(changed, 2)), print(changed, 4));
    assert.equal(merge(print(data, 2), print(changed, 2), print(data, 4)), print(changed, 4));
    assert.equal(
      merge(print(data, 2), print(data), print({ ...data, a: 7 }, 2)),
      print({ ...data, a: 7 }),
    );
  });

  it('comments stay with what they are about, and are merged themselves', () => {
    const base = lines('{', '  // Strict', '  "strict": true, // yes', '  "out": "dist",', '}');
    const earlier = lines(
      '{',
      '  // Strict',
      '  "strict": true, // sure',
      '  "out": "dist",',
      '  // New',
      '  "a": 1,',
      '}',
    );
    const later = lines(
      '{',
      '  // Very strict',
      '  "strict": false, // yes',
      '  "out": "dist",',
      '  "b": 2, // two',
      '}',
    );
    assert.equal(
      merge(base, earlier, later),
      lines(
        '{',
        '  // Very strict',
        '  "strict": false, // sure',
        '  "out": "dist",',
        '  "b": 2, // two',
        '  // New',
        '  "a": 1,',
        '}',
      ),
    );
    assert.equal(
      merge('{\n  "a": 1 // old\n}', '{\n  "a": 1 // one\n}', '{\n  "a": 1 // two\n}'),
      '{\n  "a": 1 [// two|// one]\n}',
    );
  });

  it('takes what an ordinary merge by lines gives where that means the same', () => {
    const base = lines('{ "a": 1,', '', '    "b": [ 1,2 ],', '', '', '"c" : 3 }');
    const earlier = base.replace('"a"', '"A"');
    const later = base.replace('"c" : 3 }', '"c" : 3 ,"d":4}');
    assert.equal(merge(base, earlier, later), later.replace('"a"', '"A"'));
  });

  it('what both added stands once, wherever', () => {
    const base = lines('{', '  "a": 1,', '  "b": 2,', '  "c": 3', '}');
    const earlier = lines('{', '  "new": 0,', '  "a": 1,', '  "b": 2,', '  "c": 3', '}');
    const later = lines('{', '  "a": 1,', '  "b": 2,', '  "c": 3,', '  "new": 0', '}');
    assert.equal(merge(base, earlier, later), later);
  });

  it('keeps numbers as they are written, and knows a string however it is escaped', () => {
    const base = '{"a": 12345678901234567890, "b": "\\u00e9", "c": 0}';
    assert.equal(
      merge(base, base.replace('7890,', '7891,'), base.replace('\\u00e9', 'é').replace('0}', '1}')),
      '{"a": 12345678901234567891, "b": "é", "c": 1}',
    );
  });

  it('is only for texts that are what their name says, and not for larger ones', () => {
    assert.equal(mergeData('a.txt', '{}', '{"a":1}', '{"b":1}'), null);
    assert.equal(mergeData('a.json', '{}', '{"a":1}', '{"b":1'), null);
    assert.equal(mergeData('a.json', '{', '{"a":1}', '{"b":1}'), null);
    const nested = (depth: number, value: number): string =>
      '['.repeat(depth) + value + ']'.repeat(depth);
    const merged = (depth: number) =>
      mergeData('a.json', nested(depth, 1), nested(depth, 2), nested(depth, 3));
    assert.equal(merged(DATA_DEPTH_MAX)?.clashes.length, 1);
    assert.equal(merged(DATA_DEPTH_MAX + 1), null);
    assert.equal(merged(1_000_000), null);
    const many = (count: number): string => `[${'1,'.repeat(count - 2)}1]`;
    assert.notEqual(mergeData('a.json', '[]', many(DATA_VALUES_MAX), '[]'), null);
    assert.equal(mergeData('a.json', '[]', many(DATA_VALUES_MAX + 1), '[]'), null);
    const long = (size: number, letter: string): string => `["${letter.repeat(size - 4)}"]`;
    assert.notEqual(mergeData('a.json', '[]', long(DATA_CHARS_MAX, 'a'), '[]'), null);
    assert.equal(mergeData('a.json', '[]', long(DATA_CHARS_MAX + 1, 'a'), '[]'), null);
  });

  it('a list is one unit where too many edited elements have no name', () => {
    const points = (count: number, x: number, y: number): readonly unknown[] =>
      Array.from({ length: count }, (_, at) => ({ x: at + x, y: at + y, z: at }));
    const clashes = (count: number): number | undefined =>
      mergeData(
        'a.json',
        JSON.stringify(points(count, 0, 0)),
        JSON.stringify([...points(count, 7, 0), 'new']),
        JSON.stringify([...points(count, 0, 7), 'newer']),
      )?.clashes.length;
    const most = Math.floor(Math.sqrt(DATA_COMPARISONS_MAX / (2 * 7)));
    assert.equal(clashes(most), 0);
    assert.equal(clashes(most + 1), 1);
  });

  it('tells whether a text is valid, with comments where people write them', () => {
    const valid = (path: string, text: string): boolean => isValidData(path, text);
    assert.ok(valid('a.txt', '{') && valid('a.json', ' {"a": [1, 2]}\n'));
    assert.ok(
      valid('tsconfig.json', '{"a": [1, 2,], // one\n}') && valid('a.jsonc', '[1,] // one'),
    );
    assert.ok(!valid('package.json', '{"a": 1,}') && !valid('a.json', '{"a": 1 "b": 2}'));
    const deep = '['.repeat(DATA_DEPTH_MAX + 1);
    assert.ok(valid('a.json', deep + ']'.repeat(DATA_DEPTH_MAX + 1)), 'too deep to tell');
    for (const text of [
      '',
      '{',
      '[1 2]',
      '{"a"}',
      '{a: 1}',
      "{'a': 1}",
      '[01]',
      '1 2',
      '["\n"]',
      '/*',
    ]) {
      assert.ok(!valid('a.json', text), text);
    }
  });
});
