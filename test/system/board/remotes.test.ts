import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Board, Card } from '../../../src/board/api.js';
import {
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
  type Device,
} from '../../support/device.js';
import { eventually } from '../../support/anchor.js';
import { BoardProcess, Browser } from '../../support/browser.js';
import { assertMeasured } from '../../support/measured.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

/** The time within which a change must be on the other device's board. */
const SOON_MS = 5_000;

describe('boards of two devices', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let lap: Device;
  const boards: BoardProcess[] = [];

  before(async () => {
    folder = scratch();
    [desk, lap] = await twoDevices(folder, InProcessDevice);
    await lap.json(['remote', 'add', 'usb', join(folder, 'unplugged')]);
    for (const device of [desk, lap]) boards.push(await BoardProcess.start(device));
  });
  after(async () => {
    await Promise.all(boards.map((board) => board.stop()));
    discard(folder);
  });

  it('show each other’s changes without a command', async () => {
    const browser = await Browser.signedIn(boards[1]!.address);
    const { columns } = await browser.get<Board>('api/cards');
    const { id } = columns[0]!.cards[0]!;
    const news = await browser.follow();
    const savedMs = Date.now();
    desk.write('a.md', '---\nstatus: doing\n---\none\n');
    await news.seen((one) => 'cards' in one && one.cards.includes(id));
    assertMeasured(Date.now() - savedMs < SOON_MS, `${Date.now() - savedMs} ms`);
    news.stop();
    const { version, fields } = await browser.get<Card>(`api/cards/${id}`);
    assert.equal(fields['status'], 'doing');
    await browser.post(`api/cards/${id}`, { version, set: { status: 'done' } });
    const file = join(desk.root, 'a.md');
    await eventually('it is there', () => /status: done/.test(readFileSync(file, 'utf8')));
  });

  it('tell once that a remote can’t be reached, and go on', async () => {
    await eventually('the warning', () => boards[1]!.text.includes('usb: '));
    assert.equal(boards[1]!.text.match(/usb: /g)?.length, 1, boards[1]!.text);
    assert.equal(boards[0]!.text, '');
  });
});
