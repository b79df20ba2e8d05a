/** A refused command changes nothing: no right, no device, no folder, no setting, no commit. */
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

/** A place where nobody can make a folder. Node's own `mkdir -p` never ends there. */
const NOWHERE = process.platform === 'linux' ? '/proc/none' : '/dev/null/none';

const redirected = (how: string): readonly string[] => ['sh', '-c', `exec "$@" ${how}`, 'sh'];

describe('a refused command', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let a: Device;
  let stranger: Device;
  let request: string;
  const at = (name: string): string => join(folder, name);
  before(async () => {
    folder = scratch();
    [a] = await twoDevices(folder, InProcessDevice);
    stranger = new InProcessDevice(folder, 'c', folder);
    request = (await new InProcessDevice(folder, 'd', folder).run(['request'])).stdout.trim();
    fs.writeFileSync(at('file'), 'x');
    await a.json(['invite', '--via', a.root, '--out', at('good')]);
    await a.json(['invite', '--via', at('gone'), '--out', at('far')]);
    await a.json(['backup', at('backup')]);
    await a.json(['status']);
  });
  after(() => {
    discard(folder);
  });

  /** Every file but locks and the index, which is a cache, with its content. */
  function everything(): ReadonlyMap<string, string> {
    const found = new Map<string, string>();
    for (const entry of fs.readdirSync(folder, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      if (/\.wn\/(index|lock|.*\/lock)/.test(path)) continue;
      found.set(path, entry.isFile() ? fs.readFileSync(path, 'latin1') : '');
    }
    return found;
  }

  async function leavesAll(device: Device, line: readonly string[], what: RegExp): Promise<void> {
    const before = everything();
    const { error } = JSON.parse((await device.runJson(line)).stdout) as {
      error?: { message: string; hint?: string };
    };
    assert.match(`${error?.message}\n${error?.hint}`, what, `wn ${line.join(' ')}`);
    assert.deepEqual(everything(), before, `wn ${line.join(' ')}`);
  }

  it('gives no right without its ticket', async () => {
    for (const [what, ...terms] of [
      [/exists already/, '--out', at('file')],
      [/nothing was changed/, '--out', at('none/ticket')],
      [/nothing was changed/, '--out', NOWHERE],
      [/too long for a ticket/, '--name', 'x'.repeat(300)],
      [/too long for a ticket/, '--via', `/${'x'.repeat(5000)}`],
      [/is not a right/, '--act', 'everything'],
      [/nothing at none/, '--path', 'none'],
      [/not an address/, '--via', 'gopher://host/x'],
    ] as const) {
      await leavesAll(a, ['invite', ...terms], what);
    }
  });

  it('gives no right if the output takes nothing', async function () {
    if (process.platform !== 'linux') skip(this, 'needs /dev/full');
    const before = everything();
    for (const line of [['invite'], ['board', '--at', 'https://localhost']]) {
      const { status, stderr } = await a.startedBy(redirected('>/dev/full')).run(line);
      assert.equal(status, 1);
      assert.match(stderr, /^wn: cannot write to standard output/m);
    }
    assert.deepEqual(everything(), before);
  });

  it('keeps a ticket of a batch whose reader leaves after it', async () => {
    const revoked = async (): Promise<number> =>
      (await a.run(['cap', 'list'])).stdout.split('(revoked)').length;
    const before = await revoked();
    const lines = `invite\n${`${'x'.repeat(20)}\n`.repeat(1_500)}`;
    const { stdout } = await a
      .startedBy(['sh', '-c', '"$@" | head -1', 'sh'])
      .run(['batch'], lines);
    assert.match(stdout, /wn-ticket-/);
    assert.equal(await revoked(), before);
  });

  it('revokes a ticket that it couldn’t print', async () => {
    const inForce = async (): Promise<readonly string[]> => {
      const lines = (await a.run(['cap', 'list'])).stdout.split('\n');
      return lines.filter((line) => !line.includes('(revoked)')).map((line) => line.slice(0, 10));
    };
    const before = await inForce();
    // A pipe whose only reader has closed it before the program starts.
    execFileSync('mkfifo', [at('unread')]);
    const unread = a.startedBy(redirected(`3<>'${at('unread')}' >'${at('unread')}' 3<&-`));
    for (const [exit, line, input] of [
      [1, ['invite'], ''],
      [1, ['board', '--at', 'https://localhost', '--phone'], ''],
      [3, ['batch'], 'invite\n'],
    ] as const) {
      const { status, stderr } = await unread.run(line, input);
      assert.match(stderr, /reader has closed it\nhint: nobody got the ticket, so wn revoked it/);
      assert.equal(status, exit);
    }
    // Here the warning about the address fails, which comes before the ticket.
    const { status, stdout } = await a.startedBy(redirected('2</dev/null')).run(['invite']);
    assert.deepEqual([status, stdout], [1, '']);
    assert.deepEqual(await inForce(), before);
    assert.match((await a.run(['invite'])).stdout, /^wn-ticket-/);
    assert.notDeepEqual(await inForce(), before);
  });

  it('gives no right to who asked', async () => {
    for (const [what, ...terms] of [
      [/cut short/, request.slice(0, 40)],
      [/is not a right/, request, '--act', 'everything'],
      [/nothing at none/, request, '--path', 'none'],
      [/not an address/, request, '--via', 'gopher://host/x'],
    ] as const) {
      await leavesAll(a, ['cap', 'grant', ...terms], what);
    }
  });

  it('makes no device for an agent that gets no folder', async () => {
    for (const [what, dir, ...terms] of [
      [/can’t use .*\n.*name another folder/, NOWHERE],
      [/name another folder/, at('file/x')],
      [/too long/, at(`new/${'x'.repeat(300)}`)],
      [/is a wn workspace already/, a.root],
      [/is not a right/, at('new/agent'), '--act', 'everything'],
      [/nothing at none/, at('new/agent'), '--path', 'none'],
    ] as const) {
      await leavesAll(a, ['clone', '.', dir, '--as', 'agent', ...terms], what);
    }
    await leavesAll(a, ['clone', '.', at('new'), '--as', ''], /no name/);
  });

  it('makes no folder for a copy that can’t be fetched', async () => {
    await stranger.run(['request']); // its key is made at first use
    for (const [what, ...line] of [
      [/no workspace/, 'join', at('far'), at('new/copy')],
      [/name another folder/, 'join', at('good'), at('file/x')],
      [/name another folder/, 'join', at('good'), NOWHERE],
      [/no workspace/, 'clone', at('gone'), at('new/copy')],
      [/can’t reach/, 'clone', 'ssh://me@127.0.0.1:9/notes', at('new/copy')],
      [/name another folder/, 'restore-backup', at('backup'), NOWHERE],
      [/name another folder/, 'restore-backup', at('backup'), at('file/x')],
      [/exists already/, 'init', at('new/notes'), '--recovery-key', at('file')],
      [/--recovery-key FILE/, 'init', at('new/notes'), '--recovery-key', at('none/key')],
      [/1 to 255 bytes/, 'init', at('new/notes'), '--name', 'x'.repeat(300)],
    ] as const) {
      await leavesAll(stranger, line, what);
    }
  });

  it('keeps settings and remotes', async () => {
    for (const [what, ...line] of [
      [/not an address/, 'remote', 'add', 'usb', 'gopher://host/x'],
      [/not a name/, 'remote', 'add', 'a b', at('gone')],
      [/not a command/, 'remote', 'add', 'usb', at('gone'), '--serve-command', 'wn'],
      [/no such setting/, 'config', 'none', '1'],
      [/not the address of an anchor/, 'anchors', 'add', at('gone')],
    ] as const) {
      await leavesAll(a, line, what);
    }
  });

  it('writes a bundle into a pipe, and leaves that in its place', async function () {
    if (process.platform === 'win32') skip(this, 'needs mkfifo');
    execFileSync('mkfifo', [at('pipe')]);
    const [{ result }, written] = await Promise.all([
      a.json(['bundle', at('pipe')]),
      fs.promises.readFile(at('pipe')),
    ]);
    assert.equal(result?.['bytes'], written.byteLength);
    assert.ok(fs.statSync(at('pipe')).isFIFO());
  });
});
