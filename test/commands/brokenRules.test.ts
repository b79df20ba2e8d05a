/** Rules that an older program has sent, and that can't be read. */
import assert from 'node:assert/strict';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { diffToTextRuns } from '../../src/crdt/diff/diff.js';
import { textHeadsOf } from '../../src/tree/text/renderFile.js';
import { textOps } from '../../src/tree/text/textOps.js';
import { workspaceOfTwo, type Machine } from './machine.js';

const RULES = `types:
  task:
    match: "*.md"
    fields: { owner: { strong: true }, status: { values: [todo, doing] } }
`;
const TASK = '---\nstatus: todo\n---\nThe task.\n';

/** Commits a new text of a file without any check, as 0.4.0 did. */
async function commitUnchecked(machine: Machine, path: string, text: string): Promise<void> {
  const context = machine.context();
  const { replica, work } = await openCurrentRepository(context);
  await replica.transact(async () => {
    const draft = await replica.author.draft(null);
    const { node } = replica.view.entry(path)!;
    const runs = diffToTextRuns(replica.view.text(node), text);
    for (const op of textOps(replica, node, textHeadsOf(replica, node), runs)) draft.add(op);
    replica.author.commit(draft);
    await replica.flush(await work.signer());
  });
  await work.updateFiles();
  await closeRepositorySession(context);
}

describe('rules that an older program has broken', () => {
  let [desk, lap, dispose] = [] as unknown as [Machine, Machine, () => void];
  beforeEach(async () => {
    const files = { 'wn.yaml': 'types: {}\n', 'task.md': TASK, 'src/.gitignore': '*.o\n' };
    ({ desk, lap, dispose } = await workspaceOfTwo(files));
  });
  afterEach(() => dispose());

  it('leave the last valid wn.yaml in force on each device, until one repairs it', async () => {
    desk.write('wn.yaml', RULES);
    await desk.ok('commit');
    await commitUnchecked(desk, 'wn.yaml', `${RULES}\tsize: 1\n`);
    await commitUnchecked(desk, 'wn.yaml', 'types: [\n');
    await lap.ok('sync');
    await lap.ok('reindex');
    for (const machine of [desk, lap]) {
      assert.equal((await machine.ok('status')).invalid[0].code, 'invalid-schema');
      assert.match((await machine.run('set', 'task.md', 'status=x')).failure!.hint!, /todo, doing/);
      await machine.ok('set', 'task.md', 'status=doing');
      machine.write('task.md', TASK.replace('todo', 'doing\nowner: me'));
      assert.match((await machine.partly('commit')).refused[0].why, /wants owner strong/);
    }
    lap.write('wn.yaml', 'types: {}\n');
    await lap.ok('commit', 'wn.yaml');
    assert.equal((await lap.run('undo')).failure?.code, 'invalid');
    await lap.ok('commit');
    assert.equal((await lap.ok('show', 'task.md')).fields.owner, 'me');
  });

  it('make new files wait below an ignore file that is past a limit', async () => {
    await commitUnchecked(desk, 'src/.gitignore', '*.o\nkeys/**/a/**/b/**/c\n');
    await lap.ok('sync');
    for (const path of ['src/keys/a/b/c', 'src/main.c', 'top.txt']) lap.write(path, 'new\n');
    const { refused } = await lap.partly('commit');
    assert.deepEqual(refused.map(({ path }: { path: string }) => path).sort(), [
      'src/keys',
      'src/main.c',
    ]);
    lap.write('src/.gitignore', '*.o\nkeys/\n');
    await lap.ok('sync', '-m', 'repair');
    assert.deepEqual(desk.files(), [
      'src/.gitignore',
      'src/main.c',
      'task.md',
      'top.txt',
      'wn.yaml',
    ]);
  });
});
