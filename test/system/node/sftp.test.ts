/** SFTP servers that differ from OpenSSH's, or that end too early. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SftpStorage } from '../../../src/node/storage/sftpStorage.js';
import { bytes } from '../../conform/expect.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { storageOptions } from '../support/storageoptions.js';

/**
 * Has the folder /notes with one file, which grows once it is open. Sends no error messages. In a path
 * with `refuses-KIND-STATUS-COUNT`, the first requests of that kind fail, and nothing is there.
 */
const SERVER = `
const numbers = (...all) => Buffer.from(all.flatMap((n) => [n >>> 24, n >>> 16, n >>> 8, n]));
const text = (value) => Buffer.concat([numbers(value.length), Buffer.from(value)]);
function reply(kind, ...parts) {
  const body = Buffer.concat([Buffer.of(kind), ...parts]);
  require('fs').writeSync(1, Buffer.concat([numbers(body.length), body]));
}
let [isBroken, refusals] = [false, 0];
function answer(packet) {
  const [kind, id, rest] = [packet[0], packet.readUInt32BE(1), String(packet.subarray(9))];
  if (kind === 1) return reply(2, numbers(3), text('fsync@openssh.com'), text('1'), text('statvfs@openssh.com'), text('2'));
  if (rest.endsWith('quit')) process.exit(1);
  const [, refused, status, count] = (/refuses-(\\d+)-(\\d)-(\\d+)/.exec(rest) ?? []).map(Number);
  if (kind === refused && refusals++ < count) return reply(101, numbers(id, status));
  if (kind === 17 && refused) return reply(101, numbers(id, 2));
  if (kind === 3) isBroken = /broken|full/.test(rest);
  if (kind === 200 && rest.includes('statvfs'))
    return reply(201, numbers(id, 0, 512, 0, 512, 0, 99, 0, 9, 0, rest.includes('full') ? 0 : 9));
  if (kind === 200 && isBroken) return reply(101, numbers(id, 4));
  if (kind === 3) return reply(102, numbers(id), text('handle'));
  if (kind === 5) return reply(103, numbers(id), text('longer'));
  if (kind === 8) return reply(105, numbers(id, 1, 0, 6));
  if (kind === 17 && rest.startsWith('/notes')) return reply(105, numbers(id, 1, 0, 2));
  reply(101, numbers(id, kind === 17 ? 2 : kind === 200 ? 8 : 0));
}
let input = Buffer.of();
process.stdin.on('data', (piece) => {
  input = Buffer.concat([input, piece]);
  while (input.length >= 4 && input.length >= 4 + input.readUInt32BE()) {
    const end = 4 + input.readUInt32BE();
    answer(input.subarray(4, end));
    input = input.subarray(end);
  }
});`;

describe('an SFTP server', () => {
  let folder: string;
  before(() => {
    folder = tempFolder();
    writeFileSync(join(folder, 'server'), `#!${process.execPath}\n${SERVER}`, { mode: 0o755 });
  });
  after(() => removeFolder(folder));

  function open(path: string): SftpStorage {
    const ssh = { ...storageOptions({}).ssh, words: [join(folder, 'server')] };
    return new SftpStorage({ user: null, host: 'nas', port: null, path }, ssh);
  }

  it('of Synology has the folder without its volume', () =>
    assert.rejects(open('/volume1/notes').list(''), { hint: /the folder is \/notes,/ }));

  it('may lack fsync, and have a file replaced before it is opened', async () => {
    const storage = open('/notes');
    await storage.put([['w/a', bytes('x')]]);
    assert.equal(String(await storage.get('w/a')), 'longer');
    await storage.close();
  });

  it('is asked to sync each file, and fails the write if its disk can’t', async () => {
    const storage = open('/notes');
    await assert.rejects(storage.put([['broken/a', bytes('x')]]), { code: 'unreachable' });
    await storage.close();
  });

  it('is full if a write fails and its disk lacks the space', async () => {
    const storage = open('/notes');
    await assert.rejects(storage.put([['full/a', bytes('x')]]), { details: { full: 'disk' } });
    await assert.rejects(storage.put([['broken/a', bytes('x')]]), { details: {} });
    await storage.close();
  });

  for (const [what, request] of Object.entries({
    'a folder, between the refusal to make it and the look at it': '14-4',
    'a file, between the refusal of its name and the look at it': '18-4',
    'a folder, before the first file is in it': '3-2',
  })) {
    it(`is asked again if other devices delete ${what}`, async () => {
      const put = (count: number) => {
        const storage = open('/notes');
        return storage
          .put([[`refuses-${request}-${count}/a`, bytes('x')]], 'new')
          .finally(() => storage.close());
      };
      await put(3);
      await assert.rejects(put(99), { code: 'unreachable' });
    });
  }

  it('that has ended fails each later request', async () => {
    const storage = open('/notes');
    await assert.rejects(storage.get('w/quit'), { code: 'unreachable' });
    await assert.rejects(storage.get('w/a'), { code: 'unreachable' });
  });
});
