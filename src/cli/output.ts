/**
 * Text for people. A command's `render` writes lines into a `TextOutput`, which escapes everything
 * except literals in our code. So no command can forget to escape. The caller decides where the
 * text goes.
 */
import { escapeTerminalMultiline, escapeTerminal } from '../core/text/escapeTerminal.js';
import { Phrase, printText, type Invocation, type UserText } from '../core/phrase.js';
import { shortTime } from '../app/results/authorship.js';
import { localTimeText, relativeTimeText } from '../core/text/localTime.js';
import { wrapMessage } from '../core/hints/wrapMessage.js';
import type { CommandContext } from './context.js';
import { namesInProse } from '../app/results/inWords.js';
import { paddingFor, visibleWidth } from '../core/text/width.js';

/** Text that is already escaped and coloured. */
export class StyledText {
  constructor(readonly text: string) {}
}

export type OutputCell = string | number | StyledText;

const STYLES = ['bold', 'dim', 'red', 'green', 'yellow', 'cyan', 'inverse'] as const;
type StyleName = (typeof STYLES)[number];

export type Style = Readonly<Record<StyleName, (text: OutputCell) => StyledText>> & {
  /** False if a program may read the text, which then must not change. */
  readonly isTerminal: boolean;
  /** True at a terminal without `--verbose`: names stand for keys, and details are left out. */
  readonly isPlain: boolean;
  /** The window's width. Infinity for a pipe. */
  readonly columns: number;
  /** Shows a path of the workspace. At a terminal, it starts at the current folder. */
  readonly path: (path: string) => string;
  /** Shows an absolute path. On a plain screen, `~` stands for the home folder. */
  readonly folder: (absolutePath: string) => string;
  /** Shows an ISO time as `2 min ago` or `in 3 days` on a plain screen, and else as `time` does. */
  readonly when: (isoTime: string) => string;
  /** Shows an ISO time to the minute. */
  readonly time: (isoTime: string) => string;
  /** Shows an ISO time to the second, or as it is. */
  readonly exactTime: (isoTime: string) => string;
};

const PATHS_NAMED_MAX = 3;

type Paint = (text: string) => string;

function styled(cell: unknown, paint?: Paint): StyledText {
  const text = cell instanceof StyledText ? cell.text : escapeTerminal(String(cell));
  return new StyledText(paint === undefined ? text : paint(text));
}

/** Escapes a line of a file, which keeps its tabs. */
export function lineOfFile(text: string): StyledText {
  return new StyledText(escapeTerminalMultiline(text));
}

function styleOf(paints: Readonly<Partial<Record<StyleName, Paint>>>): Style {
  const entries = STYLES.map((name) => [name, (text: OutputCell) => styled(text, paints[name])]);
  const asItIs = (text: string): string => text;
  const forPipes = {
    isTerminal: false,
    isPlain: false,
    columns: Infinity,
    path: asItIs,
    folder: asItIs,
    when: shortTime,
    time: shortTime,
    exactTime: asItIs,
  };
  return { ...Object.fromEntries(entries), ...forPipes } as Style;
}

export const PLAIN_STYLE = styleOf({});

/** Loads chalk only here, because only terminals need it. */
export async function colourStyle(): Promise<Style> {
  const { Chalk } = await import('chalk');
  return styleOf(new Chalk({ level: 1 }));
}

/** A terminal shows local times. Other output has UTC, because programs may read it. */
export function styleFor(context: CommandContext): Style {
  const { style, stdout, clock, env } = context;
  if (!stdout.isTty) return style;
  const { session } = context.shared;
  const isPlain = context.verbose !== true;
  const showing = (text: (ms: number) => string) => (iso: string) =>
    /^[0-8]\d{3}-/.test(iso) ? text(Date.parse(iso)) : shortTime(iso);
  const time = showing((ms) => localTimeText(ms));
  const home = env['HOME'] ?? '';
  const isInHome = (path: string): boolean => home !== '' && `${path}/`.startsWith(`${home}/`);
  return {
    ...style,
    isTerminal: true,
    isPlain,
    columns: stdout.columns > 0 ? stdout.columns : Infinity,
    path: (path) => session?.pathFromCurrentFolder?.(path) ?? path,
    folder: (path) => (isPlain && isInHome(path) ? `~${path.slice(home.length)}` : path),
    when: isPlain ? showing((ms) => relativeTimeText(ms, clock.wallMs())) : time,
    time,
    exactTime: showing((ms) => localTimeText(ms, 'second')),
  };
}

export class TextOutput {
  readonly #chunks: (string | Uint8Array)[] = [];
  /** The printed commands, which no line break may split. */
  readonly #commands = new Set<string>();

  constructor(
    readonly style: Style = PLAIN_STYLE,
    /** True with `--quiet`. The command has then failed, and the text says only why. */
    readonly isQuiet = false,
    /** For the commands in hints. Unlike `style.path`, it also applies in a pipe. */
    readonly invocation: Invocation = {},
  ) {}

  /** The text with its commands as this user must type them. The other methods do that by themselves. */
  printed(text: UserText): string {
    return printText(text, { ...this.invocation, onCommand: (line) => this.#commands.add(line) });
  }

  /** `a.md, b.md and c.md`, or the first three of more. */
  pathsInProse(paths: readonly string[]): string {
    return namesInProse(paths.map(this.style.path), PATHS_NAMED_MAX);
  }

  #wrapped(line: string, hanging?: number): string {
    return wrapMessage(line, this.style.columns, this.#commands, hanging);
  }

  #textOf(text: TemplateStringsArray | OutputCell | Phrase, values: readonly unknown[]): string {
    const escaped = (cell: unknown): string =>
      styled(cell instanceof Phrase ? this.printed(cell) : cell).text;
    if (!Array.isArray(text)) return escaped(text);
    const words = text as readonly string[];
    return values.reduce<string>(
      (line, value, at) => line + escaped(value) + (words[at + 1] ?? ''),
      words[0] ?? '',
    );
  }

  /**
   * Adds a line. As a tag (out.line`${style.green(name)}: ${count}`), it escapes interpolated
   * values and keeps their styles. With a plain string, it escapes all of it.
   */
  line(text: TemplateStringsArray | OutputCell | Phrase = '', ...values: readonly unknown[]): void {
    this.#chunks.push(this.#textOf(text, values), '\n');
  }

  /** As `line`, for sentences. At a terminal, it breaks them at words, but never within a command. */
  prose(text: TemplateStringsArray | OutputCell | Phrase, ...values: readonly unknown[]): void {
    this.#chunks.push(this.#wrapped(this.#textOf(text, values)), '\n');
  }

  /** Adds a dim line below a list, such as how to see more. */
  footnote(text: UserText): void {
    this.line(this.style.dim(this.printed(text)));
  }

  /** Adds what to type next: `To come back:  wn join TICKET`. A long command gets its own line. */
  nextStep(purpose: string, next: UserText): void {
    const command = this.printed(next);
    const { bold, columns } = this.style;
    if (visibleWidth(`${purpose}:  ${command}`) <= columns)
      return this.line`${purpose}:  ${bold(command)}`;
    this.prose`${purpose}:`;
    this.line`${/^ */.exec(purpose)![0]}  ${bold(command)}`;
  }

  /** Adds rows with aligned columns, separated by two spaces. The last column isn't padded. */
  table(rows: readonly (readonly OutputCell[])[]): void {
    for (const line of tableLines(rows)) this.#chunks.push(line, '\n');
  }

  /**
   * As `table`, for a window that may be too narrow. Drops up to `optionalColumns` from the right
   * until the rows fit, and then breaks the text of the last column.
   */
  fittedTable(rows: readonly (readonly OutputCell[])[], optionalColumns = 0): void {
    const { columns } = this.style;
    if (columns === Infinity) return this.table(rows);
    const lines = tableLines(rows);
    if (optionalColumns > 0 && lines.some((line) => visibleWidth(line) > columns)) {
      return this.fittedTable(
        rows.map((row) => row.slice(0, -1)),
        optionalColumns - 1,
      );
    }
    for (const [at, line] of lines.entries()) {
      const start = visibleWidth(line) - visibleWidth(styled(rows[at]!.at(-1)).text);
      this.#chunks.push(this.#wrapped(line, start < columns / 2 ? start : 2), '\n');
    }
  }

  /**
   * Adds text of several lines from outside, such as a file or a diff. Keeps its newlines and tabs.
   */
  block(text: string): void {
    this.#chunks.push(
      escapeTerminalMultiline(text),
      text === '' || text.endsWith('\n') ? '' : '\n',
    );
  }

  /** Adds content without escaping: generated scripts, and bytes that the user asked for. */
  raw(content: string | Uint8Array): void {
    this.#chunks.push(content);
  }

  /** Returns the content so far, and starts again with none. */
  take(): string | Uint8Array {
    const content = this.content();
    this.#chunks.length = 0;
    return content;
  }

  content(): string | Uint8Array {
    if (this.#chunks.every((chunk) => typeof chunk === 'string')) return this.#chunks.join('');
    return Buffer.concat(
      this.#chunks.map((chunk) => (typeof chunk === 'string' ? Buffer.from(chunk) : chunk)),
    );
  }
}

/** The lines of `TextOutput.table`. */
export function tableLines(rows: readonly (readonly OutputCell[])[]): readonly string[] {
  const cells = rows.map((row) => row.map((cell) => styled(cell)));
  const widths = columnWidths(cells);
  return cells.map((row) => {
    const padded = row.map(({ text }, column) =>
      column === row.length - 1 ? text : text + paddingFor(text, widths[column]!),
    );
    return padded.join('  ').trimEnd();
  });
}

export function columnWidths(rows: readonly (readonly StyledText[])[]): readonly number[] {
  const widths: number[] = [];
  for (const row of rows)
    for (const [at, { text }] of row.entries())
      widths[at] = Math.max(widths[at] ?? 0, visibleWidth(text));
  return widths;
}
