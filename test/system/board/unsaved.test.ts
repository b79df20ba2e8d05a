/** The board keeps what isn't saved, and its messages are true. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { eventually, textOf } from '../../support/anchor.js';
import { BoardProcess, Browser as HttpBrowser } from '../../support/browser.js';
import { discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { openBrowser } from '../support/chromium.js';

const WAIT_MS = 60_000;
const TOKEN = ['ghp', 'Zq8Lw3Rk5Tn7Vb2Xc4Md6Fg9Hj1Ps0Ya8Ue3'].join('_');
const PHONE = ['--phone', '--host', '127.0.0.1'];
const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      status: { values: [todo, done] }
      blocked_by: { type: refs }
`;

describe('unsaved text and messages on the board', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let browser: Browser;
  let folder: string;
  let device: InProcessDevice;
  let board: BoardProcess;
  let page: Page;

  const button = (name: string) => page.getByRole('button', { name, exact: true }).first();
  const link = (name: string) => page.getByRole('link', { name }).first();
  const editor = () => page.getByRole('textbox', { name: 'Text' });
  const sees = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const seesNo = (text: string | RegExp) => page.getByText(text).waitFor({ state: 'detached' });
  const read = (path: string) => textOf(join(device.root, path));
  const onDisk = (path: string, text: string) =>
    eventually(`${text} in ${path}`, () => read(path).includes(text), WAIT_MS);
  const show = (query: string) =>
    page.evaluate(`history.pushState(null, '', '?${query}'); dispatchEvent(new Event('popstate'))`);

  async function openNote(name: string) {
    await show('view=notes');
    await link(name).click();
  }

  async function save(text: string) {
    if (!(await editor().isVisible())) await button('Edit text').click();
    await editor().fill(text);
    await button('Save').click();
  }

  async function api(path: string, data?: object) {
    const url = new URL(`api/${path}`, board.address);
    const options = { headers: { origin: url.origin }, data };
    const response = await page.request[data ? 'post' : 'get'](url.href, options);
    assert.ok(response.ok(), await response.text());
    return response.json();
  }

  const idOf = async (name: string) => (await api('folder')).find((one) => one.name === name).id;

  before(async function () {
    browser = await openBrowser(this);
    folder = scratch();
    device = new InProcessDevice(join(folder, 'a'), 'ann');
    device.write('wn.yaml', SCHEMA);
    for (const name of ['alpha', 'beta', 'gamma', 'delta', 'held', 'long', 'offline'])
      device.write(`${name}.md`, `# ${name}\n`);
    device.write('plan.md', '# Plan\n\nWe meet at noon.\n');
    device.write('tasks/1.md', '---\nstatus: done\n---\n# Buy flour\n');
    device.write('tasks/2.md', '---\nstatus: todo\n---\n# Buy eggs\n');
    device.write('tasks/3.md', '---\nstatus: todo\n---\n# Invite Ben\n');
    const waiting = 'status: todo\nowner: ann\nblocked_by: [tasks/1.md, tasks/2.md]';
    device.write('tasks/4.md', `---\n${waiting}\n---\n# Bake\n`);
    await device.json(['init']);
    await device.json(['config', 'discovery.lan', 'false']);
    await device.json(['commit']);
    const other = new InProcessDevice(join(folder, 'b'), 'ben');
    const ticket = join(folder, 'ticket');
    await device.json(['invite', '--act', 'write', '--via', device.root, '--out', ticket]);
    mkdirSync(other.root, { recursive: true });
    await other.json(['join', ticket, other.root]);
    other.write('plan.md', '# Plan\n\nWe meet at one.\n');
    await other.json(['commit']);
    device.write('plan.md', '# Plan\n\nWe meet at two.\n');
    await device.json(['commit']);
    await other.run(['sync']);
    board = await BoardProcess.start(device);
    const viewport = { width: 1280, height: 1000 };
    page = await browser.newPage({ locale: 'en-US', reducedMotion: 'reduce', viewport });
    page.setDefaultTimeout(WAIT_MS);
    await page.goto(board.address);
    await link('Bake').waitFor();
  });
  after(async () => {
    await browser?.close();
    await board?.stop();
    if (folder !== undefined) discard(folder);
  });

  it('names only open blockers by their titles, under a filter in any case', async () => {
    await show('query=owner%3DAnn');
    await seesNo('Invite Ben');
    assert.equal(await page.locator('.is-blocked').innerText(), 'Waits for Buy eggs');
    for (const [filter, titles] of [
      ['Ready', 'Buy eggs,Invite Ben'],
      ['Owner=ANN And Blocked', 'Bake'],
      ['status=Todo owner!=Ann eggs', 'Buy eggs'],
    ]) {
      const { columns } = await api(`cards?query=${encodeURIComponent(filter!)}`);
      const found = columns.flatMap(({ cards }) => cards.map(({ title }) => title));
      assert.equal(found.sort().join(), titles, filter);
    }
  });

  it('ends the refusal of a field with its next good save', async () => {
    await link('Bake').click();
    for (const typed of ['Invit Ben', 'Invite Bn']) {
      await page.getByPlaceholder('Add a task…').fill(typed);
      await page.keyboard.press('Enter');
      await sees(`No task is called “${typed}”`);
    }
    await save('# Bake\n\nA cake.\n');
    await onDisk('tasks/4.md', 'A cake.');
    await sees('2 changes not saved');
    await page.getByPlaceholder('Add a task…').fill('Invite Ben');
    await page.keyboard.press('Enter');
    await seesNo(/not saved/);
    assert.equal(await page.getByText(/wasn’t saved/).count(), 0);
  });

  it('returns a refused text to its editor with its line, also when a file is added', async () => {
    await openNote('alpha');
    await button('Edit text').click();
    await editor().fill(`# alpha\n\nMine.\n${TOKEN}\n`);
    const file = { name: 'a.txt', mimeType: 'text/plain', buffer: Buffer.from('Attached.') };
    await page.locator('input[type=file]').first().setInputFiles(file);
    await sees(/wasn’t saved.*in line 4/);
    await onDisk('alpha.md', 'a.txt');
    assert.ok((await editor().inputValue()).includes(TOKEN));
    await save('# alpha\n\nMine.\n');
    await seesNo(/wasn’t saved/);
    assert.match(read('alpha.md'), /Mine\.[^]*a\.txt/);
  });

  it('marks a closed note and a closed card that have a draft', async () => {
    for (const [query, name] of [
      ['view=notes', 'beta'],
      ['view=board', 'Buy eggs'],
    ] as const) {
      await show(query);
      await link(name).click();
      await button('Edit text').click();
      await editor().fill('Half a thought');
      await show(query);
      const item = page.locator('.tile, .tree-row').filter({ hasText: 'Not saved' });
      assert.match(await item.innerText(), new RegExp(name));
      await link(name).click();
      await button('Discard').click();
      await item.waitFor({ state: 'detached' });
    }
  });

  it('shows the text that an edit of a conflict has hidden, until the user has seen it', async () => {
    await eventually('the conflict is noted', () => read('WN-CONFLICTS.md') !== '', WAIT_MS);
    const hidden = read('plan.md').includes('two') ? 'one' : 'two';
    await openNote('plan');
    await save('# Plan\n\nWe meet at three.\n');
    await link('Answer 1 question').click();
    await sees(`We meet at ${hidden}.`);
    await button('I have seen it').click();
    await page.getByRole('region', { name: 'Trouble' }).waitFor({ state: 'detached' });
    assert.equal(existsSync(join(device.root, 'WN-CONFLICTS.md')), false);
  });

  it('undoes a delete under a free name', async () => {
    await openNote('gamma');
    await button('Delete').click();
    await sees('“gamma” deleted.');
    assert.equal(
      (await api('cards', { title: 'gamma.md', folder: '', isNote: true })).path,
      'gamma.md',
    );
    await button('Undo').click();
    await sees('Undone. Its name is taken, so it is back as gamma-2.md.');
    assert.deepEqual([read('gamma.md'), read('gamma-2.md')], ['# gamma.md\n', '# gamma\n']);
    assert.equal((await api('conflicts')).total, 0);
  });

  it('shows a history of more than one page', async () => {
    const id = await idOf('long.md');
    for (let count = 0; count < 55; count++) {
      const { version } = await api(`cards/${id}`);
      await api(`cards/${id}`, { version, set: { count } });
    }
    await show(`view=notes&card=${id}`);
    await button('Show earlier changes').click();
    await page.locator('.history > ol > li').nth(49).waitFor();
    await button('Show earlier changes').click();
    await page.locator('.history > ol > li').nth(55).waitFor();
    await seesNo('Show earlier changes');
  });

  it('says that a held file is unchanged', async () => {
    await openNote('held');
    device.write('held.md', `# held\n${TOKEN}\n`);
    await link('Answer 1 question').waitFor();
    await save('# held\n\nFrom the board.\n');
    await sees('the file held.md on this computer is unchanged');
    assert.equal(await page.getByText('Text saved.').count(), 0);
    assert.doesNotMatch(read('held.md'), /From the board/);
    device.write('held.md', '# held\n');
    await onDisk('held.md', 'From the board.');
  });

  it('sends an offline change after a restart, whichever wn board signs the browser in', async () => {
    await openNote('offline');
    await button('Edit text').click();
    await board.stop();
    await sees(/Offline\./);
    await save('# offline\n\nOn the train.\n');
    await show('query=Owner%3DANN');
    await link('Bake').waitFor();
    await seesNo('Invite Ben');
    board = await BoardProcess.start(device);
    await sees('What you typed here is kept');
    const second = await BoardProcess.start(device);
    assert.equal(await second.ended(), 0);
    await page.goto(second.address);
    await onDisk('offline.md', 'On the train.');
    for (const address of [second.address, second.address.replace(/key=\d/, 'key=9')]) {
      const stranger = new HttpBrowser(new URL(address));
      assert.equal((await stranger.ask('GET', stranger.base.search)).status, 401);
    }
  });

  it('asks before it deletes the unsent text', async () => {
    await openNote('delta');
    await button('Edit text').click();
    await editor().fill('Only here');
    await board.stop();
    board = await BoardProcess.start(device, PHONE);
    await button('Delete the unsent text').click();
    await button('Cancel').click();
    await sees('Only here');
    await button('Delete the unsent text').click();
    await button('Delete').click();
    await seesNo('Only here');
    await seesNo('What you typed here is kept');
  });

  it('keeps a phone’s offline change through a restart, while another program has the usual port', async () => {
    await page.goto(board.phone);
    await link('Bake').waitFor();
    await openNote('delta');
    await button('Edit text').click();
    await board.stop();
    await sees(/Offline\./);
    await save('# delta\n\nFrom the phone.\n');
    const { port } = new URL(board.address);
    await using squatter = createServer().listen(Number(port), '127.0.0.1');
    await once(squatter, 'listening');
    board = await BoardProcess.start(device, PHONE);
    await onDisk('delta.md', 'From the phone.');
    assert.match(board.text, new RegExp(`wait in a browser need port ${port}`));
  });
});
