/** Files that the user's global Git ignore file names, in a folder that is no Git checkout. */
import assert from 'node:assert/strict';
import { execSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';
import { workspaceOfOne, type Machine } from './machine.js';

describe('the global Git ignore file', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'One.\n' }));
    Object.assign(desk.env, { HOME: desk.root, GIT_CONFIG_NOSYSTEM: '1' });
    desk.write('../.config/git/ignore', '*.local.md\r\nprivate/\r\n');
  });
  afterEach(() => dispose());

  for (const command of ['commit -q', 'schedule run --commit --quiet']) {
    it(`is named by wn ${command} when it takes such a file, and not again`, async () => {
      for (const path of ['b.md', 'diary.local.md', 'x/private/y/c.md']) desk.write(path, path);
      const { notices } = await desk.run(...command.split(' '));
      assert.match(notices, /takes diary\.local\.md, x\/private\/y\/c\.md, although your global/);
      desk.write('diary.local.md', 'more');
      assert.doesNotMatch((await desk.run(...command.split(' '))).notices, /global/);
    });
  }

  it('gives way to a rule of the workspace', async () => {
    desk.write('.wnignore', '!shared.local.md\n');
    desk.write('shared.local.md', 'x');
    assert.equal((await desk.run('commit')).notices, '');
  });

  it('is found by core.excludesFile', async function () {
    if (spawnSync('git', ['--version']).status !== 0) skip(this, 'git is missing');
    desk.env['PATH'] = process.env['PATH'] ?? '';
    desk.write('../.gitconfig', '[core]\nexcludesFile = ~/mine\n');
    desk.write('../mine', '*.draft\n');
    desk.write('a.draft', 'x');
    assert.match((await desk.run('commit')).notices, /takes a\.draft, although/);
  });

  it('keeps its files out after the command that wn init prints', async function () {
    needs(this, 'a POSIX shell');
    desk.write('../new/diary.local.md', 'x');
    desk.write('../new/.wnignore', 'no-last-newline');
    const { notices } = await desk.run('init', '../new');
    execSync(/on this device: (.*)/.exec(notices)?.[1] ?? assert.fail(notices));
    assert.equal((await desk.run('-C', '../new', 'commit')).notices, '');
    assert.doesNotMatch(await desk.text('-C', '../new', 'list'), /diary/);
    assert.ok(fs.existsSync(join(desk.root, 'new/diary.local.md')));
  });
});
