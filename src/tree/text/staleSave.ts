/**
 * Recognises saves of an editor that was opened before a pull. Such a save lacks the changes that
 * arrived since, though nobody meant to delete them. So the versions that pulls replaced are
 * remembered for a day. The save is merged as an edit of the version that the editor had opened.
 * If the next save lacks the restored changes again, it stands.
 */
import { equalBytes, fromHex, toHex } from '../../core/bytes.js';
import { pushTo } from '../../core/collections.js';
import { Counts } from '../../core/counts.js';
import {
  asArray,
  asUint,
  decodeCanonical,
  encodeCanonical,
} from '../../core/encoding/canonical.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import {
  REPLACED_VERSIONS_MAX,
  TREE_JOURNAL_BYTES_MAX,
  TREE_RECORD_BYTES_MAX,
} from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import { editsBetween } from '../../crdt/diff/diff.js';
import type { FileAppend } from '../../repo/log/api.js';
import type { TreeEntry } from '../snapshot/entry.js';

/**
 * Replaced versions of text files are kept after a pull, because an editor may still show one and
 * save it.
 */
const REPLACED_KEPT_MS = 24 * 3_600_000;
/** For this long, an editor is likely to show the replaced version. */
const REPLACED_RECENT_MS = 5 * 60_000;
/** No person reads an arrival, rewrites it and saves within this time. */
const REPLACED_UNREAD_MS = 5_000;

/**
 * Each file keeps its newest few versions. Besides, this many of the newest records keep all of
 * theirs: under `wn up`, somebody who types replaces a file every two seconds.
 */
const WHOLE_RECORDS_MAX = 500;

const REPLACED = 'tree/replaced';
const REPLACED_BYTES_MAX = REPLACED_VERSIONS_MAX * TREE_JOURNAL_BYTES_MAX;
/** Each commit reads the whole file, so it is compacted whenever it has grown by this much. */
const COMPACT_EVERY_BYTES = 8 * 1024;
/**
 * A save that reverts fewer characters of an incoming change than this counts as deliberate, unless
 * the change has only just arrived.
 */
const TAKEN_BACK_MIN = 16;
/** Two unrelated sentences share runs of fewer characters than this by chance. */
const SHARED_RUN_MIN = 4;
const SENTENCE_END = /\n|(?<=[.!?…]) +|(?<=[。！？])/;

/** A version that was on disk until changes arrived. */
export interface ReplacedVersion {
  /** Packed `BaseVersion`. */
  readonly base: Uint8Array;
  /** Replaced within the last minutes, so that an editor is likely to show it still. */
  readonly isRecent: boolean;
  /** Replaced so shortly before a save that the user can't have rewritten what arrived. */
  readonly isUnread: boolean;
}

type ReplacedText = readonly [node: Uint8Array, base: Uint8Array];
type ReplacedRecord = readonly [ms: number, texts: readonly ReplacedText[]];

/** By worknode, the newest last. */
export type ReplacedVersionsByNode = ReadonlyMap<NodeId, readonly ReplacedVersion[]>;

/**
 * Records the versions of text files that arriving changes are about to replace. Begins a new
 * record when the old one is full.
 */
export async function noteReplacedVersions(
  storage: Storage,
  entries: readonly TreeEntry[],
  nowMs: number,
): Promise<readonly FileAppend[]> {
  const texts = entries.flatMap(({ node, base }) => (base === null ? [] : [[fromHex(node), base]]));
  if (texts.length === 0) return [];
  const bytes = encodeRecord(encodeCanonical([nowMs, texts]));
  const size = (await storage.size(REPLACED)) ?? 0;
  if (size > REPLACED_BYTES_MAX) await storage.remove(REPLACED);
  else if (size > 0 && (size % COMPACT_EVERY_BYTES) + bytes.byteLength >= COMPACT_EVERY_BYTES) {
    await writeRecords(storage, recordsInUse(readRecords(storage), nowMs));
  }
  return [{ path: REPLACED, bytes }];
}

/** Leaves out the versions that are too old, and those that newer ones have pushed out. */
function recordsInUse(records: readonly ReplacedRecord[], nowMs: number): ReplacedRecord[] {
  const newer = new Map<NodeId, { readonly count: number; readonly base: Uint8Array }>();
  const isUsed = ([id, base]: ReplacedText, age: number): boolean => {
    const node = toHex(id);
    const { count = 0, base: next } = newer.get(node) ?? {};
    // A version that couldn't be replaced is noted at each attempt.
    if (next !== undefined && equalBytes(next, base)) return false;
    if (count >= REPLACED_VERSIONS_MAX && age >= WHOLE_RECORDS_MAX) return false;
    newer.set(node, { count: count + 1, base });
    return true;
  };
  return records
    .filter(([ms]) => nowMs - ms <= REPLACED_KEPT_MS)
    .toReversed()
    .map(([ms, texts], age): ReplacedRecord => [ms, texts.filter((text) => isUsed(text, age))])
    .toReversed();
}

function writeRecords(storage: Storage, records: readonly ReplacedRecord[]): Promise<void> {
  const filled = records.filter(([, texts]) => texts.length > 0);
  return storage.replace(
    REPLACED,
    filled.map((record) => encodeRecord(encodeCanonical(record))),
  );
}

/** The records of the file, oldest first. Stops at anything unreadable. */
function readRecords(storage: Storage): readonly ReplacedRecord[] {
  const records: ReplacedRecord[] = [];
  const bytes = storage.readSync(REPLACED) ?? new Uint8Array();
  for (let at = 0; ;) {
    const read = readRecord(bytes, at, TREE_RECORD_BYTES_MAX);
    if (!read.ok) return records;
    at = read.next;
    const [ms, texts] = asArray(decodeCanonical(read.payload, TREE_RECORD_BYTES_MAX), 'record', 2);
    const pairs = asArray(texts, 'texts').map((text) => asArray(text, 'text', 2) as ReplacedText);
    records.push([asUint(ms, 'time'), pairs]);
  }
}

/** Makes the next save of these files count as an edit of what is on disk now. */
export async function forgetReplacedVersions(
  storage: Storage,
  nodes: ReadonlySet<NodeId>,
): Promise<void> {
  if (nodes.size === 0) return;
  const records = readRecords(storage).map(([ms, texts]): ReplacedRecord => [
    ms,
    texts.filter(([id]) => !nodes.has(toHex(id))),
  ]);
  await writeRecords(storage, records);
}

/**
 * Ignores anything unreadable. A late save then counts as an edit of the current version.
 * `isJustSaved` says that an editor saved the files a moment ago, as under `wn up`.
 */
export function readReplacedVersions(
  storage: Storage,
  nowMs: number,
  isJustSaved = false,
): ReplacedVersionsByNode {
  const replaced = new Map<NodeId, ReplacedVersion[]>();
  for (const [ms, texts] of recordsInUse(readRecords(storage), nowMs)) {
    const isRecent = nowMs - ms < REPLACED_RECENT_MS;
    const isUnread = isJustSaved && nowMs - ms < REPLACED_UNREAD_MS;
    for (const [id, base] of texts) pushTo(replaced, toHex(id), { base, isRecent, isUnread });
  }
  return replaced;
}

/**
 * Of a file's replaced versions, oldest first, returns the few that the editor may have shown.
 * An editor that has an arrival also has all earlier ones, so a search finds the first arrival that
 * the save lacks. It begins at the newest, because an old version's text can take seconds to compute.
 */
export function versionsInQuestion<T>(
  versions: readonly T[],
  textOf: (version: T) => string,
  { current, saved }: Pick<StaleSaveCandidate, 'current' | 'saved'>,
): readonly T[] {
  const kept = sentencesIn(saved);
  const shown = [...sentencesIn(current)];
  const hasLaterText = (at: number): boolean => {
    const was = sentencesIn(textOf(versions[at]!));
    return shown.some(([each, count]) => Math.min(count, kept.of(each)) > was.of(each));
  };
  let [low, high] = [0, versions.length - 1];
  if (hasLaterText(high)) return [];
  for (let step = 1; low < high; step *= 2) {
    const middle = Math.max(high - step, Math.floor((low + high) / 2));
    if (hasLaterText(middle)) low = middle + 1;
    else high = middle;
  }
  // The search can't see arrivals that only deleted text, so their neighbours are in question too.
  const lacking = versions.slice(low);
  return lacking.filter((_, at) => at < REPLACED_VERSIONS_MAX - 1 || at === lacking.length - 1);
}

/** Three states of a text: as an editor may have opened it, as it was on disk, and as saved. */
export interface StaleSaveCandidate extends Omit<ReplacedVersion, 'base'> {
  readonly opened: string;
  readonly current: string;
  readonly saved: string;
}

/**
 * The index of the earlier version that the user edited; -1 for the current version. A save that
 * equals an earlier version exactly is a deliberate revert, so it gives -1, too.
 */
export function indexOfEditedVersion(openings: readonly StaleSaveCandidate[]): number {
  if (openings.some(({ opened, saved }) => opened === saved)) return -1;
  let [best, least] = [-1, Infinity];
  for (const [index, { opened, current, saved, isRecent, isUnread }] of openings.entries()) {
    if (!lacksChange(opened, current, saved)) continue;
    const [ofOpened, ofCurrent] = [editSize(opened, saved), editSize(current, saved)];
    const isShorter = ofCurrent.length - ofOpened.length >= (isRecent ? 1 : TAKEN_BACK_MIN);
    // "Buy bread" in the place of "Buy milk" would pass for a small edit of what arrived.
    const deletesUnread = isUnread && ofCurrent.deleted > ofOpened.deleted;
    if (!(isShorter || deletesUnread) || ofOpened.length > least) continue;
    [best, least] = [index, ofOpened.length];
  }
  return best;
}

/** Whether `saved` has none of the sentences and lines that changed from `before` to `after`. */
function lacksChange(before: string, after: string, saved: string): boolean {
  const [was, is, now] = [sentencesIn(before), sentencesIn(after), sentencesIn(saved)];
  let changed = false;
  for (const each of new Set([...was.keys(), ...is.keys()])) {
    const [old, arrived, kept] = [was.of(each), is.of(each), now.of(each)];
    if (arrived === old) continue;
    if (arrived > old ? kept > old : kept < old) return false;
    changed = true;
  }
  return changed;
}

/** The sentences and lines that `text` has more often than `other`. */
export function sentencesMissingIn(other: string, text: string): readonly string[] {
  const counts = sentencesIn(other);
  return [...sentencesIn(text)].flatMap(([each, count]) => (count > counts.of(each) ? [each] : []));
}

/** Counts sentences, because a paragraph in which two people type is often one line. */
function sentencesIn(text: string): Counts {
  return new Counts().addAll(text.split(SENTENCE_END).filter((each) => each.trim() !== ''));
}

/** The characters that were deleted between two texts, and those that were deleted or typed. */
function editSize(before: string, after: string): { deleted: number; length: number } {
  let [deleted, typed, lastEnd] = [0, 0, -Infinity];
  for (const { aStart, aEnd, bStart, bEnd } of editsBetween(before, after)) {
    const retyped = aStart - lastEnd < SHARED_RUN_MIN ? aStart - lastEnd : 0;
    deleted += aEnd - aStart + retyped;
    typed += bEnd - bStart + retyped;
    lastEnd = aEnd;
  }
  return { deleted, length: deleted + typed };
}
