/**
 * Searches several versions of a text for many pieces. A merge with thousands of conflicts asks for each
 * piece in each version. So a long version is read once for all pieces, and only the answers are kept.
 */
import { pushTo } from '../../core/collections.js';

/** Whether an occurrence of `piece` at the position `at` counts. */
export type OccurrenceTest = (text: string, piece: string, at: number) => boolean;

/** Below these, searching for one piece after the other is faster. */
export const [SHARED_PIECES_MIN, SHARED_TEXT_UNITS_MIN] = [16, 16_384];
/** A piece is looked up by this many of its code units. */
const KEY_UNITS = 8;
/** The key is chosen from this many units at the start of a piece. */
const KEY_REACH_UNITS = 256;
const HASH_BITS = 18;

interface KeyedPiece {
  readonly piece: string;
  /** The position of the key in the piece. */
  readonly offset: number;
}

export function occursIn(text: string, piece: string, counts: OccurrenceTest): boolean {
  for (let at = text.indexOf(piece); at >= 0; at = text.indexOf(piece, at + 1))
    if (counts(text, piece, at)) return true;
  return false;
}

export class PieceSearch {
  #pieces: ReadonlySet<string> | undefined;
  #keys: PieceKeys | undefined;
  readonly #found = new Map<string, ReadonlySet<string>>();

  /** `expected` lists the pieces that `has` may be asked for. Others work, too, but more slowly. */
  constructor(
    private readonly expected: () => readonly string[],
    private readonly counts: OccurrenceTest,
  ) {}

  /** `name` is the same whenever `read` gives the same text. */
  has(name: string, read: () => string, piece: string): boolean {
    const pieces = (this.#pieces ??= new Set(this.expected()));
    const known = pieces.has(piece) ? this.#found.get(name) : undefined;
    if (known !== undefined) return known.has(piece);
    const text = read();
    const isShared = pieces.size >= SHARED_PIECES_MIN && text.length >= SHARED_TEXT_UNITS_MIN;
    if (!isShared || !pieces.has(piece)) return occursIn(text, piece, this.counts);
    const keys = (this.#keys ??= new PieceKeys(pieces));
    return this.#found.getOrInsertComputed(name, () => keys.piecesIn(text, this.counts)).has(piece);
  }
}

class PieceKeys {
  private readonly short: string[] = [];
  private readonly byHash = new Map<number, KeyedPiece[]>();
  private readonly isUsed = new Uint8Array(1 << HASH_BITS);

  /** Takes the rarest key of each piece, because the rows of a data file have much in common. */
  constructor(pieces: ReadonlySet<string>) {
    const uses = new Uint32Array(1 << HASH_BITS);
    const starts = Array.from(pieces, (piece) => [piece, piece.slice(0, KEY_REACH_UNITS)] as const);
    for (const [, start] of starts) forEachKey(start, (hash) => void (uses[hash]! += 1));
    for (const [piece, start] of starts) {
      let best = -1;
      let offset = 0;
      forEachKey(start, (hash, at) => {
        if (best < 0 || uses[hash]! < uses[best]!) [best, offset] = [hash, at];
      });
      if (best < 0) this.short.push(piece);
      else pushTo(this.byHash, best, { piece, offset });
    }
    for (const hash of this.byHash.keys()) this.isUsed[hash] = 1;
  }

  piecesIn(text: string, counts: OccurrenceTest): ReadonlySet<string> {
    const found = new Set(this.short.filter((piece) => occursIn(text, piece, counts)));
    forEachKey(text, (hash, at) => {
      if (this.isUsed[hash] === 0) return;
      for (const { piece, offset } of this.byHash.get(hash)!) {
        const start = at - offset;
        if (start >= 0 && text.startsWith(piece, start) && counts(text, piece, start))
          found.add(piece);
      }
    });
    return found;
  }
}

/** Each step shifts the oldest unit out of the 32 bits, so a hash depends on `KEY_UNITS` units alone. */
function forEachKey(text: string, take: (hash: number, at: number) => void): void {
  let rolling = 0;
  for (let end = 1; end <= text.length; end += 1) {
    rolling = (rolling << (32 / KEY_UNITS)) + text.charCodeAt(end - 1);
    if (end >= KEY_UNITS)
      take(Math.imul(rolling, 0x9e3779b1) >>> (32 - HASH_BITS), end - KEY_UNITS);
  }
}
