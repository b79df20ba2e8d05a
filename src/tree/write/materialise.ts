/**
 * Writes the view to disk: brings every changed worknode to its path, with its bytes. Uncommitted
 * edits of the user are merged or left alone, never overwritten. After a crash, the next run
 * finishes the work. For that, worknodes stay marked until their files match, and every change to a
 * file is recorded before it happens.
 *
 * The order of steps keeps a moved file from vanishing in between:
 * 1. Rename the folders that move as a whole (`renameFolders.ts`).
 * 2. Write or rename everything that has room, so that moved files are in their new place.
 * 3. Remove old files.
 * 4. Write or rename the files that those were blocking.
 *
 * `plan.ts` decides what to do; `recover.ts` cleans up after a crash. `newCopy.ts` runs these steps
 * in a staging folder.
 */
import { assert, orNull } from '../../core/errors.js';
import { isFileUnchanged } from '../../core/fileStat.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FileStat, FileWrite, Storage } from '../../core/ports.js';
import { keepsTimeOfEdit, lastChangeMs, MERGE_DELAY_MS } from './lastChange.js';
import {
  signatureAfterWrite,
  statSignatureOf,
  type StatSignature,
  type TreeEntry,
} from '../snapshot/entry.js';
import { PrivacyUpdate } from './applyPrivacy.js';
import { replacedWithCorrectedBase } from '../text/recordedBase.js';
import { noteReplacedVersions } from '../text/staleSave.js';
import {
  catchPathFault,
  compareWithDisk,
  blockingPath,
  statOf,
  whyPermanentlyBlocked,
} from './onDisk.js';
import {
  isSameNameOnDisk,
  makeWritePlan,
  type BlockedIncomingChange,
  type WritePlan,
  type WritePlanInput,
  type WriteStep,
} from './plan.js';
import { hidesWaitingFiles, moveLocalFiles, planLocalFileMoves } from './localFiles.js';
import { noteOwners } from '../snapshot/owners.js';
import { mayChangeRules } from '../private/incoming.js';
import { keepingPrivate } from '../private/review.js';
import { saveUnwrittenRecord } from './unwrittenRecord.js';
import { isUpToDate } from './upToDate.js';
import { namedAfterWriting } from './withheld.js';
import { removeFiles, removeFolder } from './removal.js';
import { whyCaseCollision } from './caseCollisions.js';
import { noteRaces, readOpenRequests } from './racedEdits.js';
import { sentSuccessors } from '../text/strongSentFiles.js';
import type { FileWriteIntent, TreeState } from '../snapshot/state.js';
import { byPath, mayFoldNames, parentPath } from '../paths/names.js';
import { forEachInSteps, ITEMS_PER_STEP, stepAfterPiece } from '../../core/progress.js';
import { isText } from '../../core/phrase.js';
import { FILES_PER_BATCH, MARKS_PER_WRITE, targetBatches, unmark } from './batches.js';
import { stepsThatFit } from './room.js';
import { onePerHeldDisk } from '../scan/heldDisks.js';
import type { HeldFiles } from './held.js';
import { moveInnerRepositories, spareInnerRepositories } from './innerRepositories.js';
import { writeNewCopy, type WriteNodes } from './newCopy.js';
import { pathsToRewrite, putInPlace, withChainsOfRenames } from './putInPlace.js';
import { renameFolders } from './renameFolders.js';
import type { WriteTargets } from './targets.js';
import { markLinksOnce } from './unwrittenLinks.js';
import { addPass, emptyOutcome, type PassTotals } from './passTotals.js';
import { unwrittenPath, refusedByDisk, type UnwrittenPath } from '../paths/holds.js';
import { noteEditorLocks } from '../text/editorFacts.js';

export interface MaterialiseResult {
  readonly written: number;
  readonly removed: number;
  /** Paths where an uncommitted file of the user's stands in the way. */
  readonly waiting: readonly string[];
  /** Incoming changes that wait until the user commits an edit, move or delete of the same file. */
  readonly crossings: readonly BlockedIncomingChange[];
  /** Paths that can't be written or removed here, and why; each materialise tries them again. */
  readonly unwritten: readonly UnwrittenPath[];
  /** Paths whose content isn’t all here yet, or that no file may have. */
  readonly incomplete: readonly string[];
  /** Paths whose uncommitted edits were merged with arriving changes. */
  readonly merged: readonly string[];
  /** Committed files that `.wnignore` names. Listed when that file changes, or they are deleted. */
  readonly unsynced: readonly string[];
  /** Such files that lack a committed change. */
  readonly withheld: readonly string[];
}

export const NOTHING_MATERIALISED: MaterialiseResult = {
  written: 0,
  removed: 0,
  waiting: [],
  crossings: [],
  unwritten: [],
  incomplete: [],
  merged: [],
  unsynced: [],
  withheld: [],
};

/** A plan and what was done of it. */
type Pass = ReturnType<typeof begin>;

function begin(
  input: WritePlanInput,
  plan: WritePlan,
  modes: PrivacyUpdate,
  step: (written: number) => Promise<void>,
) {
  return {
    ...input,
    ...plan,
    modes,
    step,
    written: 0,
    removed: 0,
    merged: [] as string[],
    renamed: new Set<WriteStep>(),
    rewritten: pathsToRewrite(plan.blocked),
    /** Paths that another program changed during this pass. The next pass tries them again. */
    overtaken: [] as string[],
  };
}

/** A file that changes while it is being replaced is merged again, with its new content. */
const ATTEMPTS = 3;

/**
 * Makes the working directory match the view. Call it under the writer lock. The result is durable
 * when the promise resolves.
 */
export async function materialise(
  input: WritePlanInput,
  held?: HeldFiles,
): Promise<MaterialiseResult> {
  await markLinksOnce(input.replica, input.state);
  const attempts: PassTotals[] = [];
  do attempts.push(await materialiseOnce(input, held));
  while (attempts.length < ATTEMPTS && attempts.at(-1)!.overtaken.size > 0);
  for (const fault of held?.reasons ?? []) attempts.at(-1)!.faults.set(fault.path, fault);
  const result = resultOf(input, attempts);
  await saveUnwrittenRecord(input.replica.ports.storage, result.unwritten, result.waiting);
  return result;
}

/** What all attempts did, and what the last one left. */
function resultOf(input: WritePlanInput, attempts: readonly PassTotals[]): MaterialiseResult {
  const last = attempts.at(-1)!;
  const { faults } = last;
  const waiting = [...last.waiting, ...last.overtaken].filter((path) => {
    const stray = catchPathFault(
      faults,
      path,
      () => whyPermanentlyBlocked(input.dir, input.state, path) ?? whyCaseCollision(input, path),
    );
    if (stray !== null) faults.set(path, unwrittenPath('path_taken', path, stray));
    return !faults.has(path);
  });
  return {
    written: attempts.reduce((sum, { written }) => sum + written, 0),
    removed: attempts.reduce((sum, { removed }) => sum + removed, 0),
    // The order of the writes follows the ids of the worknodes, which are random.
    waiting: waiting.sort(),
    crossings: [...last.crossings.values()].sort(byPath),
    unwritten: onePerHeldDisk(input.dir, faults.values()).toSorted(byPath),
    incomplete: [...last.incomplete],
    merged: [...new Set(attempts.flatMap(({ merged }) => [...merged]))],
    unsynced: [...new Set(attempts.flatMap(({ unsynced }) => [...unsynced]))].sort(),
    withheld: [...last.withheld],
  };
}

/**
 * `now` without the `unwritten` paths that `before` has too, so that a command reports only the
 * failures that it caused. It also reports a change of its own that `.wnignore` keeps from the file.
 */
export function withoutEarlierFailures(
  before: MaterialiseResult,
  now: MaterialiseResult,
): MaterialiseResult {
  const known = new Set(before.unwritten.map(({ path }) => path));
  const wasWithheld = new Set(before.withheld);
  const unsynced = new Set([
    ...now.unsynced,
    ...now.withheld.filter((path) => !wasWithheld.has(path)),
  ]);
  return {
    ...now,
    unsynced: [...unsynced],
    unwritten: now.unwritten.filter(({ path }) => !known.has(path)),
  };
}

async function materialiseOnce(input: WritePlanInput, held?: HeldFiles): Promise<PassTotals> {
  const { replica, state } = input;
  const dirty = replica.dirtyNodes();
  if (dirty.length === 0 && state.leftovers.size === 0) return emptyOutcome();
  const writeTo: WriteNodes = (to, onUpToDate) => writeNodes(to, dirty, onUpToDate, held?.nodes);
  const write = async (): Promise<PassTotals> =>
    (await writeNewCopy(input, dirty.length, writeTo)) ??
    writeTo(input, (nodes) => unmark(replica, nodes));
  const changesRules = mayChangeRules(input, dirty, (entry) => isUpToDate(replica, entry));
  return changesRules ? keepingPrivate(input, write) : write();
}

async function writeNodes(
  input: WritePlanInput,
  dirty: readonly NodeId[],
  onUpToDate: Parameters<WriteNodes>[1],
  held?: ReadonlySet<NodeId>,
): Promise<PassTotals> {
  const { replica, state } = input;
  const requests = await readOpenRequests(input);
  const put = sentSuccessors(replica, state, requests.sent).filter(
    ({ node }) => state.pathOf(node) === null,
  );
  if (put.length > 0) await state.store(replica, put);
  const outcome = emptyOutcome();
  let upToDate: NodeId[] = [];
  const step = async (written: number): Promise<void> => {
    if (dirty.length <= ITEMS_PER_STEP) return;
    await replica.progress.step('writing', outcome.written + written, dirty.length);
  };
  // The folders that earlier batches made. If another program saves a file there first, the write
  // refuses, and the next attempt looks at the disk.
  const newFolders = new Set<string>();
  const isFree = (path: string): boolean =>
    newFolders.has(parentPath(path)) && !state.entries.has(path) && !mayFoldNames(input.dir.traits);
  // A moved file keeps its stamp, so no later scan would note its owner at the new path.
  const noteOwnersOf = async (moved: readonly TreeEntry[]): Promise<void> => {
    const items = moved.map(({ node }) => ({ path: state.pathOf(node) ?? '' }));
    if (items.length > 0) await noteOwners(input, items);
  };
  const writeBatch = async (batch: WriteTargets): Promise<void> => {
    const { targets, moves, held: spared } = await spareInnerRepositories(input, batch, outcome);
    // The files of a moved folder need marks of their own, since the folder may be done before them.
    for (const [node, entry] of targets)
      if (entry && (state.pathOf(node) ?? entry.path) !== entry.path) replica.markOutdated(node);
    const modes = new PrivacyUpdate(input);
    await modes.close(targets);
    const plan = (): WritePlan => makeWritePlan({ ...input, isFree }, targets, requests);
    // The plan reads the files that it would replace.
    const isLong =
      targets.size > 2 * FILES_PER_BATCH ||
      [...targets.keys()].some((node) => replica.index.wasEverLarge(node));
    const pass = begin(
      input,
      isLong ? await replica.progress.interruptible(plan) : plan(),
      modes,
      step,
    );
    // A file whose edit keeps a change out stays marked, so that each later update reports it, too.
    // If each save is committed, the change must wait for that commit, and no other update may merge it.
    const unmerged = input.commitsEachSave === true ? [] : pass.unmerged;
    const behind = new Set(unmerged.map((path) => state.entries.get(path)?.node));
    for (const [node, { race }] of pass.steps) if (race !== undefined) behind.add(node);
    for (const node of spared) behind.add(node);
    upToDate = upToDate.concat((await carryOut(pass)).filter((node) => !behind.has(node)));
    for (const { entry, from, writes } of pass.free)
      if (entry.type === 'folder' && from === null && writes) newFolders.add(entry.path);
    // A target may have come with another worknode's mark, which is removed.
    for (const path of pass.faults.keys()) {
      const node = state.entries.get(path)?.node;
      if (node !== undefined && targets.has(node)) replica.markOutdated(node);
    }
    if (upToDate.length >= MARKS_PER_WRITE) await onUpToDate(upToDate.splice(0));
    const moved = [...pass.steps.values()].filter(
      ({ from, entry }) => from && from.path !== entry.path,
    );
    await noteOwnersOf(moved.map(({ entry }) => entry));
    addPass(outcome, pass);
    if (pass.outsideLinks.length > 0) await input.onOutsideLinks?.(pass.outsideLinks);
    await moveInnerRepositories(input, moves, outcome);
    // Packs the entries of the files that were written so far.
    if (dirty.length > FILES_PER_BATCH) await state.compactIfDoubled();
  };
  const renamed = await renameFolders(input, dirty, writeBatch, held);
  await noteOwnersOf(renamed.moved);
  outcome.written += renamed.moved.length;
  outcome.removed += filePathsOf(renamed.moved).length;
  for (const batch of await targetBatches(input, renamed.dirty, held)) await writeBatch(batch);
  await onUpToDate(upToDate);
  return outcome;
}

/** Returns the worknodes whose files are right now. */
async function carryOut(pass: Pass): Promise<readonly NodeId[]> {
  const { state } = pass;
  const unmerged = new Map(pass.unmerged.map((path) => [path, state.entries.get(path)?.node]));
  await forget(pass);
  const localFiles = await planLocalFileMoves(pass);
  await writeAll(pass, pass.free);
  moveLocalFiles(pass, localFiles);
  await clear(pass, [...pass.hidden, ...leftoversOf(state), ...sourcesInTheWay(pass)]);
  const unblocked = pass.blocked.flatMap(
    (step) =>
      catchPathFault(pass.faults, step.entry.path, () => withReplacedFile(pass, step)) ?? [],
  );
  await writeAll(pass, withChainsOfRenames(unblocked));
  moveLocalFiles(pass, localFiles);
  await clear(pass, leftoversOf(state));
  // An unmerged edit has moved with its file, and another file may have taken the old path.
  pass.waiting = pass.waiting.map((path) => {
    const node = unmerged.get(path);
    unmerged.delete(path);
    return (node && state.pathOf(node)) ?? path;
  });
  pass.removed += [...pass.renamed].filter((step) => hasEmptiedOldPath(pass, step)).length;
  const gone = pass.hidden.filter(({ node }) => state.pathOf(node) === null);
  const done = await pass.modes.finish(pass.settled);
  for (const [path, fault] of pass.modes.faults) pass.faults.set(path, fault);
  pass.written += done.filter(
    (node) => pass.modes.changed.has(node) && pass.steps.get(node)?.writes !== true,
  ).length;
  return [...done, ...gone.map(({ node }) => node)];
}

/** A rename counts as a removal, too, unless another file has taken the old path. */
function hasEmptiedOldPath({ dir, state }: Pass, { from, entry }: WriteStep): boolean {
  if (from === null || isSameNameOnDisk(dir, from.path, entry.path)) return false;
  return state.entries.peek(from.path)?.type !== 'file';
}

/** Stops tracking the files that belong to this device alone. */
async function forget(pass: Pass): Promise<void> {
  const { replica, state, forgotten, settled, unsynced } = pass;
  if (forgotten.length === 0) return;
  const isUnsynced = namedAfterWriting(pass);
  const removed = forgotten.map(({ path }) => path);
  await state.store(replica, [], removed);
  for (const { node, path, type } of forgotten) {
    settled.push(node);
    if (type !== 'folder' && isUnsynced({ path, type })) unsynced.push(path);
  }
}

// Writing

async function writeAll(pass: Pass, steps: readonly WriteStep[]): Promise<void> {
  for (let at = 0; at < steps.length; at += FILES_PER_BATCH) {
    const round = steps.slice(at, at + FILES_PER_BATCH);
    const done = await writeRound(pass, round);
    pass.settled.push(...done.map((step) => step.entry.node));
    pass.written += done.filter((step) => step.writes).length;
    pass.merged.push(...done.filter((step) => step.merged).map((step) => step.entry.path));
    await pass.step(pass.written);
  }
}

/** Returns the completed steps: all except those whose files somebody changed meanwhile. */
async function writeRound(pass: Pass, steps: readonly WriteStep[]): Promise<readonly WriteStep[]> {
  const { replica, state, dir, nowMs } = pass;
  const writes = steps.filter((step) => step.writes);
  if (writes.length > 0) {
    const replaced = writes.flatMap(({ from }) =>
      from ? replacedWithCorrectedBase(replica, from) : [],
    );
    await pass.beforeChange?.(filePathsOf([...writes.map(({ entry }) => entry), ...replaced]));
    const [{ storage }, atMs] = [replica.ports, nowMs()];
    const isStrong = (node: NodeId): boolean => replica.view.record(node).strong !== null;
    await noteEditorLocks(storage, dir, replaced, atMs);
    const noted = await noteReplacedVersions(storage, replaced, atMs, isStrong);
    if (!pass.isStaged)
      await replica.flush(null, [...noted, state.intentRecord(writes.map(intentOf), [])]);
  }
  const { made, failure } = await write(pass, writes);
  const done = steps.filter((step) => made.get(step) !== null);
  const put: TreeEntry[] = [];
  const removed: string[] = [];
  for (const step of done) {
    const { entry, from, edited } = step;
    if (from !== null && (pass.renamed.has(step) || isSameNameOnDisk(dir, from.path, entry.path)))
      removed.push(from.path);
    // The old path still holds the user's edited file. Recording its hash lets it be removed,
    // instead of counting as a new file.
    else if (from !== null && from.path !== entry.path && edited !== null)
      put.push({ ...from, hash: edited, stamp: null });
    const then = made.get(step) ?? step.over;
    const { path, node, type, hash, base, invalid } = entry;
    const stamp = entry.stamp ?? stampAfter(pass, step, then);
    const privacy = pass.modes.privacyAfter(step, then);
    put.push({ path, node, type, hash, base, stamp, invalid, privacy });
  }
  await state.store(replica, put, removed);
  await noteRaces(pass, done);
  if (failure !== null) throw failure;
  for (const step of steps) {
    const { path } = step.entry;
    if (made.get(step) === null && !pass.faults.has(path)) pass.overtaken.push(path);
  }
  return done;
}

function filePathsOf(entries: readonly TreeEntry[]): readonly string[] {
  return entries.flatMap(({ type, path }) => (type === 'folder' ? [] : path));
}

function intentOf({ entry, shown, mine }: WriteStep): FileWriteIntent {
  return { entry, hash: mine?.hash ?? (shown.type === 'folder' ? '' : shown.hash) };
}

/**
 * The stamp to record for a written file. The next scan reads the file again if it holds the user's
 * own changes, or has changed since its content was known (`then`). The recorded mode is the
 * worknode's.
 */
function stampAfter(
  { dir, nowMs, isStaged }: WritePlanInput,
  { entry, shown, mine, from, writes }: WriteStep,
  then: FileStat | null,
): StatSignature | null {
  const now = from === null && writes && shown.type === 'file' ? then : dir.stat(entry.path);
  // If the file has vanished since it was written, the user removed it.
  const stat = now ?? then;
  if (stat === null || (stat.kind === 'folder') !== (shown.type === 'folder')) return null;
  // Nobody can edit a staged file, so its age counts only when it leaves the staging folder.
  const stamp = (writes ? signatureAfterWrite : statSignatureOf)(
    stat,
    isStaged ? Infinity : nowMs(),
  );
  // A folder's inode shows where a rename has taken it.
  if (shown.type === 'folder') return { ...stamp, mtimeMs: -1 };
  const isOurs = mine === null && isFileUnchanged(then, now);
  if (shown.type !== 'file') return isOurs ? stamp : { ...stamp, mtimeMs: -1 };
  const { executable } = shown;
  return isOurs && stamp.executable === executable ? stamp : { ...stamp, mtimeMs: -1, executable };
}

/** The state of each step's file right after writing; null if nothing was made. */
async function write(
  pass: Pass,
  steps: readonly WriteStep[],
): Promise<{
  readonly made: ReadonlyMap<WriteStep, FileStat | null>;
  readonly failure: Error | null;
}> {
  const { dir, faults } = pass;
  const made = new Map<WriteStep, FileStat | null>();
  const files: WriteStep[] = [];
  for (const step of steps) {
    const now = catchPathFault(faults, step.entry.path, () => putInPlace(pass, step));
    if (now === 'file') files.push(step);
    else if (now !== 'folder') made.set(step, now);
  }
  const fitting = stepsThatFit(pass, files);
  for (const step of files) if (faults.has(step.entry.path)) made.set(step, null);
  const written = await dir.writeAll(fitting.map((step) => fileOf(pass, step)));
  for (const [at, step] of fitting.entries()) {
    const now = written.made[at] ?? null;
    if (isText(now)) faults.set(step.entry.path, refusedByDisk(step.entry.path, now));
    made.set(step, isText(now) ? null : now);
  }
  return { made, failure: written.failure };
}

/** All pieces of a large file are read into one buffer of this size. Each read opens a pack. */
const PIECE_BYTES = 2 * 1024 * 1024;

function fileOf(input: Pass, step: WriteStep): FileWrite {
  const { replica, nowMs } = input;
  const { entry, shown, over, mine, merged, executable, from, edited } = step;
  const { path, node } = entry;
  const content = (): Iterable<Uint8Array> => {
    if (mine !== null) return mine.pieces();
    assert(shown.type === 'file', () => `only a file has content to write, got a ${shown.type}`);
    return shown.pieces(shown.size > PIECE_BYTES ? Buffer.allocUnsafe(PIECE_BYTES) : undefined);
  };
  const isSameContent = (edited ?? from?.hash) === intentOf(step).hash;
  const modifiedMs = modifiedMsOf(input, step, isSameContent);
  const size = mine?.size ?? (shown.type === 'file' ? shown.size : 0);
  const afterPiece = stepAfterPiece(replica.progress, 'writing', size);
  const movedFrom =
    from === null || isSameNameOnDisk(input.dir, from.path, path) ? undefined : from.path;
  const file = {
    path,
    content,
    over,
    movedFrom,
    executable,
    isPrivate: input.modes.closed.has(node),
    modifiedMs,
    isSameContent,
    afterPiece,
  };
  return merged ? { ...file, saveAs: savedCopyPath(replica.ports.storage, nowMs(), node) } : file;
}

/** Never in the future, since each scan would read such a file again. Undefined means now. */
function modifiedMsOf(
  pass: Pass,
  { entry, shown, from, mine }: WriteStep,
  isSameContent: boolean,
): number | undefined {
  const { replica, dir, nowMs } = pass;
  if (!keepsTimeOfEdit(pass, entry.path, shown)) return undefined;
  const committedMs = lastChangeMs(replica, entry.node);
  const own = mine === null || from === null ? null : orNull(() => dir.stat(from.path));
  if (own === null) return Math.min(committedMs, nowMs());
  const mergedMs = Math.max(committedMs, own.mtimeMs) + MERGE_DELAY_MS;
  return Math.min(isSameContent ? own.mtimeMs : mergedMs, nowMs());
}

/**
 * The path that keeps a replaced file's bytes for `wn restore --saved`. Its name contains the time.
 */
export function savedCopyPath(storage: Storage, nowMs: number, node: NodeId): string {
  let ms = nowMs;
  while (storage.readSync(`tree/saved/${ms}-${node}`, 0, 0) !== null) ms += 1;
  return `tree/saved/${ms}-${node}`;
}

// Making room

/** These files share the fsync of their folder. */
const REMOVALS_PER_BATCH = 64;

/**
 * Updates a step with the file that it replaces; null if the step must wait. Reads the disk again:
 * a folder may hold unknown files, or the user may have been quicker.
 */
function withReplacedFile({ dir, state, waiting }: Pass, step: WriteStep): WriteStep | null {
  const { entry, from } = step;
  const { path, type } = entry;
  const at = blockingPath(dir, path, type);
  if (at === null) return { ...step, over: null };
  const over = statOf(dir, path);
  const there = state.entries.get(path);
  const isOld = at === path && type !== 'folder' && there?.type === type;
  const isMerged = type === 'file' && there?.node === from?.node;
  if (isOld && (isMerged || compareWithDisk(dir, there).is === 'same')) {
    return { ...step, over };
  }
  waiting.push(path);
  return null;
}

function leftoversOf({ leftovers, entries }: TreeState): readonly TreeEntry[] {
  return [...leftovers].flatMap((path) => entries.get(path) ?? []);
}

/**
 * Old paths that block other steps. Blocked worknodes can wait for each other: a file for a folder,
 * or for something in that folder.
 */
function sourcesInTheWay({ dir, blocked }: Pass): readonly TreeEntry[] {
  const places = blocked.map(({ entry }) => blockingPath(dir, entry.path, entry.type));
  return blocked.flatMap(({ from }) => {
    const isInTheWay = places.some(
      (at) => at !== null && `${from?.path ?? ''}/`.startsWith(`${at}/`),
    );
    return from !== null && isInTheWay ? [from] : [];
  });
}

/**
 * Removes files and folders that no longer show, or show elsewhere. A file that is about to be
 * replaced stays, so that its path is never without a file.
 */
async function clear(pass: Pass, entries: readonly TreeEntry[]): Promise<void> {
  const { replica, state, faults, hidden } = pass;
  const next = new Map(
    [...pass.free, ...pass.blocked].map(({ entry }) => [entry.path, entry.type]),
  );
  const gone = [...new Set(entries)].filter(
    ({ path, type }) => next.get(path) !== type && !hidesWaitingFiles(pass, path),
  );
  const removed = pass.released.filter((path) => state.leftovers.has(path));
  if (gone.length + removed.length === 0) return;
  const paths = gone.map(({ path }) => path);
  await pass.beforeChange?.(filePathsOf(gone));
  await noteOwners(pass, gone);
  await replica.flush(null, [state.intentRecord([], paths)]);
  const files = gone.filter(({ type }) => type !== 'folder');
  const folders = gone.filter(({ type }) => type === 'folder');
  const isDeleted = (entry: TreeEntry): boolean =>
    !pass.omitted.hasNode(entry.node) && hidden.includes(entry);
  const batch: TreeEntry[] = [];
  await forEachInSteps(replica.progress, 'removing', files, (entry) => {
    if (batch.push(entry) === REMOVALS_PER_BATCH || entry === files.at(-1))
      removed.push(...removeFiles(pass, batch.splice(0), faults));
  });
  folders.sort((a, b) => b.path.length - a.path.length);
  await forEachInSteps(replica.progress, 'removing', folders, (entry) => {
    const remove = (): boolean =>
      !faults.has(entry.path) && removeFolder(pass, entry, removed, isDeleted(entry));
    if (catchPathFault(faults, entry.path, remove) === true) removed.push(entry.path);
  });
  pass.removed += files.length;
  await state.store(replica, [], removed);
}
