/** The board in Chromium: what a double click does, and what the page says about unsaved work. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Browser, CDPSession, Locator, Page } from 'playwright-core';

import type * as api from '../../../src/board/api.js';
import { eventually, textOf } from '../../support/anchor.js';
import { BoardProcess } from '../../support/browser.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { openBrowser } from '../support/chromium.js';

/** Much longer than anything takes, since other tests may keep the machine busy. */
const WAIT_MS = 60_000;
const PAUSES_MS = [0, 150, 300];
const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      status: { values: [todo, doing, done] }
      votes: { type: counter }
      urgent: { type: boolean }
      labels: { type: set }
      blocked_by: { type: refs }
`;

describe('clicks on the board', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string | undefined;
  let device: Device;
  let board: BoardProcess | undefined;
  let browser: Browser | undefined;
  let page: Page;
  let devtools: CDPSession;
  let base: string;
  /** The page's requests for a change, without their ids. */
  const sent: string[] = [];
  const problems: string[] = [];
  let mouseClockS = Date.now() / 1000;

  before(async function () {
    browser = await openBrowser(this);
    folder = scratch();
    device = new InProcessDevice(join(folder, 'a'), 'ann');
    device.write('wn.yaml', SCHEMA);
    device.write('tasks/lost.md', '---\nstatus: done\nblocked_by: [nowhere]\n---\n# Lost\n');
    device.write('latin.md', Buffer.from('# Café\n', 'latin1'));
    await device.json(['init']);
    await device.json(['config', 'discovery.lan', 'false']);
    await device.json(['commit']);
    board = await BoardProcess.start(device);
    base = board.address.replace(/\?.*/, '');
    const viewport = { width: 1280, height: 1000 };
    page = await browser.newPage({ locale: 'en-US', reducedMotion: 'reduce', viewport });
    page.setDefaultTimeout(WAIT_MS);
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('filechooser', () => sent.push('file chooser'));
    page.on('request', (request) => {
      const [first, , ...rest] = request.url().slice(`${base}api/`.length).split('/');
      const name = [first, ...rest].join(' ');
      if (request.method() === 'POST' && !/^copy|links$/.test(name)) sent.push(name);
    });
    // If the bar's text changed its height, a button could move between the aim and the click.
    await page.addInitScript(`{
      const sheet = new CSSStyleSheet();
      sheet.replaceSync('[aria-label=Trouble] { flex: none; height: 60px; overflow: hidden }');
      document.adoptedStyleSheets = [sheet];
    }`);
    devtools = await page.context().newCDPSession(page);
    await page.goto(board.address);
    await page.getByRole('link', { name: 'Lost' }).waitFor();
    // The offline copy would be updated after each change, which only costs time here.
    await button('This browser').click();
    await Promise.all([page.waitForEvent('load'), page.getByLabel('Keep a copy').click()]);
  });
  beforeEach(async () => {
    await show('view=notes');
    sent.splice(0);
  });
  afterEach(() => assert.deepEqual(problems.splice(0), []));
  after(async () => {
    await browser?.close();
    await board?.stop();
    if (folder !== undefined) discard(folder);
  });

  const button = (name: string | RegExp, within: Page | Locator = page): Locator =>
    within.getByRole('button', { name, exact: true }).first();
  const sees = (text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
  const editor = (): Locator => page.getByRole('textbox', { name: 'Text' });
  const read = (path: string): string => textOf(join(device.root, path));
  const onDisk = (path: string, text: string): Promise<unknown> =>
    eventually(`${text} in ${path}`, () => read(path).includes(text), WAIT_MS);

  /** Shows a view as the Back button does, which is cheaper than loading the page. */
  async function show(query: string): Promise<void> {
    await page.evaluate(
      `history.pushState(null, '', '?${query}'); dispatchEvent(new Event('popstate'))`,
    );
  }

  /** A change by somebody else. */
  async function post(path: string, data: object): Promise<api.SavedCard> {
    const headers = { origin: new URL(base).origin };
    const response = await page.request.post(`${base}api/${path}`, { data, headers });
    assert.ok(response.ok(), await response.text());
    return response.json();
  }

  const addCard = (title: string, set = {}) =>
    post('cards', { title, set: { status: 'todo', ...set } });

  for (const pauseMs of PAUSES_MS) {
    /**
     * Clicks twice at one place, and checks that the page sends `requests`, then shows `result`. The
     * events carry their own time, so a busy machine can't stretch the pause. Both count as first
     * clicks, as on a touch screen that reports no double tap.
     */
    async function twice(target: Locator, requests: string[], result?: string): Promise<void> {
      await target.hover();
      const box = (await target.boundingBox())!;
      const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
      mouseClockS = Math.max(mouseClockS, Date.now() / 1000) + 1;
      for (const afterMs of [0, pauseMs]) {
        await sleep(afterMs);
        const click = { x, y, button: 'left', clickCount: 1 } as const;
        const timestamp = mouseClockS + afterMs / 1000;
        for (const type of ['mousePressed', 'mouseReleased'] as const)
          await devtools.send('Input.dispatchMouseEvent', { ...click, type, timestamp });
      }
      await eventually(`${String(target)} sends`, () => sent.length >= requests.length, WAIT_MS);
      if (result !== undefined) await sees(result);
      assert.deepEqual(sent.splice(0), requests, String(target));
      assert.deepEqual(await page.locator('.notice.is-error').allInnerTexts(), [], String(target));
    }

    describe(`twice, ${pauseMs} ms apart, act once`, () => {
      const notice = (name: string): Locator => button(name, page.locator('.notices'));
      const item = (name: string): Locator =>
        page.getByRole('menu').getByText(name, { exact: true });

      it('in the columns, their menu, and a notice', async () => {
        await show('');
        await addCard(`Above ${pauseMs}`);
        await twice(button('New card in todo'), []);
        await page.keyboard.insertText(`Moved ${pauseMs}`);
        await twice(button('Add'), ['cards'], 'Card added.');
        await page.getByLabel('Title of the new card').press('Escape');
        const menu = button(`Move “Moved ${pauseMs}” to`);
        await twice(menu, []);
        await twice(item('Up'), ['cards'], 'moved.');
        await menu.press('Enter');
        await twice(item('doing'), ['cards'], 'moved to doing.');
        await menu.press('Enter');
        await twice(item('Delete'), ['cards delete'], 'deleted.');
        await twice(notice('Undo'), ['changes undo'], 'Undone.');
        await twice(notice('Redo'), ['changes undo'], 'Redone.');
        await show('view=notes');
        await twice(button('New note'), []);
        await page.keyboard.insertText(`Note ${pauseMs}`);
        await twice(button('Add'), ['cards'], 'created.');
      });

      it('in an open card', async () => {
        const { id, path } = await addCard(`Open ${pauseMs}`, { labels: ['a', 'b'] });
        await show(`view=work&card=${id}`);
        const panel = page.locator('.panel');
        await twice(button('Edit text'), []);
        await page.keyboard.insertText('- [ ] Socks\n');
        await twice(button('Discard'), [], 'are gone');
        await twice(notice('Bring back'), []);
        await twice(button('Save'), ['cards'], 'Text saved.');
        await twice(page.getByRole('checkbox', { name: 'Socks' }), ['cards'], 'Ticked.');
        await twice(page.getByLabel('Urgent', { exact: true }), ['cards'], 'Urgent set to true.');
        // People press a counter quickly on purpose.
        await twice(button('Votes: one more'), ['cards', 'cards'], 'Votes set to 2.');
        await twice(button('Remove a'), ['cards'], 'Labels set to b.');
        await twice(button(/^Undo: .*label/), ['changes undo'], 'Undone.');
        assert.match(read(path), /labels: \[(a, b|b, a)\]/);
        await twice(button('Add a file'), ['file chooser']);
        await twice(button('Claim'), ['cards claim'], 'Claimed for an hour.');
        await twice(button('Renew'), ['cards claim'], 'from now.');
        await twice(button('Release', panel), ['cards release'], 'Claim released.');
        await twice(button('Delete'), ['cards delete'], 'deleted.');
      });

      it('under Activity', async () => {
        const titles = ['One', 'Two', 'Three'].map((title) => `${title} ${pauseMs}`);
        const made = [];
        for (const title of titles) made.push(await addCard(title));
        await show('view=activity');
        const row = (text: string): Locator => page.locator('.change', { hasText: text }).first();
        await twice(button(/^Undo/, row(`created ${titles[0]}`)), ['changes undo'], 'Undone.');
        assert.deepEqual(
          made.map(({ path }) => read(path) !== ''),
          [false, true, true],
        );
        await post(`cards/${made[1]!.id}/delete`, {});
        const { path } = await addCard(titles[1]!);
        await twice(page.getByText('Deleted files'), []);
        const renamed = `${path} is back as ${path.replace('.md', '-2.md')}`;
        await twice(button(`Restore ${path}`), ['deleted restore'], renamed);

        const pair = ['a', 'b'].map((name) => `${name}-${pauseMs}.md`);
        // In one rename, so that the board commits both files together.
        for (const name of pair) device.write(`../pair/${name}`, 'Text\n');
        renameSync(join(folder!, 'pair'), join(device.root, `pair-${pauseMs}`));
        await twice(button(/^Undo/, row(`a-${pauseMs}`)), ['changes undo'], 'Undo this change in');
        await twice(button(/^Undo in/), ['changes undo'], 'Undone.');
      });

      it('on conflicts and questions', async () => {
        for (const title of ['Left', 'Right']) {
          const { id, version } = await addCard(`${title} ${pauseMs}`);
          for (const status of ['doing', 'done'])
            await post(`cards/${id}`, { version, set: { status } });
          device.write(`${title}-${pauseMs}/.env`, 'A=1\n');
        }
        await show('view=conflicts');
        await sees('2 open conflicts');
        await page.getByRole('heading', { name: '2 questions' }).waitFor();
        for (const title of ['Left', 'Right']) {
          const warning = page.locator('.notice', { hasText: `${title}-${pauseMs}/.env` });
          await button('Close', warning).press('Enter');
        }
        const bar = page.getByRole('region', { name: 'Trouble' });
        await bar.getByText('Resolve 2 conflicts').waitFor();
        await twice(button('Keep “doing”'), ['conflicts'], 'Conflict resolved.');
        await bar.getByText('Resolve 1 conflict').waitFor();
        await twice(button('Keep “done”'), ['conflicts']);
        await bar.getByText('Answer 2 questions').waitFor();
        await twice(button(/^Leave it on this device/), ['questions'], 'Done.');
        await bar.getByText('Answer 1 question').waitFor();
        await page.getByRole('heading', { name: '1 question' }).waitFor();
        await twice(button(/^Leave it on this device/), ['questions'], 'No open conflicts');
        await bar.waitFor({ state: 'detached' });
      });

      it('under Work and People', async () => {
        const job = `job-${pauseMs}`;
        await device.json(['job', 'submit', '--name', job, '--', 'true']);
        await post(`cards/${(await addCard(`Claimed ${pauseMs}`)).id}/claim`, {});
        await device.json(['invite', '--via', device.root]);
        await show('view=work');
        await twice(button('Release'), ['cards release'], 'Claim released.');
        await twice(button(`Cancel ${job}`), ['jobs cancel'], 'cancelled.');
        await twice(button(`Retry ${job}`), ['jobs retry'], 'queued again.');
        await show('view=people');
        await twice(button('Revoke this invitation'), ['people revoke-preview'], 'From now on');
        await twice(button('Revoke'), ['people revoke'], 'Revoked this invitation.');
      });

      // Stand-ins answer here, because real questions need a worker, and a pairing the network.
      it('on the questions of jobs, a pairing, refused changes and the sign-out', async () => {
        const submitted = new Date().toISOString();
        const waiting = {
          state: 'waiting',
          question: 'Ship?',
          command: [],
          submitted,
          waits: null,
        };
        const times = { started: null, finished: null, parent: null, attempt: 1 };
        const jobs = ['a', 'b', 'c', 'd'].map((name) => ({ name, ...waiting, ...times }));
        const words = { state: 'waiting', words: 'a-b-c-d', expires: submitted, remark: null };
        let pairing: object | null = null;
        const error = { code: 'denied', message: 'a hook refused the change' };
        await page.route(/api\/(work$|jobs\/|people|pairing|sign-out)/, (route) => {
          const url = route.request().url();
          if (url.endsWith('/answer')) jobs.shift();
          if (url.includes('pairing')) pairing = url.endsWith('/cancel') ? null : words;
          return route.fulfill({
            json: { claims: [], triggers: [], jobs, devices: [], pending: [], pairing },
          });
        });
        await show('view=work');
        await twice(button('Yes'), ['jobs answer'], 'went to a.');
        await twice(button('No'), ['jobs answer'], 'went to b.');
        await page.getByLabel('Another answer').first().fill('Later');
        await twice(button('Answer'), ['jobs answer'], 'went to c.');
        await show('view=people');
        await twice(button('Show four words'), ['pairing'], 'On the other device');
        await twice(button('Cancel'), ['pairing'], 'Show four words');

        await show('');
        await page.route('**/api/cards', (route) =>
          route.fulfill({ status: 403, json: { error } }),
        );
        await button('New card in todo').press('Enter');
        for (const title of ['a', 'b', 'c', 'd']) {
          await page.keyboard.insertText(`Refused ${title}`);
          await page.keyboard.press('Enter');
        }
        await sees('4 changes not saved');
        await page.unroute('**/api/cards');
        await page.reload();
        sent.splice(0);
        await button('4 changes not saved').press('Enter');
        await twice(button('Discard'), [], '3 changes not saved');
        await twice(button('Send again'), ['cards'], '2 changes not saved');
        await twice(button('Send all again'), ['cards', 'cards']);
        await page.getByRole('region', { name: 'Unsent text' }).waitFor({ state: 'detached' });
        await twice(button('Sign out'), [], 'Sign out?');
        await twice(button('Sign out'), ['sign-out'], 'isn’t signed in');
        await page.unrouteAll();
        await page.reload();
      });
    });
  }

  it('send a request once while the server is slow, also by the keyboard', async () => {
    const { id } = await addCard('Slow');
    await show(`card=${id}`);
    const held = page.waitForRequest('**/delete');
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => (release = resolve));
    await page.route('**/delete', (route) => released.then(() => route.continue()));
    await button('Delete').press('Enter');
    await held;
    await page.keyboard.press('Enter');
    release();
    await sees('“Slow” deleted.');
    await page.unrouteAll();
    assert.deepEqual(sent, ['cards delete']);
  });

  it('save what was typed before a reload, which looks unsaved until then', async () => {
    const { id, path } = await addCard('Draft');
    await show(`card=${id}`);
    const hint = page.getByText('Not saved yet.');
    for (const [label, text, saved] of [
      ['Title', 'Retyped', '# Retyped'],
      ['Owner', 'ben', 'owner: ben'],
      ['Blocked by', 'Lost', 'tasks/lost.md'],
    ] as const) {
      await page.getByLabel(label, { exact: true }).fill(text);
      assert.equal(await hint.isVisible(), false);
      await page.reload();
      await button('Save', hint).click();
      await onDisk(path, saved);
      await hint.waitFor({ state: 'detached' });
    }
  });

  it('add a card that stays in view under a filter that it doesn’t match', async () => {
    await page.goto(`${base}?query=nowhere`);
    await button('New card in doing').click();
    // The button also leads into a form that is open already.
    await button('New card in doing').press('Enter');
    await page.keyboard.insertText('Found');
    await page.keyboard.press('Enter');
    await onDisk('tasks/found.md', 'status: doing');
    // Only the server's card shows the owner.
    device.write('tasks/found.md', read('tasks/found.md').replace('status', 'owner: zoe\nstatus'));
    await page.getByRole('article').filter({ hasText: 'Found' }).getByTitle('zoe').waitFor();
    assert.deepEqual(await page.locator('.tile-title').allInnerTexts(), ['Found', 'Lost']);
  });

  it('lead to true messages', async () => {
    await show('query=nowhere');
    await page.getByRole('article').getByText('Broken link').waitFor();
    await page.getByRole('link', { name: 'Lost' }).press('Enter');
    await sees('Broken link: no file is called “nowhere”.');

    const { id, path } = await addCard('Gamma');
    await show(`view=activity&card=${id}`);
    await page.getByRole('heading', { name: 'Gamma' }).waitFor();
    await button('Edit text').press('Enter');
    await editor().fill('# Gamma\n\nMine.\n');
    await page.getByLabel('Title').fill('Delta');
    await page.keyboard.press('Enter');
    await onDisk(path, '# Delta\n');
    assert.equal(await editor().inputValue(), '# Delta\n\nMine.\n');
    assert.equal(await page.locator('.text .hint').count(), 0);
    await button('Save').press('Enter');
    await onDisk(path, '# Delta\n\nMine.\n');

    await button(/^Undo: created/, page.locator('.panel')).press('Enter');
    await sees('Nothing was undone. tasks/gamma.md: changed since.');

    await show('view=notes');
    await page.getByRole('link', { name: 'latin' }).press('Enter');
    await sees('The board can’t show this text (the file isn’t saved as UTF-8');
  });
});
