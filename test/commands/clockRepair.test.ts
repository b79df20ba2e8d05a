/** What a sync says about commits from a clock that is or was ahead, before and after their repair. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { AdjustableClock } from './clock.js';
import { Machine, workspaceOfTwo, type Server } from './machine.js';

const HOUR_MS = 3_600_000;

describe('commits from a clock that is ahead', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose: () => void;
  let server: Server | null;
  /** Only that of `lap`. */
  let clock: AdjustableClock;

  function withOwnClock(machine: Machine): AdjustableClock {
    const [own, context] = [new AdjustableClock(), machine.context.bind(machine)];
    machine.context = (more) => context({ clock: own, ...more });
    return own;
  }

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' }));
    [server, clock] = [null, withOwnClock(lap)];
    for (const each of [desk, lap])
      await each.ok('remote', 'add', 'box', `file:${join(desk.root, 'box')}`);
    await lap.ok('sync');
    lap.write('a.md', 'one\ntwo\n');
    clock.aheadMs = 3 * HOUR_MS;
    await lap.ok('commit');
  });

  afterEach(async () => {
    await server?.stop();
    dispose();
  });

  async function repairAndExpectDelivery(): Promise<void> {
    clock.aheadMs = 0;
    await lap.ok('commit');
    await lap.ok('sync', 'box');
    await desk.ok('sync', 'box');
    assert.equal(desk.read('a.md'), 'one\ntwo\n');
  }

  async function expectGap(cause: RegExp): Promise<void> {
    for (const command of ['sync', 'sync', 'push']) {
      const { gaps } = await lap.partly(command, 'box');
      assert.deepEqual([gaps.length, gaps[0].kind], [1, 'clock']);
      assert.match(gaps[0].message, cause);
      assert.match(gaps[0].message, /: wn commit && wn sync$/);
      await lap.ok('pull', 'box');
    }
  }

  it('fail a sync to a storage whose own clock is right', async () => {
    await expectGap(/this clock is 3 hours ahead of that of box/);
    await repairAndExpectDelivery();
  });

  it('fail no sync if the storage’s clock is only some minutes behind', async () => {
    clock.aheadMs = 0;
    await lap.ok('commit');
    lap.write('a.md', 'one\ntwo\nthree\n');
    clock.aheadMs = HOUR_MS / 4;
    await lap.ok('sync', 'box', '--commit');
  });

  it('fail a sync to a storage once this clock is right', async () => {
    clock.aheadMs = 0;
    await expectGap(/the other devices will hold back 1 commit from here/);
    await repairAndExpectDelivery();
  });

  it('fail a sync that leaves them in a mailbox', async () => {
    clock.aheadMs = 0;
    server = await desk.serve('relay', '--listen', '127.0.0.1:0');
    const relayed = await desk.serve('serve', '--relay', server.address);
    await lap.ok('remote', 'set-url', 'origin', relayed.address);
    await lap.ok('pull', 'origin').finally(relayed.stop);
    const { gaps } = await lap.partly('sync', 'origin');
    assert.match(gaps[0].message, /the other devices will hold back 1 commit from here/);
    await lap.ok('commit');
    await lap.ok('sync', 'origin');
  });

  it('fail no sync if another device’s clock agrees', async () => {
    withOwnClock(desk).aheadMs = clock.aheadMs;
    desk.write('b.md', 'b\n');
    await desk.ok('commit');
    await lap.ok('sync', 'origin');
    await lap.ok('sync', 'box');
  });

  async function expectNoSuspicion(machine: Machine): Promise<void> {
    for (let round = 0; round < 3; round++) {
      const { result, text, notices } = await machine.run('sync');
      assert.doesNotMatch(JSON.stringify([result, text, notices]), /restored|withholds/);
    }
  }

  async function serveDesk(...callers: readonly Machine[]): Promise<void> {
    server = await desk.serve('serve', '--listen', '127.0.0.1:0');
    for (const each of callers) await each.ok('remote', 'set-url', 'origin', server.address);
  }

  async function joinTab(): Promise<Machine> {
    const [tab, ticket] = [new Machine(desk.root, 'tab'), join(desk.root, 'ticket-2')];
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
    await tab.ok('join', ticket, tab.folder);
    return tab;
  }

  for (const isInStorage of [false, true])
    it(`make no server seem restored after their repair${isInStorage ? ', if a storage keeps them' : ''}`, async () => {
      const tab = await joinTab();
      await serveDesk(lap, tab);
      if (!isInStorage) await lap.ok('remote', 'remove', 'box');
      for (const each of [lap, tab]) await expectNoSuspicion(each);
      clock.aheadMs = 0;
      await lap.ok('commit');
      for (const each of [lap, tab]) await expectNoSuspicion(each);
      await lap.ok('sync');
      assert.equal(tab.read('a.md'), 'one\ntwo\n');
    });

  it('make no server seem restored that has never got them', async () => {
    const tab = await joinTab();
    await desk.ok('remote', 'remove', 'box');
    await serveDesk(tab);
    await tab.ok('remote', 'add', 'box', `file:${join(desk.root, 'box')}`);
    await lap.ok('pull', 'origin');
    await lap.run('sync', 'box');
    await expectNoSuspicion(tab);
    assert.deepEqual([(await tab.ok('status')).pending, (await desk.ok('status')).pending], [1, 0]);
    withOwnClock(tab).aheadMs = clock.aheadMs;
    await expectNoSuspicion(tab);
  });
});
