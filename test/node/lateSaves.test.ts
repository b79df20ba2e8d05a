/** An editor saves at the worst moments, while wn replaces or removes the same file. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { WorkDir } from '../../src/core/ports.js';
import { loadNativeCalls } from '../../src/node/disk/nativeCalls.js';
import { openWorkDir } from '../../src/node/workDir/workDir.js';
import { bytes } from '../conform/expect.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';

const SAVED = 'what the editor saved';
const CALLS = ['lstatSync', 'renameSync', 'fsyncSync', 'rmSync', 'unlinkSync'] as const;

/** Runs `work`, and calls `before` with the number and name of each of its system calls. */
async function interrupted(work: () => unknown, before: (at: number, call: string) => void) {
  const real = { ...fs };
  let [count, isInside] = [0, false];
  for (const name of CALLS) {
    const call = (...args: unknown[]): unknown => {
      if (!isInside) {
        isInside = true;
        before(count++, name);
        isInside = false;
      }
      return Reflect.apply(real[name], fs, args);
    };
    Object.assign(fs, { [name]: call });
  }
  syncBuiltinESMExports();
  try {
    await work();
  } catch (error) {
    assert.equal((error as { code?: string }).code, 'busy');
  } finally {
    for (const name of CALLS) Object.assign(fs, { [name]: real[name] });
    syncBuiltinESMExports();
  }
}

const CHANGES: Record<string, (dir: WorkDir) => () => unknown> = {
  replaces: (dir) => {
    const over = dir.stat('note.md');
    return () => dir.writeAll([{ path: 'note.md', over, content: () => [bytes('arrived')] }]);
  },
  'removes a batch with': (dir) => {
    const over = dir.stat('note.md')!;
    return () => dir.removeAll([{ path: 'note.md', over }]);
  },
  removes: (dir) => {
    const over = dir.stat('note.md')!;
    return () => dir.remove('note.md', { over });
  },
};

describe('a save while wn changes the file', () => {
  let root: string;
  let note: string;
  beforeEach(async function () {
    root = tempFolder();
    note = `${root}/note.md`;
    needs(this, 'Linux');
    await loadNativeCalls();
  });
  afterEach(() => removeFolder(root));

  const assertKept = (when: string): void => {
    assert.deepEqual(fs.readdirSync(root), ['note.md'], when);
    assert.equal(fs.readFileSync(note, 'utf8'), SAVED, when);
  };

  it('is kept while the other files of its folder are removed with one fsync', async () => {
    const paths = ['a.md', 'note.md', 'b.md', 'c.md'];
    for (const path of paths) fs.writeFileSync(`${root}/${path}`, 'old');
    const dir = openWorkDir(root);
    const files = paths.map((path) => ({ path, over: dir.stat(path)! }));
    fs.writeFileSync(note, SAVED);
    let fsyncs = 0;
    await interrupted(
      () => assert.deepEqual(dir.removeAll(files), [true, false, true, true]),
      (_, call) => (fsyncs += Number(call === 'fsyncSync')),
    );
    assertKept('before the batch');
    assert.equal(fsyncs, 1);
  });

  for (const [verb, prepare] of Object.entries(CHANGES)) {
    it(`mixes up no contents if a second wn changes another file at any call that ${verb} it`, async () => {
      for (let moment = 0, hasWritten = true; hasWritten; moment++) {
        hasWritten = false;
        fs.writeFileSync(note, 'old');
        await interrupted(prepare(openWorkDir(root)), (at) => {
          if (at !== moment) return;
          const other = openWorkDir(root);
          other.write('other.md', bytes('other'));
          other.remove('other.md');
          hasWritten = true;
        });
        const texts = fs
          .readdirSync(root)
          .map((name) => fs.readFileSync(`${root}/${name}`, 'utf8'));
        assert.deepEqual(texts, verb === 'replaces' ? ['arrived'] : [], `at call ${moment}`);
      }
    });

    for (const way of ['in place', 'by a rename']) {
      it(`is kept if it is made ${way} before any system call that ${verb} it`, async () => {
        for (let moment = 0, hasSaved = true; hasSaved; moment++) {
          hasSaved = false;
          fs.writeFileSync(note, 'old');
          await interrupted(prepare(openWorkDir(root)), (at) => {
            if (at !== moment) return;
            fs.writeFileSync(way === 'in place' ? note : `${note}.new`, SAVED);
            if (way !== 'in place') fs.renameSync(`${note}.new`, note);
            hasSaved = true;
          });
          if (hasSaved) assertKept(`before call ${moment}`);
          else assert.ok(moment > 3);
        }
      });
    }

    it(`is kept if the editor opened the file before wn ${verb} it`, async () => {
      fs.writeFileSync(note, 'old');
      const fd = fs.openSync(note, 'r+');
      await interrupted(prepare(openWorkDir(root)), (_, call) => {
        if (call === 'fsyncSync') fs.writeSync(fd, SAVED, 0);
      });
      fs.closeSync(fd);
      assertKept('during the folder’s fsync');
    });
  }
});
