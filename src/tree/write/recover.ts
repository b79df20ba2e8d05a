/**
 * Finishes the records of a killed materialise: finds out which files it had written. The user may
 * have edited, moved or replaced them since. Then this decides which version a file is an edit of,
 * the old or the new one.
 *
 * A rename keeps the inode, so a file or folder with its old inode at the new path was renamed.
 * Every write makes a new inode, so a file with the old inode is an edit of the old version. But
 * many editors save to a new file, too. In that case the lines that came and went between the
 * versions decide. A wrong decision would duplicate text or, worse, lose changes that had arrived.
 */
import { SIMILARITY_CANDIDATES_MAX } from '../../core/limits.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { bytesPerDistinctLine } from '../../crdt/diff/diff.js';
import { withFinalNewline } from '../../crdt/diff/lines.js';
import { statSignatureOf, type TreeEntry } from '../snapshot/entry.js';
import { decodeText } from '../../core/text/textForm.js';
import { compareWithDisk, statOf, unlessPathFault } from './onDisk.js';
import { hasLinesOf } from '../identity/likeness.js';
import { isWrittenInPlace } from '../identity/inodes.js';
import { parentPath } from '../paths/names.js';
import { isSameNameOnDisk, type WritePlanInput } from './plan.js';
import { afterFolderRename } from './renameFolders.js';
import { heldPointOf } from '../scan/heldDisks.js';
import { scan, type ScannedItem } from '../scan/scan.js';
import { textOfEntry } from '../text/editedBase.js';
import type { FileWriteIntent, TreeStateChanges } from '../snapshot/state.js';
import { isDatabaseFile, readForDecoding } from '../text/fileBytes.js';

interface Recovery extends WritePlanInput {
  /** New files other than those that were being written; null until needed. */
  strays: readonly ScannedItem[] | null;
  /** Number of files read to see whether they are an edit of a file that moved away. */
  tried: number;
  /** The old paths of the files and folders that were found renamed so far. */
  readonly vacated: Set<string>;
}

/** Records the finished part of a killed materialise. */
export async function recoverInterruptedWrites(input: WritePlanInput): Promise<void> {
  const { replica, dir, state } = input;
  dir.removeStaging?.();
  if (state.intents.size + state.removals.size === 0) return;
  for (const folder of new Set([...state.intents.keys(), ...state.removals].map(parentPath))) {
    // Leftovers that can't be removed stay, hidden.
    unlessPathFault(() => statOf(dir, folder) !== null && dir.clearLeftovers(folder));
  }
  const recovery: Recovery = { ...input, strays: null, tried: 0, vacated: new Set() };
  // A disk that was pulled out may be why the writing stopped. The next plan finds its written files.
  const isHere = (path: string): boolean => heldPointOf(dir, path) === undefined;
  const intents = [...state.intents.values()].filter(({ entry: { path, node } }) =>
    [path, state.pathOf(node) ?? path].every(isHere),
  );
  const changes = intents.map(
    (intent) => renamed(recovery, intent) ?? { put: written(recovery, intent), removed: [] },
  );
  const put = changes.flatMap((each) => each.put);
  const paths = new Set(put.map(({ path }) => path));
  const sources = new Set([...state.intents.values()].map(({ entry }) => state.pathOf(entry.node)));
  const removed = [...state.removals].filter(
    (path) => !paths.has(path) && !sources.has(path) && isHere(path) && dir.stat(path) === null,
  );
  await state.store(replica, put, [...removed, ...changes.flatMap((each) => each.removed)]);
}

/**
 * What to record if the intent was carried out by a rename, else null. An intent to rename a whole
 * folder also names the old path as a removal.
 */
function renamed(recovery: Recovery, { entry }: FileWriteIntent): TreeStateChanges | null {
  const { dir, state, vacated, nowMs } = recovery;
  const known = state.entryOf(entry.node);
  if (known === undefined || known.path === entry.path || hasOldSpelling(recovery, entry))
    return null;
  const isFolder = entry.type === 'folder';
  if (isFolder ? !state.removals.has(known.path) : entry.type !== 'file') return null;
  if (!isFolder && known.hash !== entry.hash) return null;
  const stat = statOf(dir, entry.path);
  const hasInode =
    stat !== null && stat.birthtimeMs > 0 && isWrittenInPlace(isFolder ? entry : known, stat);
  // An editor may have saved the renamed file to a new inode.
  const wasFree = !state.entries.has(entry.path) || vacated.has(entry.path);
  const hasMoved = hasInode || (wasFree && statOf(dir, known.path) === null);
  if (stat?.kind !== entry.type || !hasMoved) return isFolder ? { put: [], removed: [] } : null;
  vacated.add(known.path);
  if (isFolder) return afterFolderRename(state, known.path, entry.path);
  const { executable } = known.stamp ?? stat;
  const stamp = { ...statSignatureOf(stat, nowMs()), mtimeMs: -1, executable };
  return { put: [{ ...entry, stamp, privacy: known.privacy }], removed: [known.path] };
}

/** Entries to record if the file was written; none if it wasn't. */
function written(recovery: Recovery, intent: FileWriteIntent): readonly TreeEntry[] {
  const { dir, state, nowMs } = recovery;
  const { entry, hash } = intent;
  if (hasOldSpelling(recovery, entry)) return [];
  const seen = compareWithDisk(dir, { ...entry, hash, stamp: null });
  if (seen.is === 'replaced') return movedAway(recovery, intent);
  const stat = dir.stat(entry.path);
  if (stat === null) return [];
  if (seen.is === 'edited' && !isEditOf(recovery, intent, stat, seen.file.bytes)) return [];
  const isMine = hash !== entry.hash || seen.is === 'edited';
  const stamp = entry.type === 'folder' ? null : statSignatureOf(stat, nowMs());
  const now = { ...entry, stamp: stamp !== null && isMine ? { ...stamp, mtimeMs: -1 } : stamp };
  const before = state.entries.get(state.pathOf(entry.node) ?? entry.path);
  const isLeft = hash !== entry.hash && before !== undefined && before.path !== entry.path;
  return isLeft ? [leftFrom(dir, before, intent), now] : [now];
}

/** A disk that ignores case finds a file under its new name before it was renamed. */
function hasOldSpelling({ dir, state }: Recovery, { node, path }: TreeEntry): boolean {
  const from = state.pathOf(node);
  if (from === null || !isSameNameOnDisk(dir, from, path)) return false;
  const now = path.split('/');
  return from.split('/').some((old, at) => {
    if (old === now[at]) return false;
    return dir.list(now.slice(0, at).join('/'))?.some(({ name }) => name === old) === true;
  });
}

/**
 * The entry for the old path of a moved file. It gets the hash of the user's edits, which are
 * merged at the new path, so that the old file can be removed.
 */
function leftFrom(dir: WorkDir, from: TreeEntry, { entry, hash }: FileWriteIntent): TreeEntry {
  const seen = compareWithDisk(dir, from);
  if (seen.is !== 'edited') return from;
  // If the file was only moved, other bytes at its old path are newer work.
  const isNewer = from.hash === entry.hash && seen.file.hash !== hash;
  return isNewer ? from : { ...from, hash: seen.file.hash, stamp: null };
}

/**
 * Finds a file that was written before the crash and that the user has moved since. Its entry gets
 * that file's inode, so the next scan detects the move. `findMoves` can't do this: it pairs a file
 * with the one version that is recorded, and here the question is which of two versions that is.
 */
function movedAway(recovery: Recovery, intent: FileWriteIntent): readonly TreeEntry[] {
  const { dir, state, nowMs } = recovery;
  const { entry } = intent;
  if (entry.type !== 'file' || statOf(dir, entry.path) !== null) return [];
  // Only a missing earlier version shows that the user has moved anything. Otherwise the file may
  // never have been written, and a new file that resembles it would take its place on all devices.
  const known = state.entryOf(entry.node);
  if (known === undefined || compareWithDisk(dir, known).is !== 'replaced') return [];
  recovery.strays ??= otherNewFiles(recovery);
  const found = recovery.strays.filter((stray) => isWrittenFile(recovery, intent, stray));
  const [only] = found;
  if (only === undefined || found.length > 1) return [];
  // Several missing files may have this content. Each further entry would be committed as a delete.
  recovery.strays = recovery.strays.filter((stray) => stray !== only);
  return [{ ...entry, stamp: { ...statSignatureOf(only.stat, nowMs()), mtimeMs: -1 } }];
}

function otherNewFiles({ dir, state, nowMs }: Recovery): readonly ScannedItem[] {
  return scan(dir, state, { nowMs: nowMs() }).added.filter(
    ({ path, type, hash }) => type === 'file' && state.intents.get(path)?.hash !== hash,
  );
}

function isWrittenFile(
  recovery: Recovery,
  intent: FileWriteIntent,
  { path, hash, stat }: ScannedItem,
): boolean {
  if (hash === intent.hash) return true;
  // If another file was being written there, this is rather an edit of that one.
  if (recovery.state.intents.has(path)) return false;
  if (recovery.tried++ >= SIMILARITY_CANDIDATES_MAX) return false;
  const bytes = readForDecoding(recovery.dir, path);
  return isEditOf(recovery, intent, stat, bytes);
}

/** Whether the file is an edit of the version being written, rather than of the one before it. */
function isEditOf(
  input: WritePlanInput,
  { entry }: FileWriteIntent,
  stat: FileStat,
  bytes: Uint8Array | null,
): boolean {
  const { state, dir } = input;
  const known = state.entries.get(entry.path) ?? state.entryOf(entry.node);
  // Inodes are reused, so they prove nothing without a time of birth.
  if (known !== undefined && stat.birthtimeMs > 0 && isWrittenInPlace(known, stat)) return false;
  // SQLite changes its file in place, so another inode is the one that was written.
  if (known?.path === entry.path && isDatabaseFile(dir, entry.path))
    return stat.birthtimeMs > 0 && known.stamp !== null;
  if (bytes === null) return false;
  const decoded = decodeText(bytes);
  const text = textOfEntry(input.replica, entry);
  if (!decoded.ok || text === null) return false;
  const isLike = hasLinesOf(text, decoded.text);
  const before = known === undefined ? null : textOfEntry(input.replica, known);
  if (known === undefined || before === null) return isLike;
  const balance = versionScore(before, text, decoded.text);
  // The old file is still in its place, so this one appeared beside it.
  const isBeside = known.path !== entry.path && compareWithDisk(dir, known).is !== 'replaced';
  return isBeside ? isLike && balance >= 0 : balance > 0;
}

/**
 * Decides which version the author of `edited` saw: positive for `after`, negative for `before`, in
 * bytes of lines. A line that only one version has counts for that version if it was kept. A line
 * that is new in `after` counts for `before` if it is missing. A missing line of `before` says
 * nothing, since the author may have removed it.
 */
function versionScore(before: string, after: string, edited: string): number {
  const linesOf = (text: string) => bytesPerDistinctLine(withFinalNewline(text));
  const [was, is, now] = [linesOf(before), linesOf(after), linesOf(edited)];
  let balance = 0;
  for (const line of new Set([...was.keys(), ...is.keys()])) {
    const [old, next, kept] = [was.of(line), is.of(line), now.of(line)];
    const share = Math.min(Math.max(kept - Math.min(old, next), 0), Math.abs(next - old));
    balance += next > old ? share - (next - old - share) : -share;
  }
  return balance;
}
