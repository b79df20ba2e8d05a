/**
 * Corrects a base that lags behind its file. After a large commit, earlier programs could record a
 * version from before the end of that commit. The rest of the commit then passed for somebody else's
 * work, which the next edit was merged with. The entry's hash is right, and so finds the version.
 */
import { sameHeads, type TextOpId } from '../../crdt/text/op.js';
import type { Replica } from '../../repo/replica.js';
import { unpackBase, withHeads, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import { involvesStrongText, matchesEntryHash, textAt } from './renderFile.js';

/** An old version's text can take seconds to compute, so only the newest are tried. */
const VERSIONS_MAX = 32;

/** Returns `entry` itself unless this device has committed its text later than its base says. */
export function withCorrectedBase(replica: Replica, entry: TreeEntry): TreeEntry {
  const { node, base: packed } = entry;
  if (packed === null) return entry;
  const base = unpackBase(packed);
  if (!hasLaterOwnEdit(replica, entry, base)) return entry;
  const wasOnDisk = (heads: readonly TextOpId[]): boolean =>
    matchesEntryHash(entry, base, textAt(replica, node, heads));
  if (wasOnDisk(base.heads)) return entry;
  for (const head of endsOfLaterOwnChanges(replica, entry, base))
    if (wasOnDisk([head])) return { ...entry, base: withHeads(packed, [head]) };
  return entry;
}

/**
 * For the file that an update replaces. Only this copy's present log counts. Otherwise each edit that
 * arrives from another copy of this device would cost the text of an old version.
 */
export function replacedWithCorrectedBase(replica: Replica, entry: TreeEntry): TreeEntry {
  const own = replica.view.record(entry.node).document?.last.get(replica.author.log ?? '');
  if (own === undefined || entry.base === null) return entry;
  const isLater = laterOwnOpTest(replica, unpackBase(entry.base).heads);
  return isLater(own) ? withCorrectedBase(replica, entry) : entry;
}

/** Reads no text. Only if this is true can `withCorrectedBase` change anything. */
export function hasLaterOwnEdit(
  replica: Replica,
  { node }: TreeEntry,
  { heads }: BaseVersion,
): boolean {
  const { document } = replica.view.record(node);
  if (document === null || sameHeads(heads, document.heads)) return false;
  const isLater = laterOwnOpTest(replica, heads);
  return [...document.last.values()].some(isLater) && !involvesStrongText(replica, node, heads);
}

/** The newest first. */
function* endsOfLaterOwnChanges(
  replica: Replica,
  { node }: TreeEntry,
  { heads }: BaseVersion,
): Iterable<TextOpId> {
  const document = replica.view.record(node).document!;
  const isLater = laterOwnOpTest(replica, heads);
  const newest = [...document.last.values()].filter(isLater);
  // Nearly always it is one of these, and the history needn't be read.
  yield* newest;
  const lastOfCommit = new Map<string, TextOpId>();
  for (const { log, seq, index } of replica.fold.documents.ops(node, document))
    if (isLater({ log, seq, index })) lastOfCommit.set(`${log}/${seq}`, { log, seq, index });
  for (const { log, seq } of newest) lastOfCommit.delete(`${log}/${seq}`);
  yield* [...lastOfCommit.values()].slice(-VERSIONS_MAX).reverse();
}

/** Any log of this device counts, because a copy begins a new log when it is moved or restored. */
function laterOwnOpTest(
  { history, device }: Replica,
  heads: readonly TextOpId[],
): (op: TextOpId) => boolean {
  const isLater = (op: TextOpId, head: TextOpId): boolean =>
    op.log === head.log && op.seq === head.seq ? op.index > head.index : history.inPast(head, op);
  return (op) => history.log(op.log)?.dev === device && heads.every((head) => isLater(op, head));
}
