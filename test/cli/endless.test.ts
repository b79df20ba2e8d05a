/** How much memory small buffers keep in the built program. `bin/load.js` says why that differs. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Device, discard, scratch } from '../support/device.js';

const HASHES = 1_000;
/** At the program's end, keeps a hash now and then amid other buffers, as a cache of a server does. */
const PROBE = `process.on('exit', () => {
  const blocks = new Set();
  for (let kept = 0; kept < ${HASHES}; kept++) {
    blocks.add(Buffer.from('ab'.repeat(32), 'hex').buffer);
    for (let other = 0; other < 200; other++) Buffer.allocUnsafe(500);
  }
  const bytes = [...blocks].reduce((sum, block) => sum + block.byteLength, 0);
  require('node:fs').writeFileSync(__dirname + '/bytes', String(bytes));
});`;

describe('a hash that a process keeps', () => {
  let folder: string;
  beforeEach(() => void (folder = scratch()));
  afterEach(() => discard(folder));

  async function bytesPerHash(line: readonly string[]): Promise<number> {
    const probe = join(folder, 'probe.cjs');
    writeFileSync(probe, PROBE);
    const env = { NODE_OPTIONS: `--require ${JSON.stringify(probe)}`, XDG_CACHE_HOME: folder };
    const { status, stderr } = await new Device(folder, 'ann', folder, env).run(line);
    assert.equal(status, 0, stderr);
    return Number(readFileSync(join(folder, 'bytes'), 'utf8')) / HASHES;
  }

  // Without input and without workspaces, these two end at once.
  for (const line of [['batch'], ['up', '--service']]) {
    it(`takes less than 3 KiB in wn ${line.join(' ')}`, async () => {
      const bytes = await bytesPerHash(line);
      assert.ok(bytes < 3 * 1024, `${bytes} bytes`);
    });
  }

  it('shares a large block, which is faster, in a command that ends', async () => {
    assert.ok((await bytesPerHash(['--version'])) >= Buffer.poolSize);
  });
});
