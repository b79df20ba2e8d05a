/**
 * The machines of a simulated run and the programs that stay running on them. Three people type
 * commands. Two workers take jobs, and one device only follows. All share a bucket. Claims are decided
 * by Ann's `wn serve`, by one anchor, or by three.
 */
import assert from 'node:assert/strict';
import type { SimCommand, SimMachine, SimWorld } from '../world.js';

export const NOTES = ['notes/a.md', 'notes/b.md'];
export const TASKS = ['tasks/a.md', 'tasks/b.md'];
/** Has the counter `count`, and the field `value`, which only strong commits write. */
export const FIELDS = 'fields.md';
export const BUCKET = 'bucket';

const SCHEMA = `types:\n  fields:\n    match: ${FIELDS}\n    fields:\n      count: { type: counter }\n`;
const WORKER = ['worker', '--for', '8s'];

/** A program that a service manager would keep running. */
export class Service {
  constructor(public command: SimCommand) {}

  restartIfEnded(): void {
    const { machine, argv, isRunning } = this.command;
    if (!isRunning) this.command = machine.start(...argv);
  }
}

export interface Cluster {
  readonly people: readonly SimMachine[];
  readonly follower: SimMachine;
  /** Every machine that has the files. */
  readonly devices: readonly SimMachine[];
  /** The anchors, or Ann's `wn serve`. Each is a remote of every other device. */
  readonly servers: readonly Service[];
  readonly services: readonly Service[];
}

export async function startCluster(world: SimWorld, anchors: number): Promise<Cluster> {
  const names = ['ann', 'ben', 'cem', 'follower', 'worker1', 'worker2'];
  const devices = names.map((name) => world.machine(name));
  const [ann, , , follower, ...workers] = devices;
  assert.ok(ann !== undefined && follower !== undefined);
  await createWorkspace(ann);
  const servers = await startServers(ann, anchors);
  const [first, ...others] = servers;
  assert.ok(first !== undefined);
  for (const device of devices.slice(1)) {
    const via = ['--via', first.address, '--out', '../ticket'];
    await ann.ok('invite', '--act', 'write,strong,execute', ...via);
    if (anchors > 0) await ann.ok('sync', first.name);
    await device.ok('join', '../ticket', '.');
    device.remove('../ticket');
    await device.ok('remote', 'remove', 'origin');
    for (const { name, address } of [first, ...others]) {
      await device.ok('remote', 'add', name, address);
    }
  }
  const people = devices.slice(0, 3);
  for (const person of people) await person.ok('remote', 'add', BUCKET, 's3://bucket/work');
  await ann.ok('sync');
  const running = servers.map(({ command }) => new Service(command));
  const clients = [
    follower.start('sync', '--follow'),
    ...workers.map((one) => one.start(...WORKER)),
  ];
  const services = [...running, ...clients.map((command) => new Service(command))];
  return { people, follower, devices, servers: running, services };
}

async function createWorkspace(founder: SimMachine): Promise<void> {
  founder.write('wn.yaml', SCHEMA);
  founder.write(FIELDS, '---\ncount: 0\nvalue: first\n---\n');
  for (const path of NOTES) founder.write(path, '# Notes\n\n');
  for (const path of TASKS) founder.write(path, '---\nstatus: todo\n---\n');
  await founder.ok('init', '--no-recovery-key');
  await founder.ok('commit', '-m', 'import');
}

async function startServers(
  founder: SimMachine,
  anchors: number,
): Promise<{ name: string; address: string; command: SimCommand }[]> {
  const { world, name } = founder;
  if (anchors === 0)
    return [{ name, ...(await founder.serve('serve', '--listen', `${name}:5000`)) }];
  const servers = [];
  for (let number = 1; number <= anchors; number++) {
    // `wn anchors add` names the remotes like this.
    const name = number === 1 ? 'anchor' : `anchor-${number}`;
    const { address, command } = await world.machine(name).serveAnchor();
    await founder.ok('anchors', 'add', address);
    const { items } = await founder.ok('remote', 'list');
    const { url } = (items as { name: string; url: string }[]).find((one) => one.name === name)!;
    servers.push({ name, address: url, command });
  }
  return servers;
}
