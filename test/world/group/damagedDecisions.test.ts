/** Damage to the ledger and to Raft's state heals without a hint, while a healthy copy exists. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import { countOn, strongFile, threeAnchors } from './counting.js';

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

describe('damaged decisions', function () {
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

  it('show in status and doctor, once fsck has found them', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      await (
        await countOn(ann)
      )(3);
      FAULTS['flipped']!(strongFile(ann, 'log'), Buffer.alloc(0));
      assert.equal((await ann.run('fsck')).exit, 16);
      for (const line of [['status', '--check'], ['doctor'], ['fsck']]) {
        const { exit, result } = await ann.run(...line);
        assert.notEqual(exit, 0, line[0]);
        assert.match(
          JSON.stringify(result),
          /(decisions after entry \d+ of the|this copy’s) strong log/,
        );
      }
    }));

  it('come back before a commit, if the index was rebuilt without them', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      await countOn(ann);
      await ann.ok('set', 't.md', 'n=1', '--strong', '-m', 'a message is a commit of its own');
      await ann.ok('clone', '.', join(world.root, 'copy'));
      await ann.ok('remote', 'add', 'copy', join(world.root, 'copy'));
      fs.rmSync(strongFile(ann, 'log'));
      await ann.ok('reindex');
      ann.write('note.md', 'New.\n');
      assert.match((await ann.run('commit')).failure!.hint!, /wn sync/);
      await ann.ok('sync', '--commit');
      assert.deepEqual([ann.read('t.md'), ann.read('note.md')], ['---\nn: 1\n---\n', 'New.\n']);
      await ann.ok('status', '--check');
    }));

  for (const name of ['flipped', 'gone'])
    it(`go on after one command, if the only voter’s seat is ${name}`, () =>
      inWorld(async (world) => {
        const ann = world.machine('ann');
        const draw = await countOn(ann);
        await draw(2);
        FAULTS[name]!(strongFile(ann, 'seat'), Buffer.alloc(0));
        const { failure } = await ann.run('set', 't.md', 'n++', '--strong');
        assert.match(failure!.message, /the record of its vote is damaged or missing/);
        assert.match(failure!.hint!, /: wn anchors recover$/);
        assert.match(JSON.stringify(await ann.run('doctor')), /"repair\\?":\\?"wn anchors recover/);
        await ann.ok('anchors', 'recover', '--skip', '0');
        await draw();
        await ann.ok('doctor');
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
