/**
 * The output of an attempt, masked and limited in size. It keeps the beginning and the end. A line between
 * them says how many characters are missing.
 */
import { JOB_OUTPUT_HEAD_MAX, JOB_OUTPUT_TAIL_MAX } from './limits.js';
import { maskSecrets, SECRET_CHARS_MAX, secretsInText } from '../../core/text/secretPatterns.js';

export class BoundedOutput {
  private readonly masker = new OutputMasker();
  private readonly settled = new BoundedText();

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

/** Decodes and masks a program's output, whose chunks may end within a token or a key. */
export class OutputMasker {
  private readonly decoder = new TextDecoder();
  private recent = '';

  /** Returns the text that no further output can change. */
  add(bytes: Uint8Array): string {
    const text = (this.recent += this.decoder.decode(bytes, { stream: true }));
    if (text.length < 4 * SECRET_CHARS_MAX) return '';
    const wanted = text.length - SECRET_CHARS_MAX;
    const across = secretsInText(text).find(({ start, end }) => start < wanted && end > wanted);
    // A secret that fills all of the text goes out whole, or it would fill the memory.
    const cut = across === undefined ? safeCutPosition(text, wanted) : across.start || across.end;
    this.recent = text.slice(cut);
    return maskSecrets(text.slice(0, cut));
  }

  /** The rest as far as it is safe to show now. A long last word may still become a token. */
  preview(): string {
    const { recent } = this;
    const [word] = UNFINISHED_WORD.exec(recent.slice(-2_000))!;
    return maskSecrets(/[a-z].{7}/i.test(word) ? recent.slice(0, -word.length) : recent);
  }

  /** Returns the rest. */
  end(): string {
    const rest = this.recent + this.decoder.decode();
    this.recent = '';
    return maskSecrets(rest);
  }
}

/** Moves a position that would split a surrogate pair. */
export function safeCutPosition(text: string, at: number): number {
  const code = text.charCodeAt(at);
  return code >= 0xdc00 && code <= 0xdfff ? at - 1 : at;
}
