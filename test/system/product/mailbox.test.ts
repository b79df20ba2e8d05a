/** Two devices behind a relay, seldom online at the same time: the changes of each arrive. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { finished, startWn } from '../../support/program.js';
import { eventually } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { ConnectingDevice } from '../../support/inProcessDevice.js';
import { portOf, serveThrough, startRelay, type Daemon } from './relayed.js';
import { copyFolder } from '../../conform/tempdir.js';

describe('the mailbox at a relay', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let relay: Daemon;
  let served: Daemon;
  let desk: Device;
  let lap: Device;
  const started: Daemon['child'][] = [];

  beforeEach(async () => {
    folder = scratch();
    relay = await startRelay(join(folder, 'home-relay'));
    desk = new ConnectingDevice(join(folder, 'desk'), 'desk');
    lap = new ConnectingDevice(join(folder, 'lap'), 'lap');
    fs.mkdirSync(desk.root);
    await desk.json(['init']);
    served = await serveThrough(desk, relay.address);
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', served.address, '--out', ticket]);
    await lap.in(folder).json(['join', ticket, lap.root]);
  });
  afterEach(() => {
    for (const child of [served.child, relay.child, ...started.splice(0)]) child.kill('SIGKILL');
    discard(folder);
  });

  /** Returns whether the change went into the mailbox. */
  async function sync(file: string): Promise<boolean> {
    lap.write(file, `${file}\n`);
    const { result } = await lap.json(['sync', '-m', file]);
    const [remote] = result?.['remotes'] as readonly Record<string, unknown>[];
    return remote?.['mailbox'] === true;
  }
  const addressOf = async (device: Device): Promise<string> => {
    const { result } = await device.json(['id']);
    return `${relay.address}/${String(result?.['device']).replace('did:key:', '')}`;
  };
  const isAtDesk = (file: string): boolean => fs.existsSync(join(desk.root, file));
  const items = (): number =>
    fs
      .readdirSync(join(folder, 'home-relay/relay'), { recursive: true, encoding: 'utf8' })
      .filter((path) => /\/\d/.test(path)).length;
  const follow = (device: Device, env = {}): Daemon['child'] => {
    const { root, home: WN_HOME } = device;
    const child = startWn(['-C', root, 'sync', '--follow'], {
      env: { WN_HOME, ...env },
    });
    started.push(child);
    return child;
  };

  it('takes the first work of a device that has just joined', async () => {
    await served.stop('SIGTERM');
    assert.ok(await sync('first.md'));
    served = await serveThrough(desk, relay.address);
    assert.ok(isAtDesk('first.md'));
  });

  it('takes what a device lacks that was never met through a relay', async () => {
    await served.stop('SIGTERM');
    const ticket = join(folder, 'near');
    await desk.json(['invite', '--act', 'write', '--via', desk.root, '--out', ticket]);
    const pad = new ConnectingDevice(join(folder, 'pad'), 'pad');
    await pad.in(folder).json(['join', ticket, pad.root]);
    await pad.json(['sync']);
    await pad.json(['remote', 'add', 'away', served.address]);
    pad.write('far.md', 'far\n');
    await pad.json(['commit']);
    const { result } = await pad.json(['sync', 'away']);
    const [remote] = result?.['remotes'] as readonly Record<string, unknown>[];
    assert.equal(remote?.['mailbox'], true);
    served = await serveThrough(desk, relay.address);
    assert.ok(isAtDesk('far.md'));
  });

  it('gets nothing for a device whose right has ended', async () => {
    await desk.json(['remote', 'add', 'lap', await addressOf(lap)]);
    await sync('lap.md');
    desk.write('before.md', 'before\n');
    await desk.json(['sync', 'lap']);
    const before = items();
    assert.ok(before > 0);
    const { result } = await lap.json(['id']);
    await desk.json(['device', 'revoke', String(result?.['device'])]);
    desk.write('after.md', 'after\n');
    const { status, stdout } = await desk.run(['--json', 'sync', 'lap']);
    assert.notEqual(status, 0, stdout);
    assert.match(stdout, /no valid right to this workspace/);
    assert.match(stdout, /wn remote remove lap/);
    assert.equal(items(), before);
  });

  it('is looked into by one whose line to the relay was lost', async () => {
    served.child.kill('SIGSTOP');
    await relay.stop('SIGKILL');
    relay = await startRelay(join(folder, 'home-relay'), `127.0.0.1:${portOf(relay.address)}`);
    assert.ok(await sync('meanwhile.md'));
    served.child.kill('SIGCONT');
    await eventually('it has come', () => isAtDesk('meanwhile.md'));
  });

  it('repairs a device that was rolled back, although the two are never there together', async () => {
    await desk.json(['remote', 'add', 'lap', await addressOf(lap)]);
    const parts = [lap.root, lap.home];
    for (const part of parts) copyFolder(part, `${part}.image`);
    await sync('week.md');
    await served.stop('SIGTERM');
    for (const part of parts) {
      // The folders stay, so that the copy keeps its place mark.
      for (const name of fs.readdirSync(part, { recursive: true, encoding: 'utf8' }))
        if (fs.statSync(join(part, name)).isFile()) fs.rmSync(join(part, name));
      copyFolder(`${part}.image`, part);
    }
    await sync('today.md');
    await sync('later.md');
    assert.match((await desk.run(['--json', 'sync'])).stdout, /another history/);
    await lap.json(['sync']);
    await desk.json(['sync']);
    assert.ok(isAtDesk('today.md') && isAtDesk('later.md'));
    assert.ok(fs.existsSync(join(lap.root, 'week.md')));
  });

  it('moves with the relay', async () => {
    await served.stop('SIGTERM');
    assert.ok(await sync('before.md'));
    await relay.stop('SIGKILL');
    relay = await startRelay(join(folder, 'home-new'));
    const moved = served.address.replace(/:\d+\//, `:${portOf(relay.address)}/`);
    await lap.json(['remote', 'add', 'origin', moved]);
    assert.ok(await sync('after.md'));
    served = await serveThrough(desk, relay.address);
    assert.ok(isAtDesk('before.md') && isAtDesk('after.md'));
  });

  it('is a way to be in step for two that are never there together', async () => {
    await served.stop('SIGTERM');
    await desk.json(['remote', 'add', 'lap', await addressOf(lap)]);
    await sync('lap.md');
    desk.write('desk.md', 'desk\n');
    await desk.json(['sync', '--commit']);
    await lap.json(['sync']);
    await desk.json(['sync']);
    assert.ok(isAtDesk('lap.md') && fs.existsSync(join(lap.root, 'desk.md')));
    for (const device of [lap, desk]) {
      // By now each device has heard that the other holds everything, and remembers it.
      for (const _ of [1, 2]) await device.json(['sync']);
      await device.json(['status', '--check']);
      await device.json(['schedule', 'run', '--quiet', '--tolerate', '1d']);
      const { result } = await device.json(['status']);
      const [remote] = result?.['remotes'] as readonly Record<string, unknown>[];
      assert.deepEqual([remote?.['ahead'], remote?.['behind']], [0, 0]);
    }
    await desk.json(['remote', 'add', 'again', await addressOf(lap)]);
    await desk.json(['sync']);
    await desk.json(['status', '--check']);
  });

  it('is looked into for the device that a new remote names', async () => {
    const ticket = join(folder, 'near');
    await desk.json(['invite', '--act', 'write', '--via', desk.root, '--out', ticket]);
    const pad = new ConnectingDevice(join(folder, 'pad'), 'pad');
    await pad.in(folder).json(['join', ticket, pad.root]);
    await pad.json(['remote', 'add', 'lap', await addressOf(lap)]);
    pad.write('pad.md', 'pad\n');
    await pad.json(['commit']);
    await pad.json(['sync', 'lap']);
    await lap.json(['remote', 'add', 'pad', await addressOf(pad)]);
    await lap.json(['sync', 'pad']);
    assert.ok(fs.existsSync(join(lap.root, 'pad.md')));
  });

  it('is filled and emptied by those who follow', async () => {
    await served.stop('SIGTERM');
    follow(lap);
    lap.write('followed.md', 'followed\n');
    await lap.json(['commit']);
    await eventually('it lies there', () => items() > 0);
    await desk.json(['remote', 'add', 'lap', await addressOf(lap)]);
    follow(desk);
    await eventually('it has come', () => isAtDesk('followed.md'));
  });

  it('has what was committed soon, and at the latest when its sender stops following', async () => {
    await served.stop('SIGTERM');
    const follower = follow(lap, { WN_LOG: 'debug' });
    const told = finished(follower);
    let log = '';
    follower.stderr.on('data', (bytes: Buffer) => (log += bytes.toString()));
    const pausesMs = (): number[] => (log.match(/(?<=again in )\d+(?= ms)/g) ?? []).map(Number);
    await eventually('a long pause between attempts', () => pausesMs().some((ms) => ms > 7_000));
    const attempts = pausesMs().length;
    lap.write('soon.md', 'soon\n');
    const before = items();
    await lap.json(['commit']);
    await eventually('it lies there', () => items() > before);
    assert.equal(
      pausesMs().length,
      attempts,
      'the mail has waited for the next attempt to connect',
    );
    lap.write('last.md', 'last\n');
    await lap.json(['commit']);
    follower.kill('SIGINT');
    const { stdout } = await told;
    assert.equal(stdout.match(/offline/g)?.length, 1, stdout);
    served = await serveThrough(desk, relay.address);
    assert.ok(isAtDesk('soon.md') && isAtDesk('last.md'));
  });

  it('says so where something does not fit, and that it waits here', async () => {
    await served.stop('SIGTERM');
    lap.write('large.bin', randomBytes(17 * 1_048_576));
    await lap.json(['commit', '--force']);
    const text = await lap.refuses(['sync'], 15, 'unreachable');
    assert.match(text, /no room for large\.bin .* mailbox at the relay is full/);
    assert.match(text, /your work is safe.*carry the commits there in a file: wn bundle/s);
    await lap.json(['bundle', join(folder, 'carried')]);
    await desk.json(['unbundle', join(folder, 'carried')]);
    assert.ok(isAtDesk('large.bin'));
  });
});
