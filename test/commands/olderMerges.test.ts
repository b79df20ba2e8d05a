/** The doctor names the files that an older program on another device merges differently. */
import assert from 'node:assert/strict';
import { Machine, workspaceOfTwo, type Json } from './machine.js';

const settings = (min: number, max: number): string => `{\n  "min": ${min},\n  "max": ${max}\n}\n`;

describe('the doctor', () => {
  it('says which files an older program shows differently, until they are edited', async () => {
    const files = { 'app.json': settings(1, 4), 'note.md': 'One.\n\nTwo.\n' };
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

      // A reader has no edits, so only the version that it named in a session tells.
      const { ticket } = await desk.ok('invite', '--act', 'read');
      const web = new Machine(desk.root, 'web');
      await web.ok('join', ticket, web.folder, '--config', 'receive.conflicts=take');
      await web.ok('sync');
      const { device } = JSON.parse(web.read('.wn/config'));
      desk.write(`.wn/remotes/programs/${device}`, '0.8.0');
      assert.deepEqual(await warnings(), [
        'web shows a different text in app.json: wn 0.8.0 merges by older rules',
      ]);
      desk.write('app.json', settings(3, 9));
      await desk.ok('commit');
      assert.deepEqual(await warnings(), []);
    } finally {
      dispose();
    }
  });
});
