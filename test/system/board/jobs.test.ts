/** The board's page of jobs in Chromium, at a desktop's and a phone's width. */
import assert from 'node:assert/strict';
import { join } from 'node:path';

import type { Browser, Locator, Page } from 'playwright-core';

import { BoardProcess } from '../../support/browser.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { faultsOf, openBrowser } from '../support/chromium.js';

/** Much longer than anything takes, since other tests may keep the machine busy. */
const WAIT_MS = 60_000;
const MARKUP = '<img src=x onerror=alert(1)>';
const LONG_COMMAND = ['echo', MARKUP, ...Array<string>(20).fill('--with-a-long-flag')];
const LONG_NAME = 'nightly-integration-tests-of-the-payment-service';
const BUILD = `export default (job) =>
  Promise.allSettled([job.submit(['true']), job.submit(['false']), job.submit(['true'], { queue: 'gpu' })]);`;

describe('the board’s page of jobs', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string | undefined;
  let device: Device;
  let board: BoardProcess | undefined;
  let browser: Browser | undefined;
  let page: Page;
  const problems: string[] = [];

  before(async function () {
    browser = await openBrowser(this);
    folder = scratch();
    device = new InProcessDevice(join(folder, 'a'), 'ann');
    device.write('build.js', BUILD);
    await device.json(['init']);
    await device.json(['commit', '-m', 'import']);
    await device.json(['job', 'submit', '--name', 'build', 'build.js']);
    for (const name of ['deployment', LONG_NAME])
      await device.json(['job', 'submit', '--name', name, '--', ...LONG_COMMAND]);
    await device.run(['worker', '--slots', '4', '--idle-exit', '2s']);
    board = await BoardProcess.start(device);
    page = await browser.newPage({ locale: 'en-US' });
    page.setDefaultTimeout(WAIT_MS);
    page.on('pageerror', (error) => problems.push(String(error)));
    await page.goto(board.address);
    await page.getByRole('link', { name: 'Work' }).waitFor();
  });
  beforeEach(async () => {
    await page.goto(board!.address.replace(/\?.*/, '?view=work'));
    await row('build').waitFor();
  });
  afterEach(() => assert.deepEqual(problems.splice(0), []));
  after(async () => {
    await browser?.close();
    await board?.stop();
    if (folder !== undefined) discard(folder);
  });

  const row = (name: string): Locator =>
    page.getByRole('button').filter({ has: page.getByText(name, { exact: true }) });
  const names = (): Promise<string[]> => page.locator('.job-name').allInnerTexts();
  const unfold = (): Promise<void> =>
    page.getByRole('button', { name: '3 jobs: 1 failed, 1 queued, 1 succeeded' }).click();

  it('folds the children of a job, and counts them by state', async () => {
    assert.deepEqual(await names(), [LONG_NAME, 'deployment', 'build']);
    await unfold();
    const children = page.getByRole('group', { name: 'Jobs that build submitted' });
    await children.getByRole('button', { name: /^Failed build-1-\d false/ }).waitFor();
    assert.deepEqual((await names()).slice(3), ['build-1-1', 'build-1-2', 'build-1-3']);
  });

  it('filters folded jobs too, and keeps the filter in its address', async () => {
    await page.getByLabel('Filter the jobs').fill('failed');
    await row('deployment').waitFor({ state: 'detached' });
    await page.reload();
    await row('build-1-2').waitFor();
    assert.deepEqual(await names(), ['build-1-2']);
    await page.getByLabel('Filter the jobs').fill(`${MARKUP} none`);
    await page.getByText(`No job matches “${MARKUP} none”.`).waitFor();
    assert.equal(await page.getByRole('main').locator('img').count(), 0);
  });

  for (const width of [1200, 720, 360]) {
    it(`breaks a name only at its hyphens, in a window of ${width} pixels`, async () => {
      await page.setViewportSize({ width, height: 800 });
      await unfold();
      const brokenWords = await page.evaluate(`[...document.querySelectorAll('.job-name')].flatMap(
        ({ firstChild: text }) => [...text.data.matchAll(/\\w+/g)].filter(({ 0: word, index }) => {
          const range = new Range();
          range.setStart(text, index);
          range.setEnd(text, index + word.length);
          return range.getClientRects().length > 1;
        }).map(([word]) => word))`);
      assert.deepEqual(brokenWords, []);
      const main = `document.querySelector('main')`;
      assert.equal(await page.evaluate(`${main}.scrollWidth - ${main}.clientWidth`), 0);
      assert.deepEqual(await faultsOf(page), []);
    });
  }

  it('shows the age of a job, and the duration of an attempt that counts', async () => {
    const age = '(just now|\\d+ min ago)';
    const times = (name: string): Promise<string> => row(name).locator('.job-times').innerText();
    assert.match(await times('deployment'), new RegExp(`^took <?\\d.* · ${age}$`));
    assert.match(await times('build'), new RegExp(`^for <?\\d.* · ${age}$`));
    await row('deployment').click();
    await page.getByText(/^Submitted \d.* · started \d.* · ended \d/).waitFor();

    await device.json(['job', 'retry', 'deployment']);
    await page.getByRole('button', { name: /^Queued deployment/ }).waitFor();
    assert.match(await times('deployment'), new RegExp(`^${age}$`));
  });

  it('doesn’t fold jobs under a newer job with their parent’s name', async () => {
    await device.json(['rm', '--strong', 'jobs/build.md']);
    await device.json(['job', 'submit', '--name', 'build', '--', 'true']);
    await page.getByRole('button', { name: /^Queued build true/ }).waitFor();
    assert.equal((await names()).length, 6);
  });
});
