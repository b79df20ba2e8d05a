import assert from 'node:assert/strict';
import {
  DATA_DEPTH_MAX,
  DATA_TOML_TOKEN_CHARS_MAX,
  DATA_YAML_CHARS_MAX,
} from '../../../src/core/limits.js';
import { isValidData } from '../../../src/crdt/merge/data/mergeData.js';
import { lines, mergeOf } from './cases.js';
import { mergeData } from './inOrder.js';

const merge = mergeOf('config.toml');

const SITE = lines(
  '# Site',
  'title = "X" # name',
  'tags = ["a", "b"]',
  '',
  '[params]',
  '  author = "A"',
  '',
  '# Menus',
  '[[menu.main]]',
  '  name = "Home"',
  '  url = "/"',
  '  [menu.main.params]',
  '  icon = "h"',
  '[[menu.main]]',
  '  name = "Posts"',
  '  url = "/posts"',
  '',
  '[markup.goldmark]',
  'unsafe = true',
);

describe('merging TOML', () => {
  it('changes of different keys are both there, also in one line', () => {
    const later = SITE.replace('"A"', '"B"').replace('"/posts"', '"/blog"');
    assert.equal(
      merge(
        SITE,
        SITE.replace('"X"', '"Y"').replace('"b"]', '"b", "c"]').replace('"h"', '"home"'),
        later.replace('"b"]', '"b", "d"]'),
      ),
      later.replace('"X"', '"Y"').replace('"b"]', '"b", "d", "c"]').replace('"h"', '"home"'),
    );
  });

  it('two who add keys, tables or elements of an array in one place both get them', () => {
    const added = (one: string, other: string, before: string): void => {
      const add = (text: string): string => SITE.replace(before, text + before);
      assert.equal(merge(SITE, add(one), add(other)), add(other + one));
    };
    added('x = 1\n', 'y = 2\n', '\n[params]');
    added('[one]\na = 1\n\n', '[other]\na = 1\n\n', '[markup');
    added('[[menu.main]]\n  name = "a"\n', '[[menu.main]]\n  name = "b"\n', '\n[markup');
  });

  it('a key never lands in a table that the other side put above it', () => {
    const [base, table, key] = ['z = 1\n\n[t]\nx = 1\n', '\n[s]\ny = 1\n', 'b = 2\n'];
    const [one, other] = [base.replace('\n[t]', `${table}\n[t]`), base.replace('\n', `\n${key}`)];
    const both = one.replace('\n', `\n${key}`);
    assert.equal(merge(base, one, other), both);
    assert.equal(merge(base, other, one), both);
  });

  it('of one key that both changed the later value stands', () => {
    assert.equal(
      merge(SITE, SITE.replace('"A"', '"B"'), SITE.replace('"A"', '"C"')),
      SITE.replace('"A"', '["C"|"B"]'),
    );
    const posts = '\n[[menu.main]]\n  name = "Posts"\n  url = "/posts"';
    assert.equal(
      merge(SITE, SITE.replace('"/posts"', '"/blog"'), SITE.replace(posts, '')),
      SITE.replace(posts, `[|${posts.replace('"/posts"', '"/blog"')}]`),
    );
  });

  it('one side writes a value as a table, the other one changes something else, or the value', () => {
    const [inline, table] = ['a = { b = 1 }\nc = 2\n', 'c = 2\n[a]\nb = 1\n'];
    assert.equal(merge(inline, table, inline.replace('2', '3')), table.replace('2', '3'));
    assert.equal(merge(inline, inline.replace('1', '5'), table), 'c = 2\na = { b = 5 }\n');
  });

  it('texts of several lines stay as they are', () => {
    const base = 'a = """\n  one\n    two\n"""\nb = 1\n';
    assert.equal(
      merge(base, base.replace('b = 1', 'b = 2'), `${base}c = 3\n`),
      `${base.replace('1', '2')}c = 3\n`,
    );
  });

  it('is only for TOML, and not for very large texts', () => {
    assert.ok(isValidData('a.toml', SITE) && isValidData('a.toml', ''));
    for (const text of ['a = 1\na = 2', 'a = ', 'a = [1', '[a]\n[a]']) {
      assert.ok(!isValidData('a.toml', text), text);
    }
    const merged = (text: string) => mergeData('a.toml', text, `${text} `, `${text}\n`);
    assert.equal(merged('a = [1'), null);
    const nested = (depth: number): string => `a = ${'['.repeat(depth)}${']'.repeat(depth)}`;
    assert.notEqual(merged(nested(DATA_DEPTH_MAX)), null);
    assert.equal(merged(nested(DATA_DEPTH_MAX + 1)), null);
    assert.equal(merged(nested(100_000)), null);
    const long = (length: number): string => `a = "${'a'.repeat(length - 2)}"`;
    assert.notEqual(merged(long(DATA_TOML_TOKEN_CHARS_MAX)), null);
    assert.equal(merged(long(DATA_TOML_TOKEN_CHARS_MAX + 1)), null);
    const comment = (length: number): string => `#${'a'.repeat(length - 2)}`;
    assert.notEqual(merged(comment(DATA_YAML_CHARS_MAX)), null);
    assert.equal(merged(comment(DATA_YAML_CHARS_MAX + 1)), null);
  });
});
