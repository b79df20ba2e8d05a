import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Board, Card, NoteSearch } from '../../../src/board/api.js';
import { discard, Device, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { BoardProcess, Browser } from '../../support/browser.js';
import { assertMeasured, assertMemoryBelow } from '../../support/measured.js';

/** Only a measured run checks the times, for which the large numbers are meant. */
const IS_MEASURED = process.env['MEASURED'] === '1';
const [CARDS, FAST_MS] = [IS_MEASURED ? 10_000 : 1_200, 1_000];

describe('a board with many cards', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let folder: string;
  let board: BoardProcess;
  let browser: Browser;

  before(async () => {
    folder = scratch();
    const device = new Device(join(folder, 'a'), 'a');
    for (let at = 0; at < CARDS; at++) device.write(`tasks/${at}.md`, '---\nstatus: todo\n---\n');
    await device.json(['init']);
    await device.json(['commit']);
    board = await BoardProcess.start(device);
    browser = await Browser.signedIn(board.address);
  });
  after(async () => {
    await board.stop();
    discard(folder);
  });

  it('answers fast, also after a change', async () => {
    const { columns } = await browser.get<Board>('api/cards');
    const [first] = columns[0]?.cards ?? [];
    const { id, version } = await browser.get<Card>(`api/cards/${first?.id ?? ''}`);
    await browser.post(`api/cards/${id}`, { version, set: { status: 'done' } });
    const startMs = performance.now();
    const { columns: now } = await browser.get<Board>('api/cards');
    assertMeasured(performance.now() - startMs < FAST_MS, `${performance.now() - startMs} ms`);
    assert.deepEqual(
      now.map(({ cards }) => cards.length),
      [CARDS - 1, 0, 1],
    );
  });
});

describe('a board with many notes', function () {
  this.timeout(5 * PRODUCT_TEST_MS);
  const notes = IS_MEASURED ? 20_000 : 600;

  it('searches them within 200 ms, and stays below 200 MB', async () => {
    const folder = scratch();
    const device = new Device(join(folder, 'a'), 'a');
    let seed = 1;
    const random = (): number => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
    // Some of 30,000 words are far more common than others, as in a language.
    const word = (): string => (50_000 + Math.floor(random() ** 3 * 30_000) * 997).toString(36);
    for (let at = 0; at < notes; at++) {
      const text = Array.from({ length: 300 }, word).join(' ');
      device.write(`${at % 100}/${at}.md`, `---\ntags: [${word()}]\n---\n${text} =${at}=\n`);
    }
    await device.json(['init']);
    await device.json(['commit']);
    const board = await BoardProcess.start(device);
    try {
      const browser = await Browser.signedIn(board.address);
      const search = (words: string) => browser.get<NoteSearch>(`api/search?words=${words}`);
      // The first search waits until the server has read all notes.
      await search('a');
      for (const [words, total] of [
        ['md', notes],
        ['=599=+md', 1],
        ['no-such-word', 0],
      ] as const) {
        const startMs = performance.now();
        assert.equal((await search(words)).total, total);
        assertMeasured(
          performance.now() - startMs < 200,
          `${words}: ${performance.now() - startMs} ms`,
        );
      }
      const [hit] = (await search('=7=')).hits;
      const { history } = await browser.get<Card>(`api/cards/${hit?.id}`);
      assert.equal(history[0]?.changed[0]?.phrases[0]?.verb, 'created');
      const [, peakKb] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${board.pid}/status`, 'utf8'))!;
      assertMemoryBelow(Number(peakKb) * 1024, 200e6, `${peakKb} KiB`);
    } finally {
      await board.stop();
      discard(folder);
    }
  });
});
