/** One of three anchors has a bad disk or a wrong clock. Everybody goes on with the other two. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { rounds } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { DiskFault } from '../process.js';
import type { SimMachine, SimWorld } from '../world.js';

async function threeAnchors(world: SimWorld) {
  const ann = world.machine('ann');
  ann.write('t.md', '---\nn: 0\n---\n');
  ann.write('job.md', 'a job\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  const anchors = [];
  for (const name of ['a1', 'a2', 'a3']) {
    anchors.push(await world.machine(name).serveAnchor());
    await ann.ok('anchors', 'add', anchors.at(-1)!.address);
  }
  await ann.ok('set', 't.md', 'n++', '--strong');
  await ann.ok('sync');
  await world.advance(3_000);
  return { ann, anchors };
}

/** Sets up the anchors, and returns one in that role, with a ticket that names it first. */
async function withPatient(world: SimWorld, role: string) {
  const { ann, anchors } = await threeAnchors(world);
  const { members } = await ann.ok('anchors', 'status');
  const { address } = members.find(({ state }: { state: string }) => state === role);
  const { command } = anchors.find((anchor) => address.startsWith(anchor.publicAddress))!;
  const names = ann.remotes.toSorted(
    (a, b) => Number(b.url === address) - Number(a.url === address),
  );
  const via = names.flatMap(({ name }) => ['--via', name]);
  await ann.ok('invite', '--act', 'write', ...via, '--out', join(world.root, 'ticket'));
  await world.advance(3_000);
  return { ann, patient: command };
}

async function within(limitMs: number, machine: SimMachine, ...argv: string[]): Promise<void> {
  const command = machine.start(...argv);
  assert.equal((await command.wait(limitMs)).exit, 0, `wn ${argv.join(' ')}: ${command.output}`);
}

/** Each strong request has its default time-out. */
async function assertWorkGoesOn(world: SimWorld, ann: SimMachine, first: string): Promise<void> {
  const ben = world.machine('ben');
  const steps: Record<string, () => Promise<void>> = {
    async sync() {
      ann.write('synced.md', 'text\n');
      await within(9_000, ann, 'sync', '-m', 'more');
    },
    async strong() {
      ann.write('t.md', `${ann.read('t.md')}a commit that goes with the request\n`);
      await ann.ok('commit', '-m', 'more');
      await within(6_000, ann, 'set', 't.md', 'n++', '--strong');
    },
    claim: () => within(6_000, ann, 'claim', 'job.md', '--for', '1h'),
    join: () => within(15_000, ben, 'join', join(world.root, 'ticket'), '.'),
  };
  for (const name of new Set([first, ...Object.keys(steps)])) await steps[name]!();
  ann.write('pushed.md', 'text\n');
  await ann.ok('commit', '-m', 'more');
  await within(9_000, ann, 'push');
  await within(9_000, ben, 'sync');
  assert.deepEqual([ben.has('pushed.md'), /^n: 2$/m.test(ben.read('t.md'))], [true, true]);
}

async function problemsOf(ann: SimMachine): Promise<string> {
  const doctor = ann.start('doctor');
  assert.notEqual((await doctor.wait(40_000)).exit, 0, doctor.output);
  return doctor.output;
}

async function assertHealthy(world: SimWorld, ann: SimMachine, afterMs: number): Promise<void> {
  await world.advance(afterMs);
  await ann.ok('set', 't.md', 'n++', '--strong');
  await ann.ok('sync');
  await world.advance(2_000);
  const { findings } = await ann.ok('doctor');
  assert.deepEqual(
    findings.filter(({ level }: { level: string }) => level === 'problem'),
    [],
  );
}

/** The first four have each role, each first command, and each of the doctor’s findings. */
const DISKS: readonly (readonly [DiskFault, role: string, first: string, named: RegExp])[] = [
  ['fsync hangs', 'leader', 'strong', /its disk hangs/],
  ['write hangs', 'leader', 'sync', /doesn’t answer/],
  ['write ENOSPC', 'leader', 'claim', /its disk is full/],
  ['fsync EIO', 'follower', 'join', /its disk has failed/],
  ['fsync hangs', 'follower', 'join', /its disk hangs/],
  ['write EIO', 'leader', 'strong', /its disk has failed/],
  ['fsync EIO', 'follower', 'sync', /its disk has failed/],
];

describe('one sick anchor of three', function () {
  for (const [fault, role, first, named] of DISKS.slice(0, rounds(DISKS.length, 4))) {
    it(`stops nobody: ${fault} at the ${role}, first in a ${first}`, () =>
      inWorld(async (world) => {
        const { ann, patient } = await withPatient(world, role);
        patient.process.setDiskFault(fault);
        await assertWorkGoesOn(world, ann, first);
        await world.advance(10_000);
        assert.match(await problemsOf(ann), named);
        patient.process.setDiskFault(null);
        // After a failed fsync, a process can't know what its disk holds.
        if (fault === 'fsync EIO') await patient.stop().then(() => patient.machine.serveAnchor());
        await assertHealthy(world, ann, fault === 'write ENOSPC' ? 61_000 : 12_000);
      }));
  }

  for (const [way, offMs] of Object.entries({ ahead: 3_600_000, behind: -3_600_000 })) {
    it(`stops nobody: the leader’s clock is ${way}`, () =>
      inWorld(async (world) => {
        const { ann, patient } = await withPatient(world, 'leader');
        patient.machine.clock.jump(offMs);
        await assertWorkGoesOn(world, ann, 'strong');
        assert.match(await problemsOf(ann), /clock/);
        patient.machine.clock.jump(-offMs);
        await assertHealthy(world, ann, 1_000);
      }));
  }
});
