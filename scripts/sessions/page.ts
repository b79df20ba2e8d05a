/**
 * Sessions in Markdown pages: blocks marked `console`, in which a line such as `desk$ wn sync` is what somebody types on
 * the device `desk`, and the lines below are what it prints. All blocks of a page are one session.
 * A comment `<!-- desk$ COMMAND -->` prepares it with a command that the reader doesn't see.
 */
import { stripVTControlCharacters } from 'node:util';
import { Terminal } from './terminal.js';

const BLOCK = /(?<=^```console\n).*?(?=^```$)/gms;
/** With the lines of a text that it is given (`<< END`), what it prints behind it. */
const COMMAND = /^(\w*)\$ (.*<< END\n.*?\nEND|[^\n]*)(?:\n(.*))?$/s;

const PREPARATION = /^<!-- (\w*)\$ (.*) -->$/gm;

const TOKEN = /(?<=\btoken )\d+/g;

const DEVICE = /(?<=^|^<!-- )\w+(?=\$ )/gm;

/**
 * The page with the output that its commands have today. It stays if only ids, times and sizes differ.
 * Otherwise all output is replaced, so that an id is the same wherever the page shows it.
 */
export async function replay(page: string): Promise<string> {
  const terminal = new Terminal();
  try {
    // A server needs its home before the first line that is typed there.
    for (const device of new Set(page.match(DEVICE))) terminal.run(device, 'true');
    for (const [, device = '', command = ''] of page.matchAll(PREPARATION))
      terminal.run(device || 'desk', command);
    const tokens = new Map<string, string>();
    const blocks: string[] = [];
    for (const block of page.match(BLOCK) ?? [])
      blocks.push(await replayBlock(terminal, block, tokens));
    const today = page.replace(BLOCK, () => blocks.shift()!);
    return comparable(today) === comparable(page) ? page : today;
  } finally {
    terminal.close();
  }
}

/** `tokens`: those of the claims made today, by the ones that the page shows for them. */
async function replayBlock(
  terminal: Terminal,
  block: string,
  tokens: Map<string, string>,
): Promise<string> {
  let text = '';
  for (const entry of block.split(/^(?=\w*\$ )/m)) {
    const [, device = '', command = '', written = ''] = COMMAND.exec(entry.trimEnd()) ?? [];
    const typed = command.replace(/(?<=--token )\d+/g, (token) => tokens.get(token) ?? token);
    const screen = await type(terminal, device || 'desk', typed, written.includes('[y/N] y'));
    const printed = stripVTControlCharacters(screen).replace(/ +$/gm, '');
    const made = printed.match(TOKEN) ?? [];
    for (const [at, token] of (written.match(TOKEN) ?? []).entries()) {
      tokens.set(token, made[at] ?? token);
    }
    const output = printed.trimEnd();
    const gap = entry.endsWith('\n\n') ? '\n' : '';
    text += `${device}$ ${typed}\n${output === '' ? '' : `${output}\n`}${gap}`;
  }
  return text;
}

/** `saysYes`: the page shows a question that the reader answers with yes. */
async function type(
  terminal: Terminal,
  device: string,
  line: string,
  saysYes: boolean,
): Promise<string> {
  if (!saysYes) return terminal.run(device, line);
  const running = terminal.start(device, line);
  await running.printed(/\[y\/N\] /);
  running.type('y\n');
  return running.ended;
}

/** Without what differs from run to run. */
export function comparable(text: string): string {
  return text
    .replace(/\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?Z?/g, 'TIME')
    .replace(/\b\d{4}-\d\d-\d\d\b/g, 'DAY')
    .replace(/(?<=next at )\d\d:\d\d/g, 'TIME')
    .replace(/\b(just now|\d+ min ago) */g, 'LATELY ')
    .replace(/(?<=wn join )[a-z]+(-[a-z]+){3}/g, 'WORDS')
    .replace(/(?<=wn device revoke )[\w:]+/g, 'KEY')
    .replace(/\bdid:key:\w+/g, 'KEY')
    .replace(/\b[0-9a-hjkmnp-tv-z]{10,}\b/g, 'ID')
    .replace(/\b(token|entry|term) \d+/g, '$1 N')
    .replace(/\b\d+(\.\d+)? ?(ms|s|B|kB|MB|bytes)\b/g, 'SOME')
    .trimEnd();
}
