import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Browser } from '../support/browser.js';
import { Machine, workspaceOfTwo, type Json } from './machine.js';

const SCHEMA = `types:
  task:
    match: "t*.md"
    fields:
      status: { type: register, values: [todo, doing, done] }
`;
const FILES = {
  'wn.yaml': SCHEMA,
  't1.md': '---\nstatus: todo\n---\nBody\n',
  't2.md': '---\nstatus: todo\ntag: x\n---\nBody\n',
  'data.lock': '{"v":0}\n',
  'f/a.txt': 'a\n',
  'g/b.txt': 'b\n',
};

describe('wn conflicts', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo(FILES));
  });
  afterEach(() => dispose());

  /** Checks that the devices report the same conflicts, and returns them. */
  async function inStep(): Promise<Json> {
    const synced = await lap.ok('sync');
    const conflicts = await desk.ok('conflicts');
    const status = await desk.ok('status');
    assert.deepEqual([synced.conflicts, status.conflicts], [conflicts.total, conflicts.total]);
    assert.deepEqual(sidesOf(await lap.ok('conflicts')), sidesOf(conflicts));
    return conflicts;
  }

  /** Leaves out `mine` and `theirs`, which differ between devices. */
  function sidesOf({ items, ...page }: Json): Json {
    return { ...page, items: items.map((item: Json) => ({ ...item, mine: null, theirs: null })) };
  }

  async function gone(): Promise<void> {
    assert.deepEqual(await inStep(), { items: [], total: 0, next: null });
  }

  async function statuses(): Promise<readonly string[]> {
    const shown = await Promise.all([desk, lap].map((machine) => machine.ok('show', 't1.md')));
    return shown.map(({ fields }) => fields.status);
  }

  async function twoStatuses(): Promise<void> {
    await desk.ok('set', 't1.md', 'status=doing');
    await lap.ok('set', 't1.md', 'status=done');
  }

  it('are none where nobody overlapped', async () => {
    await desk.ok('set', 't1.md', 'status=doing');
    await lap.ok('set', 't2.md', 'status=doing');
    await gone();
    assert.equal(await desk.text('conflicts'), 'no conflicts\n');
  });

  it('of a field tell what shows and what lost, with its author and commit', async () => {
    await twoStatuses();
    const { items, total } = await inStep();
    assert.equal(total, 1);
    const [{ path, field, kind, kept, lost, id }] = items;
    assert.deepEqual([path, field, kind, kept], ['t1.md', 'status', 'field', 'done']);
    assert.equal((await desk.ok('show', id)).path, 't1.md');
    assert.deepEqual([lost.length, lost[0].value, lost[0].byName], [1, 'doing', 'desk']);
    assert.equal((await desk.ok('show', 't1.md', '--at', lost[0].commit)).fields.status, 'doing');
    const text = await desk.text('conflicts');
    assert.match(text, /^t1\.md {2}status\n {2}kept done\n {2}lost doing {2}desk /);
  });

  it('have a sync fail that is not to end with any (4), which counts them', async () => {
    await twoStatuses();
    const { exit, result, failure } = await lap.run('sync', '--fail-on-conflict');
    assert.deepEqual([exit, failure?.code, result.conflicts], [4, 'condition_not_met', 1]);
    assert.equal(failure?.message, '1 conflict open: see wn conflicts; the rest is done');
  });

  it('of a field are settled everywhere: mine, theirs, or a value of its type', async () => {
    const settle = async (answer: string): Promise<readonly string[]> => {
      await twoStatuses();
      await lap.ok('sync');
      const { resolved, remaining, ops } = await lap.ok('conflicts', 't1.md', '--resolve', answer);
      assert.deepEqual([resolved, remaining, ops], [1, 0, 1]);
      await gone();
      return statuses();
    };
    assert.deepEqual(await settle('mine'), ['done', 'done']);
    assert.deepEqual(await settle('theirs'), ['doing', 'doing']);
    assert.deepEqual(await settle('todo'), ['todo', 'todo']);
  });

  it('are settled by who wrote it, not by what shows', async () => {
    for (const [machine, answer, left] of [
      [desk, 'mine', 'doing'],
      [desk, 'theirs', 'done'],
      [lap, 'mine', 'done'],
      [lap, 'theirs', 'doing'],
    ] as const) {
      await twoStatuses();
      const [{ kept }] = (await inStep()).items;
      assert.equal(kept, 'done');
      const [item] = (await machine.ok('conflicts')).items;
      assert.equal(item[answer], left);
      await machine.ok('conflicts', 't1.md', '--resolve', answer);
      await gone();
      assert.deepEqual(await statuses(), [left, left], `${machine.name}: ${answer}`);
    }
    await twoStatuses();
    await lap.ok('sync');
    assert.match(await desk.text('conflicts'), /^ {2}lost doing {2}desk .* mine$/m);
    assert.doesNotMatch(await lap.text('conflicts'), /mine/);
  });

  it('of others are settled by what shows', async () => {
    const third = new Machine(desk.root, 'third');
    await twoStatuses();
    await lap.ok('sync');
    await third.ok('clone', desk.folder, third.folder, '--as', 'third', '--act', 'write');
    const [{ kept, mine, theirs }] = (await third.ok('conflicts')).items;
    assert.deepEqual([kept, mine, theirs], ['done', 'done', 'doing']);
    await third.ok('conflicts', 't1.md', '--resolve', 'mine');
    assert.equal((await third.ok('show', 't1.md')).fields.status, 'done');
  });

  it('stay, if the value is none that the schema allows', async () => {
    await twoStatuses();
    await lap.ok('sync');
    const refused = await desk.run('conflicts', 't1.md', '--resolve', 'later');
    assert.deepEqual([refused.exit, refused.failure?.code], [1, 'invalid']);
    assert.equal((await desk.ok('conflicts')).total, 1);
  });

  it('are settled one by one, or all below a path', async () => {
    await twoStatuses();
    await desk.ok('set', 't1.md', 'owner=ann');
    await lap.ok('set', 't1.md', 'owner=bob');
    await lap.ok('sync');
    const both = await desk.run('conflicts', 't1.md', '--resolve', 'zoe');
    assert.deepEqual([both.exit, both.failure?.code], [2, 'usage']);
    await desk.ok('conflicts', 't1.md', '--resolve', 'zoe', '--field', 'owner');
    assert.deepEqual(
      (await desk.ok('conflicts')).items.map((item: Json) => item.field),
      ['status'],
    );
    assert.equal((await desk.ok('conflicts', '.', '--resolve', 'mine')).remaining, 0);
    await gone();
    assert.equal((await lap.ok('show', 't1.md')).fields.owner, 'zoe');
    const nothing = await desk.run('conflicts', 't1.md', '--resolve', 'mine');
    assert.deepEqual([nothing.exit, nothing.failure?.code], [1, 'not_found']);
    assert.equal((await desk.run('conflicts', '--resolve', 'mine')).failure?.code, 'usage');
  });

  it('between types of a field keep either, whole', async () => {
    for (const [answer, tag] of [
      ['mine', 'y'],
      ['theirs', ['ci', 'x']],
    ] as const) {
      await desk.ok('set', 't2.md', 'tag=');
      await desk.ok('set', 't2.md', 'tag=x');
      await inStep();
      await desk.ok('set', 't2.md', 'tag=y');
      await lap.ok('set', 't2.md', 'tag+=ci');
      const [conflict] = (await inStep()).items;
      assert.deepEqual(
        [conflict.kind, conflict.kept, conflict.lost[0].value],
        ['type', ['ci', 'x'], 'y'],
      );
      await desk.ok('conflicts', 't2.md', '--resolve', answer);
      await gone();
      assert.deepEqual((await lap.ok('show', 't2.md')).fields.tag, tag);
    }
  });

  it('of whole files keep both, and give back the other', async () => {
    desk.write('data.lock', '{"v":1}\n');
    await desk.ok('commit');
    lap.write('data.lock', '{"v":22}\n');
    await lap.ok('commit');
    const [conflict] = (await inStep()).items;
    assert.deepEqual(
      [conflict.kind, conflict.kept.size, conflict.lost[0].value.size],
      ['body', 9, 8],
    );
    assert.equal(
      (await lap.ok('show', 'data.lock', '--at', conflict.lost[0].commit)).body,
      '{"v":1}\n',
    );
    assert.equal(
      (await lap.run('conflicts', 'data.lock', '--resolve', '{}')).failure?.code,
      'usage',
    );
    await desk.ok('conflicts', 'data.lock', '--resolve', 'mine');
    await gone();
    assert.deepEqual([desk.read('data.lock'), lap.read('data.lock')], ['{"v":1}\n', '{"v":1}\n']);
  });

  it('of a whole file end with the next edit of it', async () => {
    desk.write('data.lock', '{"v":1}\n');
    await desk.ok('commit');
    lap.write('data.lock', '{"v":22}\n');
    await lap.ok('commit');
    assert.equal((await inStep()).total, 1);
    desk.write('data.lock', '{"v":3}\n');
    await desk.ok('commit');
    await gone();
  });

  it('of a delete tell what came back, and keep or delete it', async () => {
    for (const answer of ['mine', 'theirs']) {
      await desk.ok('rm', 'f/a.txt');
      lap.write('f/a.txt', `${answer}\n`);
      await lap.ok('commit');
      const [conflict] = (await inStep()).items;
      assert.deepEqual(
        [conflict.path, conflict.kind, conflict.lost[0].byName],
        ['f/a.txt', 'delete', 'desk'],
      );
      await desk.ok('conflicts', 'f/a.txt', '--resolve', answer);
      await gone();
      assert.deepEqual(
        [desk.has('f/a.txt'), lap.has('f/a.txt')],
        [answer === 'mine', answer === 'mine'],
      );
    }
  });

  it('of a deleted folder that was renamed are one, for it and all that is in it', async () => {
    for (const answer of ['mine', 'theirs']) {
      desk.write('d/1.txt', 'one\n');
      desk.write('d/2.txt', 'two\n');
      await desk.ok('commit');
      await lap.ok('sync');
      await desk.ok('mv', 'd', 'e');
      await lap.ok('rm', 'd');
      const { items } = await inStep();
      assert.deepEqual(
        items.map(({ path, kind, kept, lost }: Json) => [path, kind, kept, lost[0].byName]),
        [['e', 'delete', 'e', 'lap']],
      );
      assert.deepEqual([lap.read('e/1.txt'), lap.read('e/2.txt')], ['one\n', 'two\n']);
      await lap.ok('conflicts', 'e', '--resolve', answer);
      await gone();
      assert.deepEqual([desk.has('e'), lap.has('e')], [answer === 'mine', answer === 'mine']);
      if (answer === 'mine') await desk.ok('rm', 'e');
    }
  });

  it('of a delete stay listed until somebody decides, whatever is edited', async () => {
    await desk.ok('rm', 'f/a.txt');
    for (const text of ['a, edited\n', 'a, edited twice\n']) {
      lap.write('f/a.txt', text);
      await lap.ok('commit');
      assert.equal((await inStep()).total, 1);
    }
    await desk.ok('conflicts', 'f/a.txt', '--resolve', 'mine');
    const { exit, result } = await desk.run('undo');
    assert.deepEqual(
      [exit, result.notUndone],
      [3, [{ path: 'f/a.txt', why: 'this decision can’t be undone; to delete the file: wn rm' }]],
    );
    await gone();
    assert.equal(desk.read('f/a.txt'), 'a, edited twice\n');
  });

  it('of two renames tell the other name, and give it', async () => {
    for (const path of ['f/a.txt', 'g']) {
      await desk.ok('mv', path, 'desks');
      await lap.ok('mv', path, 'laps');
      const [conflict] = (await inStep()).items;
      const { kind, kept, lost } = conflict;
      assert.deepEqual(
        [kind, kept, lost[0].value, lost[0].byName],
        ['move', 'laps', 'desks', 'desk'],
      );
      await desk.ok('conflicts', 'laps', '--resolve', 'theirs');
      await gone();
      assert.deepEqual([lap.has('desks'), lap.has('laps')], [true, false]);
      await desk.ok('rm', 'desks');
    }
  });

  it('of two renames stay decided after an undo, which says what to type', async () => {
    await desk.ok('mv', 'f/a.txt', 'desks');
    await lap.ok('mv', 'f/a.txt', 'laps');
    await inStep();
    await desk.ok('conflicts', 'laps', '--resolve', 'mine');
    const [{ why }] = (await desk.run('undo')).result.notUndone;
    assert.equal(why, 'this decision can’t be undone; to rename the file: wn mv');
    await desk.ok('mv', 'laps', 'desks');
    await gone();
    assert.deepEqual([lap.has('desks'), lap.has('laps')], [true, false]);
  });

  it('of a name list both, and give one a name of its own', async () => {
    const collide = async (name: string): Promise<Json> => {
      await desk.ok('new', name, '--body', 'of desk');
      await lap.ok('new', name, '--body', 'of lap');
      const [conflict] = (await inStep()).items;
      assert.deepEqual([conflict.path, conflict.kind, conflict.kept], [name, 'name', name]);
      assert.deepEqual([conflict.lost.length, conflict.lost[0].byName], [1, 'lap']);
      return conflict.lost[0].value;
    };
    const bodies = async (...paths: string[]): Promise<readonly string[]> => {
      const shown = await Promise.all(paths.map((path) => lap.ok('show', path)));
      return shown.map(({ body }) => body);
    };
    const suffixed = await collide('n1.txt');
    assert.match(suffixed, /^n1~[0-9a-z]{10}\.txt$/);
    assert.equal(
      (await desk.run('conflicts', 'n1.txt', '--resolve', 'a/b')).failure?.code,
      'invalid',
    );
    assert.equal(
      (await desk.run('conflicts', 'n1.txt', '--resolve', 't1.md')).failure?.code,
      'exists',
    );
    await desk.ok('conflicts', 'n1.txt', '--resolve', 'laps.txt');
    await gone();
    assert.deepEqual(await bodies('n1.txt', 'laps.txt'), ['of desk\n', 'of lap\n']);

    const other = await collide('n2.txt');
    await desk.ok('conflicts', other, '--resolve', 'mine');
    await gone();
    assert.deepEqual(await bodies('n2.txt', other), ['of desk\n', 'of lap\n']);

    await collide('n3.txt');
    await desk.ok('conflicts', 'n3.txt', '--resolve', 'theirs');
    await gone();
    assert.deepEqual(await bodies('n3.txt'), ['of lap\n']);
  });

  it('of a file that was deleted and made anew take a new name for the other', async () => {
    await desk.ok('rm', 'f/a.txt');
    await desk.ok('new', 'f/a.txt', '--body', 'anew');
    lap.write('f/a.txt', 'a, edited\n');
    await lap.ok('commit');
    const { items } = await inStep();
    assert.deepEqual(
      items.map(({ kind }: Json) => kind),
      ['delete', 'name'],
    );
    const { resolved } = await desk.ok('conflicts', 'f/a.txt', '--resolve', 'b.txt');
    assert.equal(resolved, 1);
    assert.equal((await inStep()).total, 1);
    const read = ['f/a.txt', 'f/b.txt'].map((path) => lap.read(path));
    assert.deepEqual(read.toSorted(), ['a, edited\n', 'anew\n']);
    await desk.ok('conflicts', '.', '--resolve', 'mine');
    await gone();
  });

  it('of folders moved into each other tell the move that does not count', async () => {
    await desk.ok('mv', 'f', 'g/f');
    await lap.ok('mv', 'g', 'f/g');
    const [conflict] = (await inStep()).items;
    assert.deepEqual([conflict.path, conflict.kind, conflict.lost[0].byName], ['g', 'move', 'lap']);
    const cycle = await desk.run('conflicts', 'g', '--resolve', 'theirs');
    assert.deepEqual([cycle.exit, cycle.failure?.code], [1, 'invalid']);
    await desk.ok('conflicts', 'g', '--resolve', 'mine');
    await gone();
    assert.ok(lap.has('g/f/a.txt'));
  });

  it('come in pages', async () => {
    await twoStatuses();
    await desk.ok('set', 't2.md', 'status=doing', 'tag=y');
    await lap.ok('set', 't2.md', 'status=done', 'tag=z');
    const { total } = await inStep();
    assert.equal(total, 3);
    const first = await desk.ok('conflicts', '--limit', '2');
    assert.deepEqual([first.items.length, first.total], [2, 3]);
    const rest = await desk.ok('conflicts', '--limit', '2', '--after', first.next);
    assert.deepEqual([rest.items.length, rest.next], [1, null]);
    assert.equal((await desk.ok('conflicts', 't1.md')).total, 1);
    assert.equal((await desk.ok('conflicts', '--field', 'tag')).total, 1);
  });

  /** Also checks that pages of one conflict give the same conflicts as the whole list. */
  async function pagedOneByOne(machine: Machine): Promise<readonly Json[]> {
    const { items } = await machine.ok('conflicts');
    const paged: Json[] = [];
    for (let after: string[] | null = []; after !== null && paged.length <= items.length;) {
      const page: Json = await machine.ok('conflicts', '--limit', '1', ...after);
      paged.push(...page.items);
      after = page.next === null ? null : ['--after', page.next];
    }
    const sorted = (all: readonly Json[]) => all.map((each) => JSON.stringify(each)).sort();
    assert.deepEqual(sorted(paged), sorted(items));
    return items;
  }

  it('of a lost race come in pages, whatever the order of its fields', async () => {
    const task = (status: string, area: string) =>
      `---\nstatus: ${status}\narea: ${area}\n---\nBody\n`;
    const ticket = join(desk.root, 'strong-ticket');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    const loser = new Machine(desk.root, 'loser');
    await loser.ok('join', ticket, loser.folder);
    desk.write('t1.md', task('doing', 'web'));
    await desk.ok('commit', '--strong', 't1.md');
    loser.write('t1.md', task('done', 'api'));
    assert.equal((await loser.run('commit', '--strong', 't1.md')).failure?.code, 'conflict');
    const fields = (await pagedOneByOne(loser)).map(({ field }) => field);
    assert.deepEqual(fields, ['status', 'area']);
  });

  it('in one line come in pages', async () => {
    const note = (day: string, room: string) =>
      `We meet on ${day}. Everybody brings a laptop. The room is ${room}.\n`;
    desk.write('n.md', note('Monday', 'blue'));
    await desk.ok('commit');
    await inStep();
    desk.write('n.md', note('Tuesday', 'red'));
    lap.write('n.md', note('Friday', 'green'));
    for (const machine of [desk, lap]) await machine.ok('commit');
    await inStep();
    const lines = (await pagedOneByOne(desk)).map(({ place }) => place.line);
    assert.deepEqual(lines, [1, 1]);
  });
});

describe('a conflict between two copies of one device', () => {
  const KINDS: Record<string, readonly [string, (word: string) => string]> = {
    text: ['party.md', (word) => `We meet at ${word}.\n`],
    field: ['task.md', (word) => `---\nat: ${word}\n---\n`],
    binary: ['photo.bin', (word) => `\0${word}`],
    code: ['run.sh', (word) => `start=${word}\n`],
  };
  const filesWith = (word: string): Record<string, string> =>
    Object.fromEntries(Object.values(KINDS).map(([path, text]) => [path, text(word)]));

  /** The desk writes six in its first copy and ten in its second. The laptop may write one. */
  async function twoCopies(withLaptop: boolean) {
    const { desk, lap, dispose } = await workspaceOfTwo(filesWith('noon'));
    const second = new Machine(desk.root, 'second');
    second.env['WN_HOME'] = desk.home;
    await desk.ok('clone', '.', second.folder);
    const words = new Map([
      [desk, 'six'],
      [second, 'ten'],
    ]);
    if (withLaptop) words.set(lap, 'one');
    for (const [copy, word] of words) {
      for (const [path, text] of Object.entries(filesWith(word))) copy.write(path, text);
      await copy.ok('commit');
    }
    for (const copy of [lap, second]) await copy.ok('sync');
    return { desk, second, dispose };
  }

  for (const [name, answer, word, withLaptop] of [
    ['desk', 'mine', 'six', false],
    ['desk', 'theirs', 'ten', false],
    ['second', 'mine', 'ten', false],
    ['second', 'theirs', 'six', false],
    ['desk', 'mine', 'six', true],
    ['second', 'mine', 'ten', true],
  ] as const) {
    it(`keeps ${word} for ${answer} in ${name}${withLaptop ? ', beside a third version' : ''}`, async () => {
      const { [name]: copy, dispose } = await twoCopies(withLaptop);
      try {
        await copy.ok('conflicts', '.', '--resolve', answer);
        const files = Object.fromEntries(copy.files().map((path) => [path, copy.read(path)]));
        assert.deepEqual(files, filesWith(word));
      } finally {
        dispose();
      }
    });
  }

  it('names the copies on the screen, on the board and in the conflicts file', async () => {
    const { desk, dispose } = await twoCopies(false);
    const board = await desk.serve('board');
    try {
      const screen = await desk.onTerminal('conflicts', 'party.md');
      assert.match(screen, /desk, this copy.*\n.*six/);
      assert.match(screen, /desk, another copy.*\n.*ten/);
      const browser = await Browser.signedIn(board.address);
      const { items } = await browser.get<Json>('api/conflicts');
      assert.equal(items.length, 4);
      for (const { conflict } of items) {
        const names = conflict.sides.map(({ keep, by }: Json) => `${keep}: ${by.name}`).sort();
        assert.deepEqual(names, ['mine: desk, this copy', 'theirs: desk, another copy']);
      }
      await board.stop();
      await desk.run('schedule', 'run', '--commit');
      assert.match(desk.read('WN-CONFLICTS.md'), /desk, this copy/);
    } finally {
      await board.stop();
      dispose();
    }
  });
});
