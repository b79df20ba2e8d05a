/**
 * Remembers for a day the versions of text files that pulls replaced, because an editor may still
 * show one. Its save then lacks the changes that arrived since, though nobody meant to delete them.
 * `staleSaveEvidence.ts` decides whether a save is of that kind.
 */
import { equalBytes, fromHex, toHex } from '../../core/bytes.js';
import { getOrInsert, pushTo } from '../../core/collections.js';
import type { NodeId } from '../../core/model/ids.js';
import { REPLACED_VERSIONS_MAX } from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import type { FileAppend } from '../../repo/log/api.js';
import type { TreeEntry } from '../snapshot/entry.js';
import {
  encodeReplaced,
  ReplacedFile,
  SEARCHED_NODES_MAX,
  type ReplacedRecord,
  type ReplacedText,
} from './replacedFile.js';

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
/** This many versions of strong files stay for longer than a day. */
const OLD_STRONG_VERSIONS_MAX = 500;

const REPLACED = 'tree/replaced';
const REPLACED_BYTES_MAX = REPLACED_VERSIONS_MAX * 32 * 1024;
/** Each commit searches the whole file, so it is compacted whenever it has grown by this much. */
const COMPACT_EVERY_BYTES = 8 * 1024;

/** A version that was on disk until changes arrived. */
export interface ReplacedVersion {
  /** Packed `BaseVersion`. */
  readonly base: Uint8Array;
  /** Replaced within the last minutes, so that an editor is likely to show it still. */
  readonly isRecent: boolean;
  /** Replaced so shortly before a save that the user can't have rewritten what arrived. */
  readonly isUnread: boolean;
}

export interface ReplacedVersionsByNode {
  /** The newest last. */
  get(node: NodeId): readonly ReplacedVersion[] | undefined;
}

/**
 * Records the versions of text files that arriving changes are about to replace. Begins a new
 * record when the old one is full.
 */
export async function noteReplacedVersions(
  storage: Storage,
  entries: readonly TreeEntry[],
  nowMs: number,
  isStrong?: (node: NodeId) => boolean,
): Promise<readonly FileAppend[]> {
  const texts = entries.flatMap(({ node, base }): ReplacedText[] =>
    base === null ? [] : [[fromHex(node), base]],
  );
  if (texts.length === 0) return [];
  const bytes = Buffer.concat(encodeReplaced([nowMs, texts]));
  const size = (await storage.size(REPLACED)) ?? 0;
  if (size > REPLACED_BYTES_MAX) await storage.remove(REPLACED);
  else if (size > 0 && (size % COMPACT_EVERY_BYTES) + bytes.byteLength >= COMPACT_EVERY_BYTES) {
    const records = recordsInUse(
      new ReplacedFile(storage.readSync(REPLACED)).records(),
      nowMs,
      isStrong,
    );
    await storage.replace(REPLACED, records.flatMap(encodeReplaced));
  }
  return [{ path: REPLACED, bytes }];
}

/** Leaves out the versions that are too old, and those that newer ones have pushed out. */
function recordsInUse(
  records: readonly ReplacedRecord[],
  nowMs: number,
  isStrong?: (node: NodeId) => boolean,
): ReplacedRecord[] {
  let oldCount = 0;
  const newer = new Map<NodeId, { readonly count: number; readonly base: Uint8Array }>();
  const isOld = (ms: number): boolean => nowMs - ms > REPLACED_KEPT_MS;
  const isUsed = ([id, base]: ReplacedText, age: number, ms: number): boolean => {
    const node = toHex(id);
    const { count = 0, base: next } = newer.get(node) ?? {};
    // A version that couldn't be replaced is noted at each attempt.
    if (next !== undefined && equalBytes(next, base)) return false;
    if (count >= REPLACED_VERSIONS_MAX && age >= WHOLE_RECORDS_MAX) return false;
    if (isOld(ms) && !(isStrong?.(node) && oldCount++ < OLD_STRONG_VERSIONS_MAX)) return false;
    newer.set(node, { count: count + 1, base });
    return true;
  };
  return records
    .toReversed()
    .map(([ms, texts], age): ReplacedRecord => [ms, texts.filter((text) => isUsed(text, age, ms))])
    .filter(([ms, texts]) => !isOld(ms) || texts.length > 0)
    .toReversed();
}

/** Makes the next save of these files count as an edit of what is on disk now. */
export async function forgetReplacedVersions(
  storage: Storage,
  nodes: ReadonlySet<NodeId>,
): Promise<void> {
  if (nodes.size === 0) return;
  const bytes = storage.readSync(REPLACED);
  const kept = bytes && new ReplacedFile(bytes).without(nodes);
  if (kept !== null) await storage.replace(REPLACED, kept);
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
  const bytes = storage.readSync(REPLACED);
  if (bytes === null) return new Map();
  const file = new ReplacedFile(bytes);
  const searched = new Map<NodeId, readonly ReplacedVersion[] | undefined>();
  let all: ReplacedVersionsByNode | undefined;
  const get = (node: NodeId): readonly ReplacedVersion[] | undefined => {
    if (searched.size >= SEARCHED_NODES_MAX)
      return (all ??= versionsIn(file.records(), nowMs, isJustSaved)).get(node);
    const search = () => versionsIn(file.recordsOf(node), nowMs, isJustSaved).get(node);
    return getOrInsert(searched, node, search);
  };
  return { get };
}

/** The packed versions of each worknode, oldest first. Decodes the whole file. */
export function replacedBasesOfAnyAge(
  storage: Storage,
): ReadonlyMap<NodeId, readonly Uint8Array[]> {
  const bases = new Map<NodeId, Uint8Array[]>();
  for (const [, texts] of new ReplacedFile(storage.readSync(REPLACED)).records())
    for (const [id, base] of texts) pushTo(bases, toHex(id), base);
  return bases;
}

function versionsIn(
  records: readonly ReplacedRecord[],
  nowMs: number,
  isJustSaved: boolean,
): ReplacedVersionsByNode {
  const replaced = new Map<NodeId, ReplacedVersion[]>();
  for (const [ms, texts] of recordsInUse(records, nowMs)) {
    const isRecent = nowMs - ms < REPLACED_RECENT_MS;
    const isUnread = isJustSaved && nowMs - ms < REPLACED_UNREAD_MS;
    for (const [id, base] of texts) pushTo(replaced, toHex(id), { base, isRecent, isUnread });
  }
  return replaced;
}
