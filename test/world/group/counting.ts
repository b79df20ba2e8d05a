/** A device that draws numbers, alone or through three anchors. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import type { SimMachine, SimWorld } from '../world.js';

export function strongFile({ folder }: SimMachine, name: string): string {
  const root = join(folder, 'root');
  const hosted = fs.existsSync(root) && fs.readdirSync(root).find((one) => one.length > 40);
  return join(hosted ? join(root, hosted) : folder, '.wn/strong', name);
}

/**
 * Returns a function that puts the old bytes back into the same files, and removes newer files. A
 * snapshot of the `disk` also brings back the old inodes, so that no stamp shows a copy. One of the
 * `files`, as `rsync --inplace --delete` restores it, doesn't.
 */
export function snapshot(folder: string, of: 'disk' | 'files' = 'disk'): () => void {
  const files = () =>
    fs
      .readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .map((name) => join(folder, name))
      .filter((file) => fs.statSync(file).isFile());
  const saved = new Map(files().map((file) => [file, fs.readFileSync(file)]));
  return () => {
    const newer = files().filter((file) => !saved.has(file));
    for (const [file, bytes] of saved) {
      const hidesStamp = of === 'disk' && /reached[\\/]raft-/.test(file);
      fs.writeFileSync(file, hidesStamp ? '' : bytes, { mode: 0o600 });
    }
    // Comes last, so that no new file gets the inode of a removed one.
    for (const file of newer) fs.rmSync(file);
  };
}

/** Returns a function that draws the next number, and checks that it is the next. */
export async function countOn(ann: SimMachine) {
  ann.write('t.md', '---\nn: 0\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  let last = 0;
  return async (times = 1) => {
    for (let left = times; left > 0; left--) {
      await ann.ok('set', 't.md', 'n++', '--strong', '--timeout', '30s');
      assert.equal(ann.read('t.md'), `---\nn: ${++last}\n---\n`);
    }
  };
}

export async function threeAnchors(world: SimWorld) {
  const ann = world.machine('ann');
  const draw = await countOn(ann);
  const machines = ['a1', 'a2', 'a3'].map((name) => world.machine(name));
  const running = new Map();
  const start = async (machine: SimMachine) => running.set(machine, await machine.serveAnchor());
  for (const machine of machines) {
    await start(machine);
    await ann.ok('anchors', 'add', running.get(machine).address);
  }
  const kill = (machine: SimMachine) => running.get(machine).command.kill();
  const assertAllVote = async () => {
    await world.advance(6_000);
    const { members } = await ann.ok('anchors', 'status');
    const states = members.map(({ state }: { state: string }) => state).sort();
    assert.deepEqual(states, ['follower', 'follower', 'leader']);
  };
  const addressOf = (machine: SimMachine): string => running.get(machine).address;
  return { ann, draw, machines, addressOf, start, kill, assertAllVote };
}
