/**
 * Keeps the memory for writing many files small. A plan holds some kilobytes for each file, so files
 * that don't depend on others get plans of their own, as if they had arrived in later syncs.
 */
import type { NodeId } from '../../core/model/ids.js';
import { batches } from '../../core/collections.js';
import { forEachInSteps } from '../../core/progress.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { SCHEMA_PATH } from '../fields/committedSchema.js';
import { baseName, parentPath, byPath } from '../paths/names.js';
import { WN_IGNORE } from '../scan/ruleFiles.js';
import type { TreeState } from '../snapshot/state.js';
import { isPrivacyUpToDate } from './applyPrivacy.js';
import type { WritePlanInput } from './plan.js';
import { writeTargetsOf, type WriteTargets } from './targets.js';
import { isUpToDate } from './upToDate.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';

export const FILES_PER_BATCH = 256;
/** Marks are spread over the index, so removing a few rewrites as many pages as removing thousands. */
export const MARKS_PER_WRITE = 4_096;

/**
 * The first batch has all that moves, vanishes or waits for a place. The worknodes that are `held` are
 * in none, and so keep their files and their marks.
 */
export async function targetBatches(
  { replica, state }: WritePlanInput,
  dirty: readonly NodeId[],
  held: ReadonlySet<NodeId> = new Set(),
): Promise<Iterable<WriteTargets>> {
  if (dirty.length <= FILES_PER_BATCH)
    return [
      new Map([...writeTargetsOf(replica, state, dirty)].filter(([node]) => !held.has(node))),
    ];
  // A worknode without a mark of its own would be forgotten if the process ended before its batch.
  const marked = new Set(dirty);
  const targets = await replica.progress.interruptible(() =>
    writeTargetsOf(replica, state, dirty, newFilesByListing(replica, state, marked)),
  );
  const first = new Map<NodeId, ViewEntry | null>();
  const folders = new Map<string, ViewEntry>();
  const independent: ViewEntry[] = [];
  for (const [node, entry] of targets) {
    if (held.has(node)) continue;
    const isInPlace =
      entry !== null && state.pathOf(node) === (state.entries.has(entry.path) ? entry.path : null);
    if (entry?.type === 'folder') folders.set(entry.path, entry);
    if (isInPlace && entry.type === 'file' && marked.has(node)) independent.push(entry);
    else first.set(node, entry);
  }
  independent.sort(byPath);
  return withLaterBatches(first, independent, folders);
}

/** Listing a file costs about this share of finding it by its record. */
const LISTING_COST = 0.2;

/**
 * The marked files that aren't on disk and have their name to themselves, as all do in a new clone.
 * None if listing all folders would cost more than it saves.
 */
function newFilesByListing(
  replica: Replica,
  state: TreeState,
  marked: ReadonlySet<NodeId>,
): Map<NodeId, ViewEntry | null> {
  const files = new Map<NodeId, ViewEntry | null>();
  if (marked.size < LISTING_COST * state.entries.size) return files;
  const omitted = new OmittedFolders(replica);
  for (const entry of replica.view.walk()) {
    if (omitted.has(entry)) continue;
    const { node, path, name, type, united } = entry;
    const isAlone = type === 'file' && united.length === 1 && !name.includes('~');
    const isNew = marked.has(node) && state.pathOf(node) === null && !state.entries.has(path);
    if (isAlone && isNew && path !== SCHEMA_PATH) files.set(node, entry);
  }
  return files;
}

function* withLaterBatches(
  first: WriteTargets,
  files: readonly ViewEntry[],
  folders: ReadonlyMap<string, ViewEntry>,
): Iterable<WriteTargets> {
  yield first;
  for (const batch of batches(files, () => 1, FILES_PER_BATCH)) {
    const targets = new Map(batch.map((entry) => [entry.node, entry]));
    // The plan must find out again whether a folder waits, because its files then wait, too.
    for (const { path } of batch) {
      for (let above = parentPath(path); above !== ''; above = parentPath(above)) {
        const folder = folders.get(above);
        if (folder !== undefined) targets.set(folder.node, folder);
      }
    }
    yield targets;
  }
}

/**
 * Takes the marks off files that are right already, as most are after a large commit or a rebuild of
 * the index. That reads each worknode once, where a plan and the merges before it read it often.
 */
export async function unmarkUnchangedFiles(input: WritePlanInput): Promise<void> {
  const { replica, state } = input;
  const dirty = state.entries.size === 0 ? [] : replica.dirtyNodes();
  if (dirty.length <= FILES_PER_BATCH) return;
  const omitted = new OmittedFolders(replica);
  const unchanged: NodeId[] = [];
  await forEachInSteps(replica.progress, 'comparing', dirty, (node) => {
    if (isUnchangedFile(input, node) && !omitted.hasNode(node)) unchanged.push(node);
  });
  for (const nodes of batches(unchanged, () => 1, MARKS_PER_WRITE)) await unmark(replica, nodes);
}

export function unmark(replica: Replica, nodes: readonly NodeId[]): Promise<void> {
  replica.markUpToDate(nodes);
  return replica.flush(null);
}

export function affectsOtherFiles(path: string): boolean {
  return path === SCHEMA_PATH || baseName(path) === WN_IGNORE;
}

/** False also for a file that affects others, or that several devices have changed. */
function isUnchangedFile({ replica, state }: WritePlanInput, node: NodeId): boolean {
  const { view } = replica;
  const known = state.entries.peek(state.pathOf(node) ?? '');
  if (known?.type !== 'file' || affectsOtherFiles(known.path)) return false;
  const [folder, name] = [parentPath(known.path), baseName(known.path)];
  const { touches, placed } = view.record(node);
  if (touches.size > 1 || placed?.name !== name) return false;
  const named = view.namedIn(folder, name);
  return (
    named.length === 1 &&
    named[0] === node &&
    isUpToDate(replica, known) &&
    isPrivacyUpToDate(replica, known)
  );
}
