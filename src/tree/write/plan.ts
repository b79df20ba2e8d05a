/**
 * Plans the changes on disk that make the files show the view. A file waits if the user's
 * uncommitted work is in its way. Only reads; `materialise.ts` carries out the plan.
 */
import { memoize } from '../../core/collections.js';
import { assert, orNull, adviceText } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { mayBeDatabaseSize } from '../../core/sqliteFiles.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { treeEntryOf } from './entryOfShown.js';
import { readReplacedVersions, type ReplacedVersionsByNode } from '../text/staleSave.js';
import {
  contentWithEditsLostByRename,
  onlyChangesFieldSupport,
  mergeEditedFile,
} from './mergeEdits.js';
import {
  whyUnsafePath,
  whyBadLinkTarget,
  mayFoldNames,
  nameCollisionKey,
  isBelowAnyFolder,
} from '../paths/names.js';
import {
  catchPathFault,
  compareWithDisk,
  blockingPath,
  statOf,
  type DiskComparison,
  type MixingTest,
} from './onDisk.js';
import { isOnlyInICloud, ONLY_IN_ICLOUD } from '../scan/placeholders.js';
import { spareOpenFiles } from './openFiles.js';
import type { RaceNote } from '../race/raceNotes.js';
import { raceStep, type OpenRequests } from './racedEdits.js';
import { isUpToDate } from './upToDate.js';
import { renderNode, type RenderedNode, type RenderedFile } from '../text/renderFile.js';
import { willBeRestamped } from '../text/editedBase.js';
import { waitsForCommit } from '../text/editedFields.js';
import type { Schema } from '../fields/schema.js';
import { showsOwnStrongContent } from '../text/strongSentFiles.js';
import type { TreeState } from '../snapshot/state.js';
import type { WriteTargets } from './targets.js';
import {
  isCommittedSideFile,
  isWithheld,
  unsyncedAfterWriting,
  unsyncedByChangedRules,
} from './withheld.js';
import { whyLinkIsUnwritten } from './unwrittenLinks.js';
import { fileBytesOf, hashOfFile, type FileBytes } from '../text/fileBytes.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { unwrittenPath, refusedByDisk, type UnwrittenPath } from '../paths/holds.js';

export interface WritePlanInput {
  /** See `WorkCopy.commitsEachSave`. */
  readonly commitsEachSave?: boolean;
  /** Awaited before files and links at these paths are written or removed. */
  readonly beforeChange?: ((paths: readonly string[]) => Promise<void>) | undefined;
  /** Gets the links that lead outside, and that this copy doesn't write. */
  readonly onOutsideLinks?: ((paths: readonly string[]) => Promise<void>) | undefined;
  /** If set, no edit is merged into a file, since a version may be older than the edit's base. */
  readonly isExact?: boolean;
  /** Set if `dir` is the staging folder of `newCopy.ts`. */
  readonly isStaged?: boolean;
  /** True for a path at which the caller expects nothing, so that the plan needn't look. */
  readonly isFree?: (path: string) => boolean;
  /** Absent for a first copy, where nothing was built yet. */
  readonly isBelowMakefile?: ((folder: string) => boolean) | undefined;
  /** Makes the test of `commit/replacement.ts`, which holds for one plan. */
  readonly mixingTest?: () => MixingTest;
  readonly nowMs: () => number;
  readonly replica: Replica;
  readonly dir: WorkDir;
  readonly state: TreeState;
  readonly schema: Schema;
}

/** A working directory, with its record and its replica. */
export type TrackedFolder = Pick<WritePlanInput, 'replica' | 'dir' | 'state'>;

/** Puts a worknode at the path where it shows. */
export interface WriteStep {
  /** The entry to record afterwards. If its stamp is null, the stamp is taken then. */
  readonly entry: TreeEntry;
  readonly shown: RenderedNode;
  /** The user's own bytes, or a merge of them with arriving changes; null to write `shown`. */
  readonly mine: FileBytes | null;
  /** The new mode of the file, which the user may have changed without committing. */
  readonly executable: boolean;
  /** The entry so far. Its file may be at another path, or may be the one that the user edited. */
  readonly from: TreeEntry | null;
  /** The file that this step replaces, as seen before reading its content; null for none. */
  readonly over: FileStat | null;
  /** The hash of the user's file, if the user had changed it; else null. */
  readonly edited: string | null;
  /** False if the file on disk is right already. */
  readonly writes: boolean;
  readonly merged: boolean;
  /** Set if a program has the moved file open, so that it may be renamed, but not copied. */
  readonly isOpen?: true;
  /** Set while a place of the file is disputed. */
  readonly race?: RaceNote | undefined;
}

/**
 * An incoming change that can't be written, because the user has changed, moved or deleted the same
 * path without committing. The disk stays as it is until the user commits.
 */
export interface BlockedIncomingChange {
  /** The path that the tree state records. */
  readonly path: string;
  /** The path after the incoming change. */
  readonly to: string;
  /** `gone`: deleted or moved. */
  readonly here: 'changed' | 'gone';
  readonly elsewhere: 'changed' | 'deleted';
  /** Present if this device has no right to commit its side. */
  readonly denied?: true;
}

export type WritePlan = ReturnType<typeof makeWritePlan>;

export type PlanState = ReturnType<typeof begin>;

function begin(input: WritePlanInput, targets: WriteTargets, requests: OpenRequests) {
  const stat = (path: string) => (input.isFree?.(path) === true ? null : input.dir.stat(path));
  let replaced: ReplacedVersionsByNode | undefined;
  /** Paths that can't be read or written, and why. */
  const faults = new Map<string, UnwrittenPath>();
  const isUnsynced = unsyncedAfterWriting(input);
  return {
    ...input,
    ...requests,
    replaced: () => (replaced ??= readReplacedVersions(input.replica.ports.storage, input.nowMs())),
    mixes: input.isExact ? undefined : input.mixingTest?.(),
    faults,
    targets,
    isUnsynced,
    /** Looks at each path only once. The write checks again that a new file's place is free. */
    seenOnce: { stat: memoize(Infinity, stat) },
    omitted: new OmittedFolders(input.replica),
    /** Files to report as not syncing. */
    unsynced: unsyncedByChangedRules(input, targets, isUnsynced),
    /** Paths that don't sync, and so don't get an incoming change. Their worknodes stay marked. */
    withheld: new Set<string>(),
    /** Entries to stop tracking, such as side files. Whatever is at their paths stays. */
    forgotten: [] as TreeEntry[],
    steps: new Map<NodeId, WriteStep>(),
    /** Entries whose files show nowhere any more, by worknode. */
    hiding: new Map<NodeId, TreeEntry>(),
    /** Worknodes without a step that match the disk once the plan is carried out. */
    settled: [] as NodeId[],
    incomplete: [] as string[],
    outsideLinks: [] as string[],
    /** Old paths of moved worknodes whose files the user has edited. The files stay, untracked. */
    released: releasedOf(input, faults),
    /** Worknodes whose files stay as they are, and the path to report for each. */
    staying: new Map<NodeId, string>(),
    /**
     * Folders that the user has deleted or moved on disk, and in which others changed something.
     */
    gone: new Set<string>(),
    /**
     * Incoming changes that wait until the user commits an edit, move or delete of the same file.
     */
    crossings: [] as BlockedIncomingChange[],
    /** Files whose uncommitted edits must be committed before arriving changes can merge. */
    unmerged: [] as string[],
    /** Size of the rendered files that the steps hold. */
    keptBytes: 0,
  };
}

export function makeWritePlan(input: WritePlanInput, targets: WriteTargets, open: OpenRequests) {
  const planning = begin(input, targets, open);
  for (const [node, entry] of planning.targets) {
    const known = input.state.entryOf(node) ?? null;
    const item = entry ?? known;
    const unwritten = entry && whyLinkIsUnwritten(input.replica, input.dir, entry, known);
    if (entry !== null && unwritten === 'outside') planning.outsideLinks.push(entry.path);
    if (item?.type === 'file' && isCommittedSideFile(input, item.path)) {
      if (known === null) planning.settled.push(node);
      else planning.forgotten.push(known);
    } else if (entry !== null && unwritten === null) {
      readOrDefer(planning, node, known?.path ?? entry.path, () =>
        planShown(planning, entry, known ?? newlySent(planning, entry)),
      );
    } else if (known !== null) {
      readOrDefer(planning, node, known.path, () => planHidden(planning, known));
    } else {
      planning.settled.push(node);
    }
  }
  spareOpenFiles(planning);
  return { ...planning, ...orderSteps(planning) };
}

/** Runs `run`. If it fails because of this path alone, the worknode waits and planning goes on. */
function readOrDefer(
  { steps, staying, faults }: PlanState,
  node: NodeId,
  path: string,
  run: () => void,
): void {
  if (catchPathFault(faults, path, () => (run(), true)) === true) return;
  steps.delete(node);
  staying.set(node, path);
}

/** Old files of moved worknodes that a killed process didn't remove, and the user edited since. */
function releasedOf({ state, dir }: WritePlanInput, faults: Map<string, UnwrittenPath>): string[] {
  return [...state.leftovers].filter((path) => {
    const known = state.entries.get(path);
    return (
      known !== undefined &&
      catchPathFault(faults, path, () => compareWithDisk(dir, known))?.is === 'edited'
    );
  });
}

/** The entry of a new file in a strong commit, as it was sent. */
function newlySent({ sent, state, dir }: PlanState, { node, path }: ViewEntry): TreeEntry | null {
  const known = sent.get(node)?.[0]?.entry;
  if (known?.path !== path || state.entries.has(path)) return null;
  return compareWithDisk(dir, known).is === 'replaced' ? null : known;
}

function addCrossing(
  { replica, crossings }: PlanState,
  node: NodeId,
  crossing: BlockedIncomingChange,
): void {
  const isAllowed = replica.author.may([crossing.here === 'gone' ? 'delete' : 'write'], [node]);
  crossings.push(isAllowed ? crossing : { ...crossing, denied: true });
}

/**
 * Plans the removal of a file whose worknode no longer shows, or is in an omitted folder. An edited
 * file stays until its commit, which revives a deleted worknode. A vanished file needs no step.
 */
function planHidden(planning: PlanState, known: TreeEntry): void {
  const { replica, dir, hiding, staying, isUnsynced, forgotten } = planning;
  const { node, path } = known;
  if (!isUnsynced(known) && defersInUse(planning, known)) return;
  const { is } = compareWithDisk(dir, known);
  const isSame = is === 'same';
  if (planning.omitted.hasNode(node) && replica.view.record(node).shown) {
    if (is === 'replaced') forgotten.push(known);
    else if (isSame && !willBeRestamped(replica, known)) hiding.set(node, known);
    else {
      staying.set(node, path);
      if (isUnsynced(known)) planning.withheld.add(path);
    }
    return;
  }
  // `wn rm` deletes the file on its own device, even if the file doesn't sync.
  const isOwnDelete = replica.view.record(node).deletes.at(-1)?.log === replica.author.log;
  if (isUnsynced(known) && !(isSame && isOwnDelete)) forgotten.push(known);
  else if (isSame) hiding.set(node, known);
  else if (statOf(dir, path)?.kind === known.type) {
    staying.set(node, path);
    addCrossing(planning, node, { path, to: path, here: 'changed', elsewhere: 'deleted' });
  }
}

function planShown(
  planning: PlanState,
  { path, node, type }: ViewEntry,
  known: TreeEntry | null,
): void {
  const { replica, dir, state } = planning;
  if (willBeRestamped(replica, known)) return void planning.staying.set(node, path);
  const isInPlace = known?.path === path && state.pathOf(node) === path;
  if (isInPlace && isUpToDate(replica, known) && !planning.raced.has(node)) {
    if (type === 'folder' && statOf(dir, path) === null) planning.gone.add(path);
    else planning.settled.push(node);
    return;
  }
  if (isWithheld(planning, { path, type }, known)) {
    const onDisk = (known ?? { path }).path;
    planning.withheld.add(onDisk);
    return void planning.staying.set(node, onDisk);
  }
  const shown = renderNode(replica, node, path);
  if (shown === null || whyUnsafePath(path) !== null) {
    planning.incomplete.push(path);
    planning.staying.set(node, path);
    return;
  }
  const why = shown.type === 'symlink' ? whyBadLinkTarget(shown.target) : null;
  if (why !== null) {
    const mayRemove = replica.author.may(['delete'], [node]);
    const who = mayRemove ? 'to remove it' : 'a member who may write can remove it';
    const text = say`${why}; ${who}: ${wn('rm', [workspacePath(path)])}`;
    planning.faults.set(path, unwrittenPath('bad_link', path, text));
    planning.staying.set(node, path);
    return;
  }
  if (
    mayDisturbProgram(planning, path, shown, known) &&
    defersInUse(planning, known ?? { node, path })
  )
    return;
  planStep(planning, { path, node, type }, shown, known);
}

function planStep(
  planning: PlanState,
  { path, node, type }: Pick<ViewEntry, 'path' | 'node' | 'type'>,
  shown: RenderedNode,
  known: TreeEntry | null,
): void {
  const { replica, dir, schema } = planning;
  const over = known && staysInPlace(dir, known, path) ? statOf(dir, known.path) : null;
  const seen = known === null ? null : compareWithDisk(dir, known);
  if (known !== null && (seen?.is === 'replaced' || planning.mixes?.(known, seen, path, shown))) {
    planning.staying.set(node, path);
    if (isOnlyInICloud(dir, known.path))
      return void planning.faults.set(path, unwrittenPath('in_cloud', path, ONLY_IN_ICLOUD));
    const here = statOf(dir, known.path)?.kind === type ? 'changed' : 'gone';
    return addCrossing(planning, node, { path: known.path, to: path, here, elsewhere: 'changed' });
  }
  const entry = treeEntryOf({ path, node, type }, shown, schema);
  if (known === null && shown.type === 'file')
    return void planning.steps.set(node, newFileStep(entry, withLazyBytes(planning, entry, shown)));
  const step = stepTo(planning, entry, withLazyBytes(planning, entry, shown), known, seen);
  // The edits can't be committed here. Once the user drops them, the file must be written.
  const mayCommit = (): boolean => !planning.isExact && replica.author.may(['write'], [node]);
  if (step.entry === known && !mayCommit()) planning.staying.set(node, path);
  else planning.steps.set(node, { ...step, over });
}

function mayDisturbProgram(
  { replica, dir }: PlanState,
  path: string,
  shown: RenderedNode,
  known: TreeEntry | null,
): boolean {
  if (shown.type !== 'file') return false;
  if (known === null) return mayBeDatabaseSize(shown.size);
  // After a strong commit from this device, the file has the incoming content already.
  const mayBeThere = known.path === path && replica.view.record(known.node).strong !== null;
  return !mayBeThere || orNull(() => hashOfFile(dir, path)) !== shown.hash;
}

/** Lets a worknode wait while a program is using its file. */
function defersInUse(
  { dir, faults, staying }: PlanState,
  { node, path }: Pick<TreeEntry, 'node' | 'path'>,
): boolean {
  const why = orNull(() => dir.whyInUse(path));
  if (why === null) return false;
  faults.set(path, refusedByDisk(path, adviceText(why)));
  staying.set(node, path);
  return true;
}

/** A plan keeps rendered files up to this total. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;

/** Like `shown`, but may render the file again when it is written: all may not fit into memory. */
function withLazyBytes(
  planning: PlanState,
  { node, path }: TreeEntry,
  shown: RenderedNode,
): RenderedNode {
  if (shown.type !== 'file') return shown;
  const { replica, keptBytes } = planning;
  if (keptBytes + shown.size <= KEPT_BYTES_MAX) {
    planning.keptBytes += shown.size;
    return shown;
  }
  const again = (): RenderedFile => {
    const now = renderNode(replica, node, path);
    assert(
      now?.type === 'file' && now.hash === shown.hash,
      () => `the committed content of ${path} changed while the writer lock was held`,
    );
    return now;
  };
  return { ...shown, read: () => again().read(), pieces: (buffer) => again().pieces(buffer) };
}

/** The result of `stepTo` for a file that isn't on disk. Object spreads would cost as much as the rest. */
function newFileStep(entry: TreeEntry, shown: RenderedNode): WriteStep {
  const executable = shown.type === 'file' && shown.executable;
  const [mine, from, over, edited] = [null, null, null, null];
  return { entry, shown, mine, executable, from, over, edited, writes: true, merged: false };
}

/** In a log, somebody else's equal addition is another entry, and so another change. */
function isSameChange(
  { replica, schema, sent, isExact = false }: PlanState,
  arrived: TreeEntry,
  editedHash: string,
): boolean {
  if (editedHash !== arrived.hash) return false;
  return isExact || !schema.isLog(arrived.path) || showsOwnStrongContent(replica, sent, arrived);
}

function isFolderThere({ dir }: PlanState, { path }: TreeEntry, known: TreeEntry | null): boolean {
  // A disk that ignores case finds the folder under its old name, too.
  const isOldName = known !== null && isSameNameOnDisk(dir, known.path, path);
  return statOf(dir, path)?.kind === 'folder' && !isOldName;
}

function hasNewMode({ stamp }: TreeEntry, executable: boolean): boolean {
  return stamp !== null && stamp.executable !== executable;
}

function stepTo(
  planning: PlanState,
  entry: TreeEntry,
  shown: RenderedNode,
  known: TreeEntry | null,
  seen: DiskComparison | null,
): Omit<WriteStep, 'over'> {
  const { replica, sent } = planning;
  const step = {
    entry,
    shown,
    mine: null,
    edited: null,
    from: known,
    writes: true,
    merged: false,
    executable: false,
  };
  if (shown.type !== 'file')
    return { ...step, writes: shown.type !== 'folder' || !isFolderThere(planning, entry, known) };
  const { executable } = shown;
  if (known === null || seen?.is !== 'edited') {
    const same = known?.path === entry.path && known.hash === entry.hash;
    const kept = known && !planning.isExact && contentWithEditsLostByRename(replica, entry, known);
    const mine = kept ? fileBytesOf(kept) : null;
    return { ...step, executable, mine, writes: !same || known.stamp?.executable !== executable };
  }
  const mode = hasNewMode(known, seen.executable) ? seen.executable : executable;
  const { hash: edited, bytes } = seen.file;
  if (edited === known.hash) return { ...step, executable: mode, edited };
  const raced = raceStep(planning, known, entry, shown, seen.file);
  if (raced !== null) return { ...step, executable: mode, edited, ...raced };
  // The same change has arrived, as after a strong commit of it: there is nothing to merge.
  if (known.path === entry.path && isSameChange(planning, entry, edited)) {
    return { ...step, executable: mode, writes: seen.executable !== mode };
  }
  if (planning.isExact) return { ...step, entry: known };
  // Nor is there anything to merge if this copy sent the content, and the user edited it since.
  if (known.path === entry.path && showsOwnStrongContent(replica, sent, entry)) {
    return { ...step, executable: mode, mine: seen.file, edited, writes: false };
  }
  const isSavedSoon = planning.commitsEachSave && !planning.pending.has(known.node);
  if (isSavedSoon && known.path === entry.path && waitsForCommit(planning, known)) {
    planning.unmerged.push(known.path);
    return { ...step, entry: known, executable: mode, mine: seen.file, edited, writes: false };
  }
  if (onlyChangesFieldSupport(replica, entry, known))
    return { ...step, executable: mode, mine: seen.file, edited };
  const united = bytes && mergeEditedFile(planning, known, entry, shown, bytes);
  if (united !== null) {
    const [mine, base] = [fileBytesOf(united.bytes), united.base];
    return { ...step, entry: { ...entry, base }, executable: mode, mine, edited, merged: true };
  }
  // The two versions can't be merged. The user's bytes stay, and committing them keeps both.
  planning.unmerged.push(known.path);
  const stays = known.path === entry.path;
  const kept = stays ? known : { ...known, path: entry.path, stamp: null };
  return { ...step, entry: kept, executable: mode, mine: seen.file, edited, writes: !stays };
}

// Order of the steps

/** Decides which steps are free, which follow others, and which must wait. */
function orderSteps(planning: PlanState) {
  const { dir, state, steps, staying, hiding, incomplete } = planning;
  deferInMissingFolders(planning);
  const obstacles = new Map<NodeId, string>();
  for (const [node, step] of [...steps]) {
    const { path, type } = step.entry;
    if (staysInPlace(dir, step.from, path)) continue;
    readOrDefer(planning, node, path, () => {
      const at = blockingPath(planning.seenOnce, path, type);
      if (at === null) return;
      if (at === path && isUnowned(planning, path) && isThere(planning, step)) {
        staying.delete(state.entries.get(path)?.node ?? '');
        steps.set(node, { ...step, writes: false });
      } else {
        obstacles.set(node, at);
      }
    });
  }
  deferCaseCollisions(planning);
  while (deferBlocked(planning, obstacles));
  const inOrder = [...steps.values()].sort((a, b) => (a.entry.path < b.entry.path ? -1 : 1));
  const waiting = [...staying.values(), ...planning.unmerged];
  return {
    /** Steps whose place is free, or holds their own file; sorted by path. */
    free: inOrder.filter((step) => !obstacles.has(step.entry.node)),
    /** Steps whose place becomes free once other files have left it; sorted by path. */
    blocked: inOrder.filter((step) => obstacles.has(step.entry.node)),
    hidden: [...hiding.values()],
    waiting: waiting.filter((path) => !incomplete.includes(path) && !planning.withheld.has(path)),
  };
}

/** Whether two paths are spellings of one name on this file system. */
export function isSameNameOnDisk({ traits }: WorkDir, from: string, to: string): boolean {
  return from !== to && nameCollisionKey(from, traits) === nameCollisionKey(to, traits);
}

function staysInPlace(dir: WorkDir, known: TreeEntry | null, path: string): boolean {
  return known !== null && (known.path === path || isSameNameOnDisk(dir, known.path, path));
}

/** Whether no worknode needs the file at a path. A delete by the strong log is final. */
function isUnowned({ replica, state, staying }: PlanState, path: string): boolean {
  const owner = state.entries.get(path)?.node;
  if (owner === undefined) return true;
  return staying.has(owner) && replica.view.record(owner).strong?.deleted === true;
}

/** Whether an unknown file of the user's already has the bytes that this step would write. */
function isThere({ dir }: PlanState, { entry, shown, mine }: WriteStep): boolean {
  if (shown.type === 'symlink') return dir.readLink(entry.path) === shown.target;
  return shown.type === 'file' && mine === null && hashOfFile(dir, entry.path) === shown.hash;
}

/**
 * Makes steps wait if they belong into a folder that the user has moved or deleted. Writing them
 * would create the folder again, and the next commit would take it for a new one.
 */
function deferInMissingFolders(planning: PlanState): void {
  const { replica, steps, staying, gone } = planning;
  const folders = [...staying].filter(([node]) => replica.view.typeOf(node) === 'folder');
  const waiting = new Set([...folders.map(([, path]) => path), ...gone]);
  const stopped = [...steps].filter(([, { entry }]) => isBelowAnyFolder(entry.path, waiting));
  for (const [node, { entry }] of stopped) {
    steps.delete(node);
    staying.set(node, entry.path);
  }
  for (const path of gone) {
    const isWaitedFor = stopped.some(([, { entry }]) => entry.path.startsWith(`${path}/`));
    const node = replica.view.entry(path)?.node;
    if (!isWaitedFor || node === undefined) continue;
    addCrossing(planning, node, { path, to: path, here: 'gone', elsewhere: 'changed' });
  }
}

/** If this file system takes two names for the same, the first one gets the place. */
function deferCaseCollisions({ dir, steps, staying }: PlanState): void {
  if (!mayFoldNames(dir.traits)) return;
  const taken = new Set<string>();
  for (const [node, { entry }] of [...steps]) {
    const folded = nameCollisionKey(entry.path, dir.traits);
    if (!taken.has(folded)) taken.add(folded);
    else if (steps.delete(node)) staying.set(node, entry.path);
  }
}

/** Makes steps wait whose place won't become free. True if that may affect other steps. */
function deferBlocked(planning: PlanState, obstacles: Map<NodeId, string>): boolean {
  let stopped = false;
  for (const [node, at] of [...obstacles]) {
    const step = planning.steps.get(node);
    if (step === undefined) continue;
    // A step with uncommitted edits can't wait for a removal, which might delete their only copy.
    if (step.mine === null && removesFile(planning, at)) continue;
    planning.steps.delete(node);
    obstacles.delete(node);
    planning.staying.set(node, step.entry.path);
    stopped = true;
  }
  return stopped;
}

/** Whether this plan removes the file at a path. */
function removesFile({ state, targets, staying, released }: PlanState, path: string): boolean {
  const owner = state.entries.get(path);
  if (owner === undefined || released.includes(path)) return false;
  if (state.leftovers.has(path)) return true;
  const target = targets.get(owner.node);
  return target !== undefined && target?.path !== path && !staying.has(owner.node);
}
