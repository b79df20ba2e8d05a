/**
 * Adds marks (`repo/fold/marks.ts`) to a request. A mark has two uses. Its value says which
 * ordinary writes the author had, so that the others are listed as conflicts. And the next writer
 * expects it unchanged: the group can't compare a released field, but it can compare the mark.
 */
import { STRONG_ACTIONS_MAX, STRONG_FIELD_PATH_BYTES_MAX } from '../../consensus/limits.js';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { CREATION_CHAIN_IDS_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { register } from '../../crdt/register.js';
import { pathKey } from '../../crdt/registry.js';
import {
  encodeSeenCommits,
  isOwned,
  markLocation,
  markOf,
  seenByWritersOf,
  seenCommitsIn,
  type SeenCommits,
} from '../../repo/fold/api.js';
import { includes } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import { newestWritesTo, ordinaryWritesTo, overruledWrites } from '../../tree/fields/overruled.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';

type SetWrite = Extract<StrongWrite, { action: 'set' }>;

/**
 * Refuses writes whose marks the group wouldn't accept. Without the marks, a later writer or a
 * concurrent delete could hide these writes silently. `size` is the request's number of actions or
 * of expectations, whichever is greater.
 */
export function requireMarksAllowed(
  { author, authority, view }: Replica,
  writes: readonly StrongWrite[],
  size: number,
): void {
  if (author.held.length > 0 && author.held.every(({ cap }) => cap.fields !== null)) {
    throw new WnError(
      'denied',
      'a right for certain fields can’t give a field to the group, or take one back',
      {
        safe: 'nothing was changed',
        hint: 'write it without --strong, or ask a member whose right covers the whole file',
      },
    );
  }
  if (size > STRONG_ACTIONS_MAX) {
    throw new WnError('too_large', `the group can’t decide ${writes.length} changes at once`, {
      safe: 'nothing was changed',
      hint: say`change at most ${CHANGES_THAT_FIT} fields or files with each command, as in: ${wn('commit', { strong: true }, [asTyped('PATH')])}`,
    });
  }
  for (const write of writes.filter((each) => each.action !== 'create')) {
    const refuse = (what: string, next: string): never => {
      const message = `${lastKnownPath(view, write.node)}: ${what} for the group`;
      throw new WnError('too_large', message, { safe: 'nothing was changed', hint: next });
    };
    if ((authority.creationChainOf(write.node)?.length ?? 0) >= CREATION_CHAIN_IDS_MAX) {
      refuse('the file was created too many folders deep', 'copy it to a higher folder');
    }
    if ('path' in write && utf8(pathKey(write.path)).byteLength > STRONG_FIELD_PATH_BYTES_MAX) {
      refuse('the name of a field is too long', 'choose a shorter name');
    }
  }
}

/** A write can need a release and two marks, and a request under a claim also has a renewal. */
const CHANGES_THAT_FIT = Math.floor((STRONG_ACTIONS_MAX - 1) / 4);

/** The marks for writes to worknodes that exist already. */
export function marksFor(
  replica: Replica,
  writes: readonly StrongWrite[],
  draft?: Pick<StrongDraft, 'isRelative' | 'seenBy'>,
): readonly StrongWrite[] {
  const marks = new Map<string, StrongWrite>();
  const put = (node: NodeId, field: FieldPath | undefined, seen: SeenCommits | null): void => {
    const value = seen === null ? undefined : encodeSeenCommits(seen);
    const at = markLocation(node, field);
    marks.set(node + pathKey(at.path), { action: 'set', ...at, type: register.number, value });
  };
  // A write and its release share one mark, which must be the write's.
  for (const write of writes.filter((each) => each.action === 'release')) {
    const field = replica.view.record(write.node).strong?.fields.get(pathKey(write.path));
    put(write.node, write.path, field ? seenByWritersOf(replica.fold, write.node, field) : null);
    put(write.node, undefined, null);
  }
  for (const write of writes.filter((each) => each.action === 'set')) {
    if (!overrulesOrdinaryWrites(replica, write)) continue;
    put(write.node, write.path, seenWritesTo(replica, write, draft));
    put(write.node, undefined, null);
  }
  for (const { node } of writes.filter((each) => each.action === 'delete')) {
    put(node, undefined, replica.view.record(node).touches);
  }
  return [...marks.values()];
}

/** True if a write takes the field from ordinary commits, or decides a conflict with them. */
function overrulesOrdinaryWrites({ view }: Replica, { node, path }: SetWrite): boolean {
  const { strong } = view.record(node);
  return !isOwned(strong, path) || strong?.fields.get(pathKey(path))?.ignored === true;
}

/**
 * The ordinary writes that a strong write replaces knowingly, with those that earlier ones did. A
 * relative write such as `n++` builds on the value that shows, so open conflicts stay open.
 */
function seenWritesTo(
  replica: Replica,
  { node, path }: SetWrite,
  draft?: Pick<StrongDraft, 'isRelative' | 'seenBy'>,
): SeenCommits {
  const [isRelative, known] = [draft?.isRelative({ node, path }), draft?.seenBy({ node, path })];
  const seen = new Map(seenCommitsIn(markOf(replica.fold, node, path)));
  const field = replica.view.record(node).strong?.fields.get(pathKey(path));
  const open =
    isRelative === true && field?.ignored === true ? overruledWrites(replica, node, field) : [];
  const openAt = new Set(open.map(({ at }) => at));
  const stopped = new Set<string>();
  const writesTo = open.length === 0 && known === undefined ? newestWritesTo : ordinaryWritesTo;
  for (const { at, ref } of writesTo(replica, node, path)) {
    if (openAt.has(at) || (known !== undefined && !includes(known, ref))) stopped.add(ref.log);
    if (!stopped.has(ref.log)) seen.set(ref.log, Math.max(ref.seq, seen.get(ref.log) ?? 0));
  }
  return seen;
}
