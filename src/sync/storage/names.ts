/**
 * Names of files in a storage: `WORKSPACE/WRITER/FIRST-LAST`. A writer is one copy on one device. It
 * numbers its segments, and a merged one has the numbers of all its parts. Outsiders can't tell from
 * the names which workspace or device it is.
 */
import { fromHex, toHex, utf8 } from '../../core/bytes.js';
import { hash } from '../../core/model/crypto.js';
import type { DeviceId, WorkspaceId } from '../../core/model/ids.js';
import type { StoredFile } from '../../core/ports.js';

const SEGMENT = /^([0-9a-f]{32})\/([0-9a-f]{32}|log-[0-9a-f]{16})\/(\d{8})-(\d{8})$/;
const KEYS = /^([0-9a-f]{32})\/([0-9a-f]{32})\/keys$/;
const DAMAGE_REPORT = /^[0-9a-f]{32}\/[0-9a-f]{32}\/damaged$/;

/** A range of a writer's segment numbers. */
export interface SegmentRange {
  readonly writer: string;
  readonly first: number;
  readonly last: number;
}

export interface ListedSegment extends SegmentRange {
  readonly size: number;
  readonly tag: string;
}

export function workspaceFolderName(ws: WorkspaceId): string {
  return toHex(hash('wn/storage-folder/1', fromHex(ws)).subarray(0, 16));
}

export function startingPointsFolderName(ws: WorkspaceId): string {
  return toHex(hash('wn/storage-starts/1', fromHex(ws)).subarray(0, 16));
}

/** Returns the name of a copy's folder in a storage. `mark` tells a device's copies apart. */
export function writerFolderName(ws: WorkspaceId, device: DeviceId, mark: string): string {
  const parts = [fromHex(ws), fromHex(device), utf8(mark)];
  return toHex(hash('wn/storage-writer/1', ...parts).subarray(0, 16));
}

export function segmentName(folder: string, { writer, first, last }: SegmentRange): string {
  const digits = (number: number): string => String(number).padStart(8, '0');
  return `${folder}/${writer}/${digits(first)}-${digits(last)}`;
}

/**
 * The folder for a `keys` file with this content. Nobody overwrites a file in such a folder, so it is
 * safe to delete the file after reading it.
 */
export function keysFolderName(file: Uint8Array): string {
  return toHex(hash('wn/storage-keys-folder/1', file).subarray(0, 16));
}

/** True for a folder that one device has written. */
export function isDeviceFolder(writer: string): boolean {
  return /^[0-9a-f]{32}$/.test(writer);
}

/** The folder of the slots (`slots.ts`). Each move to a storage begins a new one. */
export function slotWriterName(seat: string): string {
  return `log-${seat}`;
}

export function isSlotWriter(writer: string): boolean {
  return writer.startsWith('log-');
}

/** True for the name of a single slot, and not of a pack. */
export function isSlotName(name: string): boolean {
  const [, , writer = '', first, last] = SEGMENT.exec(name) ?? [];
  return isSlotWriter(writer) && first === last;
}

export function keysFileName(folder: string, writer: string): string {
  return `${folder}/${writer}/keys`;
}

/** The name of the file that reports another one as damaged (`damage.ts`). */
export function damageReportName(damaged: string): string {
  const folder = toHex(hash('wn/storage-damage/1', utf8(damaged)).subarray(0, 16));
  return `${damaged.slice(0, damaged.indexOf('/'))}/${folder}/damaged`;
}

export function isDamageReport(name: string): boolean {
  return DAMAGE_REPORT.test(name);
}

/** Picks the segments from a listing, and ignores other files, like Dropbox's conflict copies. */
export function segmentsInListing(files: readonly StoredFile[]): readonly ListedSegment[] {
  return files.flatMap(({ name, size, tag }) => {
    const [, , writer, first, last] = SEGMENT.exec(name) ?? [];
    if (writer === undefined || Number(first) > Number(last)) return [];
    return [{ writer, first: Number(first), last: Number(last), size, tag }];
  });
}

export interface ListedKeysFile extends StoredFile {
  readonly folder: string;
  readonly writer: string;
}

export function keyFilesIn(files: readonly StoredFile[]): readonly ListedKeysFile[] {
  return files.flatMap((file) => {
    const [, folder, writer] = KEYS.exec(file.name) ?? [];
    return folder === undefined || writer === undefined ? [] : [{ ...file, folder, writer }];
  });
}

/** True if range `a` contains range `b`, and both are of the same writer. */
export function containsSegmentRange(a: SegmentRange, b: SegmentRange): boolean {
  return a.writer === b.writer && a.first <= b.first && a.last >= b.last;
}

export function isSameSegmentRange(a: SegmentRange, b: SegmentRange): boolean {
  return a.writer === b.writer && a.first === b.first && a.last === b.last;
}

/** The listed segments that are part of a longer one among `merged`, such as the slots of a pack. */
export function partsOfMerged(
  listed: readonly ListedSegment[],
  merged: readonly SegmentRange[],
): readonly ListedSegment[] {
  return listed.filter((part) =>
    merged.some((each) => containsSegmentRange(each, part) && !isSameSegmentRange(each, part)),
  );
}

export function isSameListing(a: readonly StoredFile[], b: readonly StoredFile[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ name, tag }, at) => name === b[at]?.name && tag === b[at].tag)
  );
}
