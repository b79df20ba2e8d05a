/**
 * Finds the edited files of a restored folder whose document has left their path since the copy was
 * made, as after a swap. A commit would write them over the document that has the path now. Only reads.
 */
import { unlessDamaged } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { encodeText } from '../../core/text/textForm.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import type { FormerPaths } from '../paths/formerPath.js';
import { isAnotherDocument } from '../identity/likeness.js';
import type { Findings } from '../scan/moves.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { textOfEntry } from '../text/editedBase.js';
import { textOnDisk } from '../text/fileBytes.js';
import { wordDistance } from '../text/nearestBase.js';
import { unlessPathFault } from '../write/onDisk.js';
import type { HeldVersions } from './heldVersions.js';
import type { RestoredFolder } from './placeNote.js';

export interface DisplacedEdit {
  readonly item: ScannedItem;
  /** The worknodes of which the file may be an edit. There are several if its content doesn't tell. */
  readonly origins: readonly NodeId[];
  /** The document's entry, and its recorded version with the edit. Null if the edit can't go there. */
  readonly home: { readonly entry: TreeEntry; readonly merged: Uint8Array } | null;
}

export interface DisplacedSearch extends RestoredFolder, Findings {
  readonly versions: HeldVersions;
  readonly former: FormerPaths;
  /** The paths that are changed or missing on disk. */
  readonly changed: ReadonlySet<string>;
  /** Whether unedited files show that the copy is older than its `.wn`. */
  readonly isOlder: boolean;
  /** Whether the recorded version of an entry may never have been in this copy. */
  mayLack(entry: TreeEntry): boolean;
}

/** `outdated` has the paths of the files that hold an earlier version, which an edit may replace. */
export function findDisplacedEdits(
  search: DisplacedSearch,
  items: readonly ScannedItem[],
  outdated: ReadonlySet<string>,
): readonly DisplacedEdit[] {
  const edits = items.flatMap(
    (item) => unlessDamaged(() => unlessPathFault(() => displacedEdit(search, item))) ?? [],
  );
  const leaving = new Set(edits.map(({ item }) => item.path));
  // A home that holds another edit isn't free.
  const taken = new Set(search.found.modified.map(({ path }) => path));
  for (const path of [...outdated, ...leaving]) taken.delete(path);
  return edits.map((edit) => {
    if (edit.home === null || taken.has(edit.home.entry.path)) return { ...edit, home: null };
    taken.add(edit.home.entry.path);
    return edit;
  });
}

function displacedEdit(search: DisplacedSearch, item: ScannedItem): DisplacedEdit | null {
  const { replica, dir, state, moves, versions } = search;
  const entry = state.entries.get(item.path);
  const others = formerOwners(search, item);
  if (others.length === 0) return null;
  const mine = textOnDisk(dir, item.path);
  const recorded = entry === undefined ? null : textOfEntry(replica, entry);
  if (mine === null) return editOfUnknownOrigin(search, item, others);
  const { text } = mine;
  const unlike = wordDistance('', text);
  const toRecorded = Math.min(unlike, recorded === null ? unlike : wordDistance(recorded, text));
  // Of equally near versions the first wins, so a tie leaves the file with the worknode at its path.
  const nodes = entry === undefined ? others : [entry.node, ...others];
  const base = versions.nearest(nodes, item, text, toRecorded);
  if (base === null) return toRecorded < unlike ? null : editOfUnknownOrigin(search, item, others);
  if (base.node === entry?.node) return null;
  // The user has moved a third document here, which is merely like the former one.
  if (!others.includes(moves.moved.get(item.path)?.node ?? base.node)) return null;

  const home = state.entryOf(base.node);
  const isSure = !isAnotherDocument(item.path, base.text, text);
  const apart = { item, origins: [base.node], home: null };
  if (entry === undefined) {
    if (!isSure) return null;
  } else if (!search.mayLack(entry)) {
    // The copy seems whole, but one that was put over the old folder can seem so, too.
    return recorded === null || isAnotherDocument(item.path, recorded, text) ? apart : null;
  }
  const earlier = isSure && home !== undefined ? textOfEntry(replica, home) : null;
  if (home === undefined || earlier === null) return apart;
  if (isAnotherDocument(home.path, base.text, earlier)) return apart;
  const merge = mergeFile(home.path, { base: base.text, earlier, later: text });
  if (merge.clashes.length > 0) return apart;
  return { ...apart, home: { entry: home, merged: encodeText(merge.text, mine) } };
}

/** The other worknodes that had a file's path, the last one first. */
function formerOwners(search: DisplacedSearch, { path }: ScannedItem): readonly NodeId[] {
  const { replica, state, former, changed } = search;
  const entry = state.entries.get(path);
  return former
    .at(path)
    .toReversed()
    .filter((node) => {
      if (node === entry?.node || replica.view.typeOf(node) !== 'file') return false;
      if (entry !== undefined) return true;
      // A file at a free path overwrites nothing, unless a commit takes it for a move back.
      const home = state.entryOf(node);
      return home !== undefined && changed.has(home.path) && search.mayLack(home);
    });
}

/** A binary or rewritten file doesn't tell whose edit it is. It gives way if the copy seems older. */
function editOfUnknownOrigin(
  search: DisplacedSearch,
  item: ScannedItem,
  origins: readonly NodeId[],
): DisplacedEdit | null {
  const { state, moves, changed, isOlder } = search;
  const entry = state.entries.get(item.path);
  if (entry === undefined || !search.mayLack(entry)) return null;
  const moved = moves.moved.get(item.path);
  if (moved !== undefined && !origins.includes(moved.node)) return null;
  const isAway = (node: NodeId): boolean => changed.has(state.pathOf(node) ?? '');
  return isOlder || origins.some(isAway) ? { item, origins, home: null } : null;
}
