/**
 * A module's standard output or standard error. It is buffered and printed in large pieces, because
 * each print is a recorded step.
 */
import { Fd, wasi } from '@bjorn3/browser_wasi_shim';
import { MODULE_OUTPUT_CHARS_KEPT, MODULE_PRINT_CHARS_MIN } from '../limits.js';
import { AlignedFilestat, fdstatOf } from './fileSystem.js';
import type { UnflushedText } from './unflushedText.js';

/** Small enough for one step, even if JSON needs six characters for each. */
const PRINT_CHARS_MAX = 80 * 1024;
/** As JSON, the end of the output must fit into the job's result. */
const LAST_JSON_CHARS_MAX = 15 * 1024;

export class Printer extends Fd {
  private readonly decoder = new TextDecoder();
  private buffered = '';
  private tail = '';

  constructor(
    private readonly print: (text: string) => void,
    private readonly unflushed: UnflushedText,
  ) {
    super();
  }

  /** The end of everything that was flushed. */
  get last(): string {
    let last = this.tail;
    while (JSON.stringify(last).length > LAST_JSON_CHARS_MAX) last = last.slice(1024);
    return /^[\udc00-\udfff]/.test(last) ? last.slice(1) : last;
  }

  override fd_write(bytes: Uint8Array): { ret: number; nwritten: number } {
    const bytesMax = PRINT_CHARS_MAX - MODULE_PRINT_CHARS_MIN;
    for (let at = 0; at < bytes.byteLength;) {
      // Ends a piece with a line if it can, because the step `log` adds a newline.
      const piece = bytes.subarray(at, at + bytesMax);
      const isLast = at + bytesMax >= bytes.byteLength;
      const length = (isLast ? 0 : piece.lastIndexOf(0x0a) + 1) || piece.byteLength;
      const text = this.decoder.decode(piece.subarray(0, length), { stream: true });
      this.buffered += text;
      if (this.buffered.length >= MODULE_PRINT_CHARS_MIN) this.flush();
      else this.unflushed.append(text);
      at += length;
    }
    return { ret: wasi.ERRNO_SUCCESS, nwritten: bytes.byteLength };
  }

  override fd_fdstat_get(): { ret: number; fdstat: wasi.Fdstat } {
    return fdstatOf(wasi.FILETYPE_CHARACTER_DEVICE, 0, BigInt(wasi.RIGHTS_FD_WRITE), 0n);
  }

  override fd_filestat_get(): { ret: number; filestat: wasi.Filestat } {
    return {
      ret: wasi.ERRNO_SUCCESS,
      filestat: new AlignedFilestat(0n, wasi.FILETYPE_CHARACTER_DEVICE, 0n),
    };
  }

  flush(): void {
    if (this.buffered !== '') this.print(this.buffered.replace(/\n$/, ''));
    this.unflushed.clear();
    this.tail = (this.tail + this.buffered).slice(-MODULE_OUTPUT_CHARS_KEPT);
    this.buffered = '';
  }
}
