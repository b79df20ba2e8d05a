/** Finds the whole texts that compete with the one that a strong or released file shows. */
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { shownFieldAt } from '../../crdt/registry.js';
import { isWaitingChange, type OpenClash } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import { orNull } from '../../core/errors.js';
import { register } from '../../crdt/register.js';
import type { NodeOp } from '../../repo/fold/api.js';
import { commitOfStamp, frontierNow, type CommitRef } from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import { writesAround } from '../fields/overruled.js';
import { isChoiceFor } from '../paths/choiceCommits.js';
import { lostCommitsAmong, statesAround } from './lostCommits.js';
import { strongBodyOf } from '../text/renderFile.js';
import { textWithWaiting, waitingBehindStrongText } from '../text/hiddenWaiting.js';
import { commonText, wholeTextWrites, type WholeTextWrite } from '../text/wholeTextWrites.js';

export interface RivalText {
  readonly text: string;
  readonly at: Stamp;
  /** The text that it is an edit of. Null if that isn't known. */
  readonly base: string | null;
  /** True if it has lost a race. If the group has decided `base` itself, that disputes the whole edit. */
  readonly isOverruled?: boolean;
  /** The places of `base` whose conflict with this text was never decided. */
  readonly disputed?: readonly OpenClash[];
  /**
   * Set if somebody who had this rival has edited the released text, without a choice: the text before
   * that edit. The disputed places that have changed since are decided, and all else goes on waiting.
   */
  readonly passedAt?: string;
}

/** Oldest first. Empty unless the file shows a whole text, and all its other versions are texts. */
export function rivalTexts(replica: Replica, node: NodeId): readonly RivalText[] {
  if (replica.view.strongText(node) === null) return [];
  const all = [concurrentTexts, overruledTexts, waitingTexts].flatMap((of) => of(replica, node));
  if (!all.every((each) => each !== null)) return [];
  const distinct = new Map(all.map((each) => [each.text, each]));
  return [...distinct.values()].sort((a, b) => (a.at < b.at ? -1 : 1));
}

/** Null stands for a version that is no text. */
type Found = readonly (RivalText | null)[];

/** Ordinary writes since the group has released the text. */
function concurrentTexts(replica: Replica, node: NodeId): Found {
  const shown = shownFieldAt(replica.view.record(node).fields, BODY_FIELD_PATH);
  if (shown === undefined || shown.losers.length === 0) return [];
  const writes = withReopenedAsEdits(replica, wholeTextWrites(replica, node));
  return shown.losers.map(({ value: text, at }) => {
    if (typeof text !== 'string') return null;
    // `wholeTextOps` may have repeated the write.
    const isSame = (write: WholeTextWrite): boolean =>
      write.text === text && String(write.replaces) === String(writes.get(at)?.replaces);
    const [first = at] = [...writes].find(([, write]) => isSame(write)) ?? [];
    return { text, at: first, base: commonText(writes, shown.at, first) };
  });
}

/**
 * The undo of a choice writes each version again, in place of the chosen text. With that text as their
 * base, each would seem to delete the other's lines. So each counts as an edit of its first write.
 */
function withReopenedAsEdits(
  { history }: Replica,
  writes: ReadonlyMap<Stamp, WholeTextWrite>,
): ReadonlyMap<Stamp, WholeTextWrite> {
  const result = new Map(writes);
  const siblings = Map.groupBy(writes, ([at, { replaces }]) => {
    const ref = commitOfStamp(history, at);
    return ref === null ? at : `${ref.log} ${ref.seq} ${replaces.join()}`;
  });
  for (const [at, { text }] of [...siblings.values()].filter((all) => all.length > 1).flat()) {
    const earlier = [...writes].filter(([other, write]) => other < at && write.text === text);
    const first = earlier
      .map(([other]) => other)
      .sort()
      .at(-1);
    if (first !== undefined) result.set(at, { text, replaces: [first] });
  }
  return result;
}

/** Ordinary commits that a strong commit hadn't seen. Those of one log make one version. */
function overruledTexts(replica: Replica, node: NodeId): Found {
  const body = strongBodyOf(replica, node);
  if (body?.ignored !== true) return [];
  const { lost: all, later } = writesAround(replica, node, body);
  const choices = later.filter((write) => endsWaiting(replica, node, write));
  const writes = all.filter(({ ref }) => firstToSee(replica, ref, choices) === undefined);
  const commits = writes.map(({ ref }) => ref);
  return lostCommitsAmong(node, commits).flatMap((lost) => {
    const passer = firstToSee(replica, { log: lost.log, seq: lost.last }, later);
    const [before, after] = statesAround(replica, lost).map(({ view }) => view.content(node));
    if (after?.kind !== 'text') return passer ? [] : [null];
    const { at } = writes.findLast((write) => stampLog(write.at) === lost.log)!;
    const base = before?.kind === 'text' && before.text !== '' ? before.text : null;
    return { text: after.text, at, base, isOverruled: true, ...passedBy(replica, node, passer) };
  });
}

/** Changes that waited behind a conflict when the file got its first strong commit. */
function waitingTexts(replica: Replica, node: NodeId): Found {
  const { view, fold, history } = replica;
  const body = strongBodyOf(replica, node);
  if (body === undefined || waitingBehindStrongText(replica, node).length === 0) return [];
  const { value, at } = textWithWaiting(replica, node)!;
  const { lost, later } = writesAround(replica, node, body);
  if (isAmongLosers(replica, node, lost)) return [];
  const ref = commitOfStamp(history, at);
  const seeing = later.filter((write) => ref === null || history.inPast(ref, write.ref));
  if (seeing.some((write) => endsWaiting(replica, node, write))) return [];
  const disputed = fold.documents.clashes(node).filter((clash) => !isWaitingChange(clash));
  const base = fold.documents.text(node, view.record(node).document);
  return [{ text: value as string, at, base, disputed, ...passedBy(replica, node, seeing[0]) }];
}

/**
 * True if the text's conflicts are only between losers of the race who hadn't met. Each loser's own
 * version then has all that waits. A merge of them would list their lines again, under one name.
 */
function isAmongLosers(replica: Replica, node: NodeId, writes: readonly NodeOp[]): boolean {
  const losers = lostCommitsAmong(
    node,
    writes.map(({ ref }) => ref),
  );
  if (losers.length < 2) return false;
  const decided = new Map(frontierNow(replica.history));
  for (const { log, first } of losers) decided.set(log, first - 1);
  const own = losers.map(({ log, last }) => replica.history.frontierOf({ log, seq: last }));
  return [decided, ...own].every(
    (frontier) => nodeAtFrontier(replica, node, frontier).fold.documents.clashes(node).length === 0,
  );
}

function firstToSee(
  { history }: Replica,
  lost: CommitRef,
  writes: readonly NodeOp[],
): NodeOp | undefined {
  return writes.find(({ ref }) => history.inPast(lost, ref));
}

/** A choice does, and so does a content that is no text. */
function endsWaiting(replica: Replica, node: NodeId, { op, ref }: NodeOp): boolean {
  if (op.op !== 'field') return false;
  const written = orNull(() => register.decode(op.arg, ref.log));
  return typeof written?.value !== 'string' || isChoiceFor(replica, node, ref);
}

function passedBy(replica: Replica, node: NodeId, write?: NodeOp): Pick<RivalText, 'passedAt'> {
  if (write === undefined) return {};
  const writes = wholeTextWrites(replica, node);
  const [edited = ''] = writes.get(write.at)?.replaces ?? [];
  const [decided] = replica.fold.wholeTexts.strongTexts(node);
  return { passedAt: (writes.get(edited) ?? decided)?.text ?? '' };
}
