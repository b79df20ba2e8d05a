import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Board, Card, DevicesAndInvitations, WorkspaceInfo } from '../../../src/board/api.js';
import { discard, type Device, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { Authority } from '../../support/authority.js';
import { BoardProcess, Browser } from '../../support/browser.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const PHONE = ['--phone', '--host', '127.0.0.1', '--path', 'tasks', '--act', 'write,strong'];

describe('a phone at the board', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let device: Device;
  let board: BoardProcess;
  let phone: Browser;

  before(async () => {
    folder = scratch();
    device = new InProcessDevice(join(folder, 'a'), 'a');
    device.write('tasks/1.md', '---\nstatus: todo\n---\nOne\n');
    device.write('notes/2.md', '---\nstatus: todo\n---\nTwo\n');
    await device.json(['init']);
    await device.json(['commit']);
    board = await BoardProcess.start(device, PHONE);
    phone = await Browser.signedIn(board.phone);
  });
  after(async () => {
    await board.stop();
    discard(folder);
  });

  async function card(path: string): Promise<Card> {
    const { columns } = await phone.get<Board>('api/cards');
    const found = columns.flatMap(({ cards }) => cards).find((one) => one.path === path);
    return phone.get<Card>(`api/cards/${found?.id ?? ''}`);
  }

  it('is a device of its own, whose changes carry its name', async () => {
    const { you, rights } = await phone.get<WorkspaceInfo>('api/workspace');
    assert.deepEqual([you.name, rights.write, rights.admin], ['phone', true, false]);
    const { id, version } = await card('tasks/1.md');
    const { history } = await phone.post(`api/cards/${id}`, { version, set: { status: 'doing' } });
    assert.equal(history[0]?.by.name, 'phone');
    const { result } = await device.json(['device', 'list']);
    const items = result?.['items'] as readonly { readonly name: string }[];
    assert.deepEqual(items.map(({ name }) => name).at(-1), 'phone');
  });

  it('claims tasks, and can’t change what its rights don’t include', async () => {
    const { id } = await card('tasks/1.md');
    const { claim } = await phone.post(`api/cards/${id}/claim`, {});
    assert.deepEqual([claim?.by.name, claim?.yours], ['phone', true]);
    assert.equal((await phone.post(`api/cards/${id}/release`, {})).claim, null);
    const other = await card('notes/2.md');
    const edit = { version: other.version, body: 'Three\n' };
    const { status, text } = await phone.ask('POST', `api/cards/${other.id}`, edit);
    assert.deepEqual([status, text.includes('"denied"')], [403, true], text);
  });

  it('works beside the computer, without losing a change of either', async () => {
    const computer = await Browser.signedIn(board.address);
    const make = (browser: Browser, title: string): Promise<Card> =>
      browser.post('api/cards', { title, folder: 'tasks', set: { status: 'todo' } });
    const titles = Array.from({ length: 8 }, (_, at) => `Card ${at}`);
    await Promise.all(titles.map((title, at) => make(at % 2 === 0 ? phone : computer, title)));
    const { columns } = await computer.get<Board>('api/cards?query=tasks/');
    const made = columns.flatMap(({ cards }) => cards).map(({ title }) => title);
    assert.deepEqual(made.filter((title) => title.startsWith('Card')).sort(), titles);
    assert.equal((await device.json(['fsck', '--full'])).ok, true);
  });

  it('reaches the board over TLS with a certificate', async () => {
    const authority = new Authority();
    const { cert, key } = authority.issue({ names: ['127.0.0.1'] });
    device.write('../cert.pem', cert);
    device.write('../key.pem', key);
    const files = ['--tls-cert', '../cert.pem', '--tls-key', '../key.pem'];
    const encrypted = await BoardProcess.start(device, [...PHONE, ...files]);
    assert.match(encrypted.phone, /^https:\/\/127\.0\.0\.1:/);
    assert.doesNotMatch(encrypted.text, /others in this network/);
    const reader = await Browser.signedIn(encrypted.phone, authority.cert);
    const made = await reader.post('api/cards', { title: 'Encrypted', folder: 'tasks' });
    assert.equal(made.path, 'tasks/encrypted.md');
    await assert.rejects(Browser.signedIn(encrypted.phone), /self-signed|unable to/);
    assert.equal(await encrypted.stop(), 130);
  });

  it('stays signed in after a restart, until its rights are revoked', async () => {
    await board.stop();
    board = await BoardProcess.start(device, PHONE);
    assert.equal((await phone.get<DevicesAndInvitations>('api/people')).devices[0]?.name, 'phone');
    const { closed } = await phone.follow();
    await device.json(['device', 'revoke', 'phone']);
    await closed;
    for (const path of ['', 'api/cards', 'api/events']) {
      assert.equal((await phone.ask('GET', path)).status, 401, path);
    }
  });
});
