import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Context } from '../../../src/app/workspace/context.js';
import { createSandbox } from '../../../src/jobs/worker/sandbox.js';
import { discard, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';

describe('a confined command', () => {
  it('sees the repository, but not a device key in it', async function () {
    const probe = ['--ro-bind', '/', '/', '--unshare-all', 'true'];
    if (spawnSync('bwrap', probe).status !== 0) skip(this, 'bubblewrap does not work here');
    const root = scratch();
    try {
      const data = join(root, '.wn');
      mkdirSync(join(data, 'device'), { recursive: true });
      writeFileSync(join(data, 'device/device_ed25519'), 'secret');
      writeFileSync(join(data, 'lock'), '');
      const env = { HOME: join(root, 'missing'), WN_HOME: join(root, 'missing') };
      const { wrap } = await createSandbox(
        { env } as unknown as Context,
        { root, data },
        { network: false },
      );
      const [program, ...args] = wrap(['find', '.wn', '-type', 'f']);
      assert.equal(execFileSync(program!, args, { encoding: 'utf8' }), '.wn/lock\n');
    } finally {
      discard(root);
    }
  });
});
