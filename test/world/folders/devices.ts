/** Devices that share a folder through one kind of remote. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SimMachine, SimWorld } from '../world.js';

export const WAYS = ['folder', 'serve', 'anchor', 'bucket', 'synced folder'] as const;
export type Way = (typeof WAYS)[number];

/** Makes a workspace of the files on `desk`, and lets the others join. Returns the address. */
export async function shareFolder(
  world: SimWorld,
  way: Way,
  others: readonly SimMachine[],
): Promise<string> {
  const desk = world.machine('desk');
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('commit', '-m', 'import');
  const address = await offer(desk, way);
  for (const other of others) await joinAt(address, other);
  return address;
}

export async function joinAt(address: string, machine: SimMachine): Promise<void> {
  const desk = machine.world.machine('desk');
  const right = ['--act', 'write,strong', '--expires', '365d'];
  await desk.ok('invite', ...right, '--via', address, '--out', '../ticket');
  await desk.run('sync');
  await machine.ok('join', '../ticket', '.');
  machine.remove('../ticket');
}

async function offer(desk: SimMachine, way: Way): Promise<string> {
  const { world } = desk;
  if (way === 'folder') return desk.folder;
  if (way === 'serve') return (await desk.serve('serve', '--listen', 'desk:5000')).address;
  if (way === 'anchor') {
    await desk.ok('anchors', 'add', (await world.machine('anchor').serveAnchor()).address);
    return (await desk.ok('remote', 'list')).items[0].url;
  }
  mkdirSync(join(world.root, 'box'));
  const address = way === 'bucket' ? 's3://bucket/work' : `file:${join(world.root, 'box')}`;
  await desk.ok('remote', 'add', 'origin', address);
  return address;
}

/** The content of each file, by its path. */
export function filesOn(
  { folder }: Pick<SimMachine, 'folder'>,
  below = '',
): Record<string, string> {
  const entries = readdirSync(join(folder, below), { withFileTypes: true }).flatMap((entry) => {
    const path = below + entry.name;
    if (path === '.wn') return [];
    if (entry.isFile()) return [[path, readFileSync(join(folder, path), 'latin1')] as const];
    return Object.entries(filesOn({ folder }, `${path}/`));
  });
  return Object.fromEntries(entries);
}

/** Checks that all have the same files, and a sound history in which nothing waits. */
export async function assertAlike(machines: readonly SimMachine[]): Promise<void> {
  const views = new Set<string>();
  for (const machine of machines) {
    assert.deepEqual(filesOn(machine), filesOn(machines[0]!));
    views.add((await machine.ok('fsck', '--full')).viewHash);
    assert.doesNotMatch(await machine.text('status'), /wait/);
  }
  assert.equal(views.size, 1);
}
