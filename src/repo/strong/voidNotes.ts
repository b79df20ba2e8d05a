/**
 * What a copy tells the others about decisions that a recovery has made void. The notes travel in
 * ordinary commits, so they take every way that commits take, also through earlier versions.
 *
 * Readers and anchors must be able to make such a commit. So the notes are in `grant` ops, as
 * capabilities of a version that doesn't exist: any member may carry one, and it gives no right.
 *
 *   capability = [100, piece]      the pieces of one commit, joined, are the CBOR of [note…]
 */
import { concat, toHex } from '../../core/bytes.js';
import { batches } from '../../core/collections.js';
import { asArray, decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  id,
  identityCodec,
  list,
  nullable,
  record,
  text,
  uint,
  union,
  type Decoded,
} from '../../core/encoding/codec.js';
import { orNull, WnError } from '../../core/errors.js';
import { CAP_BYTES_MAX } from '../../core/limits.js';
import type { Commit, OpGroup } from '../../core/model/commit.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import { asFieldPath, type Op } from '../../core/model/op.js';
import type { History } from '../history/history.js';
import { key, seqOfKey, type Tables } from '../index/tables.js';

const LOG_ID_CHARS = 32;
const CAP_VERSION = 100;
/** The CBOR of a list of two that begins with that version. */
const CAP_PREFIX = '821864';
const PIECE_BYTES = CAP_BYTES_MAX - 16;
/** A device's first commit also needs grants for its own capabilities. */
const COMMIT_BYTES_MAX = 16 * PIECE_BYTES;
export const VOID_RECEIPT_CHARS_MAX = COMMIT_BYTES_MAX - PIECE_BYTES;

/** The first bytes of the hash of the last void entry. */
const BRANCH = id('void branch', 8);

const NOTE = union('note', 'note', {
  /** `count` leaves out entries that only concern ended claims or voters. */
  decisions: { branch: BRANCH, count: uint('count'), lastToken: uint('token') },
  /** The highest number that the void entries, which begin at `from`, have drawn from a field. */
  number: {
    node: id('worknode', 16),
    path: identityCodec(asFieldPath),
    type: uint('type of field'),
    value: identityCodec((value): number => {
      if (Number.isSafeInteger(value)) return value as number;
      throw new WnError('invalid', 'a number that isn’t whole');
    }),
    from: uint('index'),
    /** Only from a device that may not write the field, since nobody takes its word. */
    receipt: nullable(text('receipt')),
  },
  /**
   * A file with such a number, or a folder above it, that only a void entry has created. `place` is the
   * id of its name's placeholder, so the note shows no name that a purge would have to erase.
   */
  created: { node: id('worknode', 16), parent: id('worknode', 16), place: id('placeholder', 16) },
  recommitted: { decision: text('id of a request') },
  dismissed: { branch: BRANCH },
});
export type VoidNote = Decoded<typeof NOTE>;
export type VoidNumberNote = Extract<VoidNote, { readonly note: 'number' }>;

export function encodeVoidNotes(notes: readonly VoidNote[]): Uint8Array {
  return encodeCanonical(notes.map(NOTE.encode));
}

/** Skips notes that are malformed, or of a later version. */
export function decodeVoidNotes(encoded: Uint8Array): readonly VoidNote[] {
  const all = orNull(() => asArray(decodeCanonical(encoded, encoded.byteLength), 'notes')) ?? [];
  return all.flatMap((note) => orNull(() => NOTE.decode(note)) ?? []);
}

/** The ops for each of the commits that these notes need. */
export function* voidNoteOps(notes: readonly VoidNote[]): Iterable<readonly Op[]> {
  for (const some of batches(notes, (note) => encodeVoidNotes([note]).length, COMMIT_BYTES_MAX)) {
    const encoded = encodeVoidNotes(some);
    const ops: Op[] = [];
    for (let at = 0; at < encoded.length; at += PIECE_BYTES) {
      const cap = encodeCanonical([CAP_VERSION, encoded.subarray(at, at + PIECE_BYTES)]);
      ops.push({ op: 'grant', cap, sig: new Uint8Array(64) });
    }
    yield ops;
  }
}

export function isVoidNoteOp(op: Op): op is Extract<Op, { readonly op: 'grant' }> {
  return op.op === 'grant' && toHex(op.cap.subarray(0, CAP_PREFIX.length / 2)) === CAP_PREFIX;
}

const PIECE = record('piece', { version: uint('version'), piece: bytes('piece') });
const ROW = record('notes', { timeMs: uint('time'), pieces: list('pieces', bytes('piece')) });

export function indexVoidNotes(
  tables: Tables,
  { log, header }: Commit,
  groups: readonly (OpGroup | null)[],
): void {
  if (!header.groups.some(({ form }) => form === 'control')) return;
  const pieces = groups
    .flatMap((group, at) => (header.groups[at]?.form === 'control' && group?.ops) || [])
    .filter(isVoidNoteOp)
    .flatMap(({ cap }) => orNull(() => PIECE.decode(decodeCanonical(cap)).piece) ?? []);
  if (pieces.length > 0)
    tables.write(key.voidNotes({ log, seq: header.seq }), ROW, {
      timeMs: hlcMs(header.hlc),
      pieces,
    });
}

export interface CommittedVoidNotes {
  readonly by: DeviceId;
  readonly timeMs: number;
  readonly notes: readonly VoidNote[];
}

/** The notes in the commits that count. */
export function committedVoidNotes(history: History): readonly CommittedVoidNotes[] {
  const { tables } = history;
  const table = key.table('voidNotes');
  return [...tables.prefix(table)].flatMap(([at]) => {
    const log = at.slice(table.length, table.length + LOG_ID_CHARS);
    if (history.record({ log, seq: seqOfKey(at) })?.state !== 'live') return [];
    const { timeMs, pieces } = tables.read(at, ROW)!;
    return { by: history.log(log)!.dev, timeMs, notes: decodeVoidNotes(concat(pieces)) };
  });
}
