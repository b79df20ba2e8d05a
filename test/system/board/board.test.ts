import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { WebSocket } from 'ws';
import type {
  Board,
  Card,
  CardSummary,
  DevicesAndInvitations,
  ClaimsAndJobs,
  WorkspaceInfo,
} from '../../../src/board/api.js';
import { discard, type Device, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { BoardProcess, Browser } from '../../support/browser.js';
import { assertMeasured } from '../../support/measured.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

/** The time within which a change must be on the board, or in the file. */
const SOON_MS = 1_000;

describe('the board', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let device: Device;
  let board: BoardProcess;
  let browser: Browser;

  before(async () => {
    folder = scratch();
    device = new InProcessDevice(join(folder, 'a'), 'a');
    device.write(
      'tasks/keys.md',
      '---\nstatus: todo\nlabels: [ci]\n---\n# Rotate the keys\n\nOne\n\nTwo\n',
    );
    device.write(
      'tasks/odd.md',
      '---\nstatus: todo\ntitle: <b>\u202eevil</b>\n---\n<script>1</script>\n',
    );
    device.write('notes.md', 'no card\n');
    await device.json(['init']);
    await device.json(['commit', '-m', 'import']);
    board = await BoardProcess.start(device);
    browser = await Browser.signedIn(board.address);
  });
  after(async () => {
    assert.equal(await board.stop(), 130, board.text);
    discard(folder);
  });

  async function line(path: string): Promise<CardSummary> {
    const { columns } = await browser.get<Board>('api/cards');
    const found = columns.flatMap(({ cards }) => cards).find((card) => card.path === path);
    assert.ok(found !== undefined, path);
    return found;
  }

  function onDisk(path: string): string {
    return readFileSync(join(device.root, path), 'utf8');
  }

  it('shows files with a status in columns, and text as it is', async () => {
    const { you, columns } = await browser.get<WorkspaceInfo>('api/workspace');
    assert.deepEqual([typeof you.name, columns], ['string', ['status']]);
    const { columns: shown } = await browser.get<Board>('api/cards?query=labels~ci');
    assert.deepEqual(
      shown.map(({ value, cards }) => [value, cards.map(({ title }) => title)]),
      [
        ['todo', ['Rotate the keys']],
        ['doing', []],
        ['done', []],
      ],
    );
    const odd = await browser.get<Card>(`api/cards/${(await line('tasks/odd.md')).id}`);
    assert.deepEqual([odd.title, odd.body], ['<b>\u202eevil</b>', '<script>1</script>\n']);
  });

  it('merges what two browsers and an editor change at once', async () => {
    const { id } = await line('tasks/keys.md');
    const { version } = await browser.get<Card>(`api/cards/${id}`);
    const opened = onDisk('tasks/keys.md');
    await browser.post(`api/cards/${id}`, { version, set: { status: 'doing' } });
    const body = (from: string, to: string): string =>
      '# Rotate the keys\n\nOne\n\nTwo\n'.replace(from, to);
    await browser.post(`api/cards/${id}`, { version, body: body('One', 'One, by a browser') });
    const news = await browser.follow();
    device.write('tasks/keys.md', opened.replace('Two', 'Two, by an editor'));
    // News of the browser's own edits may come first. A page loads the card again after each.
    const heard = new Set<unknown>();
    let merged: Card;
    do {
      heard.add(
        await news.seen((one) => !heard.has(one) && 'cards' in one && one.cards.includes(id)),
      );
      merged = await browser.get<Card>(`api/cards/${id}`);
    } while (!merged.body?.includes('editor'));
    news.stop();
    assert.equal(merged.body, '# Rotate the keys\n\nOne, by a browser\n\nTwo, by an editor\n');
    assert.equal(merged.fields['status'], 'doing');
    // Both sides of a contested field are there until somebody chooses.
    const both = await browser.post(`api/cards/${id}`, { version, set: { status: 'done' } });
    const [conflict] = both.conflicts;
    assert.deepEqual(
      conflict?.sides.map(({ value }) => value),
      ['done', 'doing'],
    );
    const keep = conflict?.sides[1]?.keep;
    const settled = await browser.post(`api/cards/${id}/conflicts`, { key: conflict?.key, keep });
    assert.deepEqual([settled.fields['status'], settled.conflicts], ['doing', []]);
    assert.match(onDisk('tasks/keys.md'), /status: doing/);
  });

  it('tells within a second what an editor saved, and saves within a second', async () => {
    const { id } = await line('tasks/odd.md');
    const news = await browser.follow();
    const savedMs = Date.now();
    device.write('tasks/odd.md', '---\nstatus: done\n---\nnew\n');
    await news.seen((one) => 'cards' in one && one.cards.includes(id));
    const { version, fields } = await browser.get<Card>(`api/cards/${id}`);
    assert.equal(fields['status'], 'done');
    assertMeasured(Date.now() - savedMs < SOON_MS, `${Date.now() - savedMs} ms`);
    const postedMs = Date.now();
    await browser.post(`api/cards/${id}`, { version, set: { status: 'todo' } });
    assert.match(onDisk('tasks/odd.md'), /status: todo/);
    assertMeasured(Date.now() - postedMs < SOON_MS, `${Date.now() - postedMs} ms`);
    news.stop();
  });

  it('makes cards, and undoes changes', async () => {
    const made = await browser.post('api/cards', {
      title: 'Über: neue Schlüssel?',
      set: { status: 'todo' },
    });
    assert.deepEqual(
      [made.path, made.title],
      ['tasks/über-neue-schlüssel.md', 'Über: neue Schlüssel?'],
    );
    const { id, version } = made;
    const moved = await browser.post(`api/cards/${id}`, { version, set: { status: 'done' } });
    const commit = moved.history[0]?.commit;
    const { card } = await browser.post<{ card: Card }>(`api/cards/${id}/undo`, { commit });
    assert.equal(card.fields['status'], 'todo');
  });

  it('undoes no change that affects other files than the open card', async () => {
    const [keys, odd] = [await line('tasks/keys.md'), await line('tasks/odd.md')];
    const { history } = await browser.get<Card>(`api/cards/${keys.id}`);
    const { message, undoable, commit } = history.at(-1)!;
    assert.deepEqual([message, undoable], ['import', false]);
    const { version } = await browser.get<Card>(`api/cards/${odd.id}`);
    const other = await browser.post(`api/cards/${odd.id}`, { version, set: { size: 'small' } });
    for (const each of [commit, other.history[0]!.commit]) {
      const undone = browser.post(`api/cards/${keys.id}/undo`, { commit: each });
      await assert.rejects(undone, /affects other files/);
    }
    assert.equal(onDisk('notes.md'), 'no card\n');
    assert.match(onDisk('tasks/odd.md'), /size: small/);
  });

  it('keeps both values if two people set a field that had none', async () => {
    const { id, version } = await browser.get<Card>(
      `api/cards/${(await line('tasks/keys.md')).id}`,
    );
    await browser.post(`api/cards/${id}`, { version, set: { priority: 'low' } });
    const { conflicts } = await browser.post(`api/cards/${id}`, {
      version,
      set: { priority: 'high' },
    });
    assert.deepEqual(
      conflicts.map(({ about }) => about),
      ['priority'],
    );
  });

  it('makes one card of a request that is repeated', async () => {
    const wish = { title: 'Once', once: 'a1', set: { status: 'todo' } };
    const [first, second] = await Promise.all([0, 1].map(() => browser.post('api/cards', wish)));
    assert.equal(first?.id, second?.id);
  });

  it('shows jobs and invitations, and ends them', async () => {
    await device.json(['job', 'submit', '--name', 'nightly', '--', 'true']);
    const { jobs } = await browser.get<ClaimsAndJobs>('api/work');
    assert.deepEqual(
      jobs.map(({ name, state }) => [name, state]),
      [['nightly', 'queued']],
    );
    const cancelled = await browser.post<ClaimsAndJobs>('api/jobs/nightly/cancel', {});
    assert.equal(cancelled.jobs[0]?.state, 'cancelled');
    await device.json(['invite', '--via', device.root]);
    const { pending, devices } = await browser.get<DevicesAndInvitations>('api/people');
    assert.deepEqual([pending.length, devices.length], [1, 1]);
    const left = await browser.post<DevicesAndInvitations>(
      `api/people/${pending[0]?.id}/revoke`,
      {},
    );
    assert.deepEqual(left.pending, []);
  });

  it('says which port it can’t use, and what to do', async () => {
    // The port of this workspace's own board would only print a new address.
    await using other = createServer().listen(0, '127.0.0.1');
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    const text = await device.refuses(['board', '--port', String(port)], 2, 'usage');
    assert.match(text, /another program uses that port.*\n.*free port: --port N/);
  });

  it('signs the person in after link previews, and then nobody else', async () => {
    const other = await BoardProcess.start(device, ['--phone', '--host', 'LocalHost']);
    const preview = new Browser(new URL(other.phone));
    const { search } = preview.base;
    for (const method of ['HEAD', 'GET'])
      assert.equal((await preview.ask(method, search)).status, 200);
    const [late, person] = [
      await Browser.signedIn(other.phone),
      await Browser.signedIn(other.phone),
    ];
    const { cookie, ...headers } = person.headers('GET');
    const crowded = { ...headers, cookie: `other=${'0'.repeat(60_000)};${cookie}` };
    assert.equal((await person.ask('GET', 'api/workspace', undefined, crowded)).status, 200);
    assert.equal((await person.ask('GET', search)).status, 200);
    assert.equal((await late.ask('GET', 'api/workspace')).status, 401);
    assert.equal((await preview.ask('GET', search)).status, 401);
    assert.equal(await other.stop(), 130);
  });

  describe('gives nothing', () => {
    it('to a browser that isn’t signed in, or uses a key again', async () => {
      const stranger = new Browser(browser.base);
      for (const path of ['', 'api/workspace', 'api/events', `?key=${'a'.repeat(43)}`]) {
        assert.equal((await stranger.ask('GET', path)).status, 401, path);
      }
      assert.equal((await stranger.ask('GET', new URL(board.address).search)).status, 401);
    });

    it('over a WebSocket without the cookie, or from another site', async () => {
      const url = new URL('api/events', browser.base.href.replace('http', 'ws'));
      const own = browser.headers('POST');
      for (const other of [{ cookie: '' }, { origin: 'http://other.example' }]) {
        const socket = new WebSocket(url, { headers: { ...own, ...other } });
        await assert.rejects(once(socket, 'open'), /401/);
      }
      const socket = new WebSocket(url, { headers: own });
      await once(socket, 'open');
      socket.close();
    });

    it('to other sites, and under other names', async () => {
      const own = browser.headers('POST');
      const { origin: _, ...without } = own;
      const foreign = [
        { ...own, host: 'attacker.example:9688' },
        { ...own, host: 'localhost' },
        { ...own, origin: 'http://attacker.example' },
        { ...own, origin: 'null' },
        without,
      ];
      for (const headers of foreign) {
        const { status } = await browser.ask('POST', 'api/cards', { title: 'x' }, headers);
        assert.equal(status, 403, JSON.stringify(headers));
      }
      const form = { ...own, 'content-type': 'text/plain' };
      assert.equal((await browser.ask('POST', 'api/cards', { title: 'x' }, form)).status, 400);
      const other = { ...browser.headers('GET'), origin: 'http://attacker.example' };
      assert.equal((await browser.ask('GET', 'api/cards', undefined, other)).status, 403);
    });

    it('outside of its path, where other ports would get the cookie', async () => {
      assert.equal((await browser.ask('GET', '/')).status, 401);
      const { headers } = await browser.ask('GET', 'api/workspace');
      assert.match(
        String(headers['content-security-policy']),
        /^default-src 'none'; script-src 'self'/,
      );
    });
  });
});
