/**
 * Says what the past of each commit must be, from the commits' headers and from what their authors
 * had folded. It uses none of the code that chooses deps or indexes pasts.
 */
import assert from 'node:assert/strict';
import type { Commit } from '../../src/core/model/commit.js';
import type { CommitId } from '../../src/core/model/ids.js';
import type { CommitRef, History } from '../../src/repo/history/history.js';
import type { Replica } from '../../src/repo/replica.js';

interface MadeCommit {
  readonly ref: CommitRef;
  readonly prev: CommitId | null;
  readonly deps: readonly CommitId[];
  /** Includes the commit itself. */
  readonly past: ReadonlySet<CommitId>;
}

export class PastOracle {
  /** The commit that upgraded the workspace. */
  upgrade: CommitId | null = null;
  private readonly made = new Map<CommitId, MadeCommit>();

  /** Checks each commit that a process makes from now on. */
  watch({ intake, history }: Replica): void {
    for (const { ref } of foldedIn(history)) this.add(history.commit(ref));
    const checked = (accept: (commit: Commit) => void) => (commit: Commit) => {
      const { past, prev, deps } = this.add(commit);
      const missed = foldedIn(history).filter(({ id }) => !past.has(id));
      assert.deepEqual(missed, [], 'a commit’s past lacks what its author had');
      if (this.isAfterUpgrade(commit.id)) {
        const parents = prev === null ? deps : [prev, ...deps];
        const isImplied = (dep: CommitId): boolean =>
          parents.some((other) => other !== dep && this.made.get(other)!.past.has(dep));
        assert.deepEqual(deps.filter(isImplied), [], 'a commit in format 4 has a needless dep');
      }
      accept(commit);
    };
    intake.accept = checked(intake.accept.bind(intake));
    intake.acceptUnfolded = checked(intake.acceptUnfolded.bind(intake));
  }

  /** Checks a copy's answers about each pair of its commits. */
  check({ history }: Replica): void {
    const folded = foldedIn(history);
    for (const { id, ref } of folded) {
      const { past } = this.made.get(id)!;
      const frontier = this.newestByLog(past);
      const known = this.isAfterUpgrade(id) ? frontier : this.newestByLog(this.namedUpTo(id));
      assert.deepEqual(history.frontierOf(ref), frontier, 'a commit has a wrong past');
      for (const other of folded) {
        const { log } = other.ref;
        assert.equal(
          history.inPast(other.ref, ref),
          past.has(other.id),
          'a commit has a wrong past',
        );
        assert.equal(
          history.knows(ref, log),
          known.get(log) ?? -1,
          'a commit knows the wrong commits',
        );
      }
    }
  }

  /** Call it after the commit's parents, or for a copy that has only watched commits besides it. */
  private add({ id, log, header: { seq, prev, deps } }: Commit): MadeCommit {
    const parents = prev === null ? deps : [prev, ...deps];
    const past = new Set([id, ...parents.flatMap((parent) => [...this.made.get(parent)!.past])]);
    const made = { ref: { log, seq }, prev, deps, past };
    this.made.set(id, made);
    return made;
  }

  private isAfterUpgrade(id: CommitId): boolean {
    return this.upgrade !== null && this.made.get(id)!.past.has(this.upgrade);
  }

  /** What counts for earlier programs: a commit, those before it by `prev`, and all their deps. */
  private namedUpTo(id: CommitId | null): readonly CommitId[] {
    if (id === null) return [];
    const { prev, deps } = this.made.get(id)!;
    return [id, ...deps, ...this.namedUpTo(prev)];
  }

  private newestByLog(ids: Iterable<CommitId>): Map<string, number> {
    const refs = Array.from(ids, (id) => this.made.get(id)!.ref).sort((a, b) => a.seq - b.seq);
    return new Map(refs.map(({ log, seq }) => [log, seq]));
  }
}

/** The oldest first. */
export function foldedIn(history: History): readonly { id: CommitId; ref: CommitRef }[] {
  const commits = history.allLogs().flatMap((record) => {
    const log = history.logIdOf(record);
    return Array.from({ length: record.folded + 1 - record.firstSeq }, (_, at) => {
      const ref = { log, seq: record.firstSeq + at };
      return { ref, ...history.record(ref)! };
    });
  });
  commits.sort((a, b) => Number(a.hlc - b.hlc) || (a.ref.log < b.ref.log ? -1 : 1));
  return commits.map(({ id, ref }) => ({ id, ref }));
}
