/**
 * The index's rows that hold a version of a document. A first text that came in a large commit is in
 * the log already, so its row only says where. Reading it takes one or two blocks of the log, not the
 * whole commit. A later version adds a patch, for as long as most of it is still that first text.
 *
 *   row   = the text in UTF-8
 *         | ff ‖ CBOR [code points or null, piece…]        no UTF-8 begins with ff
 *         | fe ‖ CBOR [[piece…], patch]                   nor with fe
 *   piece = [log number, seq, index of the op, offset in the frame, length, CRC-32]
 */
import { bufferOf, concat, utf8 } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { isDamagedDataError, nullIfThrows } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import { encodePayload } from '../../core/model/frame.js';
import type { Op } from '../../core/model/op.js';
import { countCodePoints } from '../../crdt/diff/codepoints.js';
import type { History } from '../history/history.js';
import type { LogNumber } from '../index/records.js';
import { key, type Key } from '../index/tables.js';
import type { TextRows } from '../index/textCheckpoints.js';
import { insertedText } from './newFiles.js';
import type { OpGroupCache } from './ops.js';
import { applyPatch, makePatch, type PatchPart } from './textPatch.js';

type Piece = readonly [
  log: LogNumber,
  seq: number,
  index: number,
  offset: number,
  length: number,
  checksum: number,
];
/** `points` is the text's length, if a further piece may follow. */
type Reference = readonly [points: number | null, ...pieces: Piece[]];
type PatchedText = readonly [pieces: readonly Piece[], patch: readonly PatchPart[]];

const NO_BYTES = new Uint8Array();
const NO_TEXT: Reference = [0];
const REFERENCE_MARK = Uint8Array.of(0xff);
const PATCH_MARK = Uint8Array.of(0xfe);
const CHANGES_PER_WRITE_MAX = 512;
/** A larger patch would save too little for the time that each read takes. */
const PATCH_SHARE_MAX = 1 / 4;
/** Shorter texts, such as most tasks, take little space and are often read by the thousand. */
const REFERRED_BYTES_MIN = 1_024;
/** A long text comes in several ops, of which each but the last has at least this size. */
const FULL_PIECE_BYTES = 64 * 1024;

export class StoredTexts implements TextRows {
  constructor(
    private readonly history: History,
    private readonly groups: OpGroupCache,
  ) {}

  /** May leave out what follows the first `bytesWanted`. Throws `damage` for a damaged log. */
  get(at: Key, bytesWanted = Infinity): Buffer {
    const row = this.history.tables.get(at) ?? NO_BYTES;
    const [pieces, patch] = partsOfRow(row);
    if (patch !== null) return applyPatch(patch, (bytes) => this.join(pieces, bytes), bytesWanted);
    return pieces.length === 0 ? bufferOf(row) : this.join(pieces, bytesWanted);
  }

  /**
   * Stores a later version of the text that the row `like` holds. It stays whole until `patchAll`, so
   * that the next edit of the same file needn't read the log.
   */
  put(at: Key, text: string, like: Key = at): void {
    const { tables } = this.history;
    const [pieces] = partsOfRow(tables.get(key.unpatched(like)) ?? tables.get(like) ?? NO_BYTES);
    if (pieces.length > 0)
      tables.put(key.unpatched(at), concat([REFERENCE_MARK, encodeCanonical([null, ...pieces])]));
    tables.put(at, utf8(text));
  }

  /** Replaces whole texts with patches where that pays, and writes the index. Needs the writer lock. */
  patchAll(): void {
    const { tables } = this.history;
    if (tables.dirty) return;
    try {
      for (const at of tables.suffixes(key.unpatched(''))) {
        const [pieces] = partsOfRow(tables.get(key.unpatched(at))!);
        const row = tables.get(at);
        const patch = row && partsOfRow(row)[0].length === 0 ? this.patchFor(row, pieces) : null;
        if (patch !== null) tables.put(at, concat([PATCH_MARK, encodeCanonical([pieces, patch])]));
        tables.remove(key.unpatched(at));
        if (tables.changeCount >= CHANGES_PER_WRITE_MAX) tables.flush();
      }
      tables.flush();
    } finally {
      // A later write of these patches could undo the edits of another process.
      tables.discard();
    }
  }

  private patchFor(text: Uint8Array, pieces: readonly Piece[]): PatchPart[] | null {
    const firstBytes = pieces.reduce((sum, piece) => sum + piece[4], 0);
    // Each read of a text that has shrunk would still read all of the first one.
    if (firstBytes > 2 * text.length) return null;
    const first = nullIfThrows(isDamagedDataError, () => this.join(pieces, Infinity));
    if (first?.length !== firstBytes) return null;
    return makePatch(first, bufferOf(text), PATCH_SHARE_MAX * text.length);
  }

  /** Stores the text that a document's first op inserts. `index` is the op's place in `frame`. */
  putFirst(at: Key, text: string, frame: FrameSearch | null, index: number): Uint8Array {
    const bytes = utf8(text);
    const isLong = frame !== null && text.length >= REFERRED_BYTES_MIN;
    const piece = isLong ? frame.find(bytes, index) : null;
    this.history.tables.put(at, piece === null ? bytes : rowWith(NO_TEXT, piece, text));
    return bytes;
  }

  /** Takes an op that begins or continues a long first text. For any other it returns false. */
  tryAppend(at: Key, op: Op & { op: 'text' }, frame: FrameSearch, index: number): boolean {
    const { tables } = this.history;
    const position = op.runs[0]?.[0] ?? 0;
    const text = insertedText(op, position);
    if (text === null || (position === 0 && text.length < REFERRED_BYTES_MIN)) return false;
    const row = tables.get(at);
    const before = row === undefined ? NO_TEXT : referenceIn(row);
    const piece = before?.[0] === position ? frame.find(utf8(text), index) : null;
    if (piece !== null) tables.put(at, rowWith(before!, piece, text));
    return piece !== null;
  }

  private join(pieces: readonly Piece[], bytesWanted: number): Buffer {
    const parts: Uint8Array[] = [];
    for (let bytes = 0; bytes < bytesWanted && parts.length < pieces.length;) {
      const piece = pieces[parts.length]!;
      parts.push(this.read(piece));
      bytes += piece[4];
    }
    return bufferOf(parts.length === 1 ? parts[0]! : concat(parts));
  }

  private read([number, seq, index, offset, length, checksum]: Piece): Uint8Array {
    const { history } = this;
    const at = { log: history.logOfNumber(number), seq };
    const bytes = history.partOfFrame(at, offset, length, checksum);
    if (bytes !== null) return bytes;
    // The commit isn't on disk yet, is stored in another form than was expected, or is damaged.
    const op = this.groups.op(history, at, index);
    return utf8(op?.op === 'text' ? String(op.runs[0]?.[1] ?? '') : '');
  }
}

function referenceIn(row: Uint8Array): Reference | null {
  return row[0] === REFERENCE_MARK[0] ? (decodeCanonical(row.subarray(1)) as Reference) : null;
}

/** A row that holds the text itself has no pieces. */
function partsOfRow(row: Uint8Array): PatchedText | readonly [readonly Piece[], null] {
  if (row[0] === PATCH_MARK[0]) return decodeCanonical(row.subarray(1), row.length) as PatchedText;
  const [, ...pieces] = referenceIn(row) ?? NO_TEXT;
  return [pieces, null];
}

/** The row for a reference with one more piece, whose content is `text`. */
function rowWith([points, ...pieces]: Reference, piece: Piece, text: string): Uint8Array {
  const length = piece[4] < FULL_PIECE_BYTES ? null : points! + countCodePoints(text);
  return concat([REFERENCE_MARK, encodeCanonical([length, ...pieces, piece])]);
}

/** Finds the texts of a commit's ops in its frame. Ask for them in the order of the ops. */
export class FrameSearch {
  foundBytes = 0;
  private frame: Buffer | undefined;
  private searched = 0;

  constructor(
    private readonly history: History,
    private readonly commit: Commit,
  ) {}

  /** Null if another op has a text with the same start. */
  find(text: Uint8Array, index: number): Piece | null {
    const { history, commit } = this;
    const at = { log: commit.log, seq: commit.header.seq };
    const frame = (this.frame ??= bufferOf(encodePayload(commit, history.place(at))));
    // A search for the whole text would take quadratic time in a repetitive one.
    const offset = frame.indexOf(text.subarray(0, REFERRED_BYTES_MIN), this.searched);
    const isFound = offset >= 0 && frame.subarray(offset, offset + text.length).equals(text);
    this.searched = offset < 0 ? frame.length : offset + (isFound ? text.length : 1);
    if (!isFound) return null;
    this.foundBytes += text.length;
    const checksum = history.store.checksumOfPart(text);
    return [history.log(at.log)!.number, at.seq, index, offset, text.length, checksum];
  }
}
