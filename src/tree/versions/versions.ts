/**
 * Reads many versions of single files, for diffs, searches and blame. `repo/past/past.ts` folds a file
 * again for each moment, so a walk through its history would take quadratic time there.
 */
import { lowerBound, RecentCache } from '../../core/collections.js';
import { stampLog, stampTime, type Hlc } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { StrongChange } from '../../core/model/strong.js';
import type { FolderMove } from '../../crdt/tree.js';
import { Fold, type NodeRecord } from '../../repo/fold/api.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import type { Autosave } from '../../repo/indexQueries.js';
import {
  momentOfCommit,
  nodeOpsInCommits,
  momentWithout,
  type CommitMoment,
  type FoldedState,
  type Moment,
} from '../../repo/past/api.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import { View, type ViewEntry } from '../../repo/view.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { fileContentOf } from '../text/readFile.js';
import { fieldsShown, renderDocumentAtPath } from '../text/renderFile.js';
import { NodeVersions } from './nodeVersions.js';
import type { OldMerges } from './oldMerges.js';
import { SizedCache } from './sizedCache.js';

/** An ordinary commit, or a strong one. */
export type AnyCommit = CommitRef | StrongEntry;
type StrongEntry = Pick<StrongChange, 'index' | 'hlc'>;

export function keyOfCommit(commit: AnyCommit): string {
  return 'index' in commit ? String(commit.index) : commitKey(commit);
}

const NODES_CACHED_MIN = 64;
/** A walk through a history returns to its files again and again, and each return would replay one. */
const NODES_CACHED_BYTES = 48 * 1024 * 1024;
const NODE_BYTES = 8 * 1024;
const PASTS_CACHED_MIN = 16;

/** All commits made here must be flushed first. */
export class Versions {
  private readonly nodes = new SizedCache<NodeId, NodeVersions>(
    { least: NODES_CACHED_MIN, bytesMax: NODES_CACHED_BYTES },
    ({ document }) => NODE_BYTES + document.bytes,
  );
  /** Diffs and blame ask for the past of one commit several times in a row. */
  private readonly pasts = new RecentCache<string, CommitMoment>(PASTS_CACHED_MIN);
  /** The block that was last read of each log. */
  private readonly autosaves = new Map<LogId, ReadonlyMap<number, Autosave>>();
  private folderMoves: readonly FolderMove[] | undefined;

  /** `oldMerges` is for a walk through a long history. */
  constructor(
    readonly replica: ReplicaState,
    private readonly oldMerges: OldMerges | null = null,
  ) {}

  of(node: NodeId): NodeVersions {
    const known = this.nodes.get(node);
    const { updated, document } = this.replica.fold.node(node);
    // Another process may commit while a pager waits, and may replace checkpoints of the text.
    if (known?.present.updated === updated && known.present.document?.size === document?.size)
      return known;
    const versions = new NodeVersions(this.replica, node, this.oldMerges);
    this.nodes.set(node, versions);
    return versions;
  }

  timeOf(commit: AnyCommit): Hlc {
    return 'index' in commit ? commit.hlc : (this.replica.history.record(commit)?.hlc ?? 0n);
  }

  /** A commit with everything that its author had seen. */
  after(commit: AnyCommit): CommitMoment {
    return this.pasts.getOrInsertComputed(keyOfCommit(commit), () =>
      momentOfCommit(this.replica, commit),
    );
  }

  /** The same without the commit itself. */
  before(commit: AnyCommit): CommitMoment {
    return momentWithout(this.after(commit), commit);
  }

  /**
   * Of some commits of one log, oldest first, returns the last ones between which their author
   * received no change of a worknode.
   */
  lastStretch(node: NodeId, commits: readonly CommitRef[]): readonly CommitRef[] {
    if (commits.length < 2) return commits;
    const versions = this.of(node);
    const receivedBy = (ref: CommitRef): string => {
      const moment = this.after(ref);
      const others = versions.newestCommits(moment.frontier).filter(({ log }) => log !== ref.log);
      return JSON.stringify([others, versions.strongWritesAt(moment).length]);
    };
    const all = receivedBy(commits.at(-1)!);
    const isEarlier = (at: number): boolean => receivedBy(commits[at]!) !== all;
    return isEarlier(0) ? commits.slice(lowerBound(commits.length, isEarlier)) : commits;
  }

  /** The worknodes that a commit has ops on. For most autosaves, it needn't read the commit. */
  nodesIn(ref: CommitRef): ReadonlySet<NodeId> {
    const { log, seq } = ref;
    if (this.autosaves.get(log)?.has(seq) !== true)
      this.autosaves.set(log, this.replica.index.autosavesNear(ref));
    const indexed = this.autosaves.get(log)?.get(seq)?.nodes;
    return new Set(
      indexed ?? Array.from(nodeOpsInCommits(this.replica, [ref]), ({ node }) => node),
    );
  }

  /** Like `nodesIn`, for some worknodes. If they are few, it asks the index and not the commit. */
  nodesAmong(nodes: ReadonlySet<NodeId>, ref: CommitRef): readonly NodeId[] {
    if (nodes.size > (this.replica.history.record(ref)?.ops ?? 0))
      return [...this.nodesIn(ref)].filter((node) => nodes.has(node));
    const upToCommit = new Map([[ref.log, ref.seq]]);
    return [...nodes].filter((node) => this.of(node).newestCommits(upToCommit)[0]?.seq === ref.seq);
  }

  /** The folders that a live commit has moved. */
  foldersMovedIn(ref: CommitRef): readonly NodeId[] {
    const moves = (this.folderMoves ??= this.replica.index.folderMoves());
    const { hlc = 0n, ops = 0 } = this.replica.history.record(ref) ?? {};
    const countBefore = (time: Hlc): number =>
      lowerBound(moves.length, (at) => stampTime(moves[at]!.at) < time);
    return moves
      .slice(countBefore(hlc), countBefore(hlc + BigInt(ops)))
      .filter(({ at, live }) => live && stampLog(at) === ref.log)
      .map(({ node }) => node);
  }

  /** Read worknodes from it by their ids. Its look-ups by path and its listings are today's. */
  stateAt(moment: Moment): FoldedState {
    const fold = new VersionFold(this, moment);
    return { source: this.replica, fold, view: new VersionView(this, moment, fold) };
  }
}

/** A file's text with its fields, even if the file is deleted. Null if it isn't text. */
export function textIn(state: FoldedState, node: NodeId): string | null {
  const [content, path] = [state.view.content(node), lastKnownPath(state.view, node)];
  if (content.kind !== 'text') return fileContentOf(state, node, path)?.text ?? null;
  return renderDocumentAtPath(content.text, path, fieldsShown(state, node)).text;
}

class VersionFold extends Fold {
  private readonly records = new Map<NodeId, NodeRecord>();

  constructor(
    private readonly versions: Versions,
    private readonly moment: Moment,
  ) {
    const { history, ports } = versions.replica;
    super(history, ports.diamondTypes);
  }

  override node(id: NodeId): NodeRecord {
    return this.records.getOrInsertComputed(id, () => this.versions.of(id).recordAt(this.moment));
  }

  shows(id: NodeId): boolean {
    const isPurged = this.versions.replica.purges.scope.nodes.has(id);
    return !isPurged && this.isVisibleByItself(this.node(id));
  }
}

class VersionView extends View {
  constructor(
    private readonly versions: Versions,
    private readonly moment: Moment,
    private readonly records: VersionFold,
  ) {
    const { history, blobs, ws } = versions.replica;
    super(history, records, blobs, ws);
  }

  override text(node: NodeId): string {
    return this.strongText(node) ?? this.versions.of(node).document.textAt(this.moment.frontier);
  }

  /** Has the name that the author gave, without the suffix that tells namesakes apart. */
  override entryOf(node: NodeId): ViewEntry | null {
    const name = this.record(node).placed?.name;
    if (name === undefined || !this.records.shows(node)) return null;
    const path = this.placedPath(node) ?? lastKnownPath(this.versions.replica.view, node);
    return { path, name, node, type: this.typeOf(node), united: [node] };
  }

  /** Null if a folder is unknown, or concurrent moves have put folders into each other. */
  private placedPath(node: NodeId): string | null {
    const names = new Map<NodeId, string>();
    for (let at = node; at !== this.versions.replica.root;) {
      const { placed } = this.record(at);
      if (placed === null || names.has(at)) return null;
      names.set(at, placed.name);
      at = placed.parent;
    }
    return [...names.values()].reverse().join('/');
  }
}
