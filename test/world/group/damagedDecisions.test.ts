/** Damage to the ledger and to Raft's state heals without a hint, while a healthy copy exists. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

type Fault = (file: string, older: Buffer) => void;

const change = (file: string, edit: (bytes: Buffer) => Buffer) =>
  fs.writeFileSync(file, edit(fs.readFileSync(file)));
const flipAt = (share: number) => (file: string) =>
  change(file, (bytes) => {
    bytes[Math.floor(bytes.length * share)]! ^= 1;
    return bytes;
  });

const FAULTS: Record<string, Fault> = {
  flipped: flipAt(0.5),
  zeroed: (file) => change(file, (bytes) => bytes.fill(0, 0, Math.min(bytes.length, 1024))),
  cut: (file) => change(file, (bytes) => bytes.subarray(0, bytes.length >> 1)),
  older: (file, older) => fs.writeFileSync(file, older),
  gone: (file) => fs.rmSync(file),
};

function strongFile({ folder }: SimMachine, name: string): string {
  const root = join(folder, 'root');
  const hosted = fs.existsSync(root) && fs.readdirSync(root).find((one) => one.length > 40);
  return join(hosted ? join(root, hosted) : folder, '.wn/strong', name);
}

/** Returns a function that draws the next number, and checks that it is the next. */
async function countOn(ann: SimMachine) {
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

async function threeAnchors(world: SimWorld) {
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
  return { ann, draw, machines, start, kill, assertAllVote };
}

describe('damaged decisions', function () {
  this.timeout(120_000);

  it('come back to the only voter from its remote, before it decides again', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      const draw = await countOn(ann);
      await draw(10);
      await ann.ok('clone', '.', join(world.root, 'copy'));
      await ann.ok('remote', 'add', 'copy', join(world.root, 'copy'));
      for (const [name, fault] of Object.entries(FAULTS)) {
        for (const file of ['log', 'outcomes', 'places', 'hashes']) {
          if (file !== 'log' && name !== 'flipped') continue;
          const older = fs.readFileSync(strongFile(ann, file));
          await draw();
          await ann.ok('sync');
          fault(strongFile(ann, file), older);
          await ann.run('fsck');
          await draw();
          await ann.ok('sync');
          await ann.ok('fsck', '--full');
          assert.deepEqual((await ann.ok('anchors', 'status')).lost, [], `${file} ${name}`);
        }
      }
    }));

  for (const file of ['log', 'raft']) {
    it(`in an anchor’s file ${file} cost no vote`, () =>
      inWorld(async (world) => {
        const { draw, machines, start, kill, assertAllVote } = await threeAnchors(world);
        for (const [turn, fault] of Object.values(FAULTS).entries()) {
          const machine = machines[turn % 3]!;
          const older = fs.readFileSync(strongFile(machine, file));
          await draw();
          await world.advance(500);
          fault(strongFile(machine, file), older);
          // Some faults meet a running voter first.
          if (turn % 2 === 0) await draw();
          await kill(machine);
          await start(machine);
          await assertAllVote();
        }
        await draw();
      }));
  }

  it('are put together from three anchors that have each lost another piece', () =>
    inWorld(async (world) => {
      const { ann, draw, machines, start, kill, assertAllVote } = await threeAnchors(world);
      for (let round = 0; round < 6; round++) await draw().then(() => world.advance(300));
      for (const machine of machines) await kill(machine);
      for (const [at, machine] of machines.entries()) {
        fs.rmSync(strongFile(machine, 'state'), { force: true });
        flipAt([0.7, 0.8, 0.95][at]!)(strongFile(machine, 'log'));
        if (at > 0) fs.rmSync(strongFile(machine, 'raft'));
        await start(machine);
      }
      // Ann stays away, so only the anchors can help each other.
      await world.advance(70_000);
      for (const machine of machines)
        assert.deepEqual(fs.readdirSync(strongFile(machine, 'set-aside')), []);
      await assertAllVote();
      await draw();
      await ann.ok('doctor');
    }));
});
