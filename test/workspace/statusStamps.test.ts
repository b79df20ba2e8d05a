/** `wn status` and `wn diff` store the stamps of touched files, but only in the user's own copy. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfOne, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';

const OWNER = 12_345;
const FILES = Object.fromEntries(Array.from({ length: 256 }, (_, at) => [`${at}.txt`, `${at}\n`]));

describe('the stamps of touched files', () => {
  const { geteuid } = process;
  let desk: Machine;
  let dispose: () => void;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne(FILES));
    for (const path of Object.keys(FILES)) fs.utimesSync(join(desk.folder, path), 1e9, 1e9);
    sharedClock(desk).aheadMs += 10_000;
  });
  afterEach(() => {
    process.geteuid = geteuid!;
    dispose();
  });

  function treeState(): readonly string[] {
    const folder = join(desk.folder, '.wn/tree');
    return fs.readdirSync(folder).map((name) => fs.readFileSync(join(folder, name), 'hex'));
  }

  for (const command of ['status', 'diff']) {
    it(`are stored by the first wn ${command}`, async () => {
      const before = treeState();
      await desk.ok(command);
      const after = treeState();
      assert.notDeepEqual(after, before);
      assert.equal((await desk.ok('status')).clean, true);
      assert.deepEqual(treeState(), after);
    });
  }

  it('are not stored when the superuser reads another user’s copy', async function () {
    needs(this, 'file modes');
    if (geteuid!() === 0) fs.chownSync(join(desk.folder, '.wn'), OWNER, OWNER);
    else process.geteuid = () => 0;
    const before = treeState();
    assert.equal((await desk.ok('status')).clean, true);
    assert.deepEqual(treeState(), before);
  });
});
