import assert from 'node:assert/strict';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne, type Answer } from './machine.js';
import { unheard } from './unheard.js';
import { sharedClock } from './clock.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';
const FILES = { 'tasks/1.md': TASK, 'tasks/2.md': TASK, 'notes.md': 'one\n' };

describe('strong commits and claims', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne(FILES));
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
    await lap.ok('commit', '-m', 'hello');
  });
  afterEach(() => dispose());

  async function refused(exit: number, code: string, answer: Promise<Answer>) {
    const { exit: actual, failure } = await answer;
    assert.deepEqual([actual, failure?.code], [exit, code], failure?.message);
    return failure?.details ?? {};
  }

  it('a task has one owner, whoever asks and from where', async () => {
    const { token, owner, path } = await desk.ok('claim', 'tasks/1.md');
    assert.equal(path, 'tasks/1.md');
    const told = await refused(14, 'conflict', lap.run('claim', 'tasks/1.md'));
    assert.equal(told['owner'], owner);
    // A claim belongs to its token, so even the same device is refused.
    const again = desk.run('claim', 'tasks/1.md');
    await refused(14, 'conflict', again);
    assert.match((await again).failure?.hint ?? '', new RegExp(`--token ${token} `));
    const next = await lap.ok('claim', '--next', 'ready');
    assert.equal(next.path, 'tasks/2.md');
    await refused(4, 'condition_not_met', lap.run('claim', '--next', 'ready'));
    await refused(14, 'conflict', lap.run('release', '--token', String(token)));
    await desk.ok('release', '--token', String(token));
    assert.equal((await lap.ok('claim', '--next', 'ready')).path, 'tasks/1.md');
  });

  it('a claim ends with its time, and what comes after that is fenced', async () => {
    const { token } = await lap.ok('claim', 'tasks/1.md', '--for', '1s');
    const seen = await desk.run('watch', 'tasks/1.md', '--once', '--timeout', '20s');
    assert.equal(seen.exit, 0);
    const fenced = ['--token', String(token)];
    await refused(14, 'fenced', lap.run('set', 'tasks/1.md', 'status=done', ...fenced));
    lap.write('tasks/1.md', TASK.replace('Body', 'Late'));
    await refused(14, 'fenced', lap.run('commit', ...fenced));
    await refused(14, 'fenced', lap.run('renew', ...fenced));
    assert.equal((await desk.ok('claim', 'tasks/1.md')).path, 'tasks/1.md');
    assert.equal(lap.read('tasks/1.md'), TASK.replace('Body', 'Late'), 'the late edit is lost');
  });

  it('who holds the claim writes, and whoever claims next knows what', async () => {
    const { token } = await lap.ok('claim', '--next', 'ready', '--for', '1m');
    lap.write('tasks/1.md', TASK.replace('todo', 'done').replace('Body', 'Done by lap'));
    await lap.ok('commit', '--token', String(token));
    await lap.ok('release', '--token', String(token));
    assert.equal((await desk.ok('claim', '--next', 'ready')).path, 'tasks/2.md');
    assert.match(desk.read('tasks/1.md'), /^status: done$/m);
    // A field without a claim merges like any other again.
    await desk.ok('set', 'tasks/1.md', 'status=todo');
    await lap.ok('sync');
    assert.equal(lap.read('tasks/1.md'), desk.read('tasks/1.md'));
    assert.match(desk.read('tasks/1.md'), /^status: todo$/m);
  });

  it('of two who write without having seen each other one wins, and the other keeps his edits', async () => {
    // Not through desk, since its ledger is where the group decides.
    const { index } = await lap.ok('set', 'tasks/1.md', 'status=mine', '--strong');
    const third = new Machine(desk.root, 'third');
    await third.ok('clone', desk.folder, third.folder, '--as', 'third', '--act', 'write,strong');
    await lap.ok('set', 'tasks/1.md', 'status=newer', '--strong');
    third.write('tasks/1.md', TASK.replace('todo', 'theirs'));
    const told = await refused(14, 'conflict', third.run('commit', '--strong'));
    assert.deepEqual([told['reason'], told['value']], ['index', 'newer']);
    assert.ok(Number(told['index']) > index);
    assert.equal(third.read('tasks/1.md'), TASK.replace('todo', 'theirs'));
  });

  it('creates, edits and deletes as a whole; an expectation that fails undoes all of it', async () => {
    desk.write('new/plan.md', 'plan\n');
    desk.write('blob.bin', new Uint8Array([0, 1, 2]));
    desk.write('notes.md', 'one\ntwo\n');
    desk.remove('tasks/2.md');
    const before = ['commit', '--strong', '--expect', 'tasks/1.md#status=done'];
    await refused(14, 'conflict', desk.run(...before));
    assert.equal((await desk.ok('status')).changes.length, 5);
    const done = await desk.ok(
      'commit',
      '--strong',
      '--expect',
      'tasks/1.md#status=todo',
      '-m',
      'go',
    );
    assert.equal(done.level, 'strong');
    assert.equal((await desk.ok('status')).clean, true);
    await lap.ok('claim', 'tasks/1.md'); // brings the ledger along
    assert.equal(lap.read('notes.md'), 'one\ntwo\n');
    assert.equal(lap.read('new/plan.md'), 'plan\n');
    assert.equal(lap.has('tasks/2.md'), false);
    assert.equal((await lap.ok('fsck')).viewHash, (await desk.ok('fsck')).viewHash);
    const items = (await desk.ok('log')).items as { msg: string | null }[];
    assert.equal(items[0]?.msg, 'go');
  });

  it('an owned field takes no ordinary write until it is released', async () => {
    await desk.ok('set', 'tasks/1.md', 'status=doing', '--strong');
    await refused(14, 'conflict', desk.run('set', 'tasks/1.md', 'status=done'));
    desk.write('tasks/1.md', TASK.replace('todo', 'done'));
    const { exit, result } = await desk.run('commit');
    assert.equal(exit, 3);
    assert.match(result.refused[0].why, /only strong commits can change/);
    desk.write('tasks/1.md', TASK.replace('todo', 'doing'));
    assert.deepEqual(Object.keys((await desk.ok('show', 'tasks/1.md')).owned), ['status']);
    await desk.ok('strong', 'release', 'tasks/1.md', 'status');
    await desk.ok('set', 'tasks/1.md', 'status=done');
    assert.match(desk.read('tasks/1.md'), /^status: done$/m);
  });

  it('what the strong log owns no ordinary command deletes, takes back or settles', async () => {
    await desk.ok('new', 'tasks/3.md', '--body', 'three');
    const made = (await desk.ok('log', '--limit', '1')).items[0].commit as string;
    await desk.ok('set', 'tasks/3.md', 'status=done', '--strong');
    await refused(14, 'conflict', desk.run('rm', 'tasks/3.md'));
    await refused(14, 'conflict', desk.run('rm', 'tasks'));
    assert.match((await desk.run('rm', 'tasks/3.md')).failure?.hint ?? '', /wn rm --strong/);
    assert.equal((await desk.run('undo', made)).exit, 3);
    assert.equal((await desk.ok('conflicts')).total, 0);
    assert.deepEqual([desk.has('tasks/3.md'), desk.has('tasks/1.md')], [true, true]);
    await desk.ok('set', 'tasks/1.md', 'status=won', '--strong');
    await lap.ok('set', 'tasks/1.md', 'status=lost'); // hasn't heard of it
    await lap.ok('sync');
    const settle = ['conflicts', 'tasks/1.md', '--resolve', 'theirs'];
    await refused(14, 'conflict', lap.run(...settle));
    await lap.ok('set', 'tasks/1.md', 'status=lost', '--strong');
    assert.equal((await lap.ok('conflicts')).total, 0);
    await desk.ok('mv', 'tasks/3.md', 'three.md'); // its name merges like any other
    await desk.ok('rm', 'three.md', '--strong');
    assert.equal(desk.has('three.md'), false);
  });

  it('of all who create a file of one name strongly one wins, until it is gone', async () => {
    const third = new Machine(desk.root, 'third');
    await third.ok('clone', desk.folder, third.folder, '--as', 'third', '--act', 'write,strong');
    assert.equal((await desk.ok('new', 'tasks/lock', '--strong')).ops, 1);
    for (const loser of [lap, third]) {
      const told = await refused(14, 'conflict', loser.run('new', 'tasks/lock', '--strong'));
      assert.equal(told['owner'], (await desk.ok('id')).device);
      assert.equal(loser.has('tasks/lock'), true);
      // By now the file is known here.
      await refused(1, 'exists', loser.run('new', 'tasks/lock', '--strong'));
    }
    assert.equal(await desk.text('conflicts'), 'no conflicts\n');
    await lap.ok('rm', 'tasks/lock', '--strong');
    await lap.ok('new', 'tasks/lock', '--strong');
    // The old file is still here, until the next pull.
    await refused(1, 'exists', third.run('new', 'tasks/lock', '--strong'));
    third.write('locks/a', '');
    await third.ok('commit', '--strong');
    lap.write('locks/a', 'mine');
    await refused(14, 'conflict', lap.run('commit', '--strong'));
    assert.equal((await third.ok('fsck')).viewHash, (await desk.ok('fsck')).viewHash);
  });

  for (const [size, lines] of [
    ['long', 10_000],
    ['longer than a request', 40_000],
  ] as const) {
    it(`a ${size} text is committed strongly, and after its release as any other`, async () => {
      const text = 'some line\n'.repeat(lines);
      const edits = ['', 'strongly\n', 'released\n', 'and again\n'];
      const [made, edited, released, again] = edits.map((edit) => text + edit);
      desk.write('long.txt', made ?? '');
      await desk.ok('commit', '--strong');
      desk.write('long.txt', edited ?? '');
      assert.equal((await desk.run('commit')).exit, 3);
      await desk.ok('commit', '--strong');
      await lap.ok('pull');
      assert.equal(lap.read('long.txt'), edited);
      const [backup, copy] = [join(desk.root, 'backup'), join(desk.root, 'copy')];
      await desk.ok('backup', backup);
      await desk.ok('restore-backup', backup, copy);
      assert.equal(readFileSync(join(copy, 'long.txt'), 'utf8'), edited);
      desk.write('long.txt', released ?? '');
      await desk.ok('strong', 'release', 'long.txt', 'body');
      assert.equal((await desk.ok('commit')).level, 'local');
      await lap.ok('pull');
      lap.write('long.txt', again ?? '');
      await lap.ok('commit');
      await lap.ok('sync');
      assert.equal(desk.read('long.txt'), again);
      lap.write('long.txt', 'short\n');
      await lap.ok('commit');
      await lap.ok('sync');
      assert.equal(desk.read('long.txt'), 'short\n');
      assert.equal(await desk.text('conflicts'), 'no conflicts\n');
      assert.equal((await lap.ok('fsck')).viewHash, (await desk.ok('fsck')).viewHash);
    });
  }

  it('what wn.yaml declares strong is decided by the group, asked for or not', async () => {
    const fields = '{assignee: {type: register, strong: true}, status: {type: register}}';
    desk.write('wn.yaml', `types:\n  task:\n    match: "tasks/**/*.md"\n    fields: ${fields}\n`);
    await desk.ok('commit');
    assert.equal((await desk.ok('set', 'tasks/1.md', 'assignee=ann')).level, 'strong');
    assert.equal((await desk.ok('set', 'tasks/1.md', 'status=doing')).level, 'local');
    desk.write('tasks/2.md', TASK.replace('todo', 'todo\nassignee: bo'));
    const { exit, result } = await desk.run('commit');
    assert.equal(exit, 3);
    assert.match(result.refused[0].why, /wants assignee strong/);
    assert.equal((await desk.ok('commit', '--strong')).level, 'strong');
  });

  it('strong commits stand in the log among the others, with message and what they wrote', async () => {
    await lap.ok('set', 'notes.md', 'by=lap'); // its first commit says its name
    await lap.ok('sync');
    const done = ['set', 'tasks/1.md', 'status=done', '--strong', '-m', 'finished\nat last'];
    const { index, commit } = await desk.ok(...done);
    await lap.ok('claim', 'tasks/2.md');
    await lap.ok('set', 'tasks/2.md', 'status=doing', '--strong');
    await desk.ok('set', 'notes.md', 'topic=x', '-m', 'after that');
    await lap.ok('sync');
    const { items, total, next } = await desk.ok('log');
    assert.deepEqual([total, next], [items.length, null]);
    const [last, theirs, ours] = items;
    assert.deepEqual([last.msg, last.level], ['after that', 'local']);
    assert.deepEqual([theirs.deviceName, theirs.msg, theirs.ops], ['lap', null, 1]);
    assert.deepEqual(
      [ours.commit, ours.index, ours.level, ours.msg],
      [commit, index, 'strong', 'finished\nat last'],
    );
    assert.deepEqual([ours.wrote[0].path, ours.wrote[0].value], ['tasks/1.md', 'done']);
    assert.equal(items.filter(({ msg }: { msg: string }) => /^finished/.test(msg)).length, 1);
    const text = await desk.text('log', '--limit', '3');
    assert.match(text, / lap +tasks\/2\.md status = "doing" \(strong \d+\)\n/);
    assert.match(text, / desk +finished \(strong \d+\)\n/);
    const of = async (...words: string[]): Promise<unknown[]> =>
      (await desk.ok('log', ...words)).items.map((item: { index?: number }) => item.index);
    assert.deepEqual((await of('tasks/1.md')).slice(0, 1), [index]);
    assert.deepEqual((await of('--author', 'lap')).slice(0, 1), [theirs.index]);
    assert.deepEqual(await of('--since', ours.hlc), [undefined, theirs.index]);
    const paged = await desk.ok('log', '--limit', '2');
    const rest = await desk.ok('log', '--limit', '1', '--after', paged.next);
    assert.deepEqual(rest.items, [ours]);
    const shown = await desk.ok('show', commit.slice(0, 12));
    assert.deepEqual([shown.index, shown.ops.length, shown.msg], [index, 1, ours.msg]);
  });

  it('a receipt proves it where there is no repository; an altered one is refused', async () => {
    const { receipt, index } = await desk.ok('set', 'tasks/1.md', 'status=won', '--strong');
    const elsewhere = new Machine(desk.root, 'elsewhere');
    const proof = join(desk.root, 'proof');
    writeFileSync(proof, receipt as string);
    const verified = await elsewhere.ok('verify', proof);
    assert.deepEqual([verified.valid, verified.index], [true, index]);
    assert.equal(verified.effects[0].value, 'won');
    const other = (await desk.ok('id')).device as string;
    assert.deepEqual(verified.signers, [other]);
    const foreign = await elsewhere.run('verify', proof, '--workspace', '0'.repeat(52));
    assert.deepEqual([foreign.exit, foreign.result.valid], [1, false]);
    writeFileSync(proof, (receipt as string).slice(0, -30));
    await refused(1, 'invalid', elsewhere.run('verify', proof));
  });

  it('a receipt proves that it is the latest to whoever made up the nonce', async () => {
    const { index } = await lap.ok('set', 'tasks/1.md', 'status=won', '--strong');
    const proof = join(desk.root, 'proof');
    const ask = ['show', 'tasks/1.md', '--strong', '--receipt', '--nonce', 'by phone'];
    writeFileSync(proof, (await lap.ok(...ask)).receipt);
    const elsewhere = new Machine(desk.root, 'elsewhere');
    const { latest, ...verified } = await elsewhere.ok('verify', proof, '--nonce', 'by phone');
    assert.deepEqual([verified.index, latest.signers], [index, [(await desk.ok('id')).device]]);
    const other = await elsewhere.run('verify', proof, '--nonce', 'another');
    assert.deepEqual([other.exit, other.result.valid], [1, false]);
    writeFileSync(proof, (await lap.ok('show', 'tasks/1.md', '--receipt')).receipt);
    assert.equal((await elsewhere.ok('verify', proof)).latest, null);
    await refused(1, 'failed', elsewhere.run('verify', proof, '--nonce', 'by phone'));
  });

  it('a clock that was wrong once blocks no strong commits once it is right', async () => {
    const hour = 3_600_000;
    await sharedClock(desk).whileAhead(3 * hour, () => lap.ok('set', 'notes.md', 'by=lap'));
    await lap.ok('set', 'tasks/1.md', 'status=doing', '--strong', '-m', 'in time');
    await sharedClock(desk).whileAhead(26 * hour, () =>
      desk.ok('set', 'tasks/2.md', 'status=doing', '--strong'),
    );
    await desk.ok('set', 'tasks/2.md', 'status=done', '--strong');
    const behind = lap.run('set', 'tasks/2.md', 'status=late', '--strong');
    await refused(1, 'clock', behind);
    assert.match((await behind).failure?.hint ?? '', /run the same command again/);
    await lap.ok('set', 'tasks/2.md', 'status=late', '--strong');
    assert.match(desk.read('tasks/2.md'), /^status: late$/m);
    const { token } = await lap.ok('claim', 'tasks/1.md');
    await lap.ok('release', '--token', String(token));
    // Its own log has a commit beside the strong write, with that time.
    await desk.ok('set', 'notes.md', 'by=desk');
    await lap.ok('sync');
    assert.match(lap.read('notes.md'), /^by: desk$/m);
  });

  it('without the group exit 13; what is ordinary goes on, and later it works', async () => {
    renameSync(desk.folder, `${desk.folder}-away`);
    await refused(13, 'no_quorum', lap.run('claim', 'tasks/1.md', '--timeout', '1s'));
    await refused(13, 'no_quorum', lap.run('set', 'tasks/1.md', 'status=x', '--strong'));
    await lap.ok('set', 'tasks/1.md', 'status=doing');
    renameSync(`${desk.folder}-away`, desk.folder);
    assert.equal((await lap.ok('claim', 'tasks/1.md')).path, 'tasks/1.md');
    assert.equal((await lap.ok('commit', '--resume')).commit, null);
  });

  it('what is restored strongly without the group stands in the files, to be committed later', async () => {
    const { commit } = await lap.ok('set', 'notes.md', 's=one', '--strong');
    await lap.ok('set', 'notes.md', 's=two', '--strong');
    renameSync(desk.folder, `${desk.folder}-away`);
    const answer = lap.run('restore', 'notes.md', '--at', commit, '--strong', '--timeout', '1s');
    await refused(13, 'no_quorum', answer);
    assert.match((await answer).failure?.hint ?? '', /as they were then.* wn commit --strong/);
    assert.match(lap.read('notes.md'), /^s: one$/m);
    renameSync(`${desk.folder}-away`, desk.folder);
    assert.equal((await lap.ok('commit', '--strong')).level, 'strong');
    assert.equal((await lap.ok('show', 'notes.md')).fields.s, 'one');
  });

  it('a claim that was resumed ends by when it was first asked for', async () => {
    const beforeMs = Date.now();
    await unheard(desk, 'claim', 'tasks/1.md', '--for', '1m');
    const askedMs = Date.now();
    await sharedClock(desk).whileAhead(30_000, async () => {
      const untilMs = Date.parse((await desk.ok('commit', '--resume')).until);
      assert.ok(untilMs >= beforeMs + 60_000 && untilMs <= askedMs + 60_000, `${untilMs}`);
    });
  });

  it('a strong commit that was resumed tells what it overruled unread, too', async () => {
    await lap.ok('set', 'tasks/1.md', 'status=theirs');
    await unheard(desk, 'set', 'tasks/1.md', 'status=ours', '--strong');
    await desk.ok('commit', '--resume');
    await lap.ok('sync');
    const [{ path, field }] = (await desk.ok('conflicts')).items;
    assert.deepEqual([path, field], ['tasks/1.md', 'status']);
  });

  it('a sync before the resume hides no overruled write, and brings back no old value', async () => {
    await desk.ok('set', 'tasks/1.md', 'status=unseen');
    lap.write('tasks/1.md', TASK.replace('todo', 'doing'));
    await unheard(lap, 'commit', '--strong');
    await desk.ok('set', 'tasks/1.md', 'by=desk', '--strong');
    await lap.ok('sync');
    const [{ path, field }] = (await lap.ok('conflicts')).items;
    assert.deepEqual([path, field], ['tasks/1.md', 'status']);
    await desk.ok('set', 'tasks/1.md', 'status=done', '--strong');
    await lap.ok('sync');
    await lap.ok('commit', '--resume');
    assert.match(lap.read('tasks/1.md'), /^status: done$/m);
    assert.deepEqual((await lap.ok('status')).changes, []);
  });

  it('who lacks the right is refused', async () => {
    const agent = new Machine(desk.root, 'agent');
    await agent.ok(
      'clone',
      desk.folder,
      agent.folder,
      '--as',
      'agent',
      '--act',
      'write,strong',
      '--path',
      join(desk.folder, 'tasks'),
    );
    assert.equal((await agent.ok('claim', 'tasks/1.md')).ownerName, 'agent');
    await refused(12, 'denied', agent.run('claim', 'notes.md'));
    const reader = new Machine(desk.root, 'reader');
    await reader.ok('clone', desk.folder, reader.folder, '--as', 'reader', '--act', 'write');
    await refused(12, 'denied', reader.run('claim', 'tasks/2.md'));
  });
});
