/**
 * Finds the committed files that incoming changes must leave alone, because a `.wnignore` names them
 * (`../scan/unsynced.ts`). A rule counts already in the pull that brings it.
 */
import { orNull } from '../../core/errors.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { frontierBeforeEntry, stateAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { ViewEntry } from '../../repo/view.js';
import { baseName } from '../paths/names.js';
import { isSideFile } from '../scan/temporaryNames.js';
import { keptNodes, readPrivateRecord } from '../private/record.js';
import { readRuleFile, WN_IGNORE } from '../scan/ruleFiles.js';
import { unsyncedTest, type UnsyncedTest, unsyncedTestOfRules } from '../scan/unsynced.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { fileHash, renderNode, type RenderedFile } from '../text/renderFile.js';
import { statOf } from './onDisk.js';
import type { PlanState, WritePlanInput } from './plan.js';
import { isLateInPurgedFolder } from './purgedFolders.js';
import type { WriteTargets } from './targets.js';
import { isUpToDate } from './upToDate.js';

type Places = Omit<WritePlanInput, 'schema'>;

/** Judges by the ignore files as they will be once the view is written. */
export function namedAfterWriting({ replica, dir, state }: Places): UnsyncedTest {
  return unsyncedTestOfRules(dir, (path) => {
    const [{ text, linked }, known] = [readRuleFile(dir, path), state.entries.get(path)];
    const incoming = committedFile(replica, path);
    if (incoming?.hash === known?.hash || (linked && incoming === null)) return text;
    const bytes = dir.read(path);
    const isEdited = bytes !== null && fileHash(bytes) !== known?.hash;
    return [textOf(incoming), isEdited ? text : ''].join('\n');
  });
}

/** A file with edits that are kept back counts too, or an incoming change would be merged into them. */
export function unsyncedAfterWriting(places: Places): UnsyncedTest {
  const { replica, state } = places;
  const isNamed = namedAfterWriting(places);
  const nodes = [...keptNodes(readPrivateRecord(replica.ports.storage).kept)];
  const kept = new Set(nodes.flatMap((node) => [state.pathOf(node), replica.view.pathOf(node)]));
  return (item) => kept.has(item.path) || isNamed(item);
}

/** Finds the files whose rule is only arriving now, and was written after this entry of the strong log. */
export function namedOnlyAfterEntry(places: Places, index: number): UnsyncedTest {
  const { replica, dir } = places;
  const then = stateAtFrontier(replica, frontierBeforeEntry(replica, index), index);
  const wasNamed = unsyncedTestOfRules(dir, (path) => textOf(committedFile(then, path)));
  const [willBeNamed, isNamed] = [namedAfterWriting(places), unsyncedTest(dir)];
  return (item) => willBeNamed(item) && !isNamed(item) && !wasNamed(item);
}

/**
 * A file that doesn't sync is still written where there is none, as in a new clone. It also follows
 * a move. The late files of a purged folder do neither.
 */
export function isWithheld(
  { replica, dir, seenOnce, isUnsynced }: PlanState,
  to: Pick<ViewEntry, 'path' | 'type'>,
  known: TreeEntry | null,
): boolean {
  if (isLateInPurgedFolder(replica, to.path)) return true;
  // Asks the disk first, because the rules of each folder above take longer to find.
  const isFree = known === null && orNull(() => seenOnce.stat(to.path) === null) === true;
  if (isFree || to.type === 'folder' || !isUnsynced(to)) return false;
  if (known === null) return statOf(dir, to.path) !== null;
  return isUnsynced(known) && (!isUpToDate(replica, known) || statOf(dir, known.path) === null);
}

/** Judges by the committed ignore files alone. */
export function unsyncedInWorkspace({
  replica,
  dir,
}: Pick<Places, 'replica' | 'dir'>): UnsyncedTest {
  return unsyncedTestOfRules(dir, (path) => textOf(committedFile(replica, path)));
}

function textOf(file: RenderedFile | null): string {
  return decodeSettingsFile(file?.read() ?? new Uint8Array());
}

/** Whether an earlier wn has committed a side file of SQLite at this path. */
export function isCommittedSideFile(
  { replica, dir }: Pick<Places, 'replica' | 'dir'>,
  path: string,
): boolean {
  return isSideFile(dir, path, (file) => {
    const [head = null] = committedFile(replica, file)?.pieces() ?? [];
    return head;
  });
}

function committedFile(state: FoldedState, path: string): RenderedFile | null {
  const node = state.view.entry(path)?.node;
  const shown = node === undefined ? null : renderNode(state, node, path);
  return shown?.type === 'file' ? shown : null;
}

/** If a `.wnignore` is among the targets, all files here that don't sync. Else none. */
export function unsyncedByChangedRules(
  { replica, state }: Places,
  targets: WriteTargets,
  isUnsynced: UnsyncedTest,
): string[] {
  const isRules = [...targets.values()].some((entry) => baseName(entry?.path ?? '') === WN_IGNORE);
  if (!isRules) return [];
  const kept = keptNodes(readPrivateRecord(replica.ports.storage).kept);
  const files = [...state.entries.values()].filter(
    ({ type, node }) => type !== 'folder' && !kept.has(node),
  );
  return files.filter(isUnsynced).map(({ path }) => path);
}
