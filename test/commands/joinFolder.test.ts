/** `wn join` in a folder that has files already. `test/tree/takeIn.test.ts` has the merges. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne, type Json } from './machine.js';

describe('wn join in a folder with files', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'gone.md': 'old\n', 'tasks/pay.md': 'pay\n' }));
  });
  afterEach(() => dispose());

  async function joined(files: Readonly<Record<string, string>>) {
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
    const lap = new Machine(desk.root, 'lap');
    for (const [path, text] of Object.entries(files)) lap.write(path, text);
    return { lap, ...(await lap.run('join', ticket, lap.folder)) };
  }

  const pathsAtDesk = async (): Promise<readonly string[]> =>
    (await desk.ok('list')).items.map(({ path }: Json) => path);

  it('names the files that the workspace has deleted or moved since', async () => {
    await desk.ok('rm', 'gone.md');
    await desk.ok('mv', 'tasks', 'done');
    const { lap, result, text } = await joined({
      'gone.md': 'old\n',
      'tasks/pay.md': 'pay\n',
      'own.md': 'own\n',
    });
    assert.deepEqual(result.folder.former, [
      { path: 'gone.md', now: null },
      { path: 'tasks/pay.md', now: 'done/pay.md' },
    ]);
    assert.match(text, /tasks\/pay\.md was moved to done\/pay\.md in the workspace; delete yours/);
    for (const path of ['gone.md', 'tasks']) rmSync(join(lap.folder, path), { recursive: true });
    await lap.ok('sync', '--commit');
    assert.deepEqual(await pathsAtDesk(), ['done/pay.md', 'own.md']);
  });

  for (const mine of ['TOKEN=mine\n', 'A=shared\nTOKEN=mine\n']) {
    it(`keeps a secret file here, though the workspace has one of its name: ${JSON.stringify(mine)}`, async () => {
      desk.write('.env', 'A=shared\n');
      await desk.ok('commit', '.env', '--force');
      const before = await pathsAtDesk();
      const { lap, result } = await joined({ '.env': mine });
      assert.equal(lap.read(result.folder.differ[0].kept), mine);
      await lap.ok('sync', '--commit');
      assert.deepEqual(await pathsAtDesk(), before);
      assert.equal((await desk.ok('show', '.env')).body, 'A=shared\n');
    });
  }
});
