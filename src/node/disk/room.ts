/**
 * The reserve of a real disk. Other programs don't respect it, so `wn` also keeps a spare file on a
 * disk that is getting full, and deletes that file when nothing else is free.
 */
import { randomFillSync } from 'node:crypto';
import * as fs from 'node:fs';
import type { Room, RoomPort } from '../../core/model/room.js';
import { writeFully } from './durable.js';
import { ignoringSystemErrors } from './faults.js';
import { refusesNewFile } from './probes.js';
import { SYSTEM } from '../system/current.js';
import { withOpenFile } from './readFile.js';

const MIB = 1024 * 1024;
const RESERVE = { share: 1 / 20, bytesMin: 8 * MIB, bytesMax: 256 * MIB, shareMax: 1 / 4 };

/** In an anchor's folder, a name without a dot could pass for the id of a workspace. */
const SPARE_FILE = 'spare.bin';
/** With more free space, the file isn't worth the space that it would add to every copy. */
const SPARE_MADE_BELOW_BYTES = 1024 * MIB;
const SPARE_FREED_BELOW_BYTES = MIB / 2;
const COPY_SPARE_BYTES = MIB;
const ANCHOR_SPARE = { shareOfReserve: 1 / 4, bytesMax: 16 * MIB };

/** A disk with less room counts as full. */
export const ROOM_BYTES_MIN = MIB;

/** Zero if the disk can't take another file. Infinite for virtual disks that report no size. */
export function freeDiskBytes(folder: string, stats = fs.statfsSync(folder)): number {
  if (stats.blocks === 0) return Infinity;
  return isOutOfInodes(folder, stats) ? 0 : stats.bavail * SYSTEM.files.blockBytes(folder, stats);
}

export function isDiskFull(folder: string): boolean {
  return freeDiskBytes(folder) < ROOM_BYTES_MIN;
}

/** The folders whose disks took a file while they reported no free inode, with their inode counts. */
const withFalseInodeCount = new Set<string>();

/** macOS reports no free inode for every FAT or exFAT drive, so a write must confirm that figure. */
function isOutOfInodes(folder: string, { files, ffree }: fs.StatsFs): boolean {
  if (!(files > 0 && ffree === 0) || withFalseInodeCount.has(`${files} ${folder}`)) return false;
  if (refusesNewFile(folder)) return true;
  // On a disk that is really full, another program may have freed an inode just before the write.
  if (fs.statfsSync(folder).ffree === 0) withFalseInodeCount.add(`${files} ${folder}`);
  return false;
}

export interface DiskSpace {
  /** Infinite if the disk doesn't say. */
  readonly freeBytes: number;
  readonly reserveBytes: number;
}

export function diskSpaceAt(folder: string): DiskSpace {
  const measure = (): DiskSpace => {
    const stats = fs.statfsSync(folder);
    const total = stats.blocks * SYSTEM.files.blockBytes(folder, stats);
    const { share, bytesMin, bytesMax, shareMax } = RESERVE;
    const reserve = Math.min(Math.max(total * share, bytesMin), bytesMax, total * shareMax);
    return { freeBytes: freeDiskBytes(folder, stats), reserveBytes: Math.floor(reserve) };
  };
  const space = ignoringSystemErrors(measure);
  return space && space.reserveBytes > 0 ? space : { freeBytes: Infinity, reserveBytes: 0 };
}

export function roomOnDisk(folder: string): Room {
  const { freeBytes, reserveBytes } = diskSpaceAt(folder);
  const [largeBytes, smallBytes] = [freeBytes - reserveBytes, freeBytes - reserveBytes / 2];
  return { largeBytes, smallBytes, quotaBytes: null };
}

/** The room of the copy whose data is in `folder`. The copies of an anchor share its spare file. */
export function openDiskRoom(folder: string, anchorRoot: string | null): RoomPort {
  return {
    read: () => roomOnDisk(folder),
    updateSpareFile: () =>
      anchorRoot === null
        ? updateSpareFile(folder, () => COPY_SPARE_BYTES)
        : updateAnchorSpareFile(anchorRoot),
  };
}

export function updateAnchorSpareFile(root: string): void {
  const { shareOfReserve, bytesMax } = ANCHOR_SPARE;
  updateSpareFile(root, (reserveBytes) => Math.min(reserveBytes * shareOfReserve, bytesMax));
}

function updateSpareFile(folder: string, sizeFor: (reserveBytes: number) => number): void {
  const { freeBytes, reserveBytes } = diskSpaceAt(folder);
  const file = `${folder}/${SPARE_FILE}`;
  if (freeBytes >= SPARE_MADE_BELOW_BYTES) return;
  const bytes = Math.floor(sizeFor(reserveBytes));
  ignoringSystemErrors(() => {
    if (freeBytes < SPARE_FREED_BELOW_BYTES) return fs.rmSync(file, { force: true });
    if (freeBytes < reserveBytes + bytes) return;
    const found = fs.lstatSync(file, { throwIfNoEntry: false });
    if (found !== undefined && found.size >= bytes) return;
    fs.rmSync(file, { force: true });
    // Zeros would take no space on a disk that compresses.
    const content = randomFillSync(Buffer.allocUnsafe(bytes));
    withOpenFile(file, 'wx', (fd) => writeFully(fd, content));
  });
}

/** The space that the files below `folder` take. A file with several names counts once. */
export function folderBytes(folder: string): number {
  const linked = new Set<number>();
  const sum = (path: string): number => {
    const stat = ignoringSystemErrors(() => fs.lstatSync(path));
    if (stat === undefined) return 0;
    if (!stat.isDirectory())
      return stat.nlink > 1 && linked.size === linked.add(stat.ino).size ? 0 : stat.size;
    const names = ignoringSystemErrors(() => fs.readdirSync(path)) ?? [];
    return names.reduce((bytes, name) => bytes + sum(`${path}/${name}`), 0);
  };
  return sum(folder);
}
