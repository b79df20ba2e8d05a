/**
 * Makes the pictures of the board in the README and docs/guide/board.md, from a real workspace: `npm run
 * gen:pictures`. Needs Chromium, and looks best with the font Inter (Debian's `fonts-inter`).
 */
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Browser, BrowserContextOptions, Page } from 'playwright-core';

import { BoardProcess } from '../test/support/browser.js';
import { Device, discard, scratch } from '../test/support/device.js';
import { launchChromium } from '../test/system/support/chromium.js';

const IMAGES = join(import.meta.dirname, '../docs/img');
const BYTES_MAX = 150_000;
const DESKTOP = { viewport: { width: 1040, height: 480 }, deviceScaleFactor: 1.5 };
const WIDE = { viewport: { width: 1200, height: 640 }, deviceScaleFactor: 1.25 };
const PHONE = {
  viewport: { width: 360, height: 640 },
  deviceScaleFactor: 2,
  hasTouch: true,
  isMobile: true,
};

const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      status: { values: [todo, doing, done], default: todo }
      priority: { values: [high, medium, low] }
      owner: { type: string }
      due: { type: date }
      labels: { type: set }
      blocked_by: { type: refs }
`;
/** Name, title, fields, text. */
const TASKS: readonly (readonly [string, string, string, string?])[] = [
  ['announce', 'Announce the new website', 'status: todo\nblocked_by: [tasks/texts.md]'],
  ['backup', 'Try the backup on another machine', 'status: todo\nowner: ben\npriority: high'],
  ['fonts', 'Load fewer fonts', 'status: todo\npriority: low\nlabels: [design]'],
  ['photos', 'Choose photos for the start page', 'status: todo\nowner: clara\ndue: 2027-01-08'],
  [
    'texts',
    'Write the texts in plain words',
    'status: doing\nowner: ann\npriority: high\ndue: 2027-01-04\nlabels: [text]',
    'Short sentences, and no words that only we know.\n\n- [x] Start page\n- [x] Prices\n- [ ] Help\n\nBen reads them on Friday.',
  ],
  ['search', 'Search in the help pages', 'status: doing\nowner: ben\nlabels: [help]'],
  ['domain', 'Move the domain', 'status: done\nowner: ann'],
  ['logo', 'Draw the logo as SVG', 'status: done\nowner: clara\nlabels: [design]'],
  ['host', 'Find a host', 'status: done\nowner: ben'],
];
const NOTES = {
  'notes/Launch.md': `# Launch

We go live on a Tuesday, once [[texts|the texts]] are done. The reasons are in [[Kick-off]].

> [!tip] Keep the old site
> It stays at its address for ==four weeks==, in case we must go back.

## On the day

- [x] Tell the support team
- [ ] Switch the domain
- [ ] Try an order from a phone
`,
  'notes/Style guide.md': 'Short sentences.\n',
  'notes/meetings/Kick-off.md': 'Nobody works on Fridays.\n',
};
const RELEASE = `export default async function (job) {
  await job.run(['echo', 'Built 42 pages']);
  return (await job.ask('Publish the new website?')) ? 'published' : 'kept';
}
`;

/** Ann's workspace, with changes and a claim of Ben, and a job that waits for an answer. */
async function prepare(folder: string): Promise<Device> {
  const ann = new Device(join(folder, 'website'), 'ann');
  ann.write('wn.yaml', SCHEMA);
  for (const [name, title, fields, text = ''] of TASKS) {
    ann.write(`tasks/${name}.md`, `---\n${fields}\n---\n# ${title}\n\n${text}\n`);
  }
  for (const [path, text] of Object.entries(NOTES)) ann.write(path, text);
  ann.write('release.js', RELEASE);
  await ann.json(['init']);
  await ann.json(['device', 'rename', 'ann']);
  await ann.json(['commit', '-m', 'import']);

  const ticket = join(folder, 'ticket');
  const invite = ['invite', '--act', 'write,strong', '--path', 'tasks/', '--expires', '90d'];
  await ann.json([...invite, '--via', ann.root, '--out', ticket]);
  const ben = new Device(join(folder, 'ben/website'), 'ben', folder);
  mkdirSync(join(folder, 'ben'));
  await new Device(folder, 'ben', folder).json(['join', ticket, ben.root]);
  await ben.json(['device', 'rename', 'ben']);
  await ben.json(['claim', 'tasks/search.md', '--for', '2h']);
  await ben.json(['set', 'tasks/texts.md', 'labels+=friday']);
  await ben.json(['sync']);
  await ann.json(['job', 'submit', '--name', 'release', 'release.js']);
  await ann.run(['worker', '--once']);
  return ann;
}

/** Chromium with Inter in place of the machine's usual font. */
async function launch(folder: string): Promise<Browser> {
  const fonts = join(folder, 'fonts.conf');
  const families = ['system-ui', 'sans-serif'].map(
    (name) => `<match><test name="family"><string>${name}</string></test>
      <edit name="family" mode="prepend" binding="strong"><string>Inter</string></edit></match>`,
  );
  const include = '<include>/etc/fonts/fonts.conf</include>';
  writeFileSync(
    fonts,
    `<?xml version="1.0"?><fontconfig>${include}${families.join('')}</fontconfig>`,
  );
  const browser = await launchChromium({ ...process.env, FONTCONFIG_FILE: fonts });
  if (browser === null) throw new Error('needs Chromium, such as Debian’s package chromium');
  return browser;
}

const folder = scratch();
process.once('exit', () => discard(folder));
const ann = await prepare(folder);
const browser = await launch(folder);
const board = await BoardProcess.start(ann);
const base = board.address.replace(/\?.*/, '');
const first = await browser.newPage();
await first.goto(board.address);
await first.getByRole('article').first().waitFor();
const storageState = await first.context().storageState();

async function take(
  name: string,
  options: BrowserContextOptions,
  show: (page: Page) => Promise<void>,
): Promise<void> {
  const context = await browser.newContext({ ...options, storageState, locale: 'en-GB' });
  const page = await context.newPage();
  await page.goto(base);
  await show(page);
  // Until fonts and the last answers are here.
  await page.waitForTimeout(500);
  const path = join(IMAGES, `${name}.png`);
  await page.screenshot({ path });
  await context.close();
  const { size } = statSync(path);
  if (size > BYTES_MAX) throw new Error(`${path} is too large: ${size} bytes`);
  console.log(`${path} (${Math.round(size / 1000)} KB)`);
}

const showBoard = (page: Page): Promise<void> => page.getByRole('article').first().waitFor();
await take('board-light', { ...DESKTOP, colorScheme: 'light' }, showBoard);
await take('board-dark', { ...DESKTOP, colorScheme: 'dark' }, showBoard);
await take('board-phone', { ...PHONE, colorScheme: 'dark' }, showBoard);
await take('board-card', { ...WIDE, colorScheme: 'light' }, async (page) => {
  await page.getByRole('link', { name: 'Write the texts' }).click();
  await page.getByText('Short sentences').waitFor();
  await page.mouse.move(0, 0);
});
await take('board-notes', { ...DESKTOP, viewport: { width: 1040, height: 560 } }, async (page) => {
  await page.getByRole('link', { name: 'Notes' }).click();
  await page.getByRole('button', { name: 'notes' }).click();
  await page.getByRole('link', { name: 'Launch' }).click();
  await page.getByText('Keep the old site').waitFor();
  await page.mouse.move(0, 0);
});
await take('board-work', { ...DESKTOP, viewport: { width: 1040, height: 560 } }, async (page) => {
  await page.getByRole('link', { name: 'Work' }).click();
  await page.getByText('Publish the new website?').waitFor();
});
await browser.close();
await board.stop();
