/**
 * Record layouts of the index's tables. After a change here, increase INDEX_VERSION; the index is
 * then rebuilt.
 */
import { asBytes, asUint } from '../../core/encoding/canonical.js';
import { fromHex, toHex, uintAt, writeUint64 } from '../../core/bytes.js';
import { HLC_CODEC } from '../../core/model/commit.js';
import type { CommitId } from '../../core/model/ids.js';
import type { RecordPosition } from '../log/segment.js';
import {
  id,
  list,
  nullable,
  record,
  text,
  uint,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import type { OpenClash, WaitingState } from '../../crdt/text/clashes.js';

/** `dead`: not authorised, or revoked since. `held`: needs a newer version, so it isn't folded. */
export type CommitState = 'live' | 'dead' | 'held';
const STATES: readonly CommitState[] = ['live', 'dead', 'held'];

export interface CommitRecord {
  readonly id: CommitId;
  readonly hlc: bigint;
  /** Number of ops in all groups. */
  readonly ops: number;
  readonly position: RecordPosition;
  readonly state: CommitState;
  /** True if the frame has a signature that was verified here. */
  readonly signed: boolean;
  /** True if the log's next commit continues the same change. */
  readonly part: boolean;
}

export const COMMIT_RECORD_BYTES = 58;
const FLAGS_AT = 57;
/** Set in every record, to tell records from unused space in a block. */
const IS_RECORD = 0x80;

export function encodeCommitRecord(record: CommitRecord, block: Buffer, at: number): void {
  block.write(record.id, at, 'hex');
  writeUint64(block, at + 32, record.hlc);
  block.writeUInt16BE(record.ops, at + 40);
  block.writeUIntBE(record.position.segment, at + 42, 6);
  block.writeUInt32BE(record.position.offset, at + 48);
  block.writeUIntBE(record.position.length, at + 52, 5);
  const state = STATES.indexOf(record.state);
  block[at + FLAGS_AT] = IS_RECORD | state | (record.signed ? 4 : 0) | (record.part ? 8 : 0);
}

export function hasCommitRecordAt(block: Uint8Array, offset: number): boolean {
  return (block[offset + FLAGS_AT] ?? 0) >= IS_RECORD;
}

export function isVoidRecordAt(block: Uint8Array, offset: number): boolean {
  return STATES[(block[offset + FLAGS_AT] ?? 0) & 3] === 'dead';
}

export function decodeCommitRecord(block: Uint8Array, offset: number): CommitRecord {
  const bytes = Buffer.from(block.buffer, block.byteOffset + offset, COMMIT_RECORD_BYTES);
  const flags = bytes.readUInt8(FLAGS_AT);
  return {
    id: toHex(bytes.subarray(0, 32)),
    hlc: bytes.readBigUInt64BE(32),
    ops: uintAt(bytes, 40, 2),
    position: {
      segment: uintAt(bytes, 42, 6),
      offset: uintAt(bytes, 48, 4),
      length: uintAt(bytes, 52, 5),
    },
    state: STATES[flags & 3] ?? 'live',
    signed: (flags & 4) !== 0,
    part: (flags & 8) !== 0,
  };
}

/** A log's number in this index. It is short and never leaves this machine. */
export type LogNumber = number;

/**
 * Stores a seq plus one, because a log without commits has the seq `firstSeq - 1`, which may be -1.
 */
const SEQ: Codec<number> = {
  encode: (seq) => seq + 1,
  decode: (value) => asUint(value, 'seq') - 1,
};

export const LOG_RECORD = record('log record', {
  number: uint('number'),
  dev: id('device'),
  epoch: id('epoch', 8),
  /** The commit before this log's first, in another log. Null for a device's first log. */
  link: nullable(record('link', { log: id('log', 16), seq: uint('seq') })),
  firstSeq: uint('first seq'),
  /** The newest commit on disk, including pending ones. Its id is empty if there is none. */
  stored: record('head', {
    seq: SEQ,
    id: { encode: fromHex, decode: (value) => toHex(asBytes(value, 'commit')) },
    lastTime: HLC_CODEC,
  }),
  /** The newest commit in the frontier. */
  folded: SEQ,
  /** The capability that the newest stored commit cites. */
  cap: nullable(id('capability')),
  /** The end of the newest stored record. Everything before it is acknowledged. */
  end: record('end', { segment: uint('segment'), offset: uint('offset') }),
  /** Number of commits up to `folded` that need a newer program. */
  held: uint('held'),
});
export type LogRecord = Decoded<typeof LOG_RECORD>;

type LogChange = Partial<Pick<LogRecord, 'stored' | 'folded' | 'held' | 'cap' | 'end'>>;

/**
 * Returns a copy of a log's record with some parts changed. Lists every property for speed, as in
 * `fold/node.ts`.
 */
export function copyLogRecordWith(log: LogRecord, change: LogChange): LogRecord {
  return {
    number: log.number,
    dev: log.dev,
    epoch: log.epoch,
    link: log.link,
    firstSeq: log.firstSeq,
    stored: change.stored ?? log.stored,
    folded: change.folded ?? log.folded,
    held: change.held ?? log.held,
    cap: change.cap ?? log.cap,
    end: change.end ?? log.end,
  };
}

/** Encodes a seq as a value. */
export function encodeSeq(seq: number): Uint8Array {
  const bytes = Buffer.alloc(6);
  bytes.writeUIntBE(seq, 0, 6);
  return bytes;
}

export function decodeSeq(bytes: Uint8Array): number {
  return uintAt(bytes, 0, 6);
}

export const PRESENCE_MARKER = Uint8Array.of(1);

const HEAD = record('op', { log: id('log', 16), seq: uint('seq'), index: uint('index') });
const CLASH = record('clash', {
  start: uint('place'),
  end: uint('place'),
  lost: text('text'),
  keptBy: HEAD,
  lostBy: HEAD,
  reason: nullable(text('reason')),
  keptOnly: nullable(text('text')),
  waiting: nullable(text('state')),
});
/** A text's open conflicts. */
export const CLASHES: Codec<readonly OpenClash[]> = list('clashes', {
  encode: ({ range: [start, end], reason = null, keptOnly = null, waiting = null, ...clash }) =>
    CLASH.encode({ start, end, reason, keptOnly, waiting, ...clash }),
  decode: (value) => {
    const { start, end, reason, keptOnly, waiting, ...clash } = CLASH.decode(value);
    return {
      range: [start, end],
      ...clash,
      ...(reason !== null && { reason }),
      ...(keptOnly !== null && { keptOnly }),
      ...(waiting !== null && { waiting: waiting as WaitingState }),
    };
  },
});
