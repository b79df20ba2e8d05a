/** A large text is committed in several parts. No revision may show the file as only some parts left it. */
import assert from 'node:assert/strict';
import { workspaceOfOne } from './machine.js';

const textOf = (word) =>
  Array.from({ length: 20_000 }, (_, n) => `${n},customer ${n},region one,${word} plan\n`).join('');
const [OLD, NEW] = ['id,name\n', `id,name\n${textOf('standard')}`];

describe('a change in several parts', function () {
  let desk, dispose, parts;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'plans.csv': OLD }));
    desk.write('plans.csv', NEW);
    await desk.ok('commit', '--force', '-m', 'all plans');
    parts = (await desk.ok('log', '--each')).items.filter(({ part }) => part);
    assert.ok(parts.length > 0, 'the change fits into one commit');
  });
  afterEach(() => dispose());

  async function restoredAt(revision) {
    await desk.ok('restore', 'plans.csv', '--at', revision, '--to', 'then');
    const text = desk.read('then/plans.csv');
    desk.remove('then');
    return text;
  }

  it('is whole at the id of a part, and absent at the stamp of a part', async () => {
    for (const { commit, hlc } of parts) {
      assert.ok((await restoredAt(commit)) === NEW, `the file at ${commit} is cut off`);
      assert.ok((await restoredAt(hlc)) === OLD, `the file at ${hlc} has a part of the change`);
    }
  });

  it('is taken back whole by the hint of wn restore', async () => {
    const { text, notices } = await desk.run('restore', 'plans.csv');
    const [, revision] = /before the last change: .* --at (\w+)/.exec(text + notices);
    assert.ok((await restoredAt(revision)) === OLD, `${revision} isn't before the change`);
  });
});
