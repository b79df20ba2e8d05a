/** The workspaces that an anchor hosts, changed by its operator beside the running process. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { AnchorFolder } from '../../../src/app/servers/anchorFolder.js';
import { HostedWorkspacePool } from '../../../src/app/servers/anchorWorkspaces.js';
import { allowWorkspace, listWorkspaces } from '../../../src/app/servers/operate.js';
import { nullOn } from '../../../src/core/errors.js';
import { parseId } from '../../../src/core/model/ids.js';
import { nodeClock } from '../../../src/node/clock.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';
import { memoryContext } from '../../cli/memory.js';
import { copyProgram } from '../../support/program.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const NOBODY = 65_534;

describe('a workspace that an anchor hosts', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let root: string;
  let desk: Device;
  const context = memoryContext({ clock: nodeClock, lockTimeoutMs: 10_000 });

  beforeEach(async () => {
    folder = scratch();
    root = join(folder, 'anchor');
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    for (const made of [root, desk.root]) fs.mkdirSync(made, { mode: 0o700 });
    await desk.json(['init']);
  });
  afterEach(() => discard(folder));

  const allow = async (expires: string): ReturnType<typeof allowWorkspace> => {
    const ticket = join(folder, `for-${expires}`);
    const asked = ['--act', 'read', '--via', '/nowhere', '--expires', expires, '--out', ticket];
    await desk.json(['invite', ...asked]);
    return allowWorkspace(context, root, fs.readFileSync(ticket, 'utf8').trim());
  };

  it('has its renewed right at once, also while somebody is connected', async () => {
    const ws = parseId((await allow('1w')).workspace);
    const hosts = new HostedWorkspacePool(context, new AnchorFolder(root), assert.ifError);
    const right = async (): Promise<string> => {
      const hosted = await hosts.acquire(ws);
      assert(hosted !== null);
      const shown = Buffer.from(hosted.shared.store().credential()).toString('hex');
      hosted.release();
      return shown;
    };
    const staying = await hosts.acquire(ws);
    const old = await right();
    assert.equal((await allow('52w')).renewed, true);
    assert.notEqual(await right(), old);
    staying?.release();
    await hosts.pool.closeAll();
  });

  it('belongs to whom the root belongs to, if that user can read the program', async function () {
    if (process.getuid?.() !== 0) return skip(this, 'only the superuser can give a folder away');
    fs.chmodSync(folder, 0o711);
    fs.chownSync(root, NOBODY, NOBODY);
    const [installed, ticket] = [join(folder, 'program'), join(folder, 'ticket')];
    await desk.json(['invite', '--act', 'read', '--via', '/nowhere', '--out', ticket]);
    const line = [copyProgram(installed), 'anchor', 'allow', ticket, '--root', root];

    fs.chmodSync(installed, 0o700);
    const { stderr } = spawnSync(process.execPath, line, { encoding: 'utf8' });
    assert.match(stderr, /as the owner of .*\nhint: nothing was changed; install wn where/);
    assert.deepEqual(fs.readdirSync(root), []);

    fs.chmodSync(installed, 0o755);
    const again = spawnSync(process.execPath, line, { encoding: 'utf8' });
    assert.match(again.stdout, /^hosted: /, again.stderr);
    const all = fs.readdirSync(root, { recursive: true, encoding: 'utf8' });
    assert.ok(all.length > 5);
    for (const path of all) assert.equal(fs.statSync(join(root, path)).uid, NOBODY, path);

    // A process is root again afterwards, whether or not that user can read the checkout.
    await listWorkspaces(context, root).catch(nullOn('unreadable'));
    assert.equal(process.geteuid?.(), 0);
    return undefined;
  });

  it('is not taken for one that isn’t there when it can’t be read', async () => {
    const { workspace, path } = await allow('1w');
    // Stands for another user's folder, even if the superuser runs the test.
    const data = join(path, '.wn');
    fs.rmSync(data, { recursive: true });
    fs.symlinkSync(data, data);
    const hosts = new HostedWorkspacePool(context, new AnchorFolder(root), assert.ifError);
    assert.deepEqual(hosts.folder.hosted(), [parseId(workspace)]);
    await assert.rejects(hosts.acquire(parseId(workspace)), { code: 'unsafe_mode' });
  });
});
