/** Gathers chunks into packs. One pack goes to disk while the caller cuts and hashes the next. */
import { CHUNK_BYTES_MAX } from '../../core/limits.js';
import type { Chunk } from '../history/transfer.js';
import { copyShared } from './sharedWindows.js';

/** Chunks from a peer are stored in smaller packs. */
const PACK_BYTES_TARGET = 4 * 1024 * 1024;

interface Pack {
  readonly chunks: Map<string, Chunk>;
  /** Holds the bytes of the chunks. A later pack uses it again, so a large file leaves no garbage. */
  readonly buffer: Buffer;
  bytes: number;
}

export class PackWriter<Result> {
  private filling: Pack | null = null;
  private writing: { readonly pack: Pack; readonly result: Promise<Result> } | null = null;

  /** `note` gets the result of each write, during `add` or `run`. `bytesMax` bounds all that is added. */
  constructor(
    private readonly write: (chunks: readonly Chunk[]) => Promise<Result>,
    private readonly note: (result: Result) => void,
    private readonly bytesMax = Infinity,
  ) {}

  /** A write makes progress only while the caller lets the event loop turn. */
  get isWriting(): boolean {
    return this.writing !== null;
  }

  /** True for a chunk that was added, and hasn't reached `note` yet. */
  has(hash: string): boolean {
    return this.filling?.chunks.has(hash) === true || this.writing?.pack.chunks.has(hash) === true;
  }

  /** Copies the bytes. May throw the error of an earlier write. */
  async add({ hash, bytes, isForm }: Chunk): Promise<void> {
    const pack = (this.filling ??= this.newPack());
    const copy = pack.buffer.subarray(pack.bytes, (pack.bytes += bytes.byteLength));
    copyShared(bytes, copy);
    pack.chunks.set(hash, { hash, bytes: copy, isForm });
    if (pack.bytes < PACK_BYTES_TARGET) return;
    const former = this.writing;
    // Begins before the former write has ended, which by now mostly waits for its disk sync.
    this.writing = { pack, result: this.write([...pack.chunks.values()]) };
    // Node.js would end the process for a rejection that nobody awaits yet.
    this.writing.result.catch(() => undefined);
    this.filling = null;
    if (former !== null) this.note(await former.result);
    this.filling = this.newPack(former?.pack.buffer);
  }

  /**
   * Runs `work`, which adds chunks and may return some more. Then writes the rest. No write outlasts
   * this call, even if `work` fails, because none may outlast the writer lock.
   */
  async run(work: () => Promise<readonly Chunk[] | void>): Promise<void> {
    const last = (await work().finally(() => this.endWrite())) ?? [];
    const rest = [...(this.filling?.chunks.values() ?? []), ...last];
    if (rest.length > 0) this.note(await this.write(rest));
  }

  private async endWrite(): Promise<void> {
    if (this.writing !== null) this.note(await this.writing.result);
    this.writing = null;
  }

  private newPack(buffer?: Buffer): Pack {
    buffer ??= Buffer.allocUnsafe(Math.min(this.bytesMax, PACK_BYTES_TARGET + CHUNK_BYTES_MAX));
    return { chunks: new Map(), buffer, bytes: 0 };
  }
}
