/**
 * A laptop reaches its anchor over a link with a round trip of 600 ms, 1 Mbit/s and 2 % loss in each
 * direction. Needs root, iproute2, and Debian's vde-switch and vde-wirefilter, since not every kernel
 * has netem.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess, eventually } from '../../support/anchor.js';
import { Device, discard, scratch } from '../../support/device.js';
import { startWn } from '../../support/program.js';
import { Network, type Node } from '../support/namespaces.js';

const SERVER = '10.78.0.1';
const NOTE_MS_MAX = 10_000;

function shell({ name }: Node, script: string): string {
  return execFileSync('ip', ['netns', 'exec', name, 'sh', '-ec', script], { encoding: 'utf8' });
}

/** Each end has a cable to a bridge with a tap device, and `wirefilter` joins the two taps. */
async function connectBadly(wire: Node, ends: readonly Node[], socket: string): Promise<void> {
  for (const [n, end] of ends.entries()) {
    shell(
      wire,
      `ip link add br${n} up type bridge; ip tuntap add tap${n} mode tap
       ip link add to${n} type veth peer name eth0 netns ${end.name}
       for port in tap${n} to${n}; do ip link set $port master br${n} up; done
       tc qdisc add dev tap${n} root tbf rate 1mbit burst 16k latency 500ms`,
    );
    shell(end, `ip address add 10.78.0.${n + 1}/24 dev eth0; ip link set eth0 up`);
  }
  // Both programs end when their standard input closes.
  const start = (...words: string[]) =>
    spawn('ip', ['netns', 'exec', wire.name, ...words], { stdio: ['pipe', 'ignore', 'inherit'] });
  start('vde_switch', '--hub', '--tap', 'tap0', '--sock', socket);
  await eventually('vde_switch listens', () => existsSync(join(socket, 'ctl')), 10_000);
  start('wirefilter', '-v', `${socket}:tap://tap1`, '-d', '300', '-l', '2');
}

export async function runBadLink(): Promise<string> {
  const [folder, network] = [scratch(), new Network()];
  try {
    const [server, train] = [network.node('server'), network.node('train')];
    await connectBadly(network.node('wire'), [server, train], join(folder, 'switch'));
    return await workOverLink(folder, server, train);
  } finally {
    network.close();
    discard(folder);
  }
}

async function workOverLink(folder: string, server: Node, train: Node): Promise<string> {
  const deviceOn = ({ launcher }: Node, name: string): Device => {
    mkdirSync(join(folder, name));
    return new Device(join(folder, name), name, folder, { HOME: folder }, launcher);
  };
  const [desk, lap] = [deviceOn(server, 'desk'), deviceOn(train, 'lap')];
  const options = { listen: `${SERVER}:7000`, launcher: server.launcher };
  const anchor = await AnchorProcess.start(join(folder, 'anchor'), options);
  desk.write('task.md', 'A task.\n');
  await desk.json(['init', '--no-recovery-key']);
  await desk.json(['commit']);
  await desk.json(['anchors', 'add', anchor.address, '--timeout', '60s']);
  await desk.json(['invite', '--act', 'write,strong', '--out', '../ticket']);
  const times: string[] = [];
  const timed = async (what: string, work: Promise<unknown>): Promise<void> => {
    const startedMs = performance.now();
    await work;
    times.push(`${what} ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`);
  };
  await timed('join', lap.json(['join', '../ticket', '.']));
  lap.write('plan.md', 'A plan.\n');
  await timed('sync', lap.json(['sync', '-m', 'plan']));
  await timed('claim', lap.json(['claim', 'task.md']));
  lap.write('plan.md', 'The final plan.\n');
  await timed('strong commit', lap.json(['commit', '--strong', '-m', 'final']));

  for (const { root, home, env, launcher } of [desk, lap]) {
    const line = ['-C', root, 'up', '--foreground', '--listen', '127.0.0.1:0'];
    startWn(line, { env: { ...env, WN_HOME: home }, launcher });
  }
  lap.write('video.mp4', randomBytes(20_000_000));
  const sentBytes = (): number =>
    Number(shell(train, 'cat /sys/class/net/eth0/statistics/tx_bytes'));
  for (const name of ['first.md', 'second.md', 'third.md']) {
    const before = sentBytes();
    await eventually('the upload goes on', () => sentBytes() - before > 500_000);
    lap.write(name, 'Call me.\n');
    const hasArrived = (): boolean => existsSync(join(desk.root, name));
    await timed('note', eventually(`${name} after ${times.join(', ')}`, hasArrived, NOTE_MS_MAX));
  }
  await timed('renewal', lap.json(['renew', 'task.md']));
  assert.ok(!existsSync(join(desk.root, 'video.mp4')), 'the link was too fast');
  return times.join(', ');
}
