/** Concurrent changes of one file that are stored in different forms: text, fields or bytes. */
import assert from 'node:assert/strict';
import { moveWorknode } from '../../src/tree/commit/edit.js';
import { setFields } from '../../src/tree/commit/setFields.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { parseAssignment } from '../../src/tree/fields/assignments.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

type Content = string | Uint8Array;
/** A content to save, or a command. */
type Change = Content | ((device: Device) => unknown);

const set =
  (...assignments: string[]) =>
  ({ work }: Device) =>
    setFields(
      work,
      { path: 'n.md', assignments: assignments.map(parseAssignment), message: null },
      work,
    );
const rename =
  (from: string, to: string, content?: string) =>
  async ({ work, files }: Device) => {
    await moveWorknode(work, { from, to, message: null }, work);
    if (content !== undefined) files.overwrite(to, content);
  };

const RENAMES = [
  ['n.md', 'n.txt'],
  ['n.txt', 'n.md'],
] as const;

interface Outcome {
  readonly bytes: Buffer;
  readonly conflicts: number;
}

/** Merges two changes in both orders, and with each still uncommitted when the other arrives. */
async function outcomes(
  path: string,
  base: Content,
  ...changes: [Change, Change]
): Promise<Outcome[]> {
  const all: Outcome[] = [];
  for (const order of [changes, changes.toReversed()]) {
    for (const isUncommitted of [false, true]) {
      const world = await World.begin(1, 2);
      const [ann, bea] = [world.device(0), world.device(1)];
      const commit = async ({ work }: Device) => {
        world.passTime();
        await work.commit({ message: null });
        for (const { clock } of world.devices) clock.jump(600_000);
      };
      ann.files.save(path, base);
      await commit(ann);
      await world.sync(bea, ann);
      for (const [at, device] of [ann, bea].entries()) {
        const change = order[at]!;
        if (typeof change === 'function') await change(device);
        else device.files.overwrite(path, change);
        if (device === ann || !isUncommitted) await commit(device);
      }
      await world.sync(bea, ann);
      if (isUncommitted) await commit(bea);
      await world.sync(bea, ann);
      assert.deepEqual(bea.files.all(), ann.files.all());
      for (const { work } of [ann, bea]) assert.deepEqual((await work.status()).changes, []);
      const [file] = ann.replica.view.children('') ?? [];
      const bytes = Buffer.from(ann.files.find(file!.path)!.content.bytes);
      all.push({ bytes, conflicts: listConflicts(ann.replica).length });
    }
  }
  return all;
}

async function assertMerges(
  path: string,
  base: Content,
  one: Change,
  other: Change,
  wanted: Content | RegExp,
) {
  for (const [at, { bytes, conflicts }] of (await outcomes(path, base, one, other)).entries()) {
    if (wanted instanceof RegExp) assert.match(bytes.toString(), wanted, `order ${at}`);
    else assert.equal(bytes.toString('latin1'), Buffer.from(wanted).toString('latin1'));
    assert.equal(conflicts, 0, `order ${at}`);
  }
}

async function assertListed(path: string, base: Content, one: Change, other: Change) {
  const found = await outcomes(path, base, one, other);
  assert.deepEqual(
    found.map(({ conflicts }) => conflicts > 0),
    [true, true, true, true],
    `${path}: ${found.map(({ bytes }) => bytes.toString()).join()}`,
  );
}

describe('merging a text in other encodings', () => {
  const WRITERS: Record<string, (text: string) => Uint8Array> = {
    'UTF-8': (text) => Buffer.from(text),
    'UTF-16': (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
    'Windows-1252': (text) => Buffer.from(text.replaceAll('\u20ac', '\x80'), 'latin1'),
  };
  const note = (first: string, last: string) => `${first}\n\nCaf\u00e9 for 3 \u20ac.\n\n${last}\n`;
  const [base, top, bottom, both] = [
    note('a', 'b'),
    note('top', 'b'),
    note('a', '\u00e4'),
    note('top', '\u00e4'),
  ];

  for (const [from, before] of Object.entries(WRITERS)) {
    for (const [to, after] of Object.entries(WRITERS)) {
      if (from === 'UTF-8' && to === from) continue;
      it(`keeps an edit in ${from} when the other side saves in ${to}`, async () => {
        const crosses = from !== to && [from, to].includes('Windows-1252');
        const last = crosses ? 'plain' : '\u00e4';
        const [edited, merged] = [note('a', last), note('top', last)];
        if (from !== to)
          await assertMerges('n.txt', before(base), after(base), before(edited), after(edited));
        await assertMerges('n.txt', before(base), after(top), before(edited), after(merged));
        if (crosses) await assertListed('n.txt', before(base), after(base), before(bottom));
      });
      if (from === to) continue;
      it(`has the text once if both sides convert it from ${from} to ${to}`, () =>
        assertMerges('n.txt', before(base), after(top), after(bottom), after(both)));
    }
  }

  it('guesses no code page, although the converted letters fit one', () => {
    const guests = 'name,room\nNov\u00e1k,1\nSmith,2\n';
    // "Dvořák" in Windows-1250.
    const added = Buffer.from(`${guests}Dvo\xf8\xe1k,3\n`, 'latin1');
    return assertListed('n.csv', Buffer.from(guests, 'latin1'), guests, added);
  });

  it('merges an ASCII line between converted lines, in any code page', async () => {
    const settings = (tea: string, size: number) => `a=${tea}\nsize=${size}\nb=${tea} 2\n`;
    const [old, converted] = ['\xf7\xe0\xe9', '\u0447\u0430\u0439'];
    const [was, edited] = [1, 2].map((size) => Buffer.from(settings(old, size), 'latin1'));
    await assertMerges('n.ini', was!, settings(converted, 1), edited!, settings(converted, 2));
    await assertMerges('n.ini', settings(converted, 1), was!, settings(converted, 2), edited!);
  });

  it('lists an ASCII file to which the sides add letters in different encodings', () =>
    assertListed('n.txt', 'a\n\nb\n', '\u00e4\n\nb\n', Buffer.from('a\n\n\xf6\n', 'latin1')));

  it('merges a field with a conversion', () => {
    const [was, is] = ['todo', 'done'].map((status) => `---\nstatus: ${status}\n---\n${base}`);
    const wide = WRITERS['UTF-16']!;
    return assertMerges('n.md', was!, wide(was!), set('status=done'), wide(is!));
  });

  it('merges contents that are too long for an op', () => {
    const long = (text: string) =>
      WRITERS['UTF-16']!(text.replace('\n', `\n${'filler\n'.repeat(3_000)}`));
    return assertMerges('n.txt', long(base), long(top), long(bottom), long(both));
  });

  it('lists edits of one place, and files that may not be text', async () => {
    const legacy = WRITERS['Windows-1252']!;
    await assertListed('n.txt', legacy(base), legacy(top), legacy(note('other', 'b')));
    await assertListed('n.pdf', legacy(base), legacy(top), legacy(bottom));
  });
});

describe('merging edits of front matter', () => {
  const note = (...lines: string[]) => `---\n${lines.join('\n')}\n---\nText.\n`;
  const tags = (...items: string[]) =>
    note('tags:', ...items.map((item) => `  - ${item}`), 'status: todo');

  it('keeps an item that was typed while the list became a set', async () => {
    const wanted =
      /^---\ntags:\n {2}- a\n {2}- b\n(?: {2}- typed\n {2}- new| {2}- new\n {2}- typed)\nstatus/;
    await assertMerges('n.md', tags('a', 'b'), set('tags+=new'), tags('a', 'b', 'typed'), wanted);
    await assertMerges('n.md', tags('a', 'b'), set('tags+=new'), tags('b'), tags('b', 'new'));
    await assertMerges('n.md', tags('a', 'b'), set('tags-=a'), tags('a', 'b', 'c'), tags('b', 'c'));
  });

  it('lists a mapping that was edited while it became a word', () =>
    assertListed('n.md', note('by:', '  a: 1'), set('by=word'), note('by:', '  a: 1', '  b: 2')));

  for (const below of ['due:', 'due: ""', 'about: |', 'about: |\n  words', 'about: >\n  words']) {
    it(`keeps a new item above a new ${JSON.stringify(below)}`, async () => {
      for (const indent of ['', '  ']) {
        const list = ['title: x', 'tags:', `${indent}- a`];
        const added = note(...list, `${indent}- typed`);
        await assertMerges(
          'n.md',
          note(...list),
          added,
          note(...list, below),
          note(...list, `${indent}- typed`, below),
        );
      }
    });
  }

  it('keeps a field that was changed while the file lost its fields, or got them', async () => {
    const [todo, done] = [note('status: todo', 'n: 1'), note('status: done', 'n: 1')];
    const both = note('status: done', 'n: 2');
    await assertMerges('n.md', todo, rename('n.md', 'n.txt'), set('status=done'), done);
    await assertMerges(
      'n.md',
      todo,
      rename('n.md', 'n.txt', note('status: todo', 'n: 2')),
      done,
      both,
    );
    await assertMerges(
      'n.txt',
      todo,
      rename('n.txt', 'n.md', note('status: todo', 'n: 2')),
      done,
      both,
    );
  });

  it('lists a field that both changed while the file lost its fields, or got them', async () => {
    const [todo, doing, done] = [note('status: todo'), note('status: doing'), note('status: done')];
    await assertListed('n.md', todo, rename('n.md', 'n.txt', doing), set('status=done'));
    await assertListed('n.txt', todo, rename('n.txt', 'n.md', doing), done);
  });

  for (const [from, to] of RENAMES) {
    it(`lists a field that both changed, if one did so before or after ${from} became ${to}`, async () => {
      const [todo, doing, done] = [
        note('status: todo'),
        note('status: doing'),
        note('status: done'),
      ];
      const save = (path: string) => async (device: Device) => {
        device.files.overwrite(path, doing);
        await device.work.commit({ message: null });
      };
      const ways = [
        [save(from), rename(from, to)],
        [rename(from, to), save(to)],
        from === 'n.md'
          ? [set('status=doing'), rename(from, to)]
          : [rename(from, to), set('status=doing')],
      ];
      for (const steps of ways) {
        const change = async (device: Device) => {
          for (const step of steps) await step(device);
        };
        await assertListed(from, todo, change, done);
      }
    });
  }

  it('doubles no words if both devices find that a rename hides no field after all', async () => {
    const texts = ['Call Cem about the rent.\n', 'Write to Dan about tea.\n'];
    const edit = async (device: Device) => {
      await set('status=done')(device);
      device.files.overwrite('n.md', texts[1]!);
      await device.work.commit({ message: null });
    };
    const renamed = rename('n.md', 'n.txt', texts[0]);
    for (const each of await outcomes('n.md', 'Call Cem about tea.\n', renamed, edit)) {
      assert.ok(texts.includes(String(each.bytes)), String(each.bytes));
      assert.equal(each.conflicts, 1);
    }
  });

  for (const [from, to] of RENAMES) {
    it(`keeps an uncommitted edit when ${from} becomes ${to}, here or elsewhere`, async () => {
      const edits = [
        note('owner: [a, b]', 'due: 1'),
        note('owner: bea'),
        'Top.\nText.\n',
        'Text.\n',
      ];
      for (const [edit, by] of edits.flatMap((each) => [0, 1].map((at) => [each, at] as const))) {
        const world = await World.begin(1, 2);
        const [ann, bea] = [world.device(0), world.device(1)];
        ann.files.save(from, 'Text.\n');
        await ann.work.commit({ message: null });
        if (from === 'n.md') await set('owner=ann')(ann);
        else ann.files.overwrite(from, note('owner: ann'));
        await ann.work.commit({ message: null });
        await world.sync(bea, ann);
        for (const { clock } of world.devices) clock.jump(600_000);
        ann.files.overwrite(from, edit);
        await rename(from, to)(world.device(by));
        await world.sync(ann, bea);
        await ann.work.commit({ message: null });
        await world.sync(ann, bea);
        for (const { files, replica, mismatched } of [ann, bea]) {
          const text = Buffer.from(files.find(to)!.content.bytes).toString();
          assert.deepEqual([text, listConflicts(replica), mismatched], [edit, [], []]);
        }
      }
    });
  }

  it('leaves a key removed that was removed in the save that broke the front matter', async () => {
    const { first: ann } = await World.begin(1, 1);
    for (const text of [note('a: 1', 'b: 2', 'c: 3'), note('a: [1', 'c 3'), note('a: 1', 'c: 3')]) {
      ann.files.save('n.md', text);
      ann.clock.jump(5_000);
      await ann.work.commit({ message: null });
      assert.equal(Buffer.from(ann.files.find('n.md')!.content.bytes).toString(), text);
    }
  });
});
