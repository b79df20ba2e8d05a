/** What a refusal says to type is typed here, and then the refused command works. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { skip } from '../../support/skip.js';
import {
  type Device,
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('a hint', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let a: Device;
  let b: Device;
  beforeEach(async () => {
    folder = scratch();
    [a, b] = await twoDevices(folder, InProcessDevice);
  });
  afterEach(() => {
    discard(folder);
  });
  const at = (name: string): string => join(folder, name);

  /** Finds a command in a refusal and runs it, with words put for its placeholders. */
  async function follow(
    device: Device,
    refusal: string,
    command: RegExp,
    words: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const [named] = command.exec(refusal) ?? [];
    assert.ok(named !== undefined, `${command.source} isn't in: ${refusal}`);
    const line = named.split(' ').slice(1);
    await device.json(line.map((word) => words[word] ?? word));
  }

  it('to make a workspace leads to one', async () => {
    fs.mkdirSync(at('new'));
    const device = new InProcessDevice(at('new'), 'a');
    await follow(device, await device.refuses(['status'], 10, 'no_repository'), /wn init/);
    await device.json(['status']);
  });

  it('to ask for a right leads to it, by a ticket and by a request', async () => {
    await a.json(['invite', '--act', 'read', '--out', at('read')]);
    for (const name of ['c', 'd']) {
      await new InProcessDevice(folder, name, folder).json(['join', at('read'), at(name)]);
      const reader = new InProcessDevice(at(name), name);
      const set = ['set', 'a.md', `${name}=1`];
      const refusal = await reader.refuses(set, 12, 'denied');
      if (name === 'c') {
        assert.match(refusal, /wn invite --act …/);
        await a.json(['invite', '--act', 'write', '--out', at('write')]);
        await follow(reader, refusal, /wn join TICKET/, { TICKET: at('write') });
      } else {
        assert.match(refusal, /wn request/);
        const request = (await reader.json(['request'])).result?.['request'];
        const { result } = await a.json(['cap', 'grant', String(request)]);
        await follow(reader, String(result?.['next']), /wn sync/);
      }
      await reader.json(set);
      await reader.json(['sync']);
      assert.match(fs.readFileSync(join(a.root, 'a.md'), 'utf8'), new RegExp(`^${name}: 1$`, 'm'));
    }
  });

  it('to make a first copy on a disk leads to one that syncs', async () => {
    await a.json(['remote', 'add', 'usb', at('usb')]);
    const refusal = await a.refuses(['sync', 'usb'], 15, 'unreachable');
    await follow(a, refusal, /wn clone \. [^\s;]+/);
    await a.json(['sync', 'usb']);
  });

  it('to commit first, or to force, leads on', async () => {
    a.write('b.md', 'two\n');
    await a
      .refuses(['set', 'b.md', 'k=1'], 1, 'not_found')
      .then((refusal) => follow(a, refusal, /wn commit/));
    await a.json(['set', 'b.md', 'k=1']);
    a.write('b.md', 'three\n');
    const refusal = await a.refuses(['rm', 'b.md'], 1, 'exists');
    await follow(a, refusal, /wn (-C \S+ )?rm --force PATH/, { PATH: 'b.md' });
    assert.equal(fs.existsSync(join(a.root, 'b.md')), false);
  });

  it('for what was deleted leads to it', async () => {
    await a.json(['rm', 'a.md']);
    const refusal = await a.refuses(['set', 'a.md', 'k=1'], 1, 'not_found');
    await follow(a, refusal, /wn log PATH/, { PATH: 'a.md' });
    await a.json(['restore', 'a.md']);
    await a.json(['set', 'a.md', 'k=1']);
  });

  it('to have an undone change back leads to it', async () => {
    await a.json(['set', 'a.md', 'status=done']);
    const { result } = await a.json(['undo']);
    const refusal = await a.refuses(['undo', String(result?.['undone'])], 1, 'invalid');
    await follow(a, refusal, /wn redo/);
    assert.match(fs.readFileSync(join(a.root, 'a.md'), 'utf8'), /^status: done$/m);
  });

  it('to close a folder to others leads on when it is pasted into a shell', async function () {
    if (process.platform === 'win32') skip(this, 'needs chmod');
    fs.chmodSync(join(b.root, '.wn'), 0o755);
    const refusal = await b.refuses(['status'], 1, 'unsafe_mode');
    const [, command = ''] = refusal.split('\n');
    execFileSync('sh', ['-c', command]);
    await b.json(['status']);
  });

  it('of another address for a remote leads there', async () => {
    fs.renameSync(a.root, at('moved'));
    await b.refuses(['sync'], 15, 'unreachable');
    await b.json(['remote', 'add', 'origin', at('moved')]);
    await b.json(['sync']);
  });

  it('to restore a copy for this device leads to one that can be recovered', async () => {
    await a.json(['backup', at('backup')]);
    const other = new InProcessDevice(a.root, 'e', folder);
    const key = at('key');
    const made = new InProcessDevice(at('f'), 'a');
    fs.mkdirSync(made.root);
    await made.json(['init', '--recovery-key', key]);
    const guest = new InProcessDevice(made.root, 'e', folder);
    const refusal = await guest.refuses(['recover', '--key', key], 1, 'exists');
    await follow(guest, refusal, /wn backup FILE/, { FILE: at('file') });
    await follow(other, refusal, /wn restore-backup FILE DIR/, { FILE: at('file'), DIR: at('g') });
    await new InProcessDevice(at('g'), 'e').json(['recover', '--key', key]);
  });
});
