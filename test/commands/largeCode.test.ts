/** Large code comes from a build, so it is stored whole. Other large files stay texts. */
import assert from 'node:assert/strict';
import { HANDWRITTEN_CODE_BYTES_MAX } from '../../src/core/limits.js';
import { classifyContent } from '../../src/tree/text/content.js';
import { workspaceOfTwo } from './machine.js';

const STEPS = Array.from(
  { length: 30_000 },
  (_, n) => `function step${n}(a) { return a + ${n}; }\n`,
);
const BUILD = STEPS.join('');
const START = STEPS.slice(0, 10).join('');

describe('large code', () => {
  it('is whole from one byte above the limit, unlike notes, tables and logs', () => {
    const kindOf = (path: string, head: string, more: number) =>
      classifyContent(path, Buffer.alloc(HANDWRITTEN_CODE_BYTES_MAX + more, head));
    for (const [path, head, kind] of [
      ['main.js', START, 'whole'],
      ['styles.css', 'a {\n  color: red;\n}\n', 'whole'],
      ['tool', '#!/bin/sh\necho hello\n', 'whole'],
      ['book.md', START, 'text'],
      ['rows.csv', 'a,b\n1,2\n', 'text'],
      ['app.log', 'started\n', 'text'],
    ] as const)
      assert.deepEqual([kindOf(path, head, 0), kindOf(path, head, 1)], ['text', kind], path);
  });

  describe('that two devices change at different ends', () => {
    let world: Awaited<ReturnType<typeof workspaceOfTwo>>;
    afterEach(() => world.dispose());

    /** `history` has the committed versions before the build. Returns the number of conflicts. */
    async function rebuild(history: readonly string[], schema = ''): Promise<number> {
      const { desk, lap } = (world = await workspaceOfTwo({ 'wn.yaml': schema }));
      for (const text of [...history, BUILD]) {
        desk.write('main.js', text);
        await desk.ok('commit');
      }
      await lap.ok('sync');
      desk.write('main.js', BUILD.replace('step1(', 'first('));
      await desk.ok('commit');
      lap.write('main.js', BUILD.replace('step29998(', 'last('));
      const { conflicts } = await lap.ok('sync', '-m', 'build');
      assert.equal(/first\([^]*last\(/.test(lap.read('main.js')), conflicts === 0);
      return conflicts;
    }

    it('is listed with both versions', async () => assert.equal(await rebuild([]), 1));

    it('is listed, too, if the build had emptied the file', async () =>
      assert.equal(await rebuild(['']), 1));

    it('merges if it was committed as a text', async () => assert.equal(await rebuild([START]), 0));

    it('merges if wn.yaml says so', async () =>
      assert.equal(await rebuild([], 'types:\n  code: { match: main.js, merge: text }\n'), 0));
  });
});
