/** Care for an anchor by its operator: its name, its single process, its owner. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { wn } from '../../support/program.js';
import { allow, AnchorProcess, eventually } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('an anchor that is looked after', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let root: string;
  let desk: Device;
  let workspace: string;
  let anchor: AnchorProcess;

  before(async () => {
    folder = scratch();
    root = join(folder, 'anchor');
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    fs.mkdirSync(desk.root);
    await desk.json(['init', '--no-recovery-key']);
    workspace = await allow(root, desk, join(folder, 'ticket'));
    anchor = await AnchorProcess.start(root, { listen: ':0' });
  });
  after(async () => {
    await anchor.stop('SIGKILL');
    discard(folder);
  });

  it('says that nobody else can call every address, and nobody takes that for one', async () => {
    const ready = await anchor.logged('ready');
    assert.match(String(ready['next']), /address.*anchor\.json/);
    assert.match(anchor.address, /@\[::\]:/);
    const address = `${anchor.address}/${workspace}`;
    const asked = [
      ['anchors', 'add', anchor.address],
      ['remote', 'add', 'anchor', address],
      ['remote', 'add', 'anchor', address.replace('[::]', '0.0.0.0')],
    ];
    for (const line of asked) {
      assert.match(await desk.refuses(line, 2, 'usage'), /others can’t reach.*\n.*anchor\.json/);
    }
  });

  it('has the name that it is given while it runs', async () => {
    fs.writeFileSync(join(root, 'anchor.json'), '{"address": "anchor.example:5000"}');
    anchor.signal('SIGHUP');
    await eventually('its new name', () => anchor.log('reloaded').length === 1);
    const line = ['anchor', 'allow', join(folder, 'ticket'), '--root', root];
    const { result } = await desk.json(line);
    assert.match(String(result?.['address']), /@anchor\.example:5000\//);
  });

  it('is one process', async () => {
    const line = ['--json', 'anchor', '--root', root, '--listen', '127.0.0.1:0'];
    const { status, stdout } = await wn(line);
    assert.equal(status, 11, stdout);
    assert.match(stdout, /another wn anchor runs/);
  });

  it('says whose lock it is that it can’t open', async () => {
    const other = join(folder, 'locked');
    fs.mkdirSync(other, { mode: 0o700 });
    // Stands for another user's file, even if the superuser runs the test.
    fs.symlinkSync('nothing', join(other, 'lock'));
    const { status, stderr } = await wn(['anchor', '--root', other, '--listen', '127.0.0.1:0']);
    assert.notEqual(status, 0);
    assert.match(stderr, /locked\/lock' is a symlink/);
  });

  it('tells who may not bring a workspace who may', async () => {
    const other = new InProcessDevice(join(folder, 'other'), 'other');
    fs.mkdirSync(other.root);
    await other.json(['init', '--no-recovery-key']);
    const add = ['anchors', 'add', anchor.publicAddress.replace('[::]', '127.0.0.1')];
    const said = await other.refuses(add, 12, 'denied');
    assert.match(said, /owner.*\n.*owners/);
    assert.doesNotMatch(said, /wn join/);
  });

  it('names the workspace that it can’t read', async () => {
    const address = `${anchor.address.replace('[::]', '127.0.0.1')}/${workspace}`;
    await desk.json(['remote', 'add', 'anchor', address]);
    // Stands for another user's folder, even if the superuser runs the test.
    const data = join(root, workspace, '.wn');
    fs.rmSync(data, { recursive: true });
    fs.symlinkSync(data, data);
    await desk.refuses(['sync'], 15, 'unreachable');
    assert.equal((await anchor.logged('failed'))['workspace'], workspace);
  });
});
