/** The doctor names the files that an older program on another device merges differently. */
import assert from 'node:assert/strict';
import { Machine, workspaceOfTwo, type Json } from './machine.js';

describe('the doctor', () => {
  it('says which files an older program shows differently, until they are edited', async () => {
    const files = { 'app.conf': 'release=1\nworkers=4\n', 'note.md': 'One.\n\nTwo.\n' };
    const { desk, lap, dispose } = await workspaceOfTwo(files);
    const warnings = async (): Promise<string[]> =>
      (await desk.run('doctor')).result.findings
        .map(({ message }: Json) => message)
        .filter((message: string) => message.includes('different text'));
    try {
      desk.write('app.conf', 'release=2\nworkers=4\n');
      desk.write('note.md', 'One, desk.\n\nTwo.\n');
      await desk.ok('commit');
      lap.write('app.conf', 'release=1\nworkers=16\n');
      lap.write('note.md', 'One.\n\nTwo, lap.\n');
      await lap.ok('sync', '--commit');
      assert.deepEqual(await warnings(), []);

      // A reader has no edits, so only the version that it named in a session tells.
      const { ticket } = await desk.ok('invite', '--act', 'read');
      const web = new Machine(desk.root, 'web');
      await web.ok('join', ticket, web.folder, '--config', 'receive.conflicts=take');
      await web.ok('sync');
      const { device } = JSON.parse(web.read('.wn/config'));
      desk.write(`.wn/remotes/programs/${device}`, '0.2.0');
      assert.deepEqual(await warnings(), [
        'web shows a different text in app.conf: wn 0.2.0 merges by older rules',
      ]);
      desk.write('app.conf', 'release=2\nworkers=16\n');
      await desk.ok('commit');
      assert.deepEqual(await warnings(), []);

      desk.write('call.md', 'Call Cem.\n');
      await desk.ok('commit');
      await lap.ok('sync');
      // With quotes, the front matter is text, and not only a field.
      desk.write('call.md', '---\nowner: "ann"\n---\nCall Cem.\n');
      await desk.ok('commit');
      lap.write('call.md', 'Call Cem today.\nMilk.\n');
      await lap.ok('sync', '--commit');
      desk.write(`.wn/remotes/programs/${device}`, '0.5.0');
      assert.deepEqual(await warnings(), [
        'web shows a different text in call.md: wn 0.5.0 merges by older rules',
      ]);
    } finally {
      dispose();
    }
  });

  it('warns of a device that makes strong commits with 0.5.0', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'rota.md': 'Monday: free\n' });
    const { device } = JSON.parse(desk.read('.wn/config'));
    const warnsAt = async (version: string): Promise<boolean> => {
      lap.write(`.wn/remotes/programs/${device}`, version);
      const { findings } = (await lap.run('doctor')).result;
      return findings.some(({ message }: Json) => /can erase others’ decisions/.test(message));
    };
    try {
      assert.equal(await warnsAt('0.5.0'), false);
      desk.write('rota.md', 'Monday: desk\n');
      await desk.ok('commit', '--strong');
      await lap.ok('sync');
      assert.deepEqual([await warnsAt('0.5.0'), await warnsAt('0.6.0')], [true, false]);
    } finally {
      dispose();
    }
  });
});
