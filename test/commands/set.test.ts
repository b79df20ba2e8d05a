import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { workspaceOfOne, workspaceOfTwo, type Machine } from './machine.js';

const FILES = {
  'task.md': '---\nstatus: todo\nlabels: [ci, ops]\nowner: {name: ann}\n---\nBody.\n',
};

describe('wn set, of what only stands in the text', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne(FILES));
  });
  afterEach(() => dispose());

  it('adds to a list that no type claims, and keeps what is in it', async () => {
    await desk.ok('set', 'task.md', 'labels+=urgent');
    assert.match(desk.read('task.md'), /^labels: \[ci, ops, urgent\]$/m);
    await desk.ok('set', 'task.md', 'labels-=ops');
    assert.match(desk.read('task.md'), /^labels: \[ci, urgent\]$/m);
    assert.deepEqual((await desk.ok('show', 'task.md')).fields, {
      status: 'todo',
      labels: ['ci', 'urgent'],
      // This value is still only in the text.
      owner: { name: 'ann' },
    });
  });

  it('takes a list or mapping away', async () => {
    await desk.ok('set', 'task.md', 'labels=', 'owner=');
    assert.equal(desk.read('task.md'), '---\nstatus: todo\n---\nBody.\n');
    assert.equal((await desk.ok('status')).clean, true);
  });

  it('says so where the file can not show it yet', async () => {
    assert.equal((await desk.run('set', 'task.md', 'status=doing')).notices, '');
    desk.write('task.md', desk.read('task.md').replace('doing', '"doing'));
    await desk.ok('commit');
    const { exit, notices } = await desk.run('set', 'task.md', 'status=done');
    assert.equal(exit, 0);
    assert.match(notices, /^task\.md: recorded, but the file can’t show it: line \d/);
  });

  it('is undone: the file is what it was, byte for byte', async () => {
    for (const assignment of ['labels+=urgent', 'labels=', 'labels-=ci', 'labels=[a]']) {
      await desk.ok('set', 'task.md', assignment);
      await desk.ok('undo');
      assert.equal(desk.read('task.md'), FILES['task.md'], assignment);
    }
  });

  it('is refused where the file can not show fields, and so is wn new', async () => {
    for (const argv of [
      ['set', 'q.txt', 'a=1'],
      ['new', 'q.txt', '--set', 'a=1'],
      ['new', 'folder/', '--set', 'a=1'],
    ]) {
      const { failure } = await desk.run(...argv);
      assert.match(failure?.message ?? '', /can’t hold fields; Markdown files can$/);
    }
    assert.equal(desk.has('q.txt') || desk.has('folder'), false);
  });

  it('merges a list with what somebody else types into it at the same time', async () => {
    const files = { 'n.md': '---\ntags: [home]\n---\n', 'm.md': '---\na: 1\n---\n' };
    const { desk: one, lap, dispose: end } = await workspaceOfTwo(files);
    try {
      for (const [path, typed, list] of [
        ['n.md', '---\ntags: [home, typed]\n---\n', ['home', 'set', 'typed']],
        ['m.md', '---\na: 1\ntags:\n  - typed\n---\n', ['set', 'typed']],
      ] as const) {
        await one.ok('set', path, 'tags+=set');
        lap.write(path, typed);
        await lap.ok('sync', '--commit');
        for (const machine of [one, lap]) {
          const { fields } = await machine.ok('show', path);
          assert.deepEqual(fields.tags.toSorted(), list);
          assert.equal((await machine.ok('conflicts')).total, 0);
        }
      }
    } finally {
      end();
    }
  });

  it('writes links of Obsidian as text, and lists in lists as lists', async () => {
    desk.write('linked.md', '---\nrelated: ["[[A]]", [[Bare]]]\n---\n');
    await desk.ok('commit', 'linked.md');
    const links = [
      'up=[[My note|Smith, J]]',
      'day=[[2026-12-22]]',
      'related+=[[B]]',
      'related-=[[Bare]]',
    ];
    await desk.ok(
      'set',
      'linked.md',
      ...links,
      'grid=[[1, 2]]',
      'rows=[["a"]]',
      'pair=[[a, b]]',
      'one=[[1]]',
    );
    assert.deepEqual(parse(desk.read('linked.md').split('---')[1] ?? ''), {
      related: ['[[A]]', '[[B]]'],
      up: '[[My note|Smith, J]]',
      day: '[[2026-12-22]]',
      grid: [[1, 2]],
      rows: [['a']],
      pair: [['a', 'b']],
      one: [[1]],
    });
    await desk.ok('rm', 'linked.md');
  });

  it('says when several words become one item, and how to split them', async () => {
    desk.write('post.md', '---\ntags: ruby web\nkinds: at work, home\nby: ann\n---\n');
    await desk.ok('commit', 'post.md');
    const { notices } = await desk.run('set', 'post.md', 'tags+=new', 'kinds+=new', 'by+=bea');
    const hints = [...notices.matchAll(/as one item; to make it several: wn (.*)\n/g)];
    assert.equal(hints.length, 2, notices);
    for (const [, line = ''] of hints) {
      const words = [...line.matchAll(/'([^']*)'|(\S+)/g)].map((word) => word[1] ?? word[2] ?? '');
      assert.equal((await desk.run(...words)).notices, '');
    }
    const { tags, kinds } = (await desk.ok('show', 'post.md')).fields;
    assert.deepEqual(tags, ['new', 'ruby', 'web']);
    assert.deepEqual(kinds, ['at work', 'home', 'new']);
    await desk.ok('rm', 'post.md');
  });

  it('writes dates plain, and as text where they were quoted', async () => {
    await desk.ok('set', 'task.md', 'due=2026-12-31', 'label="2026-12-31"', 'status="2026-01-01"');
    const before = desk.read('task.md');
    assert.match(before, /^due: 2026-12-31$/m);
    assert.match(before, /^label: "2026-12-31"$/m);
    assert.match(before, /^status: "2026-01-01"$/m);
    await desk.ok('set', 'task.md', 'label=2027-01-31');
    assert.match(desk.read('task.md'), /^label: "2027-01-31"$/m);
    await desk.ok('undo');
    assert.equal(desk.read('task.md'), before);
    await desk.ok('undo');
    assert.equal(desk.read('task.md'), FILES['task.md']);
  });

  it('keeps the quotes of a date in a new file, too', async () => {
    await desk.ok('new', 'day.md', '--set', 'label="2026-12-31"', '--set', 'on_day=2026-12-31');
    assert.equal(desk.read('day.md'), '---\nlabel: "2026-12-31"\non_day: 2026-12-31\n---\n');
    assert.equal((await desk.ok('show', 'day.md')).fields.label, '2026-12-31');
  });

  it('refuses to count or to add to what is a mapping', async () => {
    for (const assignment of ['owner++', 'owner+=bob']) {
      assert.equal((await desk.run('set', 'task.md', assignment)).failure?.code, 'invalid');
    }
    assert.equal(desk.read('task.md'), FILES['task.md']);
  });
});

describe('wn set, of a value that no field can hold', function () {
  const TEMPLATE = `---
created: {{date}}
size: !!str 5
tags:
  - {{tag}}
labels: &common [home, garden]
more: *common
&k key: 1
---
Text
`;
  const file = (...lines: readonly string[]): string => `---\n${lines.join('\n')}\n---\nText\n`;

  it('replaces it, takes it away, and brings it back', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'n.md': TEMPLATE });
    try {
      await desk.ok('set', 'n.md', 'created=2027-01-05', 'size=7', 'tags=');
      const rest = ['labels: &common [home, garden]', 'more: *common', '&k key: 1'];
      assert.equal(desk.read('n.md'), file('created: 2027-01-05', 'size: 7', ...rest));
      await desk.ok('undo');
      assert.equal(desk.read('n.md'), TEMPLATE);
      await desk.ok('redo');
      assert.equal(desk.read('n.md'), file('created: 2027-01-05', 'size: 7', ...rest));
    } finally {
      dispose();
    }
  });

  it('refuses where that would change more, and says what to do', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'n.md': TEMPLATE });
    try {
      for (const [assignment, why, way] of [
        ['labels=x', /other values refer to &common/, /replace \*common with/],
        ['labels+=x', /has &common \[home, garden\] there/, /: labels=V/],
        ['size++', /has !!str 5 there/, /: size=V/],
        ['key=2', /isn’t a plain `key: value`/, /edit the file/],
      ] as const) {
        const { exit, failure } = await desk.run('set', 'n.md', assignment, 'new=1');
        assert.deepEqual([exit, failure?.code], [1, 'invalid'], assignment);
        assert.match(failure?.message ?? '', why);
        assert.match(failure?.hint ?? '', way);
      }
      const strong = await desk.run('set', 'n.md', 'created=2027-01-05', '--strong');
      assert.match(strong.failure?.hint ?? '', /first remove it from the file/);
      assert.equal(desk.read('n.md'), TEMPLATE);
    } finally {
      dispose();
    }
  });

  it('shows one of two values that were set at once', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': file('created: {{date}}') });
    try {
      await desk.ok('set', 'n.md', 'created=[a, b]');
      await lap.ok('set', 'n.md', 'created=later: on');
      await lap.ok('sync');
      assert.equal(desk.read('n.md'), file('created: "later: on"'));
      assert.equal(lap.read('n.md'), desk.read('n.md'));
      assert.equal((await desk.ok('conflicts')).total, 1);
    } finally {
      dispose();
    }
  });

  for (const [language, text] of [
    ['TOML', '+++\ntitle = "T"\n+++\nText\n'],
    ['JSON', '{\n  "title": "T"\n}\nText\n'],
  ] as const) {
    it(`leaves front matter in ${language} alone`, async () => {
      const { desk, dispose } = await workspaceOfOne({ 'n.md': text });
      try {
        for (const argv of [
          ['set', 'n.md', 'a=1'],
          ['new', 'm.md', '--set', 'a=1', '--body', text],
        ]) {
          const { exit, failure } = await desk.run(...argv);
          assert.equal(exit, 1);
          assert.match(failure?.message ?? '', new RegExp(`front matter in ${language}`));
        }
        assert.equal(desk.read('n.md'), text);
        assert.deepEqual([desk.has('m.md'), (await desk.ok('status')).clean], [false, true]);
      } finally {
        dispose();
      }
    });
  }
});
