/**
 * One file of the index: a header and an `AppendOnlyTree`. A write appends to the tree, and then
 * names the new root in the header. So a killed writer changes nothing.
 *
 * Once a check has failed, all further calls throw. Code that ignores the first error therefore
 * can't go on as if a key were absent.
 */
import * as fs from 'node:fs';
import { crc32 } from 'node:zlib';
import { damagedIndexError } from '../../core/hints/damagedIndex.js';
import { FILE_MODE } from '../disk/durable.js';
import { errnoOf, ignoringSystemErrors, toFileError } from '../disk/faults.js';
import {
  AppendOnlyTree,
  type KeyTest,
  type SortedChanges,
  type TreeOutput,
} from './appendOnlyTree.js';
import {
  eraseTreeHeader,
  readTreeHeader,
  TREE_HEADER_BYTES,
  writeTreeHeader,
  type TreeHeader,
} from './treeHeader.js';
import type { Pointer } from './treeNode.js';

const PIECE_BYTES = 128 * 1024;
/** For all files of the process. No call keeps bytes in it. */
let sharedPiece: Buffer | undefined;

const EMPTY = { root: null, end: TREE_HEADER_BYTES, checksum: 0, liveBytes: 0 };

export class TreeFile {
  /** No new file can get the inode while this one is open. */
  readonly inode: bigint;
  readonly tree = new AppendOnlyTree((pointer, spare) => this.#read(pointer, spare));
  isDamaged = false;
  readonly #fd: number;
  #newest: TreeHeader | null = null;

  constructor(path: string, readOnly: boolean) {
    this.#fd = fs.openSync(path, readOnly ? 'r' : 'r+');
    this.inode = fs.fstatSync(this.#fd, { bigint: true }).ino;
  }

  /** Throws `damage`, also for a header that is older than one that was read before. */
  readHeader(): TreeHeader {
    const before = this.#newest;
    const header = this.isDamaged ? null : this.#reading(() => readTreeHeader(this.#fd));
    if (header === null) {
      // Leaves the file as it is, because an earlier release may be using it as its index.
      this.isDamaged = true;
      throw damagedIndexError();
    }
    if (before !== null && (header.id !== before.id || header.writes < before.writes))
      throw this.noteDamage();
    return (this.#newest = header);
  }

  /** Reads the whole file, without keeping it. Throws `damage`. */
  verify({ end, checksum }: TreeHeader): void {
    const piece = (sharedPiece ??= Buffer.allocUnsafeSlow(PIECE_BYTES));
    let found = 0;
    for (let at = TREE_HEADER_BYTES; at < end; at += PIECE_BYTES)
      found = crc32(this.#fill(piece.subarray(0, end - at), at), found);
    if (found !== checksum) throw this.noteDamage();
  }

  get size(): number {
    return fs.fstatSync(this.#fd).size;
  }

  /** Applies all changes or none. Needs the index's lock. */
  write(before: TreeHeader, changes: SortedChanges): TreeHeader {
    const output = new Appender(this.#fd, before);
    try {
      const header = output.finish(this.tree.update(before.root, changes, output));
      return (this.#newest = header);
    } finally {
      this.tree.dropBuffers();
    }
  }

  /** Writes a new file with the same pairs and id, but without outdated nodes and values. */
  copyTo(path: string, header: TreeHeader, compresses?: KeyTest): TreeHeader {
    try {
      return writeTreeFile(path, header, (output) =>
        this.tree.copy(header.root, output, compresses),
      );
    } finally {
      this.tree.dropBuffers();
    }
  }

  /** Returns the error to throw. The next process that opens the file will rebuild it. */
  noteDamage(cause?: unknown): Error {
    if (!this.isDamaged) ignoringSystemErrors(() => eraseTreeHeader(this.#fd));
    this.isDamaged = true;
    return damagedIndexError(cause);
  }

  close(): void {
    fs.closeSync(this.#fd);
  }

  #read({ offset, length, checksum }: Pointer, spare?: Buffer): Buffer {
    const fits = spare !== undefined && length <= spare.length;
    const bytes = this.#fill(fits ? spare.subarray(0, length) : Buffer.allocUnsafe(length), offset);
    if (crc32(bytes) !== checksum) throw this.noteDamage();
    return bytes;
  }

  #fill(bytes: Buffer, offset: number): Buffer {
    const count = this.#reading(() => fs.readSync(this.#fd, bytes, 0, bytes.length, offset));
    if (count < bytes.length) throw this.noteDamage();
    return bytes;
  }

  /** A new file avoids a bad sector. */
  #reading<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw errnoOf(error) === 'EIO' ? this.noteDamage(error) : toFileError(error, 'index');
    }
  }
}

/** Creates or overwrites the file at `path`. `fill` returns the root; without it, there is none. */
export function writeTreeFile(
  path: string,
  { id, writes }: Pick<TreeHeader, 'id' | 'writes'>,
  fill?: (output: TreeOutput) => Pointer | null,
): TreeHeader {
  const fd = fs.openSync(path, 'w', FILE_MODE);
  try {
    const output = new Appender(fd, { id, writes, ...EMPTY });
    return output.finish(fill?.(output) ?? null);
  } catch (error) {
    fs.rmSync(path, { force: true });
    throw error;
  } finally {
    fs.closeSync(fd);
  }
}

/** Writes in pieces, so that a large change needs no more memory than a small one. */
class Appender implements TreeOutput {
  readonly #piece = (sharedPiece ??= Buffer.allocUnsafeSlow(PIECE_BYTES));
  #waiting = 0;
  #end: number;
  #checksum: number;
  #liveBytes: number;

  constructor(
    private readonly fd: number,
    private readonly before: TreeHeader,
  ) {
    this.#end = before.end;
    this.#checksum = before.checksum;
    this.#liveBytes = before.liveBytes;
  }

  append(bytes: Uint8Array, isCompressed = false): Pointer {
    const { length } = bytes;
    const offset = this.#end + this.#waiting;
    if (this.#waiting + length > PIECE_BYTES) this.#flush();
    if (length > PIECE_BYTES) this.#write(bytes);
    else {
      this.#piece.set(bytes, this.#waiting);
      this.#waiting += length;
    }
    this.#liveBytes += length;
    return { offset, length, checksum: crc32(bytes), isCompressed };
  }

  release({ length }: Pointer): void {
    this.#liveBytes -= length;
  }

  /** Makes the tree below `root` the current one. */
  finish(root: Pointer | null): TreeHeader {
    this.#flush();
    const { id, writes } = this.before;
    const [end, checksum, liveBytes] = [this.#end, this.#checksum, this.#liveBytes];
    const header = { id, writes: writes + 1, root, end, checksum, liveBytes };
    writeTreeHeader(this.fd, header);
    return header;
  }

  #flush(): void {
    if (this.#waiting > 0) this.#write(this.#piece.subarray(0, this.#waiting));
    this.#waiting = 0;
  }

  #write(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;)
      done += fs.writeSync(this.fd, bytes, done, bytes.length - done, this.#end + done);
    this.#end += bytes.length;
    this.#checksum = crc32(bytes, this.#checksum);
  }
}
