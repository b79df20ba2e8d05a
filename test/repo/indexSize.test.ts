/** The index's folder stays small on a real disk. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { openWorkspace } from '../../src/library/openWorkspace.js';
import { workspaceOfOne, type Machine } from '../commands/machine.js';

const KIB = 1024;

/** Counts the copy only if it has a file of its own. */
function indexBytes({ folder }: Machine): number {
  const index = join(folder, '.wn/index');
  const files = fs.readdirSync(index).map((name) => fs.statSync(join(index, name)));
  const sizes = new Map(files.map(({ ino, size }) => [ino, size]));
  return [...sizes.values()].reduce((sum, size) => sum + size);
}

describe('the size of the index', () => {
  let desk: Machine;
  let dispose = (): void => undefined;
  // The file grows after its first commit, so each further commit writes all of it to the index.
  const journal = (entry: number): string => `${'An entry.\n'.repeat(2_000)}${entry}\n`;
  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'journal.txt': 'Empty.\n' }));
  });
  afterEach(() => dispose());

  it('stays below a megabyte while commands commit', async () => {
    for (let entry = 0; entry < 26; entry++) {
      desk.write('journal.txt', journal(entry));
      await desk.ok('commit', '-m', 'entry');
      assert.ok(indexBytes(desk) < 950 * KIB, `${indexBytes(desk)} bytes at entry ${entry}`);
    }
  });

  it('is that of one file while a busy process commits', async () => {
    desk.write('large.txt', 'A large change, which gets the index a copy.\n'.repeat(4_000));
    await desk.ok('commit', '-m', 'large');
    const workspace = await openWorkspace(desk.folder, { env: desk.context().env });
    try {
      for (let entry = 0; entry < 40; entry++) {
        desk.write('journal.txt', journal(entry));
        await workspace.commit({ message: 'entry' });
        assert.ok(indexBytes(desk) < 1_300 * KIB, `${indexBytes(desk)} bytes at entry ${entry}`);
      }
    } finally {
      await workspace.close();
    }
  });
});
