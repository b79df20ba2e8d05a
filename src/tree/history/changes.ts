/**
 * Which files differ between two revisions, or between one and the working directory.
 * Looks only at what commits between them touched and what a scan finds changed.
 */
import { utf8 } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { FoldedState } from '../../repo/past/api.js';
import { compareFiles, type FileComparison, type ComparedFile } from './compare.js';
import type { FieldOrUnset } from '../fields/field.js';
import type { WorkCopyWithoutCommit } from '../commit/edit.js';
import { fileContentOf, fileContentOfBytes, type FileContent } from '../text/readFile.js';
import { renderDocumentAtPath, fieldsShown, isPrivateNode } from '../text/renderFile.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { isPrivacyChanged } from '../snapshot/privacy.js';
import { parseSavedFile } from '../text/parseFile.js';
import type { Schema } from '../fields/schema.js';
import { matchesPathFilter, byPath } from '../paths/names.js';
import { fileBytesOf, interruptiblyIfLarge, readFileBytes } from '../text/fileBytes.js';
import { forEachInSteps } from '../../core/progress.js';

type Paths = readonly string[] | undefined;

/** Differences of the worknodes in `touched`, from one view to another. */
export function compareViews(
  before: FoldedState,
  after: FoldedState,
  touched: Iterable<NodeId>,
  under: Paths,
): readonly FileComparison[] {
  const diffs: FileComparison[] = [];
  for (const node of touched) {
    const diff = compareSides(comparedFileIn(before, node), comparedFileIn(after, node), under);
    if (diff !== null) diffs.push(diff);
  }
  return diffs.sort(byDiffPath);
}

/**
 * Differences from a view to the working directory. `touched`: worknodes that differ
 * between that view and today's. Waits for no lock.
 */
export async function compareViewWithDisk(
  work: WorkCopyWithoutCommit,
  schema: Schema,
  before: FoldedState,
  touched: Iterable<NodeId>,
  under: Paths,
): Promise<readonly FileComparison[]> {
  const state = await work.treeState();
  const { changes } = await work.status(under, state, { isGlance: true });
  const onDisk = new Map<NodeId, string | null>();
  const fresh: string[] = [];
  for (const { path, change, from } of changes) {
    const known = state.entries.get(from ?? path)?.node;
    if (change === 'added' || known === undefined) fresh.push(path);
    else onDisk.set(known, change === 'deleted' ? null : path);
  }
  const { progress } = work.replica;
  const read = (path: string, was: ComparedFile | null, known?: TreeEntry) =>
    interruptiblyIfLarge(work, path, () => sideOnDisk(work, schema, path, was, known));
  const diffs: (FileComparison | null)[] = [];
  await forEachInSteps(progress, 'comparing', fresh, async (path) => {
    diffs.push(compareSides(null, await read(path, null), under));
  });
  const nodes = [...new Set([...touched, ...onDisk.keys()])];
  await forEachInSteps(progress, 'comparing', nodes, async (node) => {
    const was = comparedFileIn(before, node);
    const path = onDisk.has(node) ? onDisk.get(node) : state.pathOf(node);
    const known = state.entryOf(node);
    const now = path == null ? null : await read(path, was, known);
    const is = path === null && !onDisk.has(node) ? comparedFileIn(work.replica, node) : now;
    diffs.push(compareSides(was, is, under));
  });
  return diffs.filter((diff) => diff !== null).sort(byDiffPath);
}

/** Reports a folder only if it moved or its private bit changed; its files show all other changes. */
function compareSides(
  before: ComparedFile | null,
  after: ComparedFile | null,
  under: Paths,
): FileComparison | null {
  const inside = [before, after].some(
    (side) => side !== null && matchesPathFilter(side.path, under),
  );
  if (!inside) return null;
  const isFolder = (side: ComparedFile | null): boolean => side === null || side.type === 'folder';
  if (isFolder(before) && isFolder(after) && (before === null || after === null)) return null;
  const diff = compareFiles(before, after);
  return diff && { diff, before, after };
}

function byDiffPath(a: FileComparison, b: FileComparison): number {
  return byPath(a.diff, b.diff);
}

/** A worknode as a view shows it. Null if it is hidden, or if another worknode represents it. */
export function comparedFileIn(folded: FoldedState, node: NodeId): ComparedFile | null {
  const { view } = folded;
  const entry = view.entryOf(node);
  if (entry === null || entry.node !== node) return null;
  const { path, type } = entry;
  return {
    path,
    type,
    executable: view.attribute(node, ATTRIBUTE.executable) === true,
    isPrivate: isPrivateNode(view, node),
    file: fileContentOf(folded, node, path),
    fields: fieldsShown(folded, node),
  };
}

/** A file on disk; its fields are read as an edit of `was`. Null if there is none. */
function sideOnDisk(
  { dir, replica }: WorkCopyWithoutCommit,
  schema: Schema,
  path: string,
  was: ComparedFile | null,
  known: TreeEntry | undefined,
): ComparedFile | null {
  const stat = dir.stat(path);
  if (stat === null || stat.kind === 'other') return null;
  const type = stat.kind;
  // A folder's mode has the executable bits, too, but they mean something else there.
  const executable = type === 'file' && stat.executable;
  const target = type === 'symlink' ? fileBytesOf(utf8(dir.readLink(path) ?? '')) : null;
  const bytes = type === 'file' ? readFileBytes(dir, path, stat.size) : target;
  const file = bytes === null ? null : fileContentOfBytes(bytes);
  const isPrivate =
    known === undefined || isPrivacyChanged(known.privacy, stat)
      ? stat.isPrivate === true
      : isPrivateNode(replica.view, known.node);
  return { path, type, executable, isPrivate, file, fields: fieldsIn(path, file, was, schema) };
}

function fieldsIn(
  path: string,
  file: FileContent | null,
  was: ComparedFile | null,
  schema: Schema,
): ReadonlyMap<string, FieldOrUnset> {
  if (file?.text == null) return new Map();
  const document = was?.file?.document ?? { text: '', fields: new Map<string, FieldOrUnset>() };
  const projection = renderDocumentAtPath(document.text, was?.path ?? path, document.fields);
  return parseSavedFile(path, projection, file.text, schema).shown;
}
