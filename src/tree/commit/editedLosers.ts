/**
 * Ann edits her version of a file while Ben's is listed, and Ben, who knows of no conflict, edits his.
 * Both commits have Ben's first version in their past, but Ann's text wasn't made from it. With that
 * base, a merge would take her side of the conflict for an edit of his. So Ben's edit doesn't merge: it
 * takes the place of his listed version. If he has answered the conflict instead, that version goes.
 */
import { compareStrings } from '../../core/collections.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import { register, type RegisterEntry } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import { sameValue, type Value } from '../../crdt/value.js';
import { newestHiddenEditStamp } from '../../repo/fold/api.js';
import { commonFrontier, joinedFrontier } from '../../repo/history/api.js';
import { nodeAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { VersionAncestry } from './versionAncestry.js';
import { makeFieldOp, registerOverwriteOp } from '../fields/fieldOps.js';
import { wholeContentValue } from '../scan/readContent.js';
import { renderNode } from '../text/renderFile.js';
import { firstStampFinder } from '../text/versionAuthors.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';
import type { KeepingEdit } from './keepEdited.js';
import { losersIn, opsEndingClashes, wholeValueIn, type WholeSide } from './wholeSides.js';

export interface EditedLosers {
  /** The sides that were made from a version which another side only lists. */
  readonly editors: readonly WholeSide[];
  /** The writes of listed versions that another side has edited or decided. */
  readonly outdated: ReadonlySet<Stamp>;
}

export function editedLosers(
  replica: Replica,
  node: NodeId,
  sides: readonly WholeSide[],
): EditedLosers {
  const [editors, outdated] = [new Set<WholeSide>(), new Set<Stamp>()];
  const listing = sides.filter(({ losers }) => losers.length > 0);
  if (listing.length === 0) return { editors: [], outdated };
  const ancestry = new VersionAncestry(replica, node, []);
  const first = firstStampFinder(replica, node);
  const shownIn = (state: FoldedState): readonly Stamp[] =>
    lastEditsIn(replica, node, state).map(first);
  for (const side of listing) {
    for (const other of sides.filter((each) => each !== side)) {
      const common = nodeAtFrontier(replica, node, commonFrontier([side.past, other.past]));
      const [base, others] = [shownIn(common), shownIn(other.state)];
      const hadConflict = losersIn(common, node).length > 0 || hidesText(replica, node, common);
      const isAnswer = hadConflict && other.losers.length === 0;
      const isEditor =
        !isAnswer &&
        side.losers.some((at) => ancestry.isMadeFrom([first(at)], base)) &&
        !ancestry.isMadeFrom(shownIn(side.state), base) &&
        ancestry.isMadeFrom(others, base);
      if (isEditor) editors.add(other);
      if (!isEditor && !isAnswer) continue;
      for (const at of side.losers) if (ancestry.isMadeFrom(others, [first(at)])) outdated.add(at);
    }
  }
  return { editors: [...editors], outdated };
}

/**
 * Writes the conflict as it stands now. Null if the fold has it right, which it has for whole versions
 * that no save has written again, or if the versions of the other sides must be merged first.
 */
export function relistLosers(
  replica: Replica,
  node: NodeId,
  path: string,
  sides: readonly WholeSide[],
  { editors, outdated }: EditedLosers,
): KeepingEdit | null {
  const isText = ({ state }: WholeSide): boolean => wholeValueIn(state, node) === undefined;
  const entries = entriesIn(replica, node);
  const texts = editors.filter(isText).map(({ state }) => state);
  if (texts.length === 0 && !entries.some(({ at }) => outdated.has(at))) return null;
  const rest = sides.filter((side) => !editors.includes(side));
  if (rest.length === 0 || (editors.length === 0 && !rest.every(isText))) return null;
  const shown = nodeAtFrontier(replica, node, joinedFrontier(rest.map(({ past }) => past)));
  // One whole version couldn't hold both sides of a text's own conflicts.
  const hasClashes = ({ fold }: FoldedState): boolean => fold.documents.clashes(node).length > 0;
  if (hidesText(replica, node, shown) || (texts.length > 0 && [shown, ...texts].some(hasClashes)))
    return null;
  const versionIn = (state: FoldedState, value: Value | undefined): RegisterEntry => ({
    at: lastEditsIn(replica, node, state).toSorted().at(-1)!,
    value,
  });
  const own = versionIn(shown, wholeValueIn(shown, node));
  return async () => {
    const losers = entries.filter(({ at, value }) => value !== undefined && !outdated.has(at));
    for (const state of texts) {
      const file = renderNode(state, node, path);
      const bytes = file?.type === 'file' ? file.read() : null;
      if (bytes === null) return null;
      losers.push(versionIn(state, (await wholeContentValue(replica, bytes, node)) as Value));
    }
    const listed = losers
      .filter(({ value }) => !sameValue(value, own.value))
      .sort((a, b) => compareStrings(a.at, b.at));
    // The newest stamp that a write names says whose version it holds (`firstStampFinder`).
    const writes = [...listed, own].map(({ at, value }) => {
      const replaces = [at, ...entries.map((entry) => entry.at).filter((older) => older < at)];
      return makeFieldOp(replica, node, BODY_FIELD_PATH, register, { replaces, value });
    });
    const format = own.value === undefined ? 'text' : 'whole';
    return [
      ...writes,
      registerOverwriteOp(replica, node, [ATTRIBUTE.format], format),
      ...(texts.length > 0 ? opsEndingClashes(replica, node, shown.view.text(node)) : []),
    ];
  };
}

function entriesIn({ view }: FoldedState, node: NodeId): readonly RegisterEntry[] {
  return fieldState(view.record(node).fields, BODY_FIELD_PATH, register).entries;
}

/** The edits, or the write, that made the version which shows. */
function lastEditsIn(replica: Replica, node: NodeId, state: FoldedState): readonly Stamp[] {
  if (wholeValueIn(state, node) !== undefined) return [entriesIn(state, node)[0]!.at];
  const heads = state.view.record(node).document?.heads ?? [];
  return heads.map((head) => stampOfTextOp(replica, head));
}

function hidesText({ history }: Replica, node: NodeId, { view }: FoldedState): boolean {
  return newestHiddenEditStamp(history, view.record(node)) !== null;
}
