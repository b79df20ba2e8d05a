/** A device that was granted a right runs the line from the answer, wherever the workspace is. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/program.js';
import { allow, AnchorProcess } from '../../support/anchor.js';
import { skip } from '../../support/skip.js';
import { Sshd, whyNoSshd } from '../support/sshd.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';

describe('a device that was granted a right', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;

  beforeEach(async () => {
    folder = scratch();
    desk = new Device(join(folder, 'desk'), 'desk');
    fs.mkdirSync(desk.root);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
  });
  afterEach(() => discard(folder));

  /** Requests a right, runs the line from the answer, and commits. */
  async function comesIn(lap: Device, via: string, ...more: readonly string[]): Promise<void> {
    const { stdout } = await lap.run(['request']);
    const { status, stdout: told } = await desk.run(['cap', 'grant', '-', '--via', via], stdout);
    const line = /^there, run: wn (.*)$/m.exec(told)?.[1] ?? '';
    // The secret after an anchor's key makes a device its owner, so it isn't passed on.
    const address = via.replace(/^(wn:\/\/\w{48})\w+@/, '$1@');
    assert.deepEqual([status, line], [0, `clone ${address}`]);
    await desk.json(['sync']);
    await lap.json([...line.split(' '), 'lap', ...more]);
    const copy = lap.in(join(folder, 'lap'));
    copy.write('b.md', 'from lap\n');
    await copy.json(['sync', '-m', 'first']);
    await desk.json(['sync']);
    assert.equal(fs.readFileSync(join(desk.root, 'b.md'), 'utf8'), 'from lap\n');
  }

  it('clones from an anchor', async () => {
    const root = join(folder, 'anchor');
    fs.mkdirSync(root);
    const workspace = await allow(root, desk, join(folder, 'for-anchor'));
    const anchor = await AnchorProcess.start(root);
    try {
      const address = `${anchor.address}/${workspace}`;
      await desk.json(['remote', 'add', 'origin', address]);
      await comesIn(new Device(folder, 'lap', folder), address);
    } finally {
      await anchor.stop('SIGKILL');
    }
  });

  it('clones over ssh', async function () {
    const why = whyNoSshd();
    if (why !== null) skip(this, why);
    const sshd = await Sshd.start(join(folder, 'sshd'));
    try {
      const program = join(folder, 'wn-of-desk');
      const line = `WN_HOME='${desk.home}' exec '${process.execPath}' '${ROOT}/bin/wn.js' "$@"`;
      fs.writeFileSync(program, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
      const lap = new Device(folder, 'lap', folder).with({ WN_SSH_COMMAND: sshd.command() });
      await comesIn(lap, sshd.url(desk.root), '--serve-command', program);
    } finally {
      await sshd.stop();
    }
  });
});
