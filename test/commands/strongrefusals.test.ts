/** Requests that the group refuses, and the answers to them. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { sharedClock } from './clock.js';
import { Machine, workspaceOfOne, type Answer } from './machine.js';
import { deafen, unheard } from './unheard.js';
import { copyFolder } from '../conform/tempdir.js';

const HOUR_MS = 3_600_000;
const TASK = '---\nstatus: todo\n---\nBody.\n';
const FILES = { 'a.md': TASK, 'tasks/1.md': TASK, 'tasks/2.md': TASK };

describe('what a group refuses', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne(FILES));
  });
  afterEach(() => dispose());

  async function agent(name: string, ...terms: readonly string[]): Promise<Machine> {
    const made = new Machine(desk.root, name);
    const acts = ['--as', name, '--act', 'read,write,strong'];
    await desk.ok('clone', '.', made.folder, ...acts, ...terms);
    return made;
  }

  async function refused(exit: number, code: string, answer: Promise<Answer>): Promise<string> {
    const { exit: actual, failure } = await answer;
    assert.deepEqual([actual, failure?.code], [exit, code], failure?.message);
    return `${failure?.message}\n${failure?.hint}`;
  }

  it('the next task is one that this device may have', async () => {
    const one = await agent('one', '--path', 'tasks/');
    assert.equal((await one.ok('claim', '--next', 'ready')).path, 'tasks/1.md');
    assert.equal((await one.ok('claim', '--next', 'ready')).path, 'tasks/2.md');
    await refused(4, 'condition_not_met', one.run('claim', '--next', 'ready'));
    await refused(12, 'denied', one.run('claim', 'a.md'));
  });

  it('an agent that found nothing to claim is told what to wait for, and that waits', async () => {
    const one = await agent('one', '--path', 'tasks/');
    for (const query of ['ready', 'status=todo']) {
      const claims = [await desk.ok('claim', 'tasks/1.md'), await desk.ok('claim', 'tasks/2.md')];
      const next = await one.run('claim', '--next', query);
      const watch = /wn (watch .*)$/.exec(next.failure?.hint ?? '')?.[1]?.split(' ') ?? [];
      // As in the README.
      const lines = query === 'ready' ? [watch, ['watch', 'ready', '--once']] : [watch];
      for (const line of lines) {
        await refused(4, 'condition_not_met', one.run(...line, '--timeout', '1s'));
      }
      const waiting = one.run(...watch, '--timeout', '1m');
      await desk.ok('release', '--token', String(claims[1].token));
      assert.equal((await waiting).exit, 0);
      const { path, token } = await one.ok('claim', '--next', query);
      assert.equal(path, 'tasks/2.md');
      for (const held of [token, claims[0].token]) await desk.ok('release', '--token', `${held}`);
    }
  });

  it('a token is of use to whoever claimed with it, and to nobody else', async () => {
    const other = await agent('other');
    const { token } = await desk.ok('claim', 'tasks/1.md');
    const write = ['set', 'tasks/1.md', 'status=mine', '--token', String(token)];
    for (const level of [[], ['--strong']]) {
      const said = await refused(14, 'fenced', other.run(...write, ...level));
      assert.match(said, /no claim on tasks\/1\.md/);
    }
    assert.equal((await desk.ok(...write, '--strong')).level, 'strong');
  });

  it('whose right has ended is told so, not to try again later', async () => {
    const late = await agent('late', '--for', '1h');
    renameSync(desk.folder, `${desk.folder}-away`);
    const next = ['claim', '--next', 'ready', '--timeout', '1s'];
    sharedClock(late).aheadMs = 2 * HOUR_MS;
    for (const line of [next, ['claim', 'a.md']]) {
      const said = await refused(12, 'denied', late.run(...line));
      assert.match(said, /no valid right here\n.*wn invite/);
    }
  });

  it('whose right has ended still learns what came of what he asked for before', async () => {
    const late = await agent('late', '--for', '1h');
    await unheard(late, 'set', 'a.md', 'status=x', '--strong');
    sharedClock(late).aheadMs = 2 * HOUR_MS;
    await refused(12, 'denied', late.run('claim', 'a.md'));
    renameSync(desk.folder, `${desk.folder}-away`);
    const resume = ['commit', '--resume', '--timeout', '1s'];
    const said = await refused(13, 'unknown_outcome', late.run(...resume));
    assert.match(said, /may still be accepted/);
    renameSync(`${desk.folder}-away`, desk.folder);
    assert.equal((await late.ok(...resume)).level, 'strong');
    assert.match(late.read('a.md'), /^status: x$/m);
  });

  it('an edit whose answer was lost may count after it was dropped, and wn restore says so', async () => {
    const one = await agent('one');
    one.write('a.md', `${TASK}Sent.\n`);
    const hear = await deafen({ isAsked: false });
    await refused(13, 'unknown_outcome', one.run('commit', '--strong').finally(hear));
    one.write('tasks/1.md', `${TASK}Kept here.\n`);
    assert.match(await one.onTerminal('restore', 'tasks/1.md'), /Nobody else gets them/);
    assert.match(await one.onTerminal('restore', 'a.md'), /^Dropped your edits of a\.md\.$/m);
    one.write('a.md', `${TASK}Sent.\n`);
    const { notices } = await one.run('restore', 'a.md', '--quiet');
    assert.match(notices, /^your strong commit of a\.md has no answer yet/);
  });

  it('nothing of a change whose answer was lost: its steps count once, and it names the number', async () => {
    const one = await agent('one');
    await one.ok('set', 'a.md', 'build=41');
    const token = String((await one.ok('claim', 'a.md')).token);
    const line = ['set', 'a.md', 'build++', 'tries++', '--token', token, '--timeout', '1s'];
    const runDeaf = async (heard: number) => {
      const hear = await deafen({ heard });
      return one.run(...line).finally(hear);
    };
    // The first request only checks, so nothing is changed if its answer is lost.
    await refused(13, 'no_quorum', runDeaf(0));
    await refused(13, 'unknown_outcome', runDeaf(1));
    assert.deepEqual((await one.ok('commit', '--resume')).values, { build: 42 });
    await one.ok('commit', '--resume');
    assert.match(one.read('a.md'), /^build: 42\ntries: 1$/m);
  });

  it('an expectation that fails names the file, the field and what is there now', async () => {
    const other = await agent('other');
    const before = await desk.ok('set', 'tasks/1.md', 'status=doing', 'by=desk', '--strong');
    await desk.ok('set', 'tasks/1.md', 'status=done', '--strong');
    const wish = ['set', 'a.md', 'status=x', '--strong', '--expect'];
    const now = /^tasks\/1\.md#status is "done": it has another value: desk, /;
    assert.match(await refused(14, 'conflict', desk.run(...wish, 'tasks/1.md#status=doing')), now);
    const since = `tasks/1.md#status@${before.index}`;
    const said = await refused(
      14,
      'conflict',
      desk.run(...wish, 'tasks/1.md#by=desk', '--expect', since),
    );
    assert.match(said, /^tasks\/1\.md#status is "done": somebody changed it meanwhile: desk, /);
    // By default, each field is expected to have the value that was seen.
    const unseen = await refused(
      14,
      'conflict',
      other.run('set', 'tasks/1.md', 'by=other', '--strong'),
    );
    assert.match(
      unseen,
      /^tasks\/1\.md#by is "desk": the group accepted another write first: desk, /,
    );
  });

  it('a copy of the repository that decides is told so, and asks the original', async () => {
    const copy = new Machine(desk.root, 'copy');
    copyFolder(desk.folder, copy.folder);
    const inCopy = (...line: string[]): Promise<Answer> => desk.run('-C', copy.folder, ...line);
    const said = await refused(13, 'no_quorum', inCopy('claim', 'a.md', '--timeout', '1s'));
    assert.match(
      said,
      /is a copy.*original.*\n.*wn -C \S+ remote add .*lost for good: wn -C \S+ anchors recover/,
    );
    assert.equal((await inCopy('remote', 'add', 'original', desk.folder)).exit, 0);
    await refused(14, 'conflict', inCopy('anchors', 'recover'));
    assert.equal((await inCopy('claim', 'a.md')).exit, 0);
    await refused(14, 'conflict', desk.run('claim', 'a.md'));
  });

  it('where the repository that decided is gone, what helps is named', async () => {
    const backup = join(desk.root, 'backup');
    await desk.ok('backup', backup);
    renameSync(desk.folder, `${desk.folder}-away`);
    await desk.ok('restore-backup', backup, desk.folder);
    const said = await refused(13, 'no_quorum', desk.run('claim', 'a.md', '--timeout', '1s'));
    assert.doesNotMatch(said, /later/);
    assert.match(said, /wn anchors recover/);
    await desk.ok('anchors', 'recover');
    assert.equal((await desk.ok('claim', 'a.md')).path, 'a.md');
  });
});
