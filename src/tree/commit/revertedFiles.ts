/**
 * Finds the files that were copied in with their old times, and so take back a change of another device.
 * A rollback looks like an old backup, so a typed commit takes them. An automatic commit holds them.
 */
import { isDatedBefore } from '../../core/fileStat.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FileStat } from '../../core/ports.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { parentPath } from '../paths/names.js';
import { deletedEntries } from '../scan/leftOut.js';
import type { Findings } from '../scan/moves.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { statIfReadable } from '../write/onDisk.js';
import type { TrackedFolder } from '../write/plan.js';
import { withReturned } from './findReturned.js';
import type { ScanToDraftResult } from './record.js';

export interface RevertedFile {
  readonly path: string;
  /** The printed id of the commit that has taken the change back. */
  readonly commit: string;
}

/** Call it before the findings are committed. */
export function findRevertedPaths(
  places: TrackedFolder,
  findings: Findings,
  { refused, late, revived }: ScanToDraftResult,
): readonly string[] {
  const spared = new Set([...refused.map(({ path }) => path), ...late]);
  return findRevertingPaths(places, findings, revived.size > 0).filter((path) => !spared.has(path));
}

/** `mayRevive` is false if the caller knows that no deleted file is back. */
export function findRevertingPaths(
  places: TrackedFolder,
  findings: Findings,
  mayRevive = true,
): readonly string[] {
  const { replica, dir, state } = places;
  // A save from an editor is newer than the recorded file, so most commits never ask the history.
  const reverts = ({ node, stamp }: TreeEntry, stat: FileStat | null): boolean =>
    stat !== null &&
    stat.mtimeMs < stat.ctimeMs &&
    !isEditWrittenByUpdate(stamp, stat) &&
    isDatedBefore(stat, stamp?.ctimeMs ?? Infinity) &&
    lacksOthersChange(replica, node, stat.mtimeMs);
  const replaced = findings.found.modified.filter(({ path, type, hash, stat }) => {
    const entry = findings.moves.moved.get(path) ?? state.entries.get(path);
    return type === 'file' && entry !== undefined && entry.hash !== hash && reverts(entry, stat);
  });
  // A missing file has no time, but `rsync -a --delete` gives its folder the time of the copy.
  const folderAbove = (path: string): FileStat | null =>
    path === '' ? null : (statIfReadable(dir, parentPath(path)) ?? folderAbove(parentPath(path)));
  const removed = deletedEntries(findings).filter(
    (entry) => entry.type === 'file' && reverts(entry, folderAbove(entry.path)),
  );
  const copiedIn = findings.found.added.filter(
    ({ type, stat }) => mayRevive && type === 'file' && stat.mtimeMs < stat.ctimeMs,
  );
  const former = copiedIn.length > 0 ? withReturned(places, findings).returned : null;
  const returned = copiedIn.filter(({ path, stat }) => {
    const node = former?.get(path)?.node;
    return node !== undefined && predatesOthersDelete(replica, node, stat);
  });
  return [...replaced, ...removed, ...returned].map(({ path }) => path).sort();
}

/** An update that moves an uncommitted edit keeps the file's time, and records the file as changed. */
function isEditWrittenByUpdate(stamp: TreeEntry['stamp'], { ctimeMs, size }: FileStat): boolean {
  return stamp?.mtimeMs === -1 && stamp.ctimeMs === ctimeMs && stamp.size === size;
}

/** Whether another device has changed a worknode in a way that a file of that time can't have. */
function lacksOthersChange(replica: Replica, node: NodeId, fileMs: number): boolean {
  const { history, view, strong, device } = replica;
  const record = view.record(node);
  const isLater = (ref: CommitRef): boolean => hlcMs(history.record(ref)?.hlc ?? 0n) > fileMs;
  const isOwn = ({ log }: CommitRef): boolean => history.log(log)?.dev === device;
  const newest = [...record.touches].map(([log, seq]) => ({ log, seq }));
  // An earlier change may have arrived only after this device had committed the file.
  const ownLater = newest.filter((ref) => isOwn(ref) && isLater(ref));
  const wasUnseen = (ref: CommitRef): boolean => ownLater.some((own) => !history.inPast(ref, own));
  if (newest.some((ref) => !isOwn(ref) && (isLater(ref) || wasUnseen(ref)))) return true;
  const decided = record.strong === null ? [] : [...strong.history.changesOf(node)];
  return decided
    .map(({ index }) => strong.history.commit(index))
    .some(({ hlc, author }) => author !== device && hlcMs(hlc) > fileMs);
}

function predatesOthersDelete(
  { history, view, device }: Replica,
  node: NodeId,
  stat: FileStat | null,
): boolean {
  const last = view.record(node).deletes.at(-1);
  if (last === undefined || history.log(last.log)?.dev === device) return false;
  return isDatedBefore(stat, hlcMs(history.record(last)?.hlc ?? 0n));
}
