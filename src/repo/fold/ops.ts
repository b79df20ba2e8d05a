/** Cache of decoded groups, because the folds of several worknodes read the same commit. */
import {
  decodeGroup,
  decodeGroupMessage,
  stampedOps,
  type Commit,
  type OpGroup,
  type StampedOp,
} from '../../core/model/commit.js';
import { nodeId, type CommitId, type NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { erasedGroup } from '../../core/model/purge.js';
import type { CommitRef, History } from '../history/history.js';
import { RecentCache } from '../../core/collections.js';
import type { PurgeOrders } from '../history/purgeOrders.js';
import { EncodedOps } from './encodedOps.js';

const GROUPS_CACHED_MIN = 128;
/** What a commit counts in the cache of encoded ops. */
const ENCODED_BYTES = { least: 16 * 1024, most: 256 * 1024 };
/** A larger commit is a part of a large change, whose parts together may not fit into memory. */
const SMALL_COMMIT_BYTES_MAX = 8 * 1024;

export class OpGroupCache {
  private readonly cached = new RecentCache<CommitId, readonly (OpGroup | null)[]>(
    GROUPS_CACHED_MIN,
  );

  /** Holds more commits if they are small. Each file of a build has an op in each release. */
  private readonly encoded = new RecentCache<CommitId, EncodedOps>(
    GROUPS_CACHED_MIN * ENCODED_BYTES.most,
    ({ bytes }) => Math.min(Math.max(bytes, ENCODED_BYTES.least), ENCODED_BYTES.most),
  );

  constructor(private readonly purges?: PurgeOrders) {}

  /**
   * Null for an absent or sealed group. The ops of purged files are empty, even if no order lists
   * their commit yet, so that they reach neither the index nor the user.
   */
  of(commit: Commit): readonly (OpGroup | null)[] {
    const known = this.cached.get(commit.id);
    if (known !== undefined) return known;
    const groups = commit.header.groups.map((ref, index) => {
      const bytes = commit.groups[index] ?? null;
      if (bytes === null || ref.form === 'sealed') return null;
      const group = decodeGroup(bytes);
      if (this.purges?.isEmpty !== false) return group;
      return erasedGroup(group, { device: commit.header.dev, ref }, this.purges.scope, true);
    });
    this.cached.set(commit.id, groups);
    return groups;
  }

  /** Finds an op by its index over all groups. Null if its group isn't readable. */
  op(history: History, at: CommitRef, index: number): Op | null {
    const encoded = this.encodedOps(history, at);
    if (encoded !== null) return encoded.at(index);
    const commit = history.commit(at);
    return opAt(commit, this.of(commit), index)?.op ?? null;
  }

  /** Null if the commit is decoded already, isn't written yet, or may have purged content. */
  private encodedOps(history: History, at: CommitRef): EncodedOps | null {
    const record = this.purges?.isEmpty === false ? null : history.record(at);
    if (record === null || this.cached.get(record.id)) return null;
    const known = this.encoded.get(record.id);
    if (known !== undefined) return known;
    const groups = history.writtenGroups(at.log, record);
    if (groups === null) return null;
    const encoded = new EncodedOps(groups);
    this.encoded.set(record.id, encoded);
    return encoded;
  }

  /** The messages of the readable groups. Decodes the ops only if a purge may have erased something. */
  messagesOf(commit: Commit): readonly string[] {
    if (this.purges?.isEmpty === false) return this.of(commit).flatMap((group) => group?.msg ?? []);
    return commit.groups.flatMap((bytes, index) => {
      const isReadable = bytes !== null && commit.header.groups[index]?.form !== 'sealed';
      return (isReadable ? decodeGroupMessage(bytes) : null) ?? [];
    });
  }

  /** Like `messagesOf`, but usually without hashing the commit. */
  messagesAt(history: History, at: CommitRef): readonly string[] {
    return this.encodedOps(history, at)?.messages() ?? this.messagesOf(history.commit(at));
  }

  /** The readable ops of a commit that change or create a worknode. */
  nodeOps(commit: Commit): readonly { readonly node: NodeId; readonly op: Op }[] {
    return stampedOps(commit, this.of(commit)).flatMap((stamped) => {
      const node = nodeAffectedByOp(commit, stamped);
      return node === null ? [] : { node, op: stamped.op };
    });
  }

  /** Spares `of` the decoding, unless the groups may hold purged content. */
  keep(id: CommitId, groups: readonly (OpGroup | null)[]): void {
    if (this.purges?.isEmpty !== false) this.cached.set(id, groups);
  }

  /** See `RecentCache.dropUnused`. */
  dropUnused(): boolean {
    return [this.cached.dropUnused(), this.encoded.dropUnused()].includes(true);
  }

  forget(): void {
    this.cached.clear();
    this.encoded.clear();
  }

  /** Call this after reading a commit on a pass over many. It drops the groups of a large one. */
  release(commit: Commit): void {
    if (isLargeCommit(commit)) this.cached.delete(commit.id);
  }
}

export function isLargeCommit({ header }: Commit): boolean {
  return header.groups.some(({ bytes }) => bytes > SMALL_COMMIT_BYTES_MAX);
}

/** The position of an op within its commit. */
export interface OpInCommit {
  readonly op: Op;
  readonly group: OpGroup;
  readonly indexInGroup: number;
}

/** Finds an op by its index over all groups. Null if its group isn't readable. */
export function opAt(
  commit: Commit,
  groups: readonly (OpGroup | null)[],
  index: number,
): OpInCommit | null {
  let left = index;
  for (const [at, ref] of commit.header.groups.entries()) {
    if (left < ref.ops) {
      const group = groups[at] ?? null;
      const op = group?.ops[left];
      return group === null || op === undefined ? null : { op, group, indexInGroup: left };
    }
    left -= ref.ops;
  }
  return null;
}

/** The worknode that an op changes or creates. Null for control and unknown ops. */
export function nodeAffectedByOp(commit: Commit, stamped: StampedOp): NodeId | null {
  const { op } = stamped;
  if (op.op === 'create') {
    return nodeId(commit.header.dev, stamped.salt, stamped.index, op.parent);
  }
  return 'node' in op ? op.node : null;
}

/** An op that only settles a merge isn't a user's edit, so it doesn't revive a deleted file. */
export function isUserEdit(op: Op): boolean {
  return op.op === 'text' && (op.instead?.length ?? 0) === 0;
}
