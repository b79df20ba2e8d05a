/** Cuts a build's files into chunks for an anchor. Keeps only their hashes, and reads them again to send them. */
import { crc32 } from 'node:zlib';
import { pushTo } from '../../core/collections.js';
import { CHUNK_BYTES_MAX } from '../../core/limits.js';
import { chunkBoundaries } from '../../core/model/chunker.js';
import type { Value } from '../../crdt/value.js';
import { nodeDeflate } from '../../node/deflate.js';
import { chunkOf, encodeBlobRef, FormCodec, listOfChunks } from '../../repo/blobs/api.js';
import { isStoredInline } from '../../tree/commit/exactFiles.js';
import type { Build } from '../deploy/build.js';
import type { RunnerQuestion } from '../runnerHost/calls.js';

type SentChunk = RunnerQuestion<'putChunks'>['chunks'][number];
type CutChunk = Omit<SentChunk, 'isForm'>;

const BATCH_BYTES = 2 * 1024 * 1024;
/** Up to this size in all, chunks stay in memory, so that most builds are cut only once. */
const KEPT_BYTES_MAX = 32 * 1024 * 1024;

export class BuildContents {
  private readonly bodies = new Map<string, Value>();
  /** A file that has each chunk. */
  private readonly pathOfChunk = new Map<string, string>();
  /** Also has all lists of chunks. */
  private readonly kept = new Map<string, Uint8Array>();
  /** The size of all files that were cut so far. */
  cutBytes = 0;

  constructor(private readonly build: Build) {}

  /** The value that a copy would commit. */
  bodyAt(path: string): Value {
    return this.bodies.getOrInsertComputed(path, () => {
      const file = this.build.contentAt(path);
      if (typeof file === 'string') return file;
      if (file.bytes !== null && isStoredInline(path, file.bytes)) return file.bytes;
      const hashes = Array.from(chunksIn(file.pieces()), ({ hash, bytes }) => {
        this.pathOfChunk.set(hash, path);
        if ((this.cutBytes += bytes.byteLength) <= KEPT_BYTES_MAX) this.kept.set(hash, bytes);
        return hash;
      });
      const listed = listOfChunks(hashes);
      for (const { hash, bytes } of listed.lists) this.kept.set(hash, bytes);
      return encodeBlobRef({ size: file.size, hash: file.hash, chunks: listed.chunks }) as Value;
    });
  }

  /** A killed job may have committed a file without its chunks, so unchanged files count, too. */
  hasAll(hashes: readonly string[]): boolean {
    const isKnown = (hash: string): boolean => this.kept.has(hash) || this.pathOfChunk.has(hash);
    if (hashes.every(isKnown)) return true;
    for (const [path, { type }] of this.build.files) if (type === 'file') this.bodyAt(path);
    return hashes.every(isKnown);
  }

  /** The chunks of those files, with their sizes as they would be sent. */
  sizes(): RunnerQuestion<'checkRoom'> {
    const sent = this.batchesOf([...this.pathOfChunk.keys()]).flatMap((batch) => batch);
    return Array.from(sent, ({ hash, bytes }) => ({ hash, size: bytes.byteLength }));
  }

  *batchesOf(hashes: readonly string[]): Generator<readonly SentChunk[]> {
    const forms = new FormCodec(nodeDeflate, { crc32 });
    let [batch, size] = [[] as SentChunk[], 0];
    for (const chunk of this.read(hashes)) {
      const { hash, bytes, isForm = false } = forms.whole(chunk);
      batch.push({ hash, bytes, isForm });
      if ((size += bytes.byteLength) < BATCH_BYTES) continue;
      yield batch;
      [batch, size] = [[], 0];
    }
    if (batch.length > 0) yield batch;
  }

  private *read(hashes: readonly string[]): Generator<CutChunk> {
    const byPath = new Map<string, string[]>();
    for (const hash of hashes) {
      const bytes = this.kept.get(hash);
      if (bytes === undefined) pushTo(byPath, this.pathOfChunk.get(hash)!, hash);
      else yield { hash, bytes };
    }
    for (const [path, some] of byPath) {
      const [file, wanted] = [this.build.contentAt(path), new Set(some)];
      if (typeof file !== 'string')
        yield* chunksIn(file.pieces()).filter(({ hash }) => wanted.delete(hash));
    }
  }
}

/** The cuts don't depend on the sizes of the pieces. */
function* chunksIn(pieces: Iterable<Uint8Array>): Generator<CutChunk> {
  let rest: Uint8Array = new Uint8Array();
  function* takeUntil(restMax: number): Generator<CutChunk> {
    while (rest.length > restMax) {
      const [first] = chunkBoundaries(rest);
      yield chunkOf(rest.subarray(0, first![1]));
      rest = rest.subarray(first![1]);
    }
  }
  for (const piece of pieces) {
    rest = Buffer.concat([rest, piece]);
    yield* takeUntil(CHUNK_BYTES_MAX);
  }
  yield* takeUntil(0);
}
