/** Remembers the files from which a revocation has taken work, and whether the user was told. */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { CommitId, DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { quarantineOf } from './adoptions.js';

const PATH = 'tree/taken-out';
/** Nothing but an adoption ends a quarantine, so a thief's changes would be reported for ever. */
export const QUARANTINE_REPORTED_MS = 14 * 86_400_000;

/** Each place tells the user once. */
export type TakenOutPlace = 'output' | 'desktop';

/** A file, and the void change that it had. */
export interface TakenOutFile {
  readonly id: CommitId;
  readonly path: string;
  /** True if somebody has edited the file on top of that change, and may have kept some of it. */
  readonly needsCheck?: boolean;
}

interface TakenOutRecord {
  readonly atMs: number;
  readonly files: readonly TakenOutFile[];
  readonly toldAt: readonly TakenOutPlace[];
}

export interface TakenOut {
  readonly paths: readonly string[];
  /** Those of the paths that may still have void work, newest first. */
  readonly toCheck: readonly string[];
  readonly authors: readonly DeviceId[];
}

/** Returns false if all these changes were adopted, so that there is nothing to tell. */
export async function addTakenOut(
  replica: Replica,
  files: readonly TakenOutFile[],
): Promise<boolean> {
  const fresh = stillVoid(replica, files);
  if (fresh.length === 0) return false;
  const all = [...fresh, ...(readRecord(replica)?.files ?? [])];
  const keyOf = ({ id, needsCheck = false, path }: TakenOutFile): string =>
    `${id} ${needsCheck} ${path}`;
  const distinct = [...new Map(all.map((file) => [keyOf(file), file])).values()];
  await writeRecord(replica, { atMs: replica.ports.clock.wallMs(), files: distinct, toldAt: [] });
  return true;
}

/** Null if nothing was taken out lately, or all of it is back. */
export function recentlyTakenOut(replica: Replica): TakenOut | null {
  const files = stillVoid(replica, readRecord(replica)?.files ?? []);
  if (files.length === 0) return null;
  const { history } = replica;
  const authors = files.flatMap(({ id }) => history.log(history.find(id)?.log ?? '')?.dev ?? []);
  return {
    paths: [...new Set(files.map(({ path }) => path))],
    toCheck: [...new Set(files.flatMap(({ path, needsCheck }) => (needsCheck ? path : [])))],
    authors: [...new Set(authors)],
  };
}

export function isTakenOutUntold(replica: Replica, place: TakenOutPlace): boolean {
  return readRecord(replica)?.toldAt.includes(place) === false;
}

export async function markTakenOutTold(replica: Replica, place: TakenOutPlace): Promise<void> {
  const record = readRecord(replica);
  if (record !== null) await writeRecord(replica, { ...record, toldAt: [...record.toldAt, place] });
}

function stillVoid(replica: Replica, files: readonly TakenOutFile[]): readonly TakenOutFile[] {
  if (files.length === 0) return [];
  const waiting = new Set(quarantineOf(replica).waiting.map(({ id }) => id));
  return files.filter(({ id }) => waiting.has(id));
}

function readRecord({ ports, authority }: Replica): TakenOutRecord | null {
  if (authority.revocations.all.length === 0) return null;
  const record = decodeCheckedJson(ports.storage.readSync(PATH)) as TakenOutRecord | null;
  const isRecent = record !== null && ports.clock.wallMs() - record.atMs < QUARANTINE_REPORTED_MS;
  return isRecent ? record : null;
}

function writeRecord({ ports }: Replica, record: TakenOutRecord): Promise<void> {
  return ports.storage.replace(PATH, encodeCheckedJson(record), false);
}
