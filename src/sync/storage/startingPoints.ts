/**
 * Starting points in a storage. They have a top folder of their own, so that a Git host doesn't send
 * them with every sync. Each is a folder of segments, whose items are its head and pieces.
 *
 *   STARTS/ENDINGS WORK RANDOM/NUMBER-NUMBER       8, 12 and 12 hex digits
 *
 * So the newest starting point has the last name. The summaries of jobs are here too, with a WORK of
 * zero, so that every version deletes them after a revocation or a purge.
 */
import { toHex } from '../../core/bytes.js';
import { slicesOf } from '../../core/collections.js';
import type { WorkspaceId } from '../../core/model/ids.js';
import type { Deflate, FileStorage } from '../../core/ports.js';
import {
  STARTING_POINT_BYTES_MAX,
  verifyStartingPoint,
  type StartingPoint,
} from '../../repo/startingPoint/api.js';
import type { Keyring } from './keyring.js';
import type { StorageKey } from './keys.js';
import {
  segmentName,
  segmentsInListing,
  startingPointsFolderName,
  type SegmentRange,
} from './names.js';
import { readAhead } from './readAhead.js';
import { fetchSegment } from './reading.js';
import { EMPTY_SEGMENT, sealSegment } from './segment.js';
import type { StorageSession } from './session.js';

const PIECES_PER_SEGMENT = 64;
const ENDINGS_DIGITS = 8;
const NO_WORK = '000000000000';

export interface NewStartingPoint {
  readonly point: StartingPoint;
  /** The number of commits and entries in it. */
  readonly work: number;
}

export interface StartingPointOptions {
  /** The number of revocations and purges in this copy. */
  readonly endings: () => number;
  readonly toStore?: NewStartingPoint | undefined;
}

export function summaryFolderName(endings: number, id: string): string {
  return digits(endings, ENDINGS_DIGITS) + NO_WORK + id;
}

function isStartingPoint({ writer }: SegmentRange): boolean {
  return !writer.startsWith(NO_WORK, ENDINGS_DIGITS);
}

/** Deletes the starting points and summaries that lack a revocation or a purge. */
export async function deleteEndedStartingPoints(session: StorageSession): Promise<void> {
  const endings = session.given.startingPoints?.endings() ?? 0;
  if (endings <= (session.memory.endings ?? 0)) return;
  const ended = (await listFiles(session)).filter(
    ({ writer }) => parseInt(writer.slice(0, ENDINGS_DIGITS), 16) < endings,
  );
  await deleteFiles(session, ended);
  await session.keep({ endings });
}

/** Stores the new starting point, if there is one, in place of all others. */
export async function storeStartingPoint(session: StorageSession, keyring: Keyring): Promise<void> {
  const { store, rng, startingPoints } = session.given;
  if (startingPoints?.toStore === undefined) return;
  const { point, work } = startingPoints.toStore;
  const { endings } = verifyStartingPoint(point);
  // A revocation or a purge may have arrived since the starting point was made.
  if (endings < startingPoints.endings()) return;
  const folder = startingPointsFolderName(store.workspace);
  const writer = digits(endings, ENDINGS_DIGITS) + digits(work, 12) + toHex(rng.bytes(6));
  const key = Buffer.from((await keyring.current()).key, 'hex');
  const files: (readonly [string, Uint8Array])[] = [];
  for (const pieces of slicesOf(point, PIECES_PER_SEGMENT)) {
    const name = segmentName(folder, { writer, first: files.length, last: files.length });
    const frames = pieces.map((frame) => ({ time: 0n, frame }));
    files.push([name, await sealSegment({ ...EMPTY_SEGMENT, frames }, name, key, session.given)]);
  }
  const replaced = (await listFiles(session)).filter(isStartingPoint);
  await session.request((storage) => storage.put(files));
  await deleteFiles(session, replaced);
}

async function listFiles(session: StorageSession): Promise<readonly SegmentRange[]> {
  const folder = startingPointsFolderName(session.given.store.workspace);
  return segmentsInListing(await session.request((storage) => storage.list(folder)));
}

async function deleteFiles(session: StorageSession, parts: readonly SegmentRange[]): Promise<void> {
  const folder = startingPointsFolderName(session.given.store.workspace);
  const names = parts.map((part) => segmentName(folder, part));
  if (names.length > 0) await session.request((storage) => storage.delete(names, 'now'));
}

/** The newest starting point. Empty if there is none, or if it can't be read. */
export async function fetchStoredStartingPoint(
  storage: FileStorage,
  workspace: WorkspaceId,
  known: readonly StorageKey[],
  deflate: Deflate,
): Promise<StartingPoint> {
  const folder = startingPointsFolderName(workspace);
  const listed = segmentsInListing(await storage.list(folder)).filter(isStartingPoint);
  const parts = [...Map.groupBy(listed, ({ writer }) => writer).values()].at(-1) ?? [];
  const keys = known.map(({ key }) => Buffer.from(key, 'hex'));
  const point: Uint8Array[] = [];
  let bytes = 0;
  for await (const [, segment] of readAhead(parts, (part) =>
    fetchSegment(storage, segmentName(folder, part), keys, deflate),
  )) {
    if (typeof segment === 'string') return [];
    for (const { frame } of segment.frames) bytes += frame.byteLength;
    if (bytes > STARTING_POINT_BYTES_MAX || segment.frames.length > PIECES_PER_SEGMENT) return [];
    point.push(...segment.frames.map(({ frame }) => frame));
  }
  return point;
}

function digits(number: number, count: number): string {
  return number.toString(16).padStart(count, '0');
}
