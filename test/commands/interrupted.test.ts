/** Ctrl-C late in a long command keeps what is done, and the hint says how to go on. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { ProcessContext } from '../../src/cli/processContext.js';
import { prepareCommand } from '../../src/cli/run.js';
import { runToEnding } from '../../src/cli/runLine.js';
import { NO_PROGRESS } from '../../src/core/progress.js';
import { Machine, workspaceOfOne } from './machine.js';
import { deafen } from './unheard.js';

async function interruptedAtEnd(machine: Machine, argv: readonly string[]) {
  const progress = { ...NO_PROGRESS, clear: () => undefined };
  const context = machine.context({ progress }) as unknown as ProcessContext;
  const prepared = await prepareCommand(argv, context);
  const run = prepared.command.run.bind(prepared.command);
  prepared.command.run = () => run().finally(() => context.interruption.interrupt('SIGINT'));
  return (await runToEnding(context, () => Promise.resolve(prepared))).ending;
}

describe('Ctrl-C', () => {
  it('keeps a large commit that is in the log, and a clone that is writing its files', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'A.\n' });
    try {
      const text = 'A line.\n'.repeat(300);
      for (let number = 0; number < 260; number++) desk.write(`notes/${number}.md`, text);
      const committed = await desk.interruptedAt('indexing', 'commit');
      assert.match(committed.failure?.hint ?? '', /the commit was made/);
      assert.equal((await desk.ok('commit')).commit, null);

      const lap = new Machine(desk.root, 'lap');
      const cloned = await desk.interruptedAt('writing', 'clone', desk.folder, lap.folder);
      assert.match(cloned.failure?.hint ?? '', /go on with: wn -C .* pull$/);
      const status = await desk.text('-C', lap.folder, 'status');
      const warnings = status.split('\n').filter((line) => line.startsWith('!'));
      assert.equal(warnings.length, 1, status);
      assert.match(warnings[0]!, /a clone or sync hasn’t finished.*run: wn -C \S+ pull$/);
      await desk.ok('-C', lap.folder, 'pull');
      assert.equal(lap.read('notes/259.md'), text);
      assert.deepEqual((await desk.ok('-C', lap.folder, 'status')).waiting, []);
    } finally {
      dispose();
    }
  });

  it('says of a strong commit whether it was made, and the hint counts only once', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'c.md': '---\nn: 0\n---\n' });
    const interrupted = async (...argv: string[]) => {
      const { exit, failure } = await interruptedAtEnd(desk, argv);
      assert.equal(exit, 130);
      return failure?.hint;
    };
    const draw = ['set', 'c.md', 'n++', '--strong', '--timeout', '1s'];
    try {
      assert.match((await interrupted(...draw)) ?? '', /was made.*wn commit --resume/);
      await desk.ok('commit', '--resume');
      assert.match(desk.read('c.md'), /n: 1\n/);

      const hear = await deafen();
      const hint = await interrupted(...draw).finally(hear);
      assert.match(hint ?? '', /may have been made.*wn commit --resume/);
      await desk.ok('commit', '--resume');
      assert.match(desk.read('c.md'), /n: 2\n/);

      const refused = [...draw, '--expect', 'c.md#n=7'];
      assert.equal((await desk.run(...refused)).failure?.code, 'conflict');
      assert.equal(await interrupted(...refused), undefined);
    } finally {
      dispose();
    }
  });

  it('fails no clone or join that has made its copy', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'A.\n' });
    try {
      const ticket = join(desk.root, 'ticket');
      await desk.ok('invite', '--via', desk.folder, '--out', ticket);
      const lap = new Machine(desk.root, 'lap');
      for (const [machine, ...argv] of [
        [desk, 'clone', desk.folder, join(desk.root, 'twin')],
        [lap, 'join', ticket, lap.folder],
      ] as const) {
        const ending = await interruptedAtEnd(machine, argv);
        assert.deepEqual([ending.exit, ending.failure], [0, undefined], argv[0]);
      }
    } finally {
      dispose();
    }
  });
});
