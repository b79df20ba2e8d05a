/** An old backup that was copied over a repository, into the same files, forks no history. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Machine, workspaceOfOne } from './machine.js';
import { sharedClock } from './clock.js';
import { copyFolder } from '../conform/tempdir.js';

describe('a repository that was set back in place', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n', 'b.md': 'b\n', 'c.md': 'c\n' }));
    lap = new Machine(desk.root, 'lap');
    await desk.ok('clone', '.', lap.folder, '--as', 'lap', '--act', 'write,strong');
    await desk.ok('set', 'a.md', 'k=1', '--strong');
  });
  afterEach(() => dispose());

  const copy = (from: string, to: string): void =>
    copyFolder(from, to, { preserveTimestamps: true });
  const save = (name = 'saved'): void => copy(join(desk.folder, '.wn'), join(desk.root, name));
  const setBack = (name = 'saved'): void => copy(join(desk.root, name), join(desk.folder, '.wn'));

  async function expectAlike(): Promise<void> {
    await lap.ok('sync');
    assert.equal((await desk.ok('fsck')).viewHash, (await lap.ok('fsck')).viewHash);
  }

  it('goes on in a log of its own, and gets back what others have', async () => {
    save();
    await desk.ok('set', 'b.md', 'k=lost');
    await lap.ok('sync');
    setBack();
    await desk.ok('set', 'c.md', 'k=new');
    await expectAlike();
    assert.deepEqual((await desk.ok('show', 'b.md')).fields, { k: 'lost' });
    assert.deepEqual((await lap.ok('show', 'c.md')).fields, { k: 'new' });
  });

  it('decides as before where others have its decisions', async () => {
    await desk.ok('remote', 'add', 'lap', lap.folder);
    save();
    await desk.ok('claim', 'b.md');
    await lap.ok('sync');
    setBack();
    assert.equal((await desk.run('claim', 'b.md')).failure?.code, 'conflict');
    await expectAlike();
  });

  it('begins a new group where nobody has all of them, and others follow', async () => {
    save();
    await desk.ok('set', 'b.md', 'k=lost', '--strong');
    await lap.ok('sync');
    await desk.ok('set', 'b.md', 'k=lost too', '--strong');
    setBack();
    await desk.ok('set', 'b.md', 'k=new', '--strong');
    await expectAlike();
    assert.deepEqual((await lap.ok('show', 'b.md')).fields, { k: 'new' });
    await lap.ok('claim', 'c.md');
  });

  it('hands out no number again, unless the user gives the lost decisions up', async () => {
    const draw = async (): Promise<unknown> =>
      (await desk.ok('set', 'a.md', 'k++', '--strong')).values.k;
    const assertRefused = async (machine: Machine): Promise<void> => {
      const { failure } = await machine.run('set', 'a.md', 'k++', '--strong', '--timeout', '1s');
      assert.equal(failure?.code, 'no_quorum');
    };
    save();
    assert.equal(await draw(), 2);
    await lap.ok('sync');
    setBack();
    await assertRefused(desk);
    await lap.ok('sync');
    save('newer');
    assert.equal(await draw(), 3);
    setBack('newer');
    await assertRefused(desk);
    await desk.ok('anchors', 'recover', '--skip', '0');
    assert.equal(await draw(), 3);
    await expectAlike();
  });

  it('gives greater tokens than ever, also from an older backup and with its clock set back', async () => {
    const tokens: number[] = [];
    const claim = async (): Promise<void> => {
      const { token } = await desk.ok('claim', 'b.md');
      tokens.push(token);
      await desk.ok('release', 'b.md');
    };
    save('older');
    await claim();
    setBack('older');
    await claim();
    save('newer');
    await claim();
    setBack('newer');
    await claim();
    setBack('older');
    await claim();
    sharedClock(desk).aheadMs = -90 * 86_400_000;
    setBack('older');
    await claim();
    assert.deepEqual(
      tokens,
      [...new Set(tokens)].sort((a, b) => a - b),
    );
  });
});
