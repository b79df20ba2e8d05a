/** The results for two people who change one text concurrently. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Device,
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('a text that two change at once', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let a: Device;
  let b: Device;
  before(async () => {
    folder = scratch();
    [a, b] = await twoDevices(folder, InProcessDevice);
  });
  after(() => {
    discard(folder);
  });

  const read = (device: Device, path: string): string =>
    readFileSync(join(device.root, path), 'utf8');

  /**
   * Starting from the same `text`, each device writes its own version, `b` later, and they sync.
   */
  async function part(path: string, text: string, one: string, other: string): Promise<void> {
    a.write(path, text);
    await a.json(['commit']);
    await b.json(['sync']);
    for (const [device, version] of [
      [a, one],
      [b, other],
    ] as const) {
      device.write(path, version);
      await device.json(['commit', '-m', 'unite equal changes']);
    }
    await b.json(['sync']);
    assert.equal(read(a, path), read(b, path));
  }

  const conflicts = async (device: Device, path: string) =>
    (await device.json(['conflicts', path])).result?.['items'] as Record<string, unknown>[];

  it('has one version of a place that both changed, and tells the other until somebody decides', async () => {
    const text = '# Trip\n\nBudget: 100\n\nWe meet on Monday.\n';
    await part('trip.md', text, text.replace('100', '250'), text.replace('100', '375'));
    assert.equal(read(a, 'trip.md'), text.replace('100', '375'));
    for (const device of [a, b]) {
      const [clash, ...more] = await conflicts(device, 'trip.md');
      assert.deepEqual(more, []);
      const { kind, kept, mine, theirs, place } = clash ?? {};
      assert.deepEqual([kind, kept], ['text', 'Budget: 375\n']);
      assert.equal(mine, device === a ? 'Budget: 250\n' : kept);
      assert.equal(theirs, device === a ? kept : 'Budget: 250\n');
      const { line, before, after } = place as Record<string, unknown>;
      assert.deepEqual([line, before, after], [3, '# Trip', 'We meet on Monday.']);
    }
    const shown = (await a.run(['conflicts'])).stdout;
    assert.match(
      shown,
      /trip\.md {2}line 3\n +# Trip\n {2}kept Budget: 375 .*\n {2}lost Budget: 250 .*mine\n/,
    );

    a.write('trip.md', read(a, 'trip.md').replace('Monday', 'Sunday'));
    await a.json(['commit']);
    assert.equal((await conflicts(a, 'trip.md')).length, 1, 'an edit elsewhere decides nothing');
    await a.json(['conflicts', 'trip.md', '--resolve', 'mine']);
    await b.json(['sync']);
    assert.match(read(b, 'trip.md'), /Budget: 250\n\nWe meet on Sunday/);
    for (const device of [a, b]) assert.deepEqual(await conflicts(device, 'trip.md'), []);
  });

  it('is settled by confirming what shows, and by an edit of the place', async () => {
    await part(
      'two.md',
      'One is 1.\n\nTwo is 2.\n',
      'One is 3.\n\nTwo is 4.\n',
      'One is 5.\n\nTwo is 6.\n',
    );
    assert.equal((await conflicts(a, 'two.md')).length, 2);
    await b.json(['conflicts', 'two.md', '--resolve', 'mine', '--line', '1']);
    b.write('two.md', 'One is 5.\n\nTwo is 10.\n');
    await b.json(['commit']);
    await b.json(['sync']);
    for (const device of [a, b]) {
      assert.equal(read(device, 'two.md'), 'One is 5.\n\nTwo is 10.\n');
      assert.deepEqual(await conflicts(device, 'two.md'), []);
    }
  });

  it('waits for edits of the same place that are not committed, and says so', async () => {
    const [mine, theirs] = ['Color: red\n', 'Color: blue\n'];
    a.write('color.md', 'Color: none\n');
    await a.json(['commit']);
    await b.json(['sync']);
    a.write('color.md', theirs);
    await a.json(['commit']);
    b.write('color.md', mine);
    assert.deepEqual((await b.json(['sync'], 3)).result?.['waiting'], ['color.md']);
    assert.equal(read(b, 'color.md'), mine);
    assert.deepEqual((await b.json(['commit'])).result?.['clashing'], ['color.md']);
    const [clash] = await conflicts(b, 'color.md');
    assert.deepEqual([clash?.['kept'], clash?.['theirs']], [mine, theirs]);
  });

  it('tells a version that arrives while somebody goes on editing his own', async () => {
    a.write('shirt.md', 'Shirt: none\n');
    await a.json(['commit']);
    await b.json(['sync']);
    for (const [device, color] of [
      [a, 'blue'],
      [b, 'red'],
    ] as const) {
      device.write('shirt.md', `Shirt: ${color}\n`);
      await device.json(['commit']);
    }
    b.write('shirt.md', 'Shirt: dark red\n');
    assert.deepEqual((await b.json(['sync'], 3)).result?.['waiting'], ['shirt.md']);
    await b.json(['commit']);
    const [clash] = await conflicts(b, 'shirt.md');
    assert.deepEqual([clash?.['kept'], clash?.['theirs']], ['Shirt: dark red\n', 'Shirt: blue\n']);
  });

  it('is settled by taking both versions, not by new lines around the place', async () => {
    const list = (text: string): string => `# Food\n\n${text}\nFor ten people.\n`;
    const [ann, ben] = ['Bread: 3\n', 'Bread: 5\n'];
    await part('food.md', list('Bread: 1\n'), list(ann), list(ben));
    b.write('food.md', list(`Cheese: 1\n${ben}Wine: 2\n`));
    await b.json(['commit']);
    assert.equal((await conflicts(b, 'food.md')).length, 1);
    b.write('food.md', list(`Cheese: 1\n${ben}${ann}Wine: 2\n`));
    await b.json(['commit']);
    assert.deepEqual(await conflicts(b, 'food.md'), []);
  });

  it('carries a tick to where the other moved the task', async () => {
    const tasks = ['- [ ] buy milk\n', '- [ ] call Ann\n', '- [ ] paint the fence\n'];
    const [milk, ...others] = tasks;
    const moved = [...others, milk].join('');
    await part('todo.md', tasks.join(''), moved, tasks.join('').replace('[ ] buy', '[x] buy'));
    assert.equal(read(a, 'todo.md'), moved.replace('[ ] buy', '[x] buy'));
  });

  it('merges JSON by keys, also where the file was kept whole until now', async () => {
    const json = (name: string, port: number): string =>
      `{\n  "name": "${name}",\n  "tls": true,\n  "port": ${port}\n}\n`;
    a.write('wn.yaml', 'types:\n  data:\n    match: "*.json"\n    merge: whole\n');
    a.write('app.json', json('shop', 80));
    await a.json(['commit']);
    await a.json(['rm', 'wn.yaml']);
    await b.json(['sync']);
    await part('app.json', json('shop', 80), json('store', 80), json('shop', 8080));
    assert.equal(read(a, 'app.json'), json('store', 8080));
    assert.deepEqual(await conflicts(a, 'app.json'), []);
  });
});
