/**
 * Damages stored files amid a run, once all copies have all data. Each anchor loses a different
 * kind of data. One device stays whole, and nobody types a repair: ordinary syncs must heal the rest.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import type { Seeded } from '../../sim/random.js';
import type { SimMachine, SimWorld } from '../world.js';
import type { Cluster } from './cluster.js';
import type { RunRecord } from './record.js';
import { attempt, insist, Script, type Steps } from './script.js';

const KINDS = {
  log: /\.segz?$/,
  chunk: /\/blobs\//,
  ledger: /\/strong\/log$/,
  raft: /\/strong\/raft$/,
  index: /\/index[^/]*$|\/index\//,
  tree: /\/tree\/(state|journal)$/,
};
type Kind = keyof typeof KINDS;

const ON_ANCHORS: readonly Kind[] = ['log', 'chunk', 'ledger', 'raft', 'index'];
const ON_DEVICES: readonly Kind[] = ['log', 'log', 'chunk', 'ledger', 'index', 'tree'];
const SECTOR_BYTES = 512;

/** Each returns the file's new content, or null if the file is gone. */
const HARMS: Record<string, (bytes: Buffer, at: number) => Buffer | null> = {
  'flip a bit': (bytes, at) => (bytes.writeUInt8(bytes[at]! ^ 1, at), bytes),
  'zero a sector': (bytes, at) => bytes.fill(0, at, Math.min(bytes.length, at + SECTOR_BYTES)),
  cut: (bytes, at) => bytes.subarray(0, at),
  remove: () => null,
};

export function harmed(random: Seeded, bytes: Uint8Array): { how: string; bytes: Buffer | null } {
  const [harm, apply] = random.pick(Object.entries(HARMS));
  // Some files end in zeros that are kept for later writes.
  const at = random.int(0, Math.max(0, bytes.findLastIndex(Boolean)));
  return { how: `${harm} at ${at} of ${bytes.length}`, bytes: apply(Buffer.from(bytes), at) };
}

function damageFile({ folder, world, name }: SimMachine, kind: Kind, record: RunRecord): void {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((path) => join(folder, path))
    .filter((file) => KINDS[kind].test(file.replaceAll(sep, '/')))
    .filter((file) => statSync(file).isFile() && statSync(file).size > 0);
  if (files.length === 0) return;
  const file = world.random.pick(files.sort());
  const { how, bytes } = harmed(world.random, readFileSync(file));
  record.note(`damage ${name}’s ${relative(folder, file)}: ${how}`);
  if (bytes === null) return rmSync(file);
  // In place, as a disk does it, so that programs that have the file open meet the damage.
  writeFileSync(file, bytes, { flag: 'r+' });
  truncateSync(file, bytes.length);
}

function damageBucket({ network, random }: SimWorld, record: RunRecord): void {
  const bucket = network.buckets[0]!;
  const [name, file] = random.pick([...bucket.files]);
  const { how, bytes } = harmed(random, file.bytes);
  record.note(`damage the bucket’s ${name}: ${how}`);
  bucket.write(name, bytes);
}

const noteOf = ({ name }: SimMachine): string => `after-damage-${name}.md`;
const LINES = ['Before the damage.\n', 'After the damage.\n'];

/** Gives the copies content in chunks, and files of each form that logs and chunks take. */
export async function prepareDamage({ people }: Cluster): Promise<void> {
  for (const person of people) {
    const { random } = person.world;
    person.write(`photo-${person.name}`, Buffer.concat([Buffer.alloc(1), random.bytes(40_000)]));
    person.write(noteOf(person), LINES[0]!);
    await person.ok('sync', '--commit');
    if (random.bool()) await person.ok('gc');
  }
}

export async function damageCopies(
  world: SimWorld,
  cluster: Cluster,
  record: RunRecord,
): Promise<void> {
  const { random } = world;
  // The votes of a single voter have no other copy.
  const kinds = random.shuffle(
    ON_ANCHORS.filter((kind) => kind !== 'raft' || cluster.servers.length > 1),
  );
  if (cluster.shape.anchors > 0)
    for (const { command } of cluster.servers) damageFile(command.machine, kinds.pop()!, record);
  if (random.bool()) damageBucket(world, record);
  for (const person of random.shuffle(cluster.people).slice(1)) {
    await person.stopObserving();
    if (random.chance(0.3)) await person.reboot();
    damageFile(person, random.pick(ON_DEVICES), record);
    record.damaged.add(person);
    cluster.scripts.push(new Script(world, goOnWorking(person, record)));
  }
}

/** The run's observer can't read a damaged copy. So its person does only this until it is whole. */
function* goOnWorking(machine: SimMachine, record: RunRecord): Steps {
  machine.write(noteOf(machine), LINES.join(''));
  do yield* insist(machine, 'sync', '--commit');
  while ((yield* attempt(machine, 'fsck', '--full'))?.exit !== 0);
  record.damaged.delete(machine);
  record.healed.add(machine);
}

/** True if the anchor's own `wn fsck` finds nothing. */
export async function isAnchorWhole(anchor: SimMachine): Promise<boolean> {
  const root = join(anchor.folder, 'root');
  const copy = readdirSync(root).find((name) => name.length > 40)!;
  const shell = { cwd: join(root, copy), env: { WN_HOME: join(root, 'device') } };
  return (await anchor.startWith(shell, ['fsck', '--full']).wait()).exit === 0;
}

/** What was typed on a damaged copy has arrived, and once. */
export function checkWorkAfterDamage(device: SimMachine, { healed }: RunRecord): void {
  for (const machine of healed) assert.equal(device.read(noteOf(machine)), LINES.join(''));
}
