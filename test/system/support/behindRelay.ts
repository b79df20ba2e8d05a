/**
 * Devices in separate networks, which can only reach a relay, commit and push to each other.
 * Then every commit must reach every device. Reports the time that
 * this takes after the last push.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { spawnSync } from 'node:child_process';
import { Device, discard, scratch } from '../../support/device.js';
import { daemon, type Daemon } from '../product/relayed.js';
import { eventually } from '../../support/anchor.js';
import { Network, type Node } from './namespaces.js';

const PORT = 5_100;
const ARRIVE_MS = 60_000;

interface Member {
  readonly device: Device;
  readonly node: Node;
  readonly server: Daemon;
}

/** Characters of each server's log to print after a failure. */
const LOG_CHARS = 2_000;

/** Commits on `count` nodes in parallel. Returns the figures. */
export async function runBehindRelay(count: number, rounds: number): Promise<string> {
  const folder = scratch();
  const network = new Network();
  const daemons: Daemon[] = [];
  try {
    const members = await gather(network, folder, count, daemons);
    assertApart(members);
    const written: string[] = [];
    const pushesMs: number[] = [];
    await Promise.all(members.map((member) => work(member, members, rounds, written, pushesMs)));
    const lastMs = performance.now();
    await eventually('every commit on every node', () => allStand(members, written), ARRIVE_MS);
    const arrivedMs = performance.now() - lastMs;
    await assertSame(members, written.length);
    const pushP50Ms = pushesMs.sort((a, b) => a - b)[pushesMs.length >> 1] ?? 0;
    return (
      `${count} nodes, ${written.length} commits: all on all ${arrivedMs.toFixed(0)} ms after the ` +
      `last push; commit and push to all took ${pushP50Ms.toFixed(0)} ms (median)`
    );
  } catch (error) {
    // Servers report their errors only in their own logs.
    for (const { log } of daemons) console.error(log().slice(-LOG_CHARS));
    throw error;
  } finally {
    for (const each of daemons) await each.stop('SIGTERM');
    network.close();
    discard(folder);
  }
}

/**
 * Creates the relay and the nodes connected to it. Their devices share a workspace and know each
 * other.
 */
async function gather(
  network: Network,
  folder: string,
  count: number,
  daemons: Daemon[],
): Promise<readonly Member[]> {
  const middle = network.node('relay');
  const home = join(folder, 'relay');
  const relay = await daemon(['relay', '--listen', `:${PORT}`], home, {
    launcher: middle.launcher,
  });
  daemons.push(relay);
  const devices = await workspaceOf(folder, count);
  const members: Member[] = [];
  for (const [i, device] of devices.entries()) {
    const node = network.node(`n${i}`);
    const url = `wn+relay://${network.cross(node, middle)}:${PORT}`;
    const line = ['-C', device.root, 'serve', '--relay', url];
    const server = await daemon(line, device.home, { launcher: node.launcher });
    daemons.push(server);
    members.push({ device: device.startedBy(node.launcher), node, server });
  }
  for (const [i, { device, server }] of members.entries()) {
    const own = /^[^/]*\/\/[^/]*/.exec(server.address)?.[0] ?? '';
    for (const [k, other] of members.entries()) {
      if (k === i) continue;
      const there = other.server.address.replace(/^[^/]*\/\/[^/]*/, own);
      await device.json(['remote', 'add', `n${k}`, there]);
    }
  }
  return members;
}

async function workspaceOf(folder: string, count: number): Promise<readonly Device[]> {
  const first = new Device(join(folder, 'n0'), 'n0');
  mkdirSync(first.root);
  await first.json(['init']);
  const ticket = join(folder, 'ticket');
  await first.json(['invite', '--act', 'write', '--via', first.root, '--out', ticket]);
  const devices = [first];
  for (let i = 1; i < count; i++) {
    const device = new Device(join(folder, `n${i}`), `n${i}`);
    await device.in(folder).json(['join', ticket, device.root]);
    await device.json(['remote', 'remove', 'origin']);
    devices.push(device);
  }
  return devices;
}

/** Checks that nodes can't reach each other directly. */
function assertApart(members: readonly Member[]): void {
  for (const { node } of members) {
    for (const other of members) {
      if (other === member(node, members)) continue;
      const route = spawnSync('ip', ['-n', node.name, 'route', 'get', other.node.address]);
      assert.notEqual(route.status, 0, `${node.name} has a way to ${other.node.name}`);
    }
  }
}

const member = (node: Node, members: readonly Member[]): Member | undefined =>
  members.find((each) => each.node === node);

async function work(
  { device, node }: Member,
  members: readonly Member[],
  rounds: number,
  written: string[],
  pushesMs: number[],
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    const file = `${node.name}-${round}.md`;
    device.write(file, `${file}\n`);
    written.push(file);
    const beganMs = performance.now();
    const { result } = await device.json(['push', '-m', file, '--retry', '30s']);
    pushesMs.push(performance.now() - beganMs);
    assert.equal((result?.['remotes'] as unknown[]).length, members.length - 1);
  }
}

/** Returns true if every pushed file is on every device. */
function allStand(members: readonly Member[], files: readonly string[]): boolean {
  return members.every(({ device }) => files.every((file) => existsSync(join(device.root, file))));
}

async function assertSame(members: readonly Member[], files: number): Promise<void> {
  const shown = await Promise.all(
    members.map(async ({ device }) => {
      const { result } = await device.json(['fsck']);
      assert.deepEqual(result?.['problems'], []);
      return {
        viewHash: result['viewHash'],
        frontier: result['frontier'],
        commits: result['commits'],
      };
    }),
  );
  for (const each of shown) assert.deepEqual(each, shown[0]);
  assert.ok(Number(shown[0]?.commits) >= files, 'a commit is missing');
}
