/**
 * Finds the base of an edited file: the version that was on disk when the editor opened it. A base
 * can include pending commits, stamped by a clock that was ahead (`clockAhead.ts`). That version
 * isn't folded, so the file then counts as an edit of the current version. Once those commits were
 * made again, their repeats take their place.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { headsAfterRestamp } from '../../repo/restamp.js';
import { unpackBase, withHeads, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import { bodyText } from './readFile.js';
import { withCorrectedBase } from './recordedBase.js';
import type { ReplacedVersion } from './staleSave.js';
import { versionsInQuestion, type StaleSaveCandidate } from './staleSaveEvidence.js';
import {
  currentBase,
  EMPTY_BASE,
  olderMergeOnDisk,
  renderDocumentAtPath,
  textAt,
} from './renderFile.js';
import type { TreeStateChanges } from '../snapshot/state.js';
import type { LastTextOps } from '../../repo/author.js';
import { type TextOpId, textOpKey } from '../../crdt/text/op.js';
import type { CommitRef } from '../../repo/history/api.js';

/** Whether a version rests on pending commits. */
function isPending({ history }: Replica, { heads }: Pick<BaseVersion, 'heads'>): boolean {
  return heads.some(({ log, seq }) => seq > (history.log(log)?.folded ?? seq));
}

/** Whether the base of an entry rests on pending commits. */
export function baseHasPendingCommits(replica: Replica, entry: TreeEntry | null): boolean {
  return entry?.base != null && isPending(replica, unpackBase(entry.base));
}

/**
 * Whether an entry's base includes pending commits of this copy. The next commit makes them again
 * with the right time; until then the file must not be overwritten.
 */
export function willBeRestamped(replica: Replica, entry: TreeEntry | null): boolean {
  if (entry?.base == null || !baseHasPendingCommits(replica, entry)) return false;
  return unpackBase(entry.base).heads.some(({ log }) => log === replica.author.log);
}

/** The base that a file's entry names, or the version shown if that base is pending. */
export function recordedOrCurrentBase(
  replica: Replica,
  node: NodeId,
  packed: Uint8Array,
): BaseVersion {
  const recorded = unpackBase(packed);
  const named = { ...recorded, heads: headsAfterRestamp(replica, node, recorded.heads) };
  return isPending(replica, named) ? currentBase(replica, node) : named;
}

/** The version that an entry's file held, or the one shown if that is pending. Null if it isn't text. */
export function baseOfEntry(replica: Replica, entry: TreeEntry): BaseVersion | null {
  const { node, base } = withCorrectedBase(replica, entry);
  return base && recordedOrCurrentBase(replica, node, base);
}

/** Text of a file that is unchanged since its entry was recorded; null if it isn't text. */
export function textOfEntry(replica: Replica, entry: TreeEntry): string | null {
  const base = baseOfEntry(replica, entry);
  return base && textOfBase(replica, entry, base);
}

/** The text of a version, as the file at `path` shows it. */
export function textOfBase(
  replica: Replica,
  { node, path }: Pick<TreeEntry, 'node' | 'path'>,
  { heads, fields }: BaseVersion,
): string {
  return renderDocumentAtPath(textAt(replica, node, heads), path, fields).text;
}

/** The version that was on disk when the file was opened: the last one, unless `opened` names an older one. */
export function editedVersion(
  { replica, opened }: Opened,
  node: NodeId,
  from: TreeEntry | null,
): EditedVersion {
  const versionAt = (base: BaseVersion): EditedVersion => ({
    base,
    text: textAt(replica, node, base.heads),
  });
  if (from === null) return versionAt(EMPTY_BASE);
  const current = baseOfEntry(replica, from);
  if (current === null) return versionAt(currentBase(replica, node));
  const older = opened.get(node);
  if (older === undefined)
    return { ...versionAt(current), ...olderMergeOnDisk(replica, from, current) };
  return { ...versionAt(older), isLate: true };
}

export interface EditedVersion {
  readonly base: BaseVersion;
  /** The document's text, without the fields. */
  readonly text: string;
  /** Set if an older program merged the text, by these rules. */
  readonly rules?: number;
  /** Set if it is an earlier version than the last one on disk. */
  readonly isLate?: true;
}

export type Opening = StaleSaveCandidate &
  Pick<ReplacedVersion, 'editor'> & { readonly base: BaseVersion };

/** Those of the `replaced` versions that an editor may have shown, oldest first. */
export function possibleOpenings(
  replica: Replica,
  replaced: readonly ReplacedVersion[],
  { path, node }: Pick<TreeEntry, 'path' | 'node'>,
  current: BaseVersion,
  { saved, isNote }: { readonly saved: string; readonly isNote: boolean },
): readonly Opening[] {
  if (replaced.length === 0) return [];
  const textOf = (base: BaseVersion): string => textOfBase(replica, { path, node }, base);
  const now = textOf(current);
  const body = (text: string): string => bodyText(path, text);
  const bodyOf = ({ base }: ReplacedVersion): string =>
    body(textOf(recordedOrCurrentBase(replica, node, base)));
  const bodies = { current: body(now), saved: body(saved) };
  const earlier = versionsInQuestion(replaced, bodyOf, bodies)
    .map((version) => ({ ...version, base: unpackBase(version.base) }))
    .filter(({ base }) => !isPending(replica, base));
  return earlier.map(({ base, isRecent, isUnread, editor }) => {
    const opened = textOf(base);
    const whole = { opened, current: now, saved };
    const facts = { isRecent, isUnread, isForPrograms: !isNote, ...(editor && { editor }) };
    return { base, whole, body: { ...bodies, opened: body(opened) }, ...facts };
  });
}

interface Opened {
  readonly replica: Replica;
  readonly opened: ReadonlyMap<NodeId, BaseVersion>;
}

/** After a commit, bases each changed text on the author's own last op. */
export function withBasesAfterCommit(
  lastTextOps: LastTextOps,
  { put, removed, texts }: TreeStateChanges & { readonly texts: ReadonlySet<NodeId> },
): TreeStateChanges {
  const entries = put.map((entry) => {
    const last = texts.has(entry.node) ? lastTextOps.get(entry.node) : undefined;
    if (entry.base === null || last === undefined) return entry;
    return { ...entry, base: withHeads(entry.base, [last]) };
  });
  return { put: entries, removed };
}

/**
 * The edits that the version `heads` of a text is made of, and the version `others` isn't. The past
 * of a commit can't tell, because its author may have edited an older version than the copy had.
 */
export function editsOnlyIn(
  { view, fold }: Replica,
  node: NodeId,
  heads: readonly TextOpId[],
  others: readonly TextOpId[],
): readonly CommitRef[] {
  const { document } = view.record(node);
  const [inHeads, inOthers] = [new Set(heads.map(textOpKey)), new Set(others.map(textOpKey))];
  const edits: CommitRef[] = [];
  for (const op of document === null ? [] : [...fold.documents.ops(node, document)].reverse()) {
    const version = [inOthers, inHeads].find((ops) => ops.has(textOpKey(op)));
    for (const base of op.base) version?.add(textOpKey(base));
    if (version === inHeads && op.live) edits.push({ log: op.log, seq: op.seq });
  }
  return edits;
}
