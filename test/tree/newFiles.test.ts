/** New files take fast paths through commit and fold. Each must give the general result. */
import assert from 'node:assert/strict';
import { toHex } from '../../src/core/bytes.js';
import { encodeCanonical, type Canonical } from '../../src/core/encoding/canonical.js';
import { ATTRIBUTE, encodeOp, type FieldPath, type Op } from '../../src/core/model/op.js';
import { diffToTextRuns } from '../../src/crdt/diff/diff.js';
import { encodeNode } from '../../src/repo/fold/node.js';
import { Fold } from '../../src/repo/fold/fold.js';
import { decodeNewFile } from '../../src/repo/index/newFiles.js';
import { key, TABLE_NAMES } from '../../src/repo/index/tables.js';
import { newestOpRefsOfNode, opRefsOfNode } from '../../src/repo/index/touches.js';
import type { Replica } from '../../src/repo/replica.js';
import { fieldOps } from '../../src/tree/fields/fieldOps.js';
import { parseSchema } from '../../src/tree/fields/parseSchema.js';
import { newTextOps } from '../../src/tree/text/newText.js';
import { parseSavedFile } from '../../src/tree/text/parseFile.js';
import { renderDocumentAtPath } from '../../src/tree/text/renderFile.js';
import { firstTextOps, textOps } from '../../src/tree/text/textOps.js';
import { lastChangeMs } from '../../src/tree/write/lastChange.js';
import { isUpToDate } from '../../src/tree/write/upToDate.js';
import type { Seeded } from '../sim/random.js';
import { checkAtRest, treeOf } from '../simulation/agreement.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { SEED } from '../support/seed.js';

const SCHEMA =
  'types:\n  task:\n    match: tasks/**\n    fields:\n      votes: { type: counter }\n      refs: { type: set }\n';
const KEYS = ['status', 'owner', 'labels', 'tags', 'votes', 'refs', 'a b', '"q"', 'ü', 'a', 'a-'];
const VALUES = [
  ...[
    'todo',
    'Größe',
    '7',
    '007',
    '1.10',
    '-0',
    '-0.0',
    '1e3',
    '.nan',
    '2026-01-02',
    'true',
    '~',
    '',
  ],
  ...['"a: b"', "'it''s'", '[]', '[b, a, b]', '[1, x, [y]]', '{z: 1, a: 2}', '\n  - x\n  - y'],
  ...['|\n  two\n  lines', '&x v', '@ann', '[broken', 'x # note', '12345678901234567890'],
];
const BODIES = ['', 'Text.\n', '# 😀\n\nNo last newline', '---\na: 1\n---\n'];

function randomFile(random: Seeded, number: number): readonly [path: string, text: string] {
  const line = () => `${random.pick(KEYS)}: ${random.pick(VALUES)}\n`;
  const lines = Array.from({ length: random.int(0, 4) }, line).join('');
  const front = random.pick([...Array(6).fill(`---\n${lines}---\n`), '', '+++\na = 1\n+++\n']);
  const path = `${random.pick(['tasks', 'notes'])}/${number}${random.pick(['.md', '.md', '.txt'])}`;
  return [path, front + random.pick(BODIES)];
}

/** Every row of the index that the fold writes, with short records in their folded form. */
function foldedRows(replica: Replica): unknown {
  const { tables, fold } = replica;
  const nodes = [...tables.prefix(key.table('node'))].map(([at]) => at.slice(2));
  const rows = TABLE_NAMES.filter((name) => !['meta', 'node', 'touch'].includes(name))
    .flatMap((name) => [...tables.prefix(key.table(name))])
    // The order of a summary's names means nothing.
    .map(([at, value]) => [at, Buffer.from(value).toString('latin1').split(' ').sort().join()]);
  const records = nodes.map((node) => [
    node,
    toHex(encodeNode(fold.node(node))),
    lastChangeMs(replica, node),
    opRefsOfNode(tables, node),
    [...newestOpRefsOfNode(tables, node)],
  ]);
  return { rows, records };
}

function shortRecords({ view, tables }: Replica): number {
  return [...view.walk()].filter(({ node }) => decodeNewFile(tables.get(key.node(node)))).length;
}

async function checkAgainstGeneralFold(device: Device): Promise<void> {
  await device.reindex();
  const short = foldedRows(device.replica);
  const hooks = Fold.prototype as unknown as { isUnknown: () => boolean };
  const { isUnknown } = hooks;
  hooks.isUnknown = () => false;
  await device.reindex().finally(() => (hooks.isUnknown = isUnknown));
  assert.equal(shortRecords(device.replica), 0);
  assert.deepEqual(short, foldedRows(device.replica));
}

describe('tree, with new files', () => {
  it('makes the ops that an edit of an empty file would make', async () => {
    const { first, random } = await World.begin(SEED, 1);
    const { replica } = first;
    const [node, schema] = ['ab'.repeat(16), parseSchema(SCHEMA)];
    const bytesOf = (ops: readonly Op[]) => toHex(encodeCanonical(ops.map(encodeOp)));
    let count = 0;
    for (let number = 0; number < 600; number++) {
      const [path, text] = randomFile(random, number);
      const short = newTextOps(replica, node, path, text, schema);
      if (short === null) continue;
      const empty = renderDocumentAtPath('', path, new Map());
      const { docText, fields, shown } = parseSavedFile(path, empty, text, schema);
      const typed = textOps(replica, node, [], diffToTextRuns('', docText));
      const general = [...typed, ...fieldOps(replica, node, new Map(), fields)];
      assert.equal(bytesOf(short.ops), bytesOf(general), text);
      assert.deepEqual(short.fields, shown, text);
      assert.equal(renderDocumentAtPath(docText, path, shown).text, text);
      count += 1;
    }
    assert.ok(count > 300);
  });

  it('folds and writes a large commit as the general way does, also after edits', async () => {
    const world = await World.begin(SEED, 2);
    const [ann, bea, { random }] = [world.device(0), world.device(1), world];
    const files = Array.from({ length: 280 }, (_, number) => randomFile(random, number));
    ann.files.save('wn.yaml', SCHEMA);
    for (const name of ['a', 'b', 'c', 'd'])
      ann.files.save(`${name}.txt`, 'Long.\n'.repeat(40_000));
    ann.files.save('small.lock', 'Whole.\n');
    ann.files.save('large.lock', 'Whole.\n'.repeat(5_000));
    for (const [path, text] of files) {
      const saved = random.pick([text, text, text, text.replaceAll('\n', '\r\n'), `\ufeff${text}`]);
      ann.files.save(path, saved);
    }
    world.passTime();
    const saved = treeOf(ann.files);
    await ann.work.commit({ message: null });
    await world.sync(bea, ann);
    for (const device of [ann, bea]) {
      await checkAtRest(device);
      assert.deepEqual(treeOf(device.files), saved);
      for (const entry of (await device.work.treeState()).entries.values())
        assert.ok(isUpToDate(device.replica, entry), entry.path);
    }
    for (const [path, text] of files.slice(0, 20)) {
      random.pick([ann, bea]).files.save(path, `${text}More.\n`);
    }
    world.passTime();
    for (const { work } of [ann, bea]) await work.commit({ message: null });
    await world.sync(bea, ann);
    assert.ok(shortRecords(bea.replica) > 200);
    await checkAgainstGeneralFold(bea);
  });

  it('folds any ops after a create as the general way does', async () => {
    const { first, random } = await World.begin(SEED, 1);
    const { replica } = first;
    const paths: FieldPath[] = [
      ['status'],
      ['b'],
      ['a'],
      ['a', 'b'],
      [ATTRIBUTE.body],
      [ATTRIBUTE.times],
    ];
    const args: Canonical[] = [
      [[], 'todo'],
      [[], new Uint8Array(1)],
      [[]],
      [['x'], []],
      0,
      3,
      null,
    ];
    const runs = [[[0, 'Text.']], [[0, '---\nz: 1\n---\n']], [[2, 'x']], [[0, 1]], [[0, '']], []];
    await replica.transact(async () => {
      const draft = await replica.author.draft(null);
      const nodes: string[] = [];
      for (let number = 0; number < 200; number++) {
        nodes.push(draft.create(replica.root, `${random.int(0, 300)}.md`, 'file'));
        for (let left = number === 0 ? 0 : random.int(0, 4); left > 0; left--) {
          const node = random.chance(0.9) ? nodes.at(-1)! : random.pick(nodes);
          const [path, type, arg] = [
            random.pick(paths),
            random.pick([0, 0, 1, 2]),
            random.pick(args),
          ];
          const [tombstones, typed] = [random.chance(0.1), random.pick(runs) as never];
          if (random.chance(0.6)) draft.add({ op: 'field', node, path, type, arg });
          else draft.add({ op: 'text', node, base: null, runs: typed, tombstones });
        }
      }
      // Each order of the ops that decide between a text and a whole content.
      const contentOps = (node: string): Op[] => [
        { op: 'field', node, path: [ATTRIBUTE.body], type: 0, arg: [[], new Uint8Array(1)] },
        { op: 'field', node, path: [ATTRIBUTE.format], type: 0, arg: [[], 'whole'] },
        { op: 'field', node, path: [ATTRIBUTE.format], type: 0, arg: [[], 'text'] },
        { op: 'text', node, base: null, runs: [[0, 'Text.']], tombstones: false },
      ];
      for (let number = 0; number < 5 ** 3; number++) {
        const ops = contentOps(draft.create(replica.root, `whole-${number}.md`, 'file'));
        for (const digit of number.toString(5).padStart(3, '0'))
          if (digit !== '4') draft.add(ops[Number(digit)]!);
      }
      const node = draft.create(replica.root, 'wide.md', 'file');
      for (let count = 0; count < 70; count++)
        draft.add({ op: 'field', node, path: [`f${count}`], type: 0, arg: [[], count] });
      replica.author.commit(draft);
      await replica.flush(first.signer);
    });
    assert.ok(shortRecords(replica) > 20);
    await checkAgainstGeneralFold(first);
  });
});

describe('a long new text', () => {
  it('is cut between code points, which its positions count', () => {
    const points = [...`${'a'.repeat(65_535)}${'b😀'.repeat(40_000)}`];
    const runs = firstTextOps('0a'.repeat(16), points.join('')).flatMap((op) =>
      op.op === 'text' ? op.runs : [],
    );
    const expected = [0, 65_536, 131_072].map((at) => [at, points.slice(at, at + 65_536).join('')]);
    assert.deepEqual(runs, expected);
  });
});
