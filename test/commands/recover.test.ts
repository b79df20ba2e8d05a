/**
 * A group whose voters are lost goes on from another copy; one that had more of the log is told.
 */
import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { removeFolder } from '../conform/tempdir.js';
import { Machine } from './machine.js';
import { recoverable } from './recoverable.js';

describe('wn anchors recover', function () {
  let root: string;
  let desk: Machine;
  let lap: Machine;
  let key: string;

  beforeEach(async () => {
    ({ root, desk, lap, key } = await recoverable('write,strong'));
    await lap.ok('set', 'tasks/3.md', 'by=lap');
  });
  afterEach(() => removeFolder(root));

  const away = (): void => renameSync(desk.folder, `${desk.folder}-away`);
  const back = (): void => renameSync(`${desk.folder}-away`, desk.folder);
  const code = async (machine: Machine, ...line: string[]): Promise<string | undefined> =>
    (await machine.run(...line)).failure?.code;

  it('takes the right key, and only where the group is lost', async () => {
    assert.equal(await code(desk, 'anchors', 'recover'), 'conflict');
    assert.equal(await code(lap, 'anchors', 'recover', '--key', key), 'conflict');
    away();
    assert.equal(await code(lap, 'anchors', 'recover', '--timeout', '1s'), 'denied');
    assert.equal(await code(lap, 'anchors', 'recover', '--key', `${key}-other`), 'not_found');
    writeFileSync(`${key}-other`, 'no key');
    assert.equal(await code(lap, 'anchors', 'recover', '--key', `${key}-other`), 'invalid');
  });

  it('gives no token again that the lost group had given', async () => {
    const held = await lap.ok('claim', 'tasks/1.md', '--for', '1h');
    const lost: number[] = [];
    for (let round = 0; round < 4; round++) {
      const { token } = await desk.ok('claim', 'tasks/2.md');
      lost.push(token);
      await desk.ok('release', '--token', String(token));
    }
    away();
    await lap.ok('anchors', 'recover', '--key', key, '--timeout', '1s');
    for (let round = 0; round < 8; round++) {
      const { token } = await lap.ok('claim', 'tasks/2.md');
      assert.ok(token > Math.max(held.token, ...lost), `${token} after ${lost.join()}`);
      assert.equal(
        (await lap.run('claim', 'tasks/2.md')).failure?.hint?.includes(`${token}`),
        true,
      );
      await lap.ok('renew', '--token', String(token));
      await lap.ok('set', 'tasks/2.md', `round=${round}`, '--token', String(token));
      await lap.ok('release', '--token', String(token));
    }
    assert.equal((await lap.ok('renew', 'tasks/1.md')).token, held.token);
    for (const token of lost) {
      assert.equal(await code(lap, 'renew', '--token', String(token)), 'fenced');
    }
  });

  it('a copy shows no text that was lost, though what came instead has its place', async () => {
    const strongly = async (machine: Machine, text: string): Promise<number> => {
      machine.write('a.md', text);
      return (await machine.ok('commit', '--strong')).index;
    };
    desk.write('a.md', 'one\n');
    await desk.ok('commit');
    await lap.ok('sync');
    const third = new Machine(root, 'third');
    await third.ok('clone', desk.folder, third.folder, '--as', 'third', '--act', 'write,strong');
    let lost = 0;
    for (const text of ['1\n', '2\n', 'lost\n']) lost = await strongly(desk, text);
    away();
    await lap.ok('anchors', 'recover', '--key', key, '--timeout', '1s');
    // Recovered twice: else one log has its texts at the index where the other begins a term.
    await third.ok('remote', 'add', 'lap', lap.folder);
    await third.ok('sync', 'lap');
    renameSync(lap.folder, `${lap.folder}-away`);
    await third.ok('anchors', 'recover', '--key', key, '--timeout', '1s');
    let [at, round] = [0, 0];
    while (at < lost) at = await strongly(third, `won ${(round += 1)}\n`);
    assert.equal(at, lost);
    back();
    await third.ok('sync', 'origin');
    assert.equal(desk.read('a.md'), `won ${round}\n`);
  });

  it('keeps fields, claims and receipts; what nobody there had seen is told and kept', async () => {
    const third = new Machine(root, 'third');
    await third.ok('clone', desk.folder, third.folder, '--as', 'third', '--act', 'write,strong');
    await third.ok('remote', 'add', 'lap', lap.folder);
    const { token } = await lap.ok('claim', 'tasks/1.md', '--for', '1h');
    const before = await lap.ok('set', 'tasks/2.md', 'status=doing', '--strong');
    const late = await desk.ok('set', 'tasks/2.md', 'status=late', '--strong');
    desk.write('new.md', 'strongly made\n');
    await desk.ok('commit', '--strong');
    away();
    const { upTo } = await lap.ok('anchors', 'recover', '--key', key, '--timeout', '1s');
    assert.ok(upTo >= before.index && upTo < late.index);
    assert.equal(await code(lap, 'claim', 'tasks/1.md'), 'conflict');
    await lap.ok('set', 'tasks/1.md', 'status=done', '--token', String(token));
    const after = await lap.ok('set', 'tasks/2.md', 'status=won', '--strong');
    for (const { receipt } of [before, late, after]) {
      assert.equal((await lap.ok('verify', receipt)).valid, true);
    }
    const fresh = await lap.ok('show', 'tasks/2.md', '--strong', '--receipt');
    assert.equal((await lap.ok('verify', fresh.receipt)).latest.signers.length, 1);

    // A device that hasn't heard of it is told, and knows it from then on.
    assert.equal(await code(third, 'claim', 'tasks/3.md'), 'conflict');
    await third.ok('release', '--token', String((await third.ok('claim', 'tasks/3.md')).token));

    back();
    await lap.ok('sync');
    assert.match(desk.read('tasks/2.md'), /^status: won$/m);
    assert.equal(desk.has('new.md'), false);
    const [lost] = (await desk.ok('anchors', 'status')).lost;
    assert.ok(lost.entries >= 2 && lost.from === upTo + 1);
    assert.match(
      await desk.text('anchors', 'status'),
      /recovered group lacks \d+ that were decided/,
    );
    assert.equal((await desk.ok('fsck', '--full')).viewHash, (await lap.ok('fsck')).viewHash);
    // The old voter decides no more, and asks the new group.
    assert.equal(await code(desk, 'claim', 'tasks/3.md', '--timeout', '1s'), 'no_quorum');
    await desk.ok('remote', 'add', 'lap', lap.folder);
    assert.ok((await desk.ok('claim', 'tasks/3.md')).token > after.index);
  });
});
