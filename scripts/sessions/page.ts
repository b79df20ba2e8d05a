/**
 * Types a page from its top, in one shell for each machine, and writes down what it prints. In a block
 * marked `console`, a line such as `desk$ wn sync` is typed on the machine `desk`, and the lines below
 * are its screen. A block marked `sh` is typed too, unless it is a script that begins with `#!`.
 * `CONTRIBUTING.md`, "The manual's screens", has all forms.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { GIT_HOST, needsGitHost, startGitHost } from './gitHost.js';
import { Machines } from './machines.js';
import { Reader } from './reader.js';
import { Terminal } from './terminal.js';

/** A block, or a comment such as `<!-- desk$ COMMAND -->`, for what happens without the reader. */
const STEP = /^```(console|sh)\n(?!#!)(.*?)^```$|^<!-- (\w*)\$ ([^\n]*) -->$/gms;
const CONTINUES = /\bcontinues \[[^\]]+\]\(([\w-]+\.md)\)/;
const INSTALLS = /^npm pack/m;
/** With the lines of a text that it is given (`<< END`), and what it prints. */
const COMMAND = /^(\w*)\$ +([^\n]*<< ?'?END'?\n.*?\nEND|[^\n]*)(?:\n(.*))?$/s;
const DEVICE = /(?<=^|^<!-- )\w+(?=\$ )/gm;
/** The last line of a screen that the page has cut off. */
const CUT = '…';

/** The comment at the top of a block marked `sh` says where its lines are typed. */
const PLACES: readonly (readonly [RegExp, string])[] = [
  [/^# (on your desktop|in (a|that) checkout)|^[^#]/, 'desk'],
  [/^# on your laptop/, 'lap'],
  [/^# on each anchor/, 'a1'],
  [/^# in each job/, 'ci'],
];

/** The lines of a block marked `sh`, and the device on which they are typed. */
export function linesOfBlock(block: string): { device: string; lines: readonly string[] } {
  const [, device] = PLACES.find(([words]) => words.test(block)) ?? assert.fail(block);
  return { device, lines: block.split('\n').filter((line) => /^[^#]/.test(line)) };
}

/** The texts of the pages that this one continues, and its own at the end. */
function withEarlierPages(file: string): string[] {
  const page = readFileSync(file, 'utf8');
  const earlier = CONTINUES.exec(page)?.[1];
  return [...(earlier === undefined ? [] : withEarlierPages(join(dirname(file), earlier))), page];
}

function machinesOf(text: string): string[] {
  const pasted = [...text.matchAll(STEP)].flatMap(([, kind, block = '']) =>
    kind === 'sh' ? [linesOfBlock(block).device] : [],
  );
  return [...new Set(['desk', 'server', ...(text.match(DEVICE) ?? []), ...pasted])];
}

/**
 * The page with the output that its commands have today. It stays if only ids, times and sizes differ.
 * Otherwise all output is replaced, so that an id is the same wherever the page shows it.
 */
export async function replay(file: string): Promise<string> {
  const pages = withEarlierPages(file);
  const [text, page] = [pages.join('\n'), pages.at(-1)!];
  const [devices, machines] = [machinesOf(text), new Machines()];
  let terminal: Terminal | undefined;
  try {
    await machines.start([...devices, ...(needsGitHost(text) ? [GIT_HOST] : [])]);
    terminal = new Terminal({
      launchers: machines.launchers,
      env: needsGitHost(text) ? await startGitHost(machines) : {},
      ...(INSTALLS.test(text) && { installer: 'desk' }),
    });
    // A server needs its home before the first line that is typed there.
    for (const device of devices) terminal.run(device, 'true');
    let today = '';
    const reader = new Reader(terminal);
    for (const each of pages) today = await typePage(reader, each);
    return comparable(today) === comparable(page) ? page : today;
  } finally {
    machines.close();
    terminal?.close();
  }
}

async function typePage(reader: Reader, page: string): Promise<string> {
  const steps: string[] = [];
  for (const [whole, kind, block = '', device, hidden] of page.matchAll(STEP)) {
    if (kind === 'console') steps.push(`\`\`\`console\n${await typeBlock(reader, block)}\`\`\``);
    else {
      if (hidden === undefined) await paste(reader, block);
      else await reader.type(device || 'desk', hidden, '');
      steps.push(whole);
    }
  }
  return page.replace(STEP, () => steps.shift()!);
}

/** Also carries the invitation or the secret that a line makes to the machine that needs it. */
async function paste(reader: Reader, block: string): Promise<void> {
  const { device, lines } = linesOfBlock(block);
  for (const line of lines) {
    const screen = await reader.type(device, line, '');
    const [, file, receiver] = /~\/((lap)\.invitation)/.exec(line) ?? [];
    if (receiver !== undefined) await reader.type(receiver, `scp ${device}:${file} .`, '');
    if (line.includes('as WN_TICKET')) {
      const [ticket] = /\S{100,}/.exec(screen) ?? assert.fail(screen);
      await reader.type('ci', `export WN_TICKET='${ticket}'`, '');
    }
  }
}

async function typeBlock(reader: Reader, block: string): Promise<string> {
  let text = '';
  for (const entry of block.split(/^(?=\w*\$ )/m)) {
    const [, device = '', command = '', written = ''] = COMMAND.exec(entry.trimEnd()) ?? [];
    const typed = reader.withCopies(command);
    const screen = cutLike(written, await reader.type(device || 'desk', typed, written));
    const gap = entry.endsWith('\n\n') ? '\n' : '';
    text += `${device}$ ${typed}\n${screen === '' ? '' : `${screen}\n`}${gap}`;
  }
  return text;
}

function cutLike(written: string, screen: string): string {
  const shown = written.split('\n');
  if (shown.at(-1) !== CUT) return screen;
  return [...screen.split('\n').slice(0, shown.length - 1), CUT].join('\n');
}

/** Without what differs from run to run. A line with a temporary folder's path wraps by that path's length. */
export function comparable(text: string): string {
  return text
    .replace(/(\/home\/.*)\n {2}(?=\S)/g, '$1 ')
    .replace(/\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?Z?/g, 'TIME')
    .replace(/\b\d{4}-\d\d-\d\d\b/g, 'DAY')
    .replace(/(?<=next at )\d\d:\d\d/g, 'TIME')
    .replace(/\b(just now|\d+(s| min) ago) */g, 'LATELY ')
    .replace(/(?<=wn join )[a-z]+(-[a-z]+){3}/g, 'WORDS')
    .replace(/(?<=wn device revoke )[\w:]+/g, 'KEY')
    .replace(/\b(did:key:)?z6Mk\w+/g, 'KEY')
    .replace(/\b[0-9a-hjkmnp-tv-z]{10,}\b/g, 'ID')
    .replace(/\b(token|entry|term) \d+/g, '$1 N')
    .replace(/\b\d+(\.\d+)? ?(ms|s|B|KB|MB|bytes)\b/g, 'SOME')
    .trimEnd();
}
