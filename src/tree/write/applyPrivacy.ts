/**
 * Gives files and folders the mode that their private bit asks for. A mode changes only when the bit
 * does, so one that an admin has set by hand stays. Paths are closed before anything is written into
 * them, and opened only once they have their new content.
 */
import { orNull, WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FileStat } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { isBelowAnyFolder } from '../paths/names.js';
import { readCopyUmask, storeCopyUmask } from '../snapshot/copyUmask.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { hasOwnersRecord, noteOwners } from '../snapshot/owners.js';
import { privacyAsFound, recordedPrivacy, type RecordedPrivacy } from '../snapshot/privacy.js';
import { isPrivateNode } from '../text/renderFile.js';
import { catchPathFault, statIfReadable, statOf } from './onDisk.js';
import type { TrackedFolder, WriteStep } from './plan.js';
import type { WriteTargets } from './targets.js';
import type { UnwrittenPath } from '../paths/holds.js';

export function isPrivacyUpToDate({ view }: Replica, { node, type, privacy }: TreeEntry): boolean {
  return type === 'symlink' || isPrivateNode(view, node) === (privacy?.isPrivate === true);
}

const IN_OPEN_FOLDER = 'it belongs in a private folder that can’t be closed to other accounts';

/** The changes of modes for one batch of worknodes. */
export class PrivacyUpdate {
  /** Paths whose mode can't be changed, and why. */
  readonly faults = new Map<string, UnwrittenPath>();
  /** The worknodes whose mode has changed. */
  readonly changed = new Set<NodeId>();
  /** Others must not be able to read what is written for these worknodes. */
  readonly closed = new Set<NodeId>();

  /** Open worknodes that come to or from the path of a private one, whose mode they would get. */
  private readonly besidePrivate = new Set<NodeId>();

  /** Private paths that other accounts can still read, because the system has refused the `chmod`. */
  private readonly leftOpen = new Set<string>();

  constructor(private readonly places: TrackedFolder) {}

  /** Closes the paths that have become private. Call it before the batch is planned. */
  async close(targets: WriteTargets): Promise<void> {
    const { replica, dir, state } = this.places;
    const put: TreeEntry[] = [];
    const privatePaths = new Set<string>();
    for (const [node, entry] of targets) {
      if (entry === null || entry.type === 'symlink') continue;
      const former = state.entries.peek(entry.path);
      const takesPath = former?.type === entry.type && former.node !== node;
      if (!isPrivateNode(replica.view, node)) {
        if (takesPath && former.privacy?.isPrivate === true) this.besidePrivate.add(node);
        continue;
      }
      privatePaths.add(entry.path);
      const known = state.entryOf(node);
      const { path } = known ?? entry;
      // The folder that is there stays on disk, and gets this one's files.
      if (entry.type === 'folder' && (takesPath || path !== entry.path)) {
        this.tryClosing(entry.path, () => {
          const there = statOf(dir, entry.path);
          if (there?.kind === 'folder' && there.isPrivate === false)
            dir.setPrivate(entry.path, true);
        });
      }
      this.tryClosing(path, () => {
        const stat = statOf(dir, path);
        const isApplied = known?.privacy?.isPrivate === true;
        // A private file that the user has opened by hand keeps that mode, and so does an admin's 640.
        const keepsMode = isApplied
          ? !isOwnersAlone(stat)
          : known !== undefined && stat?.closed?.isOwn;
        if (!keepsMode) this.closed.add(node);
        if (isApplied || stat?.kind !== entry.type) return;
        if (known !== undefined) put.push(this.setPrivate(known, true));
        else if (entry.type === 'folder' && !isClosedEnough(stat)) dir.setPrivate(path, true);
      });
    }
    for (const path of privatePaths) {
      const leaving = state.entries.peek(path)?.node;
      if (leaving !== undefined && !isPrivateNode(replica.view, leaving))
        this.besidePrivate.add(leaving);
    }
    if (put.length > 0) await state.store(replica, put);
  }

  /** A file in a private folder has an ordinary mode, so only that folder keeps other accounts out. */
  refuseIfExposed(path: string): void {
    if (this.leftOpen.size > 0 && isBelowAnyFolder(path, this.leftOpen))
      throw new WnError('failed', `${path}: ${IN_OPEN_FOLDER}`, { ofPath: IN_OPEN_FOLDER });
  }

  /** What to record after a step, whose file is `written`. A file takes its mode along. */
  privacyAfter(
    { entry, from, writes }: WriteStep,
    written: FileStat | null,
  ): RecordedPrivacy | undefined {
    if (from !== null && (writes || from.path === entry.path)) return from.privacy;
    const stat = written ?? orNull(() => this.places.dir.stat(entry.path));
    return stat === null ? undefined : privacyAsFound(this.closed.has(entry.node), stat);
  }

  /**
   * Gives the written worknodes their modes: opens paths, and closes those that were found on disk.
   * Returns the worknodes that are done.
   */
  async finish(written: readonly NodeId[]): Promise<readonly NodeId[]> {
    const { replica, dir, state } = this.places;
    const put: TreeEntry[] = [];
    const done = written.filter((node) => {
      const known = state.entries.peek(state.pathOf(node) ?? '');
      if (known?.node !== node) return true;
      const isRight = isPrivacyUpToDate(replica, known) && !this.besidePrivate.has(node);
      if (isRight && known.privacy !== undefined) return true;
      this.faults.delete(known.path);
      catchPathFault(this.faults, known.path, () => {
        const stat = statOf(dir, known.path);
        if (stat?.kind !== known.type) return;
        if (isRight) put.push({ ...known, privacy: privacyAsFound(false, stat) });
        else put.push(this.setPrivate(known, isPrivateNode(replica.view, node)));
      });
      return !this.faults.has(known.path);
    });
    if (put.length > 0) await state.store(replica, put);
    return done;
  }

  private tryClosing(path: string, close: () => void): void {
    if (catchPathFault(this.faults, path, () => (close(), true)) === null) this.leftOpen.add(path);
  }

  private setPrivate(known: TreeEntry, isPrivate: boolean): TreeEntry {
    const { dir } = this.places;
    const before = dir.stat(known.path);
    // The file may belong to another user, who has set the mode by hand.
    const isRight = isPrivate ? isClosedEnough(before) : before?.isPrivate === false;
    const stat = before !== null && isRight ? before : dir.setPrivate(known.path, isPrivate);
    if (stat.isPrivate !== before?.isPrivate || !stat.closed !== !before?.closed)
      this.changed.add(known.node);
    return { ...known, privacy: recordedPrivacy(isPrivate, stat) };
  }
}

function isOwnersAlone(stat: FileStat | null): boolean {
  return stat?.isPrivate === true && stat.closed === undefined;
}

/** A service that reads a file through its group must go on doing so when the file becomes private. */
function isClosedEnough(stat: FileStat | null): boolean {
  return isOwnersAlone(stat) || stat?.closed?.isOwn === true;
}

/**
 * Notes the modes of files that an earlier version has recorded, or that a repair has found. Until
 * then, a `chmod` can't be told from a mode that the file always had. Changes no file.
 */
export async function noteUnrecordedModes(places: TrackedFolder): Promise<void> {
  await notePrivateBits(places);
  await noteClosedModes(places);
}

async function notePrivateBits({ replica, dir, state }: TrackedFolder): Promise<void> {
  const { entries } = state;
  const [first] = entries.numbers();
  if (first === undefined || entries.at(first).privacy !== undefined) return;
  const noted = [...entries.keys()].flatMap((path) => {
    const known = entries.peek(path);
    if (known === undefined || known.privacy !== undefined) return [];
    const stat = statIfReadable(dir, path);
    const privacy =
      stat === null
        ? { isPrivate: false, hasOwnMode: true }
        : privacyAsFound(stat.isPrivate === true && isPrivateNode(replica.view, known.node), stat);
    return [{ ...known, privacy }];
  });
  await state.store(replica, noted);
}

/** What a copy most likely has if all its paths have a mode such as 640. */
const GROUP_UMASK = 0o027;

/**
 * A copy without a stored umask has recorded 640 like 644, and has no record of access lists.
 * If such a mode counted as a `chmod`, an upgrade would close files that services elsewhere read.
 */
async function noteClosedModes(places: TrackedFolder): Promise<void> {
  const { replica, dir, state } = places;
  const { storage } = replica.ports;
  if (dir.umask === undefined || readCopyUmask(storage) !== undefined) return;
  const found = [...state.entries.values()].flatMap((known) => {
    const stat = known.type === 'symlink' ? null : statIfReadable(dir, known.path);
    return stat === null ? [] : { path: known.path, known, stat };
  });
  const showsChmod = hasOwnersRecord(storage);
  const noted = found.flatMap(({ known, stat }) => {
    if (stat.closed === undefined || (showsChmod && isChmodSince(known, stat))) return [];
    return { ...known, privacy: recordedPrivacy(known.privacy?.isPrivate === true, stat) };
  });
  if (noted.length > 0) await state.store(replica, noted);
  if (found.length > 0) await noteOwners(places, found);
  // This run may be cron's, whose umask isn't the user's.
  const isAllClosed =
    noted.length > 0 &&
    statIfReadable(dir, '')?.closed !== undefined &&
    found.every(({ stat }) => stat.isPrivate !== false);
  await storeCopyUmask(storage, isAllClosed ? GROUP_UMASK : dir.umask());
}

/** Whether the path has changed since its stamp, and its last change was no write. */
function isChmodSince({ stamp }: TreeEntry, { ctimeMs, mtimeMs, closed }: FileStat): boolean {
  if (stamp === null || closed?.isFromEarlierVersion === true) return false;
  return ctimeMs !== stamp.ctimeMs && ctimeMs > mtimeMs;
}
