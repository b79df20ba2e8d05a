/**
 * The output of an attempt, limited in size. It keeps the beginning and the end. A line between
 * them says how many characters are missing.
 */
import { JOB_OUTPUT_HEAD_MAX, JOB_OUTPUT_TAIL_MAX } from './limits.js';

export class BoundedOutput {
  private readonly decoder = new TextDecoder();
  private head = '';
  private tail = '';
  private dropped = 0;

  add(bytes: Uint8Array): void {
    this.append(this.decoder.decode(bytes, { stream: true }));
  }

  /** Flushes an incomplete last character. */
  end(): void {
    this.append(this.decoder.decode());
  }

  /** True once the beginning is full. From then on only the end changes. */
  get isFull(): boolean {
    return this.tail !== '';
  }

  text(): string {
    if (this.tail.length > JOB_OUTPUT_TAIL_MAX) this.trim();
    if (this.dropped === 0) return this.head + this.tail;
    return `${this.head}\n[… ${this.dropped} characters are left out here …]\n${this.tail}`;
  }

  private append(decoded: string): void {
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

/** Moves a position that would split a surrogate pair. */
export function safeCutPosition(text: string, at: number): number {
  const code = text.charCodeAt(at);
  return code >= 0xdc00 && code <= 0xdfff ? at - 1 : at;
}
