/** Changes from one remote, with parts left out here, whatever another remote does. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { startWn } from '../../support/program.js';
import { eventually } from '../../support/anchor.js';
import {
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
  type Device,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('beside a remote that fails', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let lap: Device;

  beforeEach(async () => {
    folder = scratch();
    [desk, lap] = await twoDevices(folder, InProcessDevice);
  });
  afterEach(() => discard(folder));

  for (const [what, how] of [
    ['what others have brought', []],
    ['what the group has decided', ['--strong']],
  ] as const) {
    it(`${what} is written out while it hangs`, async () => {
      await lap.json(['remote', 'add', 'silent', 'ssh://nowhere.invalid/notes']);
      desk.write('a.md', 'new\n');
      await desk.json(['commit', ...how]);
      const env = { WN_HOME: lap.home, WN_SSH_COMMAND: `sh -c 'exec sleep 60'` };
      const sync = startWn(['-C', lap.root, 'sync'], { env });
      const ended = once(sync, 'exit');
      const isHere = (): boolean => readFileSync(join(lap.root, 'a.md'), 'utf8') === 'new\n';
      try {
        await eventually('the file', isHere);
        assert.equal(sync.exitCode, null, 'the sync was over before');
      } finally {
        sync.kill('SIGINT');
        await ended;
      }
    });
  }

  it('what a commit before has left out is told, though there is no other', async () => {
    renameSync(desk.root, `${desk.root}-away`);
    await lap.json(['config', 'commit.newFileBytesMax', '1MB']);
    lap.write('big.bin', new Uint8Array(2 ** 21));
    const { error, result } = await lap.json(['sync', '-m', 'big'], 15);
    assert.equal(error?.code, 'unreachable');
    const [left] = result?.['refused'] as readonly { readonly path: string }[];
    assert.equal(left?.path, 'big.bin');
    const { stdout, stderr } = await lap.run(['sync', '-m', 'big']);
    assert.match(stdout, /left out big\.bin/);
    assert.match(stderr, /no workspace/);
  });
});
