/** Changes that are too large, out of date or in each other's way. Their hints lead on. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { onlyDocument, wn } from '../support/program.js';
import { expectFollowed, type Row } from './followHints.js';
import { Machine, workspaceOfOne, workspaceOfTwo, type Json } from './machine.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';
const repeat = (times: number, word: (at: number) => string): string =>
  Array.from({ length: times }, (_, at) => word(at)).join(' ');

const relink = (target: string) => (desk: Machine) => {
  if (desk.has('notes/c.md')) execFileSync('rm', ['-f', join(desk.folder, 'notes/link')]);
  symlinkSync(target, join(desk.folder, 'notes/link'));
  return desk.ok('commit');
};

const WORDS: readonly Row[] = [
  ['status —json', 'not_found', /type the quotes and dashes of —json yourself/, 'status --json'],
  [
    'undo 2100-01-01',
    'usage',
    /write a commit id, see wn log/,
    async (desk) => {
      await desk.ok('set', 'a.md', 'k=1');
      return `undo ${(await desk.ok('log')).items[0].commit}`;
    },
  ],
  (desk) => assert.equal(desk.read('a.md'), TASK),
  (desk) => desk.write('twice.md', '---\nday: {{a}}\nday: {{b}}\n---\nBody.\n'),
  ['commit'],
  [
    'set twice.md day=',
    'invalid',
    /edit the file, and commit that/,
    async (desk) => {
      desk.write('twice.md', TASK);
      await desk.ok('commit');
    },
  ],
  relink('../a.md'),
  ['mv notes/link link', 'invalid', /change the link or take it away, commit/, relink('c.md')],
  (desk) => desk.write('there/x.md', 'x\n'),
  [
    `watch a.md --since 2020-01-01 --once --exec 'test -e done'`,
    'failed',
    /run the command by hand, with WN_PATH and WN_CHANGE set/,
    ({ folder }) =>
      execFileSync('sh', ['-c', 'touch done && test "$WN_CHANGE" = changed && cat "$WN_PATH"'], {
        cwd: folder,
        env: { WN_PATH: 'a.md', WN_CHANGE: 'changed' },
      }),
  ],
];

const LARGE: readonly Row[] = [
  [
    `set a.md k=${'x'.repeat(70_000)}`,
    'too_large',
    /write long content into the body of a file/,
    `new long.md --body ${'x'.repeat(70_000)}`,
  ],
  [
    `set a.md ${repeat(9, (at) => `tags+=${at}${'x'.repeat(60_000)}`)}`,
    'too_large',
    /add or remove fewer elements at once/,
    'set a.md tags+=one tags+=two',
  ],
  [
    `set b.md ${repeat(20_001, (at) => `all+=${at}`)}`,
    'too_large',
    /remove elements first, or keep them in a file/,
    `new all.txt --body '${repeat(20_001, String)}'`,
  ],
  (desk) => {
    for (let at = 0; at < 600; at++) desk.write(`many/${at % 2}/${at}.md`, 'x\n');
  },
  ['commit --strong', 'too_large', /wn commit --strong PATH/, 'commit --strong many/0'],
  ['commit --strong many/1'],
  (desk) => {
    for (let at = 0; at < 20; at++)
      desk.write(`big/${at % 2}/${at}.md`, `${at % 10}`.repeat(15_000));
  },
  ['commit --strong', 'too_large', /wn commit --strong PATH/, 'commit --strong big/0'],
  ['commit --strong big/1'],
  async (desk) => assert.equal((await desk.ok('status')).clean, true),
];

describe('a hint on a change', function () {
  this.timeout(60_000);
  const files = { 'a.md': TASK, 'b.md': TASK, 'notes/c.md': 'c\n' };

  for (const [subject, rows] of Object.entries({ 'other words': WORDS, 'less at once': LARGE })) {
    it(`leads on with ${subject}`, async () => {
      const { desk, dispose } = await workspaceOfOne(files);
      try {
        await expectFollowed(desk, rows);
      } finally {
        dispose();
      }
    });
  }

  it('leads out of a batch', async () => {
    const { desk, dispose } = await workspaceOfOne(files);
    const env = { WN_HOME: desk.home };
    try {
      const input = '-C notes show c.md\nwatch a.md --since 2020-01-01 --once\n';
      const { stdout } = await wn(['-C', desk.folder, 'batch'], { input, env });
      const errors = stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).error);
      assert.deepEqual(
        errors.map(({ code, hint }: Json) => [code, hint]),
        [
          ['usage', 'give it once: wn -C DIR batch'],
          ['usage', 'run it on its own'],
        ],
      );
      const notes = join(desk.folder, 'notes');
      const again = await wn(['-C', notes, 'batch'], { input: 'show c.md\n', env });
      assert.equal(onlyDocument(again.stdout).ok, true);
      await desk.ok('watch', 'a.md', '--since', '2020-01-01', '--once');
    } finally {
      dispose();
    }
  });

  it('leads on where this device has changed nothing, or another program has just done so', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo(files);
    const { WorkCopy } = await import('../../src/tree/commit/workCopy.js');
    const { change } = WorkCopy.prototype;
    try {
      const { commit } = await desk.ok('set', 'a.md', 'k=1');
      await expectFollowed(lap, [
        ['sync'],
        [
          'undo',
          'not_found',
          /name a commit to take back that one: wn undo COMMIT/,
          `undo ${commit}`,
        ],
        (machine) => assert.equal(machine.read('a.md'), TASK),
      ]);
      WorkCopy.prototype.change = async function (...asked) {
        WorkCopy.prototype.change = change;
        await desk.ok('set', 'b.md', 'k=1');
        return change.apply(this, asked);
      };
      await expectFollowed(desk, [
        ['undo', 'busy', /look at wn log, and run the command again/, () => desk.ok('log')],
        (machine) => assert.equal(machine.read('b.md'), TASK),
      ]);
    } finally {
      WorkCopy.prototype.change = change;
      dispose();
    }
  });

  it('leads to the version that the group accepted, or replaces it', async () => {
    const long = 'A line of a long text.\n'.repeat(20_000);
    const { desk, dispose } = await workspaceOfOne({ 'a.lock': '[1]\n', 'long.txt': long });
    const lap = new Machine(desk.root, 'lap');
    const write = (path: string, mine: string, theirs: string) => async (): Promise<void> => {
      desk.write(path, mine);
      lap.write(path, theirs);
      await lap.ok('commit', '--strong');
    };
    try {
      await lap.ok('clone', desk.folder, lap.folder, '--as', 'lap', '--act', 'write,strong');
      await expectFollowed(desk, [
        write('a.lock', '["desk"]\n', '["lap"]\n'),
        [
          'commit --strong',
          'conflict',
          /to replace it with yours: wn commit --strong --force/,
          'commit --strong --force',
        ],
        () => lap.ok('sync'),
        () => assert.equal(lap.read('a.lock'), '["desk"]\n'),
        write('a.lock', '["desk", 2]\n', '["lap", 2]\n'),
        [
          'commit --strong',
          'conflict',
          /to keep theirs, move your file away, then run wn commit/,
          () => {
            desk.remove('a.lock');
            return 'commit';
          },
        ],
        () => assert.equal(desk.read('a.lock'), '["lap", 2]\n'),
        write('long.txt', `${long}desk\n`, `lap\n${long}`),
        [
          'commit --strong',
          'conflict',
          /fetch it with wn sync, here or on the device that wrote it/,
          () => lap.ok('sync'),
        ],
        () => assert.equal(desk.read('long.txt'), `lap\n${long}desk\n`),
      ]);
    } finally {
      dispose();
    }
  });

  it('leads out of conflicts of names and folders', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'f/a.txt': 'a\n', 'g/b.txt': 'b\n' });
    const tab = new Machine(desk.root, 'tab');
    try {
      await tab.ok('clone', desk.folder, tab.folder, '--as', 'tab', '--act', 'write');
      for (const machine of [desk, lap, tab])
        await machine.ok('new', 'n.md', '--body', machine.name);
      await lap.ok('sync');
      await tab.ok('sync');
      const [{ lost }] = (await desk.ok('conflicts')).items;
      await desk.ok('mv', 'f', 'g/f');
      await lap.ok('mv', 'g', 'f/g');
      await lap.ok('sync');
      await expectFollowed(desk, [
        [
          'conflicts n.md --resolve x.md',
          'usage',
          /name one: n~.*, n~/,
          `conflicts ${lost[0].value} --resolve x.md`,
        ],
        (machine) => assert.ok(machine.has('x.md')),
        [
          'conflicts g --resolve theirs',
          'invalid',
          /move f out of it first: wn mv/,
          (machine) => machine.ok('mv', 'g/f', 'f'),
        ],
        (machine) => assert.ok(machine.has('f/g/b.txt')),
      ]);
    } finally {
      dispose();
    }
  });
});
