import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Board, Card } from '../../../src/board/api.js';
import { discard, Device, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { BoardProcess, Browser } from '../../support/browser.js';
import { assertMeasured } from '../../support/measured.js';

const [CARDS, FAST_MS] = [10_000, 1_000];

describe('a board with ten thousand cards', function () {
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
