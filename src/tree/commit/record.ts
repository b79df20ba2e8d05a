/**
 * Turns the findings of a scan into operations: creates, moves, deletes, and edits of text, fields
 * and whole contents. Text is compared with the version that was on disk. So an edit means what its
 * author saw, whatever has arrived since.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import { forEachInSteps } from '../../core/progress.js';
import type { OpSink } from '../../repo/draft.js';

import { packBase, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import {
  hadSeenCurrentVersion,
  recordedFolderNode,
  addConflictingDeletesAndMoves,
  nodesUnitedWithEntry,
} from '../write/conflictingDeletes.js';
import { editedFields } from '../text/editedFields.js';
import type { WritePlanInput } from '../write/plan.js';
import type { CommitOptions } from './commitTypes.js';
import { readContentToCommit } from './fallbacks.js';
import { UnmergedFileError } from './lostRace.js';
import {
  leaveOutDisputed,
  mayDisputeDelete,
  decidedFileAt,
  refusesEditOfDeleted,
  refusesOwned,
} from './leftToGroup.js';
import { nodesWithRaceNotes } from '../race/raceNotes.js';
import { notePrivacyChanges } from './privacyChanges.js';
import { PrivacyRecorder } from './recordPrivacy.js';
import { refusesDamagedText, refusesFormerText } from './unusableBases.js';
import { isUpToDate } from '../write/upToDate.js';
import { filesWithInvalidFields } from '../text/invalid.js';
import { deletedEntries, onlyMoves, withoutTakenPaths } from '../scan/leftOut.js';
import { unchangedItem, type Findings } from '../scan/moves.js';
import { withoutFoldersOfMoves } from '../scan/renames.js';
import { ReplacementFinder } from './replacement.js';
import { withReturned, type FindingsWithReturned } from './findReturned.js';
import { recordReturned } from './recordReturned.js';
import { placeOps } from './placeOps.js';
import { fullyTrackedFolderEntries } from '../scan/listedFolders.js';
import { keepEntry, planContent } from './recordContent.js';
import { writePlaceChoices, type PlaceChoices } from '../race/placeChoices.js';
import { recordMerged } from './recordMerged.js';
import { baseName, parentPath, byPath } from '../paths/names.js';
import { whyDeleteIgnored, withStrongCommitHints, type StrongNeed } from '../fields/owned.js';
import { supportsFields } from '../text/renderFields.js';
import { currentBase, isPrivateNode } from '../text/renderFile.js';
import { contentOf, readNewFile, readOnceTest, type ScannedContent } from '../scan/readContent.js';
import { restrictedTest } from '../scan/restricted.js';
import { noteOwners } from '../snapshot/owners.js';
import type { ScannedItem, ScanResult } from '../scan/scan.js';
import type { TreeStateChanges } from '../snapshot/state.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { FILE_CHANGE_RIGHTS } from '../../repo/author.js';
import { isPlaceholder } from '../identity/untitledNotes.js';
import type { ScanSecrets } from '../scan/scanSecrets.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/**
 * Changes to the tree state, to store once the draft is committed. The bases of edited texts are
 * only known then (`rebased`).
 */
export interface ScanToDraftResult extends TreeStateChanges {
  readonly refused: readonly HeldPath[];
  /**
   * Files saved by an editor that hadn't loaded incoming changes. The commit keeps those changes.
   */
  readonly late: readonly string[];
  /** Worknodes whose text on disk becomes a version with this draft. */
  readonly texts: ReadonlySet<NodeId>;
  /** Files and new folders that show just as they are on disk, unless another has their name. */
  readonly onDisk: ReadonlySet<NodeId>;
  readonly revived: ReadonlySet<NodeId>;
}

export type RecordState = ReturnType<typeof begin>;

/** The step of a FAT drive's times, and so the precision that programs can count on. */
const JUST_SAVED_MS = 2_000;

/**
 * Whether the only change is an edit that was just saved, as in most automatic commits. The
 * commit's own time is close enough then, which saves an op.
 */
function isOneFreshEdit({ added, modified }: ScanResult, nowMs: number): boolean {
  const isFresh = modified.every(({ stat }) => stat.mtimeMs > nowMs - JUST_SAVED_MS);
  return added.length === 0 && modified.length === 1 && isFresh;
}

function begin(
  input: WritePlanInput,
  draft: OpSink,
  options: CommitOptions,
  findings: FindingsWithReturned,
  raced: ReadonlySet<NodeId>,
  secrets: ScanSecrets,
  opened: ReadonlyMap<NodeId, BaseVersion>,
) {
  const { found, returned } = findings;
  const { replica } = input;
  const nowMs = input.nowMs();
  const literal = options.force === true || options.restored !== undefined;
  // A strong commit conflicts with concurrent edits anyway, and a restore brings the same document.
  const marksReplacements = !draft.whole && !options.restored && options.isImport !== true;
  return {
    ...input,
    draft,
    options,
    nowMs,
    /** Whether to take files literally: text that they lack was deleted on purpose. */
    literal,
    opened,
    isSave: options.save !== undefined,
    namesTimes: replica.author.mayNameTimes && !isOneFreshEdit(found, nowMs),
    refused: [...found.refused],
    mayReadOnce: readOnceTest(input, found.added),
    needStrong: [] as StrongNeed[],
    raced,
    secrets,
    returned,
    revived: new Set<NodeId>(),
    modes: new PrivacyRecorder(replica, draft, restrictedTest(input.dir, replica)),
    replacements: marksReplacements ? new ReplacementFinder(input, findings) : null,
    /** Folders by path, as they are after this draft. */
    folders: new Map<string, NodeId>(),
    put: [] as TreeEntry[],
    removed: new Set<string>(),
    late: [] as string[],
    /** The places of whole texts that the edits decide. */
    choices: new Map<NodeId, PlaceChoices>(),
    texts: new Set<NodeId>(),
    onDisk: new Set<NodeId>(),
  };
}

/** Adds the operations of a scan to a draft, and stores new blobs. For `opened`, see `SaveVerdicts`. */
export async function addScanToDraft(
  input: WritePlanInput,
  draft: OpSink,
  options: CommitOptions,
  taken: Findings,
  secrets: ScanSecrets,
  opened: ReadonlyMap<NodeId, BaseVersion>,
): Promise<ScanToDraftResult> {
  const free = withoutTakenPaths(options.movesOnly ? onlyMoves(taken) : taken);
  // The strong log can't revive worknodes.
  const findings = draft.whole
    ? { ...withoutFoldersOfMoves(free), returned: new Map() }
    : withReturned(input, free);
  const { found, moves } = findings;
  const raced = await nodesWithRaceNotes(input.replica.ports.storage);
  const recording = begin(input, draft, options, findings, raced, secrets, opened);
  const staying = addConflictingDeletesAndMoves(input, draft, findings);
  const { progress, blobs } = input.replica;
  draft.expectFiles?.(found.added.length - moves.moved.size - findings.returned.size);
  await blobs.withSharedPacks(() =>
    forEachInSteps(progress, 'reading', found.added.toSorted(byPath), (item) => {
      const from = moves.moved.get(item.path);
      if (from === undefined) return recordNew(recording, item);
      return (draft.whole ? recordAtOldPlace : recordMove)(recording, item, from);
    }),
  );
  await forEachInSteps(progress, 'reading', found.modified, (item) => recordEdit(recording, item));
  for (const entry of deletedEntries(findings)) recordDelete(recording, entry, staying.has(entry));
  const { put, removed, refused, late, texts, onDisk, revived, state } = recording;
  if (!options.restored) await notePrivacyChanges(input.replica.ports.storage, state, put);
  const restricted = put.filter(({ node }) => recording.modes.restricted.has(node));
  if (restricted.length > 0) await noteOwners(input, restricted);
  for (const [node, choices] of recording.choices)
    await writePlaceChoices(input.replica.ports.storage, node, choices);
  const kept = new Set(put.map((entry) => entry.path));
  const nodeOf = (folder: string): NodeId | null => folderAt(recording, folder);
  // An arrival waits for the commit of an edit (`waitsForCommit`). If the user takes the edit back, none comes.
  for (const entry of found.restamped)
    if (entry.type === 'file' && !isUpToDate(input.replica, entry))
      input.replica.markOutdated(entry.node);
  const changed = [...put, ...found.restamped];
  return {
    put: [...changed, ...fullyTrackedFolderEntries(found.listed, changed, state.entries, nodeOf)],
    removed: [...removed].filter((path) => !kept.has(path)),
    refused: [...refused, ...withStrongCommitHints(recording.needStrong)],
    late,
    texts,
    onDisk,
    revived,
  };
}

/** The worknode of the folder at a path: known, or created earlier in this draft. */
function folderAt(recording: RecordState, path: string): NodeId | null {
  return recording.folders.get(path) ?? recordedFolderNode(recording, path);
}

/** Returns no promise for a small text, because the disk's folders are checked again after each wait. */
function recordNew(recording: RecordState, item: ScannedItem): void | Promise<void> {
  const { draft } = recording;
  const { path, type } = item;
  const parent = folderAt(recording, parentPath(path));
  if (parent === null) {
    recording.refused.push(heldPath('waits_for_path', path, 'its folder was refused'));
    return;
  }
  const former = recording.returned.get(path);
  if (type === 'folder') {
    if (former !== undefined) return recordReturned(recording, item, former);
    const node = draft.create(parent, baseName(path), 'folder');
    recording.folders.set(path, node);
    recording.modes.addNew(node, item);
    recording.onDisk.add(node);
    return keepEntry(recording, item, node, null);
  }
  const mayLose = draft.whole || recording.isSave;
  const taken = mayLose ? decidedFileAt(recording.replica, item) : null;
  if (taken !== null) return recordOverDecided(recording, item, taken);
  const create = (read: ScannedItem, content: ScannedContent | null): void => {
    if (content === null) return;
    if (former?.hash === read.hash) return recordReturned(recording, read, former);
    planContent(recording, draft.create(parent, baseName(path), type), read, content, null)?.();
  };
  if (item.isLeftToCommit !== true)
    return Promise.resolve(readContentToCommit(recording, item, null)).then((content) =>
      create(item, content),
    );
  const file = readNewFile(recording, item, former?.hash);
  if (file === null) return;
  const content = recording.options.fallbacks?.has(path)
    ? readContentToCommit(recording, { ...file.item, bytes: file.bytes }, null)
    : contentOf(recording, path, file.bytes, null);
  if (content instanceof Promise) return content.then((whole) => create(file.item, whole));
  create(file.item, content);
}

/** The user's new file has lost the race for its name. Only a forced commit replaces the winner. */
async function recordOverDecided(
  recording: RecordState,
  item: ScannedItem,
  node: NodeId,
): Promise<void> {
  const { replica, literal } = recording;
  const { path, type } = item;
  // As a second file of that name, it would outlive the loser's choice.
  if (!recording.draft.whole) return leaveOutDisputed(recording, path);
  if (!literal) throw new UnmergedFileError(replica, { node, path });
  if (item.isLeftToCommit === true && readNewFile(recording, item) === null) return;
  const content = await readContentToCommit(recording, item, node);
  const isText = replica.view.content(node).kind === 'text';
  const base = isText ? packBase(currentBase(replica, node)) : null;
  const from = { path, node, type, hash: '', base, stamp: null, invalid: false };
  if (content !== null) planContent(recording, node, item, content, from)?.();
}

/** The group decides no moves. An ordinary commit records them once it has accepted the edits. */
function recordAtOldPlace(
  recording: RecordState,
  item: ScannedItem,
  from: TreeEntry,
): void | Promise<void> {
  if (item.type === 'folder') return void recording.folders.set(item.path, from.node);
  const hasNewMode = from.stamp !== null && item.stat.executable !== from.stamp.executable;
  if (item.hash !== from.hash || hasNewMode) return recordEdit(recording, item, from);
}

/** Like `recordNew`, it returns no promise for a small text. */
function recordMove(
  recording: RecordState,
  item: ScannedItem,
  from: TreeEntry,
): void | Promise<void> {
  const parent = folderAt(recording, parentPath(item.path));
  if (parent === null) return;
  if (beginsNote(recording, item, from)) return recordBegunNote(recording, item, from);
  if (item.hash !== from.hash && refusesFormerText(recording, from, item.path)) return;
  if (!isUnchanged(item, from) && refusesDamagedText(recording, from)) return;
  const { node } = from;
  const name = baseName(item.path);
  const { view } = recording.replica;
  const folder = recordedFolderNode(recording, parentPath(from.path));
  const isMoved = parent !== folder || name !== baseName(from.path);
  const united = nodesUnitedWithEntry(recording, from);
  // An item that went along with its folder needs no move. But if others have deleted that folder,
  // the item must be placed there again, or it would be gone.
  if (isMoved || (folder !== null && !view.record(folder).shown && !view.record(node).shown))
    for (const op of placeOps(recording.replica, united, parent, name)) recording.draft.add(op);
  recording.removed.add(from.path);
  recording.modes.addChange(from, item);
  if (item.type === 'folder') {
    recording.folders.set(item.path, node);
    keepEntry(recording, item, node, null);
  } else if (isUnchanged(item, from)) {
    keepEntry(recording, item, node, from.base, isInvalidAt(recording, item.path, from));
  } else {
    const found = readContentToCommit(recording, item, node);
    if (!(found instanceof Promise)) return recordMovedContent(recording, item, from, found);
    return found.then((content) => recordMovedContent(recording, item, from, content));
  }
}

function recordMovedContent(
  recording: RecordState,
  item: ScannedItem,
  from: TreeEntry,
  found: ScannedContent | null,
): void | Promise<void> {
  const { replica, schema, literal } = recording;
  const { node } = from;
  const written = (): readonly FieldPath[] =>
    editedFields(recording, from, { path: item.path, change: 'modified' });
  const isStrong = replica.view.record(node).strong !== null || schema.typeOf(item.path) !== null;
  // The move is recorded all the same, and the edit stays one of the same worknode.
  const isLeftOut = found === null || (recording.options.movesOnly && item.hash !== from.hash);
  if (isLeftOut || (isStrong && refusesOwned(recording, node, item.path, written())))
    return keepEntry(recording, unchangedItem(from, item.path), node, from.base, from.invalid);
  const write = (content: ScannedContent, edited: TreeEntry): void => {
    planContent(recording, node, item, content, edited)?.();
    deleteTwins(recording, from);
  };
  if (literal || showsAlike(item.path, from.path)) return write(found, from);
  return recordMerged(recording, from, found, write);
}

/**
 * Whether a moved file's fields are invalid. The schema may give it another type at its new path.
 */
function isInvalidAt({ dir, schema }: RecordState, path: string, from: TreeEntry): boolean {
  if (from.base === null || schema.typeOf(path) === schema.typeOf(from.path)) return from.invalid;
  return filesWithInvalidFields(dir, [path], schema).length > 0;
}

/**
 * Whether a moved file needs no content ops. It does need them if its new extension turns fields on
 * or off.
 */
function isUnchanged({ path, hash, stat }: ScannedItem, from: TreeEntry): boolean {
  if (hash !== from.hash || stat.executable !== from.stamp?.executable) return false;
  return from.base === null || showsAlike(path, from.path);
}

function showsAlike(path: string, other: string): boolean {
  return supportsFields(path) === supportsFields(other);
}

async function recordEdit(
  recording: RecordState,
  item: ScannedItem,
  entry = recording.state.entries.get(item.path),
): Promise<void> {
  if (entry === undefined) return;
  const { node, path } = entry;
  if (item.type === 'folder') {
    recording.modes.addChange(entry, item);
    return keepEntry(recording, item, node, null);
  }
  // The file counts as new if the strong log deleted its worknode, since that is final. The same
  // goes for a worknode whose creating commit is pending because its time is in the future.
  const { strong, created } = recording.replica.view.record(node);
  if (strong?.deleted === true && refusesEditOfDeleted(recording, entry)) return;
  if (strong?.deleted === true || created === null) return recordNew(recording, item);
  if (beginsNote(recording, item, entry)) return recordBegunNote(recording, item, entry);
  const isMerged = (): boolean =>
    isUpToDate(recording.replica, entry) && !recording.raced.has(node);
  if (recording.draft.whole && !recording.literal && !isMerged())
    throw new UnmergedFileError(recording.replica, entry);
  if (refusesFormerText(recording, entry, path) || refusesDamagedText(recording, entry)) return;
  const content = await readContentToCommit(recording, item, node);
  const write = content && planContent(recording, node, item, content, entry);
  if (write === null) return;
  recording.modes.addChange(entry, item);
  write();
  deleteTwins(recording, entry);
}

/** Whether a placeholder has got its first text or title, and a new worknode may take its place. */
function beginsNote(recording: RecordState, item: ScannedItem, from: TreeEntry): boolean {
  const { replica, draft, options } = recording;
  if (!isPlaceholder(from) || draft.whole || options.movesOnly || options.restored) return false;
  if (item.hash === from.hash && baseName(item.path) === baseName(from.path)) return false;
  // A new worknode would lack a claim, the group's decisions, and the mark of a private file.
  const { view, author } = replica;
  if (view.record(from.node).strong !== null || isPrivateNode(view, from.node)) return false;
  const parent = folderAt(recording, parentPath(item.path));
  return parent !== null && author.may(FILE_CHANGE_RIGHTS, [parent, from.node]);
}

/** The placeholder stays if the note is left out, or if another device's edit of it has arrived. */
async function recordBegunNote(
  recording: RecordState,
  item: ScannedItem,
  placeholder: TreeEntry,
): Promise<void> {
  await recordNew(recording, item);
  if (recording.put.at(-1)?.path === item.path) recordDelete(recording, placeholder, false);
}

/** Equal files of one name show as one. After an edit, the others would show beside it. */
function deleteTwins(recording: RecordState, entry: TreeEntry): void {
  const [, ...twins] = nodesUnitedWithEntry(recording, entry);
  for (const twin of twins) recording.draft.add({ op: 'delete', node: twin });
}

/** Records a vanished file. `stays` means that others changed it meanwhile, so it is revived. */
function recordDelete(recording: RecordState, entry: TreeEntry, stays: boolean): void {
  const { replica, draft, needStrong, removed, literal, isSave } = recording;
  const { shown, strong } = replica.view.record(entry.node);
  // The user didn't see an omitted folder, so the folders above it stay.
  const holdsOmitted =
    entry.type === 'folder' && new OmittedFolders(replica).below(entry.path) !== null;
  const hadSeen = shown && !holdsOmitted && hadSeenCurrentVersion(recording, entry);
  const hasLost = !hadSeen && mayDisputeDelete(replica, entry);
  if (hasLost && draft.whole && !literal) throw new UnmergedFileError(replica, entry);
  const isMeant = hadSeen || (hasLost && draft.whole);
  // If a save brought the file back, the user's strong commit would find nothing to do, and succeed.
  const needsGroup = !draft.whole && (isMeant || (hasLost && isSave));
  const why = needsGroup ? whyDeleteIgnored(strong) : null;
  if (why !== null && hasLost) return leaveOutDisputed(recording, entry.path);
  if (why !== null) return void needStrong.push({ path: entry.path, message: why });
  removed.add(entry.path);
  // Somebody else's version, which couldn't be merged with the user's, can be written now.
  if (shown && !isMeant) replica.markOutdated(entry.node);
  if (!isMeant && !stays) return;
  const op = stays ? 'revive' : 'delete';
  for (const node of nodesUnitedWithEntry(recording, entry)) draft.add({ op, node });
}
