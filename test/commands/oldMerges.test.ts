/** The index keeps the merges that a question to the history has computed. */
import assert from 'node:assert/strict';
import { repositoryLocationAt } from '../../src/app/workspace/location.js';
import { withRepositoryAt } from '../../src/app/workspace/repository.js';
import { OLD_MERGES_NOTE } from '../../src/repo/index/notes.js';
import type { Replica } from '../../src/repo/replica.js';
import { OldMerges } from '../../src/tree/versions/oldMerges.js';
import { workspaceOfTwo, type Machine } from './machine.js';

const LINES = Array.from({ length: 400 }, (_, n) => `This is paragraph ${n} of the notes.\n\n`);

describe('old merges', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  let lapsFirst: string;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': LINES.join('') }));
    for (let round = 0; round < 3; round++) {
      desk.write('a.md', desk.read('a.md').replace(`h ${round} of`, `h ${round} by desk of`));
      lap.write('a.md', lap.read('a.md').replace(`h 9${round} of`, `h 9${round} by lap of`));
      await desk.ok('commit', '-m', 'desk');
      const { commit } = await lap.ok('commit', '-m', 'lap');
      if (round === 0) lapsFirst = commit;
      await lap.ok('sync');
    }
    await desk.ok('sync');
  });
  afterEach(() => dispose());

  const withReplica = <T>(work: (replica: Replica) => T | Promise<T>): Promise<T> =>
    withRepositoryAt(desk.context(), repositoryLocationAt(desk.folder)!, async ({ replica }) =>
      work(replica),
    );
  const note = () => withReplica((replica) => replica.note(OLD_MERGES_NOTE).get());

  for (const question of [
    ['blame', 'a.md'],
    ['log', '--stat'],
  ])
    it(`are kept by wn ${question[0]}, whose answer stays the same`, async () => {
      assert.equal(await note(), null);
      const first = await desk.forScript(...question);
      const kept = await note();
      assert.notEqual(kept, null);
      assert.deepEqual(await desk.forScript(...question), first);
      assert.deepEqual(await note(), kept);
    });

  it('are dropped by a revocation, and no longer show the void edits', async () => {
    assert.match(await desk.text('blame', 'a.md'), /92 by lap/);
    await desk.ok('device', 'revoke', 'lap', '--since', lapsFirst);
    assert.equal(await note(), null);
    assert.doesNotMatch(await desk.text('blame', 'a.md'), /92 by lap/);
  });

  it('are dropped by a purge, also those of a question that ends after it', async () => {
    await desk.ok('blame', 'a.md');
    await withReplica(async (replica) => {
      const merges = new OldMerges(replica);
      merges.textAt('a.md', [], () => 'a secret');
      await desk.ok('purge', 'a.md', '--yes');
      await merges.save();
      await replica.repairIndex();
      await merges.save();
    });
    assert.equal(await note(), null);
  });

  it('come back as they were, without a merge; if the note is full, the latest question wins', async () => {
    const texts = ['', '\n', 'a\n\n\nb', 'b\na\n\nc\n\n', 'a\na\na\r\n😀', 'x'.repeat(600_000)];
    const ask = (all: readonly string[], merge: (text: string) => string) =>
      withReplica(async (replica) => {
        const merges = new OldMerges(replica);
        for (const text of all) {
          const found = merges.textAt(text.slice(0, 20), [], () => merge(text));
          assert.equal(found, text);
        }
        await merges.save();
      });
    const [same, never] = [(text: string) => text, () => assert.fail('merged again')];
    await ask(texts, same);
    await ask(texts.toReversed(), never);
    const later = [texts[3]!, 'y'.repeat(600_000)];
    await ask(later, same);
    await ask(later, never);
    await assert.rejects(ask(texts.slice(-1), never), /merged again/);
  });
});
