/**
 * The questions that other layers ask the index. They get ids and records, never keys, so a table
 * can change its layout without them.
 */
import type { CapId, NodeId } from '../core/model/ids.js';
import { summaryRows, type FieldSummary, type SummaryRow } from './fold/fieldSummaries.js';
import { storedFolderMoves } from './fold/folders.js';
import { decodeNode, type NodeRecord } from './fold/node.js';
import { declarationsFrom, strongIndexSeenAt } from './fold/seen.js';
import type { CommitRef, History } from './history/history.js';
import { autosavesNear, type Autosave } from './index/autosaves.js';
import { childrenNamed, childrenOf, namesakeGroups, type Child } from './index/children.js';
import { namesEverIn, nodesEverBelow, nodesEverIn } from './index/places.js';
import { key, type TableName, type Tables } from './index/tables.js';
import {
  newestOpRefsOfNode,
  oldestOpRefOfNode,
  opRefsOfNode,
  type NodeOpRef,
} from './index/touches.js';

export type { Autosave, NodeOpRef };

export class IndexQueries {
  private readonly tables: Tables;

  constructor(private readonly history: History) {
    this.tables = history.tables;
  }

  /** `replaced` if this process has gone on with another index than the one that it opened. */
  get state(): 'whole' | 'damaged' | 'replaced' {
    if (this.tables.isDamaged) return 'damaged';
    return this.tables.wasReplaced ? 'replaced' : 'whole';
  }

  /** True if another process has removed the index that this one has open. */
  get isWiped(): boolean {
    return this.tables.isWiped;
  }

  /** All worknodes, also deleted ones. */
  nodes(): readonly NodeId[] {
    return this.idsIn('node');
  }

  /** `prefix` has an even number of hex digits. */
  nodeBeginningWith(prefix: string): NodeId | null {
    const table = key.table('node');
    for (const [at] of this.tables.prefix(table + prefix)) return at.slice(table.length);
    return null;
  }

  /** Like `nodes`, with their records. Doesn't fill the fold's cache. */
  *records(): Iterable<readonly [NodeId, NodeRecord]> {
    const table = key.table('node');
    for (const [at, bytes] of this.tables.prefix(table))
      yield [at.slice(table.length), decodeNode(bytes)];
  }

  claimedNodes(): readonly NodeId[] {
    return this.idsIn('claim');
  }

  /** Texts that were merged by units, and have open conflicts. */
  clashingNodes(): readonly NodeId[] {
    return this.idsIn('clashes');
  }

  /** Worknodes that may have conflicts of their own. A later date may have settled some. */
  contestedNodes(): ReadonlySet<NodeId> {
    return new Set([...this.idsIn('conflict'), ...this.clashingNodes()]);
  }

  /** Null if the strong log has more than `writesMax` writes. */
  nodesWithStrongWrites(writesMax: number): ReadonlySet<NodeId> | null {
    const nodes: NodeId[] = [];
    const start = key.strongWritesOf(0).length;
    for (const [written] of this.tables.prefix(key.table('strongWrite'))) {
      if (nodes.push(written.slice(start)) > writesMax) return null;
    }
    return new Set(nodes);
  }

  /** True if the worknode has changed since its file was last updated. */
  isOutdated(node: NodeId): boolean {
    return this.tables.has(key.dirty(node));
  }

  wasEverLarge(node: NodeId): boolean {
    return this.tables.has(key.largeFile(node));
  }

  /** The visible worknodes of a folder, optionally only those with one name. */
  children(folder: NodeId, name?: string): Iterable<Child> {
    const { tables } = this;
    return name === undefined ? childrenOf(tables, folder) : childrenNamed(tables, folder, name);
  }

  namesakeGroups(): Iterable<readonly NodeId[]> {
    return namesakeGroups(this.tables);
  }

  nodesEverBelow(tops: Iterable<NodeId>, isFolder: (node: NodeId) => boolean): Iterable<NodeId> {
    return nodesEverBelow(this.tables, tops, isFolder);
  }

  /** The worknodes that have or had this name in a folder. May repeat some. */
  nodesEverNamed(folder: NodeId, name: string): Iterable<NodeId> {
    return nodesEverIn(this.tables, folder, name);
  }

  namesEverIn(folder: NodeId): readonly string[] {
    return namesEverIn(this.tables, folder);
  }

  summaries(
    folder: NodeId | null,
    isWanted?: (status: FieldSummary['status']) => boolean,
  ): readonly SummaryRow[] {
    return summaryRows(this.tables, folder, isWanted);
  }

  /** All ops on a worknode, oldest first. */
  opRefs(node: NodeId): readonly NodeOpRef[] {
    return opRefsOfNode(this.tables, node);
  }

  /** The same in reverse order. Reads only as far as the caller does. */
  newestOpRefs(node: NodeId): Iterable<NodeOpRef> {
    return newestOpRefsOfNode(this.tables, node);
  }

  oldestOpRef(node: NodeId): NodeOpRef | undefined {
    return oldestOpRefOfNode(this.tables, node);
  }

  folderMoves(): ReturnType<typeof storedFolderMoves> {
    return storedFolderMoves(this.tables, this.history);
  }

  /** The autosaves around a commit, by seq. Large ones are missing. */
  autosavesNear({ log, seq }: CommitRef): Map<number, Autosave> {
    return autosavesNear(this.tables, this.history.log(log)?.number ?? 0, seq);
  }

  /** The last entry of the strong log that a commit's author had seen; 0 if none. */
  strongIndexSeenAt(at: CommitRef): number {
    return strongIndexSeenAt(this.history, at);
  }

  declarationsFrom(from: CommitRef): ReturnType<typeof declarationsFrom> {
    return declarationsFrom(this.history, from);
  }

  hasPendingCommits(): boolean {
    return this.tables.hasPrefix(key.table('pending'));
  }

  hasVoidNotes(): boolean {
    return this.tables.hasPrefix(key.table('voidNotes'));
  }

  caps(): readonly CapId[] {
    return this.idsIn('cap');
  }

  private idsIn(name: TableName): string[] {
    return this.tables.suffixes(key.table(name));
  }
}
