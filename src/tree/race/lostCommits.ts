/**
 * Reads the edits of ordinary commits that a strong commit has overruled, as the two versions that a
 * three-way merge needs. Only reads.
 */
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { CommitRef, Frontier } from '../../repo/history/api.js';
import { stateAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { overruledWrites } from '../fields/overruled.js';
import { mergeLostEdit, withOtherSides, type MergeRules } from './textPlaces.js';

/** The commits of one log that have lost at one file, from the seq `first` to `last`. */
export interface LostCommits {
  readonly node: NodeId;
  readonly log: LogId;
  readonly first: number;
  readonly last: number;
}

export function lostCommitsAmong(node: NodeId, refs: readonly CommitRef[]): readonly LostCommits[] {
  const sorted = refs.toSorted((a, b) => a.seq - b.seq);
  return [...Map.groupBy(sorted, ({ log }) => log)].map(([log, own]) => {
    return { node, log, first: own[0]!.seq, last: own.at(-1)!.seq };
  });
}

/** The commits that are an open conflict with the group's version of a file. */
export function overruledCommits(replica: Replica, node: NodeId): readonly LostCommits[] {
  const refs = [...(replica.view.record(node).strong?.fields.values() ?? [])]
    .flatMap((field) => (field.ignored ? overruledWrites(replica, node, field) : []))
    .map(({ ref }) => ref);
  return lostCommitsAmong(node, refs);
}

export function frontierUpTo({ history }: Replica, commit: CommitRef, seq = commit.seq): Frontier {
  return new Map(history.frontierOf(commit)).set(commit.log, seq);
}

/** What the author of a commit had, with its own log up to `seq`. */
export function stateOfAuthor(replica: Replica, commit: CommitRef, seq = commit.seq): FoldedState {
  const seen = replica.index.strongIndexSeenAt(commit);
  return stateAtFrontier(replica, frontierUpTo(replica, commit, seq), seen);
}

export function statesAround(
  replica: Replica,
  { log, first, last }: LostCommits,
): readonly [before: FoldedState, after: FoldedState] {
  return [
    stateOfAuthor(replica, { log, seq: first }, first - 1),
    stateOfAuthor(replica, { log, seq: last }),
  ];
}

/** The `decided` text with the edit of these commits, and with `side` at each disputed place. */
export function withLostEdit(
  replica: Replica,
  rules: MergeRules,
  lost: LostCommits,
  decided: string,
  side: 'winner' | 'loser',
): string {
  const [before, after] = statesAround(replica, lost).map(({ view }) => view.content(lost.node));
  if (after?.kind !== 'text') return decided;
  const base = before?.kind === 'text' && before.text !== '' ? before.text : null;
  const path = replica.view.pathOf(lost.node) ?? '';
  const merged = mergeLostEdit(path, rules, { base, decided, edit: after.text });
  return (side === 'winner' ? merged : withOtherSides(merged)).text;
}
