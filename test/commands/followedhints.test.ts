/** A table of refused commands. What their hints say to type is run, and has to succeed. */
import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expectFollowed, type Row } from './followHints.js';
import { Machine, workspaceOfOne, workspaceOfTwo } from './machine.js';

const GIT_HABITS: readonly Row[] = [
  ['blame a.md', 'log PATH'],
  ['cat a.md', 'show PATH'],
  ['clean', 'status'],
  ['grep Body', `list '"text"'`],
  ['ls', 'list'],
  ['move from.md to.md', 'mv FROM TO'],
  ['st', 'status'],
  ['tag v1', 'show PATH --at REV'],
  ['add a.md', 'commit'],
  ['branch x', 'clone \\. \\.\\./copy'],
  ['diff --cached', 'diff'],
  ['diff --name-only', 'diff --json'],
  ['log --oneline', 'log'],
  ['log -n 1', 'log --limit N'],
  ['log -p', 'show COMMIT'],
  ['remove a.md', 'rm PATH'],
];

const TASK = '---\nstatus: todo\n---\nBody.\n';

const ALONE: readonly Row[] = [
  ['show nothing.md', 'list'],
  (desk) => desk.write('new.md', TASK),
  ['set new.md k=1', 'commit', 'again'],
  ['claim', 'claim --next ready'],
  ['claim a.md', 'claim --next ready'],
  ['release a.md'],
  ['renew a.md', 'claim PATH', 'again'],
  ['release a.md'],
  ['renew --token 5', 'claim PATH'],
  ['release a.md'],
  ['set a.md k=1 --token 5', 'claim PATH'],
  ['show --strong --receipt new.md', 'set PATH K=V --strong'],
  ['set a.md k=2', 'set --strong'],
  ['new s.md --strong'],
  ['rm s.md', 'rm --strong'],
  ['mv a.md a.txt'],
  (desk) => desk.write('a.txt', desk.read('a.txt').replace('k: 2', 'k: 3')),
  ['commit'],
  ['mv a.txt a.md', 'strong release a\\.txt k', 'again'],
  ['mv from.md to.md --strong', 'mv FROM TO'],
  ['new a.md', 'set PATH K=V'],
  (desk) => desk.remove('notes'),
  ['mv b.md notes', 'commit', 'again'],
  (desk) => renameSync(join(desk.folder, 'new.md'), join(desk.folder, 'renamed.md')),
  ['commit --strong', 'commit', 'again'],
  (desk) => desk.write('key.md', 'AKIAIOSFODNN7EXAMPLF'),
  ['commit', 'commit --force'],
  ['restore a.md --saved', 'restore PATH --at REV'],
  ['restore none.md --at @', 'log PATH'],
  ['undo zzzz', 'log'],
  ['redo', 'log'],
  ['show a.md --at zzzz', 'log'],
  ['conflicts a.md --resolve mine', 'conflicts'],
  ['init', 'status'],
  ['help none', 'help --all'],
  ['remote remove none', 'remote list'],
  ['clone . ../copy'],
  ['sync', 'remote add NAME ADDRESS', 'again'],
  ['job show none', 'job list'],
  ['job submit', 'job submit -- make test'],
  ['job submit --name one -- true'],
  ['job retry one', 'job cancel one', 'again'],
  ['job logs one'],
  ['job submit make', 'job submit -- make'],
  ['job submit none.js', 'job submit -- make test'],
  (desk) => desk.write('build.js', 'return 1;'),
  ['job submit build.js x', 'job submit build\\.js --input NAME=VALUE'],
  ['cap show zzzz', 'cap list'],
  ['strong release a.md none', 'show --strong PATH'],
  ['restore a.md --at 2020-01-01', 'log PATH'],
  async (desk) => desk.write('../file', await desk.text('show', 'a.md', '--strong', '--receipt')),
  ['cap grant ../file', 'verify FILE'],
  async (desk) => desk.write('../old', await desk.text('show', 'a.md', '--receipt')),
  ['verify ../old --nonce mine', 'show PATH --strong --receipt --nonce TEXT'],
  (desk) => desk.remove('../file'),
  ['backup ../file'],
  ['unbundle ../file', 'restore-backup FILE DIR'],
  ['device revoke nobody', 'device list'],
  ['anchors remove nobody', 'anchors status'],
  ['quarantine adopt', 'quarantine list'],
  ['quarantine adopt zzzz', 'log'],
  ['cap revoke zzzz', 'cap list'],
  ['new cased.md --set Owner=ann'],
  ['set cased.md owner=ben', 'set cased\\.md Owner='],
  (desk) => desk.write('late.md', TASK),
  ['device retire', 'commit'],
  ['device retire', 'invite --act write,delegate,admin'],
];

describe('the table of hints', function () {
  this.timeout(60_000);

  it('explains a command that a page has given other quotes and dashes', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': TASK });
    try {
      for (const line of [
        ['commit', '–m', 'x'],
        ['status', '—json'],
        ['set', 'a.md', '“status=done”'],
        ['list', 'status=“todo”'],
      ]) {
        const { failure } = await desk.run(...line);
        assert.match(String(failure?.hint), /^type the quotes and dashes of [^ ]+ yourself/);
      }
      const { notices } = await desk.run('set', 'a.md', 'status=“done”');
      assert.match(notices, /^status has the quotes of “done” in it/);
      await desk.ok('commit', '-m', '“Hello” – a quotation');
    } finally {
      dispose();
    }
  });

  it('leads on from what people type in Git', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'Body text\n', 'from.md': 'b\n' });
    try {
      await expectFollowed(desk, GIT_HABITS);
    } finally {
      dispose();
    }
  });

  it('leads on in a workspace of one device', async () => {
    const files = { 'a.md': TASK, 'b.md': TASK, 'from.md': 'x\n', 'notes/c.md': 'c\n' };
    const { desk, dispose } = await workspaceOfOne(files);
    try {
      await expectFollowed(desk, ALONE);
    } finally {
      dispose();
    }
  });

  it('leads on where another device works in the same files', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': TASK, 'b.md': TASK });
    const ticket = join(desk.root, 'second-ticket');
    try {
      const { request } = await lap.ok('request');
      await expectFollowed(
        lap,
        [
          ['claim a.md', 'invite --act write,strong'],
          ['job submit -- true', 'invite --act write,strong,execute'],
          [`cap grant ${request}`, /to somebody who may invite others/, `cap grant ${request}`],
        ],
        desk,
      );
      await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
      await lap.ok('join', ticket);
      await lap.ok('claim', 'a.md');
      await expectFollowed(desk, [
        ['claim a.md', 'claim --next ready'],
        ['release a.md', 'release --token \\d+'],
        ['set a.md status=desk'],
      ]);
      await expectFollowed(lap, [
        ['device rename desk', 'device list'],
        ['set b.md owner=lap --strong'],
        ['claim a.md'],
        ['set a.md status=lap'],
        ['sync'],
        ['status', 'conflicts'],
        ['conflicts a.md --resolve mine'],
        ['sync'],
      ]);
      await expectFollowed(desk, [
        ['device revoke lap', 'release --token \\d+'],
        ['device revoke lap', 'cap list'],
      ]);
    } finally {
      dispose();
    }
  });

  it('leads on from conflicts that need another answer', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': TASK });
    try {
      for (const machine of [desk, lap]) {
        const { name } = machine;
        await machine.ok('set', 'a.md', `k=${name}`, `s=${name}`);
        for (const path of ['b.md', 'c.md']) await machine.ok('new', path, '--body', name);
      }
      await expectFollowed(lap, [
        ['sync'],
        [
          'conflicts a.md --resolve 5',
          /name one: --field NAME/,
          'conflicts a.md --resolve 5 --field k',
        ],
        ['conflicts b.md --resolve a.md', /choose another name/, 'conflicts b.md --resolve d.md'],
        ['conflicts c.md --resolve x/y', /choose another/, 'conflicts c.md --resolve e.md'],
      ]);
    } finally {
      dispose();
    }
  });

  it('leads on where a folder was copied to another device with its data', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': TASK });
    const lap = new Machine(desk.root, 'lap');
    const ticket = join(desk.root, 'ticket');
    try {
      await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
      cpSync(desk.folder, lap.folder, { recursive: true });
      const { failure } = await lap.run('-C', desk.root, 'join', ticket, lap.folder);
      const [, from = '', to = ''] = /mv (\S+) (\S+) && wn join/.exec(failure?.hint ?? '') ?? [];
      renameSync(from, to);
      await lap.ok('-C', desk.root, 'join', ticket, lap.folder);
      await lap.ok('set', 'a.md', 'status=done');
    } finally {
      dispose();
    }
  });

  it('leads on from a copy of the only voter, both while that is there and when it is lost', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': TASK, 'b.md': TASK });
    const copy = join(desk.root, 'copied');
    const there = (...line: string[]): readonly string[] => ['-C', copy, ...line];
    try {
      await desk.ok('set', 'a.md', 'k=1', '--strong');
      cpSync(desk.folder, copy, { recursive: true });
      const hint = String((await desk.run(...there('claim', 'a.md'))).failure?.hint);
      assert.match(hint, /wn remote add NAME ADDRESS.*wn anchors recover/);
      await desk.ok(...there('remote', 'add', 'desk', desk.folder));
      await desk.ok(...there('claim', 'a.md'));
      renameSync(desk.folder, join(desk.root, 'lost'));
      await desk.ok(...there('anchors', 'recover', '--timeout', '1s'));
      await desk.ok(...there('claim', 'b.md'));
    } finally {
      dispose();
    }
  });
});
