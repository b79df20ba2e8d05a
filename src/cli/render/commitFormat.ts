/** Prints a commit by one of Git's formats, for `--format`. */
import { authorText, type DeviceAndMember } from '../../app/results/authorship.js';
import { WnError } from '../../core/errors.js';
import { escapeTerminalMultiline } from '../../core/text/escapeTerminal.js';
import { gitDatePrinter, type DatePrinter } from '../../core/text/gitDate.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { StyledText, type Style } from '../output.js';
import { paddingFor, truncate } from '../../core/text/width.js';

export interface FormattedCommit extends DeviceAndMember {
  readonly commit: string;
  readonly time: string;
  readonly msg: string | null;
  /** Stands in for a missing message. */
  readonly summary?: string;
}

/** Returns escaped text that ends with a newline, or nothing for the empty format. */
export type CommitPrinter = (commit: FormattedCommit, style: Style) => string;

type Value = (commit: FormattedCommit) => string;

const WHOLE_MESSAGE = '%n%w%B';
const NAMED: Readonly<Record<string, string>> = {
  oneline: '%C(yellow)%H%Creset %s',
  reference: '%h (%s, %as)',
  short: '%C(yellow)commit %H%Creset%nAuthor: %an%n%n%w%s%n',
  medium: `%C(yellow)commit %H%Creset%nAuthor: %an%nDate:   %ad%n${WHOLE_MESSAGE}`,
  full: `%C(yellow)commit %H%Creset%nAuthor: %an%nCommit: %cn%n${WHOLE_MESSAGE}`,
  fuller: `%C(yellow)commit %H%Creset%nAuthor:     %an%nAuthorDate: %ad%nCommit:     %cn%nCommitDate: %cd%n${WHOLE_MESSAGE}`,
};
const DATE_FORMS = { r: 'relative', t: 'unix', i: 'iso', I: 'iso-strict', s: 'short', D: 'rfc' };
const TOKEN =
  /%(?:C(?:\([^)]*\)|red|green|blue|reset)|[<>]\(\d{1,3}(?:,\s*trunc)?\)|x[\da-fA-F]{2}|[ac]?.?)|[^%]+/gs;
const PAINTS = ['red', 'green', 'yellow', 'cyan', 'dim', 'bold'] as const;

export interface FormatOptions {
  readonly format?: string | undefined;
  readonly date?: string | undefined;
  readonly 'abbrev-commit'?: boolean;
}

/** Null without a format. Throws `usage` for an unknown name or placeholder. */
export function commitPrinter(options: FormatOptions, nowMs: number): CommitPrinter | null {
  const { format, date = 'default' } = options;
  if (format === undefined) return null;
  const named = Object.hasOwn(NAMED, format) ? NAMED[format] : undefined;
  if (named === undefined && !/^t?format:|%|^$/.test(format)) throw unknownFormat(format);
  const template =
    named?.replace('%H', options['abbrev-commit'] === true ? '%h' : '%H') ??
    format.replace(/^t?format:/, '');
  const values = placeholders(gitDatePrinter(date, nowMs), nowMs);
  const tokens = template.match(TOKEN) ?? [];
  const isKnown = (token: string): boolean =>
    values.has(token) ||
    /^(?:[^%]|%[C<>x].)/s.test(token) ||
    (token === '%w' && named !== undefined);
  const unknown = tokens.find((token) => !isKnown(token));
  if (unknown !== undefined) throw unknownFormat(unknown);
  return (commit, style) => (template === '' ? '' : `${fill(tokens, values, commit, style)}\n`);
}

/** A colour lasts until the next one. A width, or the indentation `%w`, applies to the next value. */
function fill(
  tokens: readonly string[],
  values: ReadonlyMap<string, Value>,
  commit: FormattedCommit,
  style: Style,
): string {
  let text = '';
  let paint: (typeof PAINTS)[number] | undefined;
  let layout = '';
  for (const token of tokens) {
    if (token.startsWith('%C'))
      paint = PAINTS.find((name) => token.replace(/blue|magenta/, 'cyan').includes(name));
    else if (/^%[<>w]/.test(token)) layout = token;
    else if (token.startsWith('%x')) text += String.fromCharCode(parseInt(token.slice(2), 16));
    else {
      const value = values.get(token)?.(commit);
      const piece = value === undefined ? token : laidOut(escapeTerminalMultiline(value), layout);
      if (value !== undefined) layout = '';
      text += paint === undefined ? piece : style[paint](new StyledText(piece)).text;
    }
  }
  return text;
}

function laidOut(value: string, layout: string): string {
  if (layout === '') return value;
  if (layout === '%w') return value.replace(/^(?=.)/gm, '    ');
  const width = parseInt(layout.slice(3), 10);
  const text = layout.includes('trunc') ? truncate(value, width, '..') : value;
  return layout.startsWith('%<') ? text + paddingFor(text, width) : paddingFor(text, width) + text;
}

/** Author and committer are the same. Nobody has a mail address, and no commit has a branch. */
function placeholders(date: DatePrinter, nowMs: number): ReadonlyMap<string, Value> {
  const messageOf: Value = ({ msg, summary }) => (msg || summary || '').trimEnd();
  const asLines = (text: string): string => (text === '' ? '' : `${text}\n`);
  const ofPerson: [string, Value][] = [
    ['n', authorText],
    ['N', authorText],
    ['e', () => ''],
    ['E', () => ''],
    ['d', ({ time }) => date(time)],
    ...Object.entries(DATE_FORMS).map(([letter, form]): [string, Value] => {
      const print = gitDatePrinter(form, nowMs);
      return [letter, ({ time }) => print(time)];
    }),
  ];
  return new Map<string, Value>([
    ['%H', ({ commit }) => commit],
    ['%h', ({ commit }) => commit.slice(0, 10)],
    ['%s', (commit) => messageOf(commit).split(/\r?\n/, 1)[0]!],
    ['%b', (commit) => asLines(messageOf(commit).replace(/^.*(?:\r?\n)*/, ''))],
    ['%B', (commit) => asLines(messageOf(commit))],
    ['%d', () => ''],
    ['%D', () => ''],
    ['%n', () => '\n'],
    ['%%', () => '%'],
    ...ofPerson.flatMap(([letter, value]) =>
      ['%a', '%c'].map((who): [string, Value] => [who + letter, value]),
    ),
  ]);
}

function unknownFormat(text: string): WnError {
  return new WnError('usage', `--format doesn’t know ${text}`, {
    hint: say`it takes ${Object.keys(NAMED).join(', ')}, or a text with %H, %h, %s, %b, %B, %an, %ad, %ar, %ai, %at and %n; for all facts: ${wn('log', { json: true })}`,
  });
}
