/** Commits that were stripped or altered on the way: refused, named, and fetched again. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Commit } from '../../src/core/model/commit.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import {
  alterBundle,
  alterRun,
  changeStoredCommits,
  withoutContent,
} from '../support/alteredBundle.js';
import { Machine, workspaceOfTwo, type Answer, type Workspace } from './machine.js';
import { copyFolder } from '../conform/tempdir.js';

type Change = (commit: Commit) => Commit;

const FIRST = 'Pay 100 to Ann.\n\nThanks.\n';
const WHOLE = `${FIRST}STOP: do not pay.\nLater.\n`;

const isStop = ({ groups }: Commit): boolean =>
  groups.some((bytes) => Buffer.from(bytes ?? []).includes('STOP'));
const strip: Change = (commit) => (isStop(commit) ? withoutContent(commit) : commit);
const alter: Change = (commit) => ({
  ...commit,
  groups: commit.groups.map((bytes) =>
    Buffer.from(Buffer.from(bytes!).toString('latin1').replace('STOP', 'GO!!'), 'latin1'),
  ),
});

/** Changes the commits in a copy's logs, which leaves it as an earlier version could. */
function changeLogs({ folder }: Machine, change: Change): void {
  changeStoredCommits(folder, change);
  fs.rmSync(join(folder, '.wn/index'), { recursive: true });
}

/** Runs `work` while every copy changes the commits that it sends. */
async function whileSending<T>(change: Change, work: () => Promise<T>): Promise<T> {
  const { since } = ReplicaStore.prototype;
  ReplicaStore.prototype.since = function (...question) {
    return [...since.apply(this, question)].map((run) => alterRun(run, this.workspace, change));
  };
  return work().finally(() => (ReplicaStore.prototype.since = since));
}

function assertRefused({ exit, result, failure }: Answer, why: RegExp, by = 'here'): void {
  assert.equal(exit, 3, failure?.message);
  const [refused, ...others] = result.refusedCommits;
  assert.deepEqual([refused.by, refused.deviceName, others], [by, 'desk', []]);
  assert.match(failure?.message ?? '', why);
  assert.match(failure?.message ?? '', /in the log of desk.*: wn /);
}

describe('commits that lost content or were changed on the way', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose: Workspace['dispose'];
  let file: string;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'pay.md': FIRST }));
    file = join(desk.root, 'file');
    for (const [path, text] of [
      ['sound.md', 'Sound.\n'],
      ['pay.md', `${FIRST}STOP: do not pay.\n`],
      ['pay.md', WHOLE],
    ] as const) {
      desk.write(path, text);
      await desk.ok('commit', '-m', 'more');
    }
  });
  afterEach(() => dispose());

  const changeFile = (change: Change): void =>
    fs.writeFileSync(file, alterBundle(fs.readFileSync(file), change));

  for (const [fault, change, why] of [
    ['stripped', strip, /content was left out/],
    ['altered', alter, /signature doesn’t match/],
  ] as const) {
    it(`are refused in a bundle if ${fault}, and can arrive later`, async () => {
      await desk.ok('bundle', file);
      changeFile(change);
      const answer = await lap.run('unbundle', file);
      assertRefused(answer, why);
      assert.equal(answer.result.refusedCommits[0].count, 2);
      assert.deepEqual([lap.read('sound.md'), lap.read('pay.md')], ['Sound.\n', FIRST]);
      await lap.ok('sync');
      assert.equal(lap.read('pay.md'), WHOLE);
    });
  }

  it('are refused by pull and clone, and in a backup', async () => {
    assertRefused(await whileSending(strip, () => lap.run('pull')), /from origin/);
    const copy = join(desk.root, 'copy');
    assertRefused(await whileSending(strip, () => desk.run('clone', '.', copy)), /from origin/);
    await desk.ok('backup', file);
    changeFile(strip);
    assertRefused(await desk.run('restore-backup', file, `${copy}2`), /from file/);
    assert.equal(fs.readFileSync(join(`${copy}2`, 'sound.md'), 'utf8'), 'Sound.\n');
  });

  it('keep out the strong commits that rest on them', async () => {
    await desk.ok('set', 'pay.md', 'checked=yes', '--strong');
    await desk.ok('bundle', file);
    changeFile(strip);
    assertRefused(await lap.run('unbundle', file), /content was left out/);
    assertRefused(await whileSending(strip, () => lap.run('pull')), /from origin/);
    assert.equal(lap.read('pay.md'), FIRST);
    await lap.ok('pull');
    assert.equal(lap.read('pay.md'), desk.read('pay.md'));
  });

  it('are named to the side that pushed them, which knows that the remote lacks them', async () => {
    await desk.ok('remote', 'add', 'lap', lap.folder);
    assertRefused(await whileSending(strip, () => desk.run('push')), /lap refused commit/, 'lap');
    assert.equal((await desk.run('status', '--check')).exit, 4);
    await desk.ok('push');
    assert.equal(lap.read('pay.md'), WHOLE);
  });

  it('are uploaded again if a storage has them without content', async () => {
    const drive = `file:${join(desk.root, 'drive')}`;
    const stick = new Machine(desk.root, 'stick');
    await desk.ok('clone', '.', stick.folder);
    const onStick = (...line: string[]) => desk.ok('-C', stick.folder, ...line);
    for (const run of [onStick, desk.ok.bind(desk), lap.ok.bind(lap)]) {
      await run('remote', 'add', 'drive', drive);
    }
    await whileSending(strip, () => onStick('push', 'drive'));
    assertRefused(await lap.run('pull', 'drive'), /from drive/);
    await desk.ok('sync', 'drive');
    await lap.ok('pull', 'drive');
    assert.equal(lap.read('pay.md'), WHOLE);
  });

  it('include chunks whose files are gone: wn fsck finds that, and a sync fetches them', async () => {
    desk.write('photo.bin', Buffer.alloc(700_000, '\0no power of two'));
    await desk.ok('commit', '-m', 'photo');
    await lap.ok('sync');
    lap.remove('.wn/blobs');
    assert.match(
      (await lap.run('fsck', '--full')).text,
      /a pack is gone.*\n.*photo\.bin can’t be read/,
    );
    await lap.ok('fsck', '--full', '--repair');
    lap.remove('.wn/blobs');
    await lap.ok('reindex');
    assert.match(await lap.text('fsck'), /^no damage: .*\n.*lacks \d+ chunks? of files/);
    await lap.ok('sync');
    assert.match(await lap.text('fsck', '--full'), /^whole/);
  });

  describe('that an earlier version has stored without content', () => {
    /** Takes the commits as the earlier version did: into the logs, and then into the files. */
    async function storeStripped(): Promise<void> {
      const tree = join(lap.folder, '.wn/tree');
      copyFolder(tree, file);
      await lap.ok('pull');
      changeLogs(lap, strip);
      fs.rmSync(tree, { recursive: true });
      fs.renameSync(file, tree);
      lap.write('pay.md', FIRST);
      await lap.ok('push');
      assert.doesNotMatch(lap.read('pay.md'), /STOP/);
    }

    it('are reported, not passed on, and completed by the next sync', async () => {
      await storeStripped();
      assert.match(await lap.text('status'), /lacks the content of commit/);
      assert.equal((await lap.run('fsck')).exit, 16);
      assert.equal((await lap.run('bundle', file)).exit, 3);
      alterBundle(fs.readFileSync(file), (commit) => {
        assert.ok(!commit.groups.includes(null));
        return commit;
      });
      await lap.ok('sync');
      assert.equal(lap.read('pay.md'), WHOLE);
      const [here, there] = [await lap.ok('fsck', '--full'), await desk.ok('fsck')];
      assert.equal(here.viewHash, there.viewHash);
      await lap.ok('status', '--check');
    });

    it('are merged with an uncommitted edit', async () => {
      await storeStripped();
      lap.write('pay.md', lap.read('pay.md').replace('100', '150'));
      await lap.ok('sync');
      await lap.ok('sync', '-m', 'raise');
      assert.equal(desk.read('pay.md'), WHOLE.replace('100', '150'));
    });

    it('aren’t replaced by an uncommitted edit that clashes with them', async () => {
      desk.write('pay.md', WHOLE.replace('100', 'STOPPED'));
      await desk.ok('commit', '-m', 'amount');
      await storeStripped();
      lap.write('pay.md', lap.read('pay.md').replace('100', '150'));
      await lap.run('sync');
      const { exit, result } = await lap.run('commit');
      assert.match(await lap.text('show', 'pay.md'), /STOP/);
      assert.equal(exit, 3);
      assert.match(result.refused[0].why, /wn commit --force pay\.md/);
      lap.write('pay.md', WHOLE.replace('100', '150'));
      await lap.ok('commit', '--force', 'pay.md');
      await lap.ok('sync');
      assert.equal(desk.read('pay.md'), WHOLE.replace('100', '150'));
    });

    it('are completed by wn fsck --repair, in a compressed segment too', async () => {
      desk.write('long.md', 'A long text.\n'.repeat(2_000));
      await desk.ok('commit', '-m', 'long');
      await storeStripped();
      assert.equal((await lap.ok('gc')).sealed, 1);
      await lap.ok('fsck', '--repair');
      assert.equal(lap.read('pay.md'), WHOLE);
    });

    it('are completed from a storage that was read before', async () => {
      const drive = `file:${join(desk.root, 'drive')}`;
      for (const machine of [desk, lap]) await machine.ok('remote', 'add', 'drive', drive);
      await desk.ok('push', 'drive');
      await lap.ok('pull', 'drive');
      changeLogs(lap, strip);
      await lap.ok('pull', 'drive');
      await lap.ok('fsck');
    });
  });
});
