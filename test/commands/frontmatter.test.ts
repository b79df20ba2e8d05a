/** Text that people type into front matter stays, through renames and arriving changes. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { workspaceOfOne, workspaceOfTwo, type Machine } from './machine.js';

const DRAFT = '---\ntitle: draft\n---\nbody\n';

function rename(machine: Machine, from: string, to: string): void {
  renameSync(join(machine.folder, from), join(machine.folder, to));
}

describe('front matter, where a file gets another ending', function () {
  const typed = DRAFT.replace('draft', 'Typed here');

  for (const [from, to] of [
    ['n.md', 'n.txt'],
    ['n.txt', 'n.md'],
  ] as const) {
    for (const by of ['mv', 'wn mv'] as const) {
      it(`keeps what was typed and not committed while ${by} made ${to} of it elsewhere`, async () => {
        const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': DRAFT });
        try {
          if (from === 'n.txt') {
            await desk.ok('mv', 'n.md', from);
            await lap.ok('sync');
          }
          desk.write(from, typed);
          if (by === 'mv') rename(lap, from, to);
          else await lap.ok('mv', from, to);
          await lap.ok('sync', '--commit');
          assert.equal(desk.read(to), typed);
          await desk.ok('commit');
          await lap.ok('sync');
          for (const machine of [desk, lap]) assert.equal(machine.read(to), typed);
        } finally {
          dispose();
        }
      });
    }
  }

  it('keeps what was committed and not seen by who renamed it', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': DRAFT });
    try {
      desk.write('n.md', typed);
      await desk.ok('commit');
      rename(lap, 'n.md', 'n.txt');
      await lap.ok('sync', '--commit');
      assert.equal(desk.read('n.txt'), typed);
      await desk.ok('commit');
      await lap.ok('sync');
      for (const machine of [desk, lap]) assert.equal(machine.read('n.txt'), typed);
      assert.equal((await desk.ok('status')).clean, true);
    } finally {
      dispose();
    }
  });

  for (const [from, to] of [
    ['n.md', 'n.txt'],
    ['n.txt', 'n.md'],
  ] as const) {
    it(`keeps what was committed, unseen by who renamed it to ${to}, under a further edit`, async () => {
      const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': DRAFT });
      try {
        if (from === 'n.txt') await desk.ok('mv', 'n.md', from);
        await lap.ok('sync');
        desk.write(from, typed);
        await desk.ok('commit');
        desk.write(from, `${typed}more\n`);
        rename(lap, from, to);
        await lap.ok('sync', '--commit');
        assert.equal(desk.read(to), `${typed}more\n`);
        await desk.ok('commit');
        await lap.ok('sync');
        for (const machine of [desk, lap]) assert.equal(machine.read(to), `${typed}more\n`);
      } finally {
        dispose();
      }
    });

    for (const wasOther of [false, true]) {
      for (const edit of ['', 'more\n']) {
        const what = `${edit === '' ? '' : 'edited and '}renamed ${wasOther ? 'back ' : ''}to ${to}`;
        it(`keeps what arrived while the file was ${what}, and not committed`, async () => {
          const first = wasOther ? to : from;
          const { desk, lap, dispose } = await workspaceOfTwo({ [first]: DRAFT });
          try {
            if (wasOther) await desk.ok('mv', first, from);
            await lap.ok('sync');
            desk.write(from, typed);
            await desk.ok('commit');
            rename(lap, from, to);
            lap.write(to, DRAFT + edit);
            await lap.partly('sync');
            assert.equal(lap.read(to), DRAFT + edit);
            await lap.ok('commit');
            assert.equal(lap.read(to), typed + edit);
            await lap.ok('sync');
            await desk.ok('sync');
            assert.equal(desk.read(to), typed + edit);
            for (const machine of [desk, lap]) {
              assert.equal((await machine.ok('status')).clean, true);
              assert.equal((await machine.ok('conflicts')).items.length, 0);
            }
          } finally {
            dispose();
          }
        });
      }
    }
  }

  it('wn mv changes nothing in it, there and back', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'n.md': DRAFT });
    try {
      desk.write('n.md', typed);
      await desk.ok('commit');
      await desk.ok('set', 'n.md', 'owner=ann');
      const before = desk.read('n.md');
      await desk.ok('mv', 'n.md', 'n.txt');
      assert.equal(desk.read('n.txt'), before);
      const after = before.replace('Typed here', 'Typed there').replace('owner: ann\n', '');
      desk.write('n.txt', after);
      await desk.ok('commit');
      await desk.ok('mv', 'n.txt', 'n.md');
      assert.equal(desk.read('n.md'), after);
      assert.deepEqual((await desk.ok('show', 'n.md')).fields, { title: 'Typed there' });
      assert.equal((await desk.ok('status')).clean, true);
    } finally {
      dispose();
    }
  });
});

describe('fields of a file that shows none', function () {
  it('are told nowhere, and make no task of it', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'n.md': '---\nstatus: todo\n---\nbody\n' });
    try {
      assert.equal((await desk.ok('list', 'ready')).total, 1);
      rename(desk, 'n.md', 'n.txt');
      await desk.ok('commit');
      desk.write('n.txt', '---\nstatus: done\n---\nbody\n');
      await desk.ok('commit');
      assert.equal((await desk.ok('list', 'ready')).total, 0);
      assert.deepEqual((await desk.ok('list')).items[0].fields, {});
      assert.deepEqual((await desk.ok('show', 'n.txt')).fields, {});
    } finally {
      dispose();
    }
  });
});

describe('a commit of front matter', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  async function staysAsTyped(...saves: readonly string[]): Promise<void> {
    ({ desk, dispose } = await workspaceOfOne({}));
    for (const typed of saves) {
      desk.write('n.md', typed);
      await desk.ok('commit');
      assert.equal(desk.read('n.md'), typed);
    }
    assert.equal((await desk.ok('status')).clean, true);
  }
  afterEach(() => dispose());

  it('leaves alone what was typed beside a typo, once that is mended', () =>
    staysAsTyped(
      '---\nsummary: >\n  Old summary.\ntags: [a]\n---\nText\n',
      '---\nsummary: >\n  New summary.\ntags: [a\n---\nText\n',
      '---\nsummary: >\n  New summary.\ntags: [a]\n---\nText\n',
    ));

  it('brings none back that was removed while it had a typo', () =>
    staysAsTyped('---\ntitle: A\n---\nText\n', '---\ntitle: "A\n---\nText\n', 'Text\n'));

  it('leaves a key that was typed twice, before and after it is a field', () =>
    staysAsTyped(
      '---\ntitle: draft\ntitle: Final title\n---\n',
      '---\ntitle: draft\n---\n',
      '---\ntitle: draft\ntitle: Final title\n---\n',
      '---\ntitle: Final title\n---\n',
    ));
});

describe('numbers in front matter', function () {
  it('stay as they were typed, whoever wins, is undone or sets them', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': '---\nver: 1.0\n---\n' });
    try {
      desk.write('n.md', '---\nver: 2.10\n---\n');
      lap.write('n.md', '---\nver: 3.10\n---\n');
      await desk.ok('commit');
      await lap.ok('sync', '--commit');
      assert.match(desk.read('n.md'), /^ver: [23]\.10$/m);
      assert.equal(lap.read('n.md'), desk.read('n.md'));
      await desk.ok('set', 'n.md', 'ver=1.20', 'zip=007', 'phone=+1');
      assert.equal(desk.read('n.md'), '---\nver: 1.20\nphone: "+1"\nzip: "007"\n---\n');
      await desk.ok('undo');
      assert.match(desk.read('n.md'), /^---\nver: [23]\.10\n---\n$/);
      assert.equal((await lap.ok('list', 'ver>2.09')).total, 1);
    } finally {
      dispose();
    }
  });
});

describe('front matter that two people change in one place', function () {
  const list = (...items: string[]): string => items.map((item) => `  - ${item}\n`).join('');
  const note = (matter: string): string => `---\n${matter}---\nText\n`;

  it('has a new field and a new item of the list above it', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': note(`tags:\n${list('home')}`) });
    try {
      desk.write('n.md', note(`tags:\n${list('home')}status: todo\n`));
      lap.write('n.md', note(`tags:\n${list('home', 'green pears')}`));
      await desk.ok('commit');
      await lap.ok('sync', '--commit');
      const both = note(`tags:\n${list('home', 'green pears')}status: todo\n`);
      assert.deepEqual([desk.read('n.md'), lap.read('n.md')], [both, both]);
      assert.equal((await lap.ok('conflicts')).total, 0);
    } finally {
      dispose();
    }
  });

  for (const [before, answer, left] of [
    [`cast:\n${list('home')}`, 'mine', `cast:\n${list('home', 'green pears')}`],
    [`cast:\n${list('home')}`, 'theirs', 'cast: urgent\n'],
    ['title: T\n', 'mine', `title: T\ncast:\n${list('home', 'green pears')}`],
  ] as const) {
    it(`shows a word or a list, and lists the other: ${answer} of ${JSON.stringify(before)}`, async () => {
      const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': note(before) });
      try {
        const rest = before.startsWith('title') ? before : '';
        desk.write('n.md', note(`${rest}cast: urgent\n`));
        lap.write('n.md', note(`${rest}cast:\n${list('home', 'green pears')}`));
        await desk.ok('commit');
        await lap.ok('sync', '--commit');
        for (const machine of [desk, lap]) {
          assert.equal(machine.read('n.md'), note(`${rest}cast: urgent\n`));
          const { items } = await machine.ok('conflicts');
          const [{ field, kept, lost }] = items;
          assert.deepEqual([items.length, field, kept], [1, 'cast', 'urgent']);
          assert.deepEqual([lost.length, lost[0].value], [1, ['home', 'green pears']]);
        }
        await lap.ok('conflicts', 'n.md', '--resolve', answer);
        await lap.ok('sync');
        for (const machine of [desk, lap]) {
          assert.equal(machine.read('n.md'), note(left));
          assert.equal((await machine.ok('conflicts')).total, 0);
        }
      } finally {
        dispose();
      }
    });
  }

  for (const [what, mine, theirs, both] of [
    ['is there once where it is the same', 'status: todo\n', 'status: todo\n', 'status: todo\n'],
    ['has the fields of both', 'owner: ann\n', 'status: todo\n', 'owner: ann\nstatus: todo\n'],
    ['has the items of both', 'tags: [home]\n', 'tags: [work]\n', 'tags: [home, work]\n'],
  ] as const) {
    it(`that both add to a plain note ${what}`, async () => {
      const { desk, lap, dispose } = await workspaceOfTwo({ 'n.md': 'Text\n' });
      try {
        desk.write('n.md', note(mine));
        lap.write('n.md', note(theirs));
        await desk.ok('commit');
        await lap.ok('sync', '--commit');
        assert.equal(lap.read('n.md'), desk.read('n.md'));
        const { invalid } = await lap.ok('status');
        assert.deepEqual([lap.read('n.md'), invalid], [note(both), []]);
      } finally {
        dispose();
      }
    });
  }
});

describe('an empty list that is typed into front matter', () => {
  it('keeps its line, also if the field was removed before', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': '---\ntags: [a]\n---\nText.\n' });
    for (const line of ['', 'tags: []\n', '', 'tags:\n', 'tags: [b]\n']) {
      const text = `---\n${line}---\nText.\n`;
      lap.write('a.md', text);
      await lap.ok('sync', '-m', 'edit');
      assert.deepEqual([lap.read('a.md'), desk.read('a.md')], [text, text]);
    }
    dispose();
  });
});

describe('a note as people and their editors save it', function () {
  const clean = '---\ntitle: Cake\nstatus: todo\n---\nBody.\n';
  const forms: Readonly<Record<string, (text: string) => string>> = {
    lf: (text) => text,
    crlf: (text) => text.replaceAll('\n', '\r\n'),
    cr: (text) => text.replaceAll('\n', '\r'),
    mark: (text) => `\ufeff${text}`,
    markcrlf: (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
    mixed: (text) => text.replace('Cake\n', 'Cake\r\n'),
    spaces: (text) => text.replaceAll('---\n', '--- \t\n').replace('Cake', 'Cake  '),
    unended: (text) => text.slice(0, -1),
  };

  it('has the same fields, keeps its form when one is set, and is the same elsewhere', async () => {
    const files = Object.entries(forms).map(([name, form]) => [`${name}.md`, form(clean)] as const);
    const { desk, lap, dispose } = await workspaceOfTwo(Object.fromEntries(files));
    try {
      assert.equal((await desk.ok('list', 'status=todo and title=Cake')).total, files.length);
      for (const [name, form] of Object.entries(forms)) {
        await desk.ok('set', `${name}.md`, 'status=done');
        assert.equal(desk.read(`${name}.md`), form(clean.replace('todo', 'done')), name);
      }
      await lap.ok('sync');
      for (const [path] of files) assert.equal(lap.read(path), desk.read(path), path);
    } finally {
      dispose();
    }
  });
});

describe('front matter that ends with three dots', function () {
  it('stays as it is, is reported with its line, and has fields once that line is mended', async () => {
    const files = {
      'plain.md': '---\ntitle: A\nb: 1\n...\nBody\n',
      'rule.md': '---\ntitle: A\nb: 1\n...\nBody\n\n---\n\nMore\n',
      'comment.md': '---\r\n# Pandoc\r\ntitle: A\r\n...\r\nBody\r\n',
    };
    const prose = '---\nWait\n...\nfor it\n';
    const { desk, lap, dispose } = await workspaceOfTwo({ ...files, 'prose.md': prose });
    try {
      const why = 'line 4: the front matter ends with `...`; write `---` there';
      const { invalid } = await desk.ok('status');
      assert.deepEqual(
        invalid.map((one: { why: string }) => one.why),
        [why, why, why],
      );
      assert.ok((await desk.run('set', 'plain.md', 'x=1')).notices.includes(why));
      const { failure } = await desk.run('set', 'comment.md', 'x=1');
      assert.match(failure?.hint ?? '', /write --- in line 4, and commit/);
      await lap.ok('sync');
      for (const [path, text] of Object.entries(files)) {
        assert.deepEqual([desk.read(path), lap.read(path)], [text, text]);
        desk.write(path, text.replace('...', '---'));
      }
      await desk.ok('commit');
      await desk.ok('set', 'comment.md', 'x=1');
      await lap.ok('sync');
      assert.deepEqual((await desk.ok('status')).invalid, []);
      assert.equal((await lap.ok('list', 'title=A')).total, 3);
      assert.equal(lap.read('plain.md'), '---\ntitle: A\nb: 1\nx: 1\n---\nBody\n');
    } finally {
      dispose();
    }
  });
});
