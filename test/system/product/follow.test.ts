/** `wn sync --follow` beside status, and with remotes that refuse, come and go. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { finished, startWn, type Document } from '../../support/program.js';
import { allow, AnchorProcess, eventually } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('wn sync --follow', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let lap: Device;
  let anchor: AnchorProcess;
  /** An anchor that hosts nothing. */
  let stranger: AnchorProcess;
  let address: string;
  let refusing: string;
  const followers: ReturnType<typeof startWn>[] = [];

  /** Returns the process once it has reported something, and everything that it reports. */
  async function follow(device: Device) {
    const child = startWn(['--json', '-C', device.root, 'sync', '--follow'], {
      env: { WN_HOME: device.home },
    });
    followers.push(child);
    const told: Document[] = [];
    const lines = createInterface({ input: child.stdout });
    lines.on('line', (line) => told.push(JSON.parse(line) as Document));
    await once(lines, 'line');
    const of = (remote: string) => told.filter(({ result }) => result?.['remote'] === remote);
    return { child, told, of, ended: finished(child) };
  }

  async function anchorAt(name: string): Promise<AnchorProcess> {
    const root = join(folder, name);
    fs.mkdirSync(root, { recursive: true });
    return AnchorProcess.start(root);
  }

  before(async () => {
    folder = scratch();
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    lap = new InProcessDevice(join(folder, 'lap'), 'lap');
    fs.mkdirSync(desk.root);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit', '-m', 'import']);
    fs.mkdirSync(join(folder, 'anchor'));
    const workspace = await allow(join(folder, 'anchor'), desk, join(folder, 'for-anchor'));
    [anchor, stranger] = await Promise.all([anchorAt('anchor'), anchorAt('stranger')]);
    address = `${anchor.address}/${workspace}`;
    refusing = `${stranger.address}/${workspace}`;
    await desk.json(['remote', 'add', 'origin', address]);
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', address, '--out', ticket]);
    await desk.json(['sync']);
    await lap.in(folder).json(['join', ticket, lap.root]);
  });
  afterEach(async () => {
    const living = followers
      .splice(0)
      .filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    await Promise.all(living.map((child) => (child.kill('SIGKILL'), once(child, 'exit'))));
  });
  after(async () => {
    await Promise.all([anchor.stop('SIGKILL'), stranger.stop('SIGKILL')]);
    discard(folder);
  });

  it('has wn status know what was delivered while it runs', async () => {
    await Promise.all([follow(desk), follow(lap)]);
    desk.write('b.md', 'two\n');
    await desk.json(['commit']);
    await eventually('the file there', () => fs.existsSync(join(lap.root, 'b.md')));
    for (const device of [desk, lap]) {
      await eventually(`${device.name} in step`, async () => {
        const { status } = await device.run(['status', '--check']);
        return status === 0;
      });
    }
  });

  it('tells at once of a remote that refuses, goes on with the other, and ends with exit 3', async () => {
    await desk.json(['remote', 'add', 'closed', refusing]);
    const { child, of, ended } = await follow(desk);
    const [line] = await eventually('the refusal', () => of('closed').length > 0 && of('closed'));
    assert.match(String(line?.result?.['error']), /no such workspace here, or no right to it/);
    desk.write('c.md', 'three\n');
    await desk.json(['commit']);
    await eventually('it is sent', () => of('origin').some(({ result }) => result?.['sent'] === 1));
    child.kill('SIGTERM');
    const { status, stdout } = await ended;
    assert.equal(status, 3, stdout);
    await desk.json(['remote', 'remove', 'closed']);
  });

  it('follows the others where one is a folder, and tells of that', async () => {
    await desk.json(['remote', 'add', 'usb', join(folder, 'usb')]);
    const { child, of, ended } = await follow(desk);
    const [line] = await eventually('it is told', () => of('usb').length > 0 && of('usb'));
    assert.match(String(line?.result?.['error']), /a folder, so wn can’t stay connected to it/);
    await eventually('the other is in step', () => of('origin').length > 0);
    child.kill('SIGTERM');
    assert.equal((await ended).status, 3);
    await desk.json(['remote', 'remove', 'usb']);
    await desk.json(['remote', 'add', 'only', join(folder, 'usb')]);
    await desk.refuses(['sync', '--follow', 'only'], 2, 'usage');
    await desk.json(['remote', 'remove', 'only']);
  });

  it('leaves a remote that is removed, and takes up one that is added', async () => {
    const { of } = await follow(desk);
    await desk.json(['remote', 'remove', 'origin']);
    await eventually('it is told', () => of('origin').at(-1)?.result?.['error']);
    desk.write('d.md', 'four\n');
    await desk.json(['commit']);
    await desk.json(['remote', 'add', 'again', address]);
    await eventually('it is sent by the other', () => of('again').length > 0);
    assert.deepEqual(of('again')[0]?.result?.['sent'], 1);
    assert.equal(fs.existsSync(join(desk.root, '.wn/remotes/origin.json')), false);
  });
});
