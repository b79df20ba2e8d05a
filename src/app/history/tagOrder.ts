/**
 * Moves a tag as `wn tag` does. A revision such as `live@{1}` means other files after each release, so
 * a copy that has missed one would ship the wrong state. Such a move asks the remotes first.
 */
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { firstFew } from '../../core/text/firstFew.js';
import { isTagName } from '../../core/text/tagName.js';
import { say, joinTexts, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { movesOfTag, placesOfTag, type TagMove, type TagState } from '../../repo/tags/api.js';
import type { SkippedPath } from '../../tree/paths/names.js';
import { ConsensusClient } from '../group/client.js';
import { catchUpFully } from '../remotes/catchUp.js';
import { countWithNoun } from '../results/counted.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import {
  capForTags,
  checkMove,
  movedMeanwhile,
  moveTag,
  needsGroup,
  type MovedTag,
  type TagRequest,
} from './moveTag.js';
import { nothingTaggedError, shownState } from './tagStates.js';
import { fetchingAllReports } from '../remotes/sessionReports.js';
import { hasEverNamed, shippedByMove, shippedText, type FileDifferences } from './unreleased.js';

/** A move with its revisions as the user has typed them. */
export interface TagOrder extends Omit<TagRequest, 'state' | 'expected'> {
  /** Null for the present files. */
  readonly rev: string | null;
  readonly isDelete: boolean;
  readonly expect: string | null;
}

/** The name from which a revision counts: `live` for `live@{1}~2`. */
export function startOfRevision(text: string): string {
  return text.replace(/(?:@\{\d+\})?(?:[~^][\d~^]*)?$/, '');
}

/** `stateOf` resolves a revision. Throws as `moveTag` does. */
export async function carryOutTagOrder(
  context: Context,
  repository: Repository,
  order: TagOrder,
  stateOf: (revision: string) => Promise<TagState>,
): Promise<MovedTag> {
  const { replica } = repository;
  const { name, rev, expect } = order;
  // Before the hints about uncommitted changes, which wouldn't help this device.
  capForTags(replica, order.strong);
  // `--expect live` means the place that the user has seen.
  const seenState =
    expect !== null && startOfRevision(expect) === name ? await stateOf(expect) : null;
  const [seen] = movesOfTag(replica, name);
  const isRelative = rev !== null && dependsOnRemotes(replica, order, rev);
  // Any other revision means the files that it names before a pull.
  const named = rev === null || isRelative ? null : await stateOf(rev);
  // A copy that has missed a release would take its rollback for done, or lose against a strong move.
  const isRollback = order.force && named !== null && hasEverNamed(replica, name, named);
  let unchecked: readonly UserText[] = [];
  if (rev !== null && (isRelative || isRollback)) {
    unchecked = await catchUpOnTags(context, repository, order);
    if (expect === null) refuseUnseenMove(replica, order, rev, seen);
  }
  const expected = expect === null ? undefined : (seenState ?? (await stateOf(expect))).id;
  const shown = rev === null && !order.isDelete ? await shownState(repository, order) : null;
  const state = shown?.state ?? named ?? (rev === null ? null : await stateOf(rev));
  const request = { ...order, state, expected, mayBeStale: unchecked.length > 0 };
  const leftOut = shown?.leftOut?.filter(({ kind }) => kind !== 'kept_out') ?? [];
  if (leftOut.length > 0) await confirmLeftOut(context, repository, request, leftOut);
  const shipped = shippedByMove(replica, name, state);
  if (shipped !== null) await confirmShipped(context, repository, request, shipped);
  const moved = await moveTag(context, repository, request);
  return { ...moved, ...(shipped && { shipped }), ...nonEmpty({ unchecked, leftOut }) };
}

/** A script goes on, because this move is what it has asked for. Throws `interrupted` after a no. */
async function confirmShipped(
  context: Context,
  { replica }: Repository,
  request: TagRequest,
  shipped: FileDifferences,
): Promise<void> {
  const [last] = movesOfTag(replica, request.name);
  // A move that fails anyway is worth no question.
  checkMove(replica, request, last);
  await warnEvenIfQuiet(context, shippedText(request.name, shipped));
  const question = { text: 'Move the tag', flag: '--json' };
  if (context.interactive && !(await context.prompter.confirm(context, question)))
    throw new WnError('interrupted', 'nothing was tagged');
}

const LEFT_OUT_SHOWN_MAX = 10;

/** Asks about the files that the tag would lack. Throws `interrupted` after a no, and `conflict` in a script. */
async function confirmLeftOut(
  context: Context,
  repository: Repository,
  request: TagRequest & Pick<TagOrder, 'expect'>,
  leftOut: readonly SkippedPath[],
): Promise<void> {
  const { replica } = repository;
  const [last] = movesOfTag(replica, request.name);
  // A move that fails anyway is worth no question.
  if (!needsGroup(request, last)) checkMove(replica, request, last);
  if (!context.interactive) {
    const paths = firstFew(leftOut.map(({ path }) => path));
    const next = say`see ${wn('status', { all: true })}`;
    throw nothingTaggedError(request, `commits leave out ${paths}`, next);
  }

  const lines = leftOut.slice(0, LEFT_OUT_SHOWN_MAX).map((each) => {
    const changes = replica.view.entry(each.path) === null ? '' : 'your changes of ';
    return say`warning: the tag lacks ${changes}${each.path}: ${each.why}`;
  });
  const more = leftOut.length - lines.length;
  if (more > 0)
    lines.push(
      say`the same for ${countWithNoun(more, 'more path')}; to list all: ${wn('status', { all: true })}`,
    );
  for (const line of lines) await warnEvenIfQuiet(context, line);
  if (await context.prompter.confirm(context, { text: 'Tag anyway', flag: '@' })) return;
  throw new WnError('interrupted', 'nothing was tagged');
}

/**
 * Fetches the moves that others have made. Warns of the remotes that it couldn't ask, and returns a
 * line for each. Throws `no_quorum` if the group decides the tag, and doesn't answer.
 */
export async function catchUpOnTags(
  context: Context,
  repository: Repository,
  { name, rev, strong, timeout }: TagOrder,
): Promise<readonly UserText[]> {
  const { replica } = repository;
  const unchecked = await fetchingAllReports(repository, () =>
    catchUpFully(context, repository, timeout),
  );
  const start = startOfRevision(rev ?? name);
  const [known] = movesOfTag(replica, start);
  const source = known === undefined ? name : start;
  if (strong || isDecidedByGroup(replica, name)) {
    const group = new ConsensusClient(context, repository);
    await group.refresh(timeout);
    await group.updateFiles();
  }
  if (unchecked.length > 0) {
    await warnEvenIfQuiet(
      context,
      say`couldn’t check whether ${source} has moved elsewhere, so wn goes by this copy: ${joinTexts(unchecked, '; ')}`,
    );
  }
  await repository.flush();
  return unchecked;
}

export function isDecidedByGroup(replica: Replica, name: string): boolean {
  const [last] = movesOfTag(replica, name);
  return last?.entry != null;
}

/** True if the revision counts back through a tag's places, or takes a tag to where another one is. */
function dependsOnRemotes(
  replica: Replica,
  { name, force, expect }: TagOrder,
  rev: string,
): boolean {
  const source = startOfRevision(rev);
  if (!isTagName(source)) return false;
  if (source === name || /@\{\d+\}/.test(rev)) return true;
  const [known] = movesOfTag(replica, source);
  return known !== undefined && (force || expect !== null);
}

/** Throws `conflict` if a move that has just arrived makes the order mean what the user can't want. */
function refuseUnseenMove(
  replica: Replica,
  { name, strong }: TagOrder,
  rev: string,
  seen: TagMove | undefined,
): void {
  const [now] = movesOfTag(replica, name);
  if (now?.hlc === seen?.hlc) return;
  if (startOfRevision(rev) !== name) {
    // A strong move holds only if the tag is where the user has seen it.
    if (strong || now?.entry != null) throw movedMeanwhile(replica, name);
    return;
  }
  // Somebody else has rolled back already. A second rollback would release the bad state again.
  const [, , beforeLast] = placesOfTag(replica, name);
  if (rev !== name && now?.state?.id === beforeLast?.state?.id) throw movedMeanwhile(replica, name);
}
