/**
 * The lines that a committed save has dropped, although it looked like an editor's old buffer. The
 * commit only has marks (`core/model/dropMark.ts`), from which the saver and the author compute the
 * same lines. So a purge has nothing more to erase.
 */
import { toHex } from '../../core/bytes.js';
import { unlessDamaged } from '../../core/errors.js';
import { dropKey, partsOfDropKey, type DropKey } from '../../core/model/dropMark.js';
import type { DeviceId, LogId, NodeId } from '../../core/model/ids.js';
import { type TextOp, type TextOpId, compareTextOpIds, textOpKey } from '../../crdt/text/op.js';
import { liveOpsExceptText, type OpenDrop } from '../../repo/fold/api.js';
import {
  commitKey,
  commitOfStamp,
  commitsOfChange,
  type CommitRef,
} from '../../repo/history/api.js';
import { stateAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { memberBehind } from '../../repo/rights/api.js';
import { equalFieldsOrUnset } from '../fields/field.js';
import { packBase, type BaseVersion } from '../snapshot/entry.js';
import { textOfBase, editsOnlyIn } from './editedBase.js';
import { currentBase, fieldsShown } from './renderFile.js';
import { lackedChanges } from './staleSaveEvidence.js';
import type { DroppedNote } from './staleSaveNotes.js';

/** The open marks of one commit on one file. */
export interface MarkedSave {
  readonly node: NodeId;
  readonly save: CommitRef;
  readonly keys: readonly DropKey[];
}

/** The marks for a save that takes a file from the version `overwritten` back to an edit of `opened`. */
export function dropKeysOf(
  replica: Replica,
  node: NodeId,
  opened: BaseVersion,
  overwritten: BaseVersion,
): readonly DropKey[] {
  const ofFields = [...replica.view.fields(node)].flatMap(([name, { at }]) => {
    const field = overwritten.fields.get(name);
    const isSame = field === undefined || equalFieldsOrUnset(opened.fields.get(name), field);
    return isSame ? [] : (commitOfStamp(replica.history, at) ?? []);
  });
  const first = new Map<LogId, number>();
  for (const { log, seq } of [
    ...editsOnlyIn(replica, node, overwritten.heads, opened.heads),
    ...ofFields,
  ])
    first.set(log, Math.min(seq, first.get(log) ?? seq));
  return [...first].map(([log, seq]) => dropKey(node, log, seq));
}

/** Those that this device's user has saved, or whose lines that user has written. Oldest first. */
export function ownMarkedSaves(replica: Replica): readonly MarkedSave[] {
  const { history, fold } = replica;
  const live = fold.openDrops.all().filter(({ save }) => history.record(save)?.state === 'live');
  if (live.length === 0) return [];
  const own = history.allLogIds().filter((log) => isOwnDevice(replica, history.log(log)!.dev));
  const isOwn = ({ key, save }: OpenDrop): boolean =>
    own.some((log) => log === save.log || log.startsWith(partsOfDropKey(key).logStart));
  return [...Map.groupBy(live, ({ node, save }) => `${node} ${commitKey(save)}`).values()]
    .filter((drops) => drops.some(isOwn))
    .map((drops) => ({ ...drops[0]!, keys: drops.map(({ key }) => key) }))
    .sort((a, b) => (history.stampOf(a.save) < history.stampOf(b.save) ? -1 : 1));
}

/** A member may write on one device, and read on another. */
function isOwnDevice(replica: Replica, device: DeviceId): boolean {
  if (device === replica.device) return true;
  const member = memberBehind(replica, device);
  return member !== null && member.name === memberBehind(replica, replica.device)?.name;
}

/**
 * What each of `texts` lacks of the dropped changes. A text that lacks nothing gives null, and so does
 * damage. By default, it is the text that the file has now.
 */
export function droppedNotesOf(
  replica: Replica,
  marked: MarkedSave,
  path: string,
  texts?: readonly string[],
): readonly (DroppedNote | null)[] {
  const { node, save, keys } = marked;
  const textOf = (base: BaseVersion): string => textOfBase(replica, { node, path }, base);
  const notes = unlessDamaged(() => {
    const [from, to] = versionsAround(replica, marked);
    const [opened, current] = [textOf(from), textOf(to)];
    const arrivals = [[toHex(packBase(from)), toHex(packBase(to))] as const];
    const savedBy = replica.history.log(save.log)!.dev;
    return (texts ?? [textOf(currentBase(replica, node))]).map((saved): DroppedNote | null => {
      const { dropped, revived } = lackedChanges({ whole: { opened, current, saved } });
      if (dropped.length + revived.length === 0) return null;
      return { kind: 'dropped', node, dropped, revived, arrivals, marks: { keys, savedBy } };
    });
  });
  return notes ?? [null];
}

/** The version that the editor seems to have shown, and the one that the save has overwritten. */
function versionsAround(
  replica: Replica,
  { node, save, keys }: MarkedSave,
): readonly [opened: BaseVersion, overwritten: BaseVersion] {
  const { history, view, fold } = replica;
  const first = commitsOfChange(history, save)[0]!;
  const cuts = keys.map(partsOfDropKey);
  const isDropped = ({ log, seq }: CommitRef): boolean =>
    cuts.some((cut) => log.startsWith(cut.logStart) && seq >= cut.seq);
  const now = currentBase(replica, node);
  const { document } = view.record(node);
  const ops = document === null ? [] : [...fold.documents.ops(node, document)];
  const edit = ops.find(({ log, seq }) => log === save.log && seq >= first.seq && seq <= save.seq);
  const before = { ...now, heads: edit?.base ?? now.heads };
  const opened = { ...now, heads: edit ? headsWithout(ops, edit.base, isDropped) : now.heads };

  // Fields have no versions of their own, and a fold of the past costs much more than a text.
  const written = [...liveOpsExceptText(replica, node)].find(
    ({ op, ref }) =>
      op.op === 'field' &&
      typeof op.path[0] === 'string' &&
      isDropped(ref) &&
      history.inPast(ref, first),
  );
  if (written === undefined) return [opened, before];
  const fieldsBefore = (ref: CommitRef): BaseVersion['fields'] => {
    const frontier = new Map(history.frontierOf(ref)).set(ref.log, ref.seq - 1);
    if (ref.seq === 0) frontier.delete(ref.log);
    return fieldsShown(stateAtFrontier(replica, frontier), node);
  };
  return [
    { ...opened, fields: fieldsBefore(written.ref) },
    { ...before, fields: fieldsBefore(first) },
  ];
}

/** The heads of a version without some of its ops. `ops` are all of the document, each after its base. */
function headsWithout(
  ops: readonly TextOp[],
  heads: readonly TextOpId[],
  isLeftOut: (op: TextOp) => boolean,
): readonly TextOpId[] {
  const [inVersion, covered] = [new Set(heads.map(textOpKey)), new Set<string>()];
  const rest: TextOpId[] = [];
  for (const op of ops.toReversed()) {
    if (!inVersion.has(textOpKey(op))) continue;
    const isCovered = covered.has(textOpKey(op));
    const stays = isCovered || !isLeftOut(op);
    if (stays && !isCovered) rest.push({ log: op.log, seq: op.seq, index: op.index });
    for (const base of op.base.map(textOpKey)) {
      inVersion.add(base);
      if (stays) covered.add(base);
    }
  }
  return rest.sort(compareTextOpIds);
}
