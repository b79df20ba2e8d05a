/**
 * The output of an attempt, masked and limited in size. It keeps the beginning and the end. A line between
 * them says how many characters are missing.
 */
import { JOB_OUTPUT_HEAD_MAX, JOB_OUTPUT_TAIL_MAX } from './limits.js';
import { MASK, SECRET_CHARS_MAX, secretsInText } from '../../core/text/secretPatterns.js';

export class BoundedOutput {
  private readonly masker: OutputMasker;
  private readonly settled = new BoundedText();

  constructor(secretValues: readonly string[] = []) {
    this.masker = new OutputMasker(secretValues);
  }

  add(bytes: Uint8Array): void {
    this.settled.append(this.masker.add(bytes));
  }

  /** Flushes an incomplete last word. */
  end(): void {
    this.settled.append(this.masker.end());
  }

  /** True once the beginning is full. From then on only the end changes. */
  get isFull(): boolean {
    return this.shown().isFull;
  }

  text(): string {
    return this.shown().text();
  }

  private shown(): BoundedText {
    const shown = Object.assign(new BoundedText(), this.settled);
    shown.append(this.masker.preview());
    return shown;
  }
}

class BoundedText {
  private head = '';
  private tail = '';
  private dropped = 0;

  get isFull(): boolean {
    return this.tail !== '';
  }

  text(): string {
    if (this.tail.length > JOB_OUTPUT_TAIL_MAX) this.trim();
    if (this.dropped === 0) return this.head + this.tail;
    return `${this.head}\n[… ${this.dropped} characters are left out here …]\n${this.tail}`;
  }

  append(decoded: string): void {
    // A NUL would make the file binary.
    const text = decoded.replaceAll('\0', '\ufffd');
    const room = this.isFull ? 0 : JOB_OUTPUT_HEAD_MAX - this.head.length;
    const cut = safeCutPosition(text, Math.min(room, text.length));
    this.head += text.slice(0, cut);
    this.tail += text.slice(cut);
    // Trimming copies the whole text, so it happens rarely.
    if (this.tail.length > 2 * JOB_OUTPUT_TAIL_MAX) this.trim();
  }

  private trim(): void {
    const from = safeCutPosition(this.tail, this.tail.length - JOB_OUTPUT_TAIL_MAX);
    this.dropped += from;
    this.tail = this.tail.slice(from);
  }
}

/** Characters of which a token may consist, if more of them follow. */
const UNFINISHED_WORD = /[\w+/=.~-]{0,2000}$/;

/** A shorter value would be found in ordinary output. */
export const SECRET_VALUE_CHARS_MIN = 8;

interface Span {
  readonly start: number;
  readonly end: number;
}

/** Decodes and masks a program's output, whose chunks may end within a token, a key or a value. */
export class OutputMasker {
  /** How many characters `add` and `end` have returned since the last mask. */
  unchangedChars = 0;
  private readonly decoder = new TextDecoder();
  private readonly spellings: readonly string[];
  private readonly heldChars: number;
  private recent = '';

  /** Masks `secretValues` besides the tokens that it knows by their form. */
  constructor(secretValues: readonly string[]) {
    this.spellings = spellingsOf(secretValues);
    this.heldChars = Math.max(SECRET_CHARS_MAX, ...this.spellings.map(({ length }) => length));
  }

  /** Returns the text that no further output can change. */
  add(bytes: Uint8Array): string {
    const text = (this.recent += this.decoder.decode(bytes, { stream: true }));
    if (text.length < 4 * this.heldChars) return '';
    const wanted = text.length - this.heldChars;
    const spans = this.recentSecrets();
    const across = spans.find(({ start, end }) => start < wanted && end > wanted);
    // A secret that fills all of the text goes out whole, or it would fill the memory.
    const cut = across === undefined ? safeCutPosition(text, wanted) : across.start || across.end;
    return this.take(cut, spans);
  }

  /** The rest as far as it is safe to show now. Its end may still become a token or a secret value. */
  preview(): string {
    const { recent } = this;
    const [word] = UNFINISHED_WORD.exec(recent.slice(-2_000))!;
    const held = Math.max(
      /[a-z].{7}/i.test(word) ? word.length : 0,
      ...this.spellings.map((spelling) => begunChars(recent, spelling)),
    );
    return maskSpans(recent.slice(0, recent.length - held), this.recentSecrets());
  }

  /** Returns the rest. */
  end(): string {
    this.recent += this.decoder.decode();
    return this.take(this.recent.length, this.recentSecrets());
  }

  private recentSecrets(): readonly Span[] {
    return joinSpans([...secretsInText(this.recent), ...spansOf(this.recent, this.spellings)]);
  }

  private take(chars: number, spans: readonly Span[]): string {
    const last = spans.findLast(({ start }) => start < chars);
    this.unchangedChars = last === undefined ? this.unchangedChars + chars : chars - last.end;
    const text = this.recent.slice(0, chars);
    this.recent = this.recent.slice(chars);
    return maskSpans(text, spans);
  }
}

/** Masks these values in a whole text, but no other tokens. */
export function maskValues(text: string, values: readonly string[]): string {
  return maskSpans(text, joinSpans(spansOf(text, spellingsOf(values))));
}

/**
 * Each value as programs print it: as it is, in a string of JSON or of a shell, or line by line. Each of these may be
 * in UTF-16, as from PowerShell, which is decoded as UTF-8 like all output.
 */
function spellingsOf(values: readonly string[]): readonly string[] {
  const texts = values.flatMap((value) => {
    const lines = value.split('\n').map((line) => line.trim());
    const long = lines.filter(({ length }) => length >= SECRET_VALUE_CHARS_MIN);
    return [value, JSON.stringify(value).slice(1, -1), value.replaceAll("'", "'\\''"), ...long];
  });
  const bytes = texts.flatMap((text) => [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ]);
  return [...new Set(bytes.map(String))].filter((spelling) => spelling !== '');
}

function spansOf(text: string, spellings: readonly string[]): readonly Span[] {
  const spans: Span[] = [];
  for (const spelling of spellings) {
    for (let at = text.indexOf(spelling); at >= 0; at = text.indexOf(spelling, at + 1))
      spans.push({ start: at, end: at + spelling.length });
  }
  return spans;
}

/** Sorts the spans, and joins those that overlap. */
function joinSpans(spans: readonly Span[]): readonly Span[] {
  const joined: { start: number; end: number }[] = [];
  for (const { start, end } of spans.toSorted((a, b) => a.start - b.start)) {
    const last = joined.at(-1);
    if (last !== undefined && start < last.end) last.end = Math.max(last.end, end);
    else joined.push({ start, end });
  }
  return joined;
}

/** The spans may be those of a longer text that begins with `text`. */
function maskSpans(text: string, spans: readonly Span[]): string {
  let [masked, from] = ['', 0];
  for (const { start, end } of spans.filter((span) => span.start < text.length)) {
    masked += text.slice(from, start) + MASK;
    from = end;
  }
  return masked + text.slice(from);
}

/** The length of the longest end of `text` with which `spelling` begins. */
function begunChars(text: string, spelling: string): number {
  let chars = Math.min(text.length, spelling.length - 1);
  while (!spelling.startsWith(text.slice(text.length - chars))) chars--;
  return chars;
}

/** Moves a position that would split a surrogate pair. */
export function safeCutPosition(text: string, at: number): number {
  const code = text.charCodeAt(at);
  return code >= 0xdc00 && code <= 0xdfff ? at - 1 : at;
}
