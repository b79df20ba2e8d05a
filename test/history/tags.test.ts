/** Moves of tags that no command would make, and tags in an export. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { mock } from 'node:test';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { History } from '../../src/repo/history/history.js';
import type { Replica } from '../../src/repo/replica.js';
import { tagOp, type StoredMove } from '../../src/repo/tags/format.js';
import { findTag } from '../../src/repo/tags/moves.js';
import { Machine, workspaceOfOne } from '../commands/machine.js';
import { whyNoGitServer } from '../support/gitserver.js';
import { skip } from '../support/skip.js';

/** Commits a move that differs from the one of the tag `v1`. */
async function commitMove(
  machine: Machine,
  change: (v1: StoredMove, replica: Replica) => Partial<StoredMove>,
): Promise<void> {
  const context = machine.context();
  const { replica, own } = await openCurrentRepository(context);
  const v1 = findTag(replica, 'v1')!;
  const op = tagOp(replica.root, { ...v1, ...change(v1, replica) });
  await own.change(null, (draft) => draft.add(op));
  await closeRepositorySession(context);
}

describe('a tag', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.txt': 'one\n' }));
    await desk.ok('tag', 'v1', '-m', 'tested');
  });
  afterEach(() => dispose());

  async function joinBen(): Promise<Machine> {
    const [ben, ticket] = [new Machine(desk.root, 'ben'), join(desk.root, 'ticket')];
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    await ben.ok('join', ticket, ben.folder);
    return ben;
  }

  it('ignores moves without the right execute, and proposals that the group didn’t accept', async () => {
    const ben = await joinBen();
    await commitMove(ben, (_, { author }) => ({ name: 'own', cap: author.held[0]!.id }));
    await commitMove(ben, () => ({ name: 'borrowed' }));
    await commitMove(ben, () => ({ state: null }));
    await commitMove(desk, () => ({
      name: 'asked',
      proposal: { nonce: '0'.repeat(32), after: 0 },
    }));
    await ben.ok('sync');
    assert.equal(await desk.text('tag'), 'v1\n');
    assert.equal((await desk.ok('conflicts')).items.length, 0);
  });

  it('is made and found without reading the moves of other tags', async () => {
    const commitsRead = async (...argv: string[]): Promise<number> => {
      const reads = mock.method(History.prototype, 'commit').mock;
      await desk.ok(...argv).finally(() => reads.restore());
      return reads.callCount();
    };
    const work = async (name: string) => [
      await commitsRead('tag', name),
      await commitsRead('show', 'v1:a.txt'),
    ];
    await work('first');
    const amongFew = await work('few');
    for (let n = 0; n < 30; n++) await commitMove(desk, () => ({ name: `other/${n}` }));
    assert.deepEqual(await work('many'), amongFew);
    await desk.ok('reindex');
    assert.equal((await desk.ok('tag', '--show', 'other/7')).moves.length, 1);
  });

  it('is refused if the files differ from its hash, or commits are missing', async () => {
    await commitMove(desk, ({ state }) => ({
      name: 'odd',
      state: { ...state!, id: '0'.repeat(64) },
    }));
    await commitMove(desk, ({ state }) => ({
      name: 'early',
      state: { ...state!, heads: state!.heads.map((head) => ({ ...head, seq: 99 })) },
    }));
    desk.write('b.txt', 'two\n');
    for (const [name, problem] of [
      ['odd', /computes other files/],
      ['early', /haven’t arrived/],
    ] as const) {
      const { failure } = await desk.run('restore', '.', '--at', name, '--exact');
      assert.match(failure?.message ?? '', problem);
      assert.match((await desk.ok('tag', '--show', name)).problem, problem);
      assert.equal((await desk.run('tag', 'live', name)).exit, 1);
    }
    assert.ok(desk.has('b.txt'));
  });

  it('becomes a Git tag with the same files, also if older work arrived after it', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const ben = await joinBen();
    ben.write('late.txt', 'late\n');
    await ben.ok('commit');
    desk.write('b.txt', 'two\n');
    await desk.ok('commit', '-m', 'second');
    await desk.ok('tag', 'site/v2');
    await ben.ok('sync');
    const out = join(desk.root, 'out');
    desk.env['PATH'] = process.env['PATH'] ?? '';
    assert.deepEqual((await desk.ok('export', 'git', out)).tags, ['site/v2', 'v1']);
    const git = (...args: string[]) =>
      execFileSync('git', ['-C', out, ...args], { encoding: 'utf8' });
    assert.equal(git('ls-tree', '--name-only', 'v1'), 'a.txt\n');
    assert.equal(git('ls-tree', '--name-only', 'site/v2'), 'a.txt\nb.txt\n');
    assert.match(git('tag', '-n', '--merged', 'main'), /^v1 +tested\n$/);
  });
});
