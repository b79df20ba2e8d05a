/** The commits and trees of a Git storage. The expected ids are from `git mktree` and `git commit-tree`. */
import assert from 'node:assert/strict';
import { filesOfCommit, makeCommit } from '../../src/node/storage/git/gitObjects.js';
import { makeGitObject, type GitObjectWithId } from '../../src/node/storage/git/gitPack.js';

const { id: EMPTY } = makeGitObject('blob', Buffer.of());
const FILES = ['b', 'a.1', 'a'].map((name) => ({ name, id: EMPTY }));

function filesOf(commit: GitObjectWithId, ...others: readonly GitObjectWithId[]) {
  const packed = [commit, ...others].map(
    ({ id, kind, bytes }) => [id, { kind, size: bytes.length, read: () => bytes }] as const,
  );
  return filesOfCommit(new Map(packed), commit.id);
}

const entry = (modeAndName: string): string => `${modeAndName}\0${'x'.repeat(20)}`;

async function namesIn(entries: string, author = 'ann <> 1 +0000') {
  const tree = makeGitObject('tree', Buffer.from(entries));
  const commit = makeGitObject('commit', Buffer.from(`tree ${tree.id}\nauthor ${author}\n\n`));
  return (await filesOf(commit, tree))?.map(({ name }) => name);
}

describe('a commit in a Git storage', () => {
  it('has the bytes that Git would write', async () => {
    const [first, tree] = await makeCommit(FILES, null, 1_700_000_000);
    const [second] = await makeCommit([], first.id, 1_700_000_000);
    assert.equal(second.id, '37dff1e0eab31e1c44092cadc3e183b9d18cdc78');
    for (const { id, kind, bytes } of [first, tree])
      assert.equal(makeGitObject(kind, bytes).id, id);
  });

  it('gives its files back, if its tree has arrived', async () => {
    const [commit, tree] = await makeCommit(FILES, null, 1);
    assert.deepEqual(await filesOf(commit, tree), FILES.toReversed());
    assert.equal(await filesOf(commit), null);
    assert.deepEqual(await filesOf(...(await makeCommit([], null, 1))), []);
  });

  it('gives no folders, symlinks or submodules', async () => {
    const entries = ['40000 a', '120000 b', '160000 c', '100755 d', '100644 e'].map(entry);
    assert.deepEqual(await namesIn(entries.join('')), ['d', 'e']);
  });

  it('is read whatever its author is', async () => {
    assert.deepEqual(await namesIn(entry('100644 a'), ' <'.repeat(1_000)), ['a']);
  });

  const refused = {
    'half an entry': '100644 a',
    'entries without names': entry('100644').repeat(100) + entry('100644 a'),
    'a name that leaves the folder': entry('100644 ../a'),
  };
  for (const [what, entries] of Object.entries(refused)) {
    it(`is refused with ${what}`, () => assert.rejects(namesIn(entries), { code: 'invalid' }));
  }
});
