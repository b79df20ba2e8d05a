/**
 * Makes the tree state again if it is damaged, or older than the files. With an old entry, a commit
 * would take all lines that the file has gained since for new ones, and add them a second time.
 *
 * The index remembers the number of the last journal record, and so shows that records are missing.
 * A new or restored index may not know it. Then the edited files that wait for changes are checked.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { FileStat } from '../../core/ports.js';
import { holdsCommit } from '../../repo/forks/movesFile.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { segmentPath } from '../../repo/log/api.js';
import type { Replica } from '../../repo/replica.js';
import { forEachInSteps } from '../../core/progress.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { whyUnsafePath } from '../paths/names.js';
import { keptNewPathTest, readPrivateRecord } from '../private/record.js';
import { nodesWithRaceNotes } from '../race/raceNotes.js';
import { isIgnored } from '../scan/ruleFiles.js';
import { isUntouched, statSignatureOf, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { readFileBytes } from '../text/fileBytes.js';
import { nearestBase } from '../text/nearestBase.js';
import { renderNode } from '../text/renderFile.js';
import { statIfReadable, statOf, unlessPathFault } from '../write/onDisk.js';
import type { TrackedFolder } from '../write/plan.js';
import { isUpToDate } from '../write/upToDate.js';
import { isReconcilingFiles } from './adoptFiles.js';
import { wasBody } from './uniteCopies.js';

const LAST_RECORD = 'treeRecord';
const REPAIRED = 'rebuilt the record of the working directory, which was damaged or out of date';
const LOST_COMMITS =
  'this copy’s history has lost its last commits. Content that only your files have is kept, and counts as uncommitted. Files may return to an earlier name or version, and deleted ones may come back, so check your latest changes';

function checkedNote(replica: Replica): ReturnType<Replica['note']> {
  return replica.note('tree checked', { untilReboot: true });
}

export function isSound(replica: Replica, state: TreeState): boolean {
  return (
    state.damagedFile === null && (replica.note(LAST_RECORD).number() ?? 0) <= state.lastNumber
  );
}

/** Whether the index is in use, and knows of exactly the records that the state has. */
export function isAsNoted(replica: Replica, state: TreeState): boolean {
  const noted = replica.index.isWiped ? null : replica.note(LAST_RECORD).number();
  return state.damagedFile === null && noted === state.lastNumber;
}

/** Call this under the lock, once the state's records are durable. */
export function noteLastRecord(replica: Replica, { lastNumber }: TreeState): void {
  if ((replica.note(LAST_RECORD).number() ?? 0) !== lastNumber)
    replica.note(LAST_RECORD).write(lastNumber);
}

/**
 * Folds the commits that the index lacks although no writer was killed, as in a backup that was taken
 * while `wn` ran. The signs are a tree state or an own log that is ahead of the index. True if there
 * were any, so that the state must be loaded again. Needs the lock.
 */
export async function catchUpOutdatedIndex(replica: Replica, state: TreeState): Promise<boolean> {
  const { history, author, ports } = replica;
  const noted = replica.note(LAST_RECORD).number();
  const own = author.log === null ? null : history.log(author.log);
  const size = own && (await ports.storage.size(segmentPath(own, own.end.segment, 'tail')));
  const isBehind =
    (noted !== null && noted < state.lastNumber) || (size ?? 0) > (own?.end.offset ?? 0);
  if (!isBehind || history.unwritten.length > 0 || replica.store.waiting.length > 0) return false;
  const before = history.commitCount();
  await replica.foldMissing();
  const hasGrown = history.commitCount() > before;
  if (hasGrown) checkedNote(replica).set(null);
  await replica.flush(null);
  return hasGrown;
}

/** Gives each file the entry of the version that it holds. Changes no file. Needs the lock. */
export async function repairTreeState(input: TrackedFolder, message = REPAIRED): Promise<void> {
  const { replica, dir, state } = input;
  const entries = new Map<string, TreeEntry>();
  const find = await entryFinder(input, true);
  const placed = new Set<NodeId>();
  const shown = [...filesAwaitingPurge(replica), ...replica.view.walk()];
  await forEachInSteps(replica.progress, 'comparing', shown, ({ node, path }) => {
    const entry = find(node, path);
    if (entry === null) return;
    entries.set(path, entry);
    placed.add(node);
  });
  // The other entries are of files that wait for a move or a delete, or that the user has removed.
  for (const entry of state.entries.values()) {
    const { node, path } = entry;
    if (placed.has(node) || entries.has(path) || state.pathOf(node) !== path) continue;
    const isCurrent = replica.view.pathOf(node) === path && isUpToDate(replica, entry);
    if (isCurrent || statIfReadable(dir, path) !== null) entries.set(path, entry);
  }
  for (const { node } of [...shown, ...entries.values()]) replica.markOutdated(node);
  await replica.flush(null);
  await state.replaceAll([...entries.values()]);
  noteLastRecord(replica, state);
  replica.ports.onRepair?.(message);
}

/** An order that comes with the strong log deletes its files before anybody has read it. */
function mayAwaitPurge(replica: Replica, node: NodeId): boolean {
  return replica.strong.unreadOrders.length > 0 && replica.view.pathOf(node) === null;
}

function filesAwaitingPurge(replica: Replica): readonly Pick<TreeEntry, 'node' | 'path'>[] {
  return replica
    .dirtyNodes()
    .filter((node) => mayAwaitPurge(replica, node))
    .map((node) => ({ node, path: lastKnownPath(replica.view, node) }))
    .filter(({ path }) => replica.view.entry(path) === null);
}

/**
 * Once for each new or restored index, corrects the entries that files are ahead of, or that are ahead
 * of the history. Such an index can't tell a log that was cut short from one that a crash has ended.
 * Needs the lock.
 */
export async function checkAfterNewIndex(input: TrackedFolder): Promise<void> {
  const { replica, dir, state } = input;
  if (checkedNote(replica).get() !== null) return;
  if (state.forgetLostCommits((commit) => holdsCommit(replica, commit)))
    await repairTreeState(input, LOST_COMMITS);
  const put: TreeEntry[] = [];
  if (dir.list('')?.some(({ name }) => name !== '.wn') === true) {
    const find = await entryFinder(input, state.isMissing);
    await forEachInSteps(replica.progress, 'comparing', replica.dirtyNodes(), (node) => {
      const path = state.pathOf(node) ?? replica.view.pathOf(node);
      const entry = path === null || path === '' ? null : find(node, path);
      if (entry !== null && !isRecorded(state, entry)) put.push(entry);
    });
  }
  if (put.length > 0) await state.store(replica, put);
  checkedNote(replica).write(1);
}

function isRecorded({ entries }: TreeState, { node, path, hash }: TreeEntry): boolean {
  const there = entries.peek(path);
  return there?.node === node && (there.hash === hash || there.type === 'folder');
}

/** Returns a function that gives the entry for the file at `path`; null if it isn't the worknode's. */
async function entryFinder(
  input: TrackedFolder,
  isOutdated: boolean,
): Promise<(node: NodeId, path: string) => TreeEntry | null> {
  const { replica, dir, state } = input;
  const { storage } = replica.ports;
  const omitted = new OmittedFolders(replica);
  const isKept = keptNewPathTest(readPrivateRecord(storage).kept);
  // The files of a folder that joins were never the workspace's. `adoptFiles.ts` compares them.
  const isJoining = isReconcilingFiles(storage);
  const raced = await nodesWithRaceNotes(storage);
  const find = (node: NodeId, path: string): TreeEntry | null => {
    const stat = whyUnsafePath(path) === null ? statOf(dir, path) : null;
    if (stat === null) return null;
    const there = state.entries.peek(path);
    if (there !== undefined && there.type !== 'folder' && isUntouched(there, stat))
      return there.node === node ? there : null;
    // After a lost race, the file has the winner's other changes, and keeps its older entry on purpose.
    if (there?.node === node && raced.has(node)) return there;
    if (there !== undefined && there.node !== node && !isOutdated) return null;
    const known =
      there?.node === node ? there : (state.entries.peek(state.pathOf(node) ?? '') ?? null);
    const isOwn = (): boolean =>
      isJoining ||
      omitted.hasNode(node) ||
      isKept(path) ||
      isIgnored(dir, path, stat.kind === 'folder');
    if (known === null && isOwn()) return null;
    const found = entryByContent(input, { node, path, stat, known, there }, isOutdated);
    return found ?? (there?.node === node ? there : null);
  };
  return (node, path) => unlessPathFault(() => find(node, path));
}

interface FileOnDisk {
  readonly node: NodeId;
  readonly path: string;
  readonly stat: FileStat;
  /** The recorded entries of the worknode, and of the path. */
  readonly known: TreeEntry | null;
  readonly there: TreeEntry | undefined;
}

/** Null if the content doesn't show that the record is wrong. */
function entryByContent(
  { replica, dir }: TrackedFolder,
  { node, path, stat, known, there }: FileOnDisk,
  isOutdated: boolean,
): TreeEntry | null {
  const type = replica.view.typeOf(node);
  if (type !== stat.kind || (type !== 'file' && !isOutdated)) return null;
  const blank = { path, node, type, stamp: null, hash: '', base: null, invalid: false };
  if (type === 'folder') return blank;
  if (known !== null && known === there && isUpToDate(replica, known)) return null;
  const isExpected = replica.view.record(node).shown || mayAwaitPurge(replica, node);
  const shown = isExpected ? renderNode(replica, node, path) : null;
  if (shown === null || shown.type === 'folder') return null;
  const signature = { ...statSignatureOf(stat, replica.ports.clock.wallMs()), mtimeMs: -1 };
  if (shown.type === 'symlink')
    return dir.readLink(path) === shown.target
      ? { ...blank, stamp: signature, hash: shown.hash }
      : null;
  const local = readFileBytes(dir, path, stat.size);
  if (local === null || local.hash === there?.hash) return null;
  const stamp = { ...signature, executable: shown.executable };
  const current = { ...blank, stamp, hash: shown.hash, base: shown.base };
  // Without proof, a file may equal the current version by chance, as when two people count up.
  if (local.hash === shown.hash && isOutdated) return current;
  const wasUpToDate = !replica.index.isOutdated(node);
  const { bytes, hash } = local;
  if (shown.base === null) {
    if (isOutdated && wasBody(replica, node, hash)) return { ...current, hash };
    return wasUpToDate ? current : null;
  }
  const text = bytes && { node, path, bytes, recorded: known?.base ?? null, wasUpToDate };
  const nearest = text && nearestBase(replica, text, isOutdated);
  return nearest && { ...current, ...nearest };
}
