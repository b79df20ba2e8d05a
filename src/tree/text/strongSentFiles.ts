/**
 * Remembers files as they were when a strong commit of them was prepared. The group decides without
 * a lock, perhaps hours later, and users save files meanwhile. Once the group has accepted, such
 * edits count as edits of the version sent. A file is remembered until it matches another version,
 * since several requests may be undecided.
 */
import {
  asArray,
  asUint,
  decodeCanonical,
  encodeCanonical,
} from '../../core/encoding/canonical.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import { REPLACED_VERSIONS_MAX, TREE_RECORD_BYTES_MAX } from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import { sameHeads } from '../../crdt/text/op.js';
import type { Replica } from '../../repo/replica.js';
import {
  packEntry,
  unpackBase,
  unpackEntry,
  type BaseVersion,
  type TreeEntry,
} from '../snapshot/entry.js';
import { matchesEntryHash, strongBodyOf } from './renderFile.js';
import type { TreeState } from '../snapshot/state.js';

const SENT = 'tree/sent';

/**
 * A file that was sent in a strong request. `entry` becomes its tree entry if the group accepts.
 */
interface SentFile {
  readonly entry: TreeEntry;
  /** The strong log's index here when the file was sent. An accepted request has a later one. */
  readonly after: number;
}

/** By worknode, the latest first. */
export type StrongSentFiles = ReadonlyMap<NodeId, readonly SentFile[]>;

export async function noteStrongSentFiles(
  { ports: { storage }, strong }: Replica,
  { entries }: TreeState,
  put: readonly TreeEntry[],
): Promise<void> {
  const files = put.filter(({ type }) => type === 'file');
  if (files.length === 0) return;
  const isNoted = new Set(files.map(({ node, hash }) => node + hash));
  const earlier = [...(await readStrongSentFiles(storage)).values()].flatMap((of) =>
    of
      .filter(({ entry: { node, hash } }) => !isNoted.has(node + hash))
      .filter(({ entry }) => isFrom(entry, entries.get(entry.path) ?? entry))
      .slice(0, REPLACED_VERSIONS_MAX),
  );
  const all = [...files.map((entry) => ({ entry, after: strong.index })), ...earlier];
  await writeSentFiles(storage, all);
}

export async function forgetStrongSentFiles(
  storage: Storage,
  nodes: ReadonlySet<NodeId>,
): Promise<void> {
  const all = [...(await readStrongSentFiles(storage)).values()].flat();
  const left = all.filter(({ entry }) => !nodes.has(entry.node));
  if (left.length < all.length) await writeSentFiles(storage, left);
}

/**
 * The entries of sent files that have brought a deleted file back as a new worknode. Until they
 * replace the old entries, a save since the request would count as an edit of the deleted worknode.
 */
export function sentSuccessors(
  { view }: Replica,
  { entries }: TreeState,
  sent: StrongSentFiles,
): readonly TreeEntry[] {
  return [...sent.values()].flatMap(([latest]) => {
    const former = latest && entries.get(latest.entry.path);
    if (latest === undefined || former === undefined) return [];
    const isReplaced = view.entry(former.path)?.node === latest.entry.node;
    return isReplaced && !view.record(former.node).shown ? [latest.entry] : [];
  });
}

function writeSentFiles(storage: Storage, files: readonly SentFile[]): Promise<void> {
  const packed = files.map(({ entry, after }) => [after, packEntry(entry)]);
  return storage.replace(SENT, encodeRecord(encodeCanonical(packed)));
}

/** Ignores anything unreadable. Edits then count as edits of the version recorded before. */
export async function readStrongSentFiles(storage: Storage): Promise<StrongSentFiles> {
  const bytes = await storage.read(SENT);
  const read = bytes === null ? null : readRecord(bytes, 0, TREE_RECORD_BYTES_MAX);
  const parts = read?.ok === true ? decodeCanonical(read.payload, TREE_RECORD_BYTES_MAX) : [];
  const files = asArray(parts, 'texts').flatMap((part): SentFile[] => {
    const [after, text] = asArray(part, 'text', 2);
    const entry = unpackEntry(Buffer.from(text as Uint8Array), 0);
    return entry === null ? [] : [{ entry, after: asUint(after, 'entry') }];
  });
  return Map.groupBy(files, ({ entry }) => entry.node);
}

/**
 * Whether a sent file is based on the version that `known` names; a whole content always passes.
 */
function isFrom({ node, base }: TreeEntry, known: TreeEntry): boolean {
  if (node !== known.node) return false;
  if (base === null || known.base === null) return base === null;
  return sameHeads(unpackBase(base).heads, unpackBase(known.base).heads);
}

/**
 * Whether the view shows a whole content that this copy sent in a strong request. If so, the file
 * on disk is an edit of that content and needs no merge. False if another device wrote the same
 * content later.
 */
export function showsOwnStrongContent(
  replica: Replica,
  sent: StrongSentFiles,
  shown: TreeEntry,
): boolean {
  const body = strongBodyOf(replica, shown.node);
  if (shown.base !== null || body?.author !== replica.device) return false;
  const files = sent.get(shown.node) ?? [];
  return files.some(({ entry, after }) => entry.hash === shown.hash && after < body.index);
}

/**
 * The text that was sent from the version that `known` names, with its base. Null if none was, or
 * if the strong log hasn't set it for this device yet: the group may still refuse it. A rival's equal
 * text doesn't count, because the sent file may differ from it in its fields.
 */
export function acceptedStrongText(
  { fold, strong, device }: Replica,
  sent: StrongSentFiles,
  known: TreeEntry,
): { readonly text: string; readonly base: BaseVersion } | null {
  for (const { entry, after } of sent.get(known.node) ?? []) {
    if (entry.base === null || !isFrom(entry, known)) continue;
    const base = unpackBase(entry.base);
    for (const { index, text } of fold.wholeTexts.strongTexts(known.node, after)) {
      if (strong.history.commit(index).author !== device) continue;
      if (matchesEntryHash(entry, base, text)) return { text, base };
    }
  }
  return null;
}
