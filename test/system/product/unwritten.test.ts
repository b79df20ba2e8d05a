/** Arrived changes that can't be written to disk here wait. Everything else goes on. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { fromOpenCopy } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import {
  type Device,
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
} from '../../support/device.js';

/** Starts a command that must obey file rights even if the superuser runs the tests. */
const BOUND = [
  'setpriv',
  '--bounding-set=-dac_override,-dac_read_search,-fowner',
  '--inh-caps=-all',
];

describe('what can’t be written out', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let a: Device;
  let b: Device;
  beforeEach(async function () {
    const isRoot = process.getuid?.() === 0;
    if (isRoot && spawnSync(BOUND[0] ?? '', [...BOUND.slice(1), 'true']).status !== 0) {
      skip(this, 'the superuser writes everywhere, and setpriv(1) is not here to stop that');
    }
    folder = scratch();
    [a, b] = await twoDevices(folder);
    if (isRoot) b = b.startedBy([...BOUND, ...fromOpenCopy()]);
  });
  afterEach(() => {
    if (folder === undefined) return;
    if (fs.existsSync(join(b.root, 'ro'))) fs.chmodSync(join(b.root, 'ro'), 0o755);
    discard(folder);
  });

  const read = (device: Device, path: string): string =>
    fs.readFileSync(join(device.root, path), 'utf8');

  it('waits in a read-only folder, and holds up nothing else', async () => {
    a.write('ro/f', '1\n');
    a.write('ro/gone', 'x\n');
    await a.json(['commit']);
    await b.json(['pull']);
    fs.chmodSync(join(b.root, 'ro'), 0o555);
    a.write('ro/f', '1\n2\n');
    a.write('out', 'o\n');
    fs.rmSync(join(a.root, 'ro/gone'));
    await a.json(['commit']);

    const waits = ['ro/f', 'ro/gone'].map((path) => ({
      path,
      reason: 'disk_error',
      why: 'no permission',
    }));
    const pulled = await b.json(['pull'], 3);
    assert.deepEqual(pulled.result?.['unwritten'], waits);
    assert.equal(read(b, 'out'), 'o\n');
    b.write('mine', 'm\n');
    const committed = await b.json(['commit'], 3);
    assert.deepEqual(committed.result?.['unwritten'], waits);
    assert.deepEqual((await b.json(['sync', '-m', 'x'], 3)).result?.['unwritten'], waits);
    await a.json(['commit']);
    assert.equal(read(a, 'mine'), 'm\n');
    const status = (await b.json(['status'])).result;
    assert.deepEqual([status?.['clean'], status?.['waiting']], [true, ['ro/f', 'ro/gone']]);
    assert.match((await b.run(['status'])).stdout, /! ro\/f: .*not in the file yet/);
    await b.json(['set', 'a.md', 'status=done']);

    fs.chmodSync(join(b.root, 'ro'), 0o755);
    await b.json(['commit']);
    assert.equal(read(b, 'ro/f'), '1\n2\n');
    assert.deepEqual(fs.readdirSync(join(b.root, 'ro')), ['f']);
    assert.deepEqual((await b.json(['status'])).result?.['waiting'], []);
  });

  it('says to move a link away that no commit takes', async () => {
    fs.symlinkSync('/', join(b.root, 'w'));
    a.write('w', 'arrives\n');
    await a.json(['commit']);
    const { stdout } = await b.run(['pull']);
    assert.match(stdout, /! w .*move it away/);
    fs.rmSync(join(b.root, 'w'));
    await b.json(['commit']);
    assert.equal(read(b, 'w'), 'arrives\n');
  });
});
