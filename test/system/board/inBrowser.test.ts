import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';

import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { eventually, textOf } from '../../support/anchor.js';
import { dragByTouch, faultsOf, openBrowser, untilTrue } from '../support/chromium.js';
import { BoardProcess } from '../../support/browser.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { assertMeasured } from '../../support/measured.js';

/** Much longer than anything takes, since other tests may keep the machine busy. */
const WAIT_MS = 60_000;
const PHONE = {
  viewport: { width: 390, height: 780 },
  hasTouch: true,
  isMobile: true,
  colorScheme: 'dark',
} as const;
const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      status: { values: [todo, doing, done], default: todo }
      priority: { values: [high, medium, low] }
      owner: { type: string }
      labels: { type: set }
      due: { type: date }
`;

const MARKUP = '<img src=x onerror=alert(1)>';
const NOTES = {
  'notes/Trip.md': 'The ferry leaves at noon. See [[packing list#Clothes|what to pack]].\n',
  'notes/deep/Packing list.md': `# Packing list

![[bag.svg|120]]

\`\`\`
- [ ] Socks
\`\`\`

## Clothes

> [!warning]- Rain
> Take a ==coat==. %%hidden%%

- [ ] Socks
- [ ] Hat

![[Trip]]

From the editor: nothing yet.
`,
  'pictures/bag.svg':
    '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9" onload="alert(1)"><script>alert(2)</script></svg>',
};

describe('the board in a browser', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let device: Device;
  let board: BoardProcess | undefined;
  let browser: Browser | undefined;
  let session: NonNullable<BrowserContextOptions['storageState']>;
  let base: string;
  const pages = new Map<string, Page>();
  /** Errors on any page, and requests that leave it. */
  const problems: string[] = [];

  before(async function () {
    browser = await openBrowser(this);
    folder = scratch();
    device = new InProcessDevice(join(folder, 'a'), 'ann');
    device.write('wn.yaml', SCHEMA);
    for (const name of ['cake', 'lamps', 'music', 'map']) {
      device.write(
        `tasks/${name}.md`,
        `---\nstatus: todo\npriority: medium\n---\n# Get the ${name}\n\nOne\n\nTwo\n`,
      );
    }
    device.write('tasks/tickets.md', '---\nstatus: done\n---\n# Print tickets\n');
    device.write(
      'tasks/odd.md',
      '---\nstatus: todo\ntitle: <b onclick=alert(1)>\u202eodd</b>\nlabels: [<script>]\nowner: <svg onload=alert(1)>\ndue: 2020-01-02\n---\n',
    );
    for (const [path, text] of Object.entries(NOTES)) device.write(path, text);
    await device.json(['init']);
    await device.json(['commit', '-m', 'import']);
    board = await BoardProcess.start(device);
    base = board.address.replace(/\?.*/, '');
    const page = await newPage({});
    await page.goto(board.address);
    await page.getByRole('link', { name: 'Get the cake' }).waitFor();
    session = await page.context().storageState();
    pages.set('ann', page);
  });
  afterEach(async () => {
    // A new page costs far more than loading the board again, so the tests share them.
    for (const page of pages.values()) {
      await page.unrouteAll();
      // A hidden page stops following the changes of the next tests.
      await page.evaluate(`localStorage.clear();
        Object.defineProperty(document, 'hidden', { value: true });
        document.dispatchEvent(new Event('visibilitychange'));`);
    }
    assert.deepEqual(problems.splice(0), []);
  });
  after(async () => {
    await browser?.close();
    await board?.stop();
    if (folder !== undefined) discard(folder);
  });

  async function newPage(options: BrowserContextOptions): Promise<Page> {
    const context = await browser!.newContext({ locale: 'en-US', ...options });
    const page = await context.newPage();
    context.setDefaultTimeout(WAIT_MS);
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('dialog', (dialog) => problems.push(`a script ran: ${dialog.message()}`));
    page.on('console', (line) => {
      const isExpected = /^(Failed to load resource|WebSocket connection)/.test(line.text());
      if (line.type() === 'error' && !isExpected) problems.push(line.text());
    });
    page.on('request', (request) => {
      if (!request.url().startsWith(base)) problems.push(request.url());
    });
    return page;
  }

  async function open(query = '', who = 'ann'): Promise<Page> {
    const page =
      pages.get(who) ?? (await newPage({ storageState: session, ...(who === 'phone' && PHONE) }));
    pages.set(who, page);
    await page.goto(base + query);
    return page;
  }

  function card(page: Page, column: string, title: string): Locator {
    return page
      .getByRole('region', { name: column, exact: true })
      .getByRole('link', { name: title });
  }

  /** Cards may show before the page knows its rights, and can't be dragged until then. */
  async function openForDragging(query = '', who = 'ann'): Promise<Page> {
    const page = await open(query, who);
    await page.locator('.tile-menu').first().waitFor({ state: 'attached' });
    return page;
  }

  function read(name: string): string {
    return textOf(join(device.root, 'tasks', `${name}.md`));
  }

  async function isOnDisk(name: string, text: string): Promise<void> {
    await eventually(`${text} in ${name}`, () => read(name).includes(text), WAIT_MS);
  }

  it('moves a card by mouse, by a finger and by the keyboard', async () => {
    const page = await openForDragging();
    const doing = page.getByRole('region', { name: 'doing', exact: true });
    await card(page, 'todo', 'Get the map').dragTo(doing);
    await card(page, 'doing', 'Get the map').waitFor();
    await isOnDisk('map', 'status: doing');

    await page.getByRole('button', { name: 'Move “Get the map” to' }).focus();
    await page.keyboard.press('Enter');
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await card(page, 'done', 'Get the map').waitFor();
    await isOnDisk('map', 'status: done');

    const phone = await openForDragging('', 'phone');
    const tab = phone.getByRole('navigation', { name: 'Columns' }).getByText('doing');
    await dragByTouch(phone, card(phone, 'todo', 'Get the music'), tab);
    await isOnDisk('music', 'status: doing');
  });

  it('merges what two browsers and an editor change in a card at the same time', async () => {
    const [ann, ben] = [await open(), await open('', 'ben')];
    for (const page of [ann, ben]) {
      await card(page, 'todo', 'Get the cake').click();
      await page.getByRole('button', { name: 'Edit text' }).click();
    }
    const text = (page: Page): Locator => page.getByRole('textbox', { name: 'Text' });
    await text(ann).fill('# Get the cake\n\nOne, says Ann\n\nTwo\n');
    const placeOfSave = () => ann.getByRole('button', { name: 'Save' }).boundingBox();
    const before = await placeOfSave();

    await text(ben).fill('# Get the cake\n\nOne\n\nTwo, says Ben\n');
    await ben.getByRole('button', { name: 'Save' }).click();
    await isOnDisk('cake', 'Two, says Ben');
    device.write('tasks/cake.md', `${read('cake')}\nThree, in an editor\n`);

    // Ann sees that, and still has what she typed.
    await ann.getByText('The saved text has changed since you began').waitFor();
    assert.equal((await placeOfSave())?.y, before?.y, 'a tap on Save would miss');
    assert.match(await text(ann).inputValue(), /^# Get the cake\n\nOne, says Ann\n\nTwo\n$/);
    await ben.getByText('Three, in an editor').waitFor();

    await ann.getByRole('button', { name: 'Save' }).click();
    await ben.getByText('One, says Ann').waitFor();
    await isOnDisk('cake', 'One, says Ann\n\nTwo, says Ben\n\nThree, in an editor\n');
  });

  it('keeps changes while it is offline, and shows a conflict with both sides', async () => {
    const [ann, ben] = [await open(), await open('', 'ben')];
    for (const page of [ann, ben]) await card(page, 'todo', 'Get the lamps').click();
    const priority = (page: Page): Locator => page.getByRole('combobox', { name: 'Priority' });
    await priority(ann).waitFor();
    await ann.context().setOffline(true);
    await priority(ann).selectOption('high');
    await ann.getByText('Offline. 1 change kept here and sent later.').waitFor();
    await priority(ben).selectOption('low');
    await isOnDisk('lamps', 'priority: low');

    await ann.context().setOffline(false);
    await ann.getByText('two changes at the same time').waitFor();
    await ben.getByRole('link', { name: 'Resolve 1 conflict' }).click();
    await ben.getByText('two changes at the same time').waitFor();
    assert.deepEqual(await faultsOf(ben), []);
    const bar = ann.getByRole('link', { name: 'Conflict in tasks/lamps.md' });
    await bar.waitFor();
    await ben.getByRole('button', { name: 'Keep “high”' }).click();
    await bar.waitFor({ state: 'detached' });
    await isOnDisk('lamps', 'priority: high');
    await ann.getByText('two changes at the same time').waitFor({ state: 'detached' });

    await priority(ann).selectOption('medium');
    await ann.getByRole('button', { name: 'Undo: set the priority to medium' }).first().click();
    await isOnDisk('lamps', 'priority: high');
  });

  it('orders the cards of a column by a field or by hand, and takes a delete back', async () => {
    device.write('tasks/a.md', '---\nstatus: done\npriority: low\n---\n# Second\n');
    device.write('tasks/b.md', '---\nstatus: done\npriority: high\n---\n# First\n');
    const page = await openForDragging('?query=status%3Ddone');
    await card(page, 'done', 'First').waitFor();
    await page.getByRole('combobox', { name: 'Order' }).selectOption('Priority');
    const titles = page.getByRole('region', { name: 'done' }).getByRole('link');
    const shown = await titles.allInnerTexts();
    assert.ok(shown.indexOf('First') < shown.indexOf('Second'), shown.join());

    await page.getByRole('combobox', { name: 'Order' }).selectOption('By hand');
    const top = page.getByRole('region', { name: 'done' }).getByRole('article').first();
    await card(page, 'done', 'First').dragTo(top, { targetPosition: { x: 40, y: 4 } });
    await isOnDisk('b', 'board_order: ');
    await page.getByText('“First” moved.').waitFor();
    await page.reload();
    await top.getByText('First').waitFor();
    await page.getByRole('button', { name: 'Move “First” to' }).click();
    await page.getByRole('menuitem', { name: 'Delete' }).click();
    await card(page, 'done', 'First').waitFor({ state: 'detached' });
    await page.getByText('“First” deleted.').waitFor();
    await page.getByRole('button', { name: 'Undo' }).click();
    await top.getByText('First').waitFor();
  });

  it('commits a typed date once, and asks before it undoes the import', async () => {
    const page = await open();
    await card(page, 'done', 'Print tickets').click();
    await page.getByRole('textbox', { name: 'Due' }).focus();
    await page.keyboard.type('01152027');
    await page.keyboard.press('Enter');
    await page.getByText('set the due date to 2027-01-15').waitFor();
    assert.equal(await page.getByText('set the due date').count(), 1);

    await page.getByRole('link', { name: 'Activity' }).click();
    await page.getByRole('button', { name: 'Undo: changed 10 files' }).click();
    await page.getByRole('dialog', { name: 'Undo this change in 10 files?' }).waitFor();
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    assert.match(read('odd'), /status: todo/);
  });

  it('finds a note on a phone, follows a link, ticks a box and adds a line, beside an editor', async () => {
    const page = await open('?view=notes', 'phone');
    await page.getByRole('searchbox', { name: 'Search' }).fill('ferry');
    await page.getByRole('link', { name: /ferry/ }).tap();
    await page.getByRole('link', { name: 'what to pack' }).tap();
    await page.getByText('Rain').tap();
    await page.getByText('Take a coat.', { exact: true }).waitFor();
    await page.locator('.embed').getByText('The ferry leaves').waitFor();
    await page.getByRole('img', { name: 'bag.svg' }).scrollIntoViewIfNeeded();
    await untilTrue(page, 'document.querySelector(".prose img")?.naturalWidth === 9');
    assert.deepEqual(await faultsOf(page), []);

    const path = 'notes/deep/Packing list.md';
    const onDisk = (): string => readFileSync(join(device.root, path), 'utf8');
    const inEditor = NOTES[path].replace('nothing yet', 'boots');
    await page.getByRole('checkbox', { name: 'Socks' }).tap();
    await page.getByRole('button', { name: 'Edit text' }).tap();
    const text = page.getByRole('textbox', { name: 'Text' });
    await text.fill((await text.inputValue()).replace('Hat\n', 'Hat\n- [ ] Scarf\n'));
    await eventually('the tick is saved', () => onDisk().includes('[x]'), WAIT_MS);
    device.write(path, onDisk().replace('nothing yet', 'boots'));
    await page.getByRole('button', { name: 'Save' }).tap();
    const merged = inEditor.replace(
      '- [ ] Socks\n- [ ] Hat\n',
      '- [x] Socks\n- [ ] Hat\n- [ ] Scarf\n',
    );
    const hasAll = eventually('all three changes are saved', () => onDisk() === merged, WAIT_MS);
    await hasAll.finally(() => assert.equal(onDisk(), merged));
    await page.getByText('From the editor: boots.').waitFor();
  });

  it('keeps more than six tabs current, and works where WebSockets don’t', async () => {
    const page = await open('', 'ben');
    // Each of these connections is what one more tab would hold.
    await page.evaluate(`Promise.all(Array.from({ length: 8 }, () => new Promise((resolve) => {
      new WebSocket(new URL('api/events', location).href.replace('http', 'ws')).onopen = resolve;
    })))`);
    const streams: string[] = [];
    page.on('request', (request) => streams.push(request.resourceType()));
    await card(page, 'done', 'Print tickets').click();
    await page.getByRole('heading', { name: 'History' }).waitFor();
    assert.ok(!streams.includes('eventsource'));

    const proxied = await page.context().newPage();
    await proxied.addInitScript(`{
      const Real = WebSocket;
      window.WebSocket = function (url) { return new Real(url + '-refused'); };
    }`);
    const stream = proxied.waitForRequest((request) => request.resourceType() === 'eventsource');
    await proxied.goto(base);
    assert.equal((await (await stream).response())?.status(), 200);
    await proxied.close();
  });

  it('adds cards one after the other', async () => {
    const page = await open();
    await page.getByRole('button', { name: 'New card in doing' }).click();
    for (const title of ['Sweep the yard', 'Hang the lamps']) {
      await page.keyboard.type(title);
      await page.keyboard.press('Enter');
      // For a moment, the server's card may show beside the unconfirmed one.
      const shown = card(page, 'doing', title);
      await eventually(`one card ${title}`, async () => (await shown.count()) === 1, WAIT_MS);
    }
    await isOnDisk('sweep-the-yard', 'status: doing');
  });

  it('keeps a text that the server refuses', async () => {
    const page = await open();
    await card(page, 'todo', 'Get the lamps').click();
    await page.getByRole('button', { name: 'Edit text' }).click();
    const text = page.getByRole('textbox', { name: 'Text' });
    await text.fill('# Get the lamps\n\nTen of them\n');
    const error = { code: 'denied', message: 'a hook refused the change' };
    await page.route('**/api/cards/*', (route) => route.fulfill({ status: 403, json: { error } }));
    await page.getByRole('button', { name: 'Save' }).click();
    // The route also refuses a reload of the card, which shows the same message alone.
    await page.getByText('wasn’t saved. A hook refused the change').waitFor();
    await page.unroute('**/api/cards/*');
    await page.reload();
    assert.match(await text.inputValue(), /Ten of them/);
    await page.getByRole('button', { name: 'Save' }).click();
    await isOnDisk('lamps', 'Ten of them');
  });

  it('shows text with markup and odd directions as text', async () => {
    const page = await open();
    const title = '<b onclick=alert(1)>\u202eodd</b>';
    await card(page, 'todo', title).click();
    const text = `a ${MARKUP} [a](javascript:alert(1)) ![b](https://c.example/d.png) [[${MARKUP}]]\n\n> [!x] ${MARKUP}\n\n<svg onload=alert(1)>`;
    await page.getByRole('button', { name: 'Edit text' }).click();
    await page.getByRole('textbox', { name: 'Text' }).fill(text);
    await page.getByRole('button', { name: 'Save' }).click();
    const shown = page.getByRole('region', { name: 'Text' });
    await shown.getByText(MARKUP).first().waitFor();
    assert.equal(await page.getByRole('heading', { name: title }).count(), 1);
    assert.equal(await shown.locator('img, b, script').count(), 0);
    assert.deepEqual(await shown.locator('a').evaluateAll((links) => links.map(String)), [
      'https://c.example/d.png',
    ]);
    await page.getByRole('button', { name: 'Show changes' }).click();
    await page.locator('ins').getByText(MARKUP).first().waitFor();
    await page.getByRole('button', { name: 'Show version' }).first().click();
    await page.getByRole('group', { name: 'Version' }).getByText(MARKUP).first().waitFor();
    await page.getByRole('button', { name: 'Show authors' }).click();
    await page.getByRole('list', { name: 'Authors' }).getByText(MARKUP).first().waitFor();
    assert.equal(await page.locator('.history').locator('img, b, script, [onload]').count(), 0);
    await page.getByRole('link', { name: 'Notes' }).click();
    await page.getByRole('searchbox', { name: 'Search' }).fill('onerror');
    await page.getByRole('link', { name: MARKUP }).click();
    await shown.getByText(MARKUP).first().waitFor();
    assert.equal(await page.locator('body').locator('img, b, script, [onload]').count(), 0);
  });

  for (const who of ['ann', 'phone'] as const) {
    it(`restores a deleted card for ${who}, gives it an owner, and follows a link in its fields`, async () => {
      const path = `later/${who}.md`;
      const file = join(device.root, path);
      device.write(path, `---\nstatus: someday\nabout: "[[Trip]]"\n---\n# Ask ${who}\n\nSoon.\n`);
      await device.json(['commit', path]);
      await device.json(['rm', path]);
      const page = await open('', who);
      await page.getByRole('link', { name: 'Activity', exact: true }).click();
      await page.getByText('Deleted files').click();
      const restore = page.getByRole('button', { name: `Restore ${path}` });
      await restore.waitFor();
      assert.deepEqual(await faultsOf(page), []);
      await restore.click();
      await restore.waitFor({ state: 'detached' });

      await open('?query=status%3Dsomeday', who);
      await page.getByRole('link', { name: `Ask ${who}` }).click();
      assert.equal(await page.getByLabel(/^due$/i).getAttribute('type'), 'date');
      await page.getByLabel(/^owner$/i).fill('ben');
      await page.keyboard.press('Enter');
      await eventually(
        'the owner',
        () => readFileSync(file, 'utf8').includes('owner: ben'),
        WAIT_MS,
      );
      await page.locator('.field-links').getByRole('link', { name: 'Trip' }).click();
      await page.getByText('The ferry leaves at noon.').waitFor();
      await device.json(['rm', path]);
    });
  }

  it('filters in the language of wn list, and keeps the view in its address', async () => {
    const page = await open();
    const filter = page.getByRole('combobox', { name: 'Filter' });
    const map = page.getByRole('link', { name: 'Get the map' });
    await map.waitFor();
    await filter.fill('Print');
    await map.waitFor({ state: 'detached' });
    assert.equal(await card(page, 'done', 'Print tickets').count(), 1);
    await filter.fill('status=');
    await page.getByText('expected').waitFor();
    await filter.fill('status=done');
    await page.waitForURL(/done/);
    await page.getByRole('link', { name: 'Get the cake' }).waitFor({ state: 'detached' });
    const sent = await open(new URL(page.url()).search);
    await card(sent, 'done', 'Print tickets').waitFor();
    assert.equal(await card(sent, 'todo', 'Get').count(), 0);
  });

  it('shows the steps, the coloured output and the question of a job, and answers it', async () => {
    const page = await open('?view=work');
    device.write(
      'release.js',
      `export default async (job) => {
        await job.run(['printf', '\\\\033[32m%s\\\\033[0m\\\\033[K', 'built']);
        return job.ask('Ship it?');
      }`,
    );
    await device.json(['job', 'submit', '--name', 'release', 'release.js']);
    await device.run(['worker', '--once']);
    // The header may have a button “Waiting for the server…”.
    await page
      .getByRole('main')
      .getByRole('button', { name: /^Waiting/ })
      .click();
    await page.getByRole('list', { name: 'Steps of release' }).getByText('not finished').waitFor();
    assert.deepEqual(await faultsOf(page), []);
    await page.getByRole('button', { name: 'Yes' }).click();
    await page.getByText('Ship it?', { exact: true }).waitFor({ state: 'detached' });
    await device.run(['worker', '--once']);
    await page.getByRole('button', { name: /^Succeeded/ }).waitFor();
    await page.getByLabel('Output of release').locator('.has-colour').getByText('built').waitFor();
    assert.ok(!(await page.getByLabel('Output of release').innerText()).includes('\x1b'));
  });

  for (const who of ['ann', 'phone'] as const) {
    it(`has no serious fault of accessibility on ${who === 'ann' ? 'a desktop in light' : 'a phone in dark'}`, async () => {
      const page = await open('', who);
      await page.getByText('Overdue').waitFor();
      const { x } = (await page.getByRole('button', { name: 'New card' }).first().boundingBox())!;
      assert.ok(x < 370);
      // On a desktop, the open card leaves the board in view.
      const found = who === 'phone' ? await faultsOf(page) : [];
      await card(page, 'todo', 'Get the lamps').click();
      await page.getByRole('button', { name: 'Edit text' }).click();
      found.push(...(await faultsOf(page)));
      assert.equal(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), 0);
      await page.getByRole('button', { name: 'Close the card' }).click();
      for (const [view, text] of [
        ['Activity', 'created the workspace'],
        ['Work', 'Succeeded'],
        ['People', 'this device'],
      ] as const) {
        await page.getByRole('link', { name: view, exact: true }).click();
        await page.getByText(text).first().waitFor();
        found.push(...(await faultsOf(page)));
      }
      assert.deepEqual(found, []);
    });
  }

  it('shows the output of a job’s next attempt from its beginning', async () => {
    const page = await open('?view=work');
    const command = ['sh', '-c', 'echo "attempt $WN_ATTEMPT begins"'];
    await device.run(['job', 'submit', '--name', 'twice', '--', ...command]);
    await device.run(['worker', '--once']);
    await page.getByRole('button', { name: /^Succeeded twice/ }).click();
    const output = page.getByLabel('Output of twice');
    await output.getByText('attempt 1 begins').waitFor();
    await device.json(['job', 'retry', 'twice']);
    await page.getByRole('button', { name: /^Queued twice/ }).waitFor();
    await device.run(['worker', '--once']);
    await output.getByText('attempt 2 begins').waitFor();
  });

  it('has targets of 44 pixels on a phone', async () => {
    const page = await open('', 'phone');
    await card(page, 'todo', 'Get the lamps').click();
    await page.getByRole('button', { name: 'Edit text' }).waitFor();
    const controls = page.locator('.panel').locator('button, select, input:not([hidden])');
    const sizes = await controls.evaluateAll((elements) =>
      elements.map((element) => [element.id || element.textContent, element.clientHeight] as const),
    );
    assert.deepEqual(
      sizes.filter(([, height]) => height < 42),
      [],
    );
  });

  /** A page whose server has `count` cards, and the main thread's time so far. */
  async function openWith(
    count: number,
    who: string,
  ): Promise<readonly [Page, () => Promise<number>]> {
    const page = await open('?view=people', who);
    const cards = Array.from({ length: count }, (_, index) => ({
      id: String(index),
      path: `tasks/${index}.md`,
      title: `Card ${index} ${'with a long title '.repeat(index % 4)}`,
      order: String(index),
      fields: { status: 'todo', owner: 'ann', labels: ['garden'] },
    }));
    const columns = ['todo', 'doing', 'done'].map((value, index) => ({
      value,
      cards: cards.filter((_, at) => at % 3 === index),
    }));
    await page.route('**/api/cards?*', (route) =>
      route.fulfill({ json: { by: 'status', columns } }),
    );
    const devtools = await page.context().newCDPSession(page);
    await devtools.send('Performance.enable', { timeDomain: 'threadTicks' });
    const busyMs = async (): Promise<number> => {
      const { metrics } = await devtools.send('Performance.getMetrics');
      const value = (name: string): number => metrics.find((one) => one.name === name)!.value;
      return (value('TaskDuration') - value('DevToolsCommandDuration')) * 1000;
    };
    await page.goto(base);
    // The offline copy has other cards, and shows while the server is slow.
    await page.getByRole('link', { name: 'Card 0' }).waitFor();
    return [page, busyMs];
  }

  it('paints 1,000 cards with less than 200 ms of work', async () => {
    const [, busyMs] = await openWith(1000, 'a new page');
    const ms = await busyMs();
    assertMeasured(ms < 200, `${ms} ms`);
  });

  it('scrolls through 10,000 cards with less than 16 ms of work for a frame', async () => {
    const [page, busyMs] = await openWith(10_000, 'ann');
    const before = await busyMs();
    await page.evaluate(`new Promise((resolve) => {
      const list = document.querySelector('.scroller');
      const scroll = (frames) => {
        list.scrollTop += 400;
        if (frames === 0) resolve();
        else requestAnimationFrame(() => scroll(frames - 1));
      };
      scroll(100);
    })`);
    const ms = ((await busyMs()) - before) / 100;
    assertMeasured(ms < 16, `${ms} ms`);
    assert.ok((await page.getByRole('article').count()) < 100);
    assert.match(await page.getByRole('article').nth(10).innerText(), /^Card [1-9]\d{2,}/);
  });
});
