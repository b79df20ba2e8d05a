/**
 * Text for people. A command's `render` writes lines into a `TextOutput`, which escapes everything
 * except literals in our code. So no command can forget to escape. The caller decides where the
 * text goes.
 */
import { escapeTerminalMultiline, escapeTerminal } from '../core/text/escapeTerminal.js';
import { shortTime } from '../app/results/authorship.js';
import { localTimeText } from '../core/text/localTime.js';

/** Text that is already escaped and coloured. */
export class StyledText {
  constructor(
    readonly text: string,
    readonly width: number,
  ) {}
}

export type OutputCell = string | number | StyledText;

const STYLES = ['bold', 'dim', 'red', 'green', 'yellow', 'cyan', 'inverse'] as const;
type StyleName = (typeof STYLES)[number];

export type Style = Readonly<Record<StyleName, (text: OutputCell) => StyledText>> & {
  /** False if a program may read the text, which then must not change. */
  readonly isTerminal: boolean;
  /** Shows an ISO time to the minute. */
  readonly time: (isoTime: string) => string;
  /** Shows an ISO time to the second, or as it is. */
  readonly exactTime: (isoTime: string) => string;
};

type Paint = (text: string) => string;

function styled(cell: unknown, paint?: Paint): StyledText {
  if (cell instanceof StyledText) {
    return paint === undefined ? cell : new StyledText(paint(cell.text), cell.width);
  }
  const text = escapeTerminal(String(cell));
  return new StyledText(paint === undefined ? text : paint(text), [...text].length);
}

/** Escapes a line of a file, which keeps its tabs. */
export function lineOfFile(text: string): StyledText {
  return new StyledText(escapeTerminalMultiline(text), text.length);
}

function styleOf(paints: Readonly<Partial<Record<StyleName, Paint>>>): Style {
  const entries = STYLES.map((name) => [name, (text: OutputCell) => styled(text, paints[name])]);
  const forPipes = { isTerminal: false, time: shortTime, exactTime: (iso: string) => iso };
  return { ...Object.fromEntries(entries), ...forPipes } as Style;
}

export const PLAIN_STYLE = styleOf({});

/** Loads chalk only here, because only terminals need it. */
export async function colourStyle(): Promise<Style> {
  const { Chalk } = await import('chalk');
  return styleOf(new Chalk({ level: 1 }));
}

/** A terminal shows local times. Other output has UTC, because programs may read it. */
export function styleFor({ style, stdout }: { style: Style; stdout: { isTty: boolean } }): Style {
  const local = (unit: 'minute' | 'second') => (iso: string) =>
    /^[0-8]\d{3}-/.test(iso) ? localTimeText(Date.parse(iso), unit) : shortTime(iso);
  return stdout.isTty
    ? { ...style, isTerminal: true, time: local('minute'), exactTime: local('second') }
    : style;
}

export class TextOutput {
  readonly #chunks: (string | Uint8Array)[] = [];

  constructor(readonly style: Style = PLAIN_STYLE) {}

  /**
   * Adds a line. As a tag (out.line`${style.green(name)}: ${count}`), it escapes interpolated
   * values and keeps their styles. With a plain string, it escapes all of it.
   */
  line(text: TemplateStringsArray | OutputCell = '', ...values: readonly unknown[]): void {
    this.#chunks.push(Array.isArray(text) ? join(text, values) : styled(text).text, '\n');
  }

  /** Adds rows with aligned columns, separated by two spaces. The last column isn't padded. */
  table(rows: readonly (readonly OutputCell[])[]): void {
    const cells = rows.map((row) => row.map((cell) => styled(cell)));
    const widths: number[] = [];
    for (const row of cells) {
      row.forEach((cell, column) => {
        widths[column] = Math.max(widths[column] ?? 0, cell.width);
      });
    }
    for (const row of cells) {
      const padded = row.map((cell, column) =>
        column === row.length - 1
          ? cell.text
          : cell.text + ' '.repeat((widths[column] ?? 0) - cell.width),
      );
      this.#chunks.push(padded.join('  ').trimEnd(), '\n');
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

function join(strings: readonly string[], values: readonly unknown[]): string {
  let text = strings[0] ?? '';
  values.forEach((value, index) => {
    text += styled(value).text + (strings[index + 1] ?? '');
  });
  return text;
}
