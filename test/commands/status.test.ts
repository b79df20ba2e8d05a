import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { prepareCommand } from '../../src/cli/run.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { ITEMS_PER_STEP } from '../../src/core/progress.js';
import { type Machine, workspaceOfOne, workspaceOfTwo } from './machine.js';

/** Runs `wn status`, and counts the worknodes that it looks up in the view. */
async function countedStatus(machine: Machine) {
  const context = machine.context();
  const { view } = (await openCurrentRepository(context)).replica;
  const [entryOf, nodes] = [view.entryOf.bind(view), new Set<string>()];
  view.entryOf = (node) => (nodes.add(node), entryOf(node));
  const { result } = await (await prepareCommand(['status'], context)).command.run();
  await closeRepositorySession(context);
  return { compared: nodes.size, waiting: (result as { waiting: string[] }).waiting };
}

describe('wn status', () => {
  it('has one line for a folder that came, went or moved as a whole', async () => {
    const files = { 'old/a.md': 'a\n', 'old/b/c.md': 'c\n', 'gone/d.md': 'd\n' };
    const { desk, dispose } = await workspaceOfOne(files);
    try {
      renameSync(join(desk.folder, 'old'), join(desk.folder, 'new'));
      desk.remove('gone');
      desk.write('new/e.md', 'e\n');
      desk.write('more/f.md', 'f\n');
      assert.equal((await desk.ok('status')).changes.length, 9);
      assert.deepEqual((await desk.text('status')).trimEnd().split('\n').sort(), [
        'A more  with 1 in it',
        'A new/e.md',
        'D gone  with 1 in it',
        'R old → new  with 3 in it',
      ]);
    } finally {
      dispose();
    }
  });

  it('compares all files only once after a rebuild of the index, and still finds those that wait', async () => {
    const notes = Array.from({ length: ITEMS_PER_STEP }, (_, at) => [`notes/${at}.md`, `${at}\n`]);
    const { desk, lap, dispose } = await workspaceOfTwo(Object.fromEntries(notes));
    try {
      lap.write('.wnignore', 'site\n');
      lap.write('site', 'In the way.\n');
      desk.write('site/a.md', 'A.\n');
      await desk.ok('commit');
      await lap.run('pull');
      const { waiting } = await countedStatus(lap);
      assert.ok(waiting.includes('site/a.md'));

      lap.remove('.wn/index');
      const [first, second] = [await countedStatus(lap), await countedStatus(lap)];
      assert.ok(first.compared > ITEMS_PER_STEP, `${first.compared} at first`);
      assert.ok(second.compared < 10, `${second.compared} the second time`);
      assert.deepEqual([first.waiting, second.waiting], [waiting, waiting]);

      desk.write('notes/1.md', 'Changed.\n');
      await desk.ok('commit');
      assert.equal((await lap.interruptedAt('comparing', 'pull')).exit, 130);
      assert.deepEqual((await countedStatus(lap)).waiting, ['notes/1.md', ...waiting]);
    } finally {
      dispose();
    }
  });
});
