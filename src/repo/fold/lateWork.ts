/**
 * Finds late work: changes that were made under a claim, but that the claim's next holder began
 * without. They fold like any others. This index only lets `wn conflicts` list them.
 *
 * A commit names its claim by a mark (`core/model/claimMark.ts`), and `claimHistory.ts` knows what
 * each holder began with. A new mark or claim updates only the claims that it concerns. The result
 * doesn't depend on the order of arrival, and listing reads only the work that is still open.
 */
import { list } from '../../core/encoding/codec.js';
import {
  claimKey,
  claimMarkNumber,
  claimMarksOf,
  entryPartOf,
  hasClaimMarks,
  type ClaimKey,
  type ClaimMark,
  type ClaimMarkKind,
} from '../../core/model/claimMark.js';
import type { Commit } from '../../core/model/commit.js';
import type { NodeId } from '../../core/model/ids.js';
import type { StrongChange } from '../../core/model/strong.js';
import { commitsOfChange } from '../history/change.js';
import { commitKey, type CommitRef, type History } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';
import { CLAIM_KEY, keyOfClaim, type ClaimHistory, type ClaimRecord } from './claimHistory.js';
import type { OpGroupCache } from './ops.js';

const CLAIM_KEYS = list('claims', CLAIM_KEY);

/** The open late work of one claim on one worknode. */
export interface LateWork {
  readonly claim: ClaimRecord;
  /** The claim whose holder began without this work. */
  readonly next: ClaimRecord;
  /** The last commit of each change, oldest first. */
  readonly changes: readonly CommitRef[];
}

interface MarkedChange {
  /** The change's last commit. */
  readonly ref: CommitRef;
  readonly kind: ClaimMarkKind;
}

export class LateWorkIndex {
  /** Cached, because one decision can settle thousands of worknodes. */
  private lastDecision: { readonly name: string; readonly nodes: ReadonlySet<NodeId> } | null =
    null;

  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly groups: OpGroupCache,
    private readonly claims: ClaimHistory,
  ) {}

  /** The worknodes with open late work. */
  nodes(): readonly NodeId[] {
    return this.tables.suffixes(key.table('lateWork'));
  }

  has(node: NodeId): boolean {
    return this.tables.has(key.lateWork(node));
  }

  /** Returns a function that looks up open late work, and reads each claim's commits only once. */
  reader(): (node: NodeId) => readonly LateWork[] {
    const known = new Map<ClaimKey, ReadonlyMap<NodeId, LateWork>>();
    return (node) =>
      this.claimsLateOn(node).flatMap((name) => {
        const claim = this.claims.claim(name);
        if (claim === null) return [];
        const open = known.getOrInsertComputed(name, () =>
          this.openWork(claim, this.changesUnder(name)),
        );
        return open.get(node) ?? [];
      });
  }

  // Events of the fold

  /** Notes entries of the strong log. `tokens` has the fencing tokens by entry. */
  noteEntries(changes: readonly StrongChange[], tokens: ReadonlyMap<number, number>): void {
    for (const change of changes) {
      const token = tokens.get(change.index) ?? change.index;
      for (const followed of this.claims.add(change, token)) this.update(followed);
    }
  }

  /** Notes the marks of a folded commit. A change counts once its last commit is folded. */
  noteCommit(commit: Commit): void {
    if (commit.header.kind === 'part' || !hasClaimMarks(commit)) return;
    const ref = { log: commit.log, seq: commit.header.seq };
    const log = this.history.log(ref.log)?.number ?? 0;
    for (const { kind, key: name } of this.marksOfChange(ref, commit)) {
      this.tables.setFlag(key.claimMark(name, claimMarkNumber(kind), log, ref.seq));
      if (kind === 'settled') this.updateClaimsOfEntry(name);
      else this.addWork(this.claims.claim(name), [{ ref, kind }]);
    }
  }

  /** Updates the claims of commits that became void, or live again. */
  noteVerdicts(commits: readonly CommitRef[]): void {
    const marks = commits.flatMap((ref) =>
      this.marksOfChange(commitsOfChange(this.history, ref).at(-1) ?? ref),
    );
    for (const entry of new Set(marks.map((mark) => entryPartOf(mark.key)))) {
      this.updateClaimsOfEntry(entry);
    }
  }

  // Deciding what is late

  private updateClaimsOfEntry(name: ClaimKey): void {
    for (const claim of this.claims.claimsOfEntry(name)) this.update(claim);
  }

  /** Decides again about all work of a claim. */
  private update(claim: ClaimRecord): void {
    const name = keyOfClaim(claim);
    for (const node of this.tables.suffixes(key.lateNodesOf(name))) this.setLate(name, node, false);
    this.addWork(claim, this.changesUnder(name));
  }

  private addWork(claim: ClaimRecord | null, changes: readonly MarkedChange[]): void {
    if (claim === null) return;
    for (const node of this.openWork(claim, changes).keys()) {
      this.setLate(keyOfClaim(claim), node, true);
    }
  }

  /** Those of a claim's changes that are late and not settled, by the worknodes that they touch. */
  private openWork(
    claim: ClaimRecord,
    changes: readonly MarkedChange[],
  ): ReadonlyMap<NodeId, LateWork> {
    const open = new Map<NodeId, LateWork & { readonly changes: CommitRef[] }>();
    const next = this.claims.claim(claim.next);
    if (next === null) return open;
    for (const { ref, kind } of changes) {
      const isByOwner = this.history.log(ref.log)?.dev === claim.owner;
      if (!isByOwner || this.claims.beganWith(next, ref)) continue;
      for (const node of this.nodesChangedBy(ref)) {
        if ((kind === 'file' && node !== claim.node) || this.isSettled(claim, node, ref)) continue;
        open.getOrInsertComputed(node, () => ({ claim, next, changes: [] })).changes.push(ref);
      }
    }
    return open;
  }

  /** The deciding change must have an op on the worknode, which proves the right to change it. */
  private isSettled({ entry }: ClaimRecord, node: NodeId, ref: CommitRef): boolean {
    return this.marked(claimKey(entry, node), 'settled').some(
      (decision) => this.history.inPast(ref, decision) && this.nodesOfDecision(decision).has(node),
    );
  }

  private nodesOfDecision(ref: CommitRef): ReadonlySet<NodeId> {
    const states = commitsOfChange(this.history, ref).map((part) => this.history.record(part));
    const name = states.map((part) => `${part?.id} ${part?.state}`).join();
    if (this.lastDecision?.name !== name) {
      this.lastDecision = { name, nodes: this.nodesChangedBy(ref) };
    }
    return this.lastDecision.nodes;
  }

  /** Leaves out new folders: the files in them stand for the change. */
  private nodesChangedBy(last: CommitRef): ReadonlySet<NodeId> {
    const nodes = new Set<NodeId>();
    for (const ref of commitsOfChange(this.history, last)) {
      if (this.history.record(ref)?.state !== 'live') continue;
      for (const { node, op } of this.groups.nodeOps(this.history.commit(ref)))
        if (op.op !== 'create' || op.type !== 'folder') nodes.add(node);
    }
    return nodes;
  }

  // Marks

  /** The last commit of a change has marks if any has. Earlier ones hold those that didn't fit. */
  private marksOfChange(last: CommitRef, decoded?: Commit): readonly ClaimMark[] {
    const { history, groups } = this;
    if (history.record(last) === null) return [];
    const lastCommit = decoded ?? history.commit(last);
    if (!hasClaimMarks(lastCommit)) return [];
    return commitsOfChange(history, last).flatMap((ref) => {
      const commit = ref.seq === last.seq ? lastCommit : history.commit(ref);
      return claimMarksOf(commit, groups.of(commit));
    });
  }

  /** The last commit of each change with this mark. */
  marked(name: ClaimKey, kind: ClaimMarkKind): readonly CommitRef[] {
    const rows = this.tables.suffixes(key.claimMarks(name, claimMarkNumber(kind)));
    return rows.map((row) => this.history.refOfKey(row));
  }

  /** The changes that were made under a claim, oldest first. */
  private changesUnder(name: ClaimKey): readonly MarkedChange[] {
    const changes = (['file', 'change'] as const).flatMap((kind) =>
      this.marked(name, kind).map((ref) => ({ ref, kind, at: this.history.stampOf(ref) })),
    );
    const distinct = new Map(changes.map((change) => [commitKey(change.ref), change]));
    return [...distinct.values()].sort((a, b) => (a.at < b.at ? -1 : 1));
  }

  // The open work, by worknode and by claim

  private claimsLateOn(node: NodeId): readonly ClaimKey[] {
    return this.tables.read(key.lateWork(node), CLAIM_KEYS) ?? [];
  }

  private setLate(name: ClaimKey, node: NodeId, isLate: boolean): void {
    const others = this.claimsLateOn(node).filter((other) => other !== name);
    const names = isLate ? [...others, name].sort() : others;
    if (names.length === 0) this.tables.remove(key.lateWork(node));
    else this.tables.write(key.lateWork(node), CLAIM_KEYS, names);
    this.tables.setFlag(key.lateNodesOf(name) + node, isLate);
  }
}
