/** Exports and notebooks with the real program: whole versions, their conflicts, and their history. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { textOf } from '../../support/anchor.js';
import { dataFile } from '../../support/largeTexts.js';
import {
  type Device,
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('a data file', function () {
  this.timeout(PRODUCT_TEST_MS);
  let [top, ann, ben] = ['', null as never as Device, null as never as Device];

  beforeEach(async () => {
    [ann, ben] = await twoDevices((top = scratch()), InProcessDevice);
  });
  afterEach(() => discard(top));

  const read = (device: Device, path: string) => textOf(join(device.root, path));
  async function commit(device: Device, path: string, text: string): Promise<void> {
    device.write(path, text);
    await device.json(['commit', path, '-m', 'data']);
  }
  async function share(path: string, text: string): Promise<void> {
    await commit(ann, path, text);
    await ben.json(['sync']);
  }
  /** A clone skips old versions only if they are in a storage or at an anchor. */
  async function cloneAs(name: string): Promise<Device> {
    await ann.json(['remote', 'add', 'box', `file:${join(top, 'box')}`]);
    await ann.json(['sync', 'box']);
    await ann.in(top).json(['clone', `file:${join(top, 'box')}`, join(top, name)]);
    return ann.in(join(top, name));
  }
  async function conflictKinds(): Promise<string[]> {
    await ben.json(['sync']);
    const { items } = (await ben.json(['conflicts'])).result as { items: { kind: string }[] };
    return items.map(({ kind }) => kind);
  }
  const table = (seed: number) => dataFile('csv', 300_000, 1, [seed]);
  const edited = (text: string, id: number, name: string) =>
    text.replace(new RegExp(`^${id},[^,]*`, 'm'), `${id},${name}`);

  it('merges a rewrite with a few edits, and is one conflict after two rewrites', async () => {
    await share('a.csv', table(1));
    await commit(ann, 'a.csv', table(2));
    await commit(ben, 'a.csv', edited(table(1), 100_007, 'ben'));
    assert.deepEqual(await conflictKinds(), []);
    assert.equal(read(ben, 'a.csv'), edited(table(2), 100_007, 'ben'));
    await ben.json(['sync']);
    await ann.json(['status']);
    await commit(ann, 'a.csv', table(3));
    await commit(ben, 'a.csv', table(4));
    assert.deepEqual(await conflictKinds(), ['body']);
    await ben.json(['conflicts', 'a.csv', '--resolve', 'theirs']);
    assert.equal(read(ben, 'a.csv'), table(3));
  });

  it('has a row that both have changed blamed on the later commit', async () => {
    const prices = (price: number) =>
      'id,name,price\n' +
      Array.from({ length: 20_000 }, (_, id) => `${id},item${id},${id % 97}.${price}5\n`).join('');
    await share('a.csv', prices(1));
    await commit(ann, 'a.csv', prices(2));
    await commit(ben, 'a.csv', edited(prices(1), 7, 'ben'));
    assert.deepEqual(await conflictKinds(), []);
    const { lines } = (await ben.json(['blame', 'a.csv', '-L', '8,9'])).result as {
      lines: { text: string; device: string }[];
    };
    const { result } = await ben.json(['id']);
    assert.deepEqual(
      lines.map(({ text, device }) => [text, device === result!['device']]),
      [
        ['6,item6,6.25', false],
        ['7,ben,7.25', true],
      ],
    );
  });

  it('is a text again after a small save, so that one row is one conflict', async () => {
    await share('a.csv', table(1));
    await share('a.csv', table(2));
    await commit(ann, 'a.csv', edited(edited(table(2), 100_007, 'ann'), 100_500, 'ann'));
    await commit(ben, 'a.csv', edited(table(2), 100_007, 'ben'));
    assert.deepEqual(await conflictKinds(), ['text']);
    await ben.json(['conflicts', 'a.csv', '--resolve', 'mine']);
    assert.equal(read(ben, 'a.csv'), edited(edited(table(2), 100_007, 'ben'), 100_500, 'ann'));
  });

  it('keeps its fields, and takes one after a rewrite', async () => {
    const note = (seed: number) => dataFile('md', 400_000, 1, [seed]);
    const head = '---\nstatus: todo\n---\n';
    for (const seed of [1, 2]) {
      await share('task.md', head + note(seed));
      await share('book.md', note(seed).replaceAll('\n', seed === 1 ? '\n' : '\r\n'));
    }
    assert.match((await ben.run(['list', 'status=todo'])).stdout, /task\.md/);
    await ben.json(['set', 'book.md', 'status=todo']);
    assert.equal(read(ben, 'book.md'), (head + note(2)).replaceAll('\n', '\r\n'));
  });

  it('has its old versions fetched for a diff or a blame, or named as missing', async () => {
    const large = (seed: number) => dataFile('csv', 1_100_000, 1, [seed]);
    for (const seed of [1, 2]) await commit(ann, 'a.csv', large(seed));
    await commit(ann, 'a.csv', edited(large(3), 100_007, 'x'));
    const [one, other] = [await cloneAs('one'), await cloneAs('other')];
    const patches = await one.run(['log', '-p', '-n', '1', 'a.csv']);
    assert.match(patches.stderr, /versions of a\.csv aren’t here.*wn pull --old-versions/);
    assert.match((await one.run(['diff', 'HEAD~1', 'HEAD'])).stdout, /^\+100007,x,/m);
    fs.renameSync(join(top, 'box'), join(top, 'away'));
    assert.match((await other.run(['blame', 'a.csv', '-L', '1,1'])).stderr, /aren’t here/);
    fs.renameSync(join(top, 'away'), join(top, 'box'));
    const blames = [ann, other].map((each) => each.run(['blame', 'a.csv', '-L', '1,2']));
    assert.equal((await blames[1]!).stdout, (await blames[0]!).stdout);
  });

  it('has its old versions fetched, too, if it was never stored as a text', async () => {
    const list = (price: number) =>
      JSON.stringify(
        Array.from({ length: 30_000 }, (_, id) => ({ id, price })),
        null,
        4,
      );
    for (const price of [1, 2]) await commit(ann, 'a.json', list(price));
    const copy = await cloneAs('new');
    const search = await copy.run(['log', '-S', 'price']);
    assert.match(search.stderr, /a\.json, which aren’t here.*wn pull --old-versions/);
    const blame = ['blame', 'a.json', '-L', '3,4'];
    assert.equal((await copy.run(blame)).stdout, (await ann.run(blame)).stdout);
  });

  const lastCommit = async (device: Device) =>
    (await device.run(['rev-parse', 'HEAD'])).stdout.slice(0, 10);

  for (const [rival, lost] of [
    ['another rewrite', () => table(2)],
    ['an edit of a rewritten row', () => table(1).replace(/^(100007,.*),.*$/m, '$1,ann')],
  ] as const) {
    for (const [save, next] of [
      ['a rewrite', () => table(5)],
      ['a small save', () => edited(table(3), 100_500, 'ben')],
    ] as const) {
      it(`keeps ${rival} listed after ${save}, as its author’s`, async () => {
        await share('a.csv', table(1));
        await commit(ann, 'a.csv', lost());
        const anns = await lastCommit(ann);
        await commit(ben, 'a.csv', table(3));
        assert.deepEqual(await conflictKinds(), ['body']);
        await commit(ben, 'a.csv', next());
        assert.deepEqual(await conflictKinds(), ['body']);
        assert.equal(read(ben, 'a.csv'), next());
        assert.ok((await ben.run(['conflicts'])).stdout.includes(`--at ${anns}`));
        await ben.json(['conflicts', 'a.csv', '--resolve', 'theirs']);
        const rewritten = save === 'a rewrite' ? lost() : edited(lost(), 100_500, 'ben');
        const wanted =
          rival === 'another rewrite' ? rewritten : withLastCell(next(), 100_007, 'ann');
        assert.equal(read(ben, 'a.csv'), wanted);
        assert.deepEqual(await conflictKinds(), []);
      });
    }
  }

  const withLastCell = (text: string, id: number, cell: string) =>
    text.replace(new RegExp(`^(${id},.*),.*$`, 'm'), `$1,${cell}`);

  for (const side of ['kept', 'lost']) {
    it(`lists an edit of a rewritten row again after the undo of --resolve ${side}`, async () => {
      await share('a.csv', table(1));
      await commit(ann, 'a.csv', withLastCell(table(1), 100_007, 'ann'));
      await commit(ben, 'a.csv', table(3));
      assert.deepEqual(await conflictKinds(), ['body']);
      await ben.json(['conflicts', 'a.csv', '--resolve', side]);
      await ben.json(['undo']);
      assert.deepEqual(await conflictKinds(), ['body']);
      assert.equal(read(ben, 'a.csv'), table(3));
      await ben.json(['redo']);
      assert.deepEqual(await conflictKinds(), []);
      await ben.json(['undo']);
      await ben.json(['sync']);
      await ann.json(['conflicts', 'a.csv', '--resolve', 'mine']);
      assert.equal(read(ann, 'a.csv'), withLastCell(table(3), 100_007, 'ann'));
    });
  }

  for (const isSavedAgain of [false, true]) {
    it(`is “mine” to each editor of a version that lost (saved again: ${isSavedAgain})`, async () => {
      await share('a.csv', table(1));
      await ann.in(top).json(['clone', ann.root, join(top, 'cat')]);
      const cat = ann.in(join(top, 'cat'));
      const bens = withLastCell(table(1), 100_007, 'ben');
      await commit(ben, 'a.csv', bens);
      await commit(cat, 'a.csv', edited(table(1), 100_500, 'cat'));
      await commit(ann, 'a.csv', table(3));
      for (const device of [ben, cat]) await device.json(['sync']);
      if (isSavedAgain) await commit(cat, 'a.csv', edited(table(3), 100_900, 'later'));
      await cat.json(['sync']);
      assert.deepEqual(await conflictKinds(), ['body']);
      const listed = (await ben.run(['conflicts'])).stdout;
      assert.match(listed, /mine\n +with edits by/);
      assert.doesNotMatch(listed, /read it/);
      await ben.json(['conflicts', 'a.csv', '--resolve', 'mine']);
      const both = edited(withLastCell(table(3), 100_007, 'ben'), 100_500, 'cat');
      assert.equal(read(ben, 'a.csv'), isSavedAgain ? edited(both, 100_900, 'later') : both);
    });
  }

  it('keeps a colleague’s only version listed after an export over it', async () => {
    await share('a.csv', table(1));
    await commit(ann, 'a.csv', table(2));
    await commit(ben, 'a.csv', table(3));
    await ben.json(['sync']);
    await ann.json(['status']);
    for (const seed of [4, 5]) await share('a.csv', table(seed));
    const { items } = (await ben.json(['conflicts'])).result as { items: { lost: unknown[] }[] };
    assert.equal(items[0]!.lost.length, 2);
    await ben.json(['conflicts', 'a.csv', '--resolve', 'mine']);
    assert.equal(read(ben, 'a.csv'), table(3));
  });

  it('keeps the edits that were made while two rewrites were in conflict', async () => {
    await share('a.csv', table(1));
    await commit(ann, 'a.csv', table(2));
    await commit(ben, 'a.csv', table(3));
    await ben.json(['sync']);
    await commit(ben, 'a.csv', edited(table(3), 100_007, 'one'));
    await commit(ben, 'a.csv', edited(edited(table(3), 100_007, 'one'), 100_500, 'two'));
    await ben.json(['conflicts', 'a.csv', '--resolve', 'theirs']);
    assert.equal(read(ben, 'a.csv'), edited(edited(table(2), 100_007, 'one'), 100_500, 'two'));
    assert.deepEqual(await conflictKinds(), []);
    await ben.json(['undo']);
    assert.deepEqual(await conflictKinds(), ['body']);
  });

  it('keeps a row that has arrived between a small save and its commit', async () => {
    await share('a.csv', table(1));
    await share('a.csv', table(2));
    await commit(ann, 'a.csv', edited(edited(table(2), 100_007, 'ann'), 100_500, 'ann'));
    ben.write('a.csv', edited(table(2), 100_007, 'ben'));
    await ben.run(['sync']);
    await ben.json(['commit', '-m', 'row']);
    assert.deepEqual(await conflictKinds(), ['text']);
    assert.equal(read(ben, 'a.csv'), edited(edited(table(2), 100_007, 'ben'), 100_500, 'ann'));
  });

  it('undoes a rewrite after a later edit, and blames each line’s author', async () => {
    const withRow = (text: string) => text.replace('\n', '\n7,ann,a@example.org,1,1,today\n');
    await share('a.csv', table(1));
    await commit(ann, 'a.csv', withRow(table(1)));
    const anns = await lastCommit(ann);
    await commit(ben, 'a.csv', table(2));
    assert.deepEqual(await conflictKinds(), []);
    const blamed = (await ben.run(['blame', 'a.csv', '-L', '1,12'])).stdout.split('\n');
    assert.equal(blamed.find((line) => line.includes('7,ann'))?.slice(0, 10), anns);
    const undone = await ben.run(['undo']);
    assert.equal(undone.status, 0, undone.stderr);
    assert.equal(read(ben, 'a.csv'), withRow(table(1)));
    await ben.json(['redo']);
    assert.equal(read(ben, 'a.csv'), withRow(table(2)));
  });

  it('undoes a small save after a rewrite, and keeps a later one', async () => {
    await share('a.csv', table(1));
    await share('a.csv', table(2));
    await commit(ben, 'a.csv', edited(table(2), 100_007, 'ben'));
    await ben.json(['sync']);
    await ann.json(['status']);
    await share('a.csv', edited(edited(table(2), 100_007, 'ben'), 100_500, 'ann'));
    await ben.json(['undo']);
    assert.equal(read(ben, 'a.csv'), edited(table(2), 100_500, 'ann'));
  });
});
