/** One phone's days at an anchor with TLS. Each test goes on where the one before has ended. */
import assert from 'node:assert/strict';
import { createHash, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import type { BrowserContext, Page } from 'playwright-core';

import { AnchorProcess, eventually, textOf } from '../../support/anchor.js';
import { Authority } from '../../support/authority.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip } from '../../support/skip.js';
import { chromiumPath, faultsOf, startPhone } from '../support/chromium.js';
import { MobileLink } from '../support/mobileLink.js';

/** Much longer than anything takes, since other tests may keep the machine busy. */
const WAIT_MS = 120_000;
const WORKER = join(import.meta.dirname, '../../../dist/board/worker.js');
const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      status: { values: [todo, doing, done], default: todo }
      votes: { type: counter }
      labels: { type: set }
      stage: { values: [draft, final], strong: true }
`;
const TRIPS = ['Alps', 'Baltic', 'Crete', 'Dublin', 'Elba'];
const THINGS = ['Socks', 'Hat', 'Map', 'Tickets', 'Torch', 'Soap'];
const NEW_CARDS = ['Water the plants', 'Stop the mail', 'Lock the shed', 'Call Ben', 'Pay rent'];
const MAP =
  '<svg xmlns="http://www.w3.org/2000/svg" width="300" height="60"><path d="M0 60L70 8l50 35l60-38l120 55z" fill="#8fb3ff"/></svg>';

function tripNote(name: string): string {
  const list = THINGS.map((thing) => `- [ ] ${thing}\n`).join('');
  return `# ${name}\n\nWe leave at noon.\n\n![[map.svg]]\n\n${list}\nThe hotel is open.\n\nNotes follow.\n`;
}

describe('a phone without a network', function () {
  this.timeout(3 * PRODUCT_TEST_MS);
  const tls = new Authority().issue({ names: ['127.0.0.1'] });
  let folder: string;
  let laptop: Device;
  let anchor: AnchorProcess;
  let link: MobileLink;
  /** Answers 502, as a proxy does whose anchor is down, but has a newer service worker. */
  let proxy: Server;
  let phone: BrowserContext | undefined;
  let page: Page;
  let base: string;
  const problems: string[] = [];

  const goOnline = (): void => link.switchTo(Number(new URL(anchor.board).port));
  const read = (path: string): string => textOf(join(laptop.root, path));
  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
  const field = (name: string) => page.getByLabel(name, { exact: true });
  const editor = () => page.getByRole('textbox', { name: 'Text' });
  const sees = (text: string | RegExp): Promise<void> =>
    page.getByText(text).filter({ visible: true }).first().waitFor();

  /** Saves a picture of the screen if SCREENSHOTS names a folder. */
  async function screenshot(name: string): Promise<void> {
    const into = process.env['SCREENSHOTS'];
    if (into !== undefined) await page.screenshot({ path: join(into, `${name}.png`) });
  }

  async function restartBrowser(): Promise<void> {
    await phone?.close();
    const key = new X509Certificate(tls.cert).publicKey.export({ type: 'spki', format: 'der' });
    phone = await startPhone(
      join(folder, 'profile'),
      ['MAP board.test 127.0.0.1'],
      [
        `--ignore-certificate-errors-spki-list=${createHash('sha256').update(key).digest('base64')}`,
      ],
    );
    phone.setDefaultTimeout(WAIT_MS);
    page = phone.pages()[0]!;
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('console', (line) => {
      if (line.text().includes('Content Security Policy')) problems.push(line.text());
    });
  }

  async function signIn(at = `https://127.0.0.1:${link.port}`): Promise<void> {
    const flags = ['--at', at, '--phone', '--act', 'write,strong'];
    const { stdout } = await laptop.run(['--json', 'board', ...flags]);
    const { address } = JSON.parse(stdout) as { address?: string };
    assert.ok(address !== undefined, stdout);
    await laptop.json(['sync']);
    base = address.replace(/\?.*/, '');
    await page.goto(address);
    await page.getByRole('link', { name: 'Book the ferry' }).waitFor();
  }

  async function waitForCopy(): Promise<void> {
    await button('This browser').click();
    await sees('The board opens without a network.');
  }

  async function openNote(words: string, title = words): Promise<void> {
    await page.getByRole('searchbox', { name: 'Search' }).fill(words);
    await page.getByRole('list', { name: 'Search results' }).getByText(title).first().click();
  }

  async function editText(from: string, to: string): Promise<void> {
    await button('Edit text').click();
    await editor().fill((await editor().inputValue()).replace(from, to));
    await button('Save').click();
  }

  /** Looks for a new service worker. True if the newest one is installed. */
  async function updateWorker(): Promise<boolean> {
    const state = await page
      .evaluate<string>(
        'navigator.serviceWorker.ready.then((found) => found.update()).then((found) => (found.installing ?? found.waiting ?? found.active).state)',
      )
      .catch(String);
    if (state === 'installed') {
      // The new worker waits for the old one to stop, which can take Chromium five minutes.
      const devtools = await phone!.newCDPSession(page);
      await devtools.send('ServiceWorker.enable');
      await devtools.send('ServiceWorker.stopAllWorkers');
      await devtools.detach();
    }
    return state === 'activated';
  }

  /** Everything that the page has stored, as one text. */
  function storedData(): Promise<string> {
    return page.evaluate(`(async () => {
      const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const found = [...Object.entries(localStorage), ...(await caches.keys())];
      for (const { scope } of await navigator.serviceWorker.getRegistrations()) found.push(scope);
      for (const { name } of await indexedDB.databases()) {
        // The page may just have deleted it. Opening would then create it without its stores.
        const opening = indexedDB.open(name);
        opening.onupgradeneeded = () => opening.transaction.abort();
        const database = await new Promise((resolve) => (opening.onsuccess = opening.onerror = () => resolve(opening.result)));
        if (!database) continue;
        for (const store of database.objectStoreNames)
          found.push(...(await result(database.transaction(store).objectStore(store).getAll())));
        database.close();
      }
      return JSON.stringify(found);
    })()`);
  }

  before(async function () {
    if (chromiumPath() === undefined) skip(this, 'needs Chromium');
    folder = scratch();
    const [root, cert, key, ticket] = ['anchor', 'cert', 'key', 'ticket'].map((name) =>
      join(folder, name),
    ) as [string, string, string, string];
    mkdirSync(root);
    writeFileSync(cert, tls.cert);
    writeFileSync(key, tls.key);
    const flags = ['--tls-cert', cert, '--tls-key', key];
    anchor = await AnchorProcess.start(root, { board: '127.0.0.1:0', flags });
    link = await MobileLink.to(Number(new URL(anchor.board).port));
    proxy = createServer(tls, ({ url = '' }, response) => {
      if (!url.endsWith('/worker.js')) return void response.writeHead(502).end('Bad Gateway');
      response.writeHead(200, { 'content-type': 'text/javascript' });
      response.end(`${readFileSync(WORKER, 'utf8')}// newer\n`);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    laptop = new InProcessDevice(join(folder, 'holidays'), 'laptop');
    laptop.write('wn.yaml', SCHEMA);
    laptop.write('map.svg', MAP);
    laptop.write('Safe.md', '# Safe\n\nThe code is hunter2.\n');
    laptop.write('tasks/ferry.md', '---\nstatus: todo\nvotes: 1\n---\n# Book the ferry\n');
    for (const name of TRIPS) laptop.write(`trips/${name}.md`, tripNote(name));
    await laptop.json(['init']);
    await laptop.json(['commit']);
    await laptop.json(['invite', '--act', 'write', '--via', laptop.root, '--out', ticket]);
    const { result } = await laptop.json(['anchor', 'allow', ticket, '--root', root]);
    await laptop.json(['remote', 'add', 'anchor', String(result?.['address'])]);
    await laptop.json(['sync']);
    await restartBrowser();
  });
  afterEach(async function () {
    if (this.currentTest?.isFailed()) await screenshot(`failed ${this.currentTest.title}`);
    assert.deepEqual(problems.splice(0), []);
  });
  after(async () => {
    await phone?.close();
    link?.close();
    proxy?.close();
    await anchor?.stop('SIGTERM');
    if (folder !== undefined) discard(folder);
  });

  it('can be installed, and opens a note’s link after a restart while the network hangs', async () => {
    await signIn();
    await waitForCopy();
    await screenshot('1 this browser');
    const devtools = await phone!.newCDPSession(page);
    const { installabilityErrors } = await devtools.send('Page.getInstallabilityErrors');
    assert.deepEqual(installabilityErrors, []);
    await page.goto(`${base}?view=notes`);
    await openNote('Alps');
    const hasPicture = 'document.querySelector(".prose img")?.naturalWidth === 300';
    await eventually('the picture shows', () => page.evaluate<boolean>(hasPicture));
    // The cache exists before the picture is in it.
    const isStored =
      'caches.match(document.querySelector(".prose img").src, { ignoreSearch: true }).then(Boolean)';
    await eventually('the picture is stored', () => page.evaluate<boolean>(isStored));
    assert.match(await storedData(), /wn-pictures/);
    const address = page.url();

    link.switchTo('hanging');
    await restartBrowser();
    await page.goto(address, { waitUntil: 'commit' });
    await sees('We leave at noon.');
    await eventually('the picture shows', () => page.evaluate<boolean>(hasPicture));
    await sees(/^Updated (just now|\d+ min ago)$/);
    await sees('Offline. What you type is kept here.');
  });

  it('takes 50 changes, and says at once what needs the group', async () => {
    link.switchTo('down');
    await button('Close the file').click();
    for (const name of TRIPS) {
      await openNote(`${name} hotel`, name);
      for (const thing of THINGS) await page.getByRole('checkbox', { name: thing }).check();
      await editText('Notes follow.\n', `Notes follow.\n\nFrom the phone, for ${name}.\n`);
      await editText('at noon', 'at dawn');
      if (name === 'Alps') await screenshot('2 a note');
      await button('Close the file').click();
    }
    await page.getByRole('searchbox', { name: 'Search' }).fill('dawn');
    await sees('5 files');
    await page.getByRole('link', { name: 'Board' }).click();
    await button(/^New card/)
      .first()
      .click();
    for (const title of NEW_CARDS) {
      await page.getByRole('textbox', { name: 'Title of the new card' }).fill(title);
      await page.keyboard.press('Enter');
    }
    await page.getByRole('link', { name: 'Call Ben' }).click();
    await editText('Ben\n', 'Ben\n\nAbout the keys.\n');
    await button('Close the card').click();
    await page.getByRole('link', { name: 'Book the ferry' }).click();
    for (let clicks = 0; clicks < 2; clicks++) await button('Votes: one more').click();
    await field('Labels').fill('sea');
    await page.keyboard.press('Enter');
    await field('Status').selectOption('doing');
    await button('Claim').click();
    await sees('A claim needs the group, and you are offline.');
    await field('Stage').selectOption('final');
    await sees('Stage is a strong field, which needs the group, and you are offline.');
    assert.equal(await field('Stage').inputValue(), 'null');
    await screenshot('3 needs the group');
    await button('Close the card').click();
    await sees('Offline. 50 changes kept here and sent later.');
  });

  it('keeps them through a restart behind a proxy’s 502, and through a new version', async () => {
    link.switchTo((proxy.address() as AddressInfo).port);
    await restartBrowser();
    // The browser may find the new worker by itself, so this listens from the start.
    let loads = 0;
    page.on('domcontentloaded', () => (loads += 1));
    await page.goto(base, { waitUntil: 'commit' });
    await eventually('the page has replaced itself', async () => {
      await updateWorker();
      return loads > 1;
    });
    await sees('Offline. 50 changes kept here and sent later.');
    await page.getByRole('link', { name: 'Pay rent' }).waitFor();
    assert.deepEqual(await faultsOf(page), []);
    await screenshot('4 the board');
  });

  it('has each change there once or as a conflict, over a link that breaks', async () => {
    for (const name of TRIPS) {
      const text = tripNote(name).replace('is open', 'has a pool');
      laptop.write(`trips/${name}.md`, name === 'Elba' ? text.replace('noon', 'ten') : text);
    }
    await laptop.json(['commit']);
    await laptop.json(['set', 'tasks/ferry.md', 'votes+=10', 'status=done']);
    await laptop.json(['mv', 'trips/Crete.md', 'Crete.md']);
    await laptop.json(['rm', 'trips/Dublin.md']);
    await laptop.json(['sync']);
    await anchor.stop('SIGKILL');
    anchor = await anchor.again();
    link.breaks.push(20, 25, 30, 35);
    goOnline();
    await eventually(
      'the last change has arrived',
      async () => {
        await laptop.json(['sync']);
        return read('tasks/ferry.md').includes('status: doing');
      },
      2 * WAIT_MS,
    );
    // The 50 answers alone are enough for two breaks.
    assert.ok(link.breaks.length <= 2);
    await button('This browser').waitFor();

    for (const name of TRIPS) {
      const expected = `${tripNote(name)}\nFrom the phone, for ${name}.\n`
        .replaceAll('[ ]', '[x]')
        .replace('is open', 'has a pool');
      const text = read(name === 'Crete' ? 'Crete.md' : `trips/${name}.md`);
      assert.equal(
        name === 'Elba' ? text.replace('at ten', 'at dawn') : text,
        expected.replace('noon', 'dawn'),
      );
    }
    assert.equal(readdirSync(join(laptop.root, 'tasks')).length, 1 + NEW_CARDS.length);
    assert.match(read('tasks/call-ben.md'), /---\n# Call Ben\n\nAbout the keys\.\n$/);
    assert.match(read('tasks/ferry.md'), /votes: 13\nlabels: \[sea\]\n/);
    await page.getByRole('link', { name: 'Resolve 2 conflicts' }).click();
    for (const side of ['Keep “done”', 'Keep “doing”', /at ten/, /at dawn/]) await sees(side);
    await screenshot('5 conflicts');
  });

  it('says that its storage is full, and loses no text', async () => {
    // The anchor's own worker replaces the proxy's, which reloads the page.
    await eventually('the page is at rest', updateWorker);
    link.switchTo('down');
    await restartBrowser();
    const devtools = await phone!.newCDPSession(page);
    const { origin } = new URL(base);
    await devtools.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 1 });
    await page.goto(`${base}?view=notes`);
    await openNote('Baltic');
    await editText('at dawn', 'at dawn, by bus');
    await sees('This browser’s storage is full, so its offline copy can’t be updated.');
    await page.reload();
    await sees('by bus');

    await page.evaluate(`for (let size = 2 ** 22, at = 0; size >= 1; )
      try { localStorage.setItem('filler' + at++, 'x'.repeat(size)); } catch { size /= 2; }`);
    await editText('by bus', 'by bus, with sandwiches');
    await sees('your latest changes are only in this tab');
    await screenshot('6 full storage');
    await button('Show').click();
    await page.getByRole('dialog').getByText('with sandwiches').waitFor();
    assert.deepEqual(await faultsOf(page), []);
    await screenshot('7 unsent text');
    await page.keyboard.press('Escape');
    goOnline();
    await eventually('the text has arrived', async () => {
      await laptop.json(['sync']);
      return read('trips/Baltic.md').includes('at dawn, by bus, with sandwiches.');
    });
    await page.getByText('only in this tab').waitFor({ state: 'detached' });
    await devtools.send('Storage.overrideQuotaForOrigin', { origin });
    await page.evaluate('localStorage.clear()');
  });

  it('forgets a purged note, and offers the unsent text for it', async () => {
    link.switchTo('down');
    await page.goto(`${base}?view=notes`);
    await openNote('Safe');
    await editText('hunter2', 'on the fridge');
    await button('Close the file').click();
    await laptop.json(['purge', 'Safe.md', '--yes']);
    await laptop.json(['sync']);
    assert.match(await storedData(), /hunter2/);
    goOnline();
    await button('1 change not saved').click();
    await page.getByRole('dialog').getByText('on the fridge').waitFor();
    await screenshot('8 refused');
    await button('Discard').click();
    await eventually('the copy is made again without the note', async () => {
      const stored = await storedData();
      return !/hunter2|Safe\.md|wn-pictures/.test(stored) && stored.includes('sandwiches');
    });
  });

  it('removes its data after a revocation, and first offers the unsent text', async () => {
    link.switchTo('down');
    await page.goto(`${base}?view=notes`);
    await openNote('Alps');
    await editText('at dawn', 'before breakfast');
    await laptop.json(['device', 'revoke', 'browser']);
    await laptop.json(['sync']);
    goOnline();
    await sees('Its access was revoked or has expired');
    await eventually('the copy is gone', async () => !(await storedData()).includes('Baltic'));
    await page.reload();
    await sees('before breakfast');
    await button('Copy all').waitFor();
    await screenshot('9 revoked');
    await button('Delete the unsent text').click();
    await button('Delete').click();
    await eventually('nothing is stored', async () => (await storedData()) === '[]');
  });

  it('removes its data and its session when it signs out', async () => {
    await signIn();
    await waitForCopy();
    for (let clicks = 0; clicks < 2; clicks++) await button('Sign out').click();
    await sees('This browser isn’t signed in');
    await eventually('nothing is stored', async () => (await storedData()) === '[]');
    await eventually('the cookie is gone', async () => (await phone!.cookies()).length === 0);
    assert.equal((await page.goto(base))?.status(), 401);
  });

  it('says that plain HTTP allows no offline use, and still saves', async () => {
    await anchor.stop('SIGTERM');
    anchor = await AnchorProcess.start(anchor.root, {
      board: '127.0.0.1:0',
      listen: `127.0.0.1:${anchor.port}`,
    });
    goOnline();
    await signIn(`http://board.test:${link.port}`);
    await sees('Offline use needs HTTPS');
    await screenshot('10 plain HTTP');
    await page.getByRole('link', { name: 'Book the ferry' }).click();
    await button('Votes: one more').click();
    await sees('Votes set to 14.');
  });
});
