/** A device is revoked while it follows: it is told so and cut off, and the others are not. */
import assert from 'node:assert/strict';
import { withoutAnchorSecret } from '../../../src/app/remotes/connect/address.js';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { finished, startWn } from '../../support/program.js';
import { allow, AnchorProcess, eventually } from '../../support/anchor.js';
import { AnchorGroup } from '../support/anchorgroup.js';
import { skip } from '../../support/skip.js';
import { served, Sshd, whyNoSshd } from '../support/sshd.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('a device that is revoked', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  const running: (() => unknown)[] = [];

  beforeEach(async () => {
    folder = scratch();
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
  });
  afterEach(async () => {
    for (const stop of running.splice(0).reverse()) await stop();
    discard(folder);
  });

  /** Returns its first output, and the way it ends. */
  async function start(device: Device, ...line: readonly string[]) {
    const env = { WN_HOME: device.home, ...device.env };
    const child = startWn(['--json', '-C', device.root, ...line], { env });
    const ended = finished(child);
    running.push(() => (child.kill('SIGKILL'), ended));
    const [said] = (await once(createInterface({ input: child.stdout }), 'line')) as [string];
    return { said, ended };
  }

  /**
   * Two devices follow at an address. The revoked one ends by itself, the other gets new changes.
   */
  async function expectCut(
    address: string,
    env: Readonly<Record<string, string>> = {},
    ...more: readonly string[]
  ): Promise<void> {
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', address, '--out', ticket]);
    await desk.json(['sync']);
    const ann = new InProcessDevice(join(folder, 'ann'), 'ann').with(env);
    const bob = new InProcessDevice(join(folder, 'bob'), 'bob').with(env);
    for (const one of [ann, bob]) {
      await one.in(folder).json(['join', ticket, one.root, ...more]);
      one.write(`${one.name}.md`, 'here I am\n');
      await one.json(['sync', '-m', 'first']);
    }
    const { ended } = await start(ann, 'sync', '--follow');
    await start(bob, 'sync', '--follow');
    await desk.json(['sync']);
    const { result } = await ann.json(['id']);
    await desk.json(['device', 'revoke', String(result?.['device'])]);
    await desk.json(['sync']);
    const { status, stdout } = await ended;
    assert.equal(status, 12, stdout);
    assert.match(stdout, /your right to this workspace has ended/);
    desk.write('later.md', 'later\n');
    await desk.json(['sync', '-m', 'later']);
    await eventually('it has come', () => existsSync(join(bob.root, 'later.md')));
    assert.equal(existsSync(join(ann.root, 'later.md')), false);
  }

  it('while it follows an anchor, is cut off there', async () => {
    const root = join(folder, 'anchor');
    const workspace = await allow(root, desk, join(folder, 'for-anchor'));
    const anchor = await AnchorProcess.start(root);
    running.push(() => anchor.stop('SIGKILL'));
    await desk.json(['remote', 'add', 'origin', `${anchor.address}/${workspace}`]);
    await expectCut(anchor.address);
  });

  it('while it follows the device that revokes it', async () => {
    const { said } = await start(desk, 'serve', '--listen', '127.0.0.1:0');
    await expectCut((JSON.parse(said) as { address: string }).address);
  });

  it('the same by ssh', async function () {
    const why = whyNoSshd();
    if (why !== null) skip(this, why);
    const sshd = await Sshd.start(join(folder, 'sshd'));
    running.push(() => sshd.stop());
    const env = { WN_SSH_COMMAND: sshd.command() };
    await expectCut(sshd.url(desk.root), env, '--serve-command', served(folder, desk));
  });

  it('as a remote is said to be one, with how to leave it out', async () => {
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write', '--via', desk.root, '--out', ticket]);
    const ann = new InProcessDevice(join(folder, 'ann'), 'ann');
    await ann.in(folder).json(['join', ticket, ann.root]);
    ann.write('ann.md', 'here I am\n');
    await ann.json(['sync', '-m', 'first']);
    const { said } = await start(ann, 'serve', '--listen', '127.0.0.1:0');
    const { address } = JSON.parse(said) as { address: string };
    await desk.json(['remote', 'add', 'lap', address]);
    await desk.json(['sync', 'lap']);
    const { device } = (await ann.json(['id'])).result ?? {};
    await desk.json(['device', 'revoke', String(device)]);
    assert.match(await desk.refuses(['sync', 'lap'], 12, 'denied'), /wn remote remove lap/);
  });
});

describe('a group of anchors', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let group: AnchorGroup;
  before(async () => {
    group = await AnchorGroup.begin(3, 3);
  });
  after(() => group.clear());

  it('a revoked device and a voter that has not heard of it get nothing past the leader, which has', async () => {
    const { desk, folder } = group;
    const leader = (await group.leader()).address;
    const { result } = await desk.json(['remote', 'list']);
    const remotes = result?.['items'] as readonly { name: string; url: string }[];
    const unheard = remotes.find(({ url }) => !url.startsWith(leader));
    assert(unheard !== undefined);
    const ticket = join(folder, 'ticket');
    const rights = ['--act', 'write,strong', '--via', unheard.url];
    await desk.json(['invite', ...rights, '--out', ticket]);
    await desk.json(['sync']);
    const ann = new InProcessDevice(join(folder, 'ann'), 'ann');
    await ann.in(folder).json(['join', ticket, ann.root]);
    const { token } = (await ann.json(['claim', 'tasks/1.md'])).result ?? {};
    await ann.json(['release', '--token', String(token)]);
    ann.write('ann.md', 'here I am\n');
    await ann.json(['sync', '-m', 'first']);
    await desk.json(['sync']);
    const { device } = (await ann.json(['id'])).result ?? {};
    await desk.json(['device', 'revoke', String(device)]);
    await desk.json([
      'sync',
      ...remotes.flatMap(({ name }) => (name === unheard.name ? [] : name)),
    ]);
    assert.notEqual((await ann.run(['claim', 'tasks/1.md', '--timeout', '3s'])).status, 0);
    await desk.json(['claim', 'tasks/1.md']);
    await desk.json(['sync']);
    await ann.refuses(['claim', 'tasks/2.md'], 12, 'denied');
  });

  const deviceOf = ({ address }: AnchorProcess): string =>
    `did:key:${new URL(withoutAnchorSecret(address)).username}`;

  it('a revoked anchor votes no more, also where it led', async () => {
    const { desk } = group;
    const revoked = await group.leader();
    const leader = deviceOf(revoked);
    const { result } = await desk.json(['device', 'revoke', leader]);
    assert.deepEqual(result?.['voters'], [{ device: leader, votes: false }]);
    const members = await group.members();
    assert.deepEqual([members.length, members.some(({ device }) => device === leader)], [2, false]);
    await desk.json(['claim', 'tasks/3.md', '--timeout', '60s']);
    await revoked.stop('SIGTERM');
  });

  it('a revoked anchor is said to vote still where nobody can decide otherwise, with what ends it', async () => {
    const { desk } = group;
    const [stolen, ...others] = (await group.running(3)) as [AnchorProcess, ...AnchorProcess[]];
    for (const other of others) await other.stop('SIGKILL');
    const device = deviceOf(stolen);
    const advice = `wn anchors remove ${device}`;
    for (const line of [['device', 'revoke', device], ['status'], ['anchors', 'status']]) {
      const { stdout, stderr } = await desk.run(line);
      assert.ok(stdout.includes(advice), `${line.join(' ')}: ${stdout}${stderr}`);
    }
    for (const other of others) await group.restart(other);
    await desk.json([...advice.split(' ').slice(1), '--timeout', '60s']);
    assert.doesNotMatch((await desk.run(['status'])).stdout, /still a voter/);
  });
});
