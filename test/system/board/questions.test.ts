import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { BoardProcess } from '../../support/browser.js';
import { discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { openBrowser } from '../support/chromium.js';

describe('questions on the board', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('confirm a mass change without the secret that waits beside it', async function () {
    const browser = await openBrowser(this);
    const folder = scratch();
    let board: BoardProcess | undefined;
    try {
      const device = new InProcessDevice(join(folder, 'a'), 'ann');
      for (let n = 0; n < 12; n++) device.write(`old/${n}.md`, `Note ${n}.\n`);
      await device.json(['init']);
      await device.json(['commit']);
      await device.json(['config', 'discovery.lan', 'false']);
      rmSync(join(device.root, 'old'), { recursive: true });
      device.write('.env', 'A=1\n');
      board = await BoardProcess.start(device, []);
      const page = await browser.newPage();
      await page.goto(board.address);
      await page.getByRole('link', { name: 'Answer 2 questions' }).click();
      await page.getByRole('button', { name: 'I meant it' }).click();
      await page.getByRole('heading', { name: '1 question' }).waitFor();
      await page.getByRole('button', { name: 'Leave it on this device' }).click();
      await page.getByRole('region', { name: 'Trouble' }).waitFor({ state: 'detached' });
      assert.doesNotMatch(JSON.stringify((await device.json(['list'])).result), /"old|"\.env/);
      assert.equal(existsSync(join(device.root, 'WN-CONFLICTS.md')), false);
    } finally {
      await browser.close();
      await board?.stop();
      discard(folder);
    }
  });
});
