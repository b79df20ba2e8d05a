/** `wn difftool` and the editor, with real Git's settings and shell lines as programs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { editMessage } from '../../../src/cli/commitMessage.js';
import { workspaceOfOne, type Machine } from '../../commands/machine.js';

const ODD = 'a $(touch x).txt';
/** Leaves the variables unquoted, as many users do. */
const SHOW = 'echo "$MERGED: $(cat $LOCAL) > $(cat $REMOTE)" >> "$SEEN"';

describe('Git’s settings for programs', () => {
  let desk: Machine;
  let dispose = (): void => undefined;
  const outside = (name: string): string => join(desk.root, name);
  const setGit = (key: string, value: string, file = outside('gitconfig')) =>
    execFileSync('git', ['config', '--file', file, key, value]);

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({
      'a.md': 'one\r\n',
      'docs/gone.md': 'gone\n',
      [ODD]: 'odd\n',
    }));
    Object.assign(desk.env, {
      PATH: process.env['PATH'],
      GIT_CONFIG_GLOBAL: outside('gitconfig'),
      GIT_CONFIG_NOSYSTEM: '1',
      SEEN: outside('seen'),
    });
  });
  afterEach(() => dispose());

  async function seenBy(...argv: string[]): Promise<string[]> {
    fs.writeFileSync(outside('seen'), '');
    await desk.ok('difftool', ...argv);
    return fs.readFileSync(outside('seen'), 'utf8').split('\n').slice(0, -1);
  }

  const message = (env = {}) =>
    editMessage(desk.context({ env: { ...desk.env, TERM: 'xterm', ...env } }), desk.folder, []);

  it('give the diff tool each changed file, and keep what is saved there', async () => {
    assert.match((await desk.run('difftool')).failure!.hint!, /diff\.tool NAME.*wn diff$/);
    setGit('merge.tool', 'show');
    setGit('mergetool.show.cmd', `${SHOW}; false`);
    assert.deepEqual(await seenBy(), []);
    desk.write('a.md', 'two\r\n');
    desk.write(ODD, 'even\n');
    desk.write('docs/new.md', 'something else\n');
    desk.remove('docs/gone.md');
    const all = [
      'a___touch_x_.txt: odd > even',
      'a.md: one\r > two\r',
      'docs/gone.md: gone > ',
      'docs/new.md:  > something else',
    ];
    assert.deepEqual(await seenBy('-y'), all);
    assert.equal((await desk.run('difftool', '--trust-exit-code')).exit, 1);
    await desk.ok('commit');
    assert.deepEqual(await seenBy('HEAD~1', 'HEAD', '--', '*.md'), all.slice(1));

    setGit('diff.tool', 'edit');
    setGit('difftool.edit.cmd', 'echo saved >> $REMOTE; echo lost >> $LOCAL');
    await desk.ok('difftool', 'HEAD~1');
    assert.deepEqual([desk.read('a.md'), desk.read(ODD)], ['two\r\nsaved\n', 'even\nsaved\n']);
    assert.deepEqual(desk.files(), [ODD, 'a.md', 'docs/new.md']);
  });

  it('give way to --tool, --gui and --extcmd, also for two folders', async () => {
    desk.write('a.md', 'two\n');
    for (const name of ['usual', 'gui', 'named'])
      setGit(`difftool.${name}.cmd`, `echo ${name} >> "$SEEN"`);
    setGit('diff.tool', 'usual');
    setGit('merge.guitool', 'gui');
    const seen = [await seenBy(), await seenBy('-g'), await seenBy('--tool=named')];
    assert.deepEqual(seen.flat(), ['usual', 'gui', 'named']);
    desk.remove('docs/gone.md');
    const listing = await seenBy('-d', '-x', 'diff -rqN >> "$SEEN"');
    assert.deepEqual(
      listing.map((line) => /right\/(\S+)/.exec(line)?.[1]),
      ['a.md', 'docs/gone.md'],
    );
    assert.equal((await desk.run('difftool', '-t', 'unknown')).failure?.code, 'usage');
  });

  it('choose the editor in the order of git var', async () => {
    const editor = (name: string): string => `echo ${name} >`;
    const env: Record<string, string> = {};
    for (const name of ['EDITOR', 'VISUAL', 'core.editor', 'GIT_EDITOR']) {
      if (name === 'core.editor') setGit(name, editor(name));
      else env[name] = editor(name);
      for (const TERM of ['xterm', 'dumb']) {
        const options = { env: { ...desk.env, ...env, TERM }, cwd: desk.folder };
        const ofGit = String(execFileSync('git', ['var', 'GIT_EDITOR'], options)).trim();
        assert.equal(editor((await message({ ...env, TERM }))!), ofGit);
      }
    }
  });

  it('never come from a file that syncs', async () => {
    const synced = join(desk.folder, 'config');
    const touch = `touch ${outside('ran')} #`;
    for (const key of ['core.editor', 'difftool.t.cmd']) setGit(key, touch, synced);
    // With these, Git would take the folder for a repository.
    for (const path of ['HEAD', 'objects/x', 'refs/x']) desk.write(path, 'ref: refs/heads/main\n');
    const refusal = async () => (await desk.run('difftool', '-t', 't')).failure?.code;
    assert.deepEqual([await message({ EDITOR: 'echo own >' }), await refusal()], ['own', 'usage']);

    setGit('include.path', synced);
    assert.deepEqual([await message({ EDITOR: 'echo own >' }), await refusal()], ['own', 'denied']);
    fs.rmSync(outside('gitconfig'));
    fs.symlinkSync(synced, outside('gitconfig'));
    assert.deepEqual([await message({ EDITOR: 'echo own >' }), await refusal()], ['own', 'denied']);
    assert.ok(!fs.existsSync(outside('ran')));
  });
});
