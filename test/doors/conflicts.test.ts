/** Each kind of conflict, in each view and with each answer. Ann writes `won`, and Ben `lost`. */
import assert from 'node:assert/strict';
import { shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';
import { DOORS } from './doors.js';

interface Pair {
  readonly world: SimWorld;
  readonly ann: SimMachine;
  readonly ben: SimMachine;
}

function withPair(test: (pair: Pair) => Promise<void>): Promise<void> {
  return inWorld(async (world) => {
    const [ann, ben] = [world.machine('desk'), world.machine('ben')];
    await shareFolder(world, 'folder', [ben]);
    await test({ world, ann, ben });
  });
}

type Outcomes = readonly [text: Shown, field: Shown, staleSave: Shown, typedOver: Shown];
/** The values that the file has afterwards. Null if wn refuses the answer. */
type Shown = string | null;

/** Shared conflicts and lost races have the same columns. */
const ANSWERS: readonly (readonly [words: string, by: 'script' | 'person', ...Outcomes])[] = [
  ['mine', 'script', 'lost', 'lost', 'lost', 'later'],
  ['ours', 'script', 'lost', 'ours', 'lost', 'later'],
  ['theirs', 'script', 'won', 'won', 'lost won', null],
  ['kept', 'script', 'lost', 'lost', 'lost', 'later'],
  ['lost', 'script', 'won', 'lost', 'lost won', null],
  ['both', 'script', 'lost won', 'both', 'lost won', null],
  ['first', 'script', 'first', 'first', null, null],
  ['theirs --literal', 'person', 'theirs', 'theirs', null, null],
  ['first', 'person', 'lost', 'lost', 'lost', 'later'],
  ['other', 'person', 'won', 'won', 'lost won', null],
  ['desk', 'person', 'won', 'won', null, null],
  ['Ben', 'person', 'lost', 'lost', null, null],
  ['won', 'person', 'won', 'won', null, null],
  ['typo', 'person', null, null, null, null],
];
const PATHS = ANSWERS.map((_, at) => `deal${at}.md`);

const asText = (value: string): string => `# Deal\n\n${value}\n\nEnd.\n`;
const asField = (value: string): string => `---\nStatus: ${value}\n---\nEnd.\n`;
const valuesIn = (text: string): string => (text.match(/\b[a-z]+/g) ?? []).sort().join(' ');

function writeAll(who: SimMachine, text: string): void {
  for (const path of PATHS) who.write(path, text);
}

async function clash({ world, ann, ben }: Pair, form: typeof asText, ...level: string[]) {
  writeAll(ann, form('new'));
  await ann.ok('commit', ...level);
  await ben.ok('sync');
  writeAll(ann, form('won'));
  await ann.ok('commit', ...level);
  await world.advance(1_000);
  writeAll(ben, form('lost'));
  await ben.run('commit', '-m', 'deals', ...level);
  await ben.run('sync');
}

interface Kind {
  readonly column: 0 | 1 | 2 | 3;
  readonly list: 'items' | 'staleSaves' | 'typedOver';
  make(pair: Pair): Promise<void>;
}

const KINDS: Record<string, Kind> = {
  'a shared text': { column: 0, list: 'items', make: (pair) => clash(pair, asText) },
  'a shared field': { column: 1, list: 'items', make: (pair) => clash(pair, asField) },
  'a raced text': { column: 0, list: 'items', make: (pair) => clash(pair, asText, '--strong') },
  'a raced field': { column: 1, list: 'items', make: (pair) => clash(pair, asField, '--strong') },
  'a stale save': {
    column: 2,
    list: 'staleSaves',
    async make({ ann, ben }) {
      for (const added of ['', '\nwon\n']) {
        writeAll(ann, asText('new') + added);
        await ann.ok('commit');
        await ben.ok('sync');
        for (const path of PATHS) ben.write(`.${path}.swp`, '');
      }
      writeAll(ben, asText('lost'));
      assert.equal((await ben.run('commit', '-m', 'deals')).exit, 3);
    },
  },
  'a typed-over text': {
    column: 3,
    list: 'typedOver',
    async make(pair) {
      await clash(pair, asText);
      await pair.ben.run('schedule', 'run', '--commit');
      writeAll(pair.ben, asText('later'));
      await pair.ben.run('schedule', 'run', '--commit');
    },
  },
};

/** The person says no to any question. */
function atTerminal(who: SimMachine, argv: readonly string[]) {
  const terminal = { hasStdout: true, answers: [] };
  return who.startWith({ cwd: who.folder, env: {}, terminal }, argv).wait();
}

/** Whether each view shows the conflict. Git's views have only those that are open. */
async function viewsOf(ben: SimMachine, { list }: Kind, path: string) {
  const unmerged = await ben.text('diff', '--name-only', '--diff-filter=U');
  return {
    json: JSON.stringify((await ben.ok('conflicts', path))[list] ?? []).includes('won'),
    pipe: (await ben.text('conflicts', path)).includes('won'),
    screen: (await atTerminal(ben, ['conflicts', path])).text.includes('won'),
    short: (await ben.text('status', '--short', path)) === `UU ${path}\n`,
    diff: unmerged.includes(path),
  };
}

describe('each view and each answer', () => {
  for (const [name, kind] of Object.entries(KINDS)) {
    it(`works for ${name}`, () =>
      withPair(async (pair) => {
        const { ben } = pair;
        await kind.make(pair);
        const assertListed = async (path: string, is: boolean): Promise<void> => {
          const isOpen = is && kind.list === 'items';
          const expected = { json: is, pipe: is, screen: is, short: isOpen, diff: isOpen };
          assert.deepEqual(await viewsOf(ben, kind, path), expected, path);
        };
        if (kind.list === 'items') assert.equal((await ben.ok('status')).conflicts, PATHS.length);
        else
          assert.equal(
            (await ben.run('conflicts', '.', '--resolve', 'mine')).failure?.code,
            'not_found',
          );
        await assertListed(PATHS[0]!, true);
        for (const [at, [words, by, ...outcomes]] of ANSWERS.entries()) {
          const [path, expected] = [PATHS[at]!, outcomes[kind.column]];
          const before = valuesIn(ben.read(path));
          const argv = ['conflicts', path, '--resolve', ...words.split(' ')];
          const { exit, failure } = await (by === 'person'
            ? atTerminal(ben, argv)
            : ben.run(...argv));
          assert.notEqual(failure?.code, 'internal');
          assert.deepEqual(
            [words, by, exit === 0, valuesIn(ben.read(path))],
            [words, by, expected !== null, expected ?? before],
          );
        }
        await assertListed(PATHS[0]!, false);
        const left: readonly { path: string }[] = (await ben.ok('conflicts'))[kind.list];
        const refused = PATHS.filter((_, at) => ANSWERS[at]![2 + kind.column] === null);
        assert.deepEqual(left.map(({ path }) => path).sort(), refused.sort());
      }));
  }
});

describe('a lost race', () => {
  it('shows a committed edit by its place in the status, in the file and on the board', () =>
    withPair(async ({ ann, ben }) => {
      ann.write('a.md', asText('new'));
      await ann.ok('commit');
      await ben.ok('sync');
      ben.write('a.md', asText('lost'));
      await ben.ok('commit', '-m', 'deal');
      for (const text of [asText('won'), `${asText('won')}\nMore.\n`]) {
        ann.write('a.md', text);
        await ann.ok('commit', '--strong');
        await ben.run('sync');
        await ann.run('sync');
      }
      assert.equal((await ben.ok('status')).conflicts, 0);
      assert.match(await ben.text('status'), /a.md: your committed edit has lost a race/);
      await ben.run('schedule', 'run', '--commit');
      assert.match(ben.read('WN-CONFLICTS.md'), /a.md, line 3/);
      const board = await DOORS.board(ben);
      try {
        const [{ id, conflict }] = (await board.ask('GET', 'conflicts')).items;
        assert.equal(conflict.about, 'line 3');
        assert.deepEqual((await board.ask('GET', `cards/${id}`)).conflicts, [conflict]);
        await board.ask('POST', `conflicts/${id}`, { key: conflict.key, keep: 'mine' });
      } finally {
        await board.close();
      }
      assert.equal(ben.read('a.md'), `${asText('lost')}\nMore.\n`);
    }));

  it('is decided in the conflicts file, or by its kind', () =>
    withPair(async (pair) => {
      const { ben } = pair;
      await clash(pair, asText, '--strong');
      await ben.run('schedule', 'run', '--commit');
      const page = ben.read('WN-CONFLICTS.md');
      assert.match(page, /lost[^]*won[^]*repeat your strong commit/);
      ben.write('WN-CONFLICTS.md', page.replace('[ ] Keep both', '[x] Keep both'));
      await ben.ok('conflicts', 'deal1.md', '--field', 'text', '--resolve', 'theirs');
      assert.deepEqual(
        PATHS.slice(0, 3).map((path) => valuesIn(ben.read(path))),
        ['lost won', 'won', 'lost'],
      );
      assert.doesNotMatch(ben.read('WN-CONFLICTS.md'), /## deal[01]\.md/);
    }));
});

describe('a strong commit that has lost', () => {
  const FILES = ['a.md', 'b.md', 'c.md'];
  const AGAIN = "wn commit --strong -m all a.md b.md c.md --expect 'gate.md#Status=new'";

  /** Ben changes three files, and loses at two. */
  async function lose({ ann, ben }: Pair, paths = FILES): Promise<void> {
    for (const path of [...FILES, 'sub/d.md', 'gate.md']) ann.write(path, asField('new'));
    await ann.ok('commit', '--strong');
    await ben.ok('sync');
    for (const path of ['a.md', 'b.md']) await ann.ok('set', path, 'Status=won', '--strong');
    for (const path of FILES) ben.write(path, asField('lost'));
    const flags = ['--strong', '-m', 'all', '--expect', 'gate.md#Status=new'];
    assert.equal((await ben.run('commit', ...paths, ...flags)).exit, 14);
    ben.write('sub/d.md', asField('unrelated'));
  }

  async function hintAfter({ ben }: Pair, path: string, answer: string, ...flags: string[]) {
    return /wn .*/.exec(await ben.text('conflicts', path, '--resolve', answer, ...flags))?.[0];
  }

  for (const paths of [FILES, []]) {
    it(`is repeated whole after the last choice, if it named ${paths.length} files`, () =>
      withPair(async (pair) => {
        await lose(pair, paths);
        const status = await pair.ben.text('status');
        assert.doesNotMatch(status, /^! \S+: .*conflicts \. /m, 'a line about one file');
        assert.deepEqual(status.match(/wn commit --strong[^;\n]*/g), [
          'wn commit --strong sub/d.md',
          AGAIN,
        ]);
        assert.equal(await hintAfter(pair, 'a.md', 'theirs'), undefined);
        assert.equal(await hintAfter(pair, 'b.md', 'mine'), AGAIN);
        for (const argv of [['status'], ['commit'], ['sync', '--commit']])
          assert.ok((await pair.ben.run(...argv)).text.includes(AGAIN), argv[0]);
        await pair.ann.ok('set', 'b.md', 'Status=again', '--strong');
        await pair.ben.run('sync');
        assert.equal(await hintAfter(pair, 'b.md', 'theirs'), AGAIN);
      }));
  }

  it('is named from the folder of the choice', () =>
    withPair(async (pair) => {
      await lose(pair);
      assert.equal(
        await hintAfter(pair, '..', 'mine', '-C', 'sub'),
        AGAIN.replace('wn', 'wn -C sub').replace(/\w+\.md/g, '../$&'),
      );
    }));

  for (const [gate, exit, values] of [
    ['new', 0, 'lost lost lost new'],
    ['shut', 14, 'won won new new'],
  ] as const) {
    it(`is made whole or not at all by --strong, with a gate that is ${gate}`, () =>
      withPair(async (pair) => {
        const { ann, ben } = pair;
        await lose(pair);
        await ann.ok('set', 'gate.md', `Status=${gate}`, '--strong');
        await ben.ok('conflicts', 'a.md', '--resolve', 'mine', '--strong');
        assert.equal(
          (await ben.run('conflicts', 'b.md', '--resolve', 'mine', '--strong')).exit,
          exit,
        );
        assert.equal(
          [...FILES, 'sub/d.md'].map((path) => valuesIn(ann.read(path))).join(' '),
          values,
        );
      }));
  }

  it('is forgotten once its edits are dropped', () =>
    withPair(async (pair) => {
      const { ann, ben } = pair;
      await lose(pair);
      await ben.ok('restore', '.', '--discard');
      ben.write('a.md', asField('later'));
      await ann.ok('set', 'a.md', 'Status=again', '--strong');
      await ben.run('sync');
      assert.equal(await hintAfter(pair, 'a.md', 'mine'), 'wn commit --strong a.md');
    }));
});
