/** A date that was assigned in quotes is text for other programs, wherever it stands. */
import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { workspaceOfTwo, type Machine } from './machine.js';

const [ONE, TWO, THREE] = ['2026-01-01', '2026-01-02', '2026-01-03'];

/** The front matter as Jekyll and PyYAML read it, with plain dates as `Date`. */
function typed(machine: Machine, path: string): unknown {
  return parse(machine.read(path).split('---\n')[1] ?? '', { version: '1.1' });
}

describe('a date in quotes', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose: () => void;
  before(async () => {
    const note = `---\ntitle: A\n---\nText\n`;
    ({ desk, lap, dispose } = await workspaceOfTwo({
      'list.md': `---\nblock:\n  - ${ONE} # first\n---\nText\n`,
      ...{ 'both.md': note, 'strong.md': note, 'claimed.md': note },
    }));
  });
  after(() => dispose());

  it('keeps them in lists, sets and maps, and leaves plain dates plain', async () => {
    const words = [`l=["${ONE}", ${TWO}]`, `block+='${TWO}'`, `m={a: "${ONE}"}`, `tags+="${ONE}"`];
    await desk.ok('set', 'list.md', ...words);
    await desk.ok('set', 'list.md', `block+=${THREE}`);
    await lap.ok('sync');
    assert.deepEqual(typed(lap, 'list.md'), {
      block: [new Date(ONE), TWO, new Date(THREE)],
      l: [ONE, new Date(TWO)],
      m: { a: ONE },
      tags: [ONE],
    });
    assert.match(lap.read('list.md'), / # first\n/);
  });

  it('keeps them if two devices add one each', async () => {
    for (const [mine, theirs] of [
      [ONE, TWO],
      [THREE, '2026-01-04'],
    ]) {
      await desk.ok('set', 'both.md', `tags+="${mine}"`);
      await lap.ok('set', 'both.md', `tags+="${theirs}"`);
      await lap.ok('sync');
    }
    const { tags } = typed(lap, 'both.md') as { tags: string[] };
    assert.deepEqual(tags.sort(), [ONE, TWO, THREE, '2026-01-04']);
    assert.equal(desk.read('both.md'), lap.read('both.md'));
    assert.equal((await lap.ok('conflicts')).total, 0);
  });

  it('keeps them in a strong commit, and the text stays open to ordinary edits', async () => {
    await desk.ok('set', '--strong', 'strong.md', `day="${ONE}"`, `plain=${TWO}`);
    await desk.ok('new', '--strong', 'new.md', '--set', `day="${ONE}"`);
    await lap.ok('sync');
    assert.deepEqual(typed(lap, 'strong.md'), { title: 'A', day: ONE, plain: new Date(TWO) });
    assert.deepEqual(typed(lap, 'new.md'), { day: ONE });
    await desk.ok('set', '--strong', 'strong.md', `plain="${TWO}"`);
    assert.deepEqual(typed(desk, 'strong.md'), { title: 'A', day: ONE, plain: TWO });
    for (const path of ['strong.md', 'new.md']) lap.write(path, `${lap.read(path)}More\n`);
    await lap.ok('sync', '--commit');
    for (const path of ['strong.md', 'new.md']) assert.match(desk.read(path), /More\n$/);
  });

  it('keeps them in a text that the group decides', async () => {
    await desk.ok('new', '--strong', 'owned.md', '--body', 'Text', '--set', `day="${ONE}"`);
    await desk.ok('set', '--strong', 'owned.md', `days=["${TWO}"]`);
    assert.deepEqual(typed(desk, 'owned.md'), { day: ONE, days: [TWO] });
  });

  it('keeps them under a claim, whose group still decides the field', async () => {
    const { token } = await desk.ok('claim', 'claimed.md');
    const { level } = await desk.ok('set', 'claimed.md', `days=["${ONE}"]`, '--token', `${token}`);
    assert.equal(level, 'strong');
    assert.deepEqual((typed(desk, 'claimed.md') as { days: unknown }).days, [ONE]);
  });
});
