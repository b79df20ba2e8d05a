/** Each guard holds only its own paths, and has its own answer. */
import assert from 'node:assert/strict';
import { renameSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { workspaceOfTwo, type Machine } from '../commands/machine.js';

const FILE = 'WN-CONFLICTS.md';
const TASK = '---\nstatus: todo\n---\nFix the lamp.\n';

describe('guards and their answers', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'task.md': TASK, 'a.log': 'Monday\n' }));
  });
  afterEach(() => dispose());

  const run = () => lap.run('schedule', 'run', '--commit');
  function answer(label: string): ReturnType<typeof run> {
    assert.ok(lap.read(FILE).includes(`[ ] ${label}`), lap.read(FILE));
    lap.write(FILE, lap.read(FILE).replace(`[ ] ${label}`, `[x] ${label}`));
    return run();
  }
  function fill(folder: string, count: number, word = 'Note'): void {
    for (let n = 0; n < count; n++) lap.write(`${folder}/${n}.md`, `${word} ${n} of ${folder}.\n`);
  }
  async function loseFolder(): Promise<void> {
    fill('old', 12);
    await run();
    lap.remove('old');
    assert.equal((await run()).failure?.code, 'mass_change');
  }

  it('holds a mass change while other work goes on, however much', async () => {
    await loseFolder();
    fill('new', 20);
    lap.remove('a.log');
    lap.write('.env', 'A=1\n');
    await run();
    await run();
    const arrived = () =>
      ['old/0.md', 'new/0.md', 'a.log', '.env'].filter((path) => desk.has(path));
    assert.deepEqual(arrived(), ['old/0.md', 'new/0.md']);
    await answer('I meant it');
    assert.deepEqual(arrived(), ['new/0.md']);
    await answer('Leave it on this device');
    assert.deepEqual([lap.has(FILE), lap.has('.env'), desk.has('.env')], [false, true, false]);
  });

  it('sends no held file with the answer about another one', async () => {
    desk.write('a.log', 'Monday\nTuesday\n');
    await desk.ok('commit');
    await run();
    lap.write('a.log', 'Monday\n');
    utimesSync(join(lap.folder, 'a.log'), new Date(2020, 0), new Date(2020, 0));
    lap.write('node_modules/x/i.js', '1\n');
    await run();
    assert.equal((await answer('Leave it on this device')).exit, 3);
    assert.equal(desk.read('a.log'), 'Monday\nTuesday\n');
  });

  for (const [what, typed, path] of [
    ['that was renamed', 'd: 5', 'b.yaml'],
    ['with a secret', `d: ghp_${'7Rk2mQ9xLw4TzB8nVc3YhJ6sDf1GpA5eUo0K'}`, 'a.yaml'],
  ] as const) {
    it(`asks about a stale save ${what}`, async () => {
      const opened = 'host: example.org\nuser: the-admin\nfolder: /var/lib/shop\nd: 4\n';
      for (const text of [opened, `first: 0\n${opened}`]) {
        desk.write('a.yaml', text);
        await desk.ok('commit');
        await run();
      }
      const saved = opened.replace('d: 4', typed);
      lap.write('a.yaml', saved);
      assert.match((await run()).text, /a\.yaml: lacks changes/);
      renameSync(join(lap.folder, 'a.yaml'), join(lap.folder, path));
      await answer('Keep my save');
      if (path === 'a.yaml') await answer('Share this secret');
      assert.deepEqual([desk.read(path), lap.has(FILE)], [saved, false]);
    });
  }

  it('tells a later edit from hundreds that are held', async () => {
    fill('all', 201);
    await run();
    fill('all', 201, 'Garbage');
    await run();
    lap.write('a.log', 'Tuesday\n');
    await run();
    assert.deepEqual(
      [desk.read('a.log'), desk.read('all/0.md')],
      ['Tuesday\n', 'Note 0 of all.\n'],
    );
  });

  it('takes no answer for more than it had asked about', async () => {
    fill('more', 9);
    await loseFolder();
    lap.remove('more');
    await answer('I meant it');
    assert.match(lap.read(FILE), /the files have changed since wn asked/);
    assert.ok(desk.has('more/0.md') && desk.has('old/0.md'));
    lap.write('a.log', 'Tuesday\n');
    await answer('Bring the files back');
    assert.deepEqual(
      [lap.has('more/8.md'), lap.has('old/0.md'), lap.has(FILE)],
      [true, true, false],
    );
    assert.equal(desk.read('a.log'), 'Tuesday\n');
  });

  it('brings back emptied files, and those of a folder that has moved', async () => {
    fill('old', 23);
    fill('more', 20);
    await run();
    lap.remove('more');
    renameSync(join(lap.folder, 'old'), join(lap.folder, 'moved'));
    for (let n = 0; n < 11; n++) lap.remove(`moved/${n}.md`);
    lap.write('task.md', '');
    await run();
    await answer('Bring the files back');
    for (const device of [lap, desk])
      assert.deepEqual(
        [device.read('moved/0.md'), device.read('task.md')],
        ['Note 0 of old.\n', TASK],
      );
  });

  it('lets in one file at a time, and names the secrets that --force lets in', async () => {
    await lap.ok('config', 'commit.newFileBytesMax', '10');
    for (const path of ['large.txt', '.env']) lap.write(path, 'more than ten bytes\n');
    await run();
    assert.match(lap.read(FILE), /Share this secret/);
    await answer('Sync it');
    assert.deepEqual([desk.has('large.txt'), desk.has('.env')], [true, false]);
    await lap.partly('commit', '--force');
    const { secrets } = await lap.ok('commit', '.env', '--force');
    assert.deepEqual(secrets, [{ path: '.env', looksLike: 'an environment file with secrets' }]);
    assert.equal(lap.has(FILE), false);
  });

  it('commits tracked paths that the user names, and restores around an ignored one', async () => {
    fill('inbox', 12);
    lap.write('.wnignore', '*.log\n');
    await lap.ok('commit');
    lap.remove('inbox');
    lap.write('a.log', 'Tuesday\n');
    assert.equal((await lap.run('commit', '.')).failure?.code, 'mass_change');
    await lap.run('restore', '.', '--at', '@');
    assert.deepEqual([lap.has('inbox/0.md'), lap.read('a.log')], [true, 'Tuesday\n']);
    lap.remove('inbox');
    await lap.ok('commit', 'inbox', 'a.log');
    const { clean, unsynced } = await lap.ok('status');
    assert.deepEqual([clean, unsynced], [true, undefined]);
  });

  it('names the rule that keeps a path out, and a way in', async () => {
    lap.write('.wnignore', '\ufeff# Logs\r\n*.log\r\n');
    lap.write('docs/.gitignore', 'out/\n');
    for (const path of ['docs/out/a.md', 'a.md~', 'code/.git/HEAD', 'code/a.c'])
      lap.write(path, 'x');
    for (const [path, why] of [
      ['a.log', /rule \*\.log in \.wnignore, line 2; .*wn commit a\.log/],
      ['docs/out/a.md', /rule out\/ in docs\/\.gitignore, line 1; .* !\/out to docs\/\.wnignore/],
      ['docs', /docs\/out: ignored/],
      ['a.md~', /programs use for their own files/],
      ['code/a.c', /code holds a repository/],
    ] as const)
      assert.match(await lap.text('status', path), why);
    assert.equal((await lap.run('commit', 'docs/out/a.md')).result.ignored.length, 1);
    lap.write('docs/.wnignore', '!/out\n');
    assert.notEqual((await lap.ok('commit', 'docs/out/a.md')).commit, null);
  });

  it('commits a note that looks stale as it was saved, and lists what the save has dropped', async () => {
    const reopened = `${TASK}It still flickers.\n`;
    await desk.ok('set', 'task.md', 'status=done');
    await run();
    lap.write('task.md', reopened);
    await run();
    assert.equal(desk.read('task.md'), reopened);
    assert.match(lap.read(FILE), /text is gone:\s+status: done\n/);
    await lap.ok('conflicts', 'task.md', '--stale-save', 'keep');
    await run();
    assert.deepEqual([lap.has(FILE), desk.read('task.md')], [false, reopened]);
  });

  it('keeps a text and the binary file that replaced it, as two files', async () => {
    desk.write('a.log', 'Tuesday\n');
    await desk.ok('commit');
    lap.write('a.log', 'PK\0\0');
    await run();
    await answer('Keep both');
    assert.deepEqual(
      [desk.read('a.log'), desk.read('a (desk).log'), lap.has(FILE)],
      ['PK\0\0', 'Tuesday\n', false],
    );
  });
});
