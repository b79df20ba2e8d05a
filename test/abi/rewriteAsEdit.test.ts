/**
 * 0.8.0 stores a rewrite of a data file as an edit, and can still write to a storage. In the recording,
 * the copy `lap` has the export of day 1. The storage also has that of day 2, from another copy.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { discard, scratch, type Device } from '../support/device.js';
import { InProcessDevice } from '../support/inProcessDevice.js';
import { unpackFiles } from './recordedFiles.js';

const PATH = 'export.csv';

const exported = (day: number): string =>
  Array.from({ length: 2_600 }, (_, id) => `${id},${day}\n`).join('');

const read = ({ root }: Device): string => readFileSync(join(root, PATH), 'utf8');

describe('a rewrite that 0.8.0 has stored as an edit', () => {
  it('conflicts with one that is stored whole, and all copies show the chosen one', async () => {
    const top = scratch();
    try {
      const lap = new InProcessDevice(join(top, 'lap'), 'lap');
      unpackFiles('rewriteAsEdit.json', top, lap.home);
      await lap.json(['remote', 'add', 'box', `file:${join(top, 'storage')}`]);
      const copy = lap.in(join(top, 'copy'));
      await lap.json(['clone', '.', copy.root]);
      lap.write(PATH, exported(3));
      await lap.json(['sync', '-m', 'day 3']);
      await copy.json(['sync']);
      assert.ok([exported(2), exported(3)].includes(read(lap)));
      assert.equal(read(copy), read(lap));
      for (const device of [lap, copy])
        assert.equal((await device.json(['conflicts', PATH])).result?.['total'], 1);

      await lap.json(['conflicts', PATH, '--resolve', 'theirs']);
      await copy.json(['sync']);
      for (const device of [lap, copy]) {
        assert.equal(read(device), exported(2));
        await device.json(['fsck', '--full']);
      }
    } finally {
      discard(top);
    }
  });
});
