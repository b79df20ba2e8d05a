/**
 * Adopts changes that a revocation made void. The view is folded twice, with and without these
 * changes; this device commits the difference. So an adopted change merges with later work as the
 * original would have. Values that others wrote in its place stay, and are reported.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { FieldPath, Op } from '../../core/model/op.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { counter, counterIncrementArg } from '../../crdt/counter.js';
import { register } from '../../crdt/register.js';
import { fieldState, pathKey, shownFieldAt, type AnyFieldType } from '../../crdt/registry.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { set } from '../../crdt/set.js';
import { sameTextOpId, type TextOpId } from '../../crdt/text/op.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import type { Placement } from '../../crdt/tree.js';
import { sameValue } from '../../crdt/value.js';
import { denied } from '../../repo/rights/api.js';
import type { Draft } from '../../repo/draft.js';
import {
  commitKey,
  commitOfStamp,
  commitsInRange,
  type CommitRef,
} from '../../repo/history/api.js';
import { nodeOpsInCommits, stateWithVerdicts, type FoldedState } from '../../repo/past/api.js';
import { whyDeviceMayNotApply, type RevokedChange } from '../../repo/upkeep/api.js';
import type { Replica } from '../../repo/replica.js';
import { blobRefsInOps } from '../../repo/blobs/api.js';
import {
  fieldChangeOps,
  makeFieldOp,
  registerWriteOp,
  selectFieldTypeOp,
} from '../fields/fieldOps.js';
import { adoptionMessage, quarantineOf, type Quarantine } from './adoptions.js';
import { restampFutureCommits } from '../commit/clockAhead.js';
import { whyOpIgnored } from '../fields/owned.js';
import { NotUndoneParts, type NotUndonePart } from './inverse.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { textOps } from '../text/textOps.js';
import { fieldTypesEndingWith } from './inverseField.js';
import { shortCommitId } from './undoMessage.js';
import type { CommitOutcome, WorkCopy } from '../commit/workCopy.js';

export interface AdoptionOutcome extends CommitOutcome {
  readonly adopted: readonly RevokedChange[];
  /** Parts that others have changed meanwhile; those stay as they are. */
  readonly notAdopted: readonly NotUndonePart[];
  /** Changes that can't be adopted here; they stay where they are. */
  readonly left: readonly { readonly change: RevokedChange; readonly why: string }[];
}

export interface AdoptionContext {
  readonly replica: Replica;
  /**
   * The current view, but folded with the originals of earlier adoptions in place of the commits
   * that adopted them.
   */
  readonly before: FoldedState;
  /** `before` with the changes that are adopted now. */
  readonly after: FoldedState;
  /** Whether a commit belongs to the changes that are adopted now. */
  readonly isOwn: (ref: CommitRef) => boolean;
  readonly notUndone: NotUndoneParts;
}

/**
 * Adopts the changes that `choose` picks. `choose` may throw. If no chosen change can be adopted,
 * throws the first reason.
 */
export async function adoptRevokedChanges(
  work: WorkCopy,
  choose: (quarantine: Quarantine) => readonly RevokedChange[],
): Promise<AdoptionOutcome> {
  await restampFutureCommits(work);
  return work.transact(async () => {
    const { replica } = work;
    const quarantine = quarantineOf(replica);
    const chosen = choose(quarantine);
    const { adopted, left, notAdopted, ...plan } = planAdoption(replica, quarantine, chosen);
    const [first] = left;
    if (adopted.length === 0 && first !== undefined) throw first.error;
    const committed = await work.change(plan.message, (draft) => {
      draft.takesSecrets = true;
      plan.fill(draft);
    });
    return {
      ...committed,
      adopted,
      notAdopted: notAdopted.all,
      left: left.map(({ change, error }) => ({ change, why: error.message })),
    };
  });
}

export interface AdoptionPlan extends Sorted {
  readonly message: string;
  readonly fill: (draft: Draft) => void;
  /** Complete once `fill` has run. */
  readonly notAdopted: NotUndoneParts;
}

/** Call it under the writer lock, with all commits flushed. */
export function planAdoption(
  replica: Replica,
  quarantine: Quarantine,
  wanted: readonly RevokedChange[],
): AdoptionPlan {
  const earlier = quarantine.adopted.flatMap(commitsInRange);
  const before = stateWithVerdicts(replica, earlier, quarantine.standIns);
  const { adopted, left } = sort(replica, before, wanted);
  const own = adopted.flatMap(commitsInRange);
  const names = new Set(own.map(commitKey));
  const adopting: AdoptionContext = {
    replica,
    before,
    after: stateWithVerdicts(replica, [...earlier, ...own], quarantine.standIns),
    isOwn: (ref) => names.has(commitKey(ref)),
    notUndone: new NotUndoneParts(replica),
  };
  return {
    adopted,
    left,
    message: adoptionMessage(adopted),
    fill: (draft) => fill(draft, adopting, adopted),
    notAdopted: adopting.notUndone,
  };
}

interface Sorted {
  readonly adopted: readonly RevokedChange[];
  readonly left: readonly { readonly change: RevokedChange; readonly error: WnError }[];
}

/** Oldest first, since a change may depend on earlier ones. */
function sort(replica: Replica, before: FoldedState, chosen: readonly RevokedChange[]): Sorted {
  const adopted: RevokedChange[] = [];
  const left: { change: RevokedChange; error: WnError }[] = [];
  const names = new Set<string>();
  for (const change of chosen.toSorted((a, b) => (a.hlc < b.hlc ? -1 : 1))) {
    const commits = commitsInRange(change).map(commitKey);
    for (const name of commits) names.add(name);
    const error = whyNotAdoptable(replica, before, change, names);
    if (error === null) {
      adopted.push(change);
      continue;
    }
    left.push({ change, error });
    for (const name of commits) names.delete(name);
  }
  return { adopted, left };
}

function whyNotAdoptable(
  replica: Replica,
  before: FoldedState,
  change: RevokedChange,
  adopted: ReadonlySet<string>,
): WnError | null {
  const { history, view, fold } = replica;
  const name = shortCommitId(change.id);
  const groups = commitsInRange(change).flatMap((ref) => fold.groups.of(history.commit(ref)));
  if (![...blobRefsInOps(groups)].every((ref) => view.holdsBlob(ref))) {
    return new WnError('not_found', `not all content of ${name} is here`, {
      safe: 'nothing was changed',
      hint: say`first run ${wn('pull', { 'old-versions': true })}, or ask for a bundle from the device that made it`,
    });
  }
  for (const { node, op } of nodeOpsInCommits(replica, commitsInRange(change))) {
    const path = lastKnownPath(view, node);
    const why = whyDeviceMayNotApply(replica, op.op === 'create' ? { op: 'revive', node } : op);
    if (why !== null) return denied(`${name} changes ${path}: ${why}`, replica);
    // If a void commit made the worknode and nobody has touched it since, there is nothing to
    // change. An adoption that was undone doesn't count as touching it.
    const { created } = view.record(node);
    const isTouched = before.view.record(node).touches.size > 0;
    const maker = created === null || isTouched ? null : commitOfStamp(history, created.at);
    if (op.op === 'delete' || maker === null || adopted.has(commitKey(maker))) continue;
    const made = shortCommitId(history.record(maker)?.id ?? '');
    return new WnError('invalid', `${name} changes ${path}, which ${made} made`, {
      safe: 'nothing was changed',
      hint: say`adopt both: ${wn('quarantine adopt', [made, name])}`,
    });
  }
  return null;
}

function fill(draft: Draft, adopting: AdoptionContext, adopted: readonly RevokedChange[]): void {
  const changes = nodeOpsInCommits(adopting.replica, adopted.flatMap(commitsInRange));
  // Parents come first. Otherwise a folder could be moved into one that is still inside it.
  const { view } = adopting.after;
  const depthOf = (node: NodeId): number => lastKnownPath(view, node).split('/').length;
  const planned = [...Map.groupBy(changes, ({ node }) => node)]
    .map(([node, ofNode]) => ({ node, ops: ofNode.map(({ op }) => op), depth: depthOf(node) }))
    .sort((a, b) => a.depth - b.depth)
    .flatMap(({ node, ops }) => opsFor(adopting, node, ops));
  // Deletes come last: touching a worknode after its delete would revive it.
  const isDelete = ({ op }: Op): boolean => op === 'delete';
  const ops = [...planned.filter((op) => !isDelete(op)), ...planned.filter(isDelete)];
  for (const op of ops) {
    const why = whyOpIgnored(adopting.replica, op);
    if (why === null) draft.add(op);
    else if ('node' in op) adopting.notUndone.report(op.node, why);
  }
  // Commits even without operations, since the message marks these changes as adopted.
  if (adopted.length > 0) draft.keep();
}

/** `changes`: the operations on this worknode, in order. */
function opsFor(adopting: AdoptionContext, node: NodeId, changes: readonly Op[]): readonly Op[] {
  const { replica } = adopting;
  const [was, is] = [adopting.before, adopting.after].map(({ view }) => view.record(node));
  const now = replica.view.record(node);
  if (is?.shown !== true) {
    if (was?.shown === true) return now.shown ? [{ op: 'delete', node }] : [];
    if (changes.every(({ op }) => op !== 'delete'))
      adopting.notUndone.report(node, 'deleted since');
    return [];
  }
  if (changes.at(-1)?.op === 'delete') adopting.notUndone.report(node, 'changed since');
  const isNew = !now.shown || now.touches.size === 0;
  return [
    ...(isNew ? [{ op: 'revive', node } as const] : []),
    ...placeOps(adopting, node, changes),
    ...fieldOps(adopting, node, changes),
    ...(changes.some(({ op }) => op === 'text') ? textChange(adopting, node) : []),
  ];
}

function fieldOps(adopting: AdoptionContext, node: NodeId, changes: readonly Op[]): readonly Op[] {
  const written = changes.filter((op) => op.op === 'field');
  return [...Map.groupBy(written, ({ path }) => pathKey(path)).values()].flatMap((ops) =>
    adoptFieldOps(adopting, node, ops[0]!.path, ops),
  );
}

function placeOps(adopting: AdoptionContext, node: NodeId, changes: readonly Op[]): readonly Op[] {
  const to = changes.findLast((op) => op.op === 'place');
  const { placed: is } = adopting.after.view.record(node);
  const { placed: now } = adopting.replica.view.record(node);
  if (to === undefined || is === null || isSamePlace(now, to)) return [];
  if (isSamePlace(is, to)) return [{ op: 'place', node, parent: is.parent, name: is.name }];
  adopting.notUndone.report(node, 'moved again since');
  return [];
}

type Place = Pick<Placement, 'parent' | 'name'>;

function isSamePlace(a: Place | null, b: Place): boolean {
  return a?.parent === b.parent && a.name === b.name;
}

function textChange(adopting: AdoptionContext, node: NodeId): readonly Op[] {
  const { replica, before, after } = adopting;
  const heads = replica.view.record(node).document?.heads ?? [];
  const done = lastTyped(adopting, node);
  // Others who typed since didn't see the adopted text, and may have typed it again.
  const isNewest = done.every((head) => heads.some((other) => sameTextOpId(head, other)));
  const at = isNewest ? undefined : done;
  const now = textOf(replica, node);
  const texts = { base: textOf(before, node, at), earlier: textOf(after, node, at), later: now };
  const { text, clashes } = mergeByUnits(lastKnownPath(replica.view, node), texts);
  if (clashes.length > 0) adopting.notUndone.report(node, 'changed since');
  return text === now ? [] : textOps(replica, node, heads, diffToTextRuns(now, text));
}

/** For each log, the last text op that is adopted, or whose author saw adopted text. */
function lastTyped({ replica, after, isOwn }: AdoptionContext, node: NodeId): readonly TextOpId[] {
  const { document } = after.view.record(node);
  const [first, last] = [new Map<LogId, TextOpId>(), new Map<LogId, TextOpId>()];
  for (const op of document === null ? [] : after.fold.documents.ops(node, document)) {
    if (isOwn(op) && !first.has(op.log)) first.set(op.log, op);
    const isOnTop = op.live && [...first.values()].some((own) => sawLive(replica, op, own));
    if (isOwn(op) || isOnTop) last.set(op.log, op);
  }
  return [...last.values()];
}

/** Whether the author of `later` had the commit `seen`, and no revocation that could void it. */
function sawLive({ history, authority }: Replica, later: CommitRef, seen: CommitRef): boolean {
  const isNews = ({ at }: { readonly at: CommitRef }): boolean =>
    history.inPast(at, later) && !history.inPast(at, seen);
  return history.inPast(seen, later) && !authority.revocations.all.some(isNews);
}

function textOf({ view, fold }: FoldedState, node: NodeId, at?: readonly TextOpId[]): string {
  const { document } = view.record(node);
  return fold.documents.textAt(node, document, at ?? document?.heads ?? []);
}

// Adopts one field. A set or counter takes the difference, a register the value. If somebody else
// wrote to the register concurrently or later, that value stays, and the adopted one is reported.

type FieldOp = Extract<Op, { op: 'field' }>;

/** `changes`: the adopted writes to this field, in order. */
function adoptFieldOps(
  adopting: AdoptionContext,
  node: NodeId,
  path: FieldPath,
  changes: readonly FieldOp[],
): readonly Op[] {
  const shown = shownFieldAt(adopting.after.view.record(node).fields, path);
  if (shown === undefined) return [];
  const ops = fieldTypesEndingWith(shown.type).flatMap((type) => {
    const written = changes.findLast((change) => change.type === type.number);
    try {
      return written === undefined ? [] : stepOf(adopting, written, type);
    } catch (error) {
      // Reports a malformed write, which no honest program makes, and goes on with the others.
      adopting.notUndone.report(node, rethrowIfBug(error).message, path);
      return [];
    }
  });
  const last = ops.at(-1);
  if (last?.op !== 'field' || last.type === shown.type.number) return ops;
  return [...ops, selectFieldTypeOp(adopting.replica, node, path, shown.type)];
}

function stepOf(adopting: AdoptionContext, written: FieldOp, type: AnyFieldType): readonly Op[] {
  if (type.number === register.number) return writeOps(adopting, written);
  const { replica, before, after } = adopting;
  const { node, path } = written;
  const [was, is] = [before.view.record(node).fields, after.view.record(node).fields];
  if (type.number === set.number) {
    const [had, has] = [was, is].map((fields) => set.value(fieldState(fields, path, set)));
    return fieldChangeOps(replica, node, path, 'set', had, has);
  }
  // Incrementing a plain number also writes a counter step of 0, which needs no adoption.
  const delta = fieldState(is, path, counter).sum - fieldState(was, path, counter).sum;
  return delta === 0n
    ? []
    : [makeFieldOp(replica, node, path, counter, counterIncrementArg(Number(delta)))];
}

function writeOps(adopting: AdoptionContext, { node, path, arg }: FieldOp): readonly Op[] {
  const { replica, after, isOwn } = adopting;
  const { entries } = fieldState(after.view.record(node).fields, path, register);
  const [shown] = entries;
  const writer = shown === undefined ? null : commitOfStamp(replica.history, shown.at);
  const isShown = shown !== undefined && writer !== null && isOwn(writer);
  // Only the value matters here, not the writes that it replaced.
  const { value } = isShown ? shown : register.decode(arg, replica.author.writingLog());
  const [now] = fieldState(replica.view.record(node).fields, path, register).entries;
  // An unset field differs from one that was never written: the front matter may still name it.
  if (now !== undefined && sameValue(value, now.value)) return [];
  const isUnseen = entries.some(
    (each) => counts(replica, each.at) && !sameValue(each.value, value),
  );
  if (isShown && !isUnseen) return [registerWriteOp(replica, node, path, value, now?.value)];
  adopting.notUndone.report(node, 'written again since', path);
  return [];
}

function counts({ history }: Replica, at: Stamp): boolean {
  const ref = commitOfStamp(history, at);
  return ref !== null && history.record(ref)?.state === 'live';
}
