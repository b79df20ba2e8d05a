/** How many deps a commit has. `test/simulation/deps.ts` checks that they are enough. */
import assert from 'node:assert/strict';
import { checkFormat } from '../../src/app/doctor/formatCheck.js';
import { parseRights } from '../../src/caps/acts.js';
import { commitsBeyond, frontierNow } from '../../src/repo/history/frontier.js';
import { EARLY_COMMITS } from '../../src/repo/index/deps.js';
import { segmentPath } from '../../src/repo/log/segment.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { SEED } from '../support/seed.js';

const WRITE = parseRights('write');

function commitsAt({ replica: { history } }: Device) {
  return [...commitsBeyond(history, frontierNow(history), new Map())];
}

function depsAt(device: Device): readonly number[] {
  return commitsAt(device).map((ref) => device.replica.history.commit(ref).header.deps.length);
}

describe('the deps of runners before format 4', function () {
  it('stay few while each runner adds a folder, deletes an old one, and edits shared files', async () => {
    const world = await World.begin(SEED, 1);
    const { first } = world;
    const ticket = await world.invite(first, WRITE);
    for (let build = 0; build < 12; build++) {
      const runner = await world.admitWith(ticket, first, true);
      world.passTime();
      runner.files.save(`builds/${build}/${build}.txt`, `${build}`.repeat(build + 1));
      runner.files.save('latest.txt', `${build}\n`);
      runner.files.save('state.md', `---\nbuild: ${build}\n---\n`);
      if (build >= 4) runner.files.rm(`builds/${build - 4}`);
      await runner.work.commit({ message: null });
      await world.sync(runner, first);
    }
    // The founder, the first runner, the one whose folder goes, and the last one.
    assert.equal(Math.max(...depsAt(first)), 4);
    assert.equal(first.replica.view.children('builds')?.length, 4);
    assert.deepEqual(listConflicts(first.replica), []);
  });

  it('lead through the late commits of a runner that keeps its folder', async () => {
    const world = await World.begin(SEED, 1);
    const { first } = world;
    const ticket = await world.invite(first, WRITE);
    const admit = (): Promise<Device> => world.admitWith(ticket, first, true);
    const commit = async (device: Device, count = 1) => {
      await world.sync(device, first);
      for (let made = 0; made < count; made++)
        await device.work.change('', (draft) => draft.keep());
      await world.sync(device, first);
      const log = device.replica.author.writingLog();
      return { log, seq: device.replica.history.log(log)!.folded };
    };
    const lasting = await admit();
    const before = await commit(lasting, EARLY_COMMITS);
    const between = await commit(await admit());
    await commit(await admit());
    const after = await commit(lasting);
    const { history } = first.replica;
    assert(history.inPast(between, after) && !history.isKnownTo(between, after));
    assert(!history.inPast(between, before));
  });
});

describe('deps in format 4', () => {
  async function upgradedWorld() {
    const world = await World.begin(SEED, 1);
    const { first } = world;
    await first.work.change(null, (draft) => draft.add({ op: 'format', version: 4 }));
    const ticket = await world.invite(first, WRITE);
    return { world, first, admit: () => world.admitWith(ticket, first, false) };
  }

  it('are one for an edit, a move, a delete and a revocation, whoever wrote before', async () => {
    const { world, first, admit } = await upgradedWorld();
    const work = async (change: (files: Device['files']) => void): Promise<Device> => {
      const member = await admit();
      world.passTime();
      change(member.files);
      await member.work.commit({ message: null });
      await world.sync(member, first);
      return member;
    };
    const writers: Device[] = [];
    for (let turn = 0; turn < 5; turn++) {
      const text = `---\nturn: ${turn}\n---\n${'A line.\n'.repeat(turn)}`;
      writers.push(await work((files) => files.save('notes/shared.md', text)));
    }
    await work((files) => files.move('notes', 'old'));
    await work((files) => files.rm('old'));
    const cap = writers[0]!.replica.author.held[0]!.id;
    await first.work.change(null, (draft) =>
      draft.add({ op: 'revoke', cap, cut: null, spared: [] }),
    );
    const { history, view } = first.replica;
    assert.equal(Math.max(...depsAt(first)), 1);
    assert.equal(view.entry('old'), null);
    assert.deepEqual(listConflicts(first.replica), []);
    assert(commitsAt(first).every((ref) => history.record(ref)?.state === 'live'));
  });

  it('are what the doctor advises to an administrator, once each commit names many', async () => {
    const world = await World.begin(SEED, 1);
    const { first } = world;
    const ticket = await world.invite(first, WRITE);
    const members: Device[] = [];
    const addWriters = async (count: number): Promise<void> => {
      while (members.length < count) {
        const member = await world.admitWith(ticket, first, false);
        await member.work.change('', (draft) => draft.keep());
        await world.sync(member, first);
        members.push(member);
      }
    };
    await addWriters(20);
    assert.deepEqual(checkFormat(first), []);
    await addWriters(33);
    assert.match(JSON.stringify(checkFormat(first)), /about 5\d\d bytes.*wn upgrade-format/);
    assert.deepEqual(checkFormat(members.at(-1)!), []);
    await first.work.change(null, (draft) => draft.add({ op: 'format', version: 4 }));
    assert.deepEqual(checkFormat(first), []);
  });

  it('reveal a lost log that only an earlier log of another device names', async () => {
    const { world, first, admit } = await upgradedWorld();
    const [ann, ben] = [await admit(), await admit()];
    const write = (device: Device) => device.work.change('', (draft) => draft.keep());
    await write(ann);
    await world.sync(ben, ann);
    await write(ben);
    await ben.replica.transact(() => ben.replica.author.startNewLog());
    await write(ben);
    await world.sync(first, ben);
    await write(first);
    assert.equal(first.replica.history.logsOfDevice(ben.replica.device).length, 2);
    const [lost] = first.replica.history.logsOfDevice(ann.replica.device);
    await first.ports.storage.remove(segmentPath(lost!, 0, 'tail'));
    await assert.rejects(first.reindex(), /built on are gone/);
  });

  it('name concurrent commits once', async () => {
    const { world, first, admit } = await upgradedWorld();
    const members = [await admit(), await admit(), await admit()];
    for (const member of members) await member.work.change('', (draft) => draft.keep());
    for (const member of members) await world.sync(member, first);
    const depsOfNext = async (device: Device): Promise<number> => {
      await world.sync(device, first);
      await device.work.change('', (draft) => draft.keep());
      const { history, author } = device.replica;
      const log = author.writingLog();
      return history.commit({ log, seq: history.log(log)!.folded }).header.deps.length;
    };
    await first.work.change('', (draft) => draft.keep());
    assert.equal(Math.max(...depsAt(first)), members.length);
    assert.equal(await depsOfNext(members[0]!), 1);
  });
});
