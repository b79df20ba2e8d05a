/** wn's own settings and messages are read in UTF-8 or marked UTF-16, and never by a guess. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeStrictly } from '../../src/core/text/encodings.js';
import { workspaceOfOne, type Workspace } from './machine.js';

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
const latin1 = (text: string) => Buffer.from(text, 'latin1');

describe('the strict decoder', () => {
  it('honours a byte order mark', () => {
    const text = 'Büro \ufffd\r\n日本語 🙂\n';
    const forms = [
      Buffer.from(text),
      Buffer.from(`\ufeff${text}`),
      utf16(text),
      utf16(text).swap16(),
    ];
    for (const bytes of forms) assert.equal(decodeStrictly(bytes, 'a'), text);
  });

  it('names the first line that it can’t read', () => {
    for (const [bytes, line, encoding] of [
      [Buffer.concat([Buffer.from('\ufffd\r\n\r'), latin1('Büro\né')]), 3, 'UTF-8'],
      [Buffer.from('a\n日').subarray(0, -1), 2, 'UTF-8'],
      [Buffer.concat([Buffer.from('a\n'), Buffer.from('b\nc\n', 'utf16le')]), 2, 'UTF-8'],
      [utf16('a\n\ud800\nb'), 2, 'UTF-16LE'],
      [utf16('a\nb').swap16().subarray(0, -1), 2, 'UTF-16BE'],
    ] as const) {
      const message = `line ${line} of a is not ${encoding} text`;
      assert.throws(() => decodeStrictly(bytes, 'a'), { message });
    }
  });
});

describe('wn’s own files', () => {
  let workspace: Workspace;
  beforeEach(async () => (workspace = await workspaceOfOne({ 'a.md': 'a\n' })));
  afterEach(() => workspace.dispose());

  it('keep an edit of .wn/config in UTF-16, and refuse a code page', async () => {
    const { desk } = workspace;
    const settings = { 'commit.newFileBytesMax': 12_345 };
    const edited = JSON.stringify({
      ...JSON.parse(desk.read('.wn/config')),
      settings,
      name: 'Büro',
    });
    desk.write('.wn/config', utf16(edited));
    // A sync renews the spare copy, also without a remote.
    await desk.run('sync');
    assert.match(await desk.text('config', 'commit.newFileBytesMax'), /^12345$/m);
    desk.write('.wn/config', latin1(`\n\n\n${edited}`));
    assert.equal(
      (await desk.run('status')).failure?.message,
      'line 4 of .wn/config is not UTF-8 text',
    );
    await desk.run('fsck', '--repair');
    assert.equal(desk.read('.wn/config'), edited);
  });

  it('leave the device’s settings alone if they are in a code page', async () => {
    const file = join(workspace.desk.home, 'settings.json');
    const saved = latin1('{\n"key.passphraseCommand": "pass Büro"}');
    writeFileSync(file, saved);
    const { failure } = await workspace.desk.run('config', 'discovery.internet', 'false');
    assert.equal(failure?.message, `line 2 of ${file} is not UTF-8 text`);
    assert.deepEqual(readFileSync(file), saved);
  });

  it('refuse a commit message in a code page', async () => {
    const { desk } = workspace;
    desk.write('a.md', 'b\n');
    desk.write('../message', latin1('Move\n\nto the Büro'));
    const { failure } = await desk.run('commit', '-F', '../message');
    assert.equal(failure?.message, 'line 3 of ../message is not UTF-8 text');
    desk.write('../message', utf16('Büro\r\n'));
    await desk.ok('commit', '-F', '../message');
    assert.equal((await desk.ok('log')).items[0].msg, 'Büro');
  });
});
