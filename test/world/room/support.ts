/** What the tests of full disks share. */
import assert from 'node:assert/strict';
import { createCipheriv, createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SimMachine, SimWorld } from '../world.js';

export const MB = 1_000_000;

/** Bytes that don't compress, and that differ for each seed. */
export function noise(seed: string, bytes: number): Buffer {
  const key = createHash('sha256').update(seed).digest();
  return createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(bytes));
}

export function hasNoise(machine: SimMachine, path: string, bytes: number): boolean {
  return machine.has(path) && readFileSync(join(machine.folder, path)).equals(noise(path, bytes));
}

export async function found(machine: SimMachine): Promise<SimMachine> {
  machine.write('t.md', '---\nn: 0\n---\n');
  await machine.ok('init', '--no-recovery-key');
  await machine.ok('commit', '-m', 'import');
  return machine;
}

export async function invite(world: SimWorld, host: SimMachine, name: string): Promise<SimMachine> {
  const ticket = join(world.root, `${name}.ticket`);
  await host.ok('invite', '--act', 'write,strong', '--via', host.remotes[0]!.name, '--out', ticket);
  await host.ok('sync');
  await world.machine(name).ok('join', ticket, '.');
  return world.machine(name);
}

/** All that a command prints. It must end with `exit`. */
export async function outputOf(
  machine: SimMachine,
  exit: number,
  ...argv: string[]
): Promise<string> {
  const command = machine.start(...argv);
  assert.equal((await command.wait()).exit, exit, `wn ${argv.join(' ')}: ${command.output}`);
  return command.output;
}

/** Runs the purge that `text` suggests, and returns its words. */
export async function followPurgeHint(machine: SimMachine, text: string): Promise<string> {
  const [, words] = /wn (purge [^;\n]*)/.exec(text) ?? assert.fail(text);
  await machine.ok(...words!.split(' '), '--yes');
  return words!;
}
