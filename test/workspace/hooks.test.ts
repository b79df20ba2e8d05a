import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { LiveWorkspace } from '../../src/app/live/liveWorkspace.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { openWorkspace } from '../../src/library/openWorkspace.js';
import { Machine, workspaceOfTwo, type Json } from '../commands/machine.js';
import { DOORS } from '../doors/doors.js';
import { eventually } from '../support/anchor.js';
import { needs } from '../support/needs.js';
import { copyFolder } from '../conform/tempdir.js';

const TASK = 'tasks/task-1.md';
const FILES = {
  'wn.yaml': 'types:\n  task: { match: tasks/task-*.md, task: { id: id } }\n',
  [TASK]: '---\nid: T-1\nstatus: todo\n---\nBake a cake.\n',
  'a.conf': 'port 80\n',
  'b.conf': 'workers 2\n',
};
/** Appends a line with the paths of this run, each followed by a bar. */
const RECORD = `{ tr '\\0' '|'; echo; } >>"$OUT/runs"`;
const NO_BROKEN = 'if grep -r broken . --exclude-dir=.wn; then exit 1; fi';
const ODD_NAMES = ['$(touch x)', '-rf', '`touch x`; touch x', `it's "a" *`];

describe('hooks', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose: () => void;

  before(function () {
    needs(this, 'a POSIX shell', 'names that Windows forbids');
  });
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo(FILES));
    for (const { env } of [desk, lap])
      Object.assign(env, { OUT: desk.root, PATH: process.env['PATH'] });
  });
  afterEach(() => dispose());

  const out = (name: string): string => join(desk.root, name);
  const runs = (): string[] =>
    fs.existsSync(out('runs')) ? fs.readFileSync(out('runs'), 'utf8').split('\n').slice(0, -1) : [];
  const kinds = async (machine: Machine): Promise<string[]> =>
    (await machine.ok('status')).findings
      .map(({ kind }: Json) => kind)
      .filter((kind: string) => /hook|check/.test(kind));

  async function commitAtDesk(files: Record<string, string>): Promise<void> {
    for (const [path, text] of Object.entries(files)) desk.write(path, text);
    await desk.ok('commit');
  }

  describe('the check', () => {
    it('refuses a commit until the files pass, and a sync goes on', async () => {
      await lap.ok('config', 'hooks.check', NO_BROKEN);
      await commitAtDesk({ 'b.conf': 'workers 4\n' });
      lap.write('a.conf', 'broken\n');
      const { exit, failure } = await lap.run('sync', '--commit');
      assert.deepEqual([exit, failure?.code], [1, 'check_failed']);
      assert.match(failure!.message, /exit code 1: \.\/a\.conf:broken$/);
      assert.deepEqual([lap.read('b.conf'), desk.read('a.conf')], ['workers 4\n', 'port 80\n']);
      assert.equal((await lap.run('commit', '--force')).failure?.code, 'check_failed');
      assert.deepEqual(await kinds(lap), ['check_refused']);
      lap.write('a.conf', 'port 81\n');
      await lap.ok('sync', '--commit');
      assert.equal(desk.read('a.conf'), 'port 81\n');
      lap.write('a.conf', 'broken\n');
      assert.deepEqual(await kinds(lap), []);
      lap.env['WN_SKIP_CHECK'] = '1';
      assert.notEqual((await lap.ok('commit')).commit, null);
    });

    it('refuses strong commits and autosaves', async () => {
      await desk.ok('config', 'hooks.check', NO_BROKEN);
      desk.write('a.conf', 'broken\n');
      assert.equal((await desk.run('commit', '--strong')).failure?.code, 'check_failed');
      // While the strong commit is pending, an autosave wouldn't even try its file.
      await desk.ok('commit', '--drop', 'a.conf');
      assert.equal((await desk.run('schedule', 'run', '--commit')).failure?.code, 'check_failed');
      const { findings } = await desk.ok('status');
      const problems = findings.filter(({ level }: Json) => level === 'problem');
      assert.deepEqual(
        problems.map(({ kind }: Json) => kind),
        ['check_refused'],
      );
    });

    it('judges the result of each command that the group decides, and a refusal leaves no trace', async () => {
      const check = `${RECORD}; ${NO_BROKEN}; test -e a.conf && test ! -e sub/dir/bad.md`;
      await desk.ok('config', 'hooks.check', check);
      const { viewHash } = await desk.ok('fsck');
      for (const line of [
        `set ${TASK} status=broken --strong`,
        'new sub/dir/bad.md --strong',
        'rm a.conf --strong',
      ])
        assert.equal((await desk.run(...line.split(' '))).failure?.code, 'check_failed', line);
      assert.deepEqual(runs(), [`${TASK}|`, 'sub/dir/bad.md|', 'a.conf|']);
      assert.equal((await desk.ok('fsck', '--full')).viewHash, viewHash);
      await desk.ok('set', TASK, 'status=doing', '--strong');
      // The field is the group's now.
      const broken = ['set', TASK, 'status=broken', '--strong'];
      assert.equal((await desk.run(...broken)).failure?.code, 'check_failed');
      assert.match(desk.read(TASK), /status: doing/);
      desk.env['WN_SKIP_CHECK'] = '1';
      await desk.ok(...broken);
      assert.match(desk.read(TASK), /status: broken/);
    });

    it('judges a field that wn.yaml declares as strong, with the number that it would get', async () => {
      await commitAtDesk({
        'wn.yaml':
          'types:\n  task: { match: tasks/task-*.md, fields: { build: { type: number, strong: true } } }\n',
      });
      await desk.ok('config', 'hooks.check', `! grep -q 'build: 2' ${TASK}`);
      assert.deepEqual((await desk.ok('set', TASK, 'build++')).values, { build: 1 });
      assert.equal((await desk.run('set', TASK, 'build++')).failure?.code, 'check_failed');
      assert.match(desk.read(TASK), /build: 1/);
    });

    it('judges a change under a claim once, with the parts for the group and for a commit', async () => {
      const both = `grep -q 'status: done' ${TASK} && grep -q tested ${TASK}`;
      await desk.ok('config', 'hooks.check', `${RECORD}; ${both}`);
      const token = String((await desk.ok('claim', TASK)).token);
      const set = (...fields: string[]) => desk.run('set', TASK, ...fields, '--token', token);
      assert.equal((await set('status=done')).failure?.code, 'check_failed');
      assert.equal((await set('status=doing', 'tags+=tested')).failure?.code, 'check_failed');
      assert.equal(desk.read(TASK), FILES[TASK]);
      assert.equal((await set('status=done', 'tags+=tested')).exit, 0);
      assert.match(desk.read(TASK), /status: done[^]*tested/);
      assert.equal(runs().length, 3);
    });

    it('lets wn restore drop a refused edit, which stays saved', async () => {
      await desk.ok('config', 'hooks.check', NO_BROKEN);
      desk.write('a.conf', 'broken\n');
      await desk.ok('restore', 'a.conf', '--discard');
      assert.equal(desk.read('a.conf'), 'port 80\n');
      assert.doesNotMatch(await desk.text('log', '-p'), /broken/);
      await desk.run('restore', 'a.conf', '--saved');
      assert.equal(desk.read('a.conf'), 'broken\n');
    });

    for (const [name, openDoor] of Object.entries(DOORS)) {
      it(`refuses changes at the door ${name}`, async () => {
        await desk.ok('config', 'hooks.check', NO_BROKEN);
        const door = await openDoor(desk);
        try {
          if (name === 'mcp') await door.claim(TASK);
          await door.append(TASK, 'Add sugar.');
          await assert.rejects(door.append(TASK, 'It is broken.'), { code: 'check_failed' });
          assert.match(await desk.text('show', TASK), /sugar\.\n(?![^]*broken)/);
        } finally {
          await door.close();
        }
      });
    }

    it('sees the result of a command before the folder has it', async () => {
      desk.write('.wnignore', 'local\n');
      desk.write('local/key', 'stays here');
      await commitAtDesk({ 'sites/one.conf': '1\n' });
      const check = `${RECORD}; test -f local/key && test -f b.conf && test -f */one.conf`;
      await desk.ok('config', 'hooks.check', check);
      const { frontier } = await desk.ok('status');
      assert.equal((await desk.run('rm', 'b.conf')).failure?.code, 'check_failed');
      assert.deepEqual([desk.has('b.conf'), (await desk.ok('status')).frontier], [true, frontier]);
      await desk.ok('mv', 'sites', 'hosts');
      assert.deepEqual(runs(), ['b.conf|', 'hosts/one.conf|sites/one.conf|']);
      assert.deepEqual([desk.has('.wn/hooks/preview'), desk.has('local/key')], [false, true]);
    });

    it('never lets content in that it hasn’t seen', async () => {
      const saveOnce = 'test -f "$OUT/saved" || { : >"$OUT/saved"; echo broken >a.conf; }';
      await desk.ok('config', 'hooks.check', `${NO_BROKEN}; ${saveOnce}`);
      desk.write('a.conf', 'port 81\n');
      assert.match((await desk.run('commit')).failure!.message, /a\.conf:broken/);
    });

    it('is stopped if it hangs, and keeps only the end of its output', async () => {
      await desk.ok('config', 'hooks.check', 'yes');
      await desk.ok('config', 'hooks.timeout', '1');
      desk.write('a.conf', 'port 81\n');
      assert.match((await desk.run('commit')).failure!.message, /took more than 1 s/);
      assert.ok(desk.read('.wn/hooks/check.log').length <= 16 * 1024);
    });
  });

  describe('the hook for arrivals', () => {
    it('runs once after a pull, with all paths, and not for own commits', async () => {
      await lap.ok('config', 'hooks.arrived', `cat a.conf >"$OUT/seen"; ${RECORD}`);
      await commitAtDesk({ 'a.conf': 'port 81\n' });
      await desk.ok('mv', 'b.conf', 'c.conf');
      await desk.ok('rm', TASK);
      await lap.ok('pull');
      await lap.ok('new', 'own.md');
      await lap.ok('sync');
      assert.deepEqual(runs(), [`a.conf|b.conf|c.conf|${TASK}|`]);
      assert.equal(fs.readFileSync(out('seen'), 'utf8'), 'port 81\n');
    });

    it('runs for a push into the copy, a bundle and the library', async () => {
      await desk.ok('config', 'hooks.arrived', RECORD);
      await lap.ok('new', 'pushed.md');
      await lap.ok('push');
      await lap.ok('new', 'bundled.md');
      await lap.ok('bundle', out('bundle'));
      await desk.ok('unbundle', out('bundle'));
      await lap.ok('config', 'hooks.arrived', RECORD);
      await desk.ok('new', 'fetched.md');
      const workspace = await openWorkspace(lap.folder, { env: lap.context().env });
      const seen = await workspace
        .sync()
        .then(runs)
        .finally(() => workspace.close());
      assert.deepEqual(seen, ['pushed.md|', 'bundled.md|', 'fetched.md|']);
    });

    it('runs again after a failure, with the old paths and the new', async () => {
      await lap.ok('config', 'hooks.arrived', `${RECORD}; cat "$OUT/ready"`);
      await commitAtDesk({ 'a.conf': 'port 81\n' });
      const { exit, failure } = await lap.run('sync');
      assert.equal(exit, 3);
      assert.match(failure!.message, /^hooks.arrived failed: exit code 1: cat: /);
      assert.deepEqual(await kinds(lap), ['hook_failed']);
      await commitAtDesk({ 'b.conf': 'workers 4\n' });
      assert.equal((await lap.run('pull')).exit, 3);
      fs.writeFileSync(out('ready'), '');
      await lap.ok('sync');
      await lap.ok('sync');
      assert.deepEqual(runs(), ['a.conf|', 'a.conf|b.conf|', 'a.conf|b.conf|']);
      assert.deepEqual(await kinds(lap), []);
    });

    it('waits until every file is written', async () => {
      await lap.ok('config', 'hooks.arrived', RECORD);
      lap.write('new.conf', 'mine\n');
      await commitAtDesk({ 'a.conf': 'port 81\n', 'new.conf': 'theirs\n' });
      await lap.partly('pull');
      assert.deepEqual([runs(), await kinds(lap)], [[], ['hook_due']]);
      lap.remove('new.conf');
      await lap.ok('pull');
      assert.deepEqual(runs(), ['a.conf|new.conf|']);
    });

    it('runs one at a time, and once more for what arrives meanwhile', async () => {
      const wait = 'until test -f "$OUT/ready"; do sleep 0.02; done';
      await lap.ok('config', 'hooks.arrived', `${RECORD}; ${wait}`);
      await commitAtDesk({ 'a.conf': 'port 81\n' });
      const first = lap.ok('pull');
      await eventually('the hook runs', () => runs().length > 0);
      await commitAtDesk({ 'b.conf': 'workers 4\n' });
      await lap.ok('pull');
      assert.deepEqual([runs(), lap.read('b.conf')], [['a.conf|'], 'workers 4\n']);
      fs.writeFileSync(out('ready'), '');
      await first;
      assert.deepEqual(runs(), ['a.conf|', 'b.conf|']);
    });

    it('is run by a live workspace, for what an earlier process has left', async () => {
      await lap.ok('config', 'hooks.arrived', 'false');
      await commitAtDesk({ 'a.conf': 'port 81\n' });
      await lap.run('pull');
      await lap.ok('config', 'hooks.arrived', RECORD);
      const context = lap.context();
      const live = new LiveWorkspace(context, await openCurrentRepository(context));
      await eventually('the hook runs', () => runs().length > 0).finally(() =>
        live.close().then(() => closeRepositorySession(context)),
      );
      assert.deepEqual([runs(), await kinds(lap)], [['a.conf|'], []]);
    });
  });

  it('get file names as text', async () => {
    const hook = `xargs -0 cat >>"$OUT/$WN_HOOK"`;
    await desk.ok('config', 'hooks.check', hook);
    await lap.ok('config', 'hooks.arrived', hook);
    for (const name of [...ODD_NAMES, 'line\n$(touch x)']) desk.write(name, `${name}\n`);
    // No file of a workspace can have a line break in its name.
    assert.equal((await desk.run('commit')).result.refused.length, 1);
    await lap.ok('pull');
    const expected = ODD_NAMES.map((name) => `${name}\n`).join('');
    for (const name of ['check', 'arrived'])
      assert.equal(fs.readFileSync(out(name), 'utf8'), expected);
    assert.deepEqual([desk.has('x'), lap.has('x')], [false, false]);
  });

  it('leave no output that quotes a purged file', async () => {
    await desk.ok('config', 'hooks.check', 'cat b.conf; true');
    await commitAtDesk({ 'a.conf': 'port 81\n' });
    assert.match(desk.read('.wn/hooks/check.log'), /workers/);
    await lap.ok('sync');
    await desk.ok('purge', 'b.conf', '--yes');
    assert.equal(desk.has('.wn/hooks/check.log'), false);
  });

  it('reach no other copy by a clone, a backup or a copied folder', async () => {
    for (const name of ['hooks.check', 'hooks.arrived']) await desk.ok('config', name, RECORD);
    const [clone, restored, copied] = ['clone', 'restored', 'copied'].map((name) => {
      const machine = new Machine(desk.root, name);
      Object.assign(machine.env, desk.env, { WN_HOME: desk.home });
      return machine;
    }) as [Machine, Machine, Machine];
    await desk.ok('clone', '.', clone.folder);
    await desk.ok('backup', out('backup'));
    await restored.ok('restore-backup', out('backup'), restored.folder);
    copyFolder(desk.folder, copied.folder);
    fs.chmodSync(join(copied.folder, '.wn'), 0o700);
    await lap.ok('new', 'other.md');
    for (const machine of [clone, restored, copied]) {
      await machine.ok('remote', 'add', 'lap', lap.folder);
      assert.equal((await machine.run('pull', 'lap')).exit, machine === clone ? 0 : 3);
      await machine.ok('new', `${machine.name}.md`);
    }
    assert.deepEqual(runs(), []);
    assert.deepEqual([await kinds(clone), await kinds(copied)], [[], ['hook_off', 'hook_off']]);
    assert.deepEqual(await kinds(restored), ['hook_off', 'hook_off']);
    await copied.ok('config', 'hooks.check', RECORD);
    await copied.ok('config', 'hooks.arrived', '--unset');
    await copied.ok('new', 'checked.md');
    assert.deepEqual([runs(), await kinds(copied)], [['checked.md|'], []]);
  });
});
