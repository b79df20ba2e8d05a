/** Conflicts of whole files say why they are, and so do those that a limit or an older program causes. */
import assert from 'node:assert/strict';
import { conflictResult } from '../../src/app/results/conflict.js';
import { utf8 } from '../../src/core/bytes.js';
import { TEXT_BYTES_MAX } from '../../src/core/limits.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { fileHash } from '../../src/tree/text/renderFile.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const PATH = 'stock.csv';

type Content = string | Uint8Array;

async function save({ files, work, clock }: Device, text: Content, path = PATH): Promise<void> {
  clock.jump(2_000);
  files.save(path, typeof text === 'string' ? utf8(text) : text);
  await work.commit({ message: null });
}

async function afterMerge(
  base: Content,
  earlier: Content,
  later: Content,
  path = PATH,
  rules: Record<string, string> = {},
): Promise<Device> {
  const world = await World.begin(1, 2);
  const [ann, ben] = [world.device(0), world.device(1)];
  for (const [name, text] of Object.entries(rules)) await save(ann, text, name);
  await save(ann, base, path);
  await world.sync(ben, ann);
  await save(ann, earlier, path);
  ben.clock.jump(ann.clock.wallMs() - ben.clock.wallMs());
  await save(ben, later, path);
  await world.sync(ben, ann);
  await ann.work.updateFiles();
  await ann.reopen();
  return ann;
}

function reasons({ replica }: Device): string {
  return listConflicts(replica)
    .map((conflict) => conflictResult(replica, conflict).reason)
    .join();
}

describe('the reason of a conflict', function () {
  it('names the size above which a file doesn’t merge', async () => {
    const ann = await afterMerge('a\n', 'b\n', `a\n${'x'.repeat(TEXT_BYTES_MAX)}`);
    assert.equal(reasons(ann), 'a file above 4 MiB doesn’t merge');
  });

  const rows = (word: string): string =>
    Array.from({ length: 3_000 }, (_, at) => `${at},${word}\n`).join('');
  const WHOLE: [RegExp, string, (word: string) => Content, Record<string, string>?][] = [
    [/^files of this type/, 'photo.jpg', (word) => `\0${word}`],
    [/^files of this type/, 'yarn.lock', (word) => word],
    [/^binary files/, 'data.out', (word) => `\0${word}`],
    [/^its first lines/, 'api.js', (word) => `// @generated\n${word}\n`],
    [/lines above 2000 bytes/, 'app.js', (word) => word.repeat(3_000)],
    [/code or data above 1 MiB/, 'app.js', (word) => `${word.repeat(99)};\n`.repeat(11_000)],
    [/isn’t in UTF-8/, 'a.txt', (word) => Buffer.from(`\ufeff${word}\n`, 'utf16le')],
    [/has rewritten/, PATH, rows],
    [
      /^wn.yaml sets/,
      PATH,
      (word) => word,
      { 'wn.yaml': "types: { t: { match: '*.csv', merge: whole } }" },
    ],
    [/.gitattributes/, PATH, (word) => word, { '.gitattributes': '*.csv -merge\n' }],
  ];
  for (const [reason, path, version, rules] of WHOLE) {
    it(`is ${reason.source} for the whole of ${path}`, async () => {
      const ann = await afterMerge(version('a'), version('b'), version('c'), path, rules);
      assert.match(reasons(ann), reason);
    });
  }

  it('is not needed for two cells of a notebook that begins with a plot', async () => {
    const notebook = (...texts: string[]): string => {
      const plot = { id: 'plot', outputs: [{ data: { 'image/png': 'iVBO'.repeat(50_000) } }] };
      const cells = texts.map((text, at) => ({ id: `text${at}`, source: [text] }));
      return JSON.stringify({ cells: [plot, ...cells] }, null, 1);
    };
    const ann = await afterMerge(
      notebook('a', 'b'),
      notebook('load', 'b'),
      notebook('a', 'sum'),
      'a.ipynb',
    );
    assert.deepEqual([ann.files.text('a.ipynb'), reasons(ann)], [notebook('load', 'sum'), '']);
  });

  it('names the number of rows above which a table is one conflict', async () => {
    const table = (price: number): string =>
      `item,shelf,price\n${Array.from({ length: 201 }, (_, at) => `item${at},s${at},${price}\n`).join('')}`;
    assert.match(reasons(await afterMerge(table(1), table(2), table(3))), /200 rows/);
  });

  it('names an older program whose merge the user edited before an upgrade', async () => {
    const row = (cells: string): string => `item,count,price\nnail,${cells}\n`;
    const ann = await afterMerge(row('1,10'), row('555,10'), row('1,999'));
    await ann.work.transact(async (state) => {
      const put = [{ ...state.entries.get(PATH)!, hash: fileHash(utf8(row('1,999'))) }];
      await ann.replica.flush(null, [state.record({ put, removed: [] }, null)]);
    });
    await save(ann, `${row('1,999')}bolt,2,20\n`);
    assert.equal(ann.files.text(PATH), `${row('1,999')}bolt,2,20\n`);
    assert.match(reasons(ann), /^an older wn merged/);
  });
});
