/** A new file that is read only when somebody asks for its hash. */
import { orNull } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { fileBytesOf, hashOfFile } from '../text/fileBytes.js';

/** The files of one scan keep this many bytes, so that the commit of a rename reads them only once. */
const KEPT_BYTES_MAX = 32 * 2 ** 20;

interface BytesBudget {
  left: number;
}

export function newBytesBudget(): BytesBudget {
  return { left: KEPT_BYTES_MAX };
}

export class LazilyHashedFile {
  readonly type = 'file';
  bytes: Uint8Array | undefined;
  private known: string | undefined;

  constructor(
    private readonly dir: WorkDir,
    readonly path: string,
    readonly stat: FileStat,
    private readonly budget: BytesBudget,
  ) {}

  get isLeftToCommit(): boolean {
    return this.stat.size <= TEXT_BYTES_MAX;
  }

  /** Empty if the file can't be read. */
  get hash(): string {
    return (this.known ??= orNull(() => this.readHash()) ?? '');
  }

  assumeHash(hash: string): void {
    this.known ??= hash;
  }

  private readHash(): string | null {
    const { dir, path, stat, budget } = this;
    const bytes =
      this.isLeftToCommit && stat.size <= budget.left ? dir.read(path, stat.size + 1) : null;
    if (bytes?.byteLength !== stat.size) return hashOfFile(dir, path);
    budget.left -= stat.size;
    this.bytes = bytes;
    return fileBytesOf(bytes).hash;
  }
}
