/**
 * Remembers which paths are mount points, and holds such a path while its disk is away. Its empty
 * folder would look like a delete, and received files would be written below the returning disk.
 * Every access to a held path fails, as in a folder without permission, so no step can misread it.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { unlessDamaged, WnError, type Advice, adviceText } from '../../core/errors.js';
import type { Mount, MountGuard, MountPoints } from '../../core/mounts.js';
import type { WorkDir } from '../../core/ports.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import type { Replica } from '../../repo/replica.js';
import { isAtOrBelow, isGitOrWnName, matchesPathFilter, splitPath } from '../paths/names.js';
import type { TreeEntries } from '../snapshot/entries.js';
import { statIfReadable } from '../write/onDisk.js';
import { hasAnyFile, isSameDisk, type DiskPlaces } from './sameDisk.js';

const RECORD = 'tree/disks.json';

interface KnownDisk extends Mount {
  /** The id of the working directory. A copy of the whole workspace has plain folders instead. */
  readonly root: string | null;
}

export class MountedDisks implements MountGuard {
  /** Must be set before the first look. Only tracked paths are held. */
  entries: TreeEntries | null = null;
  held: ReadonlyMap<string, Advice> = new Map();
  /** The signature of each tracked mount point at the last look. */
  private watched = new Map<string, string>();
  /** The signatures of paths that were found right, or that the user has declared right. */
  private readonly accepted = new Map<string, string>();
  private toRemember: readonly KnownDisk[] = [];
  private isLooking = false;

  constructor(
    private readonly replica: Replica,
    private readonly dir: WorkDir,
    private readonly mounts: MountPoints,
  ) {
    mounts.guard = this;
  }

  check(path: string, mayHaveLeft: boolean): void {
    if (this.watched.size === 0 || this.isLooking) return;
    for (const [point, signature] of this.watched) {
      const isInDoubt = (mayHaveLeft || this.held.has(point)) && matchesPathFilter(path, [point]);
      if (isInDoubt && this.mounts.signature(point) !== signature) this.look();
    }
    for (const [point, why] of this.held)
      if (matchesPathFilter(path, [point])) throw heldError(point, why);
  }

  signature(): string {
    return [...this.watched.keys()].map((path) => `${path} ${this.mounts.signature(path)}`).join();
  }

  look(): ReadonlyMap<string, Advice> {
    if (this.entries === null || this.isLooking) return this.held;
    this.isLooking = true;
    try {
      this.judge({ dir: this.dir, entries: this.entries });
    } finally {
      this.isLooking = false;
    }
    return this.held;
  }

  /** Stores the result of the last look. Needs the lock. */
  remember(): Promise<void> {
    return writeJsonList(this.replica.ports.storage, RECORD, this.toRemember);
  }

  /** Takes the held paths at or below `under` as they are now, and returns them. Needs the lock. */
  async release(under: readonly string[]): Promise<readonly string[]> {
    const released = [...this.look().keys()].filter((path) => matchesPathFilter(path, under));
    const isReleased = ({ path }: Mount): boolean => matchesPathFilter(path, released);
    const [known, root] = [this.known(), this.mounts.rootId()];
    const now = this.mounts.list(known.map(({ path }) => path)).filter(isReleased);
    for (const { path } of now) this.accepted.set(path, this.mounts.signature(path));
    const others = known.filter((disk) => !isReleased(disk));
    await writeJsonList(this.replica.ports.storage, RECORD, [
      ...others,
      ...now.map((each) => ({ ...each, root })),
    ]);
    this.look();
    return released;
  }

  private known(): readonly KnownDisk[] {
    const stored: unknown = readJsonList(this.replica.ports.storage, RECORD);
    const all = Array.isArray(stored) ? (stored as readonly (KnownDisk | null)[]) : [];
    return all.filter((disk): disk is KnownDisk => typeof disk?.path === 'string');
  }

  /** A tree state that was rebuilt while the disk was away has no entry for it. */
  private syncs({ entries }: DiskPlaces, path: string): boolean {
    if (entries.has(path)) return true;
    const shown = unlessDamaged(() => this.replica.view.entry(path));
    return shown !== null && !new OmittedFolders(this.replica).has(shown);
  }

  private judge(places: DiskPlaces): void {
    const { mounts, accepted } = this;
    const known = new Map(this.known().map((disk) => [disk.path, disk]));
    const listed = mounts.list([...known.keys()]);
    const now = new Map(listed.filter(isOutsideData).map((mount) => [mount.path, mount]));
    const root = now.size + known.size > 0 ? mounts.rootId() : null;
    const [away, watched] = [new Map<string, Advice>(), new Map<string, string>()];
    const toRemember: KnownDisk[] = [];
    for (const path of [...new Set([...known.keys(), ...now.keys()])].sort()) {
      const [before, mount] = [known.get(path), now.get(path)];
      const signature = mounts.signature(path);
      if (!this.syncs(places, path)) {
        // The coming commit may track it.
        if (mount !== undefined) toRemember.push({ ...mount, root });
        continue;
      }
      const isCopy = Boolean(before?.root && root && before.root !== root);
      if (mount === undefined && isCopy && hasAnyFile(places, path)) continue;
      watched.set(path, signature);
      const isInHeld = isAtOrBelow(path, new Set(away.keys()));
      const isAccepted = mount?.id === null && accepted.get(path) === signature;
      const isRight = !isInHeld && mount && (isAccepted || isSameDisk(places, mount, before));
      if (isRight) accepted.set(path, signature);
      else accepted.delete(path);
      const disk = isRight ? { ...mount, root } : before;
      if (disk !== undefined) toRemember.push(disk);
      if (isRight || isInHeld) continue;
      if (mount !== undefined || !hasMoved(places, before!, listed))
        away.set(path, whyHeld(path, mount !== undefined));
    }
    [this.held, this.watched, this.toRemember] = [away, watched, toRemember];
  }
}

/** Stops waiting for the disks at or below these paths. Needs the lock. Throws `usage` or `not_found`. */
export async function giveUpDisks({ mounts }: WorkDir, under?: readonly string[]): Promise<void> {
  const advice = {
    safe: 'nothing was committed',
    hint: say`to see which disks are away: ${wn('status')}`,
  };
  if (under === undefined)
    throw new WnError('usage', '--disk-gone needs the path at which the disk was mounted', advice);
  const disks = mounts?.guard;
  if (disks instanceof MountedDisks && (await disks.release(under)).length > 0) return;
  const paths = under.map((path) => path || '.').join(', ');
  throw new WnError('not_found', `no disk is away at ${paths}`, advice);
}

function isOutsideData({ path }: Mount): boolean {
  return !splitPath(path).some(isGitOrWnName);
}

/** A mount goes along if the user renames a folder above it. */
function hasMoved(places: DiskPlaces, before: KnownDisk, mounts: readonly Mount[]): boolean {
  const { dir, entries } = places;
  if (statIfReadable(dir, before.path) !== null) return false;
  return mounts.some(
    ({ path, id }) =>
      entries.within(path).length === 0 &&
      id === before.id &&
      (id !== null || hasAnyFile(places, before.path, path)),
  );
}

function whyHeld(path: string, hasOtherDisk: boolean): Advice {
  const [cause, way] = hasOtherDisk
    ? [
        'another disk is mounted there',
        'take that disk away, or let its files replace the old ones',
      ]
    : ['its disk is away', 'mount the disk, or if it is gone for good, delete its files'];
  const repair = say`${way} on all devices: ${wn('commit', [workspacePath(path)], { 'disk-gone': true })}`;
  return { message: `${cause}, so it doesn’t sync`, repair };
}

function heldError(point: string, why: Advice): WnError {
  const options = { safe: 'nothing is lost', hint: why.repair, ofPath: adviceText(why) };
  return new WnError('unreadable', say`${point}: ${why.message}`, options);
}
