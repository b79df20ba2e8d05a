/** The order of tasks, references after a clash of names, and the lists of other programs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { splitWords } from '../../src/core/text/shellWords.js';
import { needs } from '../support/needs.js';
import { NO_REFERENCE_DATA, skip } from '../support/skip.js';
import { Machine, workspaceOfOne, workspaceOfTwo, type Json } from './machine.js';

const DATA = fileURLToPath(new URL('../../../shared/data/tasks/', import.meta.url));

const task = (fields: string): string => `---\n${fields.replaceAll('; ', '\n')}\n---\n`;

async function listed(machine: Machine, query: string, field?: string): Promise<string[]> {
  const { items } = await machine.ok('list', query, '--limit', '1000');
  return items.map((item: Json) => (field === undefined ? item.path : item.fields[field])).sort();
}

describe('tasks', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  afterEach(() => dispose());

  for (const [declared, order] of [
    ['', ['P0', '2', '10']],
    ['', ['Urgent', 'high', 'low']],
    ['[now, soon, later]', ['now', 'soon', 'later']],
    ['[low, medium, high]', ['high', 'medium', 'low']],
  ] as const) {
    it(`are claimed in the order ${order.join(', ')}`, async () => {
      const schema = `types: { task: { match: '*.md', fields: { priority: { values: ${declared} } } } }`;
      ({ desk, dispose } = await workspaceOfOne({
        'a.md': task('status: todo'),
        ...Object.fromEntries(
          order.map((each, at) => [`t${9 - at}.md`, task(`status: todo; priority: ${each}`)]),
        ),
        'wn.yaml': declared && schema,
      }));
      for (const path of ['t9.md', 't8.md', 't7.md', 'a.md']) {
        assert.equal((await desk.ok('claim', '--next', 'ready')).path, path);
      }
    });
  }

  it('are claimed by path with --by-path', async () => {
    ({ desk, dispose } = await workspaceOfOne({
      'a.md': task('status: todo'),
      'b.md': task('status: todo; priority: high'),
    }));
    assert.equal((await desk.ok('claim', '--next', 'ready', '--by-path')).path, 'a.md');
  });

  it('come last for the copy that has skipped them', async () => {
    ({ desk, dispose } = await workspaceOfOne({
      'a.md': task('status: todo'),
      'b.md': task('status: todo; priority: high'),
    }));
    for (const [path, ...flags] of [
      ['b.md'],
      ['b.md', '--skip'],
      ['a.md', '--skip'],
      ['b.md'],
    ] as const) {
      assert.equal((await desk.ok('claim', '--next', 'ready')).path, path);
      await desk.ok('release', path, ...flags);
    }
  });

  for (const [leave, status, ready] of [
    ['rm a.md', 'done', ['a.md', 'old.md']],
    ['mv a.md z.md', 'done', ['a.md', 'old.md']],
    ['rm a.md', 'todo', ['a.md']],
  ] as const) {
    it(`keep a blocker that is ${status} when its name is reused after ${leave}`, async () => {
      ({ desk, dispose } = await workspaceOfOne({
        'a.md': task(`status: ${status}`),
        'old.md': task('status: todo; blocked_by: [a.md]'),
      }));
      await desk.ok(...splitWords(leave));
      await desk.ok('new', 'early.md', '--set', 'status=todo', '--set', 'blocked_by=a.md');
      await desk.ok('new', 'a.md', '--set', 'status=todo');
      await desk.ok('new', 'late.md', '--set', 'status=todo', '--set', 'blocked_by=a.md');
      assert.deepEqual(await listed(desk, 'ready'), ready);
    });
  }

  for (const waits of ['blocked_by: 7.md', 'blocked_by:; - "[[7]]"']) {
    it(`wait for the file that their author had, with ${waits}`, async () => {
      ({ desk, lap, dispose } = await workspaceOfTwo({}));
      for (const [name, machine] of Object.entries({ desk, lap })) {
        machine.write(`after-${name}.md`, task(`status: todo; ${waits}`));
        await machine.ok('commit');
        machine.write('7.md', task(`status: doing; from: ${name}`));
        machine.write(`with-${name}.md`, task(`status: todo; ${waits}`));
        await machine.ok('commit');
      }
      await lap.ok('sync');
      const winner = (await lap.ok('show', '7.md')).fields.from;
      const [loser = ''] = await listed(lap, `from!=${winner} and status=doing`);
      await lap.ok('set', '7.md', 'status=done');
      const ready = [`after-${winner}.md`, `with-${winner}.md`];
      assert.deepEqual(await listed(lap, 'ready'), ready);
      await lap.ok('mv', loser, '8.md');
      assert.deepEqual(await listed(lap, 'ready'), ready);
      await lap.ok('set', '8.md', 'status=done');
      assert.equal((await listed(lap, 'ready')).length, 4);
    });
  }

  for (const [name, text] of Object.entries({
    'no text': task('status: todo'),
    'a list': `${task('status: todo')}- [ ] One\n`,
    'no last line end': `${task('status: todo')}Do it.`,
    CRLF: `${task('status: todo')}Do it.\n`.replaceAll('\n', '\r\n'),
  })) {
    it(`keep the notes of two devices without a conflict, below ${name}`, async () => {
      ({ desk, lap, dispose } = await workspaceOfTwo({ 't.md': text }));
      await lap.ok('remote', 'remove', 'origin');
      for (const round of ['first', 'second']) {
        await desk.ok('note', 't.md', `The ${round} of desk. It is long.\n\nVery long.`);
        await lap.ok('note', 't.md', `The ${round} of lap. It is long.`);
        await lap.ok('note', 't.md', 'Done.');
        await lap.ok('remote', 'add', 'desk', desk.folder);
        assert.equal((await lap.ok('sync')).conflicts, 0);
        await lap.ok('remote', 'remove', 'desk');
      }
      const merged = lap.read('t.md').replaceAll('\r\n', '\n');
      assert.equal(
        merged.match(/^- \d{4}-.* desk: The \w+ of desk\. It is long\.\n\n {2}Very long\.$/gm)
          ?.length,
        2,
        merged,
      );
      assert.equal(
        merged.match(/^- \d{4}-.* lap: (The \w+ of lap\. It is long|Done)\.$/gm)?.length,
        4,
        merged,
      );
    });
  }

  describe('of Backlog.md', () => {
    const FILES = {
      'config.yml': 'project_name: "Shop"\nstatuses: [todo, doing, Shipped]\ntask_prefix: "s"\n',
      'tasks/s-1 - Cart.md': task('id: S-001; status: shipped'),
      'completed/s-2 - Logo.md': task('id: S-2; status: Dropped'),
      'tasks/s-3 - Pay.md': task(
        'id: S-3; status: todo; assignee: @ann; dependencies: [s-1, S-02]',
      ),
      'tasks/s-4 - Tax.md': task('id: S-4; status: doing; assignee: [@ann, @ben]'),
      'tasks/s-5 - Ship.md': task('id: S-5; status: todo; dependencies:;   - S-3'),
      'tasks/s-6 - Twin.md': task('id: S-6; status: Shipped'),
      'completed/s-6 - Twin.md': task('id: S-6; status: Shipped'),
      'tasks/s-7 - Sell.md': task('id: S-7; status: todo; dependencies: [S-6]'),
      'tasks/s-8 - Notes.md': 'No front matter.\n',
      'drafts/draft-1 - Idea.md': task('id: DRAFT-1; status: todo'),
    };

    async function open(folder: string, files: Record<string, string>): Promise<void> {
      ({ desk, dispose } = await workspaceOfOne({}));
      desk = new Machine(desk.root, 'shop');
      for (const [path, text] of Object.entries(files)) desk.write(folder + path, text);
      await desk.ok('init');
      await desk.ok('commit');
    }

    for (const folder of ['', 'backlog/']) {
      it(`are ready by its rules, in ./${folder}`, async () => {
        await open(folder, FILES);
        assert.deepEqual(await listed(desk, 'ready', 'id'), ['S-3', 'S-4']);
        assert.equal(desk.read(`${folder}tasks/s-3 - Pay.md`), FILES['tasks/s-3 - Pay.md']);
      });
    }

    it('get an id from the command in AGENTS.md', async () => {
      await open('', FILES);
      await desk.ok('init', '--tasks');
      const [, line] = /`wn (new .*?)`/.exec(desk.read('AGENTS.md'))!;
      await desk.ok(...splitWords(line!.replaceAll('NUMBER', '8')));
      assert.deepEqual(await listed(desk, 'ready', 'id'), ['S-3', 'S-4', 'S-8']);
    });

    it('can be changed although a name begins with @', async () => {
      await open('', FILES);
      const invalid = (await desk.ok('status')).invalid.map(({ path }: Json) => path);
      assert.deepEqual(invalid, ['tasks/s-1 - Cart.md']);
      const { token } = await desk.ok('claim', 'tasks/s-3 - Pay.md');
      await desk.ok('set', 'tasks/s-3 - Pay.md', 'status=Shipped', '--token', String(token));
      assert.match(desk.read('tasks/s-3 - Pay.md'), /status: Shipped\nassignee: '@ann'\n/);
      desk.write('tasks/s-5 - Ship.md', task('id: S-5; status: Shipped; assignee: @ben'));
      await desk.ok('commit');
      assert.deepEqual(await listed(desk, 'ready', 'id'), ['S-4']);
    });

    it('are the same as that program lists for its own folder', async function () {
      if (!fs.existsSync(DATA)) skip(this, NO_REFERENCE_DATA);
      ({ desk, dispose } = await workspaceOfOne({}));
      execFileSync('tar', ['xf', join(DATA, 'backlog-md.tar.xz'), '-C', desk.root]);
      desk = new Machine(desk.root, 'backlog');
      await desk.ok('init');
      assert.equal((await desk.ok('commit')).invalid, undefined);
      const { ready } = JSON.parse(fs.readFileSync(join(DATA, 'backlog-md.answers.json'), 'utf8'));
      assert.deepEqual(await listed(desk, 'ready', 'id'), Object.values(ready).flat().sort());
    });
  });

  describe('from an import', () => {
    beforeEach(async () => {
      ({ desk, dispose } = await workspaceOfOne({ 'wn.yaml': '# Ours.\n' }));
    });

    const lines = (...records: unknown[]): string =>
      records.map((each) => (typeof each === 'string' ? each : JSON.stringify(each))).join('\n');
    const on = (type: string, id: string) => ({ dependencies: [{ depends_on_id: id, type }] });

    function run(source: string, content: string | Uint8Array, ...flags: string[]) {
      fs.writeFileSync(join(desk.root, 'export'), content);
      return desk.run('import', source, '../export', ...flags);
    }

    it('are ready by the rules of beads', async () => {
      await run(
        'beads',
        lines(
          { id: 'a' },
          { id: 'waits', ...on('conditional-blocks', 'a') },
          { id: 'child', ...on('parent-child', 'waits') },
          { id: 'grandchild', ...on('parent-child', 'child') },
          { id: 'free-child', ...on('parent-child', 'a') },
          { id: 'after-children', ...on('waits-for', 'a') },
          { id: 'after-no-children', ...on('waits-for', 'related') },
          { id: 'related', ...on('related', 'a') },
          { id: 'gone', status: 'tombstone' },
          { id: 'after-gone', ...on('blocks', 'gone') },
          { id: 'pin', pinned: true },
          { id: 'mail', issue_type: 'message' },
          { id: 'later', defer_until: '2999-01-01T00:00:00Z' },
          { id: '../odd: id', status: 'review' },
          { id: 'after-odd', ...on('blocks', '../odd: id') },
        ),
      );
      const ready = ['a', 'after-gone', 'after-no-children', 'free-child', 'related'];
      assert.deepEqual(await listed(desk, 'ready', 'id'), ready);
      const { notReady } = await desk.ok('show', 'beads/grandchild.md');
      assert.deepEqual(notReady, ['its parent beads/child.md is blocked']);
      assert.deepEqual((await desk.ok('status')).invalid, []);
      assert.match(desk.read('wn.yaml'), /^# Ours.\ntypes:/);
    });

    it('come in although some lines are bad, as PowerShell saves the file', async () => {
      const title = 'x: "y"\n---\n# z';
      const comments = [{ author: 'ann', text: '<!-- imported 00 -->\0' }];
      const good = { id: 'a', title, comments, extra: { n: [1] }, long: 'word: '.repeat(99) };
      const text = lines('<<<<<<< HEAD', good, { title: 'no id' }, '{"id": "cut', '');
      const saved = Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le');
      const { exit, result } = await run('beads', saved);
      assert.equal(exit, 3);
      const places = result.refused.map(({ where }: Json) => where);
      assert.deepEqual(places, ['line 1', 'line 3', 'line 4']);
      const { fields, body } = await desk.ok('show', 'beads/a.md');
      assert.deepEqual(fields, { id: 'a', status: 'open', title, extra: { n: [1] } });
      assert.match(body, /### ann\n\n<!-- {2}imported 00 -->\ufffd\n\n## long\n\nword: /);
      assert.equal((await run('beads', saved)).result.unchanged, 1);
    });

    it('take over only what the other program changed', async () => {
      const [a, b] = [{ id: 'a', title: 'A', description: 'Old.', assignee: 'ann' }, { id: 'b' }];
      await run('beads', lines(a, b, { id: 'c', priority: 1 }));
      await desk.ok('set', 'beads/a.md', 'status=closed', 'size=3');
      await desk.ok('mv', 'beads/a.md', 'a.md');
      desk.write('a.md', `${desk.read('a.md')}\nMy note.\n`);
      await desk.ok('set', 'beads/c.md', 'priority=2');
      const changed = { id: 'a', title: 'New', description: 'New.' };
      const { result } = await run(
        'beads',
        lines(changed, { ...b, status: 'tombstone' }, { id: 'c', priority: 3 }),
      );
      assert.deepEqual([result.added, result.updated, result.deleted], [0, 2, 1]);
      assert.deepEqual(result.replaced, [{ path: 'beads/c.md', parts: ['priority'] }]);
      const { fields, body } = await desk.ok('show', 'a.md');
      assert.deepEqual(fields, { id: 'a', title: 'New', status: 'closed', size: 3 });
      assert.match(body, /^\nNew\.\n\n<!-- imported \w+ -->\n\nMy note\.\n$/);
      assert.equal((await desk.ok('status')).clean, true);
    });

    for (const into of ['beads', '.']) {
      it(`commit no edits of files that the import into ${into} doesn’t change`, async () => {
        const [a, b, draft] = ['a.md', 'b.md', 'draft.md'].map((name) => posix.join(into, name));
        await run('beads', lines({ id: 'a' }, { id: 'b' }), '--into', into);
        for (const path of [a, b, 'wn.yaml']) desk.write(path, `${desk.read(path)}# Mine.\n`);
        desk.write(draft, 'Not ready.\n');
        const changed = lines({ id: 'a', title: 'New' }, { id: 'b' }, { id: 'c' });
        const { exit, result } = await run('beads', changed, '--into', into);
        assert.deepEqual([exit, result.added, result.updated], [0, 1, 1]);
        const { changes } = await desk.ok('status');
        assert.deepEqual(changes.map(({ path }) => path).sort(), [b, draft, 'wn.yaml']);
        assert.match((await desk.ok('show', a, '--at', 'HEAD~1')).body, /# Mine/);
      });
    }

    it('go into a file whose rename isn’t committed yet', async () => {
      await run('beads', lines({ id: 'a' }));
      fs.renameSync(join(desk.folder, 'beads/a.md'), join(desk.folder, 'beads/z.md'));
      const { result } = await run('beads', lines({ id: 'a', title: 'New' }));
      assert.deepEqual([result.updated, desk.has('beads/a.md')], [1, false]);
      assert.equal((await desk.ok('show', 'beads/z.md')).fields.title, 'New');
    });

    it('are committed by the next import if a check has refused them', async function () {
      needs(this, 'a POSIX shell');
      await run('beads', lines({ id: 'a' }, { id: 'b' }));
      const changed = lines(
        { id: 'a', title: 'New' },
        { id: 'b', status: 'tombstone' },
        { id: 'c' },
      );
      await desk.ok('config', 'hooks.check', 'exit 1');
      assert.equal((await run('beads', changed)).failure.code, 'check_failed');
      await desk.ok('config', 'hooks.check', '--unset');
      assert.equal((await run('beads', changed)).exit, 0);
      assert.deepEqual((await desk.ok('status')).changes, []);
    });

    it('leave a file alone that didn’t come from an import', async () => {
      desk.write('beads/a.md', 'Mine.\n');
      const { exit } = await run('beads', lines({ id: 'a' }, { id: 'b' }));
      assert.deepEqual(
        [exit, desk.read('beads/a.md'), desk.has('beads/b.md')],
        [3, 'Mine.\n', true],
      );
    });

    it('are named if gh may have left comments out', async () => {
      const issue = (number: number) => ({ number, comments: Array(number).fill({ body: 'Hi.' }) });
      desk.write('../export', lines(issue(99), issue(100)));
      const { warnings } = await desk.ok('import', 'github', '../export');
      assert.deepEqual(
        warnings.map(({ path }: Json) => path),
        ['github/100.md'],
      );
    });

    it('have the names of GitHub’s users and labels', async () => {
      const url = (number: number, repository = 'shop') =>
        `https://example.org/o/${repository}/issues/${number}`;
      const issues = [
        { number: 1, url: url(1), state: 'OPEN', labels: [{ id: 'L', name: 'good first' }] },
        {
          number: 2,
          url: url(2),
          state: 'OPEN',
          blockedBy: { nodes: [{ number: 1, url: url(1) }] },
        },
        { number: 3, url: url(3), state: 'CLOSED', author: { login: 'ann', name: 'Ann' } },
      ];
      await run('github', JSON.stringify(issues, null, 2), '--into', 'our [issues]');
      assert.deepEqual(await listed(desk, 'ready and labels~"good first"'), ['our [issues]/1.md']);
      assert.deepEqual(await listed(desk, 'blocked', 'id'), [2]);
      assert.deepEqual(await listed(desk, 'author=ann', 'status'), ['closed']);
      const other = JSON.stringify([{ number: 1, url: url(1, 'blog') }]);
      assert.equal((await run('github', other, '--into', 'our [issues]')).exit, 3);
    });

    for (const name of ['beads-2025-12', 'beads-2026-02']) {
      it(`are ready and blocked as in ${name}`, async function () {
        if (!fs.existsSync(DATA)) skip(this, NO_REFERENCE_DATA);
        const packed = join(DATA, `${name}.jsonl.xz`);
        await run('beads', execFileSync('xz', ['-dc', packed], { maxBuffer: 2 ** 26 }));
        const answers = JSON.parse(fs.readFileSync(join(DATA, `${name}.answers.json`), 'utf8'));
        assert.deepEqual(await listed(desk, 'ready', 'id'), answers.ready);
        assert.deepEqual(await listed(desk, 'blocked', 'id'), answers.blocked);
      });
    }
  });
});
