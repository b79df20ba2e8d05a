/**
 * How much more a copy may store. Bulk data stops before the disk is full, because the commands that
 * free space need some themselves. Decisions, purges, the index and short commits use the reserve.
 */
import { hasReason, WnError } from '../errors.js';
import { LARGE_FILE_BYTES } from '../limits.js';
import { sizeText } from '../text/sizes.js';
import { shell, wn } from '../hints/commandLine.js';
import { say } from '../phrase.js';

export interface Room {
  /** The bytes that large data may still take. Negative inside the reserve, or over the quota. */
  readonly largeBytes: number;
  /** The same for small data. It may use half of the reserve, so a video doesn't lock out a scan. */
  readonly smallBytes: number;
  /** Set if the workspace's quota leaves less room than the disk does. */
  readonly quotaBytes: number | null;
}

export interface RoomPort {
  read(): Room;
  /** Counts bytes that are about to be stored, for a quota. */
  noteWrite?(bytes: number): void;
  /** Makes or frees the spare file that `node/disk/room.ts` describes. Never throws. */
  updateSpareFile(): void;
}

/** A write up to this size is never refused. Changes of rights and purges need such commits. */
export const UNCHECKED_WRITE_BYTES_MAX = 16 * 1024;

/** The room for a part of some data that has `wholeBytes` in all. */
export function roomFor(room: Room, wholeBytes: number): number {
  return wholeBytes > LARGE_FILE_BYTES ? room.largeBytes : room.smallBytes;
}

export function hasRoomFor(room: Room, bytes: number, wholeBytes = bytes): boolean {
  return bytes <= UNCHECKED_WRITE_BYTES_MAX || bytes <= roomFor(room, wholeBytes);
}

/** Call this before bulk data is written. Throws `disk_full`, which also concerns a single file. */
export function takeRoom(port: RoomPort | undefined, bytes: number, wholeBytes = bytes): void {
  if (port === undefined) return;
  if (bytes > UNCHECKED_WRITE_BYTES_MAX) checkRoom(port.read(), bytes, wholeBytes);
  port.noteWrite?.(bytes);
}

export function checkRoom(room: Room, bytes: number, wholeBytes = bytes): void {
  if (hasRoomFor(room, bytes, wholeBytes)) return;
  const { quotaBytes } = room;
  const message = `${noRoomCause(quotaBytes)}; nothing that was acknowledged is lost`;
  throw new WnError('disk_full', message, {
    hint: say`free ${sizeText(bytes - roomFor(room, wholeBytes))} or more, and run the command again; ${FREE_SPACE_HINT}`,
    details: { reason: quotaBytes === null ? 'reserve' : 'quota' },
    ofPath: noRoomForFileText(room, bytes, wholeBytes),
  });
}

const FREE_SPACE_HINT = say`${wn('stats')} names the largest files, and what ${shell`${wn('gc')} --old-versions`} can free; ${wn('gc')} frees what nothing uses`;

export function noRoomCause(quotaBytes: number | null): string {
  return quotaBytes === null
    ? 'the disk is full, except for a reserve'
    : `the workspace’s quota is ${sizeText(quotaBytes)}`;
}

/** Why one file is left out. */
export function noRoomForFileText(room: Room, bytes: number, wholeBytes = bytes): string {
  const lacking = sizeText(bytes - roomFor(room, wholeBytes));
  return `${noRoomCause(room.quotaBytes)}; free ${lacking} or more`;
}

/** True if `wn` has refused a write itself. The disk can then still take small ones. */
export function isRefusedForRoom(error: unknown): boolean {
  return hasReason(error, 'reserve', 'quota');
}
