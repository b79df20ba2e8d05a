/**
 * Versions of a file's text that were written as one value instead of as edits: by a strong commit,
 * or by an ordinary commit after the strong log released the text. No text document has these
 * versions, but a user may have edited a file based on any of them. The user's changes are then
 * computed against that version. A version is named by a head, like a document's: the op that wrote
 * it, or the entry of the strong log.
 */
import { utf8 } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import { stampLog, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { register } from '../../crdt/register.js';
import type { TextOpId } from '../../crdt/text/op.js';
import { decodeBlobRef, type BlobRef } from '../blobs/blobs.js';
import type { History } from '../history/history.js';
import { key, seqOfKey, type Tables } from '../index/tables.js';
import { opRefsOfNode } from '../index/touches.js';
import type { OpGroupCache } from './ops.js';
import { STRONG_LOG_ID } from './strong.js';

export class WholeTextVersions {
  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly groups: OpGroupCache,
  ) {}

  /** Stores a file's content from the strong log. For long content, stores the chunk references. */
  keep(node: NodeId, index: number, value: Canonical): void {
    if (typeof value === 'string') this.tables.put(key.strongText(node, index), utf8(value));
    const ref = decodeBlobRef(value);
    if (ref !== null) this.tables.put(key.strongBlob(node, ref.hash), encodeCanonical(value));
  }

  /**
   * The blob with this hash that a strong commit set as the file's content. Null if there is none,
   * or if an older program stored the entry.
   */
  strongBlob(node: NodeId, hash: string): BlobRef | null {
    const bytes = this.tables.get(key.strongBlob(node, hash));
    return bytes === undefined ? null : decodeBlobRef(decodeCanonical(bytes));
  }

  /** Texts that the strong log set for a file after an entry, newest first. */
  *strongTexts(node: NodeId, after = 0): Iterable<{ index: number; text: string }> {
    for (const [at, bytes] of this.tables.prefix(key.strongTexts(node), { reverse: true })) {
      const index = seqOfKey(at);
      if (index <= after) return;
      yield { index, text: Buffer.from(bytes).toString('utf8') };
    }
  }

  /** The version written at a stamp. `index` is the strong log's last write. */
  headsAt(node: NodeId, at: Stamp, index: number): readonly TextOpId[] {
    const [log, time] = [stampLog(at), stampTime(at)];
    if (log === STRONG_LOG_ID) return [{ log, seq: index, index: 0 }];
    return opRefsOfNode(this.tables, node).flatMap((touch): readonly TextOpId[] => {
      if (touch.time !== time || this.history.logOfNumber(touch.log) !== log) return [];
      const found = this.history.locate(touch);
      return found === null ? [] : [{ log, seq: touch.seq, index: found.index }];
    });
  }

  /** The text of a version. Null if the heads belong to the text document. */
  textAt(node: NodeId, heads: readonly TextOpId[]): string | null {
    const [head] = heads;
    if (head === undefined || heads.length > 1) return null;
    if (head.log === STRONG_LOG_ID) {
      const bytes = this.tables.get(key.strongText(node, head.seq));
      return bytes === undefined ? null : Buffer.from(bytes).toString('utf8');
    }
    if (this.history.record(head) === null) return null;
    const op = this.groups.op(this.history, head, head.index);
    if (op?.op !== 'field') return null;
    const { value } = register.decode(op.arg, head.log);
    return typeof value === 'string' ? value : null;
  }
}
