/**
 * The further deps that a change needs in a workspace of format 1 to 3, which `wn init` still makes. In
 * such commits, deletes, revocations and the bases of text ops count only what a log has named itself
 * (`History.knows`). Without these deps, every copy takes a delete for concurrent with edits that its
 * author has seen, and the deleted file comes back. So a change names each log that has moved. Only a
 * runner leaves out the other runners that its change doesn't concern.
 */
import { stampLog } from '../core/model/hlc.js';
import type { LogId, NodeId } from '../core/model/ids.js';
import { ATTRIBUTE, targetOf, type Op } from '../core/model/op.js';
import type { Draft } from './draft.js';
import type { NodeRecord } from './fold/node.js';
import type { CommitRef, History } from './history/history.js';
import type { ReplicaState } from './replicaState.js';

export class DepsBeforeFormat4 {
  /** Logs whose newest folded commit the author's log hasn't named. Null if unknown. */
  private moved: Set<LogId> | null = null;

  constructor(private readonly replica: ReplicaState) {}

  /** Call it when the index or the author's log has changed in another way than `note…` says. */
  forget(): void {
    this.moved = null;
  }

  /** For commits of other logs than the author's. */
  noteFolded(log: LogId): void {
    this.moved?.add(log);
  }

  noteNamed(deps: readonly CommitRef[]): void {
    for (const { log } of deps) this.moved?.delete(log);
  }

  /** `previous` is the commit before the change. */
  logsFor(draft: Draft, previous: CommitRef | null, isRunner: boolean): Iterable<LogId> {
    const { history } = this.replica;
    const moved = (this.moved ??= this.movedSince(previous));
    return isRunner && moved.size > 0
      ? logsForRunner(history, moved, logsConcernedBy(this.replica, draft))
      : moved;
  }

  private movedSince(previous: CommitRef | null): Set<LogId> {
    const { history } = this.replica;
    const moved = new Set<LogId>();
    for (const record of history.allLogs()) {
      const log = history.logIdOf(record);
      const named = previous === null ? -1 : history.knows(previous, log);
      if (record.folded >= record.firstSeq && named < record.folded) moved.add(log);
    }
    return moved;
  }
}

/** Those of the `moved` logs that a runner names. */
export function logsForRunner(
  history: History,
  moved: Iterable<LogId>,
  concerned: ReadonlySet<LogId> | 'all',
): Iterable<LogId> {
  if (concerned === 'all') return moved;
  return [...moved].filter((log) => concerned.has(log) || !history.isRunnerLog(log));
}

export function logsConcernedBy(replica: ReplicaState, draft: Draft): ReadonlySet<LogId> | 'all' {
  const { authority, fold, history, view } = replica;
  if (draft.decidesOnPast) return 'all';
  const logs = new Set<LogId>();
  const folders = new Set<NodeId>(draft.parents);
  const needAllWriters = new Set<NodeId>();
  for (const op of draft.planned()) {
    const node = targetOf(op);
    if (node === null) continue;
    // A second delete of a folder also depends on what was moved out of it since the first.
    if (op.op === 'delete' && fold.node(node).deletes.length > 0) return 'all';
    if (op.op === 'place') folders.add(op.parent);
    if (!isPlainEdit(replica, node, op)) needAllWriters.add(node);
    if (op.op !== 'text') continue;
    for (const { log } of [...(op.base ?? []), ...(op.instead ?? [])])
      if (log !== null) logs.add(log);
  }
  const targets = [...draft.targets].filter((node) => node !== null);
  for (const node of targets) {
    const { touches, document } = fold.node(node);
    const needsAll = needAllWriters.has(node);
    if (needsAll) for (const log of touches.keys()) logs.add(log);
    else for (const { log } of history.newestOf(touches)) logs.add(log);
    // A merge of fields with text rebuilds the author's text (`tree/commit/mergeForms.ts`).
    const needsWholeText = needsAll || view.fields(node).size > 0;
    for (const { log } of (needsWholeText ? document?.last.values() : document?.heads) ?? [])
      logs.add(log);
  }
  const chains = [...targets, ...folders].flatMap((node) => authority.creationChainOf(node) ?? []);
  for (const node of new Set(chains))
    for (const log of logsThatPlaced(fold.node(node))) logs.add(log);
  return logs;
}

/**
 * True if it is enough to name the worknode's newest writers. That isn't so for a file in another
 * encoding, for bytes that replace a text, or where the op may settle a conflict with the group.
 */
function isPlainEdit({ view }: ReplicaState, node: NodeId, op: Op): boolean {
  const { document, strong } = view.record(node);
  if (view.attribute(node, ATTRIBUTE.encoded) === true) return false;
  if ([...(strong?.fields.values() ?? [])].some(({ ignored }) => ignored)) return false;
  if (op.op !== 'field') return op.op === 'text';
  return document === null || (op.path[0] !== ATTRIBUTE.body && op.path[0] !== ATTRIBUTE.format);
}

/** The logs that have created, moved, deleted or revived a worknode. */
function logsThatPlaced({ created, moves, deletes, revived }: NodeRecord): readonly LogId[] {
  const placements = created === null ? moves : [created, ...moves];
  return [
    ...placements.map(({ at }) => stampLog(at)),
    ...deletes.map(({ log }) => log),
    ...revived.keys(),
  ];
}
