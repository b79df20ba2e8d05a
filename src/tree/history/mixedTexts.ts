/**
 * Repairs texts that were edited on top of work that has become void. The fold brings back the
 * characters that a void commit deleted, beside those that were typed later: if a thief changed
 * `8080` to `2222` and somebody changed it back, it shows `80808080`. All versions of wn must fold
 * alike, so an ordinary commit corrects that. Its text comes from replaying the remaining edits
 * without the void ones, each by a three-way merge.
 */
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { Signer } from '../../core/model/crypto.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import {
  applyTextReplacements,
  mapVersions,
  trivialMerge,
  type ThreeWay,
} from '../../crdt/merge/common/merged.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import { mergeLikeGit } from '../../crdt/merge/mergeLikeGit.js';
import { sameHeads, type TextOp, type TextOpId } from '../../crdt/text/op.js';
import { belongToSameChange, commitKey, type CommitRef } from '../../repo/history/api.js';
import {
  nodeOpsInCommits,
  stateWithVerdicts,
  withVerdictsOf,
  type FoldedState,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { commitKeeping, type KeepingEdit } from '../commit/keepEdited.js';
import { textOps } from '../text/textOps.js';
import { REPAIR_MESSAGE } from './lateEdits.js';

export interface TextRepair {
  readonly node: NodeId;
  readonly path: string;
  readonly isRepaired: boolean;
  /** True if the file may still have void work, or this device couldn't commit the repair. */
  readonly needsCheck: boolean;
}

export interface Voiding {
  /** The positions of the new revocations. Null for one that this device has yet to commit. */
  readonly revocations: readonly CommitRef[] | null;
  readonly voided: readonly CommitRef[];
}

/** Each step reads earlier texts, so a long run of autosaves is replayed in larger steps. */
const STEPS_TARGET = 64;

/** Call it under the writer lock, before the files are written. A second call changes nothing. */
export async function repairMixedTexts(
  replica: Replica,
  signer: () => Promise<Signer>,
  voiding: Voiding,
): Promise<readonly TextRepair[]> {
  const planned = planRepairs(replica, voiding, () =>
    stateWithVerdicts(replica, voiding.voided, []),
  );
  const edits = new Map<NodeId, KeepingEdit>();
  for (const { node, now, text } of planned) {
    if (text === now || !replica.author.may(['write'], [node])) continue;
    const heads = replica.view.record(node).document?.heads ?? [];
    edits.set(node, () => textOps(replica, node, heads, diffToTextRuns(now, text)));
  }
  await commitKeeping(replica, signer, REPAIR_MESSAGE, edits);
  return planned.map((plan) => outcomeOf(plan, textOf(replica, plan.node) === plan.text));
}

/** What `repairMixedTexts` would return if this device made these commits void now. Writes nothing. */
export function previewMixedTexts(
  replica: Replica,
  commits: readonly CommitRef[],
): readonly TextRepair[] {
  const voided = commits.filter((ref) => replica.history.record(ref)?.state === 'live');
  const after = withVerdictsOf(replica, { verdicts: { live: [], dead: voided } });
  return planRepairs(after, { revocations: null, voided }, () => replica).map((plan) =>
    outcomeOf(plan, plan.text === plan.now || replica.author.may(['write'], [plan.node])),
  );
}

interface PlannedRepair extends ReplayedText {
  readonly node: NodeId;
  readonly path: string;
  /** The text without the repair. */
  readonly now: string;
}

/** In `replica` the commits are void, and in the result of `stateBefore` they are in force. */
function planRepairs(
  replica: Replica,
  { revocations, voided }: Voiding,
  stateBefore: () => FoldedState,
): readonly PlannedRepair[] {
  const keys = new Set(voided.map(commitKey));
  const isVoided = (ref: CommitRef): boolean => keys.has(commitKey(ref));
  const nodes = new Set<NodeId>();
  for (const { node, op } of nodeOpsInCommits(replica, voided))
    if (op.op === 'text') nodes.add(node);
  let before: FoldedState | undefined;
  return [...nodes].flatMap((node) => {
    const path = replica.view.pathOf(node);
    if (path === null || replica.view.blobOf(node) !== null) return [];
    const ops = opsToReplay(replica, node, revocations, isVoided);
    if (ops === null) return [];
    before ??= stateBefore();
    const right = rightText({ replica, before, node, path, isVoided }, ops);
    return right === null ? [] : [{ node, path, now: textOf(replica, node), ...right }];
  });
}

function outcomeOf(
  { node, path, now, text, hasClash }: PlannedRepair,
  isRight: boolean,
): TextRepair {
  return { node, path, isRepaired: isRight && text !== now, needsCheck: hasClash || !isRight };
}

/**
 * The ops whose authors didn't know of the revocation, in causal order. Null unless this device has
 * to repair the text. So that not all copies commit a repair, the revoker is responsible for the
 * edits that it had, and each author for its other edits.
 */
function opsToReplay(
  { history, view, fold, device }: Replica,
  node: NodeId,
  revocations: Voiding['revocations'],
  isVoided: (ref: CommitRef) => boolean,
): readonly TextOp[] | null {
  const { document } = view.record(node);
  const all = document === null ? [] : [...fold.documents.ops(node, document)];
  const firstVoid = new Map<LogId, TextOp>();
  for (const op of all) if (isVoided(op) && !firstVoid.has(op.log)) firstVoid.set(op.log, op);
  const firsts = [...firstVoid.values()];
  const news = (revocations ?? []).filter((at) =>
    firsts.some((first) => !history.inPast(at, first)),
  );
  const ops = all.filter((op) => !news.some((at) => history.inPast(at, op)));
  const isOwn = ({ log }: CommitRef): boolean => history.log(log)?.dev === device;
  const isRevoker = revocations === null || news.some(isOwn);
  const isDue = (op: TextOp): boolean =>
    op.live &&
    firsts.some((first) => history.inPast(first, op)) &&
    (isRevoker || (isOwn(op) && !news.some((at) => history.inPast(op, at))));
  return ops.some(isDue) ? ops : null;
}

interface Replay {
  readonly replica: Replica;
  /** The present, but with the void commits in force: the texts that the authors saw. */
  readonly before: FoldedState;
  readonly node: NodeId;
  readonly path: string;
  readonly isVoided: (ref: CommitRef) => boolean;
}

interface ReplayedText {
  readonly text: string;
  readonly hasClash: boolean;
}

/** Null if the fold has given each edit its right effect. */
function rightText(replay: Replay, ops: readonly TextOp[]): ReplayedText | null {
  const { replica, before, node, path } = replay;
  let text: string | null = null;
  let hasClash = false;
  for (const { start, base, last } of stepsOf(replay, ops)) {
    const edit = { base: textOf(before, node, base), later: textOf(before, node, [last]) };
    if (text === null) {
      const alone = mergeKeepingLater(path, { ...edit, earlier: textOf(replica, node, base) });
      if (alone.text === textOf(replica, node, [last])) continue;
      text = textOf(replica, node, lastOfEachLog(ops.slice(0, start)));
    }
    const merged = mergeKeepingLater(path, { ...edit, earlier: text });
    ({ text } = merged);
    hasClash ||= merged.hasClash;
  }
  if (text === null) return null;
  // Others may have edited or repaired the text since they heard of the revocation.
  const base = textOf(replica, node, lastOfEachLog(ops));
  const merged = mergeKeepingLater(path, { base, earlier: text, later: textOf(replica, node) });
  return { text: merged.text, hasClash: hasClash || merged.hasClash };
}

/** Ops that follow each other directly. `start` is the index of the first. */
interface ReplayStep {
  readonly start: number;
  readonly base: readonly TextOpId[];
  last: TextOpId;
}

/** The live changes after the first void op. */
function stepsOf({ replica, isVoided }: Replay, ops: readonly TextOp[]): readonly ReplayStep[] {
  const { history } = replica;
  const first = ops.findIndex(isVoided);
  const opsPerStep = Math.ceil((ops.length - first) / STEPS_TARGET);
  const steps: ReplayStep[] = [];
  for (const [at, op] of ops.entries()) {
    if (at < first || history.record(op)?.state !== 'live') continue;
    const step = steps.at(-1);
    const continues =
      step !== undefined &&
      sameHeads(op.base, [step.last]) &&
      (at - step.start < opsPerStep || belongToSameChange(history, step.last, op));
    if (continues) step.last = op;
    else steps.push({ start: at, base: op.base, last: op });
  }
  return steps;
}

/**
 * A clash keeps the honest version, with whatever void work is in it. So this merges more finely than
 * a sync, which also clashes at neighbouring lines. If both sides changed different words of a line,
 * it takes both changes.
 */
function mergeKeepingLater(path: string, texts: ThreeWay<string>): ReplayedText {
  const { text, clashes } = trivialMerge(texts) ?? mergeByUnits(path, texts);
  if (clashes.length === 0) return { text, hasClash: false };
  const laterOnly = clashes.flatMap(({ range, lost, keptSide, keptOnly }) => {
    const by = keptSide === 'earlier' ? lost : keptOnly;
    return by === undefined ? [] : [{ range, by }];
  });
  const kept = applyTextReplacements(text, laterOnly);
  const byWords = mergeByWords(texts);
  // Without some of its lines, a block of code or data may be broken.
  const hasSameLines = byWords !== null && byWords.split('\n').length === kept.split('\n').length;
  return { text: hasSameLines ? byWords : kept, hasClash: true };
}

/** Null if the changes touch each other. */
function mergeByWords(texts: ThreeWay<string>): string | null {
  const oneWordPerLine = (text: string): string =>
    text.replace(/[\p{L}\p{M}\p{N}_]+|[^]/gu, (word) => `${JSON.stringify(word)}\n`);
  const { text, clashes } = mergeLikeGit(mapVersions(texts, oneWordPerLine));
  if (clashes.length > 0) return null;
  return text.replace(/[^\n]+\n/g, (line) => JSON.parse(line) as string);
}

function lastOfEachLog(ops: readonly TextOp[]): readonly TextOpId[] {
  return [...new Map(ops.map((op) => [op.log, op])).values()];
}

function textOf({ view, fold }: FoldedState, node: NodeId, at?: readonly TextOpId[]): string {
  const { document } = view.record(node);
  return fold.documents.textAt(node, document, at ?? document?.heads ?? []);
}
