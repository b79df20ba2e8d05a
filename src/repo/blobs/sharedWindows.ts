/** Reads a content into two windows in turn, so that another thread cuts one while this fills the other. */
import { CHUNK_BYTES_MAX } from '../../core/limits.js';
import type { CutChunk, WindowCutter } from '../../core/model/cutWindow.js';

/** The new bytes of a window. The rest of the window before it goes in front of them. */
const NEW_WINDOW_BYTES = 1024 * 1024;

/** V8 doesn't count shared memory as garbage, so new memory for each of many files would pile up. */
let spare: WeakRef<SharedArrayBuffer> | null = null;

export interface PlacedChunk extends CutChunk {
  readonly start: number;
  /** Valid until the next chunk. */
  readonly bytes: Uint8Array;
}

interface Cutting {
  readonly bytes: Uint8Array;
  readonly chunks: Promise<readonly CutChunk[]>;
}

/** Yields the chunks of `pieces`. The cuts don't depend on the sizes of the pieces. */
export async function* cutInSharedWindows(
  pieces: Iterable<Uint8Array>,
  secret: Uint8Array,
  cut: WindowCutter,
): AsyncGenerator<PlacedChunk> {
  const memory = takeMemory(2 * (CHUNK_BYTES_MAX + NEW_WINDOW_BYTES));
  let former: Cutting = { bytes: new Uint8Array(), chunks: Promise.resolve([]) };
  let start = 0;
  function* placed(window: Uint8Array, chunks: readonly CutChunk[]): Generator<PlacedChunk> {
    let at = 0;
    for (const { hash, length, checksum } of chunks) {
      yield { hash, length, checksum, start, bytes: window.subarray(at, at + length) };
      at += length;
      start += length;
    }
  }
  for (const { room, isLast } of filledInTurn(pieces, memory)) {
    const [done, chunks] = [former.bytes, await former.chunks];
    const rest = done.subarray(chunks.reduce((sum, { length }) => sum + length, 0));
    const bytes = room.subarray(CHUNK_BYTES_MAX - rest.length);
    copyShared(rest, bytes);
    former = { bytes, chunks: cut({ bytes, isLast, secret }) };
    yield* placed(done, chunks);
  }
  yield* placed(former.bytes, await former.chunks);
  spare = new WeakRef(memory);
}

/** Like `to.set(from)`, which copies shared memory byte by byte, in six times as long. */
export function copyShared(from: Uint8Array, to: Buffer): void {
  if (from.length > 0) to.fill(from, 0, from.length);
}

function takeMemory(bytes: number): SharedArrayBuffer {
  const memory = spare?.deref();
  spare = null;
  return memory?.byteLength === bytes ? memory : new SharedArrayBuffer(bytes);
}

/** Yields the halves of `memory` in turn, each with the next bytes after `CHUNK_BYTES_MAX` free ones. */
function* filledInTurn(
  pieces: Iterable<Uint8Array>,
  memory: SharedArrayBuffer,
): Generator<{ readonly room: Buffer; readonly isLast: boolean }> {
  const half = memory.byteLength / 2;
  let [room, other] = [Buffer.from(memory, 0, half), Buffer.from(memory, half)];
  let filled = CHUNK_BYTES_MAX;
  for (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      if (filled === half) {
        yield { room, isLast: false };
        [room, other, filled] = [other, room, CHUNK_BYTES_MAX];
      }
      const part = piece.subarray(at, at + half - filled);
      copyShared(part, room.subarray(filled));
      [at, filled] = [at + part.length, filled + part.length];
    }
  }
  yield { room: room.subarray(0, filled), isLast: true };
}
