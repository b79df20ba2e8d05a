/**
 * A copy of what a module's printer has buffered, in memory that its thread shares with the engine.
 * A time-out or a cancellation ends the thread at any moment, so the thread can't flush the text itself.
 */

const LENGTH_BYTES = 4;

export class UnflushedText {
  private readonly bytes: Buffer;
  private readonly length: Int32Array;

  constructor(readonly memory: SharedArrayBuffer) {
    this.length = new Int32Array(memory, 0, 1);
    this.bytes = Buffer.from(memory, LENGTH_BYTES);
  }

  static withRoomFor(chars: number): UnflushedText {
    return new UnflushedText(new SharedArrayBuffer(LENGTH_BYTES + 2 * chars));
  }

  append(text: string): void {
    const at = Atomics.load(this.length, 0);
    Atomics.store(this.length, 0, at + this.bytes.write(text, at, 'utf16le'));
  }

  clear(): void {
    Atomics.store(this.length, 0, 0);
  }

  text(): string {
    return this.bytes.toString('utf16le', 0, Atomics.load(this.length, 0));
  }
}
