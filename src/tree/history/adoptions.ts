/**
 * Finds the revoked changes that were adopted already. The log itself records it: the message of an
 * adopting commit names the changes. An adoption that was undone doesn't count.
 */
import { compareStrings } from '../../core/collections.js';
import {
  commitsNewestFirst,
  commitsOfChange,
  frontierNow,
  type CommitRef,
} from '../../repo/history/api.js';
import { revokedChanges, type RevokedChange } from '../../repo/upkeep/api.js';
import type { Replica } from '../../repo/replica.js';
import { ADOPTION_PREFIX, withoutUndoPrefixes } from './quotedMessages.js';
import { commitMessageOf, shortCommitId, undoTargetPrefix } from './undoMessage.js';

export interface Quarantine {
  /** Newest first. */
  readonly waiting: readonly RevokedChange[];
  readonly adopted: readonly RevokedChange[];
  /** Commits that adopted changes, undid an adoption, or redid one. */
  readonly standIns: readonly CommitRef[];
}

export function quarantineOf(replica: Replica): Quarantine {
  const { history } = replica;
  const changes = revokedChanges(replica);
  const oldest = changes.at(-1)?.hlc;
  if (oldest === undefined) return { waiting: [], adopted: [], standIns: [] };
  const undone = new Set<string>();
  const adopted = new Set<RevokedChange>();
  const standIns: CommitRef[] = [];
  for (const commit of commitsNewestFirst(history, frontierNow(history))) {
    // A commit that adopts a change is later than that change.
    if (commit.record.hlc < oldest) break;
    if (commit.record.part || commit.record.state !== 'live') continue;
    const isVoid = undone.has(shortCommitId(commit.record.id));
    const undoes = undoTargetPrefix(replica, commit);
    if (undoes !== null && !isVoid) undone.add(undoes);
    const named = ADOPTION_PREFIX.exec(withoutUndoPrefixes(commitMessageOf(replica, commit)))?.[1];
    if (named === undefined) continue;
    standIns.push(...commitsOfChange(replica.history, commit));
    if (undoes !== null || isVoid) continue;
    for (const run of named.split(' ')) {
      for (const change of namedBy(changes, run)) adopted.add(change);
    }
  }
  return {
    waiting: changes.filter((change) => !adopted.has(change)),
    adopted: changes.filter((change) => adopted.has(change)),
    standIns,
  };
}

/**
 * The message of an adopting commit. It lists the adopted changes, consecutive ones as
 * `FIRST..LAST`.
 */
export function adoptionMessage(changes: readonly RevokedChange[]): string {
  const runs: { readonly first: RevokedChange; last: RevokedChange }[] = [];
  const inOrder = changes.toSorted((a, b) => compareStrings(a.log, b.log) || a.first - b.first);
  for (const change of inOrder) {
    const run = runs.at(-1);
    if (run?.last.log === change.log && run.last.last + 1 === change.first) run.last = change;
    else runs.push({ first: change, last: change });
  }
  const names = runs.map(({ first, last }) =>
    first === last
      ? shortCommitId(first.id)
      : `${shortCommitId(first.id)}..${shortCommitId(last.id)}`,
  );
  return `adopt ${names.join(' ')}`;
}

function namedBy(changes: readonly RevokedChange[], run: string): readonly RevokedChange[] {
  const [first, end = first] = run
    .split('..')
    .map((name) => changes.find(({ id }) => shortCommitId(id) === name))
    .filter((change) => change !== undefined);
  if (first === undefined || end === undefined) return [];
  return changes.filter(
    ({ log, last: at }) => log === first.log && at >= first.last && at <= end.last,
  );
}
