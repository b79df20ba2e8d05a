/**
 * Sessions in Markdown pages: blocks marked `console`, in which a line such as `desk$ wn sync` is what somebody types on
 * the device `desk`, and the lines below are what it prints. All blocks of a page are one session.
 * A comment `<!-- desk$ COMMAND -->` prepares it with a command that the reader doesn't see.
 *
 * A page that installs `wn` must work when it is pasted from its top. So its session begins in a Git
 * checkout, its blocks marked `sh` are typed too, and each line must succeed.
 */
import assert from 'node:assert/strict';
import { stripVTControlCharacters } from 'node:util';
import { Terminal } from './terminal.js';

const BLOCK = /^```(console|sh)\n(.*?)^```$/gms;
const INSTALLS = /^npm pack/m;
/** With the lines of a text that it is given (`<< END`), what it prints behind it. */
const COMMAND = /^(\w*)\$ (.*<< END\n.*?\nEND|[^\n]*)(?:\n(.*))?$/s;

const PREPARATION = /^<!-- (\w*)\$ (.*) -->$/gm;

const QUESTION = /\[y\/N\] /;

const TOKEN = /(?<=\btoken )\d+/g;

const DEVICE = /(?<=^|^<!-- )\w+(?=\$ )/gm;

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

/**
 * The page with the output that its commands have today. It stays if only ids, times and sizes differ.
 * Otherwise all output is replaced, so that an id is the same wherever the page shows it.
 */
export async function replay(page: string): Promise<string> {
  const isPasted = INSTALLS.test(page);
  const terminal = new Terminal(isPasted ? { installer: 'desk' } : {});
  try {
    // A server needs its home before the first line that is typed there.
    const servers = isPasted ? ['server'] : [];
    for (const device of new Set([...(page.match(DEVICE) ?? []), ...servers]))
      terminal.run(device, 'true');
    for (const [, device = '', command = ''] of page.matchAll(PREPARATION))
      terminal.run(device || 'desk', command);
    const tokens = new Map<string, string>();
    const blocks: string[] = [];
    const reader = new Reader(terminal);
    for (const [whole, kind, block = ''] of page.matchAll(BLOCK)) {
      if (kind === 'sh' && isPasted) await reader.paste(block);
      if (kind === 'sh') blocks.push(whole);
      else
        blocks.push(`\`\`\`console\n${await replayBlock(terminal, block, tokens, isPasted)}\`\`\``);
    }
    const today = page.replace(BLOCK, () => blocks.shift()!);
    return comparable(today) === comparable(page) ? page : today;
  } finally {
    terminal.close();
  }
}

/** Pastes blocks marked `sh`, and carries addresses, invitations and secrets between the devices. */
class Reader {
  #anchor = '';

  constructor(private readonly terminal: Terminal) {}

  async paste(block: string): Promise<void> {
    const { device, lines } = linesOfBlock(block);
    for (const line of lines) {
      if (line.endsWith('&')) {
        const local = line.replace(/--listen .*/, '--listen 127.0.0.1:0');
        this.#anchor = await this.terminal.serve(device, local, /wn:\/\/\w+@[\d.]+:\d+(?=\D)/);
      } else await this.#type(device, line);
    }
  }

  async #type(device: string, line: string): Promise<void> {
    const { terminal } = this;
    const running = terminal.start(device, line.replace(/wn:\/\/KEY@\S+/, this.#anchor));
    const answered = running.printed(QUESTION).then(
      () => running.type('y\n'),
      () => undefined,
    );
    const [screen] = await Promise.all([running.ended, answered]);
    checkSuccess(terminal, device, line, screen);
    const [, file, receiver] = /~\/((\w+)\.invitation)/.exec(line) ?? [];
    if (receiver !== undefined) terminal.run(receiver, `scp ${device}:${file} .`);
    if (line.includes('as WN_TICKET')) {
      const [ticket] = /\S{100,}/.exec(stripVTControlCharacters(screen)) ?? assert.fail(screen);
      terminal.run('ci', `export WN_TICKET='${ticket}'`);
    }
  }
}

function checkSuccess(terminal: Terminal, device: string, line: string, screen: string): void {
  const status = terminal.statusOf(device);
  assert.equal(status, 0, `${device}$ ${line}\nexited with ${status}:\n${screen}`);
}

/** `tokens`: those of the claims made today, by the ones that the page shows for them. */
async function replayBlock(
  terminal: Terminal,
  block: string,
  tokens: Map<string, string>,
  mustSucceed: boolean,
): Promise<string> {
  let text = '';
  for (const entry of block.split(/^(?=\w*\$ )/m)) {
    const [, device = '', command = '', written = ''] = COMMAND.exec(entry.trimEnd()) ?? [];
    const typed = command.replace(/(?<=--token )\d+/g, (token) => tokens.get(token) ?? token);
    const screen = await type(terminal, device || 'desk', typed, written.includes('[y/N] y'));
    if (mustSucceed) checkSuccess(terminal, device || 'desk', typed, screen);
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
  await running.printed(QUESTION);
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
