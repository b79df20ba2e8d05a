/** A phone with 5,000 notes: how soon the board shows without a network, and what a reconnection costs. */
import assert from 'node:assert/strict';
import { join } from 'node:path';

import type { BrowserContext, Page } from 'playwright-core';

import { eventually } from '../test/support/anchor.js';
import { BoardProcess } from '../test/support/browser.js';
import { Device } from '../test/support/device.js';
import { chromiumPath, startPhone } from '../test/system/support/chromium.js';
import { MobileLink } from '../test/system/support/mobileLink.js';
import { row, type Row } from './measure.js';
import { exitIfMissing } from './needs.js';
import { measureSection } from './results.js';

const [NOTES, CARDS, CHANGED] = [5_000, 1_000, 10];
const CPU_SLOWDOWN = 4;
const FIRST_VIEW_MS_MAX = 2_000;
const STARTS = 3;
const WAIT_MS = 600_000;

/** About 2 KB each. Some of 30,000 words are far more common than others, as in a language. */
function writeNotes(device: Device): void {
  let seed = 1;
  const random = (): number => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
  const word = (): string => (50_000 + Math.floor(random() ** 3 * 30_000) * 997).toString(36);
  for (let at = 0; at < NOTES; at++) {
    const fields =
      at < CARDS ? `status: ${['todo', 'doing', 'done'][at % 3]}` : `tags: [${word()}]`;
    const text = Array.from({ length: 330 }, word).join(' ');
    device.write(`${at % 50}/${at}.md`, `---\n${fields}\n---\n# Note ${at}\n\n${text} =${at}=\n`);
  }
}

/** When the stored copy was last current, or 0. */
function refreshedMs(page: Page): Promise<number> {
  return page.evaluate(`(async () => {
    const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const found = (await indexedDB.databases()).find(({ name }) => name.startsWith('wn-copy'));
    if (found === undefined) return 0;
    const database = await result(indexedDB.open(found.name));
    const state = await result(database.transaction('state').objectStore('state').get('state'));
    database.close();
    return state?.refreshedMs ?? 0;
  })()`);
}

/** Returns the time from the start of the navigation to the frame that shows `selector`. */
async function timeUntil(page: Page, address: string, selector: string): Promise<number> {
  await page.addInitScript(`window.shownMs = new Promise((resolve) => {
    const look = () => document.querySelector(${JSON.stringify(selector)})
      ? requestAnimationFrame(() => resolve(performance.now()))
      : requestAnimationFrame(look);
    look();
  })`);
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('Emulation.setCPUThrottlingRate', { rate: CPU_SLOWDOWN });
  await page.goto(address, { waitUntil: 'commit' });
  return page.evaluate('window.shownMs');
}

async function offline(folder: string): Promise<Row[]> {
  const laptop = new Device(join(folder, 'notes'), 'laptop');
  writeNotes(laptop);
  await laptop.json(['init']);
  await laptop.json(['commit']);
  let board = await BoardProcess.start(laptop);
  const { port, origin, pathname } = new URL(board.address);
  const link = await MobileLink.to(Number(port));
  let phone: BrowserContext | undefined;
  const restartBrowser = async (): Promise<Page> => {
    await phone?.close();
    // The board accepts only its own address, so the browser finds the link under that.
    const rule = `MAP 127.0.0.1:${port} 127.0.0.1:${link.port}`;
    phone = await startPhone(join(folder, 'profile'), [rule]);
    phone.setDefaultTimeout(WAIT_MS);
    return phone.pages()[0]!;
  };
  const bytesOfVisit = async (): Promise<number> => {
    const page = await restartBrowser();
    const [before, startMs] = [link.bytes, Date.now()];
    await page.goto(board.address);
    await page.getByRole('article').first().waitFor();
    await eventually(
      'the copy is current',
      async () => (await refreshedMs(page)) > startMs,
      WAIT_MS,
    );
    return link.bytes - before;
  };
  const medianMs = async (query: string, selector: string): Promise<number> => {
    const times: number[] = [];
    for (let start = 0; start < STARTS; start++)
      times.push(await timeUntil(await restartBrowser(), origin + pathname + query, selector));
    return times.sort((a, b) => a - b)[STARTS >> 1]!;
  };
  try {
    const firstBytes = await bytesOfVisit();
    link.switchTo('down');
    const views = [
      ['the board, without a network', await medianMs('', 'article')],
      ['the tree of notes, without a network', await medianMs('?view=notes', '.tree button')],
    ] as [string, number][];
    const searchMs = await medianMs('?view=notes&search=%3D4321%3D', '.hit');
    link.switchTo('hanging');
    views.push(['the board, while the network hangs', await medianMs('', 'article')]);

    await board.stop();
    for (let at = 0; at < CHANGED; at++)
      laptop.write(`${at}/${CARDS + at}.md`, `# Changed ${at}\n`);
    await laptop.json(['commit']);
    board = await BoardProcess.start(laptop);
    link.switchTo(Number(port));
    const againBytes = await bytesOfVisit();
    assert(againBytes < firstBytes / 20, `a reconnection took ${againBytes} bytes`);
    const kilobytes = (bytes: number): string => `${Math.round(bytes / 1000)} KB`;
    if (views.some(([, ms]) => ms > FIRST_VIEW_MS_MAX)) process.exitCode = 1;
    return [
      ...views.map(([view, ms]) =>
        row(
          `first view: ${view}`,
          `${Math.round(ms)} ms`,
          `limit ${FIRST_VIEW_MS_MAX} ms`,
          ms / FIRST_VIEW_MS_MAX,
        ),
      ),
      {
        measure: 'start with a search of all texts',
        ours: `${Math.round(searchMs)} ms`,
        peer: '',
        ratio: '',
      },
      row(
        `opening the board after ${CHANGED} notes changed and the server restarted`,
        kilobytes(againBytes),
        `first visit ${kilobytes(firstBytes)}`,
        againBytes / firstBytes,
      ),
    ];
  } finally {
    await phone?.close();
    link.close();
    await board.stop();
  }
}

exitIfMissing(() => (chromiumPath() === undefined ? 'no Chromium here: install chromium' : null));
await measureSection(
  'bench:phone',
  `Chromium at a phone's size, with its CPU slowed ${CPU_SLOWDOWN} times, and ${NOTES} notes of 2 KB, of which ${CARDS} are cards. Times are the median of ${STARTS} starts of the browser.`,
  { offline },
);
