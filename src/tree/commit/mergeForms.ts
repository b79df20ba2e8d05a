/**
 * Merges concurrent changes that were stored in different forms, which the fold keeps apart:
 *
 * - One side rewrote a large text, or saved it in another encoding, so it is stored as bytes.
 * - One side edited a value of the front matter as text, and the other side made a field of it.
 * - One side changed a field, and the other side renamed the file or broke its front matter, so that
 *   it shows no fields.
 * - One side changed a field, and the other side saved bytes that are no text. That becomes a conflict.
 * - Both sides edited a text that the group has released, which is stored as one value.
 *
 * The result is an ordinary commit, so that older programs get it, too. If several devices make
 * that commit, their changes are equal and merge without a conflict.
 */
import type { Signer } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Stamp } from '../../core/model/hlc.js';
import { ATTRIBUTE, BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { decodeText } from '../../core/text/textForm.js';
import { register } from '../../crdt/register.js';
import { sameValue, type Value } from '../../crdt/value.js';
import { newestHiddenEditStamp } from '../../repo/fold/api.js';
import { commonFrontier, type CommitRef, type Frontier } from '../../repo/history/api.js';
import { nodeAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  hasContentConflict,
  isFileWithoutStrongState,
  bodyWriteOps,
} from '../text/contentSides.js';
import { fieldOps, registerOverwriteOp } from '../fields/fieldOps.js';
import { wholeContentValue } from '../scan/readContent.js';
import { mergeBytes } from '../text/mergeBytes.js';
import { hasHadWholeText, mayBeStoredWhole } from '../text/rewrites.js';
import { isRewrite } from '../../crdt/diff/rewrite.js';
import { parseSavedFile } from '../text/parseFile.js';
import { currentBase, renderDocumentAtPath, renderNode, strongBodyOf } from '../text/renderFile.js';
import type { WritePlanInput } from '../write/plan.js';
import { isUpToDate } from '../write/upToDate.js';
import {
  hiddenFieldEdits,
  mayHideFieldEdits,
  type ConcurrentVersions,
} from './hiddenFieldEdits.js';
import { commitKeeping, type KeepingEdit } from './keepEdited.js';
import { replaceTextOps } from './setFields.js';
import { forEachInSteps } from '../../core/progress.js';
import { fieldState } from '../../crdt/registry.js';
import { mergedWholeText, openPlacesOf, wholeTextPlaces } from '../race/wholeTextPlaces.js';
import { FILE_MESSAGES } from '../paths/fileMessages.js';
import { forgetEndedChoices, readPlaceChoices } from '../race/placeChoices.js';
import { overruledCommits } from '../race/lostCommits.js';
import { conflictWithFields, hidesFieldChange } from './fieldsBehindBytes.js';

/** Commits the merges of all files that wait to be written. Call it under the writer lock. */
export async function commitFormMerges(
  input: WritePlanInput,
  signer: () => Promise<Signer>,
): Promise<void> {
  const edits = new Map<NodeId, KeepingEdit>();
  const { replica, state } = input;
  const dirty = state.entries.size === 0 ? [] : replica.dirtyNodes();
  await forEachInSteps(replica.progress, 'comparing', dirty, (node) => {
    const find = (): void => {
      const merge = formMergeOf(input, node);
      if (merge !== null) edits.set(node, merge);
    };
    return mayMergeWholeText(replica, node) ? replica.progress.killable('merging', find) : find();
  });
  for (const [node, edit] of edits) {
    if (!hasChoices(replica, node)) continue;
    // The message shows other devices that the places which stay as they are were decided.
    const message = FILE_MESSAGES.resolve(replica.view.pathOf(node) ?? '', 'value');
    edits.delete(node);
    await commitKeeping(replica, signer, message, new Map([[node, edit]]));
  }
  await commitKeeping(replica, signer, 'merge concurrent changes', edits);
  if (dirty.length > 0 && replica.strong.index > 0) await forgetEndedChoices(replica);
}

function mayMergeWholeText(replica: Replica, node: NodeId): boolean {
  return hasHadWholeText(replica, node) && hasContentConflict(replica, node);
}

/**
 * Only changes that have just arrived count. So a copy that opens or clones stored history shows the
 * same files as the program that stored it.
 */
function formMergeOf(input: WritePlanInput, node: NodeId): KeepingEdit | null {
  const { replica, state } = input;
  const { view } = replica;
  if (state.pathOf(node) === null) return null;
  const { touches, strong } = view.record(node);
  if (touches.size < 2 && strong === null) return null;
  const [known, path] = [state.entryOf(node), view.pathOf(node)];
  if (known?.type !== 'file' || path === null) return null;
  if (!replica.author.may(['write'], [node])) return null;
  if (view.strongText(node) !== null) return mergeOfWholeTexts(input, node, path);
  const heads = replica.history.newestOf(touches);
  const hidesFields = hidesFieldChange(replica, node, path);
  const isEncoded = heads.length > 1 && hasHadWholeText(replica, node);
  const merge =
    isEncoded && (hidesFields || hasContentConflict(replica, node))
      ? mergeOfWholeVersions(input, node, path, heads)
      : null;
  if (merge !== null) return merge;
  if (hidesFields) return conflictWithFields(replica, node, path);
  if (heads.length < 2) return null;
  const hasArrived = (): boolean => known.path !== path || !isUpToDate(replica, known);
  if (!mayHideFieldEdits(replica, node, path, heads) || !hasArrived()) return null;
  return hiddenFieldEdits(replica, versionsAt(replica, node, path, heads));
}

function versionsAt(
  replica: Replica,
  node: NodeId,
  path: string,
  heads: readonly CommitRef[],
): ConcurrentVersions {
  const pasts = heads.map((head) => replica.history.frontierOf(head));
  const at = (frontier: Frontier): FoldedState => nodeAtFrontier(replica, node, frontier);
  return { node, path, base: at(commonFrontier(pasts)), sides: pasts.map(at) };
}

function hasChoices(replica: Replica, node: NodeId): boolean {
  if (Object.keys(readPlaceChoices(replica.ports.storage, node)).length === 0) return false;
  return Object.keys(wholeTextPlaces(replica, node)?.choices ?? {}).length > 0;
}

/** Null while a place is open. Only a choice lets a log merge, since two equal merges would add up. */
function mergeOfWholeTexts(
  { replica, schema }: WritePlanInput,
  node: NodeId,
  path: string,
): KeepingEdit | null {
  const body = strongBodyOf(replica, node);
  if (body === undefined || body.released === null) return null;
  const isChosen = hasChoices(replica, node);
  // What the group has overruled comes in only by a choice, and doesn't hold up later edits.
  const places = wholeTextPlaces(
    replica,
    node,
    ({ passedAt }) => isChosen || passedAt === undefined,
  );
  if (places === null || openPlacesOf(places).length > 0 || places.isAnswering) return null;
  const isOverruled = overruledCommits(replica, node).length > 0;
  if (!isChosen && (isOverruled || (schema.isLog(path) && !schema.isUnion(path)))) return null;
  return () => [registerOverwriteOp(replica, node, BODY_FIELD_PATH, mergedWholeText(places))];
}

/** Merges the versions one by one, each against what it shares with the earlier ones. Null if one is missing, or they conflict. */
function mergeAll(
  { replica, schema }: WritePlanInput,
  { node, path, sides }: Omit<ConcurrentVersions, 'base'>,
  pasts: readonly Frontier[],
): Uint8Array | null {
  const bytesIn = (state: FoldedState): Uint8Array | null => {
    const file = renderNode(state, node, path);
    return file?.type === 'file' ? file.read() : null;
  };
  let earlier = bytesIn(sides[0]!);
  const seen = new Map(pasts[0]);
  for (let at = 1; earlier !== null && at < sides.length; at++) {
    const base = bytesIn(nodeAtFrontier(replica, node, commonFrontier([seen, pasts[at]!])));
    const later = bytesIn(sides[at]!);
    earlier = base && later && mergeBytes(path, schema, { base, earlier, later });
    for (const [log, seq] of pasts[at]!) seen.set(log, Math.max(seq, seen.get(log) ?? seq));
  }
  return earlier;
}

/** The whole versions that a side already had in conflict. Its merge doesn't include them. */
function losersIn({ view }: FoldedState, node: NodeId): readonly Stamp[] {
  const { entries } = fieldState(view.record(node).fields, BODY_FIELD_PATH, register);
  const shown = view.content(node).kind === 'text' ? undefined : entries[0]?.value;
  return entries.flatMap(({ value, at }) =>
    value === undefined || sameValue(value, shown) ? [] : at,
  );
}

/** Null if the contents don't merge and their conflict stays. */
function mergeOfWholeVersions(
  input: WritePlanInput,
  node: NodeId,
  path: string,
  heads: readonly CommitRef[],
): KeepingEdit | null {
  const { replica, schema } = input;
  const { history, view } = replica;
  if (!isFileWithoutStrongState(replica, node)) return null;
  const pasts = heads.map((head) => history.frontierOf(head));
  const sides = pasts.map((past) => nodeAtFrontier(replica, node, past));
  if (sides.some((side) => newestHiddenEditStamp(history, side.view.record(node)) !== null))
    return null;
  const losers = new Set(sides.flatMap((side) => losersIn(side, node)));
  // If both sides have edited a text, the fold has merged that already.
  if (losers.size > 0 && sides.every((side) => side.view.content(node).kind === 'text'))
    return null;
  const bytes = mergeAll(input, { node, path, sides }, pasts);
  if (bytes === null) return null;
  const { fields, form } = currentBase(replica, node);
  const shown = renderDocumentAtPath(view.text(node), path, fields);
  const decoded = decodeText(bytes);
  const isRewritten = (text: string): boolean =>
    mayBeStoredWhole(replica, schema, { node, path }, text) && isRewrite(shown.text, text);
  const contentOps = (whole: Value | undefined): readonly Op[] => [
    ...bodyWriteOps(replica, node, whole, ({ at }) => losers.has(at)),
    registerOverwriteOp(replica, node, [ATTRIBUTE.format], whole === undefined ? 'text' : 'whole'),
  ];
  return async (draft) => {
    if (!decoded.ok || isRewritten(decoded.text))
      return contentOps((await wholeContentValue(replica, bytes)) as Value);
    const read = parseSavedFile(path, shown, decoded.text, schema);
    const changed = (['eol', 'bom'] as const).filter((part) => decoded[part] !== form[part]);
    return [
      ...contentOps(undefined),
      ...changed.map((part) =>
        registerOverwriteOp(replica, node, [ATTRIBUTE[part]], decoded[part]),
      ),
      ...replaceTextOps({ replica }, draft, node, read.docText),
      ...fieldOps(replica, node, fields, read.fields),
    ];
  };
}
