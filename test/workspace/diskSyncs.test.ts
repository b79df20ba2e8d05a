/** Commands that write outside of the repository's storage have synced those files when they end. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { Readable } from 'node:stream';
import { writeStreamAtomically } from '../../src/app/copies/bundles.js';
import { AnchorFolder } from '../../src/app/servers/anchorFolder.js';
import { migrateOutOfWorktree } from '../../src/app/workspace/location.js';
import { moveDataBesideFiles } from '../../src/app/workspace/sandbox.js';
import { Machine } from '../commands/machine.js';
import { inFolderWithPowerCuts } from '../support/powerCut.js';

describe('a power cut after a command', () => {
  const { at, put, lossesAfter, losesNothing } = inFolderWithPowerCuts();

  it('loses no bundle or backup', () =>
    losesNothing(() => writeStreamAtomically(at('backup'), Readable.from([Buffer.from('new')]))));

  it('loses neither step of a workspace’s removal from an anchor', async () => {
    const [folder, workspace] = [new AnchorFolder(at('')), 'ab'.repeat(32)];
    await losesNothing(() => folder.beginRemoval(workspace));
    await losesNothing(() => folder.finishRemoval(workspace));
  });

  describe('in a Git checkout', () => {
    /** Caches and hints. A later command works without them. */
    const REBUILT = /[/ ](index[^/]*|lock|\.gitignore|config-spare|rebuilding|written)([/,]|$)/;
    const lastingLosses = async (work: () => unknown) =>
      (await lossesAfter(work)).filter((loss) => !REBUILT.test(loss));

    beforeEach(() => put('desk/.git/HEAD', 'ref: refs/heads/main\n'));

    it('loses no new workspace, commit or move of its data', async () => {
      const desk = new Machine(at(''), 'desk');
      assert.deepEqual(await lastingLosses(() => desk.ok('init', 'tasks')), []);
      desk.write('tasks/note.md', 'text\n');
      assert.deepEqual(await lastingLosses(() => desk.ok('commit', '-m', 'first')), []);
      const location = { root: at('desk/tasks'), data: at('desk/.git/wn') };
      assert.deepEqual(await lastingLosses(() => moveDataBesideFiles(location)), []);
    });

    it('loses no move of the data out of a worktree', async () => {
      const git = 'desk/.git/worktrees/side';
      put(`${git}/HEAD`, 'ref: refs/heads/side\n');
      put(`${git}/commondir`, '../..\n');
      put(`${git}/wn/format`);
      put('side/.git', `gitdir: ${at(git)}\n`);
      const location = { root: at('side'), data: at(`${git}/wn`) };
      assert.deepEqual(await lastingLosses(() => migrateOutOfWorktree(location)), []);
      assert.ok(fs.existsSync(at('desk/.git/wn-worktrees/side/format')));
    });
  });
});
