/**
 * A worknode's record in the index: the fold of all its live ops. The table `text` holds its text,
 * and `view` decides the name that is shown among siblings.
 */
import {
  asArray,
  asBytes,
  asText,
  asUint,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import { fromHex, toHex } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import { stamp, stampLog, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { withEntry } from '../../core/persistentMap.js';
import { isModifiedTimesOp } from '../../core/model/modifiedTimes.js';
import { NODE_TYPES, type NodeType } from '../../core/model/op.js';
import {
  applyFieldOp,
  decodeFields,
  encodeFields,
  emptyFields,
  type NodeFieldStates,
} from '../../crdt/registry.js';
import type { TextOpId } from '../../crdt/text/op.js';
import type { Placement } from '../../crdt/tree.js';
import { newerStamp } from '../../crdt/versions.js';
import type { CommitRef } from '../history/history.js';
import { decodeNewFile, type NewFile } from '../index/newFiles.js';
import { notePlace } from '../index/places.js';
import { key, type Tables } from '../index/tables.js';
import { keepOpsOfNewFile } from '../index/touches.js';
import type { FieldOp } from './newFiles.js';
import { overlayStrongFields, STRONG_NODE, type StrongNode } from './strong.js';

/** Heads of a document, and each log's last op on it. */
export interface DocumentHeads {
  readonly heads: readonly TextOpId[];
  readonly last: ReadonlyMap<LogId, TextOpId>;
  /** The number of ops on the document, void ones included. */
  readonly size: number;
  /** True if some op on the document is void. Then positions count more than the text shows. */
  readonly whiteout: boolean;
  /** The time of the op that was folded first, in hex. It is a part of the text's key. */
  readonly origin: string;
}

/** A live place op. Its stamp names the log. */
export interface PlaceOp extends Placement {
  readonly seq: number;
}

export interface NodeRecord {
  /** Null if the create op isn't held, or comes from a newer version. */
  readonly created: (Placement & { readonly type: NodeType }) | null;
  readonly placed: Placement | null;
  /**
   * The live moves that no later move has superseded. Several are concurrent, and `placed` shows
   * the winner.
   */
  readonly moves: readonly PlaceOp[];
  /** Live deletes. */
  readonly deletes: readonly CommitRef[];
  /**
   * For folders: the deletes that a concurrent move or a revive undid, both for the folder and for
   * everything that was deleted with it (`deletes.ts`).
   */
  readonly kept: readonly CommitRef[];
  /** The newest live revive in each log. */
  readonly revived: ReadonlyMap<LogId, number>;
  /** The newest live op in each log, except deletes. */
  readonly touches: ReadonlyMap<LogId, number>;
  readonly fields: NodeFieldStates;
  /** The number of live ops that wrote a field again. It spaces the record's checkpoints. */
  readonly rewrites: number;
  readonly document: DocumentHeads | null;
  /** The newest live op, including deletes. */
  readonly updated: Stamp | null;
  /** Visible in the tree: no live delete hides it, or it has a visible child. */
  readonly shown: boolean;
  /** The worknode may have a conflict of its own; `tree/conflicts` decides. */
  readonly conflict: boolean;
  /** Number of visible children. */
  readonly kids: number;
  /** State from the strong log. `fields` already includes it. */
  readonly strong: StrongNode | null;
  /** The time of the content, if it is known without reading the ops: from a short record. */
  readonly contentMs: number | null;
}

export const EMPTY_NODE: NodeRecord = {
  created: null,
  placed: null,
  moves: [],
  deletes: [],
  kept: [],
  revived: new Map(),
  touches: new Map(),
  fields: emptyFields(),
  rewrites: 0,
  document: null,
  updated: null,
  shown: false,
  conflict: false,
  kids: 0,
  strong: null,
  contentMs: null,
};

/**
 * Returns a copy of a worknode with some parts changed. Lists every property, because repeated
 * object spreads are ten times as slow in V8, and each op needs several copies.
 */
export function copyNodeWith(node: NodeRecord, change: Partial<NodeRecord>): NodeRecord {
  return {
    created: change.created === undefined ? node.created : change.created,
    placed: change.placed === undefined ? node.placed : change.placed,
    moves: change.moves ?? node.moves,
    deletes: change.deletes ?? node.deletes,
    kept: change.kept ?? node.kept,
    revived: change.revived ?? node.revived,
    touches: change.touches ?? node.touches,
    fields: change.fields ?? node.fields,
    rewrites: change.rewrites ?? node.rewrites,
    document: change.document === undefined ? node.document : change.document,
    updated: change.updated === undefined ? node.updated : change.updated,
    shown: change.shown ?? node.shown,
    conflict: change.conflict ?? node.conflict,
    kids: change.kids ?? node.kids,
    strong: change.strong === undefined ? node.strong : change.strong,
    contentMs: change.contentMs ?? null, // any change may outdate it
  };
}

/** Notes a live op on a worknode, with its new `fields` if the op changed them. */
export function withOpRecorded(
  node: NodeRecord,
  ref: CommitRef,
  at: Stamp,
  fields: NodeFieldStates = node.fields,
): NodeRecord {
  const seq = Math.max(node.touches.get(ref.log) ?? -1, ref.seq);
  const touches = withEntry(node.touches, ref.log, seq);
  const rewrites =
    node.rewrites + Number(fields !== node.fields && fields.size === node.fields.size);
  return copyNodeWith(node, { touches, fields, rewrites, updated: newerStamp(node.updated, at) });
}

/** A history that has these commits has all ops that have shaped the record. */
export function newestOpsOf(node: NodeRecord): readonly CommitRef[] {
  const touches = Array.from(node.touches, ([log, seq]) => ({ log, seq }));
  return [...touches, ...node.deletes, ...(node.document?.last.values() ?? [])];
}

/** A worknode's state from the strong log alone, before any ordinary op. */
export function initialState(strong: StrongNode): NodeRecord {
  const { created: made } = strong;
  const created =
    made === null ? null : { at: made.at, parent: made.parent, name: made.name, type: made.type };
  const fields = overlayStrongFields(strong, EMPTY_NODE.fields);
  const newestAt = [...strong.fields.values()].map((field) => field.at).sort();
  const updated = newestAt.at(-1) ?? created?.at ?? null;
  return { ...EMPTY_NODE, created, placed: created, fields, updated, strong };
}

/** Ignores an argument that the field type can't decode. */
export function fieldsWith(
  fields: NodeFieldStates,
  op: FieldOp,
  own: LogId,
  at: Stamp,
): NodeFieldStates {
  if (isModifiedTimesOp(op)) return fields;
  return orNull(() => applyFieldOp(fields, op.path, op.type, op.arg, own, at)) ?? fields;
}

const [TIME_DIGITS, ID_DIGITS, STAMP_DIGITS] = [16, 32, 48];

/**
 * Ids and stamps are in one byte string, in the order in which the other parts need them. Converting
 * each from and to hex by itself would take most of the time.
 */
export function encodeNode(node: NodeRecord): Uint8Array {
  const { created, placed, document, updated } = node;
  let ids = updated ?? '';
  const placement = ({ at, parent, name }: Placement): string => ((ids += at + parent), name);
  const ref = ({ log, seq }: CommitRef): number => ((ids += log), seq);
  const head = (id: TextOpId): Canonical => [ref(id), id.index];
  const newest = (seqs: ReadonlyMap<LogId, number>): Canonical =>
    [...seqs].map(([log, seq]) => ref({ log, seq }));
  const parts: Canonical[] = [
    updated !== null,
    created && [placement(created), NODE_TYPES.indexOf(created.type)],
    placed && (isSamePlacement(placed, created) || placement(placed)),
    node.moves.map((move) => [placement(move), move.seq]),
    node.deletes.map(ref),
    node.kept.map(ref),
    newest(node.revived),
    newest(node.touches),
    document && [
      document.heads.map(head),
      [...document.last.values()].map(head),
      document.size,
      document.whiteout,
    ],
    encodeFields(node.fields),
    node.shown,
    node.conflict,
    node.kids,
    STRONG_NODE.encode(node.strong),
    node.rewrites,
  ];
  parts.push(fromHex(ids + (document?.origin ?? '')));
  return encodeCanonical(parts);
}

function isSamePlacement(a: Placement, b: Placement | null): boolean {
  return a.at === b?.at && a.parent === b.parent && a.name === b.name;
}

/** Stores a folded record, which may replace the short record of a new file. */
export function putNode(tables: Tables, id: NodeId, node: NodeRecord): void {
  keepOpsOfNewFile(tables, id);
  if (node.created !== null && (!node.shown || node.moves.length > 0))
    notePlace(tables, id, node.created);
  tables.put(key.node(id), encodeNode(node));
}

/** Folds the ops of a short record. */
function foldNewFile({ at, parent, name, seq, offset, ops }: NewFile): NodeRecord {
  const [log, time] = [stampLog(at), stampTime(at)];
  let { fields, rewrites, document } = EMPTY_NODE;
  let updated = at;
  for (let count = 1; count < ops.length; count++) {
    const op = ops[count]!;
    updated = stamp(time + BigInt(count), log);
    if (op.length > 1) {
      const written = applyFieldOp(fields, op[1]!, op[2]!, op[3]!, log, updated);
      if (written?.size === fields.size) rewrites += 1;
      fields = written ?? fields;
    } else {
      const head = { log, seq, index: offset + count };
      const [last, origin] = [withEntry(NO_OPS, log, head), updated.slice(0, TIME_DIGITS)];
      document = { heads: [head], last, size: 1, whiteout: false, origin };
    }
  }
  const [created, placed] = [
    { at, parent, name, type: 'file' as const },
    { at, parent, name },
  ];
  const touches = withEntry(EMPTY_NODE.touches, log, seq);
  return copyNodeWith(EMPTY_NODE, {
    created,
    placed,
    touches,
    fields,
    rewrites,
    document,
    updated,
    shown: true,
    contentMs: ops.findLast((op) => op[0] !== null)?.[0] ?? null,
  });
}

const NO_OPS: DocumentHeads['last'] = new Map();

export function decodeNode(bytes: Uint8Array): NodeRecord {
  const file = decodeNewFile(bytes);
  if (file !== null) return foldNewFile(file);
  const parts = asArray(decodeCanonical(bytes), 'worknode record', 16);
  const reader = new PartReader(toHex(asBytes(parts[15], 'ids')));
  const updated = parts[0] === true ? reader.take(STAMP_DIGITS) : null;
  const created = parts[1] === null ? null : reader.creation(parts[1]);
  const placed =
    parts[2] === true ? created : parts[2] === null ? null : reader.placement(parts[2]);
  return {
    created,
    placed: placed && { at: placed.at, parent: placed.parent, name: placed.name },
    moves: asArray(parts[3], 'moves').map((move) => reader.move(move)),
    deletes: reader.refs(parts[4]),
    kept: reader.refs(parts[5]),
    revived: reader.newest(parts[6]),
    touches: reader.newest(parts[7]),
    fields: decodeFields(parts[9] ?? null),
    rewrites: asUint(parts[14], 'rewrites'),
    document: parts[8] === null ? null : reader.document(parts[8]),
    updated,
    shown: parts[10] === true,
    conflict: parts[11] === true,
    kids: asUint(parts[12], 'kids'),
    strong: STRONG_NODE.decode(parts[13]),
    contentMs: null,
  };
}

type Part = Canonical | undefined;

/** Joins the parts of a record with their ids. Call it in the order of `encodeNode`. */
class PartReader {
  private at = 0;

  constructor(private readonly ids: string) {}

  take(digits: number): string {
    return this.ids.slice(this.at, (this.at += digits));
  }

  placement(name: Part): Placement {
    const at = this.take(STAMP_DIGITS);
    return { at, parent: this.take(ID_DIGITS), name: asText(name, 'name') };
  }

  creation(part: Part): NodeRecord['created'] {
    const [named, type] = asArray(part, 'create', 2);
    const { at, parent, name } = this.placement(named);
    return { at, parent, name, type: NODE_TYPES[asUint(type, 'type')] ?? 'file' };
  }

  move(part: Part): PlaceOp {
    const [name, seq] = asArray(part, 'move', 2);
    return { ...this.placement(name), seq: asUint(seq, 'seq') };
  }

  refs(part: Part): readonly CommitRef[] {
    const seqs = asArray(part, 'commits');
    if (seqs.length === 0) return EMPTY_NODE.deletes;
    return seqs.map((seq) => ({ log: this.take(ID_DIGITS), seq: asUint(seq, 'seq') }));
  }

  newest(part: Part): ReadonlyMap<LogId, number> {
    const refs = this.refs(part);
    if (refs.length === 0) return EMPTY_NODE.touches;
    const newest = new Map<LogId, number>();
    for (const { log, seq } of refs) newest.set(log, seq);
    return newest;
  }

  document(part: Part): DocumentHeads {
    const [headParts, lastParts, size, whiteout] = asArray(part, 'document', 4);
    const heads = this.heads(headParts);
    const last = new Map<LogId, TextOpId>();
    for (const head of this.heads(lastParts)) last.set(head.log, head);
    const origin = this.take(TIME_DIGITS);
    return {
      heads,
      last,
      origin,
      size: asUint(size, 'number of ops'),
      whiteout: whiteout === true,
    };
  }

  private heads(part: Part): readonly TextOpId[] {
    return asArray(part, 'heads').map((head) => {
      const [seq, index] = asArray(head, 'head', 2);
      return { log: this.take(ID_DIGITS), seq: asUint(seq, 'seq'), index: asUint(index, 'index') };
    });
  }
}
