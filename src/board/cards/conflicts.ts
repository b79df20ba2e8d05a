/** Lists open conflicts with their two sides, and resolves them. */
import { isDeepStrictEqual } from 'node:util';
import { WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import { commitsOfLateWork } from '../../tree/conflicts/lateWork.js';
import { resolveConflicts } from '../../tree/conflicts/resolve.js';
import { listOpenConflicts, type OpenConflicts } from '../../app/trouble/openConflicts.js';
import { answerRace, noteOfRace } from '../../app/trouble/shownRaces.js';
import { NOTHING_COMMITTED } from '../../app/strong/strongCommit.js';
import {
  conflictFieldName,
  conflictResult,
  keptAuthor,
  nameWithCopy,
  type LosingValue,
} from '../../app/results/conflict.js';
import { countWithNoun } from '../../app/results/counted.js';
import { sideOf, type ConflictNote } from '../../app/trouble/conflictNotes.js';
import { keyOf } from '../../app/trouble/questions.js';
import type { BoardSession } from './session.js';
import { filesChangedBy } from './history.js';
import type {
  CardConflict,
  CardConflictSide,
  ConflictList,
  Json,
  ResolveConflictRequest,
} from './types.js';
import { joinNotes, canJoin } from '../../tree/conflicts/joinNotes.js';

const LISTED_MAX = 100;

type Viewer = Pick<BoardSession, 'repository' | 'isGuest'>;

/** A guest gets no lost races, because they concern the folder of the device that runs the board. */
export async function conflictsFor(
  { repository, isGuest }: Viewer,
  under?: readonly string[],
): Promise<OpenConflicts> {
  if (isGuest) return { shared: listConflicts(repository.replica, under), races: [] };
  return listOpenConflicts(repository, under);
}

/** Also has the conflicts of folders and of deleted files, which no card shows. */
export async function loadConflicts(
  viewer: Viewer,
  under?: readonly string[],
): Promise<ConflictList> {
  const { replica } = viewer.repository;
  const { shared, races } = await conflictsFor(viewer, under);
  const item = ({ node, path }: Pick<Conflict, 'node' | 'path'>, conflict: CardConflict) => ({
    id: showId(node),
    path,
    isThere: replica.view.entryOf(node)?.type === 'file',
    conflict,
  });
  const items = [
    ...shared.slice(0, LISTED_MAX).map((each) => item(each, toCardConflict(replica, each))),
    ...races.slice(0, LISTED_MAX).map((each) => item(each, raceOnCard(noteOfRace(replica, each)))),
  ];
  return { items, total: shared.length + races.length };
}

function raceOnCard({ key, conflict }: ConflictNote): CardConflict {
  const { kind, field, place, mine, theirs, lost, isUncommitted } = conflict;
  const authors = [place?.keptBy ?? null, lost[0] ?? null];
  const [own = null, winner = null] = isUncommitted ? authors : authors.toReversed();
  // A card shows what is committed, which is the winner's version.
  const sides = [side('theirs', theirs, winner), side('mine', mine, own)];
  return { key, kind, about: place ? `line ${place.line}` : (field ?? kind), sides, isRace: true };
}

/** Throws `not_found` if the conflict is no longer open. */
export async function resolveConflict(
  viewer: Viewer,
  id: string,
  { key, keep }: ResolveConflictRequest,
): Promise<CommitOutcome> {
  const { replica, work, own } = viewer.repository;
  const { races } = await conflictsFor(viewer);
  const race = races.map((each) => noteOfRace(replica, each)).find((note) => note.key === key);
  if (race !== undefined && keep !== 'join') {
    await answerRace(viewer.repository, race, { take: keep });
    return NOTHING_COMMITTED;
  }
  const matches = (found: Conflict): boolean =>
    conflictKey(found) === key &&
    [found, ...(found.kind === 'name' ? found.others : [])].some(({ node }) => showId(node) === id);
  const found = listConflicts(replica).find(matches);
  if (found !== undefined) {
    if (keep === 'join') return joinNotes(work, { path: found.path, matches }, own);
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
      const { keptBy, lostBy, lost, nth } = conflict.place.clash;
      const ops = [keptBy, lostBy].map(({ log, seq, index }) => [log, seq, index]);
      // Two commits may clash at several places.
      return ['text', ...ops, keyOf([lost, conflict.place.shown, nth])].join();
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
  const keptBy = place?.keptBy ?? keptAuthor(replica, found);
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
    ...(canJoin(replica, found) && { canJoin: true }),
  };
}

function side(
  keep: CardConflictSide['keep'],
  value: unknown,
  by: Pick<LosingValue, 'by' | 'byName' | 'time' | 'copy'> | null,
): CardConflictSide {
  return {
    keep,
    value: (value ?? null) as Json,
    by: by === null ? null : { device: by.by, name: nameWithCopy(by) },
    time: by?.time ?? null,
  };
}
