/**
 * Merges concurrent changes that were stored in different forms, which the fold keeps apart:
 *
 * - One side rewrote a large text, or saved it in another encoding, so it is stored as bytes.
 * - One side edited a value of the front matter as text, and the other side made a field of it.
 * - One side changed a field, and the other side renamed the file or broke its front matter, so that
 *   it shows no fields.
 * - One side changed a field, and the other side saved bytes that are no text. That becomes a conflict.
 * - The sides edited different whole versions, so the fold merges their texts against too old a base.
 * - Both sides edited a text that the group has released, which is stored as one value.
 *
 * The result is an ordinary commit, because a new rule in the fold would change stored history. If several devices make
 * that commit, their changes are equal and merge without a conflict.
 */
import type { Signer } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { decodeText } from '../../core/text/textForm.js';
import type { Value } from '../../crdt/value.js';
import { commonFrontier, type CommitRef, type Frontier } from '../../repo/history/api.js';
import { nodeAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { bodyWriteOps } from '../text/contentSides.js';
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
import { mergedWholeText, openPlacesOf, wholeTextPlaces } from '../race/wholeTextPlaces.js';
import { FILE_MESSAGES } from '../paths/fileMessages.js';
import { forgetEndedChoices, readPlaceChoices } from '../race/placeChoices.js';
import { overruledCommits } from '../race/lostCommits.js';
import { conflictWithFields, hidesFieldChange } from './fieldsBehindBytes.js';
import { editedLosers, relistLosers, type EditedLosers } from './editedLosers.js';
import { showRewrite } from './showRewrite.js';
import {
  basesOf,
  concurrentSides,
  hasWholeConflict,
  missingForMerge,
  opsEndingClashes,
  sidesToMerge,
  textsOfDifferentVersions,
  type WholeSide,
} from './wholeSides.js';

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
    return hasWholeConflict(replica, node) ? replica.progress.killable('merging', find) : find();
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
  // The file keeps its version meanwhile (`../hold/awaitedMerges.ts`).
  if (missingForMerge(replica, node) !== null) return null;
  const heads = replica.history.newestOf(touches);
  const hidesFields = hidesFieldChange(replica, node, path);
  const isEncoded = heads.length > 1 && hasHadWholeText(replica, node);
  const merge = isEncoded ? mergeOfSides(input, node, path, hidesFields) : null;
  if (merge !== null) return merge;
  if (hidesFields) return conflictWithFields(replica, node, path);
  const rewrite = showRewrite(replica, node, path);
  if (rewrite !== null || heads.length < 2) return rewrite;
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
  node: NodeId,
  path: string,
  sides: readonly WholeSide[],
): Uint8Array | null {
  const bytesIn = (state: FoldedState): Uint8Array | null => {
    const file = renderNode(state, node, path);
    return file?.type === 'file' ? file.read() : null;
  };
  let earlier = bytesIn(sides[0]!.state);
  for (const [at, state] of basesOf(replica, node, sides).entries()) {
    if (earlier === null) break;
    const [base, later] = [bytesIn(state), bytesIn(sides[at + 1]!.state)];
    earlier = base && later && mergeBytes(path, schema, { base, earlier, later });
  }
  return earlier;
}

function mergeOfSides(
  input: WritePlanInput,
  node: NodeId,
  path: string,
  hidesFields: boolean,
): KeepingEdit | null {
  const { replica } = input;
  const sides = concurrentSides(replica, node);
  const edited = editedLosers(replica, node, sides);
  const relisted = relistLosers(replica, node, path, sides, edited);
  if (relisted !== null || edited.editors.length > 0) return relisted;
  if (!hidesFields && !hasWholeConflict(replica, node)) return null;
  return mergeOfWholeVersions(input, node, path, sidesToMerge(replica, node, sides), edited);
}

/** Null if the contents don't merge and their conflict stays. */
function mergeOfWholeVersions(
  input: WritePlanInput,
  node: NodeId,
  path: string,
  sides: readonly WholeSide[],
  { outdated }: EditedLosers,
): KeepingEdit | null {
  const { replica, schema } = input;
  const { view } = replica;
  const losers = new Set(sides.flatMap((side) => side.losers).filter((at) => !outdated.has(at)));
  const bytes = sides.length === 0 ? null : mergeAll(input, node, path, sides);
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
  const hasFalseClashes = textsOfDifferentVersions(replica, node).length > 0;
  return async (draft) => {
    if (!decoded.ok || isRewritten(decoded.text))
      return contentOps((await wholeContentValue(replica, bytes, node)) as Value);
    const read = parseSavedFile(path, shown, decoded.text, schema);
    const changed = (['eol', 'bom'] as const).filter((part) => decoded[part] !== form[part]);
    return [
      ...contentOps(undefined),
      ...changed.map((part) =>
        registerOverwriteOp(replica, node, [ATTRIBUTE[part]], decoded[part]),
      ),
      ...(hasFalseClashes
        ? opsEndingClashes(replica, node, read.docText)
        : replaceTextOps({ replica }, draft, node, read.docText)),
      ...fieldOps(replica, node, fields, read.fields),
    ];
  };
}
