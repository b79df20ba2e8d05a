/**
 * Ann corrects one row of Monday's export while a program writes Tuesday's, and the two conflict. The
 * fold may show Ann's version, which would put all of Monday's figures back on every disk. So the copy
 * that finds such a conflict commits an edit that shows the rewrite, and keeps the conflict open.
 */
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { isRewrite } from '../../crdt/diff/rewrite.js';
import { register, type RegisterEntry } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import { sameValue, type Value } from '../../crdt/value.js';
import { newestUnseenEditStamp } from '../../repo/fold/api.js';
import { commitOfStamp, commonFrontier, type CommitRef } from '../../repo/history/api.js';
import { nodeAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { registerOverwriteOp } from '../fields/fieldOps.js';
import { wholeContentValue } from '../scan/readContent.js';
import { bodyWriteOps, bytesOfWhole, hasContentConflict } from '../text/contentSides.js';
import { renderNode } from '../text/renderFile.js';
import { hasHadWholeText } from '../text/rewrites.js';
import type { KeepingEdit } from './keepEdited.js';
import {
  hasOwnVersion,
  opsEndingClashes,
  textsOfDifferentVersions,
  wholeVersionWrites,
} from './wholeSides.js';
import { textOfBytes } from '../text/mergeBytes.js';

/** Null unless the file shows a small edit of an older version, in conflict with a rewrite. */
export function showRewrite(replica: Replica, node: NodeId, path: string): KeepingEdit | null {
  if (!hasHadWholeText(replica, node)) return null;
  return hasContentConflict(replica, node)
    ? showWholeVersion(replica, node, path)
    : showText(replica, node, path);
}

function showWhole(replica: Replica, node: NodeId): Op {
  return registerOverwriteOp(replica, node, [ATTRIBUTE.format], 'whole');
}

/** The rewrite has had a small edit, too. The clashes of the two texts become a conflict of whole versions. */
function showText(replica: Replica, node: NodeId, path: string): KeepingEdit | null {
  const sides = textsOfDifferentVersions(replica, node);
  const newer = sides.find((side) => hasOwnVersion(replica, node, side, sides));
  const older = sides.find((side) => !hasOwnVersion(replica, node, side, sides));
  if (sides.length !== 2 || newer === undefined || older === undefined) return null;
  const shown = replica.view.text(node);
  if (!isRewrite(shown, newer.state.view.text(node))) return null;
  const [rewrite, edited] = [bytesIn(newer.state, node, path), bytesIn(older.state, node, path)];
  if (rewrite === null || edited === null) return null;
  return async () => {
    const value = (await wholeContentValue(replica, rewrite, node)) as Value;
    const loser = (await wholeContentValue(replica, edited, node)) as Value;
    return [
      ...opsEndingClashes(replica, node, shown),
      ...bodyWriteOps(replica, node, value, () => false, [loser]),
      showWhole(replica, node),
    ];
  };
}

function showWholeVersion(replica: Replica, node: NodeId, path: string): KeepingEdit | null {
  const { view, history, fold } = replica;
  const { fields, document } = view.record(node);
  const { entries } = fieldState(fields, BODY_FIELD_PATH, register);
  const isText = view.content(node).kind === 'text';
  const rival = entries.find(
    ({ value }) => value !== undefined && (isText || !sameValue(value, entries[0]!.value)),
  );
  if (rival === undefined) return null;
  if (isText && !isNewerThanText(replica, node, entries, rival)) return null;
  // A text has had only small edits, so it can stand in for a base that this copy may lack.
  const older = isText ? replica : commonVersion(replica, node, entries[0]!, rival);
  const [base, rewrite] = [older && bytesIn(older, node, path), bytesOfWhole(replica, rival.value)];
  if (base === null || rewrite === null || !rewrites(base, rewrite)) return null;
  const shown = isText ? base : bytesIn(replica, node, path);
  if (shown === null || (!isText && rewrites(base, shown))) return null;
  // The fold lists a text whose edits the newest whole version lacks, so no content has to be written.
  if (rival === entries[0] && document && newestUnseenEditStamp(history, document, rival.at))
    return () => [showWhole(replica, node)];
  // One whole version couldn't hold both sides of the text's own conflicts.
  if (isText && fold.documents.clashes(node).length > 0) return null;
  return async () => {
    const edited = isText
      ? ((await wholeContentValue(replica, shown, node)) as Value)
      : entries[0]!.value!;
    const stays = ({ value }: RegisterEntry): boolean =>
      value !== undefined && !sameValue(value, rival.value) && !sameValue(value, edited);
    return [...bodyWriteOps(replica, node, rival.value, stays, [edited]), showWhole(replica, node)];
  };
}

/** Whether the rival is newer than each whole version that the text's authors had. */
function isNewerThanText(
  replica: Replica,
  node: NodeId,
  entries: readonly RegisterEntry[],
  rival: RegisterEntry,
): boolean {
  const { view, history } = replica;
  const edits: readonly CommitRef[] = [
    ...(view.record(node).document?.last.values() ?? []),
    ...entries.flatMap(
      ({ value, at }) => (value === undefined && commitOfStamp(history, at)) || [],
    ),
  ];
  return !wholeVersionWrites(replica, node).some(
    ({ ref, at }) => at >= rival.at && edits.some((edit) => history.inPast(ref, edit)),
  );
}

/** The version from which two whole versions began. Null unless they are concurrent. */
function commonVersion(
  replica: Replica,
  node: NodeId,
  one: RegisterEntry,
  other: RegisterEntry,
): FoldedState | null {
  const { history } = replica;
  const [a, b] = [commitOfStamp(history, one.at), commitOfStamp(history, other.at)];
  if (a === null || b === null || history.inPast(a, b) || history.inPast(b, a)) return null;
  const common = commonFrontier([history.frontierOf(a), history.frontierOf(b)]);
  return nodeAtFrontier(replica, node, common);
}

function bytesIn(state: FoldedState, node: NodeId, path: string): Uint8Array | null {
  const file = renderNode(state, node, path);
  return file?.type === 'file' && file.size <= TEXT_BYTES_MAX ? file.read() : null;
}

/** Other line ends, or another form of Unicode, are no rewrite. */
function rewrites(before: Uint8Array, after: Uint8Array): boolean {
  const [from, to] = [textOfBytes(before), textOfBytes(after)];
  return from !== null && to !== null && isRewrite(from, to);
}
