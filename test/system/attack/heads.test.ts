/**
 * An anchor that shows an old state. Its owner restored a backup, or somebody wants to hide newer
 * commits.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { allow, AnchorProcess } from '../../support/anchor.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { copyFolder } from '../../conform/tempdir.js';

describe('an anchor whose heads went back', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let anchor: AnchorProcess;
  before(() => (folder = scratch()));
  after(async () => {
    await anchor.stop('SIGKILL');
    discard(folder);
  });

  it('is told of, and gets all again that it has lost', async () => {
    const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    const root = join(folder, 'anchor');
    for (const path of [desk.root, root]) fs.mkdirSync(path);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    const workspace = await allow(root, desk, join(folder, 'for-anchor'));
    anchor = await AnchorProcess.start(root);
    const address = `${anchor.address}/${workspace}`;
    await desk.json(['remote', 'add', 'origin', address]);
    await desk.json(['sync']);
    await anchor.stop('SIGTERM');
    copyFolder(root, `${root}-before`, { preserveTimestamps: true });

    const listen = `127.0.0.1:${anchor.port}`;
    anchor = await AnchorProcess.start(root, { listen });
    desk.write('b.md', 'two\n');
    await desk.json(['commit']);
    const known = await desk.json(['sync']);
    assert.equal(known.result?.['note'], undefined);
    await anchor.stop('SIGKILL');
    fs.rmSync(root, { recursive: true });
    fs.renameSync(`${root}-before`, root);

    anchor = await AnchorProcess.start(root, { listen });
    const { result } = await desk.json(['sync']);
    assert.match(String(result?.['note']), /origin: it has fewer commits than the last time/);
    const again = await desk.json(['sync']);
    assert.equal(again.result?.['note'], undefined);

    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', address, '--out', ticket]);
    await desk.json(['sync']);
    const lap = new InProcessDevice(join(folder, 'lap'), 'lap');
    await lap.in(folder).json(['join', ticket, lap.root]);
    assert.equal(fs.readFileSync(join(lap.root, 'b.md'), 'utf8'), 'two\n');
  });
});
