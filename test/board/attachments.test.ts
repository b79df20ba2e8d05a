/** Files that are added to notes, at the board of a laptop. `test/world/anchors` has an anchor's. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { attachmentName } from '../../src/board/cards/attachmentPlace.js';
import { whyUnsafeName } from '../../src/tree/paths/names.js';
import { workspaceOfOne, type Json, type Machine, type Server } from '../commands/machine.js';
import { Browser, type Upload } from '../support/browser.js';
import { needs } from '../support/needs.js';

const NOTE = 'notes/Our trip.md';
const TEXT = '---\nwho: ann\n---\n# Trip\n\nBy ferry.';
const bytesOf = (outputLength: number): Buffer =>
  createHash('shake256', { outputLength }).update('photo').digest();
const PHOTO = { name: 'image.jpg', key: 'first', bytes: bytesOf(300_000) };

describe('the name of an added file', () => {
  it('is harmless, whatever the browser calls the file', () => {
    const names = [
      '',
      '.',
      '../../x',
      'C:\\a\\b.JPG',
      '.git',
      'wn.yaml',
      'con.txt',
      'a\u202egpj.exe',
    ];
    for (const given of [...names, 'a](x) [b\n#.png', '𠮷'.repeat(300), '\ud800:', 'a. ']) {
      const { file, label } = attachmentName(given, '../key');
      assert.equal(whyUnsafeName(file), null, given);
      assert.match(file, /^[\p{L}\p{N}-]+-[\da-f]{12}(\.[a-z]+)?$/u);
      assert.match(label, /^[\p{L}\p{N} .]+$/u);
    }
    assert.equal(attachmentName('Größe (2).TAR.gz', 'key').label, 'Größe 2.tar.gz');
  });
});

describe('a file that is added to a note', () => {
  let desk: Machine;
  let dispose: () => void;
  let board: Server;
  let browser: Browser;
  let id: string;

  const open = async (): Promise<void> => {
    board = await desk.serve('board');
    browser = await Browser.signedIn(board.address);
    id = (await browser.get<Json>('api/search?words=ferry')).hits[0].id;
  };
  const add = async (upload: Upload): Promise<Json> => {
    const { status, text } = await browser.upload(id, upload);
    assert.equal(status, 200, text);
    return JSON.parse(text);
  };
  const lastLink = (): string =>
    join('notes', decodeURIComponent(/\]\((.*)\)\n$/.exec(desk.read(NOTE))?.[1] ?? ''));
  const onDisk = (path: string): Buffer => fs.readFileSync(join(desk.folder, path));
  const assertUnchanged = (): void => {
    assert.deepEqual(fs.readdirSync(join(desk.folder, 'notes')), ['Our trip.md']);
    assert.equal(desk.read(NOTE), TEXT);
  };
  /** Announces a file, and sends none of it yet. */
  const begin = (name: string, size: number): ReturnType<typeof request> => {
    const headers = { 'content-type': 'application/octet-stream', 'content-length': size };
    const url = new URL(`api/cards/${id}/files?name=${name}&key=k&size=${size}`, browser.base);
    const options = { method: 'POST', headers: { ...browser.headers('POST'), ...headers } };
    const asked = request(url, { ...options, agent: false }).on('error', () => undefined);
    asked.flushHeaders();
    return asked;
  };

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ [NOTE]: TEXT, '.gitignore': '*.log\n' }));
    await open();
  });
  afterEach(async () => {
    await board.stop();
    dispose();
  });

  it('comes with its link in one commit, which one undo takes back', async () => {
    const { commit } = await add(PHOTO);
    assert.match(
      desk.read(NOTE),
      /ferry\.\n\n!\[image\.jpg\]\(attachments\/image-\w{12}\.jpg\)\n$/,
    );
    const first = lastLink();
    assert.ok(onDisk(first).equals(PHOTO.bytes));
    assert.deepEqual((await desk.ok('status')).changes, []);
    await browser.post(`api/changes/${commit}/undo`, { files: 2 });
    assert.deepEqual([desk.read(NOTE), desk.has(first)], [TEXT, false]);
  });

  it('is added once for each key, even after a restart and a delete', async () => {
    const [{ commit }, twin] = await Promise.all([add(PHOTO), add(PHOTO)]);
    assert.equal(twin.commit, commit);
    const first = lastLink();
    await add({ ...PHOTO, key: 'second' });
    assert.notEqual(lastLink(), first);
    await board.stop();
    await desk.ok('rm', first);
    await open();
    assert.equal((await add(PHOTO)).commit, commit);
    const query = `name=image.jpg&key=first&size=${PHOTO.bytes.length}`;
    assert.equal((await browser.get<Json>(`api/cards/${id}/files?${query}`)).commit, commit);
    assert.equal(desk.read(NOTE).match(/image-/g)?.length, 2);
    assert.equal(desk.has(first), false);
  });

  it('brings back its note if that was deleted, but not if it is refused', async () => {
    await browser.post(`api/cards/${id}/delete`, {});
    const ask = (query: string) => browser.ask('GET', `api/cards/${id}/files?key=k&${query}`);
    assert.equal((await ask('name=a.jpg&size=9')).status, 200);
    assert.equal((await ask('name=a.bin&size=900000000')).status, 413);
    assert.equal((await browser.upload(id, { ...PHOTO, size: 300_001 })).status, 400);
    assert.equal(desk.has(NOTE), false);
    assert.equal((await add(PHOTO)).wasDeleted, true);
    assert.ok(desk.read(NOTE).startsWith(TEXT));
    assert.ok(onDisk(lastLink()).equals(PHOTO.bytes));
  });

  it('keeps its bytes, and a short text stays editable', async () => {
    const texts = [
      '\ufeffa\r\nb\r\n',
      'a\r\nb\n',
      '---\ntags: [a,   b]\n---\nx',
      '---\n: [\n---\n',
      '',
    ];
    const all = [...texts.map((text) => Buffer.from(text)), bytesOf(9), bytesOf(20_000)];
    for (const [at, bytes] of all.entries()) {
      await add({ name: 'a.md', key: String(at), bytes });
      assert.ok(onDisk(lastLink()).equals(bytes), `file ${at}`);
    }
    const { body } = await add({ name: 'list.txt', key: 'list', bytes: Buffer.from('milk\n') });
    const targets = [/\]\((.*)\)\n$/.exec(body)?.[1]];
    const [file] = await browser.post<Json>(`api/cards/${id}/links`, { targets });
    assert.equal((await browser.get<Json>(`api/cards/${file.id}`)).body, 'milk\n');
    assert.deepEqual((await desk.ok('status')).changes, []);
  });

  it('merges with an edit of the text before it', async () => {
    const { version } = await browser.get<Json>(`api/cards/${id}`);
    await add(PHOTO);
    const edit = { version, body: '# Trip\n\nBy night ferry.\nAt six.\n' };
    const { body, conflicts } = await browser.post(`api/cards/${id}`, edit);
    assert.deepEqual(conflicts, []);
    assert.match(body!, /By night ferry\.\n/);
    assert.match(body!, /^At six\.$/m);
    assert.match(body!, /^!\[image\.jpg\]\(\S+\)$/m);
  });

  it('goes to Obsidian’s folder for attachments, unless that is unsafe', async () => {
    const folders = { '/': '.', './': 'notes', './pics': 'notes/pics', 'My (files)': 'My (files)' };
    const unsafe = { '../out': 'notes/attachments', '.git/hooks': 'notes/attachments' };
    for (const [attachmentFolderPath, folder] of Object.entries({ ...folders, ...unsafe })) {
      desk.write('.obsidian/app.json', JSON.stringify({ attachmentFolderPath }));
      await desk.ok('commit');
      await add({ ...PHOTO, key: attachmentFolderPath });
      assert.equal(join(lastLink(), '..'), join(folder));
      assert.ok(onDisk(lastLink()).equals(PHOTO.bytes));
    }
  });

  it('is private if its note is', async function () {
    needs(this, 'file modes');
    fs.chmodSync(join(desk.folder, NOTE), 0o600);
    await desk.ok('commit');
    await add(PHOTO);
    assert.equal(fs.statSync(join(desk.folder, lastLink())).mode & 0o077, 0);
  });

  it('never runs as a page of the board', async () => {
    for (const name of ['a.svg', 'a.html']) {
      const { body } = await add({ name, key: name, bytes: Buffer.from('<script>1</script>') });
      const targets = [/\]\((.*)\)\n$/.exec(body)?.[1]];
      const [file] = await browser.post<Json>(`api/cards/${id}/links`, { targets });
      const { headers } = await browser.ask('GET', `api/files/${file.id}`);
      assert.match(String(headers['content-disposition']), /^attachment/);
      assert.match(String(headers['content-security-policy']), /^sandbox/);
    }
  });

  it('is refused for its size before any of it is sent', async () => {
    await desk.ok('config', 'commit.newFileBytesMax', '1MB');
    const { fileLimits } = await browser.get<Json>('api/workspace');
    const limits = { 'a.jpg': fileLimits.mediaBytesMax, 'a.bin': fileLimits.otherBytesMax };
    for (const [name, bytesMax] of Object.entries<number>(limits)) {
      const asked = begin(name, bytesMax + 1);
      const [response] = (await once(asked, 'response')) as [IncomingMessage];
      assert.equal(response.statusCode, 413);
      asked.destroy();
    }
    assertUnchanged();
    const bytes = bytesOf(fileLimits.otherBytesMax + 1);
    await add({ name: 'a.bin', key: 'fits', bytes: bytes.subarray(1) });
    await desk.ok('config', 'commit.newFileBytesMax', '2MB');
    await add({ name: 'a.bin', key: 'fits now', bytes });
  });

  it('leaves nothing behind if it is cut off, ignored, secret or mislabelled', async () => {
    const asked = begin('a.jpg', 1_000);
    await new Promise((resolve) => asked.write(bytesOf(500), resolve));
    asked.destroy();
    const key = Buffer.from(
      `-----BEGIN OPENSSH ${'PRIVATE'} KEY-----\n${'b3BlbnNzaC1rZX'.repeat(5)}\n`,
    );
    const refused: readonly (readonly [Partial<Upload>, RegExp])[] = [
      [{ size: 10 }, /size that was announced/],
      [{ size: 300_001 }, /size that was announced/],
      [{ size: -1 }, /no usable size/],
      [{ name: 'a.log' }, /ignore rules leave out notes\/attachments/],
      [{ name: '.env' }, /looks like/],
      [{ name: 'a.txt', bytes: key }, /looks like a private key/],
    ];
    for (const [change, why] of refused)
      assert.match((await browser.upload(id, { ...PHOTO, ...change })).text, why);
    const asForm = await browser.upload(id, PHOTO, { 'content-type': 'text/plain' });
    assert.equal(asForm.status, 400);
    assertUnchanged();
  });
});
