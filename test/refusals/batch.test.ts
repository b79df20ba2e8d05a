/** Lines that can’t run in a batch. The hints lead to one that can, or out of the batch. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { runBatch } from '../../src/cli/batch.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from '../cli/memory.js';
import { type Machine, workspaceOfOne } from '../commands/machine.js';
import { onlyDocument, type Document } from '../support/program.js';

describe('a hint in a batch', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n', 'notes/c.md': 'c\n' }));
  });
  afterEach(() => dispose());

  async function batch(line: string, cwd = desk.folder): Promise<Document> {
    const env = { WN_HOME: desk.home };
    const context = memoryContext({ cwd, env, clock: nodeClock, lockTimeoutMs: 10_000 });
    await runBatch(context, Readable.from([Buffer.from(`${line}\n`)]));
    return onlyDocument(context.stdout.text);
  }

  async function refusal(line: string): Promise<string> {
    const { error } = await batch(line);
    return `${error?.code}: ${error?.hint}`;
  }

  it('leads to a text on the line, since the batch reads the standard input', async () => {
    const hint = /^usage: .*give the text on the line itself, or in a file/;
    assert.match(await refusal('new t.md --body -'), hint);
    assert.equal((await batch('new t.md --body text')).ok, true);
    assert.equal(desk.read('t.md'), 'text\n');
  });

  it('leads to one folder for the whole batch', async () => {
    assert.equal(await refusal('-C notes show c.md'), 'usage: give it once: wn -C DIR batch');
    assert.equal((await batch('show c.md', join(desk.folder, 'notes'))).ok, true);
  });

  it('leads to a watch of its own', async () => {
    const line = 'watch a.md --since 2020-01-01 --once';
    assert.equal(await refusal(line), 'usage: run it on its own');
    await desk.ok(...line.split(' '));
  });
});
