/** Capabilities as commands show them: their owners, their reach, whether they are valid. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Machine, workspaceOfTwo, type Json } from './machine.js';
import { sharedClock } from './clock.js';

const DAY_MS = 86_400_000;

describe('wn cap', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n', 'tasks/1.md': '1\n' }));
    await lap.ok('set', 'a.md', 'k=1');
    await lap.ok('sync');
  });
  afterEach(() => dispose());

  async function capOf(name: string): Promise<Json> {
    const { items } = await desk.ok('cap', 'list');
    return items.find((item: Json) => item.deviceName === name);
  }

  it('lists devices and tickets, with who let them in', async () => {
    const { items, total } = await desk.ok('cap', 'list');
    const kinds = items.map((item: Json) => [item.deviceName, item.kind, item.byName]);
    assert.equal(total, 3);
    assert.deepEqual(kinds, [
      ['desk', 'device', null],
      ['lap', 'device', 'desk'],
      [null, 'ticket', 'desk'],
    ]);
    assert.match(await desk.text('cap', 'list'), /lap +write until .* by desk\n/);
    const page = await desk.ok('cap', 'list', '--limit', '2');
    assert.equal((await desk.ok('cap', 'list', '--after', page.next)).items[0].kind, 'ticket');
  });

  it('shows one by the beginning of its id, with what it rests on', async () => {
    const { cap } = await capOf('lap');
    const shown = await desk.ok('cap', 'show', cap.slice(0, 8));
    assert.equal(shown.cap, cap);
    assert.deepEqual(
      shown.chain.map((link: Json) => link.kind),
      ['device', 'ticket', 'device'],
    );
    assert.match(await desk.text('cap', 'show', cap), /held by lap did:key:/);
    const { failure } = await desk.run('cap', 'show', 'zzzzzzzz');
    assert.deepEqual([failure?.code, /wn cap list/.test(failure?.hint ?? '')], ['not_found', true]);
  });

  it('tells the folder of a right by where it is now', async () => {
    const ticket = join(desk.root, 'narrow');
    await desk.ok('invite', '--path', 'tasks', '--via', desk.folder, '--out', ticket);
    const third = new Machine(desk.root, 'third');
    await third.ok('join', ticket, third.folder);
    // Before its first commit, which will carry the capability.
    assert.equal((await third.ok('cap', 'verify')).path, 'tasks');
    await third.ok('set', 'tasks/1.md', 'k=1');
    await third.ok('sync');
    await desk.ok('mv', 'tasks', 'work');
    assert.equal((await capOf('third')).path, 'work');
    await desk.ok('rm', 'work');
    assert.equal((await capOf('third')).path, null);
    assert.match(await desk.text('cap', 'list'), /third +write in a folder that is deleted/);
  });

  it('verifies link by link, and says which has ended', async () => {
    assert.equal((await lap.ok('cap', 'verify')).valid, true);
    const { cap } = await capOf('lap');
    sharedClock(desk).aheadMs = 8 * DAY_MS;
    const { exit, result, failure } = await desk.run('cap', 'verify', cap);
    assert.deepEqual([exit, result.valid, result.why], [1, false, 'The capability has expired.']);
    assert.match(failure?.message ?? '', /expired/);
    assert.deepEqual(
      result.chain.map((link: Json) => link.valid),
      [true, false, false],
    );
    assert.equal((await lap.run('cap', 'verify')).exit, 1);
    assert.equal((await desk.ok('cap', 'verify')).valid, true);
  });
});
