import assert from 'node:assert/strict';
import { readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { workspaceOfOne, workspaceOfTwo } from './machine.js';
import { needs } from '../support/needs.js';

describe('a folder that is renamed on disk', () => {
  it('is one operation, and leaves alone what somebody moves out of it meanwhile', async () => {
    const files = { 'old/a.md': 'a\n', 'old/b.md': 'b\n', 'old/c/d.md': 'd\n' };
    const { desk, lap, dispose } = await workspaceOfTwo(files);
    try {
      renameSync(join(lap.folder, 'old/a.md'), join(lap.folder, 'a.md'));
      await lap.ok('commit');
      renameSync(join(desk.folder, 'old'), join(desk.folder, 'new'));
      assert.equal((await desk.ok('commit')).ops, 1);
      await lap.ok('sync');
      for (const machine of [desk, lap]) {
        const read = ['a.md', 'new/b.md', 'new/c/d.md'].map((path) => machine.read(path));
        assert.deepEqual(read, ['a\n', 'b\n', 'd\n']);
        assert.equal(machine.has('old') || machine.has('new/a.md'), false);
      }
    } finally {
      dispose();
    }
  });
});

describe('wn mv', function () {
  it('moves nothing into a folder that is gone from the disk, but not committed so', async () => {
    for (const takeAway of [
      (folder: string): void => renameSync(join(folder, 't'), join(folder, 'thing')),
      (folder: string): void => rmSync(join(folder, 't'), { recursive: true }),
    ]) {
      const { desk, dispose } = await workspaceOfOne({ 't/a.md': 'a\n', 'x.md': 'x\n' });
      try {
        takeAway(desk.folder);
        const { failure } = await desk.run('mv', 'x.md', 't');
        assert.deepEqual([failure?.code, desk.read('x.md')], ['exists', 'x\n']);
        await desk.ok('commit');
        await desk.ok('mv', 'x.md', 't');
        assert.equal(desk.read('t'), 'x\n');
      } finally {
        dispose();
      }
    }
  });

  it('and wn rm keep what is ignored, and leave no folder that a commit makes again', async () => {
    const files = { '.wnignore': 'cache\n', 'site/a.md': 'a\n', 'gone/b/c.md': 'c\n' };
    const { desk, lap, dispose } = await workspaceOfTwo(files);
    try {
      for (const path of ['site/cache', 'gone/b/cache']) desk.write(path, 'mine');
      await desk.ok('mv', 'site', 'web');
      await desk.ok('rm', 'gone');
      assert.equal((await desk.ok('status')).clean, true);
      desk.write('d.md', 'd\n');
      await desk.ok('commit');
      await lap.ok('sync');
      assert.deepEqual(readdirSync(lap.folder).sort(), ['.wn', '.wnignore', 'd.md', 'web']);
      assert.deepEqual([desk.read('web/cache'), desk.read('gone/b/cache')], ['mine', 'mine']);
      desk.write('site/new.md', 'new\n');
      await desk.ok('commit');
      assert.equal((await desk.ok('status')).clean, true);
      await lap.ok('sync');
      assert.equal(lap.read('site/new.md'), 'new\n');
    } finally {
      dispose();
    }
  });

  it('refuses to take a link where it would lead out of the workspace', async function () {
    needs(this, 'symlinks');
    const { desk, dispose } = await workspaceOfOne({ 'p/q/a.md': 'a\n', 'notes.md': 'n\n' });
    try {
      symlinkSync('../../notes.md', join(desk.folder, 'p/q/link'));
      await desk.ok('commit');
      for (const argv of [
        ['p/q', 'q'],
        ['p/q/link', 'link'],
      ]) {
        const { failure } = await desk.run('mv', ...argv);
        assert.deepEqual([failure?.code, desk.read('p/q/link')], ['invalid', 'n\n']);
        assert.match(failure?.message ?? '', /^p\/q\/link is a link/);
      }
      assert.equal((await desk.ok('status')).clean, true);
      await desk.ok('mv', 'p', 'r');
      assert.equal(desk.read('r/q/link'), 'n\n');
    } finally {
      dispose();
    }
  });
});
