import assert from 'node:assert/strict';
import { workspaceOfOne, type Json, type Machine } from './machine.js';

const task = (status: string): string => `---\nstatus: ${status}\n---\n`;
const SOON = ['--once', '--timeout', '2s'];

describe('a file or folder that is called like a query', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({
      'ready/old.md': task('done'),
      'claimed/trip.txt': 'A ticket.',
      'status=todo': 'no task\n',
      'not/so.md': task('done'),
      'tasks/a.md': task('todo'),
    }));
  });
  after(() => dispose());

  async function found(...words: readonly string[]): Promise<readonly string[]> {
    return (await desk.ok('list', ...words)).items.map(({ path }: Json) => path);
  }

  it('does not take its place', async () => {
    for (const query of [['ready'], ['status=todo'], ['not', 'status=done', 'and', 'ready']]) {
      assert.deepEqual(await found(...query), ['tasks/a.md'], query.join(' '));
    }
    assert.equal((await desk.run('watch', 'ready', ...SOON)).exit, 0);
    assert.equal((await desk.ok('claim', '--next', 'ready')).path, 'tasks/a.md');
  });

  it('is named with a slash', async () => {
    assert.deepEqual(await found('claimed'), ['claimed/trip.txt']);
    assert.deepEqual(await found('claimed', 'name~trip'), ['claimed/trip.txt']);
    assert.deepEqual(await found('(claimed)', 'and', 'name~trip'), []);
    for (const path of ['ready/', './ready']) {
      assert.deepEqual(await found(path), ['ready/old.md']);
      assert.deepEqual(await found(path, 'status=done'), ['ready/old.md']);
      assert.equal((await desk.run('watch', path, ...SOON)).exit, 4);
    }
    assert.deepEqual(await found('./status=todo'), ['status=todo']);
    assert.deepEqual(await found('not'), ['not/so.md']);
  });
});

describe('wn watch --exec', function () {
  it('tells of a command that failed, and fails with it where that was all', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': task('todo') });
    try {
      const once = await desk.run('watch', 'ready', ...SOON, '--exec', 'exit 9');
      assert.deepEqual([once.exit, once.failure?.code], [1, 'failed']);
      assert.match(once.failure?.message ?? '', /ended with 9 for a\.md/);
      const on = await desk.run('watch', 'ready', '--timeout', '1ms', '--exec', 'kill -9 $$');
      assert.equal(on.exit, 4);
      assert.match(on.notices, /ended with SIGKILL for a\.md/);
    } finally {
      dispose();
    }
  });
});
