/** A commit with a wrong signature: receivers keep its bytes, and its author signs it again. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Commit } from '../../src/core/model/commit.js';
import { REFUSED_FILES_MAX } from '../../src/repo/badSignatures.js';
import { alterBundle, changeStoredCommits } from '../support/alteredBundle.js';
import { filesBelow } from '../support/findSecrets.js';
import { workspaceOfTwo, type Machine, type Workspace } from './machine.js';

const isPlan = ({ groups }: Commit): boolean =>
  groups.some((bytes) => Buffer.from(bytes ?? []).includes('PLAN'));
const signedWith = (change: (sig: Buffer) => Buffer) => (commit: Commit) =>
  isPlan(commit) ? { ...commit, sig: change(Buffer.from(commit.sig!)) } : commit;
const garbled = (byte = 7) => signedWith((sig) => sig.fill(byte));
const flipped = signedWith((sig) => ((sig[3]! ^= 1), sig));
const altered = (commit: Commit): Commit => ({
  ...commit,
  groups: commit.groups.map((bytes) =>
    Buffer.from(Buffer.from(bytes!).toString('latin1').replace('PLAN A', 'PLAN B'), 'latin1'),
  ),
});

function keptBy({ folder }: Machine): Buffer[] {
  const kept = join(folder, '.wn/damage/refused');
  return fs.existsSync(kept) ? filesBelow(kept).map(([, bytes]) => Buffer.from(bytes)) : [];
}

describe('a commit with a bad signature', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose: Workspace['dispose'];

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n' }));
    await lap.ok('sync');
    lap.write('plan.md', 'PLAN A: hunter2\n');
    await lap.ok('commit');
  });
  afterEach(() => dispose());

  async function assertArrived(): Promise<void> {
    assert.equal(desk.read('plan.md'), 'PLAN A: hunter2\n');
    for (const machine of [desk, lap]) await machine.ok('fsck', '--full');
  }

  it('is signed again in the sync that refuses it, and both sides keep the bytes', async () => {
    changeStoredCommits(lap.folder, garbled());
    assert.equal((await lap.ok('sync')).remotes[0].sent, 1);
    await assertArrived();
    for (const machine of [desk, lap]) {
      const [bytes, ...others] = keptBy(machine);
      assert(bytes!.includes(Buffer.alloc(64, 7)) && bytes!.includes('PLAN A'));
      assert.deepEqual(others, []);
    }
  });

  it('is signed again by a server from which the other side pulls', async () => {
    changeStoredCommits(lap.folder, garbled());
    const server = await lap.serve('serve', '--listen', '127.0.0.1:0');
    await desk.ok('remote', 'add', 'lap', server.address);
    await desk.ok('pull').finally(server.stop);
    await assertArrived();
  });

  it('is signed again before it goes into a storage or a bundle', async () => {
    const [box, file] = [`file:${join(desk.root, 'box')}`, join(desk.root, 'bundle')];
    for (const machine of [desk, lap]) await machine.ok('remote', 'add', 'box', box);
    changeStoredCommits(lap.folder, garbled());
    await lap.ok('bundle', file);
    changeStoredCommits(lap.folder, garbled());
    await lap.ok('push', 'box');
    await desk.ok('pull', 'box');
    await assertArrived();
    assert(!fs.readFileSync(file).equals(alterBundle(fs.readFileSync(file), garbled())));
  });

  it('is signed again by a repair, also after the index was rebuilt', async () => {
    changeStoredCommits(lap.folder, flipped);
    await lap.ok('reindex');
    assert.equal((await lap.run('fsck', '--full')).exit, 16);
    await lap.ok('fsck', '--full', '--repair');
    await lap.ok('sync');
    await assertArrived();
  });

  for (const isRebuilt of [false, true]) {
    it(`isn’t signed if its content has changed${isRebuilt ? ', and the index since' : ''}`, async () => {
      changeStoredCommits(lap.folder, altered);
      if (isRebuilt) await lap.ok('reindex');
      assert.notEqual((await lap.run('push')).exit, 0);
      assert.equal((await lap.run('fsck', '--full', '--repair')).exit, 16);
      await lap.run('push');
      assert(!desk.has('plan.md'));
    });
  }

  it('takes a bounded space, and a purge erases its content for good', async () => {
    const file = join(desk.root, 'bundle');
    await lap.ok('bundle', file);
    const sound = fs.readFileSync(file);
    const offer = async (change: (commit: Commit) => Commit): Promise<void> => {
      fs.writeFileSync(file, alterBundle(sound, change));
      assert.match((await desk.run('unbundle', file)).failure!.message, /\.wn\/damage\/refused/);
    };
    for (let byte = 0; byte < REFUSED_FILES_MAX + 2; byte++) await offer(garbled(byte));
    assert.equal(keptBy(desk).length, REFUSED_FILES_MAX);
    await desk.ok('purge', 'a.md', '--yes');
    assert.deepEqual(keptBy(desk), []);
    await offer(altered);
    assert.deepEqual(
      keptBy(desk).map((bytes) => bytes.includes('hunter2')),
      [false],
    );
  });
});
