/**
 * This copy's notes on conflicts, which the conflicts file shows. An edit of the place closes a
 * conflict on every device. But with automatic commits, the editor's user may never have seen the
 * other version. So the note of such a conflict stays until the user dismisses it.
 */
import { isDeepStrictEqual } from 'node:util';
import { showDevice, type NodeId } from '../../core/model/ids.js';
import { containsWholeWords } from '../../crdt/text/clashes.js';
import { AUTOSAVE_MESSAGE, liveCommitsAfter, type Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { SideName } from '../../tree/conflicts/chooseSide.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { isDatabaseFile } from '../../tree/text/fileBytes.js';
import { conflictCopyPath } from '../../tree/commit/databaseVersions.js';
import { conflictResult, type ConflictResult, type LosingValue } from '../results/conflict.js';
import type { Repository } from '../workspace/repository.js';
import { keyOf } from './questions.js';

export interface ConflictNote {
  /** Stays the same while the text around the conflict changes. */
  readonly key: string;
  readonly node: NodeId;
  readonly conflict: ConflictResult;
  /** True if an automatic commit has closed the conflict. */
  readonly isTypedOver?: true;
  /** True for a place of a lost race. */
  readonly isRace?: true;
  /** The files on this device that have the other versions. */
  readonly copies?: readonly string[];
  /** Why the user's last answer had no effect. */
  readonly refusal?: string;
}

export function noteOf(replica: Replica, each: Conflict): ConflictNote {
  const conflict = conflictResult(replica, each);
  const { id, kind, field, lost } = conflict;
  // One commit may have made the same change at several places of a whole text.
  const place = each.kind === 'text' && each.whole ? [conflict.kept, each.place.clash.nth] : [];
  const key = keyOf([
    id,
    kind,
    field,
    lost.map(({ by, hlc, value }) => [by, hlc, value]),
    ...place,
  ]);
  return { key, node: each.node, conflict };
}

/** The answer of `wn conflicts --resolve` that leaves the file as it is, or else the other one. */
export function sideOf({ mine, theirs, kept }: ConflictResult, keepsFile: boolean): SideName {
  if (![mine, theirs].some((side) => isDeepStrictEqual(side, kept)))
    return keepsFile ? 'kept' : 'lost';
  return isDeepStrictEqual(mine, kept) === keepsFile ? 'mine' : 'theirs';
}

/** The kinds of conflicts that an edit closes. */
const CLOSED_BY_EDITS: ReadonlySet<Conflict['kind']> = new Set(['text', 'field', 'type', 'body']);

/**
 * Of the notes whose conflicts are closed, returns those that the user should still see. `since`
 * is the frontier at which the others were last open.
 */
export function typedOverNotes(
  replica: Replica,
  closed: readonly ConflictNote[],
  since: Frontier,
): readonly ConflictNote[] {
  const edits = closed.some(({ isTypedOver }) => !isTypedOver)
    ? automaticEdits(replica, since)
    : null;
  const self = showDevice(replica.device);
  const concernsThisDevice = ({ node, conflict: { lost } }: ConflictNote): boolean => {
    const editors = edits?.get(node);
    return (
      editors !== undefined && (editors.has(replica.device) || lost.some(({ by }) => by === self))
    );
  };
  return closed.flatMap((note): ConflictNote[] => {
    const path = replica.view.pathOf(note.node);
    if (path === null || note.isRace || !CLOSED_BY_EDITS.has(note.conflict.kind)) return [];
    if (!(note.isTypedOver ?? concernsThisDevice(note)) || isLostTextBack(replica, note)) return [];
    const { key, node, conflict } = note;
    return [{ key, node, conflict: { ...conflict, path }, isTypedOver: true }];
  });
}

/**
 * Each write to a database in conflict closes a note, but loses no version. Only a note that explains
 * a conflict copy is worth keeping.
 */
export function isOutdatedDatabaseNote(
  { replica, work }: Repository,
  { conflict }: ConflictNote,
): boolean {
  const { kind, path, lost } = conflict;
  const hasCopy = ({ value }: LosingValue): boolean => {
    const { hash = '' } = (value ?? {}) as { readonly hash?: string };
    return replica.view.entry(conflictCopyPath(path, hash)) !== null;
  };
  return kind === 'body' && isDatabaseFile(work.dir, path) && !lost.some(hasCopy);
}

/** The devices that edited each file in commits without a message. Omits resolved files. */
function automaticEdits(
  { history, fold }: Replica,
  since: Frontier,
): ReadonlyMap<NodeId, Set<string>> {
  const editors = new Map<NodeId, Set<string>>();
  const resolved = new Set<NodeId>();
  for (const commit of liveCommitsAfter(history, since)) {
    const { dev } = commit.header;
    const message = fold.groups.of(commit).find((group) => group?.msg)?.msg;
    for (const { node } of fold.groups.nodeOps(commit)) {
      if (!message || message === AUTOSAVE_MESSAGE)
        editors.set(node, (editors.get(node) ?? new Set<string>()).add(dev));
      else if (message.startsWith('resolve ')) resolved.add(node);
    }
  }
  for (const node of resolved) editors.delete(node);
  return editors;
}

/** Looks only near the place, because a short text may also occur elsewhere in the file. */
const NEAR_LINES = 3;

function isLostTextBack({ view }: Replica, { node, conflict }: ConflictNote): boolean {
  const lost = conflict.lost[0]?.value;
  if (conflict.place === undefined || typeof lost !== 'string') return false;
  // A deletion that lost has no text that the user could miss.
  if (lost.trim() === '') return true;
  if (view.content(node).kind !== 'text') return false;
  const { line } = conflict.place;
  const length = `${lost}${String(conflict.kept)}`.split('\n').length;
  const near = view
    .text(node)
    .split('\n')
    .slice(Math.max(0, line - 1 - NEAR_LINES), line + length + NEAR_LINES);
  // The user may have joined two list items into one, which needs only one bullet.
  const [bullet = ''] = /^\P{L}*\s(?=\p{L})/u.exec(lost) ?? [];
  const words = String(conflict.kept).startsWith(bullet) ? lost.slice(bullet.length) : lost;
  return containsWholeWords(near.join('\n'), words.trim());
}
