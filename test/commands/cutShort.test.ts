/** Only a terminal gets a list in pages by default. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { runBatch } from '../../src/cli/batch.js';
import { prepareCommand } from '../../src/cli/run.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { type Machine, workspaceOfOne } from './machine.js';

const COUNT = 55;

describe('a list without --limit', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({}));
    for (let n = 0; n < COUNT; n++) {
      desk.write(`entry${n}.md`, '---\nstatus: todo\n---\n');
      await desk.ok('commit', '-m', `entry${n}`);
    }
  });
  after(() => dispose());

  const entriesIn = (text: string): number => new Set(text.match(/entry\d+/g)).size;

  for (const [line, atTerminal] of [
    ['list', 50],
    ['list --at HEAD', 50],
    ['ready', 20],
    ['log', 50],
    ['log --graph', 50],
  ] as const) {
    it(`is complete in a pipe and in JSON, and a page at a terminal: wn ${line}`, async () => {
      const argv = line.split(' ');
      const { text, notices } = await desk.run(...argv);
      assert.deepEqual([entriesIn(text), notices], [COUNT, '']);
      assert.equal(entriesIn(JSON.stringify(await desk.forScript(...argv))), COUNT);
      assert.equal(entriesIn(await desk.onTerminal(...argv, '--json')), COUNT);
      assert.equal(entriesIn(await desk.onTerminal(...argv)), atTerminal);
      assert.equal(entriesIn(await desk.onTerminal(...argv, '-n', '0')), COUNT);
      assert.equal(entriesIn(await desk.text(...argv, '--limit', '5')), 5);
    });
  }

  it('has all the rest after a cursor', async () => {
    const { next } = await desk.forScript('list', '--limit', '2');
    const rest = await desk.forScript('list', '--after', next);
    assert.deepEqual([rest.items.length, rest.next], [COUNT - 2, null]);
  });

  it('has every right in a pipe', async () => {
    for (let n = 0; n < COUNT; n++) await desk.ok('invite', '--via', desk.folder);
    for (const argv of [['cap', 'list'], ['audit'], ['audit', 'entry0.md']]) {
      const { items, total, next } = await desk.ok(...argv);
      assert.ok(total > COUNT, argv.join(' '));
      assert.deepEqual([items.length, next], [total, null], argv.join(' '));
    }
  });

  it('prints a history of several tables whole and in order', async () => {
    const all = Array.from({ length: 1_010 }, (_, n) => `step${n}`);
    const lines = all.map((message) => `set entry0.md step=${message} -m ${message}\n`);
    const context = desk.context();
    assert.equal(await runBatch(context, Readable.from([Buffer.from(lines.join(''))])), 0);
    await (await prepareCommand(['log'], context)).command.run();
    await closeRepositorySession(context);
    assert.deepEqual(context.stdout.text.match(/step\d+$/gm), all.reverse());
  });
});
