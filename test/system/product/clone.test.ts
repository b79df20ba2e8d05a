/** A machine that was cloned with its disk, and its clone, work at the same time. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { copyFolder } from '../../conform/tempdir.js';

const IMITATED = join(import.meta.dirname, '../support/clone.cjs');

describe('a cloned machine', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  beforeEach(() => (folder = scratch()));
  afterEach(() => discard(folder));

  it('gives other tokens than its clone, and the clone can join the workspace again', async () => {
    const [first, second] = [join(folder, '1'), join(folder, '2')];
    const env = { NODE_OPTIONS: `--require ${IMITATED}`, CLONE_MS: String(Date.now()) };
    const desk = new Device(join(first, 'desk'), 'desk', first, env);
    mkdirSync(desk.root, { recursive: true });
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    await desk.json(['set', 'a.md', 'k=1', '--strong']);
    copyFolder(first, second, { preserveTimestamps: true });
    const clone = new Device(join(second, 'desk'), 'desk', second, env);
    const tokens = [];
    for (const device of [desk, clone]) {
      tokens.push((await device.json(['claim', 'a.md'])).result?.['token']);
      device.write(`${tokens.length}.md`, 'new\n');
      await device.json(['commit']);
    }
    assert.notEqual(tokens[0], tokens[1]);
    await desk.json(['remote', 'add', 'clone', clone.root]);
    const { stdout, stderr } = await desk.run(['sync']);
    assert.match(stdout + stderr, /or cloned.*has kept both lines of work/);
    for (const file of [join(desk.root, '2.md'), join(clone.root, '1.md')])
      assert.equal(readFileSync(file, 'utf8'), 'new\n');
    // Both have decided a claim, so the strong log has forked, too.
    assert.match(stderr, /the decisions have forked[^]*wn anchors recover/);
    await desk.json(['anchors', 'recover']);
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', desk.root, '--out', ticket]);
    renameSync(join(clone.root, '.wn'), join(second, 'away'));
    const again = new Device(clone.root, 'desk', second);
    await again.in(second).json(['join', ticket, clone.root]);
    await again.json(['sync', '--commit']);
    assert.deepEqual((await desk.json(['list'])).result, (await again.json(['list'])).result);
  });
});
