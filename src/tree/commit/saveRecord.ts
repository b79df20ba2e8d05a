/**
 * Remembers which of this copy's commits are *saves*: commits that `wn up`, the board, a schedule or
 * a sync made, where the user didn't choose between an ordinary and a strong commit. The user's next
 * commit command makes that choice, and so *closes* the saves at its paths.
 *
 * The record is local. It is written by the first autosave, not by each: later ones have their message.
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import type { Commit } from '../../core/model/commit.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import { AUTOSAVE_MESSAGE, commitsOfChange } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { matchesPathFilter } from '../paths/names.js';
import { newestOwnSeq } from './claimedFiles.js';

const SAVE_RECORD_PATH = 'tree/saves.json';
/** The longest that a list in the record gets. The oldest items go first. */
const ITEMS_MAX = 200;

/** `typed`: by a sync that the user ran with `-m` or `--commit`. */
export type SaveKind = 'automatic' | 'typed';

/** An uncommitted edit that another device has made, too, so that the file no longer shows the race. */
export interface OvertakenEdit {
  readonly node: NodeId;
  readonly path: string;
  /** The entry of the strong log that wrote the same. With `byOrdinary`, the last entry so far. */
  readonly index: number;
  readonly timeMs: number;
  /** The race is lost once the group decides the other edit. Earlier versions also noted decisions. */
  readonly byOrdinary?: {
    /** True if the file has further edits, which stay uncommitted. */
    readonly isMerged: boolean;
    /** The seq of this copy's last commit on the worknode; -1 if there is none. */
    readonly ownSeq: number;
    readonly fields: readonly FieldPath[];
  };
}

/** A worknode, and the seq of its first open save. */
export type OpenSince = readonly [NodeId, number];

export interface SaveRecord {
  readonly log: LogId | null;
  /** No commit before this seq is an open save. */
  readonly since: number;
  /** The saves that lack the message of an autosave, as first seq, last seq and kind. */
  readonly listed: readonly (readonly [number, number, SaveKind])[];
  /** The saves at and below a path are closed up to a seq. */
  readonly closed: readonly (readonly [string, number])[];
  readonly overtaken: readonly OvertakenEdit[];
  /** The fields that a worknode's saves have lost up to a seq are uncommitted edits again. */
  readonly reopened?: readonly (readonly [NodeId, number])[];
  /**
   * A strong commit without a path has closed the saves up to `upTo`. Those that it didn't take stay
   * open for a commit that names their file.
   */
  readonly passedOver?: { readonly upTo: number; readonly files: readonly OpenSince[] };
}

/** Null if no save is open. A torn record counts as none. */
export function readSaveRecord({ ports, author }: Replica): SaveRecord | null {
  const record = parseJson(ports.storage.readSync(SAVE_RECORD_PATH)) as SaveRecord | undefined;
  if (!record || ![record.listed, record.closed, record.overtaken].every(Array.isArray))
    return null;
  return (record.log ?? author.log) === author.log ? { ...record, log: author.log } : null;
}

function writeSaveRecord({ ports }: Replica, record: SaveRecord): Promise<void> {
  return ports.storage.replace(SAVE_RECORD_PATH, utf8(JSON.stringify(record)));
}

function emptyRecord(log: LogId | null, since: number): SaveRecord {
  return { log, since, listed: [], closed: [], overtaken: [] };
}

/** Call this and the other writers under the lock. */
export async function noteSave(
  replica: Replica,
  { log, header: { seq } }: Commit,
  kind: SaveKind,
  message: string | null,
): Promise<void> {
  const known = readSaveRecord(replica);
  const isMarked = kind === 'automatic' && message === AUTOSAVE_MESSAGE;
  if (known !== null && isMarked) return;
  const first = commitsOfChange(replica.history, { log, seq })[0]?.seq ?? seq;
  const record = known ?? emptyRecord(log, first);
  const listed = isMarked ? [] : [...record.listed, [first, seq, kind] as const];
  await writeSaveRecord(replica, { ...record, listed: listed.slice(-ITEMS_MAX) });
}

export async function noteOvertakenEdits(
  replica: Replica,
  edits: readonly OvertakenEdit[],
): Promise<void> {
  if (edits.length === 0) return;
  const record =
    readSaveRecord(replica) ?? emptyRecord(replica.author.log, newestOwnSeq(replica) + 1);
  const others = record.overtaken.filter(({ node }) => !edits.some((edit) => edit.node === node));
  await writeSaveRecord(replica, { ...record, overtaken: [...others, ...edits].slice(-ITEMS_MAX) });
}

export async function forgetOvertakenEdits(replica: Replica, node: NodeId): Promise<void> {
  const record = readSaveRecord(replica);
  if (record?.overtaken.some((edit) => edit.node === node) !== true) return;
  await writeSaveRecord(replica, {
    ...record,
    overtaken: record.overtaken.filter((edit) => edit.node !== node),
  });
}

export async function noteReopenedFields(replica: Replica, node: NodeId): Promise<void> {
  const record = readSaveRecord(replica);
  if (record === null) return;
  const reopened = [...(record.reopened ?? []), [node, newestOwnSeq(replica)] as const];
  const overtaken = record.overtaken.filter((edit) => edit.node !== node);
  await writeSaveRecord(replica, { ...record, overtaken, reopened: reopened.slice(-ITEMS_MAX) });
}

/** Closes the saves at and below the paths `under`, or all but `passedOver`, up to a seq. */
export async function closeSaves(
  replica: Replica,
  under: readonly string[] | undefined,
  upTo = newestOwnSeq(replica),
  passedOver: readonly OpenSince[] = [],
): Promise<void> {
  const record = readSaveRecord(replica);
  if (record === null) return;
  if (under === undefined || under.includes('')) {
    const files = passedOver.slice(0, ITEMS_MAX);
    if (files.length === 0 && upTo >= newestOwnSeq(replica))
      return replica.ports.storage.remove(SAVE_RECORD_PATH);
    const since = Math.max(record.since, Math.min(upTo + 1, ...files.map(([, seq]) => seq)));
    return writeSaveRecord(replica, {
      ...record,
      since,
      overtaken: [],
      passedOver: { upTo, files },
    });
  }
  const closed = [
    ...record.closed.filter(([path]) => !matchesPathFilter(path, under)),
    ...under.map((path) => [path, upTo] as const),
  ];
  const overtaken = record.overtaken.filter(({ path }) => !matchesPathFilter(path, under));
  await writeSaveRecord(replica, { ...record, closed, overtaken });
}
