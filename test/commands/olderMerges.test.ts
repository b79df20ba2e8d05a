/** The doctor names the files that an older program on another device merges differently. */
import assert from 'node:assert/strict';
import { openCopy } from '../../bench/longHistory.js';
import { MERGE_RULES } from '../../src/core/model/op.js';
import { textHeadsOf } from '../../src/tree/text/renderFile.js';
import { textOps } from '../../src/tree/text/textOps.js';
import { workspaceOfTwo, type Json } from './machine.js';

const settings = (min: number, max: number): string => `{\n  "min": ${min},\n  "max": ${max}\n}\n`;

describe('the doctor', () => {
  it('says which files an older program shows differently, until they are edited', async () => {
    const files = {
      'app.json': settings(1, 4),
      'note.md': 'One.\n\nTwo.\n',
      'other.md': 'other\n',
    };
    const { desk, lap, dispose } = await workspaceOfTwo(files);
    const warnings = async (): Promise<string[]> =>
      (await desk.run('doctor')).result.findings
        .map(({ message }: Json) => message)
        .filter((message: string) => message.includes('different text'));
    try {
      desk.write('app.json', settings(3, 4));
      desk.write('note.md', 'One, desk.\n\nTwo.\n');
      await desk.ok('commit');
      lap.write('app.json', settings(1, 2));
      lap.write('note.md', 'One.\n\nTwo, lap.\n');
      await lap.ok('sync', '--commit');
      assert.deepEqual(await warnings(), []);

      // Only its last edit tells which rules a device behind a storage knows.
      const copy = await openCopy({ root: lap.folder, home: lap.home });
      const { replica, own } = copy;
      const { node } = replica.view.entry('other.md')!;
      const heads = textHeadsOf(replica, node);
      const ops = textOps(replica, node, heads, [[0, 'An']], MERGE_RULES.answers);
      await own.change(null, (draft) => ops.forEach((op) => draft.add(op)));
      await copy.close();
      await lap.ok('sync');
      assert.match(String(await warnings()), /^lap shows a different text in app\.json: /);
      desk.write('app.json', settings(3, 9));
      await desk.ok('commit');
      assert.deepEqual(await warnings(), []);
    } finally {
      dispose();
    }
  });
});
