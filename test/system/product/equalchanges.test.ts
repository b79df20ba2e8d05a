/** Equal changes that several devices make concurrently are there once, on all devices. */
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

interface Exchanged {
  readonly sent: number;
  readonly received: number;
}

describe('equal changes of several', function () {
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

  async function share(path: string, text: string, others = [b]): Promise<void> {
    a.write(path, text);
    await a.json(['commit']);
    for (const other of others) await other.json(['sync']);
  }

  async function save(device: Device, path: string, text: string): Promise<void> {
    device.write(path, text);
    await device.json(['commit', '-m', `by ${device.name}`]);
  }

  async function expect(path: string, text: string, devices = [a, b]): Promise<void> {
    for (const device of devices) {
      assert.equal(read(device, path), text, device.name);
      assert.deepEqual((await device.json(['status'])).result?.['changes'], []);
    }
  }

  /** Further exchanges move nothing, since no commit causes another. */
  async function expectRest(device: Device): Promise<void> {
    const { result } = await device.json(['sync']);
    const [{ sent, received } = { sent: -1, received: -1 }] = result?.['remotes'] as Exchanged[];
    assert.deepEqual(
      { sent, received, applied: result?.['applied'] },
      { sent: 0, received: 0, applied: 0 },
    );
  }

  it('are one after a sync, which leaves nothing to do', async () => {
    await share('typo.md', 'see teh cat\n');
    for (const device of [a, b]) await save(device, 'typo.md', 'see the cat\n');
    assert.equal((await b.json(['sync'])).result?.['conflicts'], 0);
    await expect('typo.md', 'see the cat\n');
    await expectRest(b);
  });

  it('a file that both have formatted, while one goes on', async () => {
    const lines = Array.from({ length: 300 }, (_, i) => `if(a${i}){b(${i},"x")}\n`);
    const formatted = lines.map((line) =>
      line.replace('{', ' {\n  ').replace('}', ';\n}').replaceAll('"', "'"),
    );
    const later = formatted.join('').replace('b(7,', 'c(7,');
    for (const [name, goesOn] of [
      ['one.ts', a],
      ['two.ts', b],
    ] as const) {
      await share(name, lines.join(''));
      for (const device of [a, b]) await save(device, name, formatted.join(''));
      await save(goesOn, name, later);
      await b.json(['sync']);
      await expect(name, later);
      await expectRest(b);
    }
  });

  it('a line that both add, also where one has not committed it', async () => {
    await share('list.md', '- tea\n');
    for (const device of [a, b]) await save(device, 'list.md', '- tea\n- milk\n');
    await b.json(['sync']);
    await expect('list.md', '- tea\n- milk\n');
    await save(a, 'list.md', '- tea\n- milk\n- eggs\n');
    b.write('list.md', '- tea!\n- milk\n- eggs\n');
    await b.json(['pull']);
    assert.equal(read(b, 'list.md'), '- tea!\n- milk\n- eggs\n');
    await b.json(['commit']);
    await b.json(['sync']);
    await expect('list.md', '- tea!\n- milk\n- eggs\n');
    await expectRest(b);
  });

  it('a file that both restore', async () => {
    const old = 'one\ntwo\nthree\n';
    a.write('back.md', old);
    const commit = String((await a.json(['commit'])).result?.['commit']);
    await save(a, 'back.md', 'nothing\n');
    await b.json(['sync']);
    for (const device of [a, b]) await device.json(['restore', 'back.md', '--at', commit]);
    for (const device of [a, b]) await device.json(['commit']);
    await b.json(['sync']);
    await expect('back.md', read(a, 'back.md'));
    assert.equal(read(a, 'back.md'), old);
    await expectRest(b);
  });

  it('and an undo takes back one change; a delete meets no edit', async () => {
    await share('undo.md', 'teh\n\nx\n');
    await save(a, 'undo.md', 'the\n\nx\n');
    await save(b, 'undo.md', 'the\n\nx\n');
    await save(b, 'undo.md', 'the\n\ny\n');
    await b.json(['sync']);
    await b.json(['undo']);
    await expect('undo.md', 'the\n\nx\n', [b]);
    await a.json(['rm', 'undo.md']);
    assert.equal((await b.json(['sync'])).result?.['conflicts'], 1, 'b has edited it');
    await a.json(['rm', 'undo.md']);
    assert.equal((await b.json(['sync'])).result?.['conflicts'], 0);
  });

  it('of three devices', async () => {
    const ticket = join(folder, 'ticket-c');
    await a.json(['invite', '--act', 'write', '--via', a.root, '--out', ticket]);
    const c = new InProcessDevice(join(folder, 'c'), 'c');
    await new InProcessDevice(folder, 'c', folder).json(['join', ticket, c.root]);
    const all = [a, b, c];
    await share('three.md', 'fro teh cat\n', [b, c]);
    for (const device of all) await save(device, 'three.md', 'for the cat\n');
    for (const device of [b, c, b, c, b]) await device.json(['sync']);
    await expect('three.md', 'for the cat\n', all);
    for (const device of [b, c]) await expectRest(device);
  });

  it('in a copy that may only read, too', async () => {
    const ticket = join(folder, 'ticket-r');
    await share('read.md', 'teh\n');
    await a.json(['invite', '--act', 'read', '--via', a.root, '--out', ticket]);
    const reader = new InProcessDevice(join(folder, 'r'), 'r');
    await new InProcessDevice(folder, 'r', folder).json(['join', ticket, reader.root]);
    for (const device of [a, b]) await save(device, 'read.md', 'the\n');
    const bundle = join(folder, 'changes');
    await b.json(['bundle', bundle]);
    await reader.json(['pull']);
    await reader.json(['unbundle', bundle]);
    assert.equal(read(reader, 'read.md'), 'the\n');
    await b.json(['sync']);
    await reader.json(['pull']);
    await expect('read.md', 'the\n', [a, b, reader]);
  });
});
