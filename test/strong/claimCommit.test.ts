/** `wn claim --commit -- COMMAND`: the next holder begins with what the command wrote. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne, type Json } from '../commands/machine.js';

/** A command that writes files, and ends with `exit`. */
function writing(files: Record<string, string>, exit = 0): string[] {
  const script = `for (const [path, text] of ${JSON.stringify(Object.entries(files))}) {
    fs.mkdirSync(require('path').dirname(path), { recursive: true });
    fs.writeFileSync(path, text);
  }
  process.exit(${exit})`;
  return ['--', process.execPath, '-e', script];
}

describe('wn claim --commit', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'main.tf': 'a\n', 'notes.md': 'b\n' }));
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
  });
  afterEach(() => dispose());

  const uncommitted = async (): Promise<string[]> =>
    (await lap.ok('status')).changes.map(({ path }: Json) => path);

  it('hands in the changes of a command that fails, and not earlier edits', async () => {
    lap.write('notes.md', 'unfinished\n');
    const flags = ['--commit', '-m', 'half applied'];
    const run = await lap.run('claim', 'main.tf', ...flags, ...writing({ 'out/state': '1' }, 7));
    assert.equal(run.exit, 7);
    assert.match(run.notices, /changes to notes.md stay behind/);
    await desk.ok('claim', 'main.tf');
    assert.deepEqual([desk.read('out/state'), desk.read('notes.md')], ['1', 'b\n']);
    assert.match(await desk.text('log', 'out/state'), /half applied/);
    assert.deepEqual(await uncommitted(), ['notes.md']);
  });

  it('fails if it leaves out a file, and hands in the rest', async () => {
    await lap.ok('config', 'commit.newFileBytesMax', '100');
    const command = writing({ state: '1', large: 'x'.repeat(101) });
    const run = await lap.run('claim', 'main.tf', '--commit', ...command);
    assert.deepEqual([run.exit, run.failure?.code], [3, 'partly']);
    assert.match(run.notices, /left out large: /);
    await desk.ok('claim', 'main.tf');
    assert.deepEqual([desk.read('state'), desk.has('large')], ['1', false]);
  });

  it('keeps the claim if it can’t commit, and its hint hands the changes in', async () => {
    const away = `${desk.folder}-away`;
    const script = `fs.writeFileSync('state', '1'); fs.renameSync(...${JSON.stringify([desk.folder, away])})`;
    const run = await lap.run('claim', 'main.tf', '--commit', '--', process.execPath, '-e', script);
    fs.renameSync(away, desk.folder);
    assert.equal(run.exit, 13);
    assert.equal((await desk.run('claim', 'main.tf')).exit, 14);
    const hinted = [...run.failure!.hint!.matchAll(/wn (\w+ --token \d+)/g)];
    for (const [, words] of hinted) await lap.ok(...words!.split(' '));
    await desk.ok('claim', 'main.tf');
    assert.equal(desk.read('state'), '1');
  });

  it('needs a command; without the flag, wn names the command’s new files', async () => {
    assert.equal((await lap.run('claim', 'main.tf', '--commit')).exit, 2);
    lap.write('draft.md', 'mine\n');
    const run = await lap.run('claim', 'main.tf', ...writing({ state: '1' }));
    assert.equal(run.exit, 0);
    assert.match(run.notices, /changes to state stay behind/);
    assert.deepEqual(await uncommitted(), ['draft.md', 'state']);
  });

  describe('keeps the claim while the command’s change of the claimed path is uncommitted', () => {
    const running = (script: string): string[] => ['--', process.execPath, '-e', script];

    /** Runs the commands at the end of a hint, and claims `path` for desk. */
    async function handIn(hint: string, path: string): Promise<void> {
      assert.equal((await desk.run('claim', path)).exit, 14);
      const commands = hint
        .trim()
        .split(/.*: wn | && wn /s)
        .slice(1);
      for (const words of commands) await lap.ok(...words.split(' '));
    }

    it('without --commit; the hint leaves earlier edits out', async () => {
      lap.write('notes.md', 'unfinished\n');
      const run = await lap.run('claim', 'main.tf', ...writing({ 'main.tf': '2', plan: '2' }));
      assert.deepEqual([run.exit, run.failure?.code], [3, 'partly']);
      await handIn(run.failure!.hint!, 'main.tf');
      await desk.ok('claim', 'main.tf');
      assert.deepEqual(
        ['main.tf', 'plan', 'notes.md'].map((path) => desk.read(path)),
        ['2', '2', 'b\n'],
      );
    });

    it('if .wnignore names the file, but not for an earlier edit of it', async () => {
      lap.write('.wnignore', 'main.tf\n');
      await lap.ok('sync', '-m', 'ignore');
      lap.write('main.tf', 'earlier\n');
      await lap.ok('claim', 'main.tf', '--commit', ...writing({}));
      const run = await lap.run('claim', 'main.tf', '--commit', ...writing({ 'main.tf': '2' }));
      assert.equal(run.exit, 3);
      assert.match(run.failure!.hint!, /remove the line for main.tf from .wnignore/);
      lap.write('.wnignore', '');
      await handIn(run.failure!.hint!, 'main.tf');
      await desk.ok('claim', 'main.tf');
      assert.equal(desk.read('main.tf'), '2');
    });

    it('if the commit leaves the file out; the rest is handed in at once', async () => {
      lap.write('main.tf', 'strong\n');
      await lap.ok('commit', '--strong');
      const command = writing({ 'main.tf': '2', plan: '2' });
      const run = await lap.run('claim', 'main.tf', '--commit', ...command);
      assert.deepEqual([run.exit, desk.read('plan')], [3, '2']);
      assert.match(run.failure!.hint!, /wn status says how/);
      assert.match(await lap.text('status'), /wn commit --strong main.tf/);
      await lap.ok('commit', '--strong', 'main.tf');
      await handIn(run.failure!.hint!, 'main.tf');
      await desk.ok('claim', 'main.tf');
      assert.equal(desk.read('main.tf'), '2');
    });

    it('below a folder, after a command that fails', async () => {
      lap.write('state/old', '1');
      await lap.ok('sync', '-m', 'state');
      const run = await lap.run('claim', 'state', ...writing({ 'state/new': '2' }, 7));
      assert.equal(run.exit, 7);
      await handIn(/you keep the claim; .*/.exec(run.notices)![0], 'state');
      await desk.ok('claim', 'state');
      assert.equal(desk.read('state/new'), '2');
    });

    it('after a move or a delete', async () => {
      lap.write('draft.md', 'mine\n');
      const moved = await lap.run(
        'claim',
        'main.tf',
        ...running(`fs.renameSync('main.tf', 'new.tf')`),
      );
      assert.equal(moved.exit, 3);
      await handIn(moved.failure!.hint!, 'main.tf');
      const deleted = await lap.run('claim', 'notes.md', ...running(`fs.rmSync('notes.md')`));
      assert.equal(deleted.exit, 3);
      await handIn(deleted.failure!.hint!, 'notes.md');
      await desk.ok('claim', 'new.tf');
      assert.deepEqual(
        ['main.tf', 'notes.md', 'draft.md'].filter((path) => desk.has(path)),
        [],
      );
      assert.match(await desk.text('log', 'new.tf'), /moved new\.tf/);
    });

    it('if the group is out of reach', async () => {
      const away = `${desk.folder}-away`;
      const script = `fs.writeFileSync('main.tf', '2'); fs.renameSync(...${JSON.stringify([desk.folder, away])})`;
      const run = await lap.run('claim', 'main.tf', ...running(script));
      fs.renameSync(away, desk.folder);
      assert.equal(run.exit, 3);
      await handIn(run.failure!.hint!, 'main.tf');
      await desk.ok('claim', 'main.tf');
      assert.equal(desk.read('main.tf'), '2');
    });
  });
});
