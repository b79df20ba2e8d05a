/**
 * Lists conflicts: concurrent changes that can't all show in the merged file. The file shows one;
 * the others are kept and listed here. Conflicts arise from concurrent writes of a field or a whole
 * content, deletes that concurrent work undid, equal names, moves to several places, and late work
 * under a claim. `resolve.ts` settles them.
 */
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { shownFields, type ShownField } from '../../crdt/registry.js';
import type { Placement } from '../../crdt/tree.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { readLostNotes } from '../commit/lostNotes.js';
import { wholeTextPlaces, type WholeTextPlaces } from '../race/wholeTextPlaces.js';
import { groupClashesByField, type FieldTextClashes } from './coveredClashes.js';
import { contentConflictSides, isFileWithoutStrongState } from '../text/contentSides.js';
import { waitingBehindStrongText } from '../text/hiddenWaiting.js';
import { resolveByLatestDate } from '../fields/latestDate.js';
import { areOnlyJobFiles } from '../history/jobRecords.js';
import { lateConflicts, type LateConflict } from './lateWork.js';
import { joinPath, parentPath, matchesPathFilter } from '../paths/names.js';
import type { TextClash } from './textClashes.js';
import { fieldsWithIgnoredWrites } from '../fields/overruled.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { editsLostToDelete } from './deletedEdits.js';
import { questionsOf, textPlacesOf } from './decideText.js';
import { strongBodyOf } from '../text/renderFile.js';
import { withFirstAuthors } from './reopenedWrites.js';
import { editsOfReplaced } from './replacedEdits.js';
import { losingMoves, conflictingDeletes } from './treeConflicts.js';
import { readConflictTally } from './conflictTally.js';

export type Conflict = { readonly node: NodeId; readonly path: string } & (
  | {
      /** The kind is `type` if a loser has another field type than the winner. */
      readonly kind: 'field' | 'type' | 'body';
      readonly field: ShownField;
      /** Text clashes within the field's value in the front matter. */
      readonly places?: readonly TextClash[];
    }
  /**
   * A place in a text that two people changed. The last one of a file has the changes that wait.
   * If a file has only such changes, each of them is a conflict.
   */
  | {
      readonly kind: 'text';
      readonly place: TextClash;
      readonly waiting?: readonly TextClash[];
      /** Set if the text is stored as one value. */
      readonly whole?: WholeTextPlaces;
    }
  | { readonly kind: 'delete'; readonly deletes: readonly CommitRef[] }
  /** Edits that a strong delete has removed, or that waited in a deleted file. `path` is the file's last path. */
  | { readonly kind: 'edit'; readonly edits: readonly Stamp[] }
  /**
   * `node` keeps the name. `others` show with a suffix, in the order in which they got the name.
   */
  | { readonly kind: 'name'; readonly others: readonly ViewEntry[] }
  /** Moves without effect, newest first: a later move won, or they would have made a cycle. */
  | { readonly kind: 'move'; readonly moves: readonly Placement[] }
  /** Edits that were made on a document which another device has replaced. The file has them. */
  | { readonly kind: 'replace'; readonly edits: readonly CommitRef[] }
  | LateConflict
);

export function countConflicts(replica: Replica): number {
  return readConflictTally(replica)?.count ?? listConflicts(replica).length;
}

/** Conflicts at or below the given paths, sorted by path. */
export function listConflicts(replica: Replica, under?: readonly string[]): readonly Conflict[] {
  return [...inWorknodes(replica), ...inNames(replica), ...lateConflicts(replica)]
    .filter((conflict) => pathsOfConflict(conflict).some((path) => matchesPathFilter(path, under)))
    .sort((a, b) => (a.path === b.path ? (a.kind < b.kind ? -1 : 1) : a.path < b.path ? -1 : 1));
}

/** The conflicts in one file, other than its name and late work. Looks at no other file. */
export function conflictsOfFile(replica: Replica, path: string): readonly Conflict[] {
  const node = replica.view.entry(path)?.node;
  return node !== undefined && hasConflict(replica, node)
    ? [...inWorknode(replica, node, path)]
    : [];
}

/** Whether a worknode has conflicts in its fields or content, with a delete or a move, or late work. */
export function hasConflict(replica: Replica, node: NodeId): boolean {
  if (replica.fold.lateWork.has(node) && lateConflicts(replica, [node]).length > 0) return true;
  if (!replica.view.record(node).conflict && replica.fold.documents.clashes(node).length === 0)
    return false;
  return [...inWorknode(replica, node, '')].length > 0;
}

/** Whether a worknode has conflicts of its own, or another one has its name. */
export function hasConflictOrSharedName(
  replica: Replica,
  { node, path, united }: ViewEntry,
): boolean {
  const { view } = replica;
  const { placed } = view.record(node);
  if (hasConflict(replica, node)) return true;
  if (placed === null) return false;
  const named = view.namedIn(parentPath(path), placed.name);
  return named.some((other) => !united.includes(other)) && !areOnlyJobFiles(replica, named);
}

/** The paths by which a user can select a conflict. */
export function pathsOfConflict(conflict: Conflict): readonly string[] {
  const others = conflict.kind === 'name' ? conflict.others.map((other) => other.path) : [];
  return [conflict.path, ...others];
}

function* inWorknodes(replica: Replica): Iterable<Conflict> {
  for (const node of replica.index.contestedNodes()) {
    const path = replica.view.pathOf(node);
    if (path !== null) yield* inWorknode(replica, node, path);
    const edits = editsLostToDelete(replica, node);
    if (edits.length > 0)
      yield { node, path: lastKnownPath(replica.view, node), kind: 'edit', edits };
  }
}

function* inWorknode(replica: Replica, node: NodeId, path: string): Iterable<Conflict> {
  const inContent = [...inContentOf(replica, node, path)];
  yield* inContent;
  // Whoever settles another conflict of the content has seen both documents.
  const edits = inContent.length > 0 ? [] : editsOfReplaced(replica, node);
  if (edits.length > 0) yield { node, path, kind: 'replace', edits };
  const deletes = conflictingDeletes(replica, node);
  if (deletes.length > 0) yield { node, path, kind: 'delete', deletes };
  const moves = losingMoves(replica, node);
  if (moves.length > 0) yield { node, path, kind: 'move', moves };
}

function* inContentOf(replica: Replica, node: NodeId, path: string): Iterable<Conflict> {
  const { open, covered } = groupClashesByField(replica, node, path);
  const inFields = [...inFieldsOf(replica, node, path, covered)];
  const whole = placesToList(
    replica,
    node,
    inFields.some(({ kind }) => kind === 'body'),
  );
  const places = textPlacesOf(replica, node, whole);
  const { disputed, waiting } = whole ? places : { ...places, disputed: open };
  for (const place of questionsOf({ disputed, waiting, whole })) {
    const isLast = place === disputed.at(-1) && waiting.length > 0;
    yield { node, path, kind: 'text', place, ...(whole && { whole }), ...(isLast && { waiting }) };
  }
  yield* whole ? inFields.filter(({ kind }) => kind !== 'body') : inFields;
}

/** The loser of a race decides in the file, and `disputes.ts` lists those places. */
function placesToList(
  replica: Replica,
  node: NodeId,
  hasBodyConflict: boolean,
): WholeTextPlaces | undefined {
  const isReleased = (strongBodyOf(replica, node)?.released ?? null) !== null;
  const whole = hasBodyConflict || isReleased ? wholeTextPlaces(replica, node) : null;
  if (whole === null || whole.clashes.length === 0) return undefined;
  const { log } = readLostNotes(replica).get(node) ?? {};
  return whole.rivals.every(({ at }) => stampLog(at) === log) ? undefined : whole;
}

function* inFieldsOf(
  replica: Replica,
  node: NodeId,
  path: string,
  covered: ReadonlyMap<string, FieldTextClashes>,
): Iterable<Conflict> {
  for (const shown of shownFields(replica.view.record(node).fields)) {
    if (shown.path[0] === ATTRIBUTE.replaced) continue;
    // Whether the file is a text is a part of the conflict of its content, and is chosen with that.
    if (shown.path[0] === ATTRIBUTE.format && isFileWithoutStrongState(replica, node)) continue;
    const isContent = shown.path[0] === ATTRIBUTE.body && isFileWithoutStrongState(replica, node);
    const own = isContent
      ? contentConflictSides(replica, node, shown)
      : resolveByLatestDate(replica, node, shown);
    const { losers = [], places = [] } = covered.get(shown.path.join('.')) ?? {};
    const field = withFirstAuthors(replica, node, { ...own, losers: [...own.losers, ...losers] });
    if (field.losers.length > 0) yield { node, path, kind: kindOf(field), field, places };
  }
  const hidden = waitingBehindStrongText(replica, node);
  for (const field of fieldsWithIgnoredWrites(replica, node, hidden)) {
    yield { node, path, kind: kindOf(field), field };
  }
}

function kindOf({ path, type, losers }: ShownField): 'field' | 'type' | 'body' {
  if (path[0] === ATTRIBUTE.body) return 'body';
  return losers.some((loser) => loser.type !== type) ? 'type' : 'field';
}

function* inNames(replica: Replica): Iterable<Conflict> {
  const { view } = replica;
  const wanted = ({ node, path, name }: ViewEntry): string =>
    joinPath(parentPath(path), view.record(node).placed?.name ?? name);
  for (const [path, others] of Map.groupBy(suffixed(replica), wanted)) {
    const keeper = view.entry(path);
    if (keeper === null) continue;
    // Two jobs of one name both run. Each answer would rename one, which workers then refuse.
    const nodes = [keeper, ...others].map(({ node }) => node);
    if (!areOnlyJobFiles(replica, nodes)) yield { node: keeper.node, path, kind: 'name', others };
  }
}

/** Entries that show under another name than their own, because a sibling has it. */
function* suffixed(replica: Replica): Iterable<ViewEntry> {
  const { view } = replica;
  const united = new Set<string>();
  const shownOf = (nodes: readonly NodeId[]): Map<string, ViewEntry> => {
    const entries = nodes.flatMap((node) => view.entryOf(node) ?? []);
    return new Map(entries.map((entry) => [entry.path, entry]));
  };
  for (const group of replica.index.namesakeGroups())
    yield* differing(replica, shownOf(group).values(), united);
  // The children of folders that show as one are siblings, though their parents differ.
  for (const path of united) yield* differing(replica, view.children(path) ?? [], united);
}

function* differing(
  { view }: Replica,
  entries: Iterable<ViewEntry>,
  united: Set<string>,
): Iterable<ViewEntry> {
  for (const entry of entries) {
    if (entry.type === 'folder' && entry.united.length > 1) united.add(entry.path);
    if (entry.name !== view.record(entry.node).placed?.name) yield entry;
  }
}
