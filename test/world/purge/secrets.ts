/** A workspace with a marked secret in each place that can hold one, and the search for them. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { filesBelow, findSecrets, storageKeysIn } from '../../support/findSecrets.js';
import type { SimMachine, SimWorld } from '../world.js';

export const SECRET = /SECRET-[a-z]+/;
export const BUCKET = 's3://team/notes?endpoint=https://storage';
export const OTHER = '---\nstatus: todo\n---\nOne.\n\nTwo.\n';

/** Bytes that neither compress nor merge, with the word in each chunk. */
export function binaryWith(word: string, bytes: number): Buffer {
  const content = createHash('shake256', { outputLength: bytes }).update(word).digest();
  for (let at = 100; at < bytes - 100; at += 4_000) content.write(`${word}\0`, at);
  return content;
}

export async function startWorkspace(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('other.md', OTHER);
  ann.write('photo.bin', binaryWith('harmless', 50_000));
  ann.write(
    'private/SECRET-name.md',
    '---\nSECRET-key: SECRET-field\n---\nA SECRET-line.\n\nMore.\n',
  );
  ann.write('private/scan.bin', binaryWith('SECRET-binary', 300_000));
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  return ann;
}

/** Returns the commit whose message has a secret. */
export async function writeMoreSecrets(ann: SimMachine): Promise<string> {
  await ann.ok('mv', 'private/SECRET-name.md', 'private/login.md');
  await ann.ok('set', 'private/login.md', 'pin=SECRET-strong', '--strong');
  const lost = [
    'private/login.md',
    'pin=SECRET-refused',
    '--strong',
    '--expect',
    'private/login.md#pin=0',
  ];
  assert.equal((await ann.run('set', ...lost)).exit, 14);
  // One entry with a file that goes, and one that stays.
  ann.write('private/SECRET-created.md', 'SECRET-body\n');
  ann.write('made.md', 'Made by the group.\n');
  await ann.ok('commit', '--strong');
  ann.write('other.md', `${ann.read('other.md')}\nThree.\n`);
  return (await ann.ok('commit', '-m', 'the word is SECRET-message')).commit;
}

export async function invite(
  ann: SimMachine,
  name: string,
  ...more: string[]
): Promise<SimMachine> {
  const [machine, ticket] = [ann.world.machine(name), join(ann.world.root, `for-${name}`)];
  const act = more.includes('--act') ? [] : ['--act', 'write,strong'];
  await ann.ok('invite', ...act, '--out', ticket, ...more);
  await machine.ok('join', ticket, '.');
  return machine;
}

/** All places on all machines and in all buckets. */
export function secretsIn(world: SimWorld, pattern = SECRET, folder = world.root): string[] {
  const stored = world.network.buckets.flatMap(({ files }) =>
    [...files].map(([name, { bytes }]) => [name, bytes] as const),
  );
  const files = [...filesBelow(folder), ...(folder === world.root ? stored : [])];
  return findSecrets(files, pattern, storageKeysIn(world.root));
}

export async function assertCopiesAgree(...machines: SimMachine[]): Promise<void> {
  const hashes = [];
  for (const machine of machines) hashes.push((await machine.ok('fsck', '--full')).viewHash);
  assert.equal(new Set(hashes).size, 1, 'the copies differ');
}
