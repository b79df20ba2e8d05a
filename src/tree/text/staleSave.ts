/**
 * Remembers the versions of text files that pulls replaced, because an editor may still
 * show one. Its save then lacks the changes that arrived since, though nobody meant to delete them.
 * `staleSaveEvidence.ts` decides whether a save is of that kind.
 */
import { equalBytes, fromHex, toHex } from '../../core/bytes.js';
import { pushTo } from '../../core/collections.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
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
import type { LackedChanges } from './staleSaveEvidence.js';
import { forgetEditorFacts, readEditorFacts, type EditorFact } from './editorFacts.js';

/** After this time, a replaced version is old. Only a limited number of old ones stay. */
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
/** This many old versions of strong files stay, and as many of other files. */
const OLD_VERSIONS_MAX = 500;

/** While an editor has a note open, its first version stays, and this many of its newest. */
const LOCKED_VERSIONS_MAX = 200;

const HELD = 'tree/held-saves.json';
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
  readonly isOld: boolean;
  /** Present if an editor is known to have had the file open at this version or an earlier one. */
  readonly editor?: EditorFact['by'];
}

/** A save that a commit has left out. The suspicion then lasts, whatever else the user types. */
export interface HeldSave extends LackedChanges {
  readonly kind: 'held';
  readonly node: NodeId;
  /** The hash of the version that the save has overwritten. */
  readonly over: string;
  /** The packed `BaseVersion` that the editor seems to have shown, in hex. */
  readonly opened: string;
  /** True for a note of which an editor is known to have had the old version. */
  readonly isKnown?: true;
  /** Set once the lines are back, and until the next save, since the editor may still lack them. */
  readonly isPutBack?: true;
}

export interface ReplacedVersionsByNode {
  /** The newest last. */
  get(node: NodeId): readonly ReplacedVersion[] | undefined;
  held(entry: TreeEntry): HeldSave | undefined;
  readonly editors: EditorFacts;
}

type EditorFacts = ReadonlyMap<NodeId, EditorFact>;

export function readHeldSaves(storage: Storage): readonly HeldSave[] {
  return readJsonList(storage, HELD);
}

/** Also ends the other holds, unless they `last`. The caller holds the repository's lock. */
export function holdSaves(
  storage: Storage,
  saves: readonly HeldSave[],
  lasts: (save: HeldSave) => boolean = () => true,
): Promise<void> {
  const nodes = new Set(saves.map(({ node }) => node));
  const others = readHeldSaves(storage).filter((save) => !nodes.has(save.node) && lasts(save));
  return writeJsonList(storage, HELD, [...others, ...saves]);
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
      readEditorFacts(storage),
      isStrong,
    );
    await storage.replace(REPLACED, records.flatMap(encodeReplaced));
  }
  return [{ path: REPLACED, bytes }];
}

/** Leaves out the versions that newer ones have pushed out. */
function recordsInUse(
  records: readonly ReplacedRecord[],
  nowMs: number,
  facts: EditorFacts,
  isStrong?: (node: NodeId) => boolean,
): ReplacedRecord[] {
  const oldCounts = { strong: 0, other: 0 };
  const newer = new Map<NodeId, { readonly count: number; readonly base: Uint8Array }>();
  const isOld = (ms: number): boolean => nowMs - ms > REPLACED_KEPT_MS;
  const isUsed = ([id, base]: ReplacedText, age: number, ms: number): boolean => {
    const node = toHex(id);
    const { count = 0, base: next } = newer.get(node) ?? {};
    // A version that couldn't be replaced is noted at each attempt.
    if (next !== undefined && equalBytes(next, base)) return false;
    const { by, sinceMs = Infinity } = facts.get(node) ?? {};
    const isShown = by === 'lock' && (count < LOCKED_VERSIONS_MAX ? ms >= sinceMs : ms === sinceMs);
    if (!isShown && count >= REPLACED_VERSIONS_MAX && age >= WHOLE_RECORDS_MAX) return false;
    if (!isShown && isOld(ms)) {
      const kind = isStrong?.(node) ? 'strong' : 'other';
      // Otherwise one hour of typing in a note would push all other files out.
      if (kind === 'other' && count >= REPLACED_VERSIONS_MAX) return false;
      if (oldCounts[kind]++ >= OLD_VERSIONS_MAX) return false;
    }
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
  await holdSaves(storage, [], ({ node }) => !nodes.has(node));
  await forgetEditorFacts(storage, nodes);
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
  const saves = new Map(readHeldSaves(storage).map((save) => [save.node, save]));
  const held = ({ node, hash }: TreeEntry): HeldSave | undefined =>
    saves.get(node)?.over === hash ? saves.get(node) : undefined;
  const bytes = storage.readSync(REPLACED);
  if (bytes === null) return { get: () => undefined, held, editors: new Map() };
  const [file, facts] = [new ReplacedFile(bytes), readEditorFacts(storage)];
  const searched = new Map<NodeId, readonly ReplacedVersion[] | undefined>();
  let all: ReadonlyMap<NodeId, readonly ReplacedVersion[]> | undefined;
  const get = (node: NodeId): readonly ReplacedVersion[] | undefined => {
    if (searched.size >= SEARCHED_NODES_MAX)
      return (all ??= versionsIn(file.records(), nowMs, facts, isJustSaved)).get(node);
    const search = () => versionsIn(file.recordsOf(node), nowMs, facts, isJustSaved).get(node);
    return searched.getOrInsertComputed(node, search);
  };
  return { get, held, editors: facts };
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
  facts: EditorFacts,
  isJustSaved: boolean,
): ReadonlyMap<NodeId, readonly ReplacedVersion[]> {
  const replaced = new Map<NodeId, ReplacedVersion[]>();
  for (const [ms, texts] of recordsInUse(records, nowMs, facts)) {
    const isRecent = nowMs - ms < REPLACED_RECENT_MS;
    const isUnread = isJustSaved && nowMs - ms < REPLACED_UNREAD_MS;
    const ages = { isRecent, isUnread, isOld: nowMs - ms > REPLACED_KEPT_MS };
    for (const [id, base] of texts) {
      const node = toHex(id);
      const fact = facts.get(node);
      // The commit of a save has forgotten all earlier versions, so the saved one comes first.
      const isKnown = fact?.by === 'save' ? !replaced.has(node) : ms >= (fact?.sinceMs ?? Infinity);
      pushTo(replaced, node, { base, ...ages, ...(fact && isKnown && { editor: fact.by }) });
    }
  }
  return replaced;
}
