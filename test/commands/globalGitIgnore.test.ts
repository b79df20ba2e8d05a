/** Files that the user's global Git ignore file names, in a folder that is no Git checkout. */
import assert from 'node:assert/strict';
import { execSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';
import { workspaceOfOne, type Json, type Machine } from './machine.js';

const pathsOf = ({ refused }: Json): string[] => refused.map(({ path }: Json) => path).sort();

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
    it(`keeps wn ${command} from taking such a file, says so once, and fails nothing`, async () => {
      for (const path of ['b.md', 'diary.local.md', 'x/private/y/c.md']) desk.write(path, path);
      const { exit, result } = await desk.run(...command.split(' '));
      assert.deepEqual(pathsOf({ refused: result.keptOut }), ['diary.local.md', 'x/private']);
      const held = ['diary.local.md', 'x/private'];
      assert.deepEqual([exit, pathsOf(result), pathsOf(await desk.ok('status'))], [0, held, held]);
      const again = await desk.run(...command.split(' '));
      assert.deepEqual([again.exit, again.text, again.result?.keptOut], [0, '', undefined]);
      const status = await desk.ok('status', '--check');
      assert.deepEqual([status.leftOut, status.findings], [undefined, []]);
      assert.doesNotMatch(await desk.text('show', '--stat'), /diary|private/);
      await desk.ok('commit', ...held);
      assert.match(await desk.text('show', '--stat'), /diary[^]*c\.md/);
      desk.write('diary.local.md', 'more');
      await desk.ok(...command.split(' '));
    });
  }

  it('gives way to a rule of the workspace', async () => {
    desk.write('.wnignore', '!shared.local.md\n');
    desk.write('shared.local.md', 'x');
    assert.deepEqual(pathsOf(await desk.ok('commit')), []);
  });

  it('is found by core.excludesFile', async function () {
    if (spawnSync('git', ['--version']).status !== 0) skip(this, 'git is missing');
    desk.env['PATH'] = process.env['PATH'] ?? '';
    desk.write('../.gitconfig', '[core]\nexcludesFile = ~/mine\n');
    desk.write('../mine', '*.draft\n');
    desk.write('a.draft', 'x');
    assert.deepEqual(pathsOf((await desk.run('commit')).result), ['a.draft']);
  });

  it('keeps its files out after the command that the commit prints', async function () {
    needs(this, 'a POSIX shell');
    desk.write('../new/diary.local.md', 'x');
    desk.write('../new/.wnignore', 'no-last-newline');
    assert.match(await desk.text('init', '../new'), /refused: diary/);
    const { text } = await desk.run('-C', '../new', 'commit');
    execSync(/on this device: (.*)/.exec(text)?.[1] ?? assert.fail(text));
    await desk.ok('-C', '../new', 'commit');
    assert.doesNotMatch(await desk.text('-C', '../new', 'list'), /diary/);
    assert.ok(fs.existsSync(join(desk.root, 'new/diary.local.md')));
  });
});
