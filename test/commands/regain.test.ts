/** `wn recover`: with the recovery key, the device of any copy gets all rights again. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeFolder } from '../conform/tempdir.js';
import { Machine } from './machine.js';
import { recoverable } from './recoverable.js';
import { sharedClock } from './clock.js';

const WEEK_MS = 7 * 86_400_000;

describe('wn recover', function () {
  let root: string;
  let desk: Machine;
  let lap: Machine;
  let key: string;

  beforeEach(async () => {
    ({ root, desk, lap, key } = await recoverable('read'));
  });
  afterEach(() => removeFolder(root));

  async function failure(
    machine: Machine,
    ...line: string[]
  ): Promise<readonly (string | undefined)[]> {
    const { code, message } = (await machine.run(...line)).failure ?? {};
    return [code, message];
  }

  it('gives a reader whose right has ended everything, when all others are lost', async () => {
    sharedClock(desk).aheadMs = WEEK_MS;
    renameSync(desk.folder, `${desk.folder}-away`);
    lap.write('tasks/2.md', 'mine\n');
    assert.equal((await failure(lap, 'commit'))[0], 'denied');
    const tooEarly = await lap.run('anchors', 'recover', '--key', key);
    assert.match(tooEarly.failure?.hint ?? '', /first, with the same key: wn recover --key/);
    assert.equal((await lap.ok('recover', '--key', key)).regained, true);
    await lap.ok('commit');
    // The voter that decided claims is gone, too. For that, the same key has another command.
    assert.equal((await failure(lap, 'claim', 'tasks/1.md', '--timeout', '1s'))[0], 'no_quorum');
    await lap.ok('anchors', 'recover', '--key', key, '--timeout', '1s');
    await lap.ok('claim', 'tasks/1.md');

    const ticket = join(root, 'ticket-2');
    await lap.ok('invite', '--act', 'write,strong,admin', '--via', lap.folder, '--out', ticket);
    const third = new Machine(root, 'third');
    await third.ok('join', ticket, third.folder);
    third.write('tasks/3.md', 'third\n');
    await third.ok('sync', '--commit');
    assert.equal(lap.read('tasks/3.md'), 'third\n');

    // A device that hasn't heard of the recovery accepts commits made under it, and keeps its
    // rights.
    renameSync(`${desk.folder}-away`, desk.folder);
    await lap.ok('sync');
    assert.deepEqual([desk.read('tasks/2.md'), desk.read('tasks/3.md')], ['mine\n', 'third\n']);
    await desk.ok('set', 'tasks/2.md', 'k=1');
  });

  it('works in a copy from a backup, on a new machine', async () => {
    const backup = join(root, 'backup');
    await desk.ok('backup', backup);
    for (const lost of [desk, lap]) rmSync(lost.folder, { recursive: true });
    const fresh = new Machine(root, 'fresh');
    await fresh.ok('restore-backup', backup, fresh.folder);
    assert.equal((await failure(fresh, 'set', 'tasks/1.md', 'k=1'))[0], 'denied');
    assert.match(
      await fresh.text('recover', '--key', key),
      /^fresh may do everything here again; to end the rights of lost devices/,
    );
    await fresh.ok('set', 'tasks/1.md', 'k=1');
    await fresh.ok('invite', '--out', join(root, 'ticket-2'));
  });

  it('lets others on the machine claim in what was restored there', async () => {
    const backup = join(root, 'backup-2');
    const [restored, other] = [new Machine(root, 'restored'), new Machine(root, 'other-user')];
    const ticket = join(root, 'ticket-3');
    await desk.ok('backup', backup);
    await restored.ok('restore-backup', backup, restored.folder);
    await restored.ok('recover', '--key', key);
    await restored.ok('anchors', 'recover', '--key', key);
    const via = ['--via', restored.folder, '--act', 'write,strong'];
    await restored.ok('invite', ...via, '--out', ticket);
    await other.ok('join', ticket, other.folder);
    await other.ok('claim', 'tasks/1.md', '--timeout', '5s');
  });

  it('says what is wrong with a key or a copy, and changes nothing', async () => {
    const other = new Machine(root, 'other');
    mkdirSync(other.folder);
    await other.ok('init', '--recovery-key', `${key}-other`);
    writeFileSync(`${key}-none`, 'no key');
    const before = await lap.ok('fsck');
    assert.deepEqual(await failure(lap, 'recover', '--key', `${key}-other`), [
      'denied',
      'that recovery key is of another workspace',
    ]);
    assert.equal((await failure(lap, 'recover', '--key', `${key}-none`))[0], 'invalid');
    assert.equal((await failure(lap, 'recover', '--key', `${key}-gone`))[0], 'not_found');
    assert.match(
      (await failure(lap, '-C', desk.folder, 'recover', '--key', key))[1] ?? '',
      /is another device’s copy/,
    );
    assert.deepEqual(await lap.ok('fsck'), before);
  });

  it('outranks everybody with it, also who made the workspace', async () => {
    assert.equal((await failure(lap, 'device', 'revoke', 'desk'))[0], 'denied');
    assert.equal((await lap.ok('recover', '--key', key)).regained, true);
    assert.match(await lap.text('recover', '--key', key), /already; nothing was changed/);
    await lap.ok('device', 'revoke', 'desk');
    assert.equal((await lap.ok('recover', '--key', key)).regained, false);
    await lap.ok('set', 'tasks/1.md', 'k=after');
    await desk.ok('remote', 'add', 'lap', lap.folder);
    assert.equal((await failure(desk, 'sync', 'lap'))[0], 'denied');
  });
});
