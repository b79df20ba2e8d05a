/**
 * The file in which `./staleSave.ts` keeps the replaced versions. After a busy day it has thousands,
 * and a commit needs only those of the files that it changes. So a record is decoded only if its
 * bytes contain the id of such a worknode.
 *
 *   payload = CBOR [time, [[node, base]…]]
 */
import { bufferOf, equalBytes, fromHex, toHex } from '../../core/bytes.js';
import { lowerBound, slicesOf } from '../../core/collections.js';
import {
  asArray,
  asUint,
  decodeCanonicalNoCopy,
  encodeCanonical,
} from '../../core/encoding/canonical.js';
import { TREE_RECORD_BYTES_MAX } from '../../core/limits.js';
import { encodeRecord, readRecord, RECORD_HEAD_BYTES } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';

export type ReplacedText = readonly [node: Uint8Array, base: Uint8Array];
export type ReplacedRecord = readonly [ms: number, texts: readonly ReplacedText[]];

/** A large pull writes several records, so that a look-up of one worknode decodes few others. */
const RECORD_TEXTS_MAX = 64;
/** Each search passes the whole file. For more worknodes than this, decoding all is cheaper. */
export const SEARCHED_NODES_MAX = 32;
/** Stands for a record that is damaged or of no interest. It never expires, so it keeps its place. */
const BLANK: ReplacedRecord = [Infinity, []];

/** Returns nothing for a record without texts. */
export function encodeReplaced([ms, texts]: ReplacedRecord): Uint8Array[] {
  return slicesOf(texts, RECORD_TEXTS_MAX).map((part) => encodeRecord(encodeCanonical([ms, part])));
}

/** Ignores damaged records, and a torn end. */
export class ReplacedFile {
  private readonly bytes: Buffer;
  private offsets: readonly number[] | undefined;

  constructor(bytes: Uint8Array | null) {
    this.bytes = bytes ? bufferOf(bytes) : Buffer.of();
  }

  /** Oldest first. */
  records(): readonly ReplacedRecord[] {
    return this.starts.slice(0, -1).map((start) => this.decode(start));
  }

  /** Like `records`, with only the texts of this worknode. Empty if the file has none. */
  recordsOf(node: NodeId): readonly ReplacedRecord[] {
    const id = fromHex(node);
    const found = this.search(id);
    if (found.length === 0) return [];
    const records = new Array<ReplacedRecord>(this.starts.length).fill(BLANK);
    for (const index of found) {
      const [ms, texts] = this.decode(this.starts[index]!);
      records[index] = [ms, texts.filter(([other]) => equalBytes(other, id))];
    }
    return records.slice(0, -1);
  }

  /** The file's bytes without the texts of these worknodes. Null if it has none of them. */
  without(nodes: ReadonlySet<NodeId>): readonly Uint8Array[] | null {
    const { bytes } = this;
    const found =
      nodes.size > SEARCHED_NODES_MAX
        ? [...this.starts.keys()]
        : [...new Set([...nodes].flatMap((node) => this.search(fromHex(node))))];
    const parts: Uint8Array[] = [];
    let copied = 0;
    for (const index of found.sort((a, b) => a - b)) {
      const [start, end] = [this.starts[index]!, this.starts[index + 1] ?? bytes.length];
      const [ms, texts] = this.decode(start);
      const kept = texts.filter(([id]) => !nodes.has(toHex(id)));
      // Unreadable bytes go, too, because they may hold the fields of a purged file.
      if (texts.length > 0 ? kept.length === texts.length : start === end) continue;
      parts.push(bytes.subarray(copied, start), ...encodeReplaced([ms, kept]));
      copied = end;
    }
    if (parts.length === 0) return null;
    return [Buffer.concat([...parts, bytes.subarray(copied, this.starts.at(-1))])];
  }

  /** The offset of each record, and then that of the bytes which form no whole record. */
  private get starts(): readonly number[] {
    if (this.offsets !== undefined) return this.offsets;
    const { bytes } = this;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const offsets = [0];
    for (let at = 0; at + RECORD_HEAD_BYTES < bytes.length; offsets.push(at)) {
      const length = view.getUint32(at, true);
      at += RECORD_HEAD_BYTES + length;
      if (length === 0 || at > bytes.length) break;
    }
    return (this.offsets = offsets);
  }

  /** The indexes in `starts` of the records whose bytes contain `id`. */
  private search(id: Uint8Array): readonly number[] {
    const found: number[] = [];
    for (let at = this.bytes.indexOf(id); at >= 0;) {
      const { starts } = this;
      const next = lowerBound(starts.length, (index) => starts[index]! <= at);
      found.push(next - 1);
      at = this.bytes.indexOf(id, starts[next] ?? this.bytes.length);
    }
    return found;
  }

  private decode(start: number): ReplacedRecord {
    const read = readRecord(this.bytes, start, TREE_RECORD_BYTES_MAX);
    if (!read.ok) return BLANK;
    const record = decodeCanonicalNoCopy(read.payload, TREE_RECORD_BYTES_MAX);
    const [ms, texts] = asArray(record, 'record', 2);
    const pairs = asArray(texts, 'texts').map((text) => asArray(text, 'text', 2) as ReplacedText);
    return [asUint(ms, 'time'), pairs];
  }
}
