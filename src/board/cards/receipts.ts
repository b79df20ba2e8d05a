/**
 * Makes a change from a browser count once, however often it is sent. The browser gives each change
 * a key, and the salt of the change's commit begins with a hash of that key. So the commit is its
 * own receipt, and no crash can leave one without the other.
 */
import { hash } from 'node:crypto';
import { toHex } from '../../core/bytes.js';
import { stampedOps } from '../../core/model/commit.js';
import { hlcFromMs } from '../../core/model/hlc.js';
import { showId, type LogId, type NodeId } from '../../core/model/ids.js';
import type { TextOpId } from '../../crdt/text/op.js';
import { nodeAffectedByOp } from '../../repo/fold/api.js';
import { commitsOfChange, lastSeqAtTime, type CommitRef } from '../../repo/history/api.js';
import type { ChangeCommitter } from '../../tree/commit/edit.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import type { Repository } from '../../app/workspace/repository.js';

/** The rest of the salt stays random, so that a key that is used again makes no worknode twice. */
const MARK_BYTES = 10;
/** How far the browser's clock may be ahead. Beyond that, a late repeat could be saved twice. */
const CLOCK_MARGIN_MS = 2 * 86_400_000;
/** A change has its salt in one of its first commits, so the rest of an import needn't be read. */
const PARTS_READ_MAX = 4;

export interface ChangeReceipt {
  readonly commit: string;
  /** The worknode that the change touched last. */
  readonly node: NodeId;
  /** The text as the change left it, before any merge. Null if it didn't change a text. */
  readonly heads: readonly TextOpId[] | null;
}

/** Call `find` and the committer within one `live.commit`. */
export class ChangeReceipts {
  /** This device's commits that were read so far, by the beginnings of their salts. */
  private readonly commits = new Map<string, CommitRef>();
  private readonly seqsRead = new Map<LogId, { readonly first: number; readonly last: number }>();
  private rewrites = 0;

  constructor(private readonly repository: Repository) {}

  /** Without a key, it commits as usual. */
  committer(key: string | undefined): ChangeCommitter<CommitOutcome> {
    return {
      change: (message, fill) =>
        this.repository.own.change(message, (draft) => {
          if (key !== undefined) draft.beginSaltWith(markOf(key));
          fill(draft);
        }),
    };
  }

  /** Null if this device has made no commit for the key. */
  find(key: string | undefined): ChangeReceipt | null {
    if (key === undefined) return null;
    const { history, fold, ports } = this.repository.replica;
    // The page's keys have the time at which they were made, which limits the search.
    const madeMs = Math.min(Number(/\d{13}/.exec(key)?.[0] ?? Infinity), ports.clock.wallMs());
    this.readCommitsSince(Math.max(0, madeMs - CLOCK_MARGIN_MS));
    const first = this.commits.get(toHex(markOf(key)));
    if (first === undefined) return null;
    let [id, node, heads]: [string, NodeId | null, TextOpId[] | null] = ['', null, null];
    for (const ref of commitsOfChange(history, first)) {
      const commit = history.commit(ref);
      id = commit.id;
      for (const stamped of stampedOps(commit, fold.groups.of(commit))) {
        node = nodeAffectedByOp(commit, stamped) ?? node;
        if (stamped.op.op === 'text') heads = [{ ...ref, index: stamped.offset }];
      }
    }
    return node === null ? null : { commit: showId(id), node, heads };
  }

  private readCommitsSince(sinceMs: number): void {
    const { history, device, rewrites } = this.repository.replica;
    if (rewrites !== this.rewrites) {
      this.commits.clear();
      this.seqsRead.clear();
      this.rewrites = rewrites;
    }
    for (const record of history.logsOfDevice(device)) {
      const log = history.logIdOf(record);
      const first = lastSeqAtTime(history, log, hlcFromMs(sinceMs)) + 1;
      const read = this.seqsRead.get(log) ?? { first, last: first - 1 };
      for (let seq = first; seq < read.first; seq++) this.readCommit({ log, seq });
      for (let seq = read.last + 1; seq <= record.folded; seq++) this.readCommit({ log, seq });
      this.seqsRead.set(log, { first: Math.min(first, read.first), last: record.folded });
    }
  }

  private readCommit({ log, seq }: CommitRef): void {
    const { history, fold } = this.repository.replica;
    let parts = 0;
    while (parts < PARTS_READ_MAX && history.record({ log, seq: seq - parts - 1 })?.part) parts++;
    if (parts === PARTS_READ_MAX || history.record({ log, seq })?.state !== 'live') return;
    for (const group of fold.groups.of(history.commit({ log, seq }))) {
      if (group !== null) this.commits.set(toHex(group.salt.subarray(0, MARK_BYTES)), { log, seq });
    }
  }
}

function markOf(key: string): Uint8Array {
  return hash('sha256', `wn/board-change/1 ${key}`, 'buffer').subarray(0, MARK_BYTES);
}
