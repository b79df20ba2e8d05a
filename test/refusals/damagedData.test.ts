/** Bytes in the history have changed on the disk. The hints lead to a repair. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expectFollowed, type Row } from '../commands/followHints.js';
import { type Machine, workspaceOfOne, workspaceOfTwo } from '../commands/machine.js';
import { seededRng } from '../sync/channels.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';

/** Enough for a part of the strong log that isn't read at each start. */
const STRONG_WRITES = 70;

const OUTCOMES: readonly Row[] = [
  async (desk) => {
    for (let at = 0; at < STRONG_WRITES; at++) await desk.ok('set', 'a.md', `k=${at}`, '--strong');
    const file = join(desk.folder, '.wn/strong/outcomes');
    fs.writeFileSync(file, fs.readFileSync(file).fill(0, 1_000, 2_000));
  },
  ['log --limit 0'],
  ['fsck --full'],
  ['reindex'],
  ['show a.md --strong --receipt'],
];

const CONTENT: readonly Row[] = [
  (desk) => desk.write('raw.bin', seededRng(1).bytes(300_000)),
  ['commit'],
  ['clone . ../copy'],
  ({ root }) => {
    const blobs = join(root, 'copy/.wn/blobs');
    const files = fs.readdirSync(blobs, { recursive: true, encoding: 'utf8' });
    for (const file of files.map((name) => join(blobs, name))) {
      if (!fs.statSync(file).isFile()) continue;
      const bytes = fs.readFileSync(file);
      const middle = Math.trunc(bytes.byteLength / 2);
      fs.writeFileSync(file, bytes.fill(0, middle, middle + 100));
    }
  },
  [
    '-C ../copy show raw.bin --raw',
    'damage',
    /run wn -C \S+ sync with a copy that has the data/,
    (desk) => desk.ok('-C', '../copy', 'sync'),
  ],
];

describe('a hint on stored data', () => {
  for (const [subject, rows] of Object.entries({
    'what a strong log decided': OUTCOMES,
    'the content of a file': CONTENT,
  })) {
    it(`leads to ${subject}`, async () => {
      const { desk, dispose } = await workspaceOfOne({ 'a.md': TASK });
      try {
        await expectFollowed(desk, rows);
      } finally {
        dispose();
      }
    });
  }

  it('leads to a repair', async () => {
    const { desk: near, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    /** Changes a byte in the middle of the history. */
    const damage = ({ folder }: Machine): void => {
      const logs = join(folder, '.wn/logs');
      const files = fs.readdirSync(logs, { recursive: true, encoding: 'utf8' });
      const all = files.filter((name) => /\.segz?$/.test(name)).map((name) => join(logs, name));
      const [file = ''] = all.sort((a, b) => fs.statSync(b).size - fs.statSync(a).size);
      const bytes = fs.readFileSync(file);
      bytes[bytes.length >> 1]! ^= 0xff;
      fs.writeFileSync(file, bytes);
    };
    const drive = `file:${join(near.root, 'drive')}`;
    try {
      await expectFollowed(near, [[`remote add drive ${drive}`], ['sync']]);
      await expectFollowed(lap, [
        damage,
        () => fs.renameSync(near.folder, `${near.folder}-away`),
        [
          'fsck --repair',
          'damage',
          /is the disk there\?/,
          () => fs.renameSync(`${near.folder}-away`, near.folder),
        ],
        ['remote remove origin'],
        [`remote add drive ${drive}`],
        ['sync'],
        damage,
        ['fsck --repair'],
        ['fsck --full'],
      ]);
    } finally {
      dispose();
    }
  });
});
