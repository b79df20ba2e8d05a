/** Photos and claims in Chromium at a phone's size, at the board of an anchor with members. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Browser, Page } from 'playwright-core';

import { NEW_FILE_BYTES_MAX } from '../../../src/core/limits.js';
import { AnchorProcess, eventually } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { faultsOf, openBrowser, untilTrue } from '../support/chromium.js';

const PHONE = { viewport: { width: 390, height: 780 }, hasTouch: true, isMobile: true } as const;
const PICTURE = readFileSync(join(import.meta.dirname, '../../../docs/img/board-work.png'));
const PHOTO = { name: 'image.png', mimeType: 'image/png', buffer: PICTURE };

describe('a phone’s browser at an anchor', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let device: Device;
  let anchor: AnchorProcess | undefined;
  let browser: Browser | undefined;
  let page: Page;

  before(async function () {
    browser = await openBrowser(this);
    folder = scratch();
    mkdirSync(join(folder, 'anchor'));
    anchor = await AnchorProcess.start(join(folder, 'anchor'), { board: '127.0.0.1:0' });
    device = new InProcessDevice(join(folder, 'a'), 'ann');
    device.write('roof.md', '---\nstatus: todo\n---\n# Repair the roof\n\nIt leaks.\n');
    await device.json(['init']);
    await device.json(['commit']);
    await device.json(['anchors', 'add', anchor.address, '--timeout', '60s']);
    await device.json(['member', 'init', '--yes', '--timeout', '60s']);
    const flags = ['--at', anchor.board, '--phone', '--act', 'write,strong'];
    const { stdout } = await device.run(['--json', 'board', ...flags]);
    page = await (await browser.newContext(PHONE)).newPage();
    page.setDefaultTimeout(60_000);
    await page.goto((JSON.parse(stdout) as { address: string }).address);
    await page.getByText('Repair the roof').click();
    await page.getByText('It leaks.').waitFor();
  });
  after(async () => {
    await browser?.close();
    await anchor?.stop('SIGTERM');
    if (browser !== undefined) discard(folder);
  });

  const choose = async (button: string, file: typeof PHOTO | string): Promise<void> => {
    const chooser = page.waitForEvent('filechooser');
    await page.getByRole('button', { name: button }).click();
    await (await chooser).setFiles(file);
  };

  it('keeps photos while it is offline, and adds each once', async () => {
    await page.context().setOffline(true);
    await choose('Take a photo', PHOTO);
    await untilTrue(page, 'document.querySelector(".waiting-file img")?.naturalWidth > 0');
    const big = join(folder, 'big.bin');
    writeFileSync(big, '');
    truncateSync(big, NEW_FILE_BYTES_MAX + 1);
    await choose('Add a file', big);
    await page.getByText('“big.bin” is too large').waitFor();
    assert.deepEqual(await faultsOf(page), []);

    // Types before the photo's link can arrive, because `fill` would replace that link too.
    await page.getByRole('button', { name: 'Edit text' }).click();
    await page
      .getByRole('textbox', { name: 'Text' })
      .fill('# Repair the roof\n\nIt still leaks.\n');
    await page.context().setOffline(false);
    await page.getByText('Saving merges both.').waitFor();
    await page.evaluate(`{
      const data = new DataTransfer();
      data.items.add(new File(['tiles'], 'pasted.txt'));
      const paste = new ClipboardEvent('paste', { clipboardData: data, bubbles: true });
      document.querySelector('.text textarea').dispatchEvent(paste);
    }`);
    await page.getByRole('link', { name: 'pasted.txt' }).waitFor();
    await page.evaluate(`{
      const data = new DataTransfer();
      data.items.add(new File(['nails'], 'dropped.txt'));
      const drop = new DragEvent('drop', { dataTransfer: data, bubbles: true });
      document.querySelector('.prose').dispatchEvent(drop);
    }`);
    await page.getByRole('link', { name: 'dropped.txt' }).waitFor();
    await untilTrue(page, 'document.querySelector(".prose img")?.naturalWidth > 0');
    await page
      .getByText(/^\S+ \(browser\)$/)
      .first()
      .waitFor();

    const note = await eventually('the files arrive', async () => {
      await device.json(['sync']);
      const text = readFileSync(join(device.root, 'roof.md'), 'utf8');
      return text.includes('dropped.txt') && text;
    });
    assert.match(note, /It still leaks\./);
    assert.equal(note.match(/\(attachments\//g)?.length, 3);
    const photos = readdirSync(join(device.root, 'attachments')).filter((name) =>
      name.endsWith('.png'),
    );
    assert.deepEqual(
      photos.map((name) => readFileSync(join(device.root, 'attachments', name))),
      [PICTURE],
    );
  });
});
