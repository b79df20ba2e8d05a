/**
 * Restores paths to a past state. Deleted worknodes are revived, so that their history goes on. A
 * delete by the strong log is final, so such a file comes back as a new worknode. Then the past
 * bytes are written to disk and committed like any edit.
 *
 * Uncommitted edits that the restore replaces go into no commit, and stay on this device for
 * `readSavedVersion`. Other uncommitted changes stay as they are. A commit moves `@`, so nothing is
 * committed until all content was read. So after damage is repaired, the same command works.
 */
import { hasReason, withHint, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { forEachPiece, stepAfterPiece } from '../../core/progress.js';
import type { WorkDir, WriteOptions } from '../../core/ports.js';
import { asTyped, shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, isText, type UserText } from '../../core/phrase.js';
import type { OpSink } from '../../repo/draft.js';
import { stateAtMoment, type FoldedState, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { howMemberGetsRight } from '../../repo/rights/api.js';
import type { ViewEntry } from '../../repo/view.js';
import { missingContentHint, skippedAsMissing, type PastAndReplica } from './missingContent.js';
import { keepingPrivate } from '../private/review.js';
import { blockingPath, statOf } from '../write/onDisk.js';
import { restoreHeldFile } from './restoreHeld.js';
import { settingOf } from '../../repo/config/api.js';
import { mayWriteLink, originalOfTwin } from '../write/unwrittenLinks.js';
import { isUpToDate } from '../write/upToDate.js';
import { isCommittedSideFile } from '../write/withheld.js';
import { hashOfFile, interruptiblyIfLarge } from '../text/fileBytes.js';
import {
  isPrivateNode,
  renderNode,
  type RenderedFile,
  type RenderedNode,
} from '../text/renderFile.js';
import { forgetReplacedVersions } from '../text/staleSave.js';
import { forgetGoneFiles, revivableEntries } from '../commit/revival.js';
import { closeSaves } from '../commit/saveRecord.js';
import type { TreeState } from '../snapshot/state.js';
import {
  nodeAt,
  type CommitOutcome,
  type CommitOptions,
  type WorkCopy,
} from '../commit/workCopy.js';
import { foldersAboveAny, whyBadLinkTarget, parentPath } from '../paths/names.js';
import { whyCounterStays } from './decidedNumbers.js';
import {
  findLaterFiles,
  laterEntries,
  removeLaterFiles,
  undeletedLaterFiles,
} from './laterFiles.js';
import { findDrafts, refuseLoss } from './restoreDrafts.js';
import { isRestoredPrivately, restoreFolders, withRestoredPrivacy } from './restorePrivacy.js';
import { prepareBackup, writeSavedFile, type Drafts, type SavedVersion } from './savedVersions.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { endRace } from '../commit/endRace.js';
import { heldPath, type HeldPath } from '../paths/holds.js';
import { refuseOmittedChanges, withoutOmittedEntries } from './restoreOmitted.js';

/** Makes the commit of restored files: this device, or the consensus group on request. */
type Committer = Pick<WorkCopy, 'commit'>;

type FileAtPath = Pick<ViewEntry, 'node' | 'path' | 'type'>;

export interface RestoreRequest {
  /** Files, or folders with all that was in them; '' is the workspace. None is below another. */
  readonly paths: readonly string[];
  readonly message: string | null;
  /** Whether the consensus group makes the commit. */
  readonly strong: boolean;
  /** Removes what is at the path now and wasn't then. */
  readonly exact?: boolean;
  /** Called with the files whose uncommitted content was discarded, if there are any. */
  readonly onDiscarded?: (paths: readonly string[]) => Promise<void>;
}

/**
 * Restores paths to their state at `moment`. Files created since then stay, unless `exact`. Throws `not_found` if
 * nothing was at a path, and `exists` if something on disk is in the way.
 */
export async function restoreAt(
  work: WorkCopy,
  { paths, message, strong, exact = false, onDiscarded }: RestoreRequest,
  moment: Moment,
  by: Committer,
): Promise<CommitOutcome> {
  const { replica, dir } = work;
  work.followed.refuseOtherVersions();
  const before = await stateAtMoment(replica, moment);
  refuseOmittedChanges(replica, before, paths, exact);
  const entries = await replica.progress.interruptible(() =>
    paths.flatMap((path) => entriesToRestore(replica, before, path)),
  );
  const all = entries.filter((entry) => !isOldSideFile(work, entry));
  if (exact) requireWholeState(replica, before, all);
  for (const entry of all) await checkReadable(work, entry.path, renderOld(before, entry));
  const tops = new Set(paths);
  const under = tops.has('') ? {} : { under: paths };
  const closed = new Set(
    all.filter((entry) => isRestoredPrivately({ past: before, present: replica }, entry)),
  );
  if (!exact) for (const entry of all) checkKind(dir, entry);
  // Incoming changes aren't written while their folder is missing, and would collide with the restored file.
  for (const folder of new Set(paths.map(parentPath)))
    restoreFolders(dir, { past: before, present: replica }, folder);
  const { drafts, unkept } = await findDrafts(work, all, under.under);
  const past = await stateAtMoment(replica, moment);
  const spared = new Map<ViewEntry, HeldPath>();
  for (const file of unkept) {
    const { path: at } = file.entry;
    if (isThere(dir, at, renderOld(past, file.entry))) continue;
    // A file that no longer syncs doesn't keep the rest of its folder from coming back.
    if (!file.isUnsynced || tops.has(at)) refuseLoss([file]);
    spared.set(
      file.entry,
      heldPath('not_restored', at, 'it is ignored, so this device keeps its own version'),
    );
  }
  for (const entry of all) {
    const why = tops.has(entry.path) ? null : whyCounterStays(replica, past, entry);
    if (why !== null) spared.set(entry, heldPath('not_restored', entry.path, why));
  }
  const wanted = all.filter((entry) => !spared.has(entry));
  const draftFiles = [...drafts.keys()].filter((path) => statOf(dir, path)?.kind !== 'folder');
  const replaced = new Set(
    wanted.flatMap(({ node, path, type }) =>
      drafts.has(path) && !isThere(dir, path, renderOld(past, { node, path, type })) ? path : [],
    ),
  );
  await letWaitingChangesIn(work, wanted, drafts, under);
  // The strong log can't revive worknodes, so an ordinary commit does that first.
  const revive = (draft: OpSink): void => {
    for (const { node } of revivableEntries(replica, wanted)) draft.add({ op: 'revive', node });
  };
  const revived = strong ? await work.change(message, revive) : null;
  const missing: HeldPath[] = [];
  const stayed: HeldPath[] = [];
  await transactKeepingPrivate(work, async (state) => {
    await forgetGoneFiles(
      work,
      state,
      wanted.map((entry) => entry.path),
    );
    if (exact)
      stayed.push(...(await clearLaterFiles(work, state, past, { tops: paths, wanted, drafts })));
    for (const entry of wanted)
      missing.push(...(await writeOut(work, state, past, entry, closed.has(entry))));
  });
  const left = new Set(missing.map((each) => each.path));
  const written = wanted.filter((entry) => !left.has(entry.path));
  const isGone = (path: string): boolean => statOf(dir, path) === null;
  const discarded = draftFiles.filter((path) =>
    replaced.has(path) ? !left.has(path) : isGone(path),
  );
  if (discarded.length > 0) await onDiscarded?.(discarded);
  const later = exact ? paths.flatMap((top) => laterEntries(replica, past, top)) : [];
  const allowed = new Set(written.map(({ path }) => path));
  const only = new Set([
    ...allowed,
    ...foldersAboveAny(paths),
    ...later.map(({ path }) => path).filter(isGone),
  ]);
  const options = { message, allowed, allowedSecrets: allowed, only, ...under };
  const committed = await commitRestored(by, replica, written, options);
  const isNothing = committed.commit === null && committed.strong === undefined;
  const done = isNothing && revived !== null ? revived : committed;
  const refused = [...missing, ...spared.values(), ...stayed, ...committed.refused];
  if (exact)
    refused.push(...paths.flatMap((path) => undeletedLaterFiles(work, past, path, refused)));
  return { ...done, refused };
}

/** An exact restore that left out some files would commit a state that never existed. */
function requireWholeState(
  replica: Replica,
  past: FoldedState,
  entries: readonly ViewEntry[],
): void {
  if (entries.length === 0) throw noFilesError('nothing was changed');
  for (const { node, path } of entries) {
    const blob = past.view.blobOf(node);
    if (blob === null || past.view.holdsBlob(blob)) continue;
    throw new WnError('not_found', `not all of ${path} is here as it was then`, {
      safe: 'nothing was changed',
      hint: missingContentHint(replica, past, node),
    });
  }
}

function noFilesError(done: string): WnError {
  return new WnError('not_found', 'the workspace had no files then', {
    hint: say`${done}; choose another time or a commit from: ${wn('log')}`,
  });
}

/** Returns the later files that stay. Throws `exists`, and removes none, if one of those is in the way. */
async function clearLaterFiles(
  work: WorkCopy,
  state: TreeState,
  past: FoldedState,
  {
    tops,
    wanted,
    drafts,
  }: { tops: readonly string[]; wanted: readonly ViewEntry[]; drafts: Drafts },
): Promise<readonly HeldPath[]> {
  const { dir } = work;
  const { removable, kept } = findLaterFiles(work, state, past, tops, drafts);
  for (const entry of wanted)
    if (!removable.has(blockingPath(dir, entry.path, entry.type) ?? '')) checkKind(dir, entry);
  return [...kept, ...(await removeLaterFiles(work, state, removable, drafts))];
}

/**
 * Writes the committed files over uncommitted edits, and commits nothing. Keeps the edits on this
 * device for `readSavedVersion`. Returns the files that it couldn't write.
 */
export async function discardEdits(
  work: WorkCopy,
  path: string,
  only?: ReadonlySet<string>,
): Promise<readonly HeldPath[]> {
  const { replica, dir } = work;
  const unwritten = await transactKeepingPrivate(work, async (state) => {
    const { problem } = work.followed;
    if (problem !== null) throw problem;
    const { shown } = work;
    nodeAt(shown, path);
    const { changes } = await work.status(path === '' ? undefined : [path], state);
    const changed = new Set(changes.map((change) => change.path));
    const entries = entriesToRestore(shown, shown, path)
      .filter((entry) => only?.has(entry.path) !== false && !isOldSideFile(work, entry))
      .filter(
        (entry) =>
          changed.has(entry.path) || entry.path === path || statOf(dir, entry.path) === null,
      );
    for (const entry of entries) checkKind(dir, entry);
    // The tagged version may be one that the service hasn't seen yet.
    if (shown !== replica && work.hooks?.notesArrivals === true)
      await work.hooks.noteArrival(
        entries.flatMap((each) => (each.type === 'folder' ? [] : each.path)),
      );
    const skipped: HeldPath[] = [];
    for (const entry of entries) skipped.push(...(await writeOut(work, state, shown, entry)));
    return skipped;
  });
  // In a transaction of its own, which first takes in the files that were just written.
  if (only === undefined) await work.transact(() => closeSaves(replica, [path]));
  return unwritten;
}

/**
 * Writes the files of `moment` into the folder as uncommitted changes, and with `exact` removes the
 * committed files that came later. `only` limits the paths to write. Returns the files that stay.
 */
export async function writeUncommitted(
  work: WorkCopy,
  { path, exact, only }: { path: string; exact: boolean; only?: ReadonlySet<string> },
  moment: Moment,
): Promise<readonly HeldPath[]> {
  const { replica, dir } = work;
  const past = await stateAtMoment(replica, moment);
  if (only === undefined) refuseOmittedChanges(replica, past, [path], exact);
  const wanted = entriesToRestore(replica, past, path).filter(
    (entry) => only?.has(entry.path) !== false && !isOldSideFile(work, entry),
  );
  return transactKeepingPrivate(work, async (state) => {
    await forgetGoneFiles(
      work,
      state,
      wanted.map((entry) => entry.path),
    );
    const later = { tops: [path], wanted, drafts: new Map() };
    const stayed = exact ? [...(await clearLaterFiles(work, state, past, later))] : [];
    for (const entry of wanted) checkKind(dir, entry);
    for (const entry of wanted) {
      const { path: at, type } = entry;
      const isNew = type !== 'folder' && !state.entries.has(at) && statOf(dir, at) !== null;
      if (!isNew) stayed.push(...(await writeOut(work, state, past, entry)));
      else if (!isThere(dir, at, renderOld(past, entry)))
        stayed.push(
          heldPath(
            'not_restored',
            at,
            'a file that was never committed is there; move it away first',
          ),
        );
    }
    // Otherwise the next commit would take an old version for the save of an outdated editor.
    await forgetReplacedVersions(replica.ports.storage, new Set(wanted.map(({ node }) => node)));
    return stayed;
  });
}

/**
 * Writes past files or folders into an empty folder. Returns the files that it couldn't write.
 * If there is nothing to write, it throws `not_found` before it makes the folder.
 */
export function writePastTo(
  makeTarget: () => WorkDir,
  states: PastAndReplica,
  tops: readonly string[],
): readonly HeldPath[] {
  const { past } = states;
  const entries = tops.flatMap((top) => entriesAt(past, top));
  if (entries.length === 0) throw noFilesError('nothing was written');
  const target = makeTarget();
  for (const top of tops) restoreFolders(target, states, parentPath(top));
  return entries.flatMap((entry) => {
    const { path } = entry;
    const isPrivate = isRestoredPrivately(states, entry);
    const shown = renderOld(past, entry);
    if (shown === null) return [skippedAsMissing(states.present, past, entry)];
    const why = shown.type === 'symlink' ? whyNoLink(states.present, path, shown.target) : null;
    if (why !== null) return [heldPath('not_restored', path, why)];
    if (shown.type === 'folder') target.makeFolder(path, { isPrivate });
    else if (shown.type === 'symlink') target.symlink(path, shown.target);
    else target.write(path, shown.pieces(), { executable: shown.executable, isPrivate });
    return [];
  });
}

/** The blobs that a restore would write. Throws `not_found` if nothing was at a path. */
export async function blobsToRestore(
  replica: Replica,
  paths: readonly string[],
  moment: Moment,
): Promise<readonly BlobRef[]> {
  const past = await stateAtMoment(replica, moment);
  return paths
    .flatMap((path) => entriesToRestore(replica, past, path))
    .flatMap(({ node }) => past.view.blobOf(node) ?? []);
}

/** An old version of an ignore file may lack rules that keep today's files private. */
function transactKeepingPrivate<T>(
  work: WorkCopy,
  write: (state: TreeState) => Promise<T>,
): Promise<T> {
  const { replica, dir } = work;
  return work.transact((state) => keepingPrivate({ replica, dir, state }, () => write(state)));
}

/** Writes a saved version back, and commits it. Throws `exists`. */
export async function restoreSavedVersion(
  work: WorkCopy,
  saved: SavedVersion,
  { message, onDiscarded }: Pick<RestoreRequest, 'message' | 'onDiscarded'>,
  by: Committer,
): Promise<CommitOutcome> {
  const { replica, dir } = work;
  const { path } = saved.note;
  const written = saved.entry === null ? [] : [saved.entry];
  const under = { under: [path] };
  checkKind(dir, { path, type: 'file' });
  const commits = work.followed.name === null;
  const { drafts, unkept } = await findDrafts(work, [{ path }], [path]);
  if (commits) refuseLoss(unkept);
  if (commits) await letWaitingChangesIn(work, written, drafts, under);
  await transactKeepingPrivate(work, async (state) => {
    await forgetGoneFiles(work, state, [path]);
    writeSavedFile(work, saved, await prepareBackup(work, state, path));
  });
  if (drafts.has(path)) await onDiscarded?.([path]);
  if (!commits) return by.commit({ message, leavesAll: true, ...under });
  // Unlike an old version, a draft has never passed the checks for large files and secrets.
  return commitRestored(by, replica, written, { message, named: true, ...under });
}

/** If this fails, or the group decides against it, the restored files stay on disk. */
async function commitRestored(
  by: Committer,
  replica: Replica,
  written: readonly FileAtPath[],
  options: CommitOptions,
): Promise<CommitOutcome> {
  const paths = new Set(written.map(({ path }) => path));
  try {
    const restored = { paths, deleted: revivableEntries(replica, written) };
    return await by.commit({ ...options, restored });
  } catch (error) {
    const next = error instanceof WnError ? nextStep(replica, error, options) : null;
    if (!(error instanceof WnError) || next === null) throw error;
    throw withHint(error, say`the files are as they were then, but that isn’t committed; ${next}`);
  }
}

/** For the errors whose own hint says that nothing has changed. Null for others. */
function nextStep(
  replica: Replica,
  error: WnError,
  { message, under = [] }: CommitOptions,
): UserText | null {
  const { code } = error;
  if (hasReason(error, 'open_conflicts')) return null;
  if (code === 'conflict' || code === 'no_quorum')
    return say`try again: ${wn('commit', { strong: true, m: message }, under.map(workspacePath))}`;
  if (code === 'clock') return say`once the clocks agree: ${wn('commit')}`;
  if (code !== 'denied') return null;
  return (
    howMemberGetsRight(replica) ??
    say`ask a member with that right for a ticket: ${shell`${commandName('invite')} --act …`}`
  );
}

/** SQLite would apply an old journal to the present database, and so lose rows. */
function isOldSideFile(work: WorkCopy, { type, path }: ViewEntry): boolean {
  return type === 'file' && isCommittedSideFile(work, path);
}

function entriesToRestore(replica: Replica, past: FoldedState, path: string): readonly ViewEntry[] {
  return withoutOmittedEntries(replica, entriesAt(past, path), path);
}

function entriesAt(state: FoldedState, path: string): readonly ViewEntry[] {
  const { view } = state;
  const entry = path === '' ? null : view.entry(path);
  if (entry === null && path !== '') {
    throw new WnError('not_found', `there was nothing at ${path} then`, {
      safe: 'nothing was changed',
      hint: say`${wn('log', [asTyped('PATH')])} tells when it was there`,
    });
  }
  const below = entry === null || entry.type === 'folder' ? [...view.walk(path)] : [];
  const single = below.filter((each) => originalOfTwin(state, each) === null);
  return entry === null ? single : [entry, ...single];
}

/**
 * Incoming changes may wait for an uncommitted edit or delete. They must be on disk first, or the
 * restore would count as made without them, and they would merge into it.
 */
async function letWaitingChangesIn(
  work: WorkCopy,
  wanted: readonly FileAtPath[],
  drafts: Drafts,
  under: { readonly under?: readonly string[] },
): Promise<void> {
  const { replica, dir } = work;
  const { entries } = await work.treeState();
  const paths = wanted.map(({ path }) => path);
  const missing = new Set(paths.filter((path) => entries.has(path) && statOf(dir, path) === null));
  // Commits these deletes only if others have changed one of the files.
  const deletes = { only: missing, undeleted: missing, ...under };
  if (missing.size > 0) await work.commit({ message: null, leavesAll: true, ...deletes });
  const inTheWay = paths.filter((path) => {
    const [known, now] = [entries.get(path), replica.view.entry(path)];
    if (!drafts.has(path) || now === null) return false;
    return known?.node !== now.node || !isUpToDate(replica, known);
  });
  if (inTheWay.length > 0) await discardEdits(work, '', new Set(inTheWay));
}

/** Throws `exists` if a folder is in a file's place, or something else in a folder's. */
function checkKind(dir: WorkDir, { path, type }: Pick<ViewEntry, 'path' | 'type'>): void {
  const at = blockingPath(dir, path, type);
  if (at === null) return;
  const isFolder = dir.stat(at)?.kind === 'folder';
  if (at === path && type !== 'folder' && !isFolder) return;
  const what = isFolder
    ? 'is a folder now, and was none then'
    : 'is no folder now, and was one then';
  throw new WnError('exists', `${at} ${what}`, {
    safe: 'nothing was changed',
    hint: 'move it away first, then restore again',
  });
}

/** By the name that the file had then: `a.md` shows its fields as front matter, and `a.txt` doesn't. */
function renderOld(past: FoldedState, { node, path, type }: FileAtPath): RenderedNode | null {
  // The folder may have been made later, for files that were moved into it.
  if (type === 'folder') return { type, isPrivate: isPrivateNode(past.view, node) };
  return renderNode(past, node, past.view.pathOf(node) ?? path);
}

/** Throws `damage` if content that would be written can't be read. */
async function checkReadable(
  work: WorkCopy,
  path: string,
  shown: RenderedNode | null,
): Promise<void> {
  if (shown?.type !== 'file') return;
  if (await interruptiblyIfLarge(work, path, () => isThere(work.dir, path, shown))) return;
  await forEachPiece(work.replica.progress, 'checking', shown);
}

function isThere(dir: WorkDir, path: string, shown: RenderedNode | null): boolean {
  const now = statOf(dir, path);
  if (shown === null || now?.kind !== shown.type) return false;
  if (shown.type === 'folder') return true;
  if (shown.type === 'symlink') return dir.readLink(path) === shown.target;
  const isAlike = now.executable === shown.executable && now.size === shown.size;
  return isAlike && hashOfFile(dir, path) === shown.hash;
}

/** Writes an entry's past content to disk. Returns the entry if that isn't possible. */
async function writeOut(
  work: WorkCopy,
  state: TreeState,
  past: FoldedState,
  entry: ViewEntry,
  isPrivate = isPrivateNode(past.view, entry.node),
): Promise<readonly HeldPath[]> {
  const held = await restoreHeldFile(work, state, past, entry, isPrivate);
  if (held !== null) return held;
  restoreFolders(work.dir, { past, present: work.replica }, parentPath(entry.path));
  const known = state.entries.get(entry.path);
  const left = await withRestoredPrivacy(work.dir, entry, { known, isPrivate }, (isNewPrivate) =>
    writeContent(work, state, past, entry, isNewPrivate),
  );
  if (left.length === 0) await endRace(work, state, entry.path);
  return left;
}

async function writeContent(
  work: WorkCopy,
  state: TreeState,
  past: FoldedState,
  entry: ViewEntry,
  isPrivate: boolean,
): Promise<readonly HeldPath[]> {
  const { dir } = work;
  const { node, path } = entry;
  const shown = renderOld(past, entry);
  if (shown === null) return [skippedAsMissing(work.replica, past, entry)];
  if (await interruptiblyIfLarge(work, path, () => isThere(dir, path, shown))) return [];
  if (shown.type === 'folder') {
    dir.makeFolder(path, { isPrivate });
    return [];
  }
  const why = shown.type === 'symlink' ? whyNoLink(work.replica, path, shown.target) : null;
  if (why !== null)
    return [
      heldPath(
        'not_restored',
        path,
        say`${why}; choose another version: ${wn('log', [workspacePath(path)])}`,
      ),
    ];
  const saved = await prepareBackup(work, state, path);
  // An incoming change may have waited for the edit that goes now.
  const known = state.entries.get(path);
  if (known?.node === node && !isUpToDate(work.replica, known)) work.replica.markOutdated(node);
  if (shown.type === 'symlink' || dir.stat(path)?.kind === 'symlink') dir.remove(path, saved);
  if (shown.type === 'symlink') dir.symlink(path, shown.target);
  else return writeFile(work, path, shown, { ...saved, isPrivate, isRestored: true });
  return [];
}

async function writeFile(
  { dir, replica }: WorkCopy,
  path: string,
  { size, pieces, executable }: RenderedFile,
  saved: WriteOptions,
): Promise<readonly HeldPath[]> {
  const afterPiece = stepAfterPiece(replica.progress, 'writing', size);
  if (afterPiece === undefined) {
    dir.write(path, pieces(), { executable, ...saved });
    return [];
  }
  const file = { path, content: pieces, over: dir.stat(path), executable, afterPiece, ...saved };
  const {
    made: [made],
    failure,
  } = await dir.writeAll([file]);
  if (failure !== null) throw failure;
  if (made == null)
    return [
      heldPath('not_restored', path, 'another program has just changed it; restore it again'),
    ];
  return isText(made) ? [heldPath('not_restored', path, made)] : [];
}

function whyNoLink(
  { config }: Pick<Replica, 'config'>,
  path: string,
  target: string,
): string | null {
  const keepsOutsideLinks = (): boolean => settingOf(config, 'links.outside') === 'keep';
  return mayWriteLink({ keepsOutsideLinks }, path, target)
    ? whyBadLinkTarget(target)
    : 'it is a link out of the workspace';
}
