/** Lists open conflicts with their two sides, and resolves them. */
import { isDeepStrictEqual } from 'node:util';
import { WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import { commitsOfLateWork } from '../../tree/conflicts/lateWork.js';
import { resolveConflicts } from '../../tree/conflicts/resolve.js';
import { authorship } from '../../app/results/authorship.js';
import { conflictFieldName, conflictResult, type LosingValue } from '../../app/results/conflict.js';
import { countWithNoun } from '../../app/results/counted.js';
import { sideOf } from '../../app/trouble/conflictNotes.js';
import type { Repository } from '../../app/workspace/repository.js';
import { filesChangedBy } from './history.js';
import type {
  CardConflict,
  CardConflictSide,
  ConflictList,
  Json,
  ResolveConflictRequest,
} from './types.js';

const LISTED_MAX = 100;

/** Also has the conflicts of folders and of deleted files, which no card shows. */
export function loadConflicts(replica: Replica): ConflictList {
  const all = listConflicts(replica);
  const items = all.slice(0, LISTED_MAX).map((found) => ({
    id: showId(found.node),
    path: found.path,
    isThere: replica.view.entryOf(found.node)?.type === 'file',
    conflict: toCardConflict(replica, found),
  }));
  return { items, total: all.length };
}

/** Throws `not_found` if the conflict is no longer open. */
export function resolveConflict(
  { replica, work, own }: Repository,
  id: string,
  { key, keep }: ResolveConflictRequest,
): Promise<CommitOutcome> {
  const matches = (found: Conflict): boolean =>
    conflictKey(found) === key &&
    [found, ...(found.kind === 'name' ? found.others : [])].some(({ node }) => showId(node) === id);
  const found = listConflicts(replica).find(matches);
  if (found !== undefined) {
    // A card calls the text of the file `theirs` unless it is `mine`. It may be neither.
    const isShown = keep === 'theirs' && sideOf(conflictResult(replica, found), true) === 'kept';
    const choice = { take: isShown ? 'kept' : keep } as const;
    return resolveConflicts(work, { path: found.path, matches, choice }, own);
  }
  throw new WnError('not_found', 'somebody has resolved this conflict already', {
    safe: 'nothing was changed',
  });
}

/** An id for a conflict that stays the same until it is resolved, even if the file changes. */
function conflictKey(conflict: Conflict): string {
  switch (conflict.kind) {
    case 'text': {
      const { keptBy, lostBy } = conflict.place.clash;
      return ['text', ...[keptBy, lostBy].map(({ log, seq, index }) => [log, seq, index])].join();
    }
    case 'field':
    case 'type':
    case 'body':
      return `${conflict.kind} ${conflictFieldName(conflict)}`;
    case 'late':
      return `late ${conflict.claim.token}`;
    default:
      return conflict.kind;
  }
}

export function toCardConflict(replica: Replica, found: Conflict): CardConflict {
  const { kind, field, kept, mine, theirs, lost, place, late, waiting } = conflictResult(
    replica,
    found,
  );
  if (late !== undefined && found.kind === 'late') {
    const [keep, undo] =
      mine === 'keep' ? (['mine', 'theirs'] as const) : (['theirs', 'mine'] as const);
    const [work = null] = lost;
    const holder = { device: late.next.owner, name: late.next.ownerName };
    const sides = [side(keep, work?.value, work), { ...side(undo, null, null), by: holder }];
    const files = filesChangedBy(replica, commitsOfLateWork(replica, found)).size;
    return { key: conflictKey(found), kind, about: late.claim, sides, files };
  }
  const more = waiting ? `, with ${countWithNoun(waiting.length, 'waiting change')}` : '';
  const keptBy = place?.keptBy ?? ('field' in found ? authorship(replica, found.field.at) : null);
  // A choice may add cells that wait to the row that shows.
  const isMine = isDeepStrictEqual(found.kind === 'text' ? found.place.kept : kept, mine);
  const other = isMine ? theirs : mine;
  const otherBy = lost.find(({ value }) => isDeepStrictEqual(value, other)) ?? lost[0] ?? null;
  return {
    key: conflictKey(found),
    kind,
    about: place === undefined ? (field ?? kind) : `line ${place.line}${more}`,
    sides: [
      side(isMine ? 'mine' : 'theirs', kept, keptBy),
      side(isMine ? 'theirs' : 'mine', other, otherBy),
    ],
  };
}

function side(
  keep: CardConflictSide['keep'],
  value: unknown,
  by: Pick<LosingValue, 'by' | 'byName' | 'time'> | null,
): CardConflictSide {
  return {
    keep,
    value: (value ?? null) as Json,
    by: by === null ? null : { device: by.by, name: by.byName },
    time: by?.time ?? null,
  };
}
