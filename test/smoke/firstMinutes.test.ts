/** A newcomer's first minutes. The sessions in the pages are run by `sessions.test.ts`. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../support/device.js';

const RUNBOOK = '---\nstatus: todo\n---\n# Backup\n\none\n\ntwo\n';

describe('the first minutes', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  beforeEach(() => void (folder = scratch()));
  afterEach(() => {
    discard(folder);
  });

  it('go from a folder of files to two devices that hold both edits', async () => {
    const desk = new Device(join(folder, 'books'), 'desk');
    mkdirSync(desk.root);
    desk.write('backup.md', RUNBOOK);
    desk.write('.env', 'TOKEN=1\n');
    assert.match((await desk.run(['init'])).stdout, /^books: 1 file, \d+ B; refused: \.env$/m);
    assert.equal((await desk.run(['commit', '-m', 'import'])).status, 3);
    await desk.json(['set', 'backup.md', 'status=doing']);
    assert.match(readFileSync(join(desk.root, 'backup.md'), 'utf8'), /^status: doing$/m);
    await desk.json(['undo']);
    assert.equal(readFileSync(join(desk.root, 'backup.md'), 'utf8'), RUNBOOK);

    const ticket = join(folder, 't');
    await desk.json(['invite', '--act', 'write', '--via', desk.root, '--out', ticket]);
    await new Device(folder, 'lap', folder).json(['join', 't', 'lapbooks']);
    const lap = new Device(join(folder, 'lapbooks'), 'lap');
    lap.write('backup.md', RUNBOOK.replace('one', 'one, of the laptop'));
    desk.write('backup.md', RUNBOOK.replace('two', 'two, of the desk'));
    const { result } = await lap.json(['sync', '-m', 'laptop']);
    assert.equal(result?.['conflicts'], 0);
    const both = RUNBOOK.replace('one', 'one, of the laptop').replace('two', 'two, of the desk');
    assert.equal(readFileSync(join(desk.root, 'backup.md'), 'utf8'), both);
    await desk.json(['commit', '-m', 'desk'], 3);
    await lap.json(['sync']);
    assert.equal(readFileSync(join(lap.root, 'backup.md'), 'utf8'), both);
  });

  it('go on with three agents, of which each gets a task and a late one is refused', async () => {
    const desk = new Device(join(folder, 'books'), 'desk');
    mkdirSync(desk.root);
    for (const task of ['7', '9'])
      desk.write(`tasks/${task}.md`, '---\nstatus: todo\n---\nDo it.\n');
    await desk.json(['init']);
    await desk.json(['commit', '-m', 'import']);
    const [a1, a2, a3] = ['a1', 'a2', 'a3'].map((name) => desk.in(join(folder, name)));
    assert(a1 !== undefined && a2 !== undefined && a3 !== undefined);
    for (const { root } of [a1, a2, a3]) {
      const rights = [
        '--act',
        'read,write,strong',
        '--path',
        join(desk.root, 'tasks'),
        '--for',
        '8h',
      ];
      await desk.json(['clone', '.', root, '--as', basename(root), ...rights]);
    }
    const first = (await a1.json(['claim', '--next', 'ready'])).result;
    assert.equal(first?.['path'], 'tasks/7.md');
    const second = (await a2.json(['claim', '--next', 'ready'])).result;
    assert.equal(second?.['path'], 'tasks/9.md');
    await a3.refuses(['claim', '--next', 'ready'], 4, 'condition_not_met');
    // The lease becomes short only here. On a busy machine it would have ended before that refusal.
    await a2.json(['renew', 'tasks/9.md', '--for', '3s']);
    const watched = await a3.json(['watch', 'ready', '--once', '--timeout', '1m']);
    assert.deepEqual(
      [watched.result?.['path'], watched.result?.['change']],
      ['tasks/9.md', 'lease ended'],
    );
    assert.equal((await a3.json(['claim', '--next', 'ready'])).result?.['path'], 'tasks/9.md');
    a2.write('tasks/9.md', '---\nstatus: done\n---\nDone too late.\n');
    await a2.refuses(['commit', '--token', String(second?.['token'])], 14, 'fenced');
    await a1.json(['set', 'tasks/7.md', 'status=done', '--token', String(first?.['token'])]);
    assert.match(readFileSync(join(desk.root, 'tasks/7.md'), 'utf8'), /^status: done$/m);
  });
});
